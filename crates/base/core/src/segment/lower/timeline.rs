//! Lowers calls of `sequence`, `funnel_step` and `path_step`.

use std::collections::BTreeSet;

use super::{
    call::{take, text},
    options::Options,
    subquery::of_row,
};
use crate::{
    schema::Name,
    segment::{
        nearest,
        parse::{Ast, AstKind, Parsed, Placed, Problem},
        timeline::{
            CONDITIONS_MAX, FunnelMode, FunnelRule, FunnelStep, PathRule, PathStep, Sequence,
            SequencePattern,
        },
        tree::{Interval, Literal, Scalar},
    },
};

const SEQUENCE: &str = "sequence('(?1)(?2)', table, condition, condition [, where => condition])";
const FUNNEL: &str = "funnel_step(INTERVAL '7 days', table, step, step [, gap => INTERVAL '1 day'] \
                      [, mode => 'once'] [, exclude => condition] [, where => condition])";
const PATH: &str = "path_step(1, table, start [, label => text] [, gap => INTERVAL '30 minutes'] \
                    [, occurrence => 'last'] [, repeats => 'merge'] [, where => condition])";

/// `sequence(pattern, table, condition, …)`.
pub(super) fn sequence(at: usize, arguments: &[Ast]) -> Parsed<Scalar> {
    let (positional, named) = split_at_named(arguments);
    let [pattern, table, conditions @ ..] = positional else {
        return Err(incomplete(at, SEQUENCE));
    };
    let options = Options::read(at, (SEQUENCE, &["where"]), named)?;
    let conditions = rows(at, SEQUENCE, conditions)?;
    let found = SequencePattern::parse(text(SEQUENCE, pattern)?);
    // The error's offset is relative to the pattern, which starts after the opening quote.
    let found =
        found.map_err(|error| Problem::new(error.problem).at(pattern.at + 1 + error.offset))?;
    if found.conditions() > conditions.len() {
        let problem = format!(
            "the pattern refers to condition {}, but the number of conditions is {}",
            found.conditions(),
            conditions.len()
        );
        let hint = format!("usage: {SEQUENCE}");
        return Err(Problem::new(problem).hint(hint).at(pattern.at));
    }
    Ok(Scalar::Sequence(Box::new(Sequence {
        pattern: found,
        table: table_name(table)?,
        conditions,
        filter: options.find("where").map(of_row).transpose()?,
    })))
}

/// `funnel_step(window, table, step, …)`.
pub(super) fn funnel_step(at: usize, arguments: &[Ast]) -> Parsed<Scalar> {
    let (positional, named) = split_at_named(arguments);
    let [window, table, steps @ ..] = positional else {
        return Err(incomplete(at, FUNNEL));
    };
    let known = &["gap", "mode", "exclude", "where"];
    let options = Options::read(at, (FUNNEL, known), named)?;
    let rule = FunnelRule {
        window: seconds(window)?,
        gap: options.find("gap").map(seconds).transpose()?,
        modes: options.find("mode").map_or(Ok(BTreeSet::new()), modes)?,
    };
    if let Some(problem) = rule.problem() {
        let place = options.find("mode").or(options.find("gap"));
        return Err(Problem::new(problem).at(place.unwrap_or(window).at));
    }
    Ok(Scalar::FunnelStep(Box::new(FunnelStep {
        rule,
        table: table_name(table)?,
        steps: rows(at, FUNNEL, steps)?,
        exclusion: options.find("exclude").map(of_row).transpose()?,
        filter: options.find("where").map(of_row).transpose()?,
    })))
}

