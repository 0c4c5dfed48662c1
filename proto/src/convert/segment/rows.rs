//! Subqueries, both ways.

use tagma_core::{
    schema::Name,
    segment::{Aggregate, ColumnRef, Join, Rows, Scalar, Subquery},
};

use super::{
    enums::{aggregate_from, aggregate_to},
    error::Result,
    from_wire::{name_from, wrong_count},
    place::Place,
};
use crate::pb::segment::v1::{self as pb, AggregateFunction};

/// `(SELECT aggregate FROM …)`.
pub(super) fn subquery_from(
    query: pb::Subquery,
    operands: Vec<Scalar>,
    place: Place<'_>,
) -> Result<Scalar> {
    let field = Place::Field(&place, "subquery");
    let all_rows = query.aggregate == i32::from(AggregateFunction::CountRows);
    let aggregate = match all_rows {
        true => Aggregate::Count,
        false => aggregate_from(query.aggregate, "aggregate", field)?,
    };
    let mut operands = operands.into_iter();
    let argument = if all_rows { None } else { operands.next() };
    let rows = query.rows.unwrap_or_default();
    let rows = rows_from(rows, operands, Place::Field(&field, "rows"))?;
    Ok(Scalar::Subquery(Box::new(Subquery {
        aggregate,
        argument,
        rows,
    })))
}

/// `EXISTS (SELECT … FROM …)`.
pub(super) fn exists_from(
    rows: pb::Rows,
    operands: Vec<Scalar>,
    place: Place<'_>,
) -> Result<Scalar> {
    let rows = rows_from(rows, operands.into_iter(), Place::Field(&place, "exists"))?;
    Ok(Scalar::Exists(Box::new(rows)))
}

fn rows_from(
    rows: pb::Rows,
    mut operands: std::vec::IntoIter<Scalar>,
    place: Place<'_>,
) -> Result<Rows> {
    let filter = operands.next();
    if operands.len() > 0 {
        let found = operands.len() + 1;
        return Err(wrong_count(place, "a WHERE clause", &["condition"], found));
    }
    let join = rows.join.map(|join| {
        let on = join.on.iter().map(|pair| {
            let of_people = name_from(&pair.column, place)?;
            Ok((of_people, name_from(&pair.reference_column, place)?))
        });
        Ok(Join {
            table: name_from(&join.table, place)?,
            on: on.collect::<Result<_>>()?,
            through: None,
        })
    });
    Ok(Rows {
        table: name_from(&rows.table, place)?,
        join: join.transpose()?,
        filter,
    })
}

/// `[table.]column`.
pub(super) fn column_from(column: &pb::ColumnRef, place: Place<'_>) -> Result<Scalar> {
    let table = Some(&column.table).filter(|table| !table.is_empty());
    Ok(Scalar::Column(ColumnRef {
        table: table.map(|table| name_from(table, place)).transpose()?,
        name: name_from(&column.name, place)?,
    }))
}

/// A subquery's message, and its operands.
pub(super) fn subquery_to(query: &Subquery) -> (pb::Subquery, Vec<&Scalar>) {
    let aggregate = match query.argument {
        Some(_) => aggregate_to(query.aggregate),
        None => AggregateFunction::CountRows.into(),
    };
    let rows = Some(rows_to(&query.rows));
    let operands = query.argument.iter().chain(&query.rows.filter);
    (pb::Subquery { aggregate, rows }, operands.collect())
}

/// The message of rows; their condition is an operand.
pub(super) fn rows_to(rows: &Rows) -> pb::Rows {
    let join = rows.join.as_ref().map(|join| pb::Join {
        table: join.table.to_string(),
        on: join.on.iter().map(pair_to).collect(),
    });
    pb::Rows {
        table: rows.table.to_string(),
        join,
    }
}

fn pair_to((of_people, of_reference): &(Name, Name)) -> pb::JoinColumns {
    pb::JoinColumns {
        column: of_people.to_string(),
        reference_column: of_reference.to_string(),
    }
}

/// A column's message.
pub(super) fn column_to(column: &ColumnRef) -> pb::ColumnRef {
    let table = column.table.as_ref().map(ToString::to_string);
    pb::ColumnRef {
        table: table.unwrap_or_default(),
        name: column.name.to_string(),
    }
}
