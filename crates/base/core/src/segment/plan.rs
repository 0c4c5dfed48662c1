//! The bound form of a segment, which workers evaluate: all names are resolved and types known.
//!
//! A plan is a function of (tree, definitions at the index, `as_of`): `now()` and `today()` are
//! literals in it, zones are named where a calendar is needed, nested segments are expanded.

use serde::{Deserialize, Serialize};

use super::{
    calendar_field::CalendarField,
    row_plan::RowPlan,
    selection::Selection,
    tree::{ArithmeticOp, CompareOp, DateUnit, Interval},
};
use crate::{
    id::{AsOf, PeopleList, TagVersion},
    schema::{Name, TagKind},
    value::{Value, ValueType},
};

/// A segment ready to be evaluated at one index.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// The set.
    pub root: Predicate,
    /// Tags that the plan reads; [`NodeKind::Tag`] indexes into it.
    pub tags: Vec<TagSlot>,
    /// The plan's row subqueries; [`NodeKind::Rows`] indexes into its queries.
    pub rows: RowPlan,
    /// The value of `now()`.
    pub as_of: AsOf,
}

/// A tag that a plan reads, at the version readable at the index.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TagSlot {
    /// The tag.
    pub name: Name,
    /// Its kind at that version.
    pub kind: TagKind,
    /// The version; `None` if the tag was never published, so that no person has a value.
    pub version: Option<TagVersion>,
}

/// A set of people in bound form.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Predicate {
    /// The population.
    All,
    /// The empty set.
    Nothing,
    /// The intersection of at least two sets.
    And(Vec<Predicate>),
    /// The union of at least two sets.
    Or(Vec<Predicate>),
    /// The complement within the population.
    Not(Box<Predicate>),
    /// People for whom the boolean node is TRUE.
    Leaf(Node),
    /// People whose OneID is less than this number.
    Below(i64),
    /// People whose sampling hash ([`super::lot`]) is between `first` and `last`, inclusive.
    Lots {
        /// The seed of the hash.
        seed: u32,
        /// The minimum hash.
        first: u64,
        /// The maximum hash.
        last: u64,
    },
    /// An explicit list of OneIDs, which may include people who no longer exist.
    People(PeopleList),
    /// People who were sent to the worker under this name before the query. The worker replaces
    /// this with [`Predicate::People`].
    Held(String),
    /// The people of a static list. Resolving its entries needs the identity map, so
    /// [`Predicate::with_list`] must replace this before a shard evaluates the plan.
    Listed(Name),
    /// The first people of a set in some order. That depends on all shards, so the result of a
    /// [`super::Decision`] must replace this before a shard evaluates the plan.
    Selected(Box<Selection>),
}

/// A typed scalar.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Node {
    /// Its type; `Null` only for a bare NULL.
    pub value_type: ValueType,
    /// The operation.
    pub kind: NodeKind,
}

