//! A text file as chunks of typed rows.

use std::borrow::Cow;

use serde_json::Value;
use tagma_client::Progress;
use tagma_core::{Message, quality::Reason};

use super::{TextReader, row_text, splitter::RowSplitter};
use crate::{
    LoadError,
    read::{
        chunk::{Chunks, Read},
        merged_amounts::RepeatFilter,
        omitted_columns::NOT_STORED,
        rows::RowsBuilder,
        scan::Scan,
        source::{Source, is_common_chinese, open_bytes},
    },
    table::plan::FilePlan,
};

/// Reads a text file whose headings are those of the plan.
pub(crate) struct TextChunks {
    reader: TextReader<'static>,
    splitter: RowSplitter,
    rows: RowsBuilder,
    /// The footer starts after this row.
    last_row: u64,
    repeats: Option<RepeatFilter>,
}

impl TextChunks {
    /// Opens the file and passes over its heading.
    ///
    /// # Errors
    /// What makes the file unfit.
    pub(crate) fn open(source: Source, scan: &Scan, plan: &FilePlan) -> Result<Self, LoadError> {
        let input = open_bytes(&source, &Progress::hidden())?;
        let mut reader = TextReader::open(&source, &scan.rules.text, input)?;
        let splitter = RowSplitter::open(&mut reader, &source.path, &scan.rules)?;
        let found = splitter.columns.iter().map(|column| &column.name);
        if !found.eq(plan.columns.iter().map(|column| &column.name)) {
            return Err(LoadError::Changed { file: source.path });
        }
        Ok(Self {
            reader,
            splitter,
            rows: RowsBuilder::new(plan),
            last_row: scan.rows,
            repeats: RepeatFilter::of(scan),
        })
    }

    fn take(&mut self) -> Result<bool, LoadError> {
        let encoding = self.reader.encoding();
        let next = self.reader.next()?;
        let Some((row, record)) = next.filter(|(row, _)| *row <= self.last_row) else {
            return Ok(false);
        };
        self.rows.count(record.text_bytes);
        match row_text(record, encoding) {
            Ok(text) => {
                let mut fields = self.splitter.split(text);
                if let (Some(repeats), Ok(fields)) = (&mut self.repeats, &mut fields) {
                    repeats.apply(row, fields);
                }
                fill(&mut self.rows, text, fields, &self.splitter);
            }
            Err(wrong) => {
                self.rows.append_nulls();
                let reason = super::wrong_text::row_reason(&wrong.reason);
                // Whole but for its encoding or length: with its columns it can be replayed.
                let is_whole = match wrong.why {
                    Reason::Encoding => {
                        encoding.is_none() && !record.is_unclosed && is_common_chinese(record.bytes)
                    }
                    Reason::TooLong => !record.is_cut,
                    _ => false,
                };
                let fields = is_whole.then(|| self.splitter.split(&wrong.readable));
                let whole = fields.and_then(Result::ok);
                let whole = whole.map(|fields| object(&self.rows, &self.splitter, &fields));
                let original = whole.unwrap_or_else(|| unsplit(&self.splitter, &wrong.readable));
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
fn object(rows: &RowsBuilder, splitter: &RowSplitter, fields: &[Cow<'_, str>]) -> String {
    let members = rows.columns().zip(splitter.values(fields));
    let members = members.map(|((name, rules), value)| {
        let value = value.and_then(|value| rules.standard_text(value));
        (name.to_owned(), Value::from(value))
    });
    Value::Object(members.collect()).to_string()
}

/// What the dead letter of a row that cannot be split keeps. A column without a header is omitted
/// because it is empty, and hides nothing.
fn unsplit(splitter: &RowSplitter, text: &str) -> String {
    let mut excluded = splitter.excluded.iter();
    if excluded.any(|header| splitter.headers.contains(header)) {
        return NOT_STORED.to_owned();
    }
    text.to_owned()
}

fn fill(
    rows: &mut RowsBuilder,
    text: &str,
    fields: Result<Vec<Cow<'_, str>>, Message>,
    splitter: &RowSplitter,
) {
    match fields {
        Ok(fields) => {
            if let Err(reason) = rows.append(splitter.values(&fields)) {
                rows.reject(Reason::Value, reason, object(rows, splitter, &fields));
            }
        }
        Err(reason) => {
            rows.append_nulls();
            rows.reject(Reason::Fields, reason, unsplit(splitter, text));
        }
    }
}
