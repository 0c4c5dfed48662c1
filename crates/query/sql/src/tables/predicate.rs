//! Conditions of a query on an events table, as conditions on its stored columns.
//!
//! Owns which sections a condition on the event makes superfluous, and the ranges of values by
//! which sections and pages are skipped. Everything here only skips rows that cannot match: the
//! query applies its conditions again.

use std::collections::{BTreeMap, BTreeSet};

use arrow::array::{AsArray, BooleanArray, RecordBatch};
use arrow::compute::{cast, filter_record_batch};
use arrow::datatypes::{DataType, Int64Type};
use arrow::error::ArrowError;
use datafusion::common::ScalarValue;
use datafusion::logical_expr::expr::InList;
use datafusion::logical_expr::{BinaryExpr, Expr, Operator};

use super::day_bounds::day_bounds;
use super::exposure::{Exposure, How};
use crate::run::Bounds;

/// Stored integer, date and timestamp columns, each with the bounds of its value in matching rows.
/// A row with NULL in one of them does not match.
pub(super) type ColumnRanges = BTreeMap<String, Bounds>;

/// The events that rows may have under all `filters`; `None`: any.
pub(super) fn events_wanted(
    filters: &[Expr],
    exposure: &Exposure,
    event: Option<&str>,
) -> Option<BTreeSet<String>> {
    let event = event?;
    let wanted = filters.iter().filter_map(|f| events_of(f, exposure, event));
    wanted.reduce(|a, b| a.intersection(&b).cloned().collect())
}

/// The events that rows may have under `filter`; `None`: not bounded by it.
fn events_of(filter: &Expr, exposure: &Exposure, event: &str) -> Option<BTreeSet<String>> {
    let is_event = |e: &Expr| match e {
        Expr::Column(c) => exposure.column(&c.name).is_some_and(|c| c.source == event),
        _ => false,
    };
    match filter {
        Expr::BinaryExpr(BinaryExpr { left, op, right }) => match op {
            Operator::Eq if is_event(left) => text(right).map(|t| BTreeSet::from([t])),
            Operator::Eq if is_event(right) => text(left).map(|t| BTreeSet::from([t])),
            Operator::And => {
                let sides = [left, right].map(|side| events_of(side, exposure, event));
                sides
                    .into_iter()
                    .flatten()
                    .reduce(|a, b| a.intersection(&b).cloned().collect())
            }
            Operator::Or => {
                let mut all = events_of(left, exposure, event)?;
                all.extend(events_of(right, exposure, event)?);
                Some(all)
            }
            _ => None,
        },
        Expr::InList(InList {
            expr,
            list,
            negated,
        }) if !negated && is_event(expr) => list.iter().map(text).collect(),
        _ => None,
    }
}

fn text(expr: &Expr) -> Option<String> {
    match expr {
        Expr::Literal(value, _) => value.try_as_str().flatten().map(str::to_string),
        _ => None,
    }
}

/// The ranges of the rows for which all `filters` are true.
pub(super) fn column_ranges(filters: &[Expr], exposure: &Exposure) -> ColumnRanges {
    let each = filters.iter().map(|filter| ranges_of(filter, exposure));
    each.fold(ColumnRanges::new(), intersection)
}

/// The stored integer, date and timestamp columns that are NULL wherever all `filters` are true.
pub(super) fn null_columns(filters: &[Expr], exposure: &Exposure) -> Vec<String> {
    let tested = |filter: &Expr| {
        let Expr::IsNull(value) = filter else {
            return None;
        };
        let name = &value.try_as_col()?.name;
        let exposed = exposure.column(name)?;
        let (_, field) = exposure.schema.column_with_name(name)?;
        let is_stored = is_stored_as_integer(field.data_type()) && exposed.how != How::Midnight;
        is_stored.then(|| exposed.source.clone())
    };
    filters.iter().filter_map(tested).collect()
}

/// Whether the values of a type are those that Parquet's statistics describe.
pub(super) fn is_stored_as_integer(data_type: &DataType) -> bool {
    matches!(
        data_type,
        DataType::Int64 | DataType::Date32 | DataType::Timestamp(..)
    )
}

