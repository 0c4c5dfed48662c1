//! Prints scalar expressions in the segment language.

use std::fmt::{self, Write};

use super::{
    layout::{Level, joined, wrapped},
    literal::{write_literal, write_shift, write_text},
    name::write_name,
    rows::{write_column, write_exists, write_subquery},
    timeline::{write_funnel_step, write_path_step, write_sequence},
};
use crate::schema::Name;
use crate::segment::{
    lower::unit_name,
    tree::{ArithmeticOp, Scalar},
    version::VersionChoice,
};

pub(super) fn write_scalar(out: &mut String, scalar: &Scalar, place: Level) -> fmt::Result {
    wrapped(out, place > level(scalar), |out| write_bare(out, scalar))
}

fn level(scalar: &Scalar) -> Level {
    match scalar {
        Scalar::Or(items) if !items.is_empty() => Level::Or,
        Scalar::And(items) if !items.is_empty() => Level::And,
        Scalar::Not(_) => Level::Not,
        Scalar::Compare { .. }
        | Scalar::In { .. }
        | Scalar::Between { .. }
        | Scalar::Like { .. }
        | Scalar::IsNull { .. } => Level::Predicate,
        Scalar::Shift { .. } => Level::Sum,
        Scalar::Arithmetic { op, .. } => arithmetic_level(*op),
        _ => Level::Primary,
    }
}

fn arithmetic_level(op: ArithmeticOp) -> Level {
    match op {
        ArithmeticOp::Add | ArithmeticOp::Sub => Level::Sum,
        ArithmeticOp::Mul | ArithmeticOp::Div => Level::Product,
    }
}

fn write_bare(out: &mut String, scalar: &Scalar) -> fmt::Result {
    match scalar {
        Scalar::Tag(name) => write_name(out, name),
        Scalar::Literal(literal) => write_literal(out, literal),
        Scalar::Now => out.write_str("now()"),
        Scalar::Today => out.write_str("today()"),
        Scalar::Compare { op, left, right } => {
            write_scalar(out, left, Level::Sum)?;
            write!(out, " {} ", op.sign())?;
            write_scalar(out, right, Level::Sum)
        }
        Scalar::In {
            value,
            list,
            negated,
        } => {
            write_scalar(out, value, Level::Sum)?;
            write!(out, " {}IN (", not(*negated))?;
            joined(out, list, ", ", write_literal)?;
            out.write_char(')')
        }
        Scalar::Between {
            value,
            low,
            high,
            negated,
        } => {
            write_scalar(out, value, Level::Sum)?;
            write!(out, " {}BETWEEN ", not(*negated))?;
            write_scalar(out, low, Level::Sum)?;
            out.write_str(" AND ")?;
            write_scalar(out, high, Level::Sum)
        }
        Scalar::Like {
            value,
            pattern,
            negated,
        } => {
            write_scalar(out, value, Level::Sum)?;
            write!(out, " {}LIKE ", not(*negated))?;
            write_text(out, pattern)
        }
        Scalar::IsNull { value, negated } => {
            write_scalar(out, value, Level::Sum)?;
            write!(out, " IS {}NULL", not(*negated))
        }
        Scalar::And(_) | Scalar::Or(_) | Scalar::Not(_) => write_logic(out, scalar),
        Scalar::Arithmetic { op, left, right } => write_arithmetic(out, *op, left, right),
        Scalar::Shift { value, by } => {
            write_scalar(out, value, Level::Sum)?;
            write_shift(out, *by)
        }
        Scalar::Case { .. } => write_case(out, scalar),
        Scalar::Subquery(query) => write_subquery(out, query),
        Scalar::Exists(rows) => write_exists(out, rows),
        Scalar::Sequence(sequence) => write_sequence(out, sequence),
        Scalar::FunnelStep(funnel) => write_funnel_step(out, funnel),
        Scalar::PathStep(path) => write_path_step(out, path),
        Scalar::VersionedTag(name, choice) => write_versioned(out, name, *choice),
        Scalar::Column(column) => write_column(out, column),
        _ => write_call(out, scalar),
    }
}

fn write_versioned(out: &mut String, tag: &Name, choice: VersionChoice) -> fmt::Result {
    let (function, number) = match choice {
        VersionChoice::Back(versions) => ("previous", versions),
        VersionChoice::Number(number) => ("at_version", number),
    };
    write!(out, "{function}(")?;
    write_name(out, tag)?;
    if choice != VersionChoice::Back(1) {
        write!(out, ", {number}")?;
    }
    out.write_char(')')
}