/// `path_step(offset, table, start, …)`.
pub(super) fn path_step(at: usize, arguments: &[Ast]) -> Parsed<Scalar> {
    let (positional, named) = split_at_named(arguments);
    let [offset, table, start] = take(at, PATH, positional)?;
    let known = &["label", "gap", "occurrence", "repeats", "where"];
    let options = Options::read(at, (PATH, known), named)?;
    let Scalar::Literal(Literal::Int(steps)) = of_row(offset)? else {
        return Err(Problem::new("expected a whole number of steps").at(offset.at));
    };
    let path = PathStep {
        offset: i32::try_from(steps).unwrap_or(i32::MAX),
        table: table_name(table)?,
        start: of_row(start)?,
        label: options.find("label").map(of_row).transpose()?,
        filter: options.find("where").map(of_row).transpose()?,
        rule: PathRule {
            gap: options.find("gap").map(seconds).transpose()?,
            from_last: switch(&options, "occurrence", "first", "last")?,
            merges_repeats: switch(&options, "repeats", "keep", "merge")?,
        },
    };
    match path.problem() {
        Some(problem) => Err(Problem::new(problem).at(at)),
        None => Ok(Scalar::PathStep(Box::new(path))),
    }
}

/// Whether an option with two values is `on`. Its default is `off`.
fn switch(options: &Options<'_>, name: &str, off: &str, on: &str) -> Parsed<bool> {
    let Some(ast) = options.find(name) else {
        return Ok(false);
    };
    let value = text(options.form, ast)?;
    if value != off && value != on {
        return Err(Problem::new(format!("{name} must be '{off}' or '{on}'")).at(ast.at));
    }
    Ok(value == on)
}

/// Splits the arguments at the first named one.
fn split_at_named(arguments: &[Ast]) -> (&[Ast], &[Ast]) {
    let is_named = |ast: &Ast| matches!(ast.kind, AstKind::Named(..));
    let named = arguments.iter().position(is_named);
    arguments.split_at(named.unwrap_or(arguments.len()))
}

fn table_name(ast: &Ast) -> Parsed<Name> {
    let AstKind::Name(name) = &ast.kind else {
        return Err(Problem::new("expected a table name").at(ast.at));
    };
    Name::new(name).map_err(|error| Problem::new(error.to_string()).at(ast.at))
}

/// Lowers 1 to `CONDITIONS_MAX` row conditions.
fn rows(at: usize, form: &str, conditions: &[Ast]) -> Parsed<Vec<Scalar>> {
    match conditions.len() {
        0 => Err(incomplete(at, form)),
        1..=CONDITIONS_MAX => conditions.iter().map(of_row).collect(),
        given => {
            let problem = format!("too many conditions: {given}, the limit is {CONDITIONS_MAX}");
            Err(Problem::new(problem).at(at))
        }
    }
}

/// Parses a duration such as `604800` or `INTERVAL '7 days'` into seconds. A day has 86,400 seconds
/// here.
fn seconds(ast: &Ast) -> Parsed<i64> {
    let seconds = match &ast.kind {
        AstKind::Number(digits) => digits.parse::<i64>().ok(),
        AstKind::Interval(Interval {
            months: 0,
            days,
            micros,
        }) if micros % 1_000_000 == 0 => Some(i64::from(*days) * 86_400 + micros / 1_000_000),
        _ => None,
    };
    seconds.ok_or_else(|| {
        let problem = Problem::new("expected a whole number of seconds");
        problem
            .hint("for example 86400 or INTERVAL '1 day'")
            .at(ast.at)
    })
}

/// Parses a list of funnel modes, such as `'strict_order, reentry'`.
fn modes(ast: &Ast) -> Parsed<BTreeSet<FunnelMode>> {
    let names = text(FUNNEL, ast)?.split(',').map(str::trim);
    names
        .map(|name| mode(name).map_err(|problem| problem.at(ast.at)))
        .collect()
}

fn mode(wanted: &str) -> Result<FunnelMode, Problem> {
    let found = FunnelMode::NAMES.iter().find(|(name, _)| *name == wanted);
    found.map(|(_, mode)| *mode).ok_or_else(|| {
        let shown: String = wanted.chars().take(40).collect();
        let names = FunnelMode::NAMES.map(|(name, _)| name);
        let problem = Problem::new(format!("unknown funnel mode `{shown}`"));
        problem.hint(match nearest(wanted, names) {
            Some(name) => format!("did you mean '{name}'?"),
            None => format!("valid modes are {}", names.join(", ")),
        })
    })
}

fn incomplete(at: usize, form: &str) -> Box<Placed> {
    let problem = Problem::new("arguments are missing");
    problem.hint(format!("usage: {form}")).at(at)
}
