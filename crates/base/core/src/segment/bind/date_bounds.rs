//! Rewrites a bound on the midnight of a date column as a bound on the column, which scans can use.

use super::fold::literal;
use crate::{
    segment::{plan::NodeKind, tree::CompareOp},
    time::{self, local_date, local_midnight},
    value::{Value, ValueType},
};

/// The comparison of dates that equals `midnight(date) op constant`, if `kind` has that form.
pub(super) fn compare_dates(kind: &NodeKind) -> Option<NodeKind> {
    let NodeKind::Compare { op, left, right } = kind else {
        return None;
    };
    let NodeKind::LocalMidnight { value, zone } = &left.kind else {
        return None;
    };
    let NodeKind::Literal(Value::Timestamp(instant)) = right.kind else {
        return None;
    };
    let zone = time::zone(zone).ok()?;
    let day = local_date(instant, zone).ok()?;
    let op = match op {
        _ if local_midnight(day, zone).ok()? == instant => *op,
        CompareOp::Gt | CompareOp::GtEq => CompareOp::Gt,
        CompareOp::Lt | CompareOp::LtEq => CompareOp::LtEq,
        CompareOp::Eq | CompareOp::NotEq => return None,
    };
    Some(NodeKind::Compare {
        op,
        left: value.clone(),
        right: Box::new(literal(ValueType::Date, Value::Date(day))),
    })
}
