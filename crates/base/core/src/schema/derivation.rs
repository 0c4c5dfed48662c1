//! Derived tables: schemas whose rows a scan computes from stored tables.
//!
//! A derived table is of kind `events` and has the hidden columns. `N` is a source's position.
//!
//! | Name | Derivation |
//! | --- | --- |
//! | `_orderN_EVENT` | [`Derivation::Lines`], or [`Derivation::Facts`] over it or over a table |
//! | `_refundN_EVENT` | [`Derivation::Facts`] over the table that has the refund lines |
//! | `_guests_TABLE`, `_waiting_TABLE` | [`Derivation::Unowned`] |
//! | An array table | [`Derivation::Elements`] |

use std::{
    hash::{Hash, Hasher},
    mem::discriminant,
    sync::Arc,
};

use serde::{Deserialize, Serialize};

use super::{Column, Name, TableKind, TableSchema};
use crate::{
    id::Owners,
    segment::{LinePlan, Node, NodeKind, RowSource},
    value::Value,
};

/// How the rows of a derived table are computed. Any input can itself be derived.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Derivation {
    /// The rows of a table that belong to no person, with its columns. `oneid` is the raw value.
    Unowned {
        /// The table.
        table: TableSchema,
        /// Selects its guests' rows or its waiting rows.
        owners: Owners,
    },
    /// A row for each element of a JSON array: the parent's time and key, `position` from 1, and
    /// the declared columns. The hidden columns are the parent row's.
    Elements {
        /// The parent, with only its structural columns and the array.
        parent: TableSchema,
        /// The text column that has the array.
        array: Name,
    },
    /// Orders, each with its lines.
    Lines(LineJoin),
    /// The rows of a table, with its columns and its `time`, and three columns for each fact.
    Facts {
        /// The table.
        rows: TableSchema,
        /// The facts to add, at least one.
        facts: Vec<OrderFacts>,
    },
}

impl Hash for Derivation {
    // Plans have no hash.
    fn hash<H: Hasher>(&self, state: &mut H) {
        discriminant(self).hash(state);
    }
}

impl Derivation {
    /// Begins the name of the table that has the guests' rows of another.
    pub const GUESTS_PREFIX: &'static str = "_guests_";
    /// Begins the name of the table that has the waiting rows of a child table.
    pub const WAITING_PREFIX: &'static str = "_waiting_";

    /// The tables that it reads directly, including reference tables. A table can repeat.
    pub fn inputs(&self) -> Vec<&TableSchema> {
        match self {
            Self::Unowned { table, .. } | Self::Elements { parent: table, .. } => vec![table],
            Self::Lines(join) => {
                let plans = std::iter::once(&join.orders).chain(&join.lines);
                plans.flat_map(plan_tables).collect()
            }
            Self::Facts { rows, facts } => {
                let others = facts.iter().flat_map(|fact| plan_tables(&fact.orders));
                std::iter::once(rows).chain(others).collect()
            }
        }
    }
}

fn plan_tables(plan: &LinePlan) -> impl Iterator<Item = &TableSchema> {
    plan.rows.sources.iter().flat_map(RowSource::tables)
}

/// Joins orders and their lines.
///
/// Without `lines`, the result has one row per order. With `lines`, it has each selected line, and
/// then an adjustment line if the order has no line, or `total - sum(amounts)` is neither zero nor
/// NULL (a sum of no amounts is 0), or the order's refund is neither zero nor NULL.
///
/// | Column | Type | Line | Adjustment line | Without `lines` |
/// | --- | --- | --- | --- | --- |
/// | Each column of the orders' table | Its own | The order row's | The same | The same |
/// | `time`, among those | Its own | The order's | The same | The same |
/// | `_line_NAME` | Its own | The line's `NAME` | NULL | Absent |
/// | `_amount` | A | Its amount | The difference; NULL without a total | The total |
/// | `_order_amount` | A | The total, or else the amounts' sum | The same | The total |
/// | `_order_refund` | R | NULL | The order's refund, with its sign | The order's refund |
/// | `_is_adjustment` | bool | FALSE | TRUE | FALSE |
/// | Hidden columns | | The line's; for an array, the order row's | The order row's | The same |
///
/// A and R are each `int` or `decimal(38, scale)`, and the plans' values already have that scale.
/// `_order_amount` is NULL if the order has neither a total nor an amount. The table's `time` is
/// [`Self::time`].
///
/// With `lines`, a NULL in a numeric or `text` column of `key` becomes a negative number from the
/// `_seq` of the order's row, so that the order's lines are still one occurrence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LineJoin {
    /// Selects the rows of orders. Values: the total and the refund, each a NULL literal if absent.
    pub orders: LinePlan,
    /// The columns that identify a person's order: at least one. With [`LineLink::Child`], the
    /// parent's key in its own order.
    pub key: Vec<Name>,
    /// The date or timestamp column of the orders' table that dates an order.
    pub time: Name,
    /// Selects the lines. Value: the amount, a NULL literal if absent.
    pub lines: Option<LinePlan>,
    /// How the lines belong to an order. Without `lines`, it is [`LineLink::SameTable`].
    pub link: LineLink,
}

