//! The built-in table of delivery outcomes: its name, its columns and its one writer.
//!
//! Earlier releases allowed every valid name for a table, so no name can be reserved. The table
//! gets the first free one when the first channel, campaign or slot is stored. Every coordinator
//! derives the schema from this code, so changing the schema needs a new kind of log entry.

use super::super::{
    outcome::{Outcome, Refusal},
    state::{Catalog, ProducerId},
};
use crate::{
    error::ErrorKind,
    id::LogIndex,
    limits::OUTCOMES_TABLE,
    message,
    schema::{Column, ColumnType, Name, TableKind, TableSchema},
};

/// The name of the producer of the table's rows. No stream or load can have this name.
const WRITER: &str = "outcomes";

/// The key prefixes of the records whose existence requires the outcomes table.
const KEY_PREFIXES: [&str; 3] = ["campaign/", "channel/", "slot/"];

const COLUMNS: [(&str, ColumnType); 12] = [
    ("ts", ColumnType::Timestamp),
    ("event", ColumnType::Text),
    ("outcome", ColumnType::Text),
    ("reason", ColumnType::Text),
    ("delivery", ColumnType::Text),
    ("campaign", ColumnType::Text),
    ("step", ColumnType::Int),
    ("channel", ColumnType::Text),
    ("variant", ColumnType::Text),
    ("layer", ColumnType::Text),
    ("simulated", ColumnType::Bool),
    ("value", ColumnType::Float),
];

impl Catalog {
    /// The name that the outcomes table has, or would get now.
    pub fn outcomes_table_name(&self) -> Name {
        if let Some(existing) = &self.outcomes_table {
            return existing.clone();
        }
        let mut candidate = name(OUTCOMES_TABLE);
        let mut number = 1;
        while self.tables.contains_key(&candidate) {
            number += 1;
            candidate = name(&format!("{OUTCOMES_TABLE}_{number}"));
        }
        candidate
    }

    /// The schema that the outcomes table has, or would get now.
    pub fn outcomes_schema(&self) -> TableSchema {
        let columns = COLUMNS.map(|(column, column_type)| Column::new(name(column), column_type));
        TableSchema {
            columns: columns.to_vec(),
            time: Some(name("ts")),
            event: Some(name("event")),
            ..TableSchema::new(self.outcomes_table_name(), TableKind::Events)
        }
    }

    /// The only producer that may write to the outcomes table; `None` before it was opened.
    pub fn outcomes_writer(&self) -> Option<ProducerId> {
        self.producer_names.get(WRITER).copied()
    }

    /// Checks that users may declare a table or load into it.
    ///
    /// # Errors
    /// Invalid for the tables of outcomes, of consent and of a manual tag.
    pub fn check_user_table(&self, table: &Name) -> Result<(), Refusal> {
        if self.is_manual_table(table) {
            let message = message!(
                "read_only_table",
                "`{table}` holds the changes of a manual tag, and is read-only: use `tagma tag \
                 set`",
                table
            );
            return Err(Refusal::new(ErrorKind::Invalid, message));
        }
        let schema = self.table_at(table.as_str(), self.applied);
        if schema.is_some_and(TableSchema::is_consent) {
            let message = message!(
                "read_only_table",
                "`{table}` shows the record of consent, and is read-only: use `tagma consent`",
                table
            );
            return Err(Refusal::new(ErrorKind::Invalid, message));
        }
        if self.outcomes_table.as_ref() != Some(table) {
            return Ok(());
        }
        let message = message!(
            "read_only_table",
            "`{table}` is the built-in table of delivery outcomes, which is read-only: use another \
             table",
            table
        );
        Err(Refusal::new(ErrorKind::Invalid, message))
    }

    /// Creates the outcomes table if a channel, campaign or slot exists and the table does not.
    pub(super) fn create_outcomes_table(&mut self, index: LogIndex) {
        let has_records = |prefix: &&str| {
            let mut from_prefix = self.records.range((*prefix).to_owned()..);
            from_prefix
                .next()
                .is_some_and(|(key, _)| key.starts_with(*prefix))
        };
        if self.outcomes_table.is_some() || !KEY_PREFIXES.iter().any(has_records) {
            return;
        }
        let schema = self.outcomes_schema();
        self.outcomes_table = Some(schema.name.clone());
        let history = self.tables.entry(schema.name.clone()).or_default();
        history.set(index, Some(schema));
        self.defined = index;
    }

    /// Starts a new epoch of the outcomes table's producer, so that no earlier write can commit.
    pub(super) fn open_outcomes_writer(&mut self) -> Outcome {
        let id = self.producer_id(WRITER, None);
        self.next_epoch(id)
    }
}

fn name(text: &str) -> Name {
    Name::new(text).expect("built-in names are valid")
}
