//! A text file as chunks of typed rows.

use std::borrow::Cow;

use serde_json::Value;
use tagma_client::Progress;
use tagma_core::quality::Reason;

use super::{Dialect, TextReader, TextRules, fields_of, is_common_chinese, row_text};
use crate::{
    LoadError,
    read::{
        chunk::{Chunks, Read},
        rows::RowsBuilder,
        source::{Source, open_bytes},
    },
    table::plan::FilePlan,
};

/// Reads a text file whose headings are those of the plan.
pub(crate) struct TextChunks {
    rules: TextRules,
    reader: TextReader<'static>,
    rows: RowsBuilder,
}

impl TextChunks {
    /// Opens the file and passes over its heading.
    ///
    /// # Errors
    /// What makes the file unfit.
    pub(crate) fn open(
        source: Source,
        rules: TextRules,
        plan: &FilePlan,
    ) -> Result<Self, LoadError> {
        let input = open_bytes(&source, &Progress::hidden())?;
        let mut reader = TextReader::open(&source, &rules, input)?;
        let headings = reader.headings(&rules)?;
        let planned = plan.columns.iter().map(|column| &column.name);
        if !headings.iter().eq(planned) {
            return Err(LoadError::Changed { file: source.path });
        }
        Ok(Self {
            rules,
            reader,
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
            Ok(text) => fill(&mut self.rows, text, &self.rules),
            Err(wrong) => {
                self.rows.append_nulls();
                let reason = format!("the row {}", wrong.reason);
                // Whole but for its encoding or length: with its columns it can be replayed.
                let is_whole = match wrong.why {
                    Reason::Encoding => {
                        encoding.is_none() && !record.is_unclosed && is_common_chinese(record.bytes)
                    }
                    Reason::TooLong => !record.is_cut,
                    _ => false,
                };
                let original = match is_whole {
                    true => with_columns(&self.rows, wrong.readable, &self.rules.dialect),
                    false => wrong.readable,
                };
                self.rows.reject(wrong.why, reason, original);
            }
        }
        Ok(true)
    }
}

impl Chunks for TextChunks {
    fn next(&mut self) -> Result<Option<Read>, LoadError> {
        while !self.rows.is_full() && self.take()? {}
        Ok(self.rows.finish())
    }
}

/// A row as a JSON object of its columns, for the dead letters.
fn object(rows: &RowsBuilder, fields: &[Cow<'_, str>], dialect: &Dialect) -> String {
    let value = |field: &str| match dialect.is_null(field) {
        true => Value::Null,
        false => Value::from(field),
    };
    let members = rows.names().zip(fields);
    let members = members.map(|(name, field)| (name.to_owned(), value(field)));
    Value::Object(members.collect()).to_string()
}

/// The text of a row as [`object`]; as it is, where it has another number of fields.
fn with_columns(rows: &RowsBuilder, text: String, dialect: &Dialect) -> String {
    let mut fields = Vec::new();
    match fields_of(&text, dialect, rows.columns(), &mut fields) {
        Ok(()) => object(rows, &fields, dialect),
        Err(_) => text,
    }
}

fn fill(rows: &mut RowsBuilder, text: &str, rules: &TextRules) {
    let columns = rows.columns();
    let mut fields: Vec<Cow<'_, str>> = Vec::with_capacity(columns);
    let outcome = match fields_of(text, &rules.dialect, columns, &mut fields) {
        Ok(()) => {
            let value = |field| (!rules.dialect.is_null(field)).then_some(field);
            let appended = rows.append(fields.iter().map(|field| value(field.as_ref())));
            appended
                .map_err(|reason| (Reason::Value, reason, object(rows, &fields, &rules.dialect)))
        }
        Err(reason) => {
            rows.append_nulls();
            Err((Reason::Fields, reason, text.to_owned()))
        }
    };
    if let Err((why, reason, original)) = outcome {
        rows.reject(why, reason, original);
    }
}