impl LineJoin {
    /// Begins the name of each column of the line.
    pub const LINE_PREFIX: &'static str = "_line_";
    /// The row's share of the order's amount.
    pub const AMOUNT: &'static str = "_amount";
    /// The amount of the whole order.
    pub const ORDER_AMOUNT: &'static str = "_order_amount";
    /// The refund of the whole order, on one of its rows.
    pub const ORDER_REFUND: &'static str = "_order_refund";
    /// Whether the row is an adjustment line.
    pub const IS_ADJUSTMENT: &'static str = "_is_adjustment";

    /// The order's total, if the source has one.
    pub fn total(&self) -> Option<&Node> {
        self.orders.values.first().filter(|node| is_present(node))
    }

    /// The order's refund, if the source has one.
    pub fn refund(&self) -> Option<&Node> {
        self.orders.values.get(1).filter(|node| is_present(node))
    }

    /// A line's amount, if the source has one.
    pub fn amount(&self) -> Option<&Node> {
        let amount = self.lines.as_ref()?.values.first();
        amount.filter(|node| is_present(node))
    }
}

fn is_present(node: &Node) -> bool {
    node.kind != NodeKind::Literal(Value::Null)
}

/// Where the lines of an order are.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LineLink {
    /// In a stored child table. Each selected row of the parent is an order.
    Child,
    /// In the orders' table. A person's selected rows with one key are an order, and its lines. By
    /// time and arrival, the order row is the first with a total, or else the first. The order's
    /// time is their earliest. A row with a NULL in the key is an order of its own.
    SameTable,
    /// In an array table: the elements of the order row, which is found as for `SameTable`.
    Array,
}

/// What the same person's rows with the same key say about a row's order, over all time.
///
/// | Column | Type | Value |
/// | --- | --- | --- |
/// | `PREFIX_present` | bool, never NULL | Whether `orders` selects such a row |
/// | `PREFIX_counts` | bool, never NULL | Whether `counts` is TRUE for any of them |
/// | `PREFIX_amount` | `int` or `decimal(38, scale)` | The sum over those; NULL without an amount |
///
/// A key with a NULL in it matches no row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderFacts {
    /// `_own` (for the order's amount), `_order` (a refund's order) or `_other` (`yields_to`).
    pub prefix: Name,
    /// Selects the rows that are present. Values: `counts`, which can be NULL, and the amount,
    /// which has the scale of `PREFIX_amount` or is a NULL literal.
    pub orders: LinePlan,
    /// Columns that are equal: (of the rows, of the table of `orders`). At least one. Unequal types
    /// are compared as text.
    pub on: Vec<(Name, Name)>,
}

impl OrderFacts {
    /// Ends the name of the column that says whether the order has a row.
    pub const PRESENT: &'static str = "_present";
    /// Ends the name of the column that says whether any of its rows counts.
    pub const COUNTS: &'static str = "_counts";
    /// Ends the name of the column with the sum of the rows that count.
    pub const AMOUNT: &'static str = "_amount";
}

impl TableSchema {
    /// A derived table with this table's time, zone and labels.
    #[must_use]
    pub fn derived(&self, name: Name, columns: Vec<Column>, derivation: Derivation) -> Self {
        Self {
            name,
            kind: TableKind::Events,
            columns,
            key: Vec::new(),
            version: None,
            key_scope: None,
            max_age: None,
            parent: None,
            guests: None,
            derivation: Some(Arc::new(derivation)),
            next_file: None,
            ..self.clone()
        }
    }
}
