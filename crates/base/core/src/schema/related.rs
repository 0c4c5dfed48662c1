//! Child tables and guests: how a table's rows belong to a parent row, or to no person (ADR 135).

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Column, ColumnType, Derivation, Name, TableSchema};
use crate::id::Owners;

/// The internal column of a child table that holds the parent row's time. It is the child's `time`.
/// It is absent in an array table, and if the parent has no time.
pub const PARENT_TIME: &str = "_parent_time";

/// An internal integer column of a table whose rows can be [copied](TableSchema::has_arrivals). In
/// a copy, it is the `_seq` of the original. Otherwise it is null.
pub const ARRIVAL: &str = "_arrival";

/// The table whose rows a child table's rows belong to.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Parent {
    /// Its name.
    pub table: Name,
    /// How a child row finds its parent row.
    pub link: ParentLink,
}

/// How a child row finds its parent row.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ParentLink {
    /// The child's columns that hold the parent's key, in the order of that key.
    Key(Vec<Name>),
    /// The parent's text column with a JSON array of objects. Each element is a child row.
    Array(Name),
}

/// How a table keeps rows that name no person.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Guests {
    /// The columns that identify a guest's order, such as its number. All its rows share their
    /// values.
    pub by: Vec<Name>,
    /// The number of shards that store guests, which never changes. 0 until
    /// [`crate::catalog::Catalog::inherit`] has set it.
    pub shards: u16,
    /// The columns that take the place of `by`, because `by` divides the orders of a business
    /// event. The leader sets them, and documents have no key for them. Empty: `by` applies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub regrouped_by: Vec<Name>,
}

impl Guests {
    /// The setting of a document.
    pub fn new(by: Vec<Name>) -> Self {
        Self {
            by,
            shards: 0,
            regrouped_by: Vec::new(),
        }
    }

    /// The columns whose values decide where a guest's row is stored.
    pub fn columns(&self) -> &[Name] {
        if self.regrouped_by.is_empty() {
            &self.by
        } else {
            &self.regrouped_by
        }
    }
}

fn internal_column(name: &str, column_type: ColumnType) -> Column {
    let name = Name::new(name).expect("a valid name");
    Column { name, column_type }
}

impl TableSchema {
    /// The columns that hold the parent's key, if this is a child table that stores its own rows.
    pub fn parent_key(&self) -> Option<&[Name]> {
        match &self.parent.as_ref()?.link {
            ParentLink::Key(columns) => Some(columns),
            ParentLink::Array(_) => None,
        }
    }

    /// The parent's column with the JSON array, if this table's rows are that array's elements.
    pub fn parent_array(&self) -> Option<&Name> {
        match &self.parent.as_ref()?.link {
            ParentLink::Key(_) => None,
            ParentLink::Array(column) => Some(column),
        }
    }

    /// Whether its guests are stored by other columns than those of its document.
    pub fn has_regrouped_guests(&self) -> bool {
        self.guests
            .as_ref()
            .is_some_and(|guests| !guests.regrouped_by.is_empty())
    }

    /// Whether the leader moves its rows by writing copies, so that it has the column [`ARRIVAL`].
    pub fn has_arrivals(&self) -> bool {
        self.parent_key().is_some() || self.has_regrouped_guests()
    }

    /// Whether the server fills the column: [`PARENT_TIME`] of a child table, or [`ARRIVAL`].
    pub fn is_internal_column(&self, name: &str) -> bool {
        (name == PARENT_TIME && self.parent_key().is_some())
            || (name == ARRIVAL && self.has_arrivals())
    }

    /// The columns that a source supplies: all but the internal ones.
    pub fn source_columns(&self) -> impl Iterator<Item = &Column> {
        let columns = self.columns.iter();
        columns.filter(|column| !self.is_internal_column(column.name.as_str()))
    }

