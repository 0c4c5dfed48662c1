//! Lowers `top`, `sample` and `bucket`, which select people by rank or by sampling hash.

use super::{call::take, literal::literal, options::Options, scalar::scalar, set::lower};
use crate::{
    number::Decimal,
    segment::{
        parse::{Ast, AstKind, Parsed, Problem},
        selection::Amount,
        tree::{Expr, Literal},
    },
};

const TOP: &str = "top(metric, n => 1000) or top(metric, percent => 10); add within => … to rank \
                   only the people who match a condition";
const SAMPLE: &str = "sample(n => 1000, seed => 7) or sample(percent => 10, seed => 7); add within \
                      => … to sample only the people who match a condition";
const BUCKET: &str =
    "bucket(number, count, seed), as in bucket(0, 10, 7); buckets are numbered from 0";

/// Lowers a call of `top`, `sample` or `bucket`; `None` for any other function.
pub(super) fn choice(at: usize, name: &str, arguments: &[Ast]) -> Option<Parsed<Expr>> {
    Some(match name {
        "top" => top(at, arguments),
        "sample" => sample(at, arguments),
        "bucket" => bucket(at, arguments),
        _ => return None,
    })
}

fn top(at: usize, arguments: &[Ast]) -> Parsed<Expr> {
    let metric = arguments.first();
    let metric = metric.filter(|first| !matches!(first.kind, AstKind::Named(..)));
    let Some(metric) = metric else {
        let problem = Problem::new("the first argument of top() must be the metric to rank by");
        return Err(problem.hint(format!("usage: {TOP}")).at(at));
    };
    let options = Options::read(at, (TOP, &["n", "percent", "within"]), &arguments[1..])?;
    Ok(Expr::Top {
        metric: scalar(metric)?,
        amount: options.amount()?,
        within: options.within()?,
    })
}

fn sample(at: usize, arguments: &[Ast]) -> Parsed<Expr> {
    let names = &["n", "percent", "seed", "within"];
    let options = Options::read(at, (SAMPLE, names), arguments)?;
    let Some(seed) = options.find("seed") else {
        let problem = Problem::new("sample() requires a seed, which makes the sample repeatable");
        return Err(problem.hint(format!("usage: {SAMPLE}")).at(at));
    };
    Ok(Expr::Sample {
        amount: options.amount()?,
        seed: whole(seed, "the seed")?,
        within: options.within()?,
    })
}

fn bucket(at: usize, arguments: &[Ast]) -> Parsed<Expr> {
    let [number, of, seed] = take(at, BUCKET, arguments)?;
    let chosen = Expr::Bucket {
        number: whole(number, "the bucket number")?,
        of: whole(of, "the bucket count")?,
        seed: whole(seed, "the seed")?,
    };
    match chosen {
        Expr::Bucket { number, of, .. } if number >= of => {
            let problem = Problem::new(format!(
                "bucket number {number} must be less than the bucket count {of}"
            ));
            let hint = "buckets are numbered from 0";
            Err(problem.hint(hint).at(arguments[0].at))
        }
        chosen => Ok(chosen),
    }
}

impl Options<'_> {
    fn amount(&self) -> Parsed<Amount> {
        let (at, amount) = match (self.find("n"), self.find("percent")) {
            (Some(n), None) => (n.at, Amount::People(whole(n, "`n`")?)),
            (None, Some(part)) => (part.at, percent(part)?),
            _ => {
                let problem = Problem::new("specify either `n` or `percent`, but not both");
                return Err(problem.hint(format!("usage: {}", self.form)).at(self.at));
            }
        };
        match amount.problem() {
            Some(problem) => Err(Problem::new(problem).at(at)),
            None => Ok(amount),
        }
    }

    fn within(&self) -> Parsed<Box<Expr>> {
        let within = self.find("within").map_or(Ok(Expr::All), lower)?;
        Ok(Box::new(within))
    }
}

/// Parses a non-negative integer literal that fits in `T`.
fn whole<T: TryFrom<i128>>(ast: &Ast, what: &str) -> Parsed<T> {
    let number = match literal(ast)? {
        Some(Literal::Int(number)) => T::try_from(number).ok(),
        _ => None,
    };
    number.ok_or_else(|| {
        let most = match size_of::<T>() {
            4 => u64::from(u32::MAX),
            _ => u64::MAX,
        };
        Problem::new(format!("{what} must be an integer from 0 to {most}")).at(ast.at)
    })
}

fn percent(ast: &Ast) -> Parsed<Amount> {
    let number = match literal(ast)? {
        Some(Literal::Int(number)) => Decimal::new(number, 0).ok(),
        Some(Literal::Decimal { unscaled, scale }) => Decimal::new(unscaled, scale).ok(),
        _ => None,
    };
    let units = number.and_then(|number| number.rescale_exact(Amount::DIGITS));
    let Some(units) = units.map(|units| units.unscaled()) else {
        let problem = format!(
            "`percent` must be a number with at most {} decimal places",
            Amount::DIGITS
        );
        return Err(Problem::new(problem).at(ast.at));
    };
    // Clamping keeps an out-of-range value out of range, so validation still rejects it.
    let units = u32::try_from(units.max(0)).unwrap_or(u32::MAX);
    Ok(Amount::Percent(units))
}
