//! `Corrections`: keeps a corrected row apart from an equal line of its receipt.
//!
//! Equal rows get their keys by their order in a file. In a file of corrections, the count starts
//! after the equal rows that are stored, so that a row has the key that a whole export gives it.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use serde_json::{Map, Value};
use tagma_cells::{ColumnBuilder, RowKeyInput};
use tagma_client::{Connection, Failure};
use tagma_core::{
    ErrorKind, message,
    schema::{Name, ROW_KEY_COLUMN},
};
use tagma_proto::pb::ingest::v1::ComputeRowKeysRequest;
use tokio::{runtime::Handle, task::block_in_place};

use super::computed_key::{ComputedKeyChunks, value_text};
use crate::{LoadError, table::plan::PlannedColumn};

/// The number of keys that one `ComputeRowKeys` can look up.
const LOOKUP_ROWS_MAX: usize = 1_000;

/// The rejected rows of earlier loads, which an appended file may correct.
#[derive(Clone)]
pub(crate) struct Corrections {
    pub(crate) connection: Arc<Connection>,
    pub(crate) runtime: Handle,
    pub(crate) table: Name,
    /// The dead letters that the caller has read, oldest first.
    pub(crate) dead_letters: Vec<RejectedRow>,
    /// The number of the others.
    pub(crate) unread: usize,
    /// The source rows of the file that correct one, and equal a stored row.
    pub(crate) rows: BTreeSet<u64>,
}

/// A dead letter.
#[derive(Clone)]
pub(crate) struct RejectedRow {
    /// Its values, as a JSON object.
    pub(crate) original: String,
    /// Why it was rejected.
    pub(crate) reason: String,
    /// Whether no other file has been loaded since, so that it cannot have been corrected yet.
    pub(crate) is_uncorrected: bool,
}

/// A valid row of the file.
struct FileRow {
    number: u64,
    input: RowKeyInput,
    /// The positions of the dead letters whose valid values it has.
    matches: Vec<usize>,
}

/// A row's text in each column; `None`: empty or invalid.
type RowValues = Vec<Option<String>>;

/// The positions of dead letters: by which of their columns are valid, and then by those values.
struct DeadLetterIndex(HashMap<Vec<bool>, HashMap<Vec<String>, Vec<usize>>>);

impl DeadLetterIndex {
    fn new<'a>(dead_letters: impl Iterator<Item = &'a RowValues>) -> Self {
        let mut index = Self(HashMap::new());
        for (position, values) in dead_letters.enumerate() {
            let is_valid = values.iter().map(Option::is_some).collect();
            let valid = values.iter().flatten().cloned().collect();
            let group = index.0.entry(is_valid).or_default();
            group.entry(valid).or_default().push(position);
        }
        index
    }

    /// The dead letters whose valid values `row` has, ascending.
    fn matches(&self, row: &RowValues) -> Vec<usize> {
        let found = self.0.iter().filter_map(|(is_valid, group)| {
            let compared = row.iter().zip(is_valid).filter(|(_, is_valid)| **is_valid);
            let values: Option<Vec<String>> = compared.map(|(value, _)| value.clone()).collect();
            group.get(&values?)
        });
        let mut positions = Vec::from_iter(found.flatten().copied());
        positions.sort_unstable();
        positions
    }
}

impl std::fmt::Debug for Corrections {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("Corrections")
    }
}

impl Corrections {
    /// Whether a stored row has the key of each input. Blocks.
    pub(super) fn are_stored(&self, inputs: &[RowKeyInput]) -> Result<Vec<bool>, LoadError> {
        let mut stored = Vec::new();
        for inputs in inputs.chunks(LOOKUP_ROWS_MAX) {
            let request = ComputeRowKeysRequest {
                rows: inputs.concat().into(),
                table: self.table.to_string(),
            };
            let found = self.connection.compute_row_keys(request);
            let found = block_in_place(|| self.runtime.block_on(found));
            let found = found.map_err(|error| failed(error.into()))?;
            stored.extend(found.keys.iter().map(|key| found.stored_keys.contains(key)));
        }
        Ok(stored)
    }

