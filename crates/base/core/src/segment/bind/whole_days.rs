//! Comparisons of a timestamp with a date, which stands for its whole local day.
//!
//! A constant is adjusted instead of the stored value, so that indexes and scans can use the test.

use super::{
    error::BindError,
    fold::{folded, literal},
    set::Binder,
};
use crate::{
    meanings::MeaningChange,
    segment::{
        plan::{Node, NodeKind},
        tree::{CompareOp, DateUnit, Literal, Scalar},
    },
    time::{MICROS_PER_DAY, TIMESTAMP_MAX, local_date, local_midnight, local_to_utc, parse_date},
    value::{Value, ValueType},
};

/// One side of a comparison.
#[derive(Clone)]
pub(super) struct Operand {
    /// The bound value. A date that is compared with timestamps is converted to its midnight.
    pub(super) node: Node,
    is_date: bool,
}

impl Binder<'_> {
    /// Prepares `node`, the bound form of `written`, for a comparison of common type `met`.
    pub(super) fn operand(&self, written: &Scalar, node: Node, met: ValueType) -> Operand {
        let is_date = match written {
            Scalar::Literal(Literal::Text(text)) if met == ValueType::Timestamp => {
                parse_date(text).is_ok()
            }
            _ => node.value_type == ValueType::Date,
        };
        let node = match met {
            ValueType::Timestamp => self.lifted(node),
            _ => node,
        };
        Operand { node, is_date }
    }

    /// `left op right`.
    pub(super) fn comparison(&mut self, op: CompareOp, left: Operand, right: Operand) -> NodeKind {
        if self.needs_whole_day(op, &left, &right) {
            return self.with_whole_day(op, left.node, right.node);
        }
        if self.needs_whole_day(op.mirrored(), &right, &left) {
            return self.with_whole_day(op.mirrored(), right.node, left.node);
        }
        compare(op, left.node, right.node)
    }

    /// Binds `value [NOT] BETWEEN low AND high`. `part` is the whole expression, for errors.
    pub(super) fn range(
        &mut self,
        [value, low, mut high]: [Operand; 3],
        negated: bool,
        part: &Scalar,
    ) -> Result<NodeKind, BindError> {
        let mut is_split = self.needs_whole_day(CompareOp::LtEq, &low, &value);
        if self.needs_whole_day(CompareOp::LtEq, &value, &high) {
            match self.end_of_day(&high.node) {
                Some(end) => high.node = end,
                None => is_split = true,
            }
        }
        if !is_split {
            return Ok(between(value.node, low.node, high.node, negated));
        }
        self.repeat(&[&value.node], part)?;
        let above = self.comparison(CompareOp::GtEq, value.clone(), low);
        let below = self.comparison(CompareOp::LtEq, value, high);
        let both = NodeKind::And(vec![test(above), test(below)]);
        Ok(negated_if(negated, both))
    }

    /// `value [NOT] IN (items)` as one test per item, if any item needs a whole-day comparison.
    pub(super) fn in_days(
        &mut self,
        value: &Operand,
        items: &[Operand],
        negated: bool,
        part: &Scalar,
    ) -> Result<Option<Node>, BindError> {
        let has_day = items.iter().any(|item| {
            self.needs_whole_day(CompareOp::Eq, value, item)
                || self.needs_whole_day(CompareOp::Eq, item, value)
        });
        if !has_day {
            return Ok(None);
        }
        let mut tests = Vec::with_capacity(items.len());
        for item in items {
            self.repeat(&[&value.node], part)?;
            let equal = self.comparison(CompareOp::Eq, value.clone(), item.clone());
            tests.push(test(equal));
        }
        Ok(Some(test(negated_if(negated, NodeKind::Or(tests)))))
    }

    /// Whether `time op day` would have another result with only the midnight of `day`.
    fn needs_whole_day(&mut self, op: CompareOp, time: &Operand, day: &Operand) -> bool {
        day.is_date
            && !time.is_date
            && !matches!(op, CompareOp::Lt | CompareOp::GtEq)
            && self.has_time_of_day(&time.node)
            && self.follows(MeaningChange::WholeDays)
    }

    fn has_time_of_day(&self, time: &Node) -> bool {
        match &time.kind {
            NodeKind::Literal(Value::Null) => false,
            NodeKind::LocalMidnight { zone, .. } => zone != self.zone.name(),
            NodeKind::DateTrunc { unit, .. } => matches!(unit, DateUnit::Hour | DateUnit::Minute),
            _ => time.value_type == ValueType::Timestamp,
        }
    }

    /// Compares `time` with the whole day that starts at `midnight`.
    fn with_whole_day(&self, op: CompareOp, time: Node, midnight: Node) -> NodeKind {
        match (op, self.end_of_day(&midnight)) {
            (CompareOp::Eq | CompareOp::NotEq, Some(end)) => {
                between(time, midnight, end, op == CompareOp::NotEq)
            }
            (_, Some(end)) => compare(op, time, end),
            (_, None) => compare(op.mirrored(), midnight, self.start_of_day(time)),
        }
    }

    fn start_of_day(&self, time: Node) -> Node {
        let kind = NodeKind::DateTrunc {
            unit: DateUnit::Day,
            value: Box::new(time.clone()),
            zone: self.zone.name().to_owned(),
        };
        let start = folded(ValueType::Timestamp, kind);
        let is_constant = |node: &Node| matches!(node.kind, NodeKind::Literal(_));
        // The constant's day starts outside years 1 to 9999, so no date is equal to it.
        if is_constant(&time) && !is_constant(&start) {
            return time;
        }
        start
    }

    /// The last microsecond of the local day of `time`; `None` unless it is a constant timestamp.
    fn end_of_day(&self, time: &Node) -> Option<Node> {
        let NodeKind::Literal(Value::Timestamp(instant)) = time.kind else {
            return None;
        };
        let next_day = local_date(instant, self.zone).ok()? + 1;
        let end = local_midnight(next_day, self.zone)
            .map(|midnight| midnight - 1)
            .or_else(|_| local_to_utc(i64::from(next_day) * MICROS_PER_DAY - 1, self.zone));
        let end = Value::Timestamp(end.unwrap_or(TIMESTAMP_MAX));
        Some(literal(ValueType::Timestamp, end))
    }
}

fn test(kind: NodeKind) -> Node {
    folded(ValueType::Bool, kind)
}

fn negated_if(negated: bool, kind: NodeKind) -> NodeKind {
    if negated {
        NodeKind::Not(Box::new(test(kind)))
    } else {
        kind
    }
}

fn compare(op: CompareOp, left: Node, right: Node) -> NodeKind {
    NodeKind::Compare {
        op,
        left: Box::new(left),
        right: Box::new(right),
    }
}

fn between(value: Node, low: Node, high: Node, negated: bool) -> NodeKind {
    NodeKind::Between {
        value: Box::new(value),
        low: Box::new(low),
        high: Box::new(high),
        negated,
    }
}
