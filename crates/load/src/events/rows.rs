//! Builds one write from the records of several requests.

use arrow::{
    array::{BooleanArray, RecordBatch},
    compute::filter_record_batch,
};
use serde_json::Map;
use tagma_cells::{CellRules, ColumnBuilder, Spelling};
use tagma_core::{
    schema::{CLEAR_COLUMN, ColumnType, Name, TableSchema},
    time::{Zone, print_timestamp},
};

use super::{
    message::Scope,
    records::{Key, Records, Value},
    tables::{RECEIVED_AT, TIME},
};

/// A message that becomes a dead letter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RejectedEvent {
    /// What is wrong with it.
    pub reason: String,
    /// The row as JSON, which can be replayed; or the message, if it could not be converted.
    pub original: String,
}

/// The rows of one write.
pub struct EventRows<'t> {
    table: &'t TableSchema,
    zone: Zone,
    received_at: String,
    /// Only the columns that are used.
    columns: Vec<Column>,
    is_valid: Vec<bool>,
    rejected: Vec<RejectedEvent>,
}

struct Column {
    name: Name,
    builder: ColumnBuilder,
    rows: usize,
}

/// What happens to the values of a key.
#[derive(Clone, Copy)]
enum Action {
    Store(usize),
    Clear,
    Ignore,
    Reject,
}

impl Column {
    /// Sets the value of a row, unless it has one.
    fn set(&mut self, row: usize, text: &str) -> Result<(), String> {
        let is_blank = text.is_empty() && self.builder.rules().column_type != ColumnType::Text;
        if self.rows > row || is_blank {
            return Ok(());
        }
        self.pad(row);
        self.rows += 1;
        let appended = self.builder.append(text);
        appended.map_err(|why| format!("column `{}`: {why}", self.name))
    }

    fn pad(&mut self, rows: usize) {
        (self.rows..rows).for_each(|_| self.builder.append_null());
        self.rows = rows;
    }
}

impl<'t> EventRows<'t> {
    /// `zone` applies to times without an offset. `received_us` is in Unix microseconds.
    pub fn new(table: &'t TableSchema, zone: Zone, received_us: i64) -> Self {
        Self {
            table,
            zone,
            received_at: print_timestamp(received_us),
            columns: Vec::new(),
            is_valid: Vec::new(),
            rejected: Vec::new(),
        }
    }

    /// Appends the records of one request.
    pub fn append(&mut self, records: &Records) {
        let actions: Vec<Action> = records.keys.iter().map(|key| self.action(key)).collect();
        let times = [TIME, RECEIVED_AT].map(|name| self.column(name));
        for record in &records.records {
            let values = match &record.values {
                Ok(values) => values,
                Err(rejected) => {
                    self.rejected.push(rejected.clone());
                    continue;
                }
            };
            let row = self.is_valid.len();
            let mut outcome = self.fill(row, records, values, &actions);
            for column in times.into_iter().flatten() {
                outcome = outcome.and(self.columns[column].set(row, &self.received_at));
            }
            self.is_valid.push(outcome.is_ok());
            if let Err(reason) = outcome {
                let original = self.original(records, values, &actions);
                self.rejected.push(RejectedEvent { reason, original });
            }
        }
    }

    /// The valid rows, if there are any, and the dead letters.
    pub fn finish(mut self) -> (Option<RecordBatch>, Vec<RejectedEvent>) {
        if !self.is_valid.contains(&true) {
            return (None, self.rejected);
        }
        let rows = self.is_valid.len();
        let columns = self.columns.iter_mut().map(|column| {
            column.pad(rows);
            (column.name.to_string(), column.builder.finish(), true)
        });
        let batch = RecordBatch::try_from_iter_with_nullable(columns)
            .and_then(|all| filter_record_batch(&all, &BooleanArray::from(self.is_valid)))
            .expect("a checked table has a time column, and all columns have the same length");
        (Some(batch), self.rejected)
    }

    fn fill(
        &mut self,
        row: usize,
        records: &Records,
        values: &[Value],
        actions: &[Action],
    ) -> Result<(), String> {
        let mut cleared = Vec::new();
        for (key, range) in values {
            let (name, text) = (
                &records.keys[*key].column.name,
                &records.text[range.clone()],
            );
            match actions[*key] {
                Action::Store(column) => self.columns[column].set(row, text)?,
                Action::Clear => cleared.push(name.as_str()),
                Action::Ignore => {}
                Action::Reject => {
                    return Err(format!(
                        "key `{name}` is not a column of the table and cannot be added: its name \
                         is reserved or invalid, the table has too many columns, or the column \
                         would break a tag"
                    ));
                }
            }
        }
        if cleared.is_empty() {
            return Ok(());
        }
        let column = self.column(CLEAR_COLUMN);
        let column = column.ok_or("to unset values, the table needs the column `_clear: text`")?;
        self.columns[column].set(row, &cleared.join(","))
    }

    fn original(&self, records: &Records, values: &[Value], actions: &[Action]) -> String {
        let mut row = Map::new();
        for (key, range) in values {
            let value = match actions[*key] {
                Action::Ignore => continue,
                _ if range.is_empty() => continue,
                Action::Clear => serde_json::json!({"$clear": true}),
                Action::Store(_) | Action::Reject => records.text[range.clone()].into(),
            };
            row.entry(records.keys[*key].column.name.as_str())
                .or_insert(value);
        }
        for name in [TIME, RECEIVED_AT] {
            row.entry(name)
                .or_insert_with(|| self.received_at.as_str().into());
        }
        serde_json::Value::Object(row).to_string()
    }

    fn action(&mut self, key: &Key) -> Action {
        let name = key.column.name.as_str();
        let otherwise = match key.scope {
            Scope::Unset if self.table.column(name).is_some() => return Action::Clear,
            Scope::Unset => return Action::Ignore,
            Scope::Identifier if self.identifier(name).is_none() => return Action::Ignore,
            Scope::Property if self.table.add_columns => Action::Reject,
            _ => Action::Ignore,
        };
        self.column(name).map_or(otherwise, Action::Store)
    }

    fn identifier(&self, name: &str) -> Option<&'t Name> {
        let mut columns = self.table.identifiers.iter().map(|(_, column)| column);
        columns.find(|column| column.as_str() == name)
    }

    /// The position of a column in `columns`; `None` if the table does not have it.
    fn column(&mut self, name: &str) -> Option<usize> {
        if let Some(known) = self
            .columns
            .iter()
            .position(|one| one.name.as_str() == name)
        {
            return Some(known);
        }
        let stored = self
            .table
            .columns
            .iter()
            .find(|one| one.name.as_str() == name);
        let identifier = self.identifier(name);
        self.columns.push(Column {
            name: stored.map(|one| &one.name).or(identifier)?.clone(),
            builder: ColumnBuilder::new(CellRules {
                column_type: stored.map_or(ColumnType::Text, |one| one.column_type),
                zone: self.zone,
                has_compact_dates: name == TIME,
                is_identifier: identifier.is_some(),
                spelling: Spelling::default(),
            }),
            rows: 0,
        });
        Some(self.columns.len() - 1)
    }
}