    /// Finds the rows of `file` that equal a stored one, and correct a dead letter instead of
    /// repeating that row. A correction has all valid values of its dead letter. An interrupted
    /// load has already decided about the first `written` rows. Blocks.
    ///
    /// A file that repeats more rows than the dead letters explain overlaps an earlier one. It has
    /// whole receipts, whose equal lines already get different keys.
    ///
    /// # Errors
    /// Invalid if a row can be either.
    pub(crate) fn find_rows(
        &mut self,
        mut file: ComputedKeyChunks,
        written: usize,
    ) -> Result<(), LoadError> {
        let rejected = self.dead_letters.iter();
        let rejected = rejected.filter_map(|one| Some((one, valid_values(one, file.columns())?)));
        let rejected = Vec::from_iter(rejected);
        // Any row may correct these.
        let unknown = self.unread + self.dead_letters.len() - rejected.len();
        let index = DeadLetterIndex::new(rejected.iter().map(|(_, valid)| valid));
        let mut rows = Vec::new();
        let mut rows_read = 0;
        // A row that is rejected again may be the attempt to correct one.
        let mut is_clear = true;
        while let Some(chunk) = file.next_inputs()? {
            is_clear &= chunk.rejected.is_empty();
            for row in file
                .added_rows(&chunk)
                .filter(|row| rows_read + row >= written)
            {
                let columns = chunk.read.columns.iter();
                let values = Vec::from_iter(columns.map(|one| value_text(one.as_ref(), row)));
                rows.push(FileRow {
                    number: chunk.read.first_row + row as u64,
                    input: chunk.inputs[row],
                    matches: index.matches(&values),
                });
            }
            rows_read += chunk.read.rows;
        }
        let (matching, others): (Vec<_>, Vec<_>) =
            rows.iter().partition(|row| !row.matches.is_empty());
        let inputs = |rows: &[&FileRow]| Vec::from_iter(rows.iter().map(|row| row.input));
        let stored = self.are_stored(&inputs(&matching))?;
        let mut matching = Vec::from_iter(matching.into_iter().zip(stored));
        // A new row takes its dead letter first: a file can have the whole receipt.
        matching.sort_by_key(|(_, is_stored)| *is_stored);
        let mut corrected = BTreeSet::new();
        let mut found = BTreeSet::new();
        let mut unexplained = 0;
        for (row, is_stored) in matching {
            let mut newest_first = row.matches.iter().rev();
            match newest_first.find(|position| corrected.insert(**position)) {
                _ if !is_stored => {}
                Some(position) => {
                    is_clear &= rejected[*position].0.is_uncorrected;
                    found.insert(row.number);
                }
                None => unexplained += 1,
            }
        }
        if found.is_empty() && unknown == 0 {
            return Ok(());
        }
        for rows in others.chunks(LOOKUP_ROWS_MAX) {
            if unexplained <= unknown {
                let stored = self.are_stored(&inputs(rows))?;
                unexplained += stored.iter().filter(|is_stored| **is_stored).count();
            }
        }
        if unexplained > unknown || (unexplained == 0 && found.is_empty()) {
            return Ok(());
        }
        if unexplained > 0 || !is_clear {
            return Err(failed(self.ambiguous()));
        }
        self.rows = found;
        Ok(())
    }

    fn ambiguous(&self) -> Failure {
        let message = message!(
            "correction_or_repeat",
            "a row of this file equals a stored row of `{table}`, and may repeat it or correct a \
             rejected row: load the whole corrected export, or add --no-duplicate-check if it \
             is a repeat",
            table = &self.table
        );
        Failure::local(ErrorKind::Invalid, message)
    }
}

pub(super) fn failed(failure: Failure) -> LoadError {
    LoadError::RowKeys(Box::new(failure))
}

/// A dead letter's value in each column, as [`value_text`] writes it. `None`: empty or invalid.
fn valid_values(row: &RejectedRow, columns: &[PlannedColumn]) -> Option<RowValues> {
    let mut cells: Map<String, Value> = serde_json::from_str(&row.original).ok()?;
    cells.remove(ROW_KEY_COLUMN);
    // A JSON row keeps its source's keys, and what cannot be compared would match any row.
    let is_read = |key: &String| columns.iter().any(|one| one.name.as_str() == key);
    cells.keys().all(is_read).then_some(())?;
    let values = columns.iter().map(|column| {
        // An identifier can be invalid although it is text.
        if row.reason.contains(&format!("`{}`", column.name)) {
            return None;
        }
        let text = match cells.get(column.name.as_str())? {
            Value::Null => return None,
            Value::String(text) => text.clone(),
            other => other.to_string(),
        };
        let mut builder = ColumnBuilder::new(column.rules);
        builder.append(&text).ok()?;
        value_text(builder.finish().as_ref(), 0).filter(|text| !text.is_empty())
    });
    Some(values.collect())
}
