//! Derived tables: schemas whose rows a scan computes from stored tables.
//!
//! A derived table is of kind `events` and has the hidden columns. Below, `N` is the position of a
//! source in the business event `EVENT`.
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
    business_event::OrderKeys,
    id::Owners,
    segment::{LinePlan, Node, NodeKind, RowSource},
    value::Value,
};

/// How the rows of a derived table are computed. Any input can itself be derived.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Derivation {
    /// The rows of a table that belong to no person, with its columns. `oneid` is as stored.
    Unowned {
        /// The table.
        table: TableSchema,
        /// Whether to select its guest rows, or its rows that wait for a parent.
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
    /// The rows of a table, with its columns and `time`, and three columns for each [`OrderFacts`].
    Facts {
        /// The table.
        rows: TableSchema,
        /// The facts to add, at least one.
        facts: Vec<OrderFacts>,
    },
}

impl Hash for Derivation {
    // Only the variant is hashed, because the plans in it do not implement `Hash`.
    fn hash<H: Hasher>(&self, state: &mut H) {
        discriminant(self).hash(state);
    }
}

impl Derivation {
    /// The name prefix of the derived table with another table's guest rows.
    pub const GUESTS_PREFIX: &'static str = "_guests_";
    /// The name prefix of the derived table with a child table's rows that wait for a parent.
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
                let others = facts
                    .iter()
                    .flat_map(|fact| &fact.orders)
                    .flat_map(plan_tables);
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
    /// Selects the rows of orders. Its values are the total and the refund, each NULL if absent.
    pub orders: LinePlan,
    /// The columns that identify a person's order: at least one. With [`LineLink::Child`], the
    /// parent's key in its own order.
    pub key: Vec<Name>,
    /// The date or timestamp column of the orders' table that dates an order.
    pub time: Name,
    /// Selects the order lines. Its value is a line's amount, a NULL literal if absent.
    pub lines: Option<LinePlan>,
    /// How the lines belong to an order. Without `lines`, it is [`LineLink::SameTable`].
    pub link: LineLink,
}

impl LineJoin {
    /// The prefix of the result's columns that come from the line's table.
    pub const LINE_PREFIX: &'static str = "_line_";
    /// The column with the row's share of the order's amount.
    pub const AMOUNT: &'static str = "_amount";
    /// The column with the amount of the whole order.
    pub const ORDER_AMOUNT: &'static str = "_order_amount";
    /// The column with the refund of the whole order, which is set on one of its rows.
    pub const ORDER_REFUND: &'static str = "_order_refund";
    /// The column that says whether the row is an adjustment line.
    pub const IS_ADJUSTMENT: &'static str = "_is_adjustment";

    /// The expression for an order's total, if the business event's source has one.
    pub fn total(&self) -> Option<&Node> {
        self.orders.values.first().filter(|node| is_present(node))
    }

    /// The expression for an order's refund, if the business event's source has one.
    pub fn refund(&self) -> Option<&Node> {
        self.orders.values.get(1).filter(|node| is_present(node))
    }

    /// The expression for a line's amount, if the business event's source has one.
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
    /// In the orders' table. A person's selected rows with the same key form one order, and are its
    /// lines. The order row is the first by time and `_seq` that has a total, or else the first.
    /// The order has the earliest of their times. A row with a NULL in the key is an order of its
    /// own.
    SameTable,
    /// In an array table: the elements of the order row, which is found as for `SameTable`.
    Array,
}

/// Columns about a row's order, computed from all of the person's rows with the same order key.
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
    /// The prefix of the columns: `_own` (for the order's amount), `_order` (a refund's order) or
    /// `_other` (`yields_to`).
    pub prefix: Name,
    /// Selects the order's rows. Its values are the condition `counts`, which can be NULL, and the
    /// amount, which has the scale of `PREFIX_amount` or is a NULL literal. `None`: no
    /// rows are read.
    pub orders: Option<LinePlan>,
    /// The join condition: at least one pair of a column of the extended table and a column of the
    /// table of `orders`. Columns of different types are compared as text.
    pub on: Vec<(Name, Name)>,
    /// The orders that are present even if the row's person has no row of them.
    #[serde(default, skip_serializing_if = "OrderKeys::is_empty")]
    pub present: OrderKeys,
    /// Those of `present` that count.
    #[serde(default, skip_serializing_if = "OrderKeys::is_empty")]
    pub counted: OrderKeys,
}

impl OrderFacts {
    /// The suffix of the column that says whether the order has a row.
    pub const PRESENT: &'static str = "_present";
    /// The suffix of the column that says whether any of the order's rows satisfies `counts`.
    pub const COUNTS: &'static str = "_counts";
    /// The suffix of the column with the total amount of the rows that satisfy `counts`.
    pub const AMOUNT: &'static str = "_amount";
}

impl TableSchema {
    /// A derived table that keeps this table's other settings, such as its time column and zone.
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
            required: Vec::new(),
            row_key_omits: Vec::new(),
            ..self.clone()
        }
    }
}
