//! Rewrites a row condition for SQL, which compares a date with a timestamp as its midnight.
//!
//! The result means in SQL what the condition means in a segment: a date stands for its whole day.

use super::definition::RowSelection;
use crate::{
    business_event::parse_expression,
    limits::SEGMENT_NODES_MAX,
    meanings::has_new_meanings,
    schema::{ColumnType, Name},
    segment::{ColumnRef, CompareOp, DateUnit, Interval, Literal, Scalar, Scope, print_scalar},
    time::{DATE_MAX, parse_date},
};

type TypeOf<'a> = &'a dyn Fn(&ColumnRef) -> Option<ColumnType>;

const ONE_DAY: Interval = Interval {
    months: 0,
    days: 1,
    micros: 0,
};

impl RowSelection {
    /// The same rows, with a filter that means the same in SQL. An invalid filter is unchanged.
    #[must_use]
    pub fn with_whole_days(&self, scope: &dyn Scope) -> Self {
        let mut rows = self.clone();
        rewrite_text(&mut rows.filter, &self.table, scope);
        rows
    }
}

/// Rewrites the text of a condition on a table or a business event, so that dates mean whole days
/// in SQL. A text that needs no change, or is invalid, stays as it is.
pub(super) fn rewrite_text(text: &mut Option<String>, table: &Name, scope: &dyn Scope) {
    let written = text.as_deref().filter(|_| has_new_meanings(scope.level()));
    let Some(written) = written.and_then(|text| parse_expression(text).ok()) else {
        return;
    };
    let view = || {
        scope
            .business_event(table.as_str())?
            .full_schema(scope)
            .ok()
    };
    let Some(table) = scope.table(table.as_str()).or_else(view) else {
        return;
    };
    let rewritten = with_whole_days(&written, &|column| table.queried_type(&column.name));
    if rewritten != written {
        *text = Some(print_scalar(&rewritten));
    }
}

/// `value` with its comparisons of timestamps and dates rewritten to cover whole days. A comparison
/// that would grow beyond the size of a valid expression is unchanged.
pub(crate) fn with_whole_days(value: &Scalar, type_of: TypeOf<'_>) -> Scalar {
    let mut value = value.clone();
    rewrite(&mut value, type_of);
    value
}

fn rewrite(value: &mut Scalar, type_of: TypeOf<'_>) {
    value.each_child_mut(&mut |child| rewrite(child, type_of));
    let needs = |op: CompareOp, left: &Scalar, right: &Scalar| {
        needs_whole_day(op, left, right, type_of)
            || needs_whole_day(op.mirrored(), right, left, type_of)
    };
    let test = |op: CompareOp, left: &Scalar, right: &Scalar| match (left, right) {
        (Scalar::Literal(Literal::Null), _) | (_, Scalar::Literal(Literal::Null)) => {
            Scalar::Literal(Literal::Null)
        }
        _ if needs_whole_day(op, left, right, type_of) => with_whole_day(op, left, right),
        _ if needs(op, left, right) => with_whole_day(op.mirrored(), right, left),
        _ => compare(op, left, right),
    };
    let fits = |repeated: &Scalar, times: usize| {
        repeated.measure().nodes.saturating_mul(times) <= SEGMENT_NODES_MAX
    };
    *value = match &*value {
        Scalar::Compare { op, left, right } if needs(*op, left, right) => test(*op, left, right),
        Scalar::Between {
            value,
            low,
            high,
            negated,
        } if (needs(CompareOp::GtEq, value, low) || needs(CompareOp::LtEq, value, high))
            && fits(value, 2) =>
        {
            let above = test(CompareOp::GtEq, value, low);
            let below = test(CompareOp::LtEq, value, high);
            negated_if(*negated, Scalar::And(vec![above, below]))
        }
        Scalar::In {
            value,
            list,
            negated,
        } if time_type(value, type_of).is_some() && fits(value, list.len()) => {
            let items = Vec::from_iter(list.iter().cloned().map(Scalar::Literal));
            if !items.iter().any(|item| needs(CompareOp::Eq, value, item)) {
                return;
            }
            let tests = items.iter().map(|item| test(CompareOp::Eq, value, item));
            negated_if(*negated, Scalar::Or(tests.collect()).normalize())
        }
        _ => return,
    };
}