/// The operation of a [`Node`]. Operands have been brought to one family by the binder:
/// both numbers (scales may differ), both text, both bool, both dates, or both timestamps.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum NodeKind {
    /// Value of `Plan::tags[slot]`.
    Tag(usize),
    /// Result of `RowPlan::queries[number]`.
    Rows(usize),
    /// Value of `RowSource::columns[place]`; appears only in row subqueries.
    Column(usize),
    /// A constant.
    Literal(Value),
    /// `left op right`; NULL where a side is NULL.
    Compare {
        /// The operator.
        op: CompareOp,
        /// Left side.
        left: Box<Node>,
        /// Right side.
        right: Box<Node>,
    },
    /// SQL's IN. The list has the value's type family and may contain NULL.
    In {
        /// The tested value.
        value: Box<Node>,
        /// The values to match, sorted and without duplicates.
        list: Vec<Value>,
        /// `NOT IN`.
        negated: bool,
    },
    /// SQL's BETWEEN.
    Between {
        /// The tested value.
        value: Box<Node>,
        /// Lower end, included.
        low: Box<Node>,
        /// Upper end, included.
        high: Box<Node>,
        /// `NOT BETWEEN`.
        negated: bool,
    },
    /// SQL's LIKE.
    Like {
        /// The text.
        value: Box<Node>,
        /// The pattern.
        pattern: String,
        /// `NOT LIKE`.
        negated: bool,
    },
    /// SQL's IS NULL, which never returns NULL.
    IsNull {
        /// The tested value.
        value: Box<Node>,
        /// `IS NOT NULL`.
        negated: bool,
    },
    /// Three-valued AND.
    And(Vec<Node>),
    /// Three-valued OR.
    Or(Vec<Node>),
    /// Three-valued NOT.
    Not(Box<Node>),
    /// Exact arithmetic. Over 38 digits is an error; `/` truncates to scale 9, and `x / 0` is NULL.
    Arithmetic {
        /// The operator.
        op: ArithmeticOp,
        /// Left side.
        left: Box<Node>,
        /// Right side.
        right: Box<Node>,
    },
    /// Adds an interval in `zone`. A result outside years 1 to 9999 is an error.
    Shift {
        /// Date or timestamp. The binder converts a date if the interval has a time component.
        value: Box<Node>,
        /// The interval to add.
        by: Interval,
        /// The IANA name of the time zone.
        zone: String,
    },
    /// Truncates to the start of a unit in local time.
    DateTrunc {
        /// The unit.
        unit: DateUnit,
        /// Date or timestamp.
        value: Box<Node>,
        /// The IANA name of the time zone.
        zone: String,
    },
    /// Local calendar days from `from` to `to`.
    DaysBetween {
        /// Date or timestamp.
        from: Box<Node>,
        /// Date or timestamp.
        to: Box<Node>,
        /// The IANA name of the time zone.
        zone: String,
    },
    /// A date as the timestamp of its local midnight.
    LocalMidnight {
        /// The date.
        value: Box<Node>,
        /// The IANA name of the time zone.
        zone: String,
    },
    /// Unicode lower case.
    Lower(Box<Node>),
    /// Literal prefix test.
    Prefix {
        /// The text.
        value: Box<Node>,
        /// The prefix.
        start: String,
    },
    /// Literal substring test.
    Contains {
        /// The text.
        value: Box<Node>,
        /// The substring.
        part: String,
    },
    /// Whether a set contains any, or all, of the strings; NULL if the set is NULL.
    Has {
        /// The set.
        value: Box<Node>,
        /// The strings to look for: at least one, sorted and without duplicates.
        texts: Vec<String>,
        /// Whether all of the strings are required, instead of any.
        all: bool,
    },
    /// The value of the first branch whose condition is TRUE.
    Case {
        /// Each branch's condition and value.
        branches: Vec<(Node, Node)>,
        /// The value of ELSE; NULL if absent.
        otherwise: Option<Box<Node>>,
    },
    /// The first operand that is not NULL.
    Coalesce(Vec<Node>),
    /// A number derived from the local date or time.
    CalendarField {
        /// Which number.
        field: CalendarField,
        /// Date or timestamp.
        value: Box<Node>,
        /// The IANA name of the time zone.
        zone: String,
    },
}

impl Predicate {
    /// The people for whom a boolean operation is true.
    pub fn condition(kind: NodeKind) -> Self {
        let value_type = ValueType::Bool;
        Self::Leaf(Node { value_type, kind })
    }
}

impl Node {
    /// The value of the tag in a slot of the plan.
    pub fn tag(slot: usize, value_type: ValueType) -> Self {
        let kind = NodeKind::Tag(slot);
        Self { value_type, kind }
    }

    /// A constant, of the type of its value.
    pub fn literal(value: Value) -> Self {
        Self {
            value_type: value.value_type(),
            kind: NodeKind::Literal(value),
        }
    }

    /// The operands, in order.
    pub fn operands(&self) -> Vec<&Self> {
        match &self.kind {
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
                parts.iter().collect()
            }
            NodeKind::Case {
                branches,
                otherwise,
            } => branches
                .iter()
                .flat_map(|(condition, value)| [condition, value])
                .chain(otherwise.as_deref())
                .collect(),
        }
    }

    /// The numbers of the row subqueries that the value depends on, ascending.
    pub fn row_queries(&self) -> Vec<usize> {
        let mut found = Vec::new();
        let mut open = vec![self];
        while let Some(node) = open.pop() {
            if let NodeKind::Rows(number) = node.kind {
                found.push(number);
            }
            open.extend(node.operands());
        }
        found.sort_unstable();
        found.dedup();
        found
    }
}
