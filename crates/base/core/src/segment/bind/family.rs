//! Type families, which determine the types that can be compared or combined.

use crate::{
    schema::TagKind,
    segment::plan::{Node, NodeKind, TagSlot},
    value::ValueType,
};

/// Types that compare with each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Family {
    Bool,
    Number,
    Text,
    Time,
    /// Not comparable: supports only `has_any`, `has_all` and IS NULL.
    Set,
    /// An untyped NULL, which is compatible with every type.
    Null,
}

pub(super) fn family(value_type: ValueType) -> Family {
    match value_type {
        ValueType::Bool => Family::Bool,
        ValueType::Int | ValueType::Decimal(_) => Family::Number,
        ValueType::Text => Family::Text,
        ValueType::Date | ValueType::Timestamp => Family::Time,
        ValueType::Set => Family::Set,
        ValueType::Null => Family::Null,
    }
}

/// The type that can represent both: the larger scale for numbers, a timestamp for a date and a
/// timestamp. `None` if their families differ.
pub(super) fn common(left: ValueType, right: ValueType) -> Option<ValueType> {
    use ValueType::{Date, Decimal, Int, Null, Timestamp};
    Some(match (left, right) {
        (Null, other) | (other, Null) => other,
        (Decimal(a), Decimal(b)) => Decimal(a.max(b)),
        (Decimal(scale), Int) | (Int, Decimal(scale)) => Decimal(scale),
        (Date, Timestamp) | (Timestamp, Date) => Timestamp,
        (a, b) if a == b => a,
        _ => return None,
    })
}

/// Whether the node can return a category tag's value unchanged. Categories have no order.
pub(super) fn is_category(node: &Node, slots: &[TagSlot]) -> bool {
    match &node.kind {
        NodeKind::Tag(slot) => slots
            .get(*slot)
            .is_some_and(|tag| tag.kind == TagKind::Category),
        NodeKind::Case {
            branches,
            otherwise,
        } => {
            let mut values = branches.iter().map(|(_, value)| value);
            values.any(|value| is_category(value, slots))
                || otherwise
                    .as_ref()
                    .is_some_and(|value| is_category(value, slots))
        }
        NodeKind::Coalesce(items) => items.iter().any(|item| is_category(item, slots)),
        _ => false,
    }
}
