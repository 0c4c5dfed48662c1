//! A file of JSON objects as chunks of typed rows.

use std::borrow::Cow;

use tagma_cells::{Cell, cells};
use tagma_client::Progress;
use tagma_core::quality::Reason;

use super::keys::{KeyColumn, Keys};
use crate::{
    LoadError,
    read::{
        chunk::{Chunks, Read},
        rows::RowsBuilder,
        source::{Source, open_bytes},
        text::{TextReader, TextRules, row_text},
    },
    table::plan::FilePlan,
};

/// Reads a file whose keys are those of the plan.
pub(crate) struct JsonChunks {
    reader: TextReader<'static>,
    keys: Keys,
    rows: RowsBuilder,
}

impl JsonChunks {
    /// Opens the file.
    ///
    /// # Errors
    /// What makes the file unfit.
    pub(crate) fn open(
        source: Source,
        rules: &TextRules,
        plan: &FilePlan,
    ) -> Result<Self, LoadError> {
        let input = open_bytes(&source, &Progress::hidden())?;
        let column = |column: &crate::table::plan::PlannedColumn| KeyColumn {
            path: column.path.clone().unwrap_or_default(),
            name: column.name.clone(),
        };
        Ok(Self {
            reader: TextReader::open(&source, &rules.for_json(), input)?,
            keys: Keys::known(plan.columns.iter().map(column).collect()),
            rows: RowsBuilder::new(plan),
        })
    }

    fn take(&mut self) -> Result<bool, LoadError> {
        let encoding = self.reader.encoding();
        let Some((_, record)) = self.reader.next()? else {
            return Ok(false);
        };
        self.rows.count(record.text_bytes);
        match row_text(record, encoding) {
            Ok(text) => {
                if let Err((why, reason)) = fill(&mut self.rows, &self.keys, text) {
                    self.rows.reject(why, reason, text.to_owned());
                }
            }
            Err(wrong) => {
                self.rows.append_nulls();
                let reason = format!("the row {}", wrong.reason);
                self.rows.reject(wrong.why, reason, wrong.readable);
            }
        }
        Ok(true)
    }
}

impl Chunks for JsonChunks {
    fn next(&mut self) -> Result<Option<Read>, LoadError> {
        while !self.rows.is_full() && self.take()? {}
        Ok(self.rows.finish())
    }
}

/// Fills the row, with nulls where it is none.
fn fill(rows: &mut RowsBuilder, keys: &Keys, text: &str) -> Result<(), (Reason, String)> {
    let values = match values(keys, text) {
        Ok(values) => values,
        Err(reason) => {
            rows.append_nulls();
            return Err(reason);
        }
    };
    let appended = rows.append(values.iter().map(Option::as_deref));
    appended.map_err(|reason| (Reason::Value, reason))
}

/// One value per column.
fn values<'t>(keys: &Keys, text: &'t str) -> Result<Vec<Option<Cow<'t, str>>>, (Reason, String)> {
    let mut found: Vec<(Cow<'t, str>, Cell<'t>)> = Vec::new();
    cells(text, &mut found).map_err(|reason| {
        let reason = format!("the row is not a JSON object: {reason}");
        (Reason::NotAnObject, reason)
    })?;
    let mut values = vec![None; keys.columns.len()];
    let mut is_given = vec![false; keys.columns.len()];
    for (path, cell) in found {
        let Some(number) = keys.find(&path) else {
            let reason = format!("key `{path}` was not present when the file was first scanned");
            return Err((Reason::Fields, reason));
        };
        if std::mem::replace(&mut is_given[number], true) {
            return Err((Reason::Fields, format!("key `{path}` appears twice")));
        }
        values[number] = match cell {
            Cell::Null => None,
            Cell::Text(text) => Some(text),
            Cell::Number(number) => Some(Cow::Borrowed(number)),
            Cell::Bool(true) => Some(Cow::Borrowed("true")),
            Cell::Bool(false) => Some(Cow::Borrowed("false")),
            Cell::List => return Err((Reason::Value, format!("key `{path}` contains an array"))),
        };
    }
    Ok(values)
}