/// Whether `time op day` would have another result with only the midnight of `day`.
fn needs_whole_day(op: CompareOp, time: &Scalar, day: &Scalar, type_of: TypeOf<'_>) -> bool {
    let is_midnight = matches!(
        time,
        Scalar::DateTrunc { unit, .. } if !matches!(unit, DateUnit::Hour | DateUnit::Minute)
    );
    !matches!(op, CompareOp::Lt | CompareOp::GtEq)
        && !is_midnight
        && time_type(day, type_of) == Some(ColumnType::Date)
        && time_type(time, type_of) == Some(ColumnType::Timestamp)
}

/// Rewrites `time op day` so that `day` means its whole day. If `time` is a column and `day` a
/// constant, the result compares the bare column, so that scans can skip rows.
fn with_whole_day(op: CompareOp, time: &Scalar, day: &Scalar) -> Scalar {
    let day = match day {
        Scalar::Literal(Literal::Text(text)) => parse_date(text)
            .map_or_else(|_| day.clone(), |days| Scalar::Literal(Literal::Date(days))),
        _ => day.clone(),
    };
    let next = match &day {
        Scalar::Literal(Literal::Date(DATE_MAX)) => None,
        Scalar::Literal(Literal::Date(days)) => Some(Scalar::Literal(Literal::Date(days + 1))),
        Scalar::Today | Scalar::Shift { .. } if day.columns().is_empty() => Some(Scalar::Shift {
            value: Box::new(day.clone()),
            by: ONE_DAY,
        }),
        _ => None,
    };
    let (Scalar::Column(_), Some(next)) = (time, next) else {
        let start = Scalar::DateTrunc {
            unit: DateUnit::Day,
            value: Box::new(time.clone()),
        };
        return compare(op, &start, &day);
    };
    let before_end = compare(CompareOp::Lt, time, &next);
    match op {
        CompareOp::LtEq => before_end,
        CompareOp::Gt => compare(CompareOp::GtEq, time, &next),
        _ => {
            let within = Scalar::And(vec![compare(CompareOp::GtEq, time, &day), before_end]);
            negated_if(op == CompareOp::NotEq, within)
        }
    }
}

/// The type of `value` if it is a date or a timestamp, and otherwise `None`.
fn time_type(value: &Scalar, type_of: TypeOf<'_>) -> Option<ColumnType> {
    let widest = |values: Vec<&Scalar>| {
        let types = values.into_iter().filter_map(|one| match one {
            Scalar::Literal(Literal::Text(_)) => None,
            other => time_type(other, type_of),
        });
        types.max_by_key(|found| *found == ColumnType::Timestamp)
    };
    match value {
        Scalar::Column(column) => {
            type_of(column).filter(|own| matches!(own, ColumnType::Date | ColumnType::Timestamp))
        }
        Scalar::Today | Scalar::Literal(Literal::Date(_)) => Some(ColumnType::Date),
        Scalar::Literal(Literal::Text(text)) => parse_date(text).ok().map(|_| ColumnType::Date),
        Scalar::Now | Scalar::Literal(Literal::Timestamp(_) | Literal::LocalTimestamp(_)) => {
            Some(ColumnType::Timestamp)
        }
        Scalar::Shift { by, .. } if by.micros != 0 => Some(ColumnType::Timestamp),
        Scalar::Shift { value, .. } | Scalar::DateTrunc { value, .. } => time_type(value, type_of),
        Scalar::Coalesce(items) => widest(items.iter().collect()),
        Scalar::Case {
            branches,
            otherwise,
        } => {
            let results = branches.iter().map(|(_, result)| result);
            widest(results.chain(otherwise.as_deref()).collect())
        }
        _ => None,
    }
}

fn compare(op: CompareOp, left: &Scalar, right: &Scalar) -> Scalar {
    Scalar::Compare {
        op,
        left: Box::new(left.clone()),
        right: Box::new(right.clone()),
    }
}

fn negated_if(negated: bool, condition: Scalar) -> Scalar {
    if negated {
        Scalar::Not(Box::new(condition))
    } else {
        condition
    }
}
