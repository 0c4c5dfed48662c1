//! Function calls.

use super::{
    scalar::scalar,
    timeline::{funnel_step, path_step, sequence},
    version::{at_version, previous},
};
use crate::{
    schema::Name,
    segment::{
        calendar_field::DatePart,
        nearest,
        parse::{Ast, AstKind, Parsed, Problem},
        reserved::FUNCTIONS,
        rows::Aggregate,
        tree::{DateUnit, Scalar},
    },
};

const UNITS: [(&str, DateUnit); 7] = [
    ("year", DateUnit::Year),
    ("quarter", DateUnit::Quarter),
    ("month", DateUnit::Month),
    ("week", DateUnit::Week),
    ("day", DateUnit::Day),
    ("hour", DateUnit::Hour),
    ("minute", DateUnit::Minute),
];

/// How a unit is written in text.
pub(in crate::segment) fn unit_name(unit: DateUnit) -> &'static str {
    let found = UNITS.iter().find(|(_, known)| *known == unit);
    found.map_or("day", |(name, _)| name)
}

/// Parses the name argument of `segment('name')` or `list('name')`.
pub(super) fn kept_name(at: usize, form: &str, arguments: &[Ast]) -> Parsed<Name> {
    let [argument] = take(at, form, arguments)?;
    let text = text(form, argument)?;
    Name::new(text).map_err(|error| Problem::new(error.to_string()).at(argument.at))
}

/// Lowers a call of a function that returns a value.
pub(super) fn call(at: usize, name: &str, arguments: &[Ast]) -> Parsed<Scalar> {
    match name {
        "now" => {
            let [] = take(at, "now()", arguments)?;
            Ok(Scalar::Now)
        }
        "today" => {
            let [] = take(at, "today()", arguments)?;
            Ok(Scalar::Today)
        }
        "lower" => {
            let [value] = take(at, "lower(text)", arguments)?;
            Ok(Scalar::Lower(boxed(value)?))
        }
        "days_between" => {
            let [from, to] = take(at, "days_between(from, to)", arguments)?;
            Ok(Scalar::DaysBetween {
                from: boxed(from)?,
                to: boxed(to)?,
            })
        }
        "days_until_anniversary" => {
            let [value] = take(at, "days_until_anniversary(date)", arguments)?;
            Ok(Scalar::DaysUntilAnniversary(boxed(value)?))
        }
        "date_trunc" => date_trunc(at, arguments),
        "date_part" | "extract" => date_part(at, arguments),
        "prefix" => {
            let [value, start] = take(at, "prefix(text, 'start')", arguments)?;
            Ok(Scalar::Prefix {
                value: boxed(value)?,
                start: text("prefix(text, 'start')", start)?.to_owned(),
            })
        }
        "contains" => {
            let [value, part] = take(at, "contains(text, 'part')", arguments)?;
            Ok(Scalar::Contains {
                value: boxed(value)?,
                part: text("contains(text, 'part')", part)?.to_owned(),
            })
        }
        "has_any" | "has_all" => has(at, name, arguments),
        "coalesce" if arguments.is_empty() => Err(wrong_count(at, "coalesce(a, b, …)", 0)),
        "coalesce" => {
            let values = arguments.iter().map(scalar).collect::<Parsed<Vec<_>>>()?;
            Ok(Scalar::Coalesce(values))
        }
        "growth" => growth(at, arguments),
        "sequence" => sequence(at, arguments),
        "funnel_step" => funnel_step(at, arguments),
        "path_step" => path_step(at, arguments),
        "previous" => previous(at, arguments),
        "at_version" => at_version(at, arguments),
        "segment" | "list" | "top" | "sample" | "bucket" => {
            let problem = Problem::new(format!("{name}() is a set of people, not a value"));
            let hint = "it can be combined with other conditions only by AND, OR and NOT";
            Err(problem.hint(hint).at(at))
        }
        _ => {
            let part = DatePart::of_function(name).ok_or_else(|| unknown(at, name))?;
            let [value] = take(at, &format!("{name}(time)"), arguments)?;
            let value = boxed(value)?;
            Ok(Scalar::DatePart { part, value })
        }
    }
}

fn growth(at: usize, arguments: &[Ast]) -> Parsed<Scalar> {
    let form = "growth(current, base [, on_zero => 'exclude' | 'infinite'])";
    let (sides, infinite) = match arguments.split_last() {
        Some((last, sides)) => match &last.kind {
            AstKind::Named(name, value) => (sides, on_zero(form, last.at, name, value)?),
            _ => (arguments, false),
        },
        None => (arguments, false),
    };
    let [current, base] = take(at, form, sides)?;
    Ok(Scalar::Growth {
        current: boxed(current)?,
        base: boxed(base)?,
        infinite,
    })
}

