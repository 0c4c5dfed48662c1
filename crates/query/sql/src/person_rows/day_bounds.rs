//! Bounds of a timestamp that follow from conditions on its local day.
//!
//! `days_between(ts, now()) < 30` needs a calendar for each row. The bound that it implies is a
//! cheap test, and lets a scan skip rows. It is wider than the condition, which is still checked.

use std::cmp::Ordering;

use tagma_core::segment::scalar::{compare_values, eval};
use tagma_core::segment::{CalendarField, CompareOp, DatePart, Node, NodeKind, RowSource};
use tagma_core::time::{DATE_MAX, DATE_MIN, MICROS_PER_DAY};
use tagma_core::{Value, ValueType};

use super::rewrite::node;

/// A bound is found to a day in UTC, and clocks have been set back by as much as a day.
const MARGIN_DAYS: i32 = 2;

/// The days that are searched. Every calendar function has a value for them.
const FIRST_DAY: i32 = DATE_MIN + 400;
const LAST_DAY: i32 = DATE_MAX - 400;

/// Tests that are TRUE wherever all `checks` are. There are none if a check can fail for another
/// reason than a time at either end of the calendar, because the tests would hide that error.
pub(super) fn day_bounds(source: &RowSource, checks: &[Node]) -> Vec<Node> {
    if !checks.iter().all(|check| is_calendar_test(source, check)) {
        return Vec::new();
    }
    let mut tests = Vec::new();
    for check in checks {
        match &check.kind {
            NodeKind::Compare { op, left, right } => {
                tests.extend(bounds(left, *op, right));
                tests.extend(bounds(right, op.mirrored(), left));
            }
            NodeKind::Between {
                value,
                low,
                high,
                negated: false,
            } => {
                tests.extend(bounds(value, CompareOp::GtEq, low));
                tests.extend(bounds(value, CompareOp::LtEq, high));
            }
            _ => {}
        }
    }
    tests.into_iter().flatten().collect()
}

fn is_calendar_test(source: &RowSource, test: &Node) -> bool {
    let is_plain = matches!(
        test.kind,
        NodeKind::CalendarField { .. }
            | NodeKind::DaysBetween { .. }
            | NodeKind::DateTrunc { .. }
            | NodeKind::Compare { .. }
            | NodeKind::Between { .. }
            | NodeKind::In { .. }
            | NodeKind::And(_)
            | NodeKind::Or(_)
            | NodeKind::Not(_)
    );
    let mut operands = test.operands().into_iter();
    source.is_certain(test) || (is_plain && operands.all(|own| is_calendar_test(source, own)))
}

/// The timestamp column with which `value` only rises or only falls.
fn time_of(value: &Node) -> Option<&Node> {
    match &value.kind {
        NodeKind::Column(_) => (value.value_type == ValueType::Timestamp).then_some(value),
        NodeKind::DateTrunc { value, .. }
        | NodeKind::CalendarField {
            field: CalendarField::Part(DatePart::Year),
            value,
            ..
        } => time_of(value),
        NodeKind::DaysBetween { from, to, .. } => match (&from.kind, &to.kind) {
            (NodeKind::Literal(_), _) => time_of(to),
            (_, NodeKind::Literal(_)) => time_of(from),
            _ => None,
        },
        _ => None,
    }
}

/// The tests that follow from `value op constant`.
fn bounds(value: &Node, mut op: CompareOp, constant: &Node) -> Option<Vec<Node>> {
    let time = time_of(value)?;
    let NodeKind::Literal(constant) = &constant.kind else {
        return None;
    };
    let instant = |day: i32| Value::Timestamp(i64::from(day) * MICROS_PER_DAY);
    let at = |day: i32| eval(value, &mut |_| instant(day)).ok();
    let falls = compare_values(&at(FIRST_DAY)?, &at(LAST_DAY)?)
        .ok()??
        .is_gt();
    if falls {
        op = op.mirrored();
    }
    // The first day on which the value has reached the constant, or passed it; else the last day.
    let first_day = |wanted: Ordering| {
        let mut days = FIRST_DAY..LAST_DAY;
        while !days.is_empty() {
            let middle = days.start.midpoint(days.end - 1);
            let order = compare_values(&at(middle)?, constant).ok()??;
            let order = if falls { order.reverse() } else { order };
            days = if order >= wanted {
                days.start..middle
            } else {
                middle + 1..days.end
            };
        }
        Some(days.start)
    };
    let (from, before) = match op {
        CompareOp::Eq => (first_day(Ordering::Equal)?, first_day(Ordering::Greater)?),
        CompareOp::GtEq => (first_day(Ordering::Equal)?, LAST_DAY),
        CompareOp::Gt => (first_day(Ordering::Greater)?, LAST_DAY),
        CompareOp::Lt => (FIRST_DAY, first_day(Ordering::Equal)?),
        CompareOp::LtEq => (FIRST_DAY, first_day(Ordering::Greater)?),
        CompareOp::NotEq => return None,
    };
    let test = |op, day: i32| {
        let left = Box::new(time.clone());
        let right = Box::new(node(ValueType::Timestamp, NodeKind::Literal(instant(day))));
        node(ValueType::Bool, NodeKind::Compare { op, left, right })
    };
    let lower = (from > FIRST_DAY).then(|| test(CompareOp::GtEq, from - MARGIN_DAYS));
    let upper = (before < LAST_DAY).then(|| test(CompareOp::Lt, before + MARGIN_DAYS));
    Some(lower.into_iter().chain(upper).collect())
}

#[cfg(test)]
mod tests {
    use tagma_core::schema::TableKind;
    use tagma_core::segment::scalar::matches;

    use super::*;
    use crate::person_rows::tests::plan;
    use crate::test_world::{DAY, MARCH, World, table};

    #[test]
    fn bounds_keep_every_matching_time_and_few_others() {
        let mut world = World::new();
        world.add(table("events", TableKind::Events), 100, &[], &[]);
        for (condition, count) in [
            ("days_between(ts, DATE '2026-03-20') < 30", 1),
            ("30 <= days_between(DATE '2026-01-20', ts)", 1),
            ("days_between(ts, DATE '2026-03-20') BETWEEN 3 AND 9", 2),
            ("year(ts) = 2025", 2),
            ("year(ts) > 2025", 1),
            (
                "date_trunc('month', ts) <= TIMESTAMP '2026-02-01 00:00:00'",
                1,
            ),
            ("year(ts) <> 2025", 0),
            ("month(ts) = 2", 0),
            ("year(ts) = 2025 AND qty * qty > 1", 0),
        ] {
            let text = format!("EXISTS (SELECT 1 FROM events WHERE {condition})");
            let plan = plan(&world, &text).rows;
            let checks = &plan.queries[0].checks;
            let tests = day_bounds(&plan.sources[0], checks);
            assert_eq!(tests.len(), count, "{condition}");
            let holds = |all: &[Node], time: i64| {
                let mut time = |_| Value::Timestamp(time);
                all.iter()
                    .all(|own| matches(own, &mut time).expect("a truth"))
            };
            let times = (-2_000..400).map(|quarter| MARCH + quarter * DAY / 4);
            for time in times.filter(|_| count > 0) {
                let is_near = [-4, 0, 4]
                    .iter()
                    .any(|days| holds(checks, time + days * DAY));
                assert!(holds(&tests, time) || !holds(checks, time), "{condition}");
                assert!(is_near || !holds(&tests, time), "{condition}");
            }
        }
    }
}
