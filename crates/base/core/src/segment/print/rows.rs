//! Subqueries as text.

use std::fmt::{self, Write};

use super::{
    layout::{Level, joined},
    scalar::write_scalar,
};
use crate::{
    schema::Name,
    segment::{
        reserved::{is_clause, is_reserved},
        rows::{Aggregate, ColumnRef, Rows, Subquery},
    },
};

pub(super) fn write_subquery(out: &mut String, query: &Subquery) -> fmt::Result {
    write!(out, "(SELECT {}(", query.aggregate.name())?;
    if query.aggregate == Aggregate::CountDistinct {
        out.write_str("DISTINCT ")?;
    }
    match &query.argument {
        Some(argument) => write_scalar(out, argument, Level::Or)?,
        None => out.write_char('*')?,
    }
    out.write_char(')')?;
    write_rows(out, &query.rows)
}

pub(super) fn write_exists(out: &mut String, rows: &Rows) -> fmt::Result {
    out.write_str("EXISTS (SELECT 1")?;
    write_rows(out, rows)
}

/// Writes from FROM through the closing parenthesis.
fn write_rows(out: &mut String, rows: &Rows) -> fmt::Result {
    out.write_str(" FROM ")?;
    write_name(out, &rows.table)?;
    if let Some(join) = &rows.join {
        out.write_str(" JOIN ")?;
        write_name(out, &join.table)?;
        out.write_str(" ON ")?;
        joined(out, &join.on, " AND ", |out, (of_people, of_reference)| {
            write_qualified(out, &rows.table, of_people)?;
            out.write_str(" = ")?;
            write_qualified(out, &join.table, of_reference)
        })?;
    }
    if let Some(filter) = &rows.filter {
        out.write_str(" WHERE ")?;
        write_scalar(out, filter, Level::Or)?;
    }
    out.write_char(')')
}

pub(super) fn write_column(out: &mut String, column: &ColumnRef) -> fmt::Result {
    match &column.table {
        Some(table) => write_qualified(out, table, &column.name),
        None => write_name(out, &column.name),
    }
}

fn write_qualified(out: &mut String, table: &Name, column: &Name) -> fmt::Result {
    write_name(out, table)?;
    out.write_char('.')?;
    write_name(out, column)
}

/// Writes a name inside a subquery, where clause keywords need quotes too.
pub(super) fn write_name(out: &mut String, name: &Name) -> fmt::Result {
    let text = name.as_str();
    let plain = |c: char| c.is_alphabetic() || c.is_ascii_digit() || c == '_';
    if text.chars().all(plain) && !is_reserved(text) && !is_clause(text) {
        return out.write_str(text);
    }
    write!(out, "\"{text}\"")
}