/// Parses `on_zero`: whether growth from a base of zero counts as infinite.
fn on_zero(form: &str, at: usize, name: &str, value: &Ast) -> Parsed<bool> {
    if name != "on_zero" {
        let shown: String = name.chars().take(40).collect();
        let problem = Problem::new(format!("growth() has no argument `{shown}`"));
        return Err(problem.hint(format!("usage: {form}")).at(at));
    }
    match text(form, value)? {
        "exclude" => Ok(false),
        "infinite" => Ok(true),
        _ => Err(Problem::new("on_zero must be 'exclude' or 'infinite'").at(value.at)),
    }
}

/// `has_any(set, 'a', …)` and `has_all(set, 'a', …)`.
fn has(at: usize, name: &str, arguments: &[Ast]) -> Parsed<Scalar> {
    let form = format!("{name}(set, 'a', 'b', …)");
    let (set, texts) = match arguments {
        [set, texts @ ..] if !texts.is_empty() => (set, texts),
        _ => return Err(wrong_count(at, &form, arguments.len())),
    };
    let texts = texts.iter().map(|one| text(&form, one).map(str::to_owned));
    Ok(Scalar::Has {
        value: boxed(set)?,
        texts: texts.collect::<Parsed<_>>()?,
        all: name == "has_all",
    })
}

fn date_trunc(at: usize, arguments: &[Ast]) -> Parsed<Scalar> {
    let form = "date_trunc('unit', time)";
    let [unit, value] = take(at, form, arguments)?;
    Ok(Scalar::DateTrunc {
        unit: named_unit(form, "date_trunc unit", &UNITS, unit)?,
        value: boxed(value)?,
    })
}

fn date_part(at: usize, arguments: &[Ast]) -> Parsed<Scalar> {
    let form = "date_part('part', time)";
    let [part, value] = take(at, form, arguments)?;
    Ok(Scalar::DatePart {
        part: named_unit(form, "date part", &DatePart::NAMES, part)?,
        value: boxed(value)?,
    })
}

/// The entry of `units` that a string argument names, in any case.
fn named_unit<T: Copy>(form: &str, what: &str, units: &[(&str, T)], unit: &Ast) -> Parsed<T> {
    let wanted = text(form, unit)?.to_lowercase();
    if let Some((_, found)) = units.iter().find(|(name, _)| *name == wanted) {
        return Ok(*found);
    }
    let shown: String = wanted.chars().take(40).collect();
    let problem = Problem::new(format!("unknown {what} `{shown}`"));
    let names: Vec<&str> = units.iter().map(|(name, _)| *name).collect();
    let hint = match nearest(&wanted, names.iter().copied()) {
        // Suggest nothing for `doy` (day of the year): it is not a misspelled `day` or `dow`.
        Some(name) if wanted != "doy" => format!("did you mean '{name}'?"),
        _ => format!("valid units are {}", names.join(", ")),
    };
    Err(problem.hint(hint).at(unit.at))
}

fn unknown(at: usize, name: &str) -> Box<crate::segment::parse::Placed> {
    if Aggregate::NAMES.iter().any(|(known, _)| *known == name) {
        let problem = Problem::new(format!("{name}() can be used only in a subquery"));
        let hint = format!("write (SELECT {name}(…) FROM table WHERE …)");
        return problem.hint(hint).at(at);
    }
    let shown: String = name.chars().take(40).collect();
    let problem = Problem::new(format!("unknown function `{shown}`"));
    // Dialects number the days differently, so the hint states the numbering.
    if matches!(name, "dayofweek" | "weekday" | "dow" | "isodow") {
        let hint = "use day_of_week(time), which is 1 for Monday and 7 for Sunday";
        return problem.hint(hint).at(at);
    }
    match nearest(name, FUNCTIONS) {
        Some(near) => problem.hint(format!("did you mean `{near}`?")).at(at),
        None => problem
            .hint(format!("available functions are {}", FUNCTIONS.join(", ")))
            .at(at),
    }
}

pub(super) fn take<'a, const N: usize>(
    at: usize,
    form: &str,
    arguments: &'a [Ast],
) -> Parsed<&'a [Ast; N]> {
    <&[Ast; N]>::try_from(arguments).map_err(|_| wrong_count(at, form, arguments.len()))
}

fn wrong_count(at: usize, form: &str, given: usize) -> Box<crate::segment::parse::Placed> {
    Problem::new(format!("wrong number of arguments: {given}"))
        .hint(format!("usage: {form}"))
        .at(at)
}

pub(super) fn text<'a>(form: &str, argument: &'a Ast) -> Parsed<&'a str> {
    match &argument.kind {
        AstKind::Text(text) => Ok(text),
        _ => Err(Problem::new("expected a string in single quotes")
            .hint(format!("usage: {form}"))
            .at(argument.at)),
    }
}

fn boxed(ast: &Ast) -> Parsed<Box<Scalar>> {
    scalar(ast).map(Box::new)
}
