//! The first pass over a file of JSON objects.

use std::borrow::Cow;

use tagma_cells::{Cell, cells};
use tagma_client::Progress;

use super::keys::Keys;
use crate::{
    LoadError,
    read::{
        scan::{Rows, Scan, ScanRules, ScannedColumn},
        source::{Digest, Source, open_bytes},
        text::{TextReader, row_text},
    },
    table::guess::{ColumnObservations, InferenceRules},
};

/// Reads the whole file once.
///
/// # Errors
/// What makes the file as a whole unfit.
pub(crate) fn scan_json(
    source: &Source,
    rules: &ScanRules,
    progress: &Progress,
) -> Result<Scan, LoadError> {
    let mut digest = Digest::new(open_bytes(source, progress)?);
    let mut reader = TextReader::open(source, &rules.text.for_json(), &mut digest)?;
    let encoding = reader.encoding();
    let mut columns = Columns::default();
    let mut rows = Rows::default();
    while let Some((row, record)) = reader.next()? {
        let text = row_text(record, encoding);
        let outcome = match &text {
            Ok(text) if row == 1 && text.trim_start().starts_with('[') => {
                return Err(LoadError::JsonArray {
                    file: source.path.clone(),
                });
            }
            Ok(text) => columns.take(text, row, source, rules)?,
            Err(error) => Err(format!("the row {}", error.reason)),
        };
        let is_undecodable = text.is_err() && record.too_long.is_none();
        rows.count(row, is_undecodable, outcome);
        rows.is_ended = record.is_ended;
    }
    drop(reader);
    let count = rows.all;
    let notes = rows.judge(source, encoding)?;
    Ok(Scan {
        file: source.path.clone(),
        content: digest.hex(),
        bytes: source.bytes,
        rows: count,
        columns: columns.finish(source)?,
        spelling: rules.text.spelling.of_dates(),
        notes,
    })
}

/// Columns, found one after the other.
#[derive(Default)]
struct Columns {
    keys: Keys,
    seen: Vec<Seen>,
}

/// What a column holds.
#[derive(Default)]
struct Seen {
    looks: ColumnObservations,
    /// The first row with a list.
    list: Option<u64>,
    has_others: bool,
}

impl Columns {
    /// Takes a line; answers why it is no row, where it is none.
    fn take(
        &mut self,
        line: &str,
        row: u64,
        source: &Source,
        rules: &ScanRules,
    ) -> Result<Result<(), String>, LoadError> {
        let mut found: Vec<(Cow<'_, str>, Cell<'_>)> = Vec::new();
        if let Err(reason) = cells(line, &mut found) {
            return Ok(Err(format!("the row is not a JSON object: {reason}")));
        }
        for (path, cell) in found {
            let number = self.keys.number(source, &path, row)?;
            if self.seen.len() == number {
                self.seen.push(Seen::default());
            }
            let look_rules = InferenceRules {
                is_time: Some(&self.keys.columns[number].name) == rules.time.as_ref(),
                spelling: rules.text.spelling.of_dates(),
            };
            self.seen[number].see(&cell, row, look_rules);
        }
        Ok(Ok(()))
    }

    fn finish(self, source: &Source) -> Result<Vec<ScannedColumn>, LoadError> {
        let mut columns = Vec::new();
        for (key, seen) in self.keys.columns.into_iter().zip(self.seen) {
            if let Some(row) = seen.list.filter(|_| !seen.has_others) {
                return Err(LoadError::Key {
                    file: source.path.clone(),
                    path: key.path,
                    row,
                    reason: "contains arrays, which cannot be stored in a table column".to_owned(),
                });
            }
            columns.push(ScannedColumn::guessed(key.name, Some(key.path), seen.looks));
        }
        Ok(columns)
    }
}

impl Seen {
    fn see(&mut self, cell: &Cell<'_>, row: u64, rules: InferenceRules) {
        match cell {
            Cell::Null => return,
            Cell::List => {
                self.list.get_or_insert(row);
                return;
            }
            Cell::Text(text) => self.looks.see_text(text, row, rules),
            Cell::Number(number) => self.looks.see(number, row, rules),
            Cell::Bool(value) => self
                .looks
                .see(if *value { "true" } else { "false" }, row, rules),
        }
        self.has_others = true;
    }
}