/// The rows of `batch` whose column `time`, a date or a timestamp, is within `bounds`.
pub(crate) fn rows_within(
    batch: &RecordBatch,
    time: &str,
    bounds: Bounds,
) -> Result<RecordBatch, ArrowError> {
    let times = batch.column(batch.schema_ref().index_of(time)?);
    let times = cast(times, &DataType::Int64)?;
    let is_within = |time: i64| (bounds.min..=bounds.max).contains(&time);
    let within = BooleanArray::from_unary(times.as_primitive::<Int64Type>(), is_within);
    filter_record_batch(batch, &within)
}

fn ranges_of(filter: &Expr, exposure: &Exposure) -> ColumnRanges {
    let compared = |left: &Expr, op: Operator, right: &Expr| {
        let range = comparison(left, op, right, exposure)
            .or_else(|| comparison(right, op.swap()?, left, exposure));
        ColumnRanges::from_iter(range)
    };
    match filter {
        Expr::BinaryExpr(BinaryExpr { left, op, right }) => match op {
            Operator::And => intersection(ranges_of(left, exposure), ranges_of(right, exposure)),
            Operator::Or => hull(ranges_of(left, exposure), ranges_of(right, exposure)),
            _ => compared(left, *op, right),
        },
        Expr::Between(between) if !between.negated => intersection(
            compared(&between.expr, Operator::GtEq, &between.low),
            compared(&between.expr, Operator::LtEq, &between.high),
        ),
        Expr::InList(list) if !list.negated => {
            let values = list.list.iter();
            let each = values.map(|value| compared(&list.expr, Operator::Eq, value));
            each.reduce(hull).unwrap_or_default()
        }
        _ => ColumnRanges::new(),
    }
}

/// The stored column and its bounds under `column op literal`, or under such a test of its day.
fn comparison(
    column: &Expr,
    op: Operator,
    literal: &Expr,
    exposure: &Exposure,
) -> Option<(String, Bounds)> {
    if let Some((time, bounds)) = day_bounds(column, op, literal) {
        let exposed = exposure.column(&time.try_as_col()?.name)?;
        return (exposed.how == How::Labelled).then(|| (exposed.source.clone(), bounds));
    }
    let (Expr::Column(column), Expr::Literal(value, _)) = (column, literal) else {
        return None;
    };
    let exposed = exposure.column(&column.name);
    let exposed = exposed.filter(|exposed| exposed.how != How::Midnight)?;
    let (_, field) = exposure.schema.column_with_name(&column.name)?;
    let value = match (field.data_type(), value) {
        (DataType::Int64, ScalarValue::Int64(value))
        | (DataType::Timestamp(..), ScalarValue::TimestampMicrosecond(value, Some(_))) => (*value)?,
        (DataType::Date32, ScalarValue::Date32(days)) => i64::from((*days)?),
        _ => return None,
    };
    let (min, max) = match op {
        Operator::Eq => (value, value),
        Operator::Lt => (i64::MIN, value.saturating_sub(1)),
        Operator::LtEq => (i64::MIN, value),
        Operator::Gt => (value.saturating_add(1), i64::MAX),
        Operator::GtEq => (value, i64::MAX),
        _ => return None,
    };
    Some((exposed.source.clone(), Bounds { min, max }))
}

pub(super) fn intersection(mut left: ColumnRanges, right: ColumnRanges) -> ColumnRanges {
    for (column, bounds) in right {
        let both = left.entry(column).or_insert(bounds);
        both.min = both.min.max(bounds.min);
        both.max = both.max.min(bounds.max);
    }
    left
}

/// Ranges that contain the rows of both sides.
fn hull(left: ColumnRanges, right: ColumnRanges) -> ColumnRanges {
    let both = left.into_iter().filter_map(|(column, bounds)| {
        let either = bounds.union(*right.get(&column)?);
        Some((column, either))
    });
    both.collect()
}
