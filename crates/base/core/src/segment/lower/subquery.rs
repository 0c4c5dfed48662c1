//! Lowers subqueries, in which names refer to columns instead of tags.

use super::scalar::scalar;
use crate::{
    schema::Name,
    segment::{
        parse::{Aggregated, Ast, Parsed, Problem, Source},
        rows::{ColumnRef, Rows, Subquery},
        tree::Scalar,
    },
};

/// `(SELECT aggregate FROM …)`.
pub(super) fn subquery(aggregated: &Aggregated, source: &Source) -> Parsed<Scalar> {
    let argument = aggregated.argument.as_deref().map(of_row).transpose()?;
    Ok(Scalar::Subquery(Box::new(Subquery {
        aggregate: aggregated.aggregate,
        argument,
        rows: rows(source)?,
    })))
}

/// `EXISTS (SELECT … FROM …)`.
pub(super) fn exists(source: &Source) -> Parsed<Scalar> {
    rows(source).map(|rows| Scalar::Exists(Box::new(rows)))
}

/// `table.column`.
pub(super) fn qualified(at: usize, table: &Name, column: &str) -> Parsed<Scalar> {
    let name = Name::new(column).map_err(|error| Problem::new(error.to_string()).at(at))?;
    let table = Some(table.clone());
    Ok(Scalar::Column(ColumnRef { table, name }))
}

fn rows(source: &Source) -> Parsed<Rows> {
    Ok(Rows {
        table: source.table.clone(),
        join: source.join.clone(),
        filter: source.filter.as_ref().map(of_row).transpose()?,
    })
}

/// Lowers an expression over one row, treating its names as columns.
pub(in crate::segment) fn of_row(ast: &Ast) -> Parsed<Scalar> {
    let mut value = scalar(ast)?;
    names_are_columns(&mut value);
    Ok(value)
}

fn names_are_columns(value: &mut Scalar) {
    if let Scalar::Tag(name) = value {
        *value = Scalar::Column(ColumnRef {
            table: None,
            name: name.clone(),
        });
    }
    value.each_child_mut(&mut names_are_columns);
}
