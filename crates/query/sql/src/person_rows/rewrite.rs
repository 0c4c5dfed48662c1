//! Rewrites nodes into the operations that are fast on columns, and chooses their kernels.

use std::collections::BTreeMap;

use arrow::datatypes::DataType;
use tagma_blocks::{Comparison, Kernel};
use tagma_core::number::division_scale;
use tagma_core::segment::{
    ArithmeticOp, CalendarField, CompareOp, DatePart, DateUnit, Node, NodeKind,
};
use tagma_core::{Value, ValueType};

/// A list with at most so many numbers is searched by comparisons.
const COMPARED_VALUES_MAX: usize = 16;

/// The place and the type of each column that `node` reads.
pub(super) fn inputs_of(node: &Node) -> Vec<(usize, ValueType)> {
    let mut inputs = BTreeMap::new();
    let mut open = vec![node];
    while let Some(part) = open.pop() {
        if let NodeKind::Column(place) = part.kind {
            inputs.insert(place, part.value_type);
        }
        open.extend(part.operands());
    }
    Vec::from_iter(inputs)
}

pub(super) fn node(value_type: ValueType, kind: NodeKind) -> Node {
    Node { value_type, kind }
}

fn literal(value: Value) -> Node {
    node(value.value_type(), NodeKind::Literal(value))
}

pub(super) fn is_not_null(value: &Node) -> Node {
    let value = Box::new(value.clone());
    let negated = true;
    node(ValueType::Bool, NodeKind::IsNull { value, negated })
}

pub(super) fn midnight(day: Node, zone: &str) -> Node {
    let value = Box::new(day);
    let zone = zone.to_owned();
    node(
        ValueType::Timestamp,
        NodeKind::LocalMidnight { value, zone },
    )
}

/// The date on which the `unit` of `time` starts. [`local_time`] computes that of a day.
fn first_day(unit: DateUnit, time: Node, zone: &str) -> Node {
    let value = Box::new(time);
    let zone = zone.to_owned();
    node(ValueType::Date, NodeKind::DateTrunc { unit, value, zone })
}

/// `value` with the scale and the computed type of `value_type`.
pub(super) fn with_type(value: &Node, value_type: ValueType) -> Node {
    match (&value.kind, value_type) {
        (NodeKind::Literal(Value::Null), _) => node(value_type, value.kind.clone()),
        (_, ValueType::Int | ValueType::Decimal(_)) => {
            node(value_type, NodeKind::Coalesce(vec![value.clone()]))
        }
        _ => value.clone(),
    }
}

/// If `node` is the local date or hour of an instant: that instant, the zone and the result's type.
pub(super) fn local_time(node: &Node) -> Option<(&Node, &str, DataType)> {
    let (value, zone, part) = match &node.kind {
        NodeKind::DateTrunc { value, zone, .. } if node.value_type == ValueType::Date => {
            (value, zone, DataType::Date32)
        }
        NodeKind::CalendarField {
            field: CalendarField::Part(DatePart::Hour),
            value,
            zone,
        } => (value, zone, DataType::Int64),
        _ => return None,
    };
    (value.value_type == ValueType::Timestamp).then_some((value, zone, part))
}

/// The same value from operations that have a kernel, or that depend only on a day.
pub(super) fn rewritten(whole: &Node) -> Option<Node> {
    let truth = |kind| node(ValueType::Bool, kind);
    let compared = |op, left: &Node, right: Node| {
        let left = Box::new(left.clone());
        let right = Box::new(right);
        truth(NodeKind::Compare { op, left, right })
    };
    let negated_if = |negated: bool, kind| {
        let inner = truth(kind);
        if negated {
            truth(NodeKind::Not(Box::new(inner)))
        } else {
            inner
        }
    };
    Some(match &whole.kind {
        NodeKind::Between {
            value,
            low,
            high,
            negated,
        } if value.value_type != ValueType::Text => {
            let above = compared(CompareOp::GtEq, value, Node::clone(low));
            let below = compared(CompareOp::LtEq, value, Node::clone(high));
            negated_if(*negated, NodeKind::And(vec![above, below]))
        }
        NodeKind::In {
            value,
            list,
            negated,
        } if value.value_type != ValueType::Text
            && (1..=COMPARED_VALUES_MAX).contains(&list.len()) =>
        {
            let equal = |item: &Value| compared(CompareOp::Eq, value, literal(item.clone()));
            negated_if(*negated, NodeKind::Or(list.iter().map(equal).collect()))
        }
        NodeKind::Compare {
            op: op @ (CompareOp::Eq | CompareOp::NotEq),
            left,
            right,
        } => {
            let NodeKind::Literal(Value::Bool(wanted)) = right.kind else {
                return None;
            };
            negated_if(wanted != (*op == CompareOp::Eq), left.kind.clone())
        }
        // Adjacent periods thus share the comparison with the bound between them.
        NodeKind::Compare {
            op: CompareOp::Lt,
            left,
            right,
        } => {
            let later = compared(CompareOp::GtEq, left, Node::clone(right));
            negated_if(true, later.kind)
        }
        NodeKind::Coalesce(items) if items.len() > 1 => {
            let (last, others) = items.split_last()?;
            let branches = others.iter().map(|item| (is_not_null(item), item.clone()));
            let branches = branches.collect();
            let otherwise = Some(Box::new(last.clone()));
            node(
                whole.value_type,
                NodeKind::Case {
                    branches,
                    otherwise,
                },
            )
        }
        NodeKind::DateTrunc { unit, value, zone }
            if whole.value_type == ValueType::Timestamp
                && !matches!(unit, DateUnit::Hour | DateUnit::Minute) =>
        {
            let day = first_day(DateUnit::Day, Node::clone(value), zone);
            midnight(first_day(*unit, day, zone), zone)
        }
        _ => return None,
    })
}

