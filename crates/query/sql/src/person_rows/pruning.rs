//! Conditions by which a scan may skip rows: what any of the questions asks for.

use datafusion::common::{Column, ScalarValue};
use datafusion::logical_expr::utils::{conjunction, disjunction};
use datafusion::logical_expr::{Expr, lit};
use tagma_core::schema::ColumnType;
use tagma_core::segment::{
    CompareOp, Node, NodeKind, RowCondition, RowFigure, RowQuery, RowSource,
};
use tagma_core::{OneId, Value};

use super::day_bounds::day_bounds;
use super::span::Span;
use crate::arrow_types::{ONEID, UTC};

/// Of more questions nothing is skipped: the condition would cost more than it saves.
const QUERIES_MAX: usize = 64;

/// Values of a list that are looked for.
const LISTED_MAX: usize = 256;

/// Rows for which it is not TRUE count for no question; `None`: any may count.
pub(super) fn needed(source: &RowSource, queries: &[&RowQuery]) -> Option<Expr> {
    if queries.len() > QUERIES_MAX {
        return None;
    }
    let of_query = |query: &&RowQuery| {
        let bounds = day_bounds(source, &query.checks);
        let tests = query
            .tests
            .iter()
            .chain(&bounds)
            .filter_map(|test| expr(source, test));
        conjunction(tests.chain(seen(source, &query.figure)))
    };
    let each = queries.iter().map(of_query).collect::<Option<Vec<_>>>()?;
    disjunction(each)
}

/// Rows that a question about their order sees.
fn seen(source: &RowSource, figure: &RowFigure) -> Option<Expr> {
    // A date may have no midnight, which is an error that no skipping may hide.
    if source.time_column()?.column_type != ColumnType::Timestamp {
        return None;
    }
    let conditions: Vec<&RowCondition> = match figure {
        RowFigure::Sequence(_, conditions) => conditions.iter().collect(),
        RowFigure::FunnelStep {
            rule,
            steps,
            exclusion,
        } if !rule.sees_others() => steps.iter().chain(exclusion).collect(),
        RowFigure::FunnelPart(part) if !part.rule.sees_others() => {
            part.conditions.iter().map(|(_, own)| own).collect()
        }
        _ => return None,
    };
    let each = conditions.into_iter().map(|condition| {
        let tests = condition.tests.iter();
        conjunction(tests.filter_map(|test| expr(source, test)))
    });
    disjunction(each.collect::<Option<Vec<_>>>()?)
}

/// Rows of one person.
pub(super) fn of_person(person: OneId) -> Expr {
    let oneid = Expr::Column(Column::new_unqualified(ONEID));
    oneid.eq(lit(person.get()))
}

/// The condition over stored columns, or a weaker one; `None` where it bounds nothing.
fn expr(source: &RowSource, test: &Node) -> Option<Expr> {
    match &test.kind {
        NodeKind::Compare { op, left, right } => {
            let (place, op, value) = match (&left.kind, &right.kind) {
                (NodeKind::Column(place), NodeKind::Literal(value)) => (*place, *op, value),
                (NodeKind::Literal(value), NodeKind::Column(place)) => {
                    (*place, op.mirrored(), value)
                }
                _ => return None,
            };
            let (column, constant) = sides(source, place, value)?;
            Some(match op {
                CompareOp::Eq => column.eq(constant),
                CompareOp::Lt => column.lt(constant),
                CompareOp::LtEq => column.lt_eq(constant),
                CompareOp::Gt => column.gt(constant),
                CompareOp::GtEq => column.gt_eq(constant),
                CompareOp::NotEq => return None,
            })
        }
        NodeKind::Between {
            value,
            low,
            high,
            negated: false,
        } => match (&value.kind, &low.kind, &high.kind) {
            (NodeKind::Column(place), NodeKind::Literal(low), NodeKind::Literal(high)) => {
                let (column, low) = sides(source, *place, low)?;
                let (_, high) = sides(source, *place, high)?;
                Some(column.clone().gt_eq(low).and(column.lt_eq(high)))
            }
            _ => None,
        },
        NodeKind::In {
            value,
            list,
            negated: false,
        } if list.len() <= LISTED_MAX => {
            let NodeKind::Column(place) = value.kind else {
                return None;
            };
            let known = list.iter().filter(|value| !value.is_null());
            let constants = known
                .map(|value| Some(sides(source, place, value)?.1))
                .collect::<Option<Vec<_>>>()?;
            let column = column(source, place)?;
            (!constants.is_empty()).then(|| column.in_list(constants, false))
        }
        NodeKind::And(parts) => conjunction(parts.iter().filter_map(|part| expr(source, part))),
        NodeKind::Or(parts) if parts.len() <= QUERIES_MAX => {
            let parts = parts.iter().map(|part| expr(source, part));
            disjunction(parts.collect::<Option<Vec<_>>>()?)
        }
        _ => None,
    }
}

fn column(source: &RowSource, place: usize) -> Option<Expr> {
    let column = source.columns.get(place).filter(|column| !column.joined)?;
    Some(Expr::Column(Column::new_unqualified(column.name.as_str())))
}

/// The column, and the constant as a value of its type.
fn sides(source: &RowSource, place: usize, value: &Value) -> Option<(Expr, Expr)> {
    let column_type = source.columns.get(place)?.column_type;
    let constant = match (column_type, value) {
        (ColumnType::Text, Value::Text(text)) => ScalarValue::Utf8(Some(text.clone())),
        (ColumnType::Date, Value::Date(days)) => ScalarValue::Date32(Some(*days)),
        (ColumnType::Timestamp, Value::Timestamp(micros)) => {
            ScalarValue::TimestampMicrosecond(Some(*micros), Some(UTC.into()))
        }
        (ColumnType::Int, Value::Int(number)) => {
            ScalarValue::Int64(Some(i64::try_from(*number).ok()?))
        }
        (ColumnType::Decimal { precision, scale }, Value::Int(_) | Value::Decimal { .. }) => {
            let value_type = tagma_core::ValueType::Decimal(scale);
            let span = Span::of(CompareOp::Eq, value, value_type)?;
            let bound = 10_i128.checked_pow(precision.into())?;
            let fits = span.low == span.high && span.low.checked_abs()? < bound;
            let number = fits.then_some(span.low)?;
            ScalarValue::Decimal128(Some(number), precision, scale.cast_signed())
        }
        _ => return None,
    };
    Some((column(source, place)?, Expr::Literal(constant, None)))
}
