//! The built-in table that shows the history of people's consent to segments and SQL.
//!
//! It gets the first free name when the record `CONSENT_TABLE_KEY` is stored. Every coordinator
//! derives the schema from this code, so changing the schema needs a new kind of log entry.

use super::super::{history::History, state::Catalog};
use crate::{
    id::LogIndex,
    schema::{Column, ColumnType, KeyScope, Name, TableKind, TableSchema},
};

const NAME: &str = "consent_history";

const COLUMNS: [(&str, ColumnType); 9] = [
    ("id", ColumnType::Text),
    ("ts", ColumnType::Timestamp),
    ("choice", ColumnType::Text),
    ("refuses", ColumnType::Bool),
    ("source", ColumnType::Text),
    ("medium", ColumnType::Text),
    ("purpose", ColumnType::Text),
    ("channel", ColumnType::Text),
    ("account", ColumnType::Text),
];

impl TableSchema {
    /// Whether it is the built-in consent table. A user's keyed table has identifiers or a parent.
    pub fn is_consent(&self) -> bool {
        self.kind == TableKind::Keyed
            && self.identifiers.is_empty()
            && self.parent.is_none()
            && self.name.as_str().starts_with(NAME)
    }
}

impl Catalog {
    /// The built-in consent table; `None` until the record `CONSENT_TABLE_KEY` is first stored.
    pub fn consent_table(&self) -> Option<&TableSchema> {
        let mut tables = self.tables.values().filter_map(History::current);
        tables.find(|table| table.is_consent())
    }

    pub(super) fn create_consent_table(&mut self, index: LogIndex) {
        if self.consent_table().is_some() {
            return;
        }
        let name = |text: &str| Name::new(text).expect("built-in names are valid");
        let mut candidate = name(NAME);
        let mut number = 1;
        while self.tables.contains_key(&candidate) || self.business_events.contains_key(&candidate)
        {
            number += 1;
            candidate = name(&format!("{NAME}_{number}"));
        }
        let columns = COLUMNS.map(|(column, column_type)| Column::new(name(column), column_type));
        let schema = TableSchema {
            name: candidate.clone(),
            kind: TableKind::Keyed,
            columns: columns.to_vec(),
            event: None,
            key: vec![name("id")],
            key_scope: Some(KeyScope::Person),
            ..self.outcomes_schema()
        };
        let history = self.tables.entry(candidate).or_default();
        history.set(index, Some(schema));
        self.defined = index;
    }
}
