//! A selection, its sort order, and the keys by which shards count people for it.

use serde::{Deserialize, Serialize};

use super::{amount::Amount, search::Search};
use crate::{
    insight::EventSpec,
    order_statistics::Span,
    segment::{
        plan::{Node, NodeKind, Predicate},
        row_plan::RowPlan,
        tree::CompareOp,
    },
    value::{Value, ValueType},
};

/// The first people of a set in some order, as `top()` and `sample()` select them.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Selection {
    /// The sort order. People without a sort key are never selected.
    pub by: Order,
    /// How many to select among the people who have a sort key.
    pub amount: Amount,
    /// The set to select from.
    pub within: Predicate,
}

/// The sort order of a selection. Ties go to the smaller OneID.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Order {
    /// By descending value: a number, a date or a timestamp. People with NULL are excluded.
    Greatest(Node),
    /// By ascending sampling hash ([`super::lot`]) with this seed.
    Lot(u32),
}

/// A request to shards for a histogram: the number of people in each key range.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyCuts {
    /// The key by which people are counted.
    pub key: Key,
    /// Ascending boundaries. Group 0 is below the first, and group n starts at `cuts[n - 1]`.
    pub cuts: Vec<i128>,
    /// If set and the key is a tag, return a [`super::Ranking`] of this many people instead of
    /// counts. Older workers ignore it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ranked: Option<u32>,
    /// If set, count the first set by path instead. The queries are the steps of one path, from
    /// its start on. The response has one tag, whose values list each path's labels in order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paths: Option<Box<RowPlan>>,
    /// If set, aggregate the rows of the first set by period instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub events: Option<Box<EventSpec>>,
}

/// A numeric key of each person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Key {
    /// A number, date or timestamp, in units of the last digit of its type; none for NULL.
    Value(Node),
    /// The sampling hash with this seed.
    Lot(u32),
    /// The OneID.
    OneId,
}

impl KeyCuts {
    /// Counts people by `key` between ascending `cuts`.
    pub fn new(key: Key, cuts: Vec<i128>) -> Self {
        Self {
            key,
            cuts,
            ranked: None,
            paths: None,
            events: None,
        }
    }

    /// The index of the key range that contains `value`; `None` unless it is a number or a time.
    pub fn group(&self, value: &Value) -> Option<usize> {
        let key = match value {
            Value::Int(number) => *number,
            Value::Decimal { unscaled, .. } => *unscaled,
            Value::Date(days) => (*days).into(),
            Value::Timestamp(micros) => (*micros).into(),
            Value::Null | Value::Bool(_) | Value::Text(_) | Value::Set(_) => return None,
        };
        Some(self.cuts.partition_point(|cut| *cut <= key))
    }
}

impl Order {
    /// The key by which people are counted.
    pub(super) fn key(&self) -> Key {
        match self {
            Self::Greatest(value) => Key::Value(value.clone()),
            Self::Lot(seed) => Key::Lot(*seed),
        }
    }

    pub(super) fn search(&self) -> Search {
        match self {
            Self::Greatest(_) => Search::anywhere(),
            Self::Lot(_) => Search::within(Span {
                low: 0,
                high: u64::MAX.into(),
            }),
        }
    }

    /// The people who have a sort key.
    pub(super) fn placed(&self) -> Predicate {
        match self {
            Self::Greatest(value) => Predicate::condition(NodeKind::IsNull {
                value: Box::new(value.clone()),
                negated: true,
            }),
            Self::Lot(_) => Predicate::All,
        }
    }

    /// The people on the side of boundary `key` that ranks first: values ≥ `key`, or hashes <
    /// `key`.
    pub(super) fn first_half(&self, key: i128) -> Predicate {
        match self {
            Self::Greatest(value) => compared(value, CompareOp::GtEq, key),
            Self::Lot(seed) => lots(*seed, 0, key - 1),
        }
    }

    /// The people who rank before all those with this key.
    pub(super) fn before(&self, key: i128) -> Predicate {
        match self {
            Self::Greatest(value) => compared(value, CompareOp::Gt, key),
            Self::Lot(seed) => lots(*seed, 0, key - 1),
        }
    }

    /// The people with this key.
    pub(super) fn at(&self, key: i128) -> Predicate {
        match self {
            Self::Greatest(value) => compared(value, CompareOp::Eq, key),
            Self::Lot(seed) => lots(*seed, key, key),
        }
    }
}

fn lots(seed: u32, first: i128, last: i128) -> Predicate {
    match (u64::try_from(first), u64::try_from(last)) {
        (Ok(first), Ok(last)) => Predicate::Lots { seed, first, last },
        _ => Predicate::Nothing,
    }
}

fn compared(value: &Node, op: CompareOp, key: i128) -> Predicate {
    let constant = match value.value_type {
        ValueType::Decimal(scale) => Some(Value::Decimal {
            unscaled: key,
            scale,
        }),
        ValueType::Date => i32::try_from(key).ok().map(Value::Date),
        ValueType::Timestamp => i64::try_from(key).ok().map(Value::Timestamp),
        _ => Some(Value::Int(key)),
    };
    // A key between two actual values always fits their type.
    let Some(constant) = constant else {
        return Predicate::Nothing;
    };
    Predicate::condition(NodeKind::Compare {
        op,
        left: Box::new(value.clone()),
        right: Box::new(Node {
            value_type: value.value_type,
            kind: NodeKind::Literal(constant),
        }),
    })
}
