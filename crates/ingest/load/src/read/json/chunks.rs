//! A file of JSON objects as chunks of typed rows.

use std::{borrow::Cow, collections::HashMap};

use tagma_cells::cells_for;
use tagma_client::Progress;
use tagma_core::{Message, message, quality::Reason, schema::ColumnType};

use super::shape::Objects;
use crate::{
    LoadError,
    read::{
        chunk::{Chunks, Read},
        omitted_columns::only_columns,
        rows::RowsBuilder,
        source::{Source, open_bytes},
        text::{TextRules, row_text},
    },
    table::plan::FilePlan,
};

/// Reads a file whose keys are those of the plan.
pub(crate) struct JsonChunks {
    objects: Objects<'static>,
    columns: Columns,
    rows: RowsBuilder,
}

/// Which key is which column.
struct Columns {
    /// `None` for an excluded key.
    numbers: HashMap<String, Option<usize>>,
    /// Per column: whether it can hold arrays and objects as JSON text.
    accepts_json: Vec<bool>,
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
        let planned = plan.columns.iter().enumerate();
        let planned = planned.filter_map(|(number, c)| Some((c.path.clone()?, Some(number))));
        let excluded = plan.excluded.iter().map(|path| (path.clone(), None));
        let cell_rules = plan.columns.iter().map(|column| column.rules);
        let accepts_json =
            cell_rules.map(|r| r.column_type == ColumnType::Text && !r.is_identifier);
        Ok(Self {
            objects: Objects::open(&source, rules, input)?,
            columns: Columns {
                numbers: planned.chain(excluded).collect(),
                accepts_json: accepts_json.collect(),
            },
            rows: RowsBuilder::new(plan),
        })
    }

    fn take(&mut self) -> Result<bool, LoadError> {
        let Some((_, record)) = self.objects.reader.next()? else {
            return Ok(false);
        };
        self.rows.count(record.text_bytes);
        match row_text(record, self.objects.encoding) {
            Ok(text) => {
                if let Err((why, reason)) = fill(&mut self.rows, &self.columns, text) {
                    self.rows.reject(why, reason, self.columns.original(text));
                }
            }
            Err(wrong) => {
                self.rows.append_nulls();
                let reason = crate::read::text::wrong_text::row_reason(&wrong.reason);
                self.rows
                    .reject(wrong.why, reason, self.columns.original(&wrong.readable));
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
fn fill(rows: &mut RowsBuilder, columns: &Columns, text: &str) -> Result<(), (Reason, Message)> {
    let values = match columns.values(text) {
        Ok(values) => values,
        Err(reason) => {
            rows.append_nulls();
            return Err(reason);
        }
    };
    let appended = rows.append(values.iter().map(Option::as_deref));
    appended.map_err(|reason| (Reason::Value, reason))
}

impl Columns {
    /// What the dead letter of a row keeps.
    fn original(&self, text: &str) -> String {
        if self.numbers.values().all(Option::is_some) {
            return text.to_owned();
        }
        only_columns(text, &|path| {
            matches!(self.numbers.get(path), Some(Some(_)))
        })
    }

    /// One value per column.
    fn values<'t>(&self, text: &'t str) -> Result<Vec<Option<Cow<'t, str>>>, (Reason, Message)> {
        let mut found = Vec::new();
        let read = cells_for(
            text,
            &mut |path| self.numbers.contains_key(path),
            &mut found,
        );
        read.map_err(|reason| {
            let reason = tagma_cells::row_reasons::not_an_object(&reason);
            (Reason::NotAnObject, reason)
        })?;
        let mut values = vec![None; self.accepts_json.len()];
        let mut is_given = vec![false; self.accepts_json.len()];
        for (path, cell) in found {
            let Some(number) = self.numbers.get(&*path) else {
                let reason = message!(
                    "row_unknown_column",
                    "key `{column}` was not present when the file was first scanned",
                    column = path
                );
                return Err((Reason::Fields, reason));
            };
            let Some(number) = *number else { continue };
            if std::mem::replace(&mut is_given[number], true) {
                return Err((
                    Reason::Fields,
                    message!("row_repeated_key", "key `{path}` appears twice", path),
                ));
            }
            let value = cell.into_text(self.accepts_json[number]);
            values[number] = value.map_err(|why| {
                (
                    Reason::Value,
                    message!(
                        "row_nested_value",
                        "key `{path}` {problem}",
                        path,
                        problem = why
                    ),
                )
            })?;
        }
        Ok(values)
    }
}
