//! Sets as text.

use std::fmt::{self, Write};

use super::{
    layout::{Level, joined, wrapped},
    literal::write_text,
    scalar::write_scalar,
};
use crate::{schema::Name, segment::tree::Expr};

pub(super) fn write_expr(out: &mut String, expr: &Expr, place: Level) -> fmt::Result {
    match expr {
        Expr::All => out.write_str("TRUE"),
        Expr::Nothing => out.write_str("FALSE"),
        Expr::And(items) if items.is_empty() => out.write_str("TRUE"),
        Expr::Or(items) if items.is_empty() => out.write_str("FALSE"),
        Expr::And(items) => wrapped(out, place > Level::And, |out| {
            joined(out, items, " AND ", |out, item| {
                write_expr(out, item, Level::Not)
            })
        }),
        Expr::Or(items) => wrapped(out, place > Level::Or, |out| {
            joined(out, items, " OR ", |out, item| {
                write_expr(out, item, Level::And)
            })
        }),
        Expr::Not(inner) => wrapped(out, place > Level::Not, |out| {
            out.write_str("NOT ")?;
            write_expr(out, inner, Level::Not)
        }),
        Expr::Segment(name) => write_named(out, "segment", name),
        Expr::List(name) => write_named(out, "list", name),
        Expr::Leaf(scalar) => write_scalar(out, scalar, place),
        Expr::Top {
            metric,
            amount,
            within,
        } => {
            out.write_str("top(")?;
            write_scalar(out, metric, Level::Or)?;
            write!(out, ", {amount}")?;
            write_within(out, within)
        }
        Expr::Sample {
            amount,
            seed,
            within,
        } => {
            write!(out, "sample({amount}, seed => {seed}")?;
            write_within(out, within)
        }
        Expr::Bucket { number, of, seed } => write!(out, "bucket({number}, {of}, {seed})"),
    }
}

fn write_named(out: &mut String, function: &str, name: &Name) -> fmt::Result {
    write!(out, "{function}(")?;
    write_text(out, name.as_str())?;
    out.write_char(')')
}

/// Writes the `within` argument, unless it is all people, and the closing parenthesis.
fn write_within(out: &mut String, within: &Expr) -> fmt::Result {
    if *within != Expr::All {
        out.write_str(", within => ")?;
        write_expr(out, within, Level::Or)?;
    }
    out.write_char(')')
}