fn write_logic(out: &mut String, scalar: &Scalar) -> fmt::Result {
    match scalar {
        Scalar::And(items) if items.is_empty() => out.write_str("TRUE"),
        Scalar::Or(items) if items.is_empty() => out.write_str("FALSE"),
        Scalar::And(items) => joined(out, items, " AND ", |out, item| {
            write_scalar(out, item, Level::Not)
        }),
        Scalar::Or(items) => joined(out, items, " OR ", |out, item| {
            write_scalar(out, item, Level::And)
        }),
        Scalar::Not(inner) => {
            out.write_str("NOT ")?;
            write_scalar(out, inner, Level::Not)
        }
        _ => Ok(()),
    }
}

/// Operators are left-associative, so a right operand of equal precedence gets parentheses.
fn write_arithmetic(
    out: &mut String,
    op: ArithmeticOp,
    left: &Scalar,
    right: &Scalar,
) -> fmt::Result {
    let (sign, tighter) = match op {
        ArithmeticOp::Add => ("+", Level::Product),
        ArithmeticOp::Sub => ("-", Level::Product),
        ArithmeticOp::Mul => ("*", Level::Primary),
        ArithmeticOp::Div => ("/", Level::Primary),
    };
    write_scalar(out, left, arithmetic_level(op))?;
    write!(out, " {sign} ")?;
    write_scalar(out, right, tighter)
}

fn write_call(out: &mut String, scalar: &Scalar) -> fmt::Result {
    match scalar {
        Scalar::DateTrunc { unit, value } => {
            write!(out, "date_trunc('{}', ", unit_name(*unit))?;
            write_scalar(out, value, Level::Or)?;
        }
        Scalar::DaysBetween { from, to } => {
            out.write_str("days_between(")?;
            write_scalar(out, from, Level::Or)?;
            out.write_str(", ")?;
            write_scalar(out, to, Level::Or)?;
        }
        Scalar::DatePart { part, value } => {
            match part.function() {
                Some(function) => write!(out, "{function}(")?,
                None => write!(out, "date_part('{}', ", part.name())?,
            }
            write_scalar(out, value, Level::Or)?;
        }
        Scalar::DaysUntilAnniversary(value) => {
            out.write_str("days_until_anniversary(")?;
            write_scalar(out, value, Level::Or)?;
        }
        Scalar::Lower(value) => {
            out.write_str("lower(")?;
            write_scalar(out, value, Level::Or)?;
        }
        Scalar::Prefix { value, start } => {
            out.write_str("prefix(")?;
            write_scalar(out, value, Level::Or)?;
            out.write_str(", ")?;
            write_text(out, start)?;
        }
        Scalar::Contains { value, part } => {
            out.write_str("contains(")?;
            write_scalar(out, value, Level::Or)?;
            out.write_str(", ")?;
            write_text(out, part)?;
        }
        Scalar::Has { value, texts, all } => {
            out.write_str(if *all { "has_all(" } else { "has_any(" })?;
            write_scalar(out, value, Level::Or)?;
            for text in texts {
                out.write_str(", ")?;
                write_text(out, text)?;
            }
        }
        Scalar::Coalesce(items) => {
            out.write_str("coalesce(")?;
            joined(out, items, ", ", |out, item| {
                write_scalar(out, item, Level::Or)
            })?;
        }
        Scalar::Growth {
            current,
            base,
            infinite,
        } => {
            out.write_str("growth(")?;
            write_scalar(out, current, Level::Or)?;
            out.write_str(", ")?;
            write_scalar(out, base, Level::Or)?;
            if *infinite {
                out.write_str(", on_zero => 'infinite'")?;
            }
        }
        _ => return Ok(()),
    }
    out.write_char(')')
}

fn write_case(out: &mut String, scalar: &Scalar) -> fmt::Result {
    let Scalar::Case {
        branches,
        otherwise,
    } = scalar
    else {
        return Ok(());
    };
    out.write_str("CASE")?;
    for (condition, value) in branches {
        out.write_str(" WHEN ")?;
        write_scalar(out, condition, Level::Or)?;
        out.write_str(" THEN ")?;
        write_scalar(out, value, Level::Or)?;
    }
    if let Some(value) = otherwise {
        out.write_str(" ELSE ")?;
        write_scalar(out, value, Level::Or)?;
    }
    out.write_str(" END")
}

fn not(negated: bool) -> &'static str {
    if negated { "NOT " } else { "" }
}
