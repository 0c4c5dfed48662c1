//! [`ImportModel`]: the tables that an import creates or loads, and the decisions behind them.

use tagma_core::{
    Message,
    schema::{Name, TableKind},
};

use crate::events::Question;

/// What to do with each source. Every sample is in a table, or is skipped.
#[derive(Debug, Clone, Default)]
pub struct ImportModel {
    /// In load order: references, customers, their other tables, children.
    pub tables: Vec<PlannedTable>,
    /// The sources that are not loaded.
    pub skipped: Vec<SkippedSource>,
    /// The tables from which to propose the purchase. Empty: none look like orders.
    pub purchase_tables: Vec<Name>,
    /// The decisions that have alternatives.
    pub questions: Vec<Question>,
    /// What deserves attention.
    pub warnings: Vec<Message>,
}

impl ImportModel {
    /// The names of the tables that do not exist yet.
    pub fn new_tables(&self) -> Vec<Name> {
        let new = self.tables.iter().filter(|table| !table.exists);
        new.map(|table| table.name.clone()).collect()
    }
}

/// A table, and the sources of its rows.
#[derive(Debug, Clone)]
pub struct PlannedTable {
    /// Its name.
    pub name: Name,
    /// Positions of its samples, at least one, the oldest export first.
    pub samples: Vec<usize>,
    /// Whether the cluster already has the table, whose definition then stays as it is.
    pub exists: bool,
    /// Its kind.
    pub kind: TableKind,
    /// The table-wide key of a `keyed` or `reference` table.
    pub key: Vec<Name>,
    /// Its identifier columns, highest priority first.
    pub identifiers: Vec<PlannedIdentifier>,
    /// The column with the time of a row.
    pub time: Option<Name>,
    /// The column with the time of a row's last change.
    pub updated: Option<Name>,
    /// The parent of a child table.
    pub parent: Option<TableLink>,
    /// The reference tables that its columns refer to.
    pub lookups: Vec<TableLink>,
    /// The columns that the rows of a guest's order share. Empty: it has no guests.
    pub guests_by: Vec<Name>,
    /// The columns without which a row is rejected.
    pub required: Vec<Name>,
    /// Whether it exists, and gains columns from its sources.
    pub gains_columns: bool,
    /// The columns that are never loaded, such as passwords.
    pub excluded: Vec<Name>,
    /// The stored columns with personal data.
    pub sensitive: Vec<Name>,
    /// Whether its rows are cards with what is left on them, or else things that happened. `None`:
    /// its names do not say.
    pub is_state: Option<bool>,
}

impl PlannedTable {
    /// A new table, with no decision about its columns yet.
    pub fn new(name: Name, samples: Vec<usize>, kind: TableKind) -> Self {
        Self {
            name,
            samples,
            exists: false,
            kind,
            key: Vec::new(),
            identifiers: Vec::new(),
            time: None,
            updated: None,
            parent: None,
            lookups: Vec::new(),
            guests_by: Vec::new(),
            required: Vec::new(),
            gains_columns: false,
            excluded: Vec::new(),
            sensitive: Vec::new(),
            is_state: None,
        }
    }
}

/// A column that identifies people.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlannedIdentifier {
    /// The identifier type, which may exist already.
    pub type_name: Name,
    /// The column.
    pub column: Name,
    /// The rule of a new type, as a document writes it. Empty: the default.
    pub normalize: String,
    /// Whether a person has at most one value, as with a member number.
    pub is_unique: bool,
}

/// A reference to the key of another table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TableLink {
    /// The other table.
    pub table: Name,
    /// In the order of its key.
    pub on: Vec<ColumnLink>,
}

/// One column of a [`TableLink`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ColumnLink {
    /// The column of the referring table.
    pub column: Name,
    /// The key column of the other table.
    pub key: Name,
}

/// A source that is not loaded.
#[derive(Debug, Clone)]
pub struct SkippedSource {
    /// The position of its sample.
    pub sample: usize,
    /// Why, for example because it lists staff.
    pub reason: Message,
}