    /// Makes the internal columns of a child table its last ones, and sets its `time`.
    /// `parent_time` is the type of the parent's time column. It is idempotent.
    pub fn add_child_columns(&mut self, parent_time: Option<ColumnType>) {
        let time = parent_time.map(|column_type| internal_column(PARENT_TIME, column_type));
        self.columns
            .retain(|column| column.name.as_str() != PARENT_TIME);
        self.time = time.as_ref().map(|column| column.name.clone());
        self.columns.extend(time);
        self.add_arrival_column();
    }

    /// Makes [`ARRIVAL`] its last column. It is idempotent.
    pub fn add_arrival_column(&mut self) {
        self.columns
            .retain(|column| column.name.as_str() != ARRIVAL);
        self.columns.push(internal_column(ARRIVAL, ColumnType::Int));
    }

    /// The type of the time column.
    pub fn time_type(&self) -> Option<ColumnType> {
        Some(self.column(self.time.as_ref()?.as_str())?.column_type)
    }

    /// Whether the column decides where rows are stored: a parent's key, or a guest's order.
    pub fn is_placement_column(&self, name: &Name) -> bool {
        self.parent_key().is_some_and(|key| key.contains(name))
            || self
                .guests
                .as_ref()
                .is_some_and(|one| one.columns().contains(name))
    }

    /// This table, or the stored tables that it is derived from, each once. The first one has the
    /// rows that the others are joined to. Reference tables are included.
    pub fn stored_tables(&self) -> Vec<&Self> {
        let mut stored: Vec<&Self> = Vec::new();
        for table in self.stored_definitions() {
            if stored.iter().all(|known| known.name != table.name) {
                stored.push(table);
            }
        }
        stored
    }

    /// Calls `change` for each stored table that it is or reads, except those of lookups. A table
    /// that is read in several places is passed once for each.
    pub fn change_stored(&mut self, change: &dyn Fn(&mut Self)) {
        let Some(derivation) = &mut self.derivation else {
            return change(self);
        };
        let mut plans = Vec::new();
        match Arc::make_mut(derivation) {
            Derivation::Unowned { table, .. } | Derivation::Elements { parent: table, .. } => {
                table.change_stored(change);
            }
            Derivation::Lines(join) => {
                plans.push(&mut join.orders);
                plans.extend(join.lines.as_mut());
            }
            Derivation::Facts { rows, facts } => {
                rows.change_stored(change);
                plans.extend(facts.iter_mut().flat_map(|one| &mut one.orders));
            }
        }
        for source in plans.into_iter().flat_map(|plan| &mut plan.rows.sources) {
            source.table.change_stored(change);
        }
    }

    /// Every definition of a stored table that it is or reads. Unlike [`Self::stored_tables`], it
    /// repeats a table, because the parent of an array has only some of its columns.
    pub fn stored_definitions(&self) -> Vec<&Self> {
        let Some(derivation) = &self.derivation else {
            return vec![self];
        };
        let inputs = derivation.inputs().into_iter();
        inputs.flat_map(Self::stored_definitions).collect()
    }

    /// The derived table with this table's guest rows, or its rows that wait for a parent. `None`
    /// for other `owners`, or if the name would be too long.
    pub fn unowned(&self, owners: Owners) -> Option<Self> {
        let prefix = match owners {
            Owners::Guests => Derivation::GUESTS_PREFIX,
            Owners::Waiting => Derivation::WAITING_PREFIX,
            Owners::People | Owners::All => return None,
        };
        let name = Name::new(&format!("{prefix}{}", self.name)).ok()?;
        let table = self.clone();
        let derivation = Derivation::Unowned { table, owners };
        Some(self.derived(name, self.columns.clone(), derivation))
    }

    /// Moves the internal columns behind columns that were added after them.
    pub(super) fn keep_internal_columns_last(&mut self) {
        if self.parent_key().is_some() && self.column(ARRIVAL).is_some() {
            self.add_child_columns(self.time_type());
        } else if self.has_regrouped_guests() {
            self.add_arrival_column();
        }
    }
}