/// The same operation, whose operands have the types that its kernel needs, or are local dates
/// where it reads no more of an instant.
pub(super) fn with_uniform_operands(whole: &Node) -> Node {
    let to_day = |time: &mut Node, zone: &str| {
        if time.value_type == ValueType::Timestamp && !matches!(time.kind, NodeKind::Literal(_)) {
            *time = first_day(DateUnit::Day, time.clone(), zone);
        }
    };
    let mut call = whole.clone();
    match &mut call.kind {
        NodeKind::Compare { left, right, .. } => {
            let scale = left.value_type.scale().max(right.value_type.scale());
            for side in [left, right] {
                if side.value_type.scale() < scale {
                    **side = with_type(side, ValueType::Decimal(scale));
                }
            }
        }
        NodeKind::Case {
            branches,
            otherwise,
        } => {
            let default = otherwise.get_or_insert_with(|| Box::new(literal(Value::Null)));
            let values = branches.iter_mut().map(|(_, value)| value);
            for value in values.chain([&mut **default]) {
                *value = with_type(value, whole.value_type);
            }
        }
        NodeKind::CalendarField { field, value, zone }
            if *field != CalendarField::Part(DatePart::Hour) =>
        {
            to_day(value, zone);
        }
        NodeKind::DaysBetween { from, to, zone } => {
            to_day(from, zone);
            to_day(to, zone);
        }
        _ => {}
    }
    call
}

pub(super) fn kernel_of(call: &Node) -> Option<Kernel> {
    let scale = call.value_type.scale();
    let factor = |from: u8, to: u8| 10_i64.checked_pow(to.checked_sub(from)?.into());
    Some(match &call.kind {
        NodeKind::Compare { left, .. } if left.value_type == ValueType::Text => return None,
        NodeKind::Compare { op, .. } => Kernel::Compare(match op {
            CompareOp::Eq => Comparison::Equal,
            CompareOp::NotEq => Comparison::NotEqual,
            CompareOp::Lt => Comparison::Less,
            CompareOp::LtEq => Comparison::LessOrEqual,
            CompareOp::Gt => Comparison::Greater,
            CompareOp::GtEq => Comparison::GreaterOrEqual,
        }),
        NodeKind::And(_) => Kernel::And,
        NodeKind::Or(_) => Kernel::Or,
        NodeKind::Not(_) => Kernel::Not,
        NodeKind::IsNull { negated: true, .. } => Kernel::IsNotNull,
        NodeKind::IsNull { .. } => Kernel::IsNull,
        NodeKind::Case { .. } => Kernel::Case,
        NodeKind::Coalesce(only) => Kernel::Scale(factor(only.first()?.value_type.scale(), scale)?),
        NodeKind::Arithmetic { op, left, right } => {
            let left = left.value_type.scale();
            let right = right.value_type.scale();
            match op {
                ArithmeticOp::Add => Kernel::Add([factor(left, scale)?, factor(right, scale)?]),
                ArithmeticOp::Sub => Kernel::Add([factor(left, scale)?, -factor(right, scale)?]),
                ArithmeticOp::Mul if left + right == scale => Kernel::Multiply,
                ArithmeticOp::Div if scale == division_scale() => {
                    Kernel::Divide(factor(left, scale + right)?)
                }
                ArithmeticOp::Mul | ArithmeticOp::Div => return None,
            }
        }
        _ => return None,
    })
}

/// As [`Node::operands`].
pub(super) fn operands_mut(kind: &mut NodeKind) -> Vec<&mut Node> {
    match kind {
        NodeKind::Tag(_) | NodeKind::Rows(_) | NodeKind::Column(_) | NodeKind::Literal(_) => {
            Vec::new()
        }
        NodeKind::Compare { left, right, .. } | NodeKind::Arithmetic { left, right, .. } => {
            vec![left, right]
        }
        NodeKind::Between {
            value, low, high, ..
        } => vec![value, low, high],
        NodeKind::In { value, .. }
        | NodeKind::Like { value, .. }
        | NodeKind::IsNull { value, .. }
        | NodeKind::Shift { value, .. }
        | NodeKind::DateTrunc { value, .. }
        | NodeKind::LocalMidnight { value, .. }
        | NodeKind::CalendarField { value, .. }
        | NodeKind::Prefix { value, .. }
        | NodeKind::Contains { value, .. }
        | NodeKind::Has { value, .. }
        | NodeKind::Not(value)
        | NodeKind::Lower(value) => vec![value],
        NodeKind::DaysBetween { from, to, .. } => vec![from, to],
        NodeKind::And(parts) | NodeKind::Or(parts) | NodeKind::Coalesce(parts) => {
            parts.iter_mut().collect()
        }
        NodeKind::Case {
            branches,
            otherwise,
        } => {
            let pairs = branches.iter_mut().flat_map(|(test, value)| [test, value]);
            pairs.chain(otherwise.as_deref_mut()).collect()
        }
    }
}
