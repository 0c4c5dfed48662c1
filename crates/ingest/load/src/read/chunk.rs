//! A chunk: the rows of one request.
//!
//! Chunks end at fixed places of the file: after [`rows_per_chunk`] rows, or where the rows of
//! text have come to [`BYTES_PER_CHUNK`]. What no message takes is halved until it fits, which
//! depends on the types that the table has by then. A load that broke is continued by a later
//! process: behind the last row that was taken, wherever requests end now.

use std::{collections::BTreeMap, path::Path, sync::Arc};

use arrow::{
    array::{ArrayRef, BooleanArray, RecordBatch, RecordBatchOptions},
    compute::filter_record_batch,
    datatypes::{Field, Schema, SchemaRef},
    ipc::writer::StreamWriter,
};
use tagma_core::{Message, quality::Reason};
use tagma_proto::{
    MESSAGE_BYTES_MAX,
    pb::{common, ingest::v1::DeadLetter},
};

use super::clears::Clears;
use crate::{LoadError, table::plan::FilePlan};

/// Rows of the file in a chunk, wrong ones included.
pub const ROWS_PER_CHUNK: usize = 16_384;
/// Bytes of a text file after which a chunk ends early.
pub(crate) const BYTES_PER_CHUNK: u64 = 8 * 1024 * 1024;
/// Cells after which a chunk ends early, where there are many columns.
const CELLS_PER_CHUNK: usize = 1 << 21;
/// Of a message, for everything but rows.
const OVERHEAD_BYTES: usize = 64 * 1024;

/// Rows of a chunk of so many columns, at most.
pub(crate) fn rows_per_chunk(columns: usize) -> usize {
    (CELLS_PER_CHUNK / columns.max(1)).clamp(1, ROWS_PER_CHUNK)
}

/// The rejected row with the number `source_row`.
pub(crate) fn dead_letter(source_row: u64, reason: Message, original: String) -> DeadLetter {
    DeadLetter {
        source_row,
        reason_detail: tagma_proto::message_detail(&reason),
        reason: reason.text,
        original,
    }
}

/// The text of a response and the diagnostic beside it as one message.
pub(crate) fn message_of(text: &str, detail: Option<&common::v1::Diagnostic>) -> Message {
    Message::new(
        text,
        tagma_proto::diagnostic_from_wire(detail.cloned().unwrap_or_default()),
    )
}

/// An upper bound of the encoded size of `detail`.
fn detail_bytes(detail: &common::v1::Diagnostic) -> usize {
    const FRAMING: usize = 16;
    let arguments = detail
        .arguments
        .iter()
        .map(|(name, value)| FRAMING + name.len() + value.len());
    let nested = detail
        .nested
        .iter()
        .map(|(name, nested)| FRAMING + name.len() + detail_bytes(nested));
    FRAMING + detail.id.len() + arguments.chain(nested).sum::<usize>()
}

/// The rows of one request.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Chunk {
    /// Number of the first row in the file, from 1.
    pub(crate) first_row: u64,
    /// Rows of the file in it.
    pub(crate) rows: u64,
    /// An Arrow IPC stream of the good rows.
    pub(crate) rows_ipc: Vec<u8>,
    /// Their numbers, where some rows between them are not good.
    pub(crate) source_rows: Vec<u64>,
    /// The others, in order.
    pub(crate) rejected: Vec<DeadLetter>,
}

/// A file as chunks.
pub(crate) trait Chunks: Send {
    /// The rows of the next chunk; `None` after the last one.
    ///
    /// # Errors
    /// What makes the file unfit.
    fn next(&mut self) -> Result<Option<Read>, LoadError>;
}

/// All rows of a chunk as columns, and which of them are wrong.
pub(crate) struct Read {
    pub(crate) first_row: u64,
    pub(crate) rows: usize,
    /// One per planned column, `rows` long; wrong rows hold anything.
    pub(crate) columns: Vec<ArrayRef>,
    /// In order.
    pub(crate) rejected: Vec<DeadLetter>,
    /// Why, in figures.
    pub(crate) refusals: Rejections,
}

/// What could not be read.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Rejections {
    /// Rows.
    pub(crate) by_reason: BTreeMap<Reason, u64>,
    /// Values that are none of their column's type, one per planned column.
    pub(crate) by_column: Vec<u64>,
    /// Values such as `N/A` that were read as null, one per planned column.
    pub(crate) null_markers: Vec<u64>,
}

impl Rejections {
    /// Nothing, of so many columns.
    pub(crate) fn none(columns: usize) -> Self {
        Self {
            by_reason: BTreeMap::new(),
            by_column: vec![0; columns],
            null_markers: vec![0; columns],
        }
    }

    /// Counts rows.
    pub(crate) fn rows(&mut self, reason: Reason, rows: u64) {
        if rows > 0 {
            *self.by_reason.entry(reason).or_default() += rows;
        }
    }
}

/// Rows of a chunk with the wrong ones taken out.
pub(crate) struct Sifted {
    pub(crate) good: RecordBatch,
    first_row: u64,
    rows: u64,
    source_rows: Vec<u64>,
    rejected: Vec<DeadLetter>,
}

/// The Arrow schema of a file's rows.
pub(crate) fn arrow_schema(plan: &FilePlan) -> SchemaRef {
    let field = |column: &crate::table::plan::PlannedColumn| {
        let data_type = tagma_cells::column_data_type(column.rules.column_type);
        Field::new(column.name.as_str(), data_type, true)
    };
    Arc::new(Schema::new(
        plan.columns.iter().map(field).collect::<Vec<_>>(),
    ))
}

impl Read {
    /// Takes wrong rows out; columns are those of the schema.
    pub(crate) fn sift(self, schema: &SchemaRef) -> Sifted {
        let mut source_rows = Vec::new();
        let options = RecordBatchOptions::new().with_row_count(Some(self.rows));
        let batch = RecordBatch::try_new_with_options(schema.clone(), self.columns, &options);
        let mut batch = batch.expect("columns are built to the schema and to the same length");
        if !self.rejected.is_empty() {
            let mut is_good = vec![true; self.rows];
            for letter in &self.rejected {
                is_good[(letter.source_row - self.first_row) as usize] = false;
            }
            let numbers = (self.first_row..).zip(&is_good);
            source_rows = numbers.filter_map(|(n, good)| good.then_some(n)).collect();
            let is_good = BooleanArray::from(is_good);
            batch = filter_record_batch(&batch, &is_good).expect("as many flags as rows");
        }
        Sifted {
            good: batch,
            first_row: self.first_row,
            rows: self.rows as u64,
            source_rows,
            rejected: self.rejected,
        }
    }
}

impl Sifted {
    /// The same with what each row takes away.
    pub(crate) fn clearing(self, clears: &Clears) -> Self {
        Self {
            good: clears.add_to(&self.good),
            ..self
        }
    }

    /// Rows of the file in it, wrong ones included.
    pub(crate) fn rows(&self) -> u64 {
        self.rows
    }

    /// What comes after the first `taken` rows of the file; `None`: nothing.
    pub(crate) fn behind(self, taken: u64) -> Option<Self> {
        let before = (taken + 1).saturating_sub(self.first_row);
        if before >= self.rows {
            return None;
        }
        if before == 0 {
            return Some(self);
        }
        let [_, rest] = self.cut(before);
        Some(rest)
    }

    /// The requests of the rows, in order: one, or as many as it takes.
    ///
    /// # Errors
    /// [`LoadError::TooLarge`] where a row alone fits into no message.
    pub(crate) fn encode(self, file: &Path) -> Result<Vec<Chunk>, LoadError> {
        let original = |letter: &DeadLetter| {
            let detail = letter.reason_detail.as_ref().map_or(0, detail_bytes);
            letter.original.len() + letter.reason.len() + detail
        };
        let (mut chunks, mut left) = (Vec::new(), vec![self]);
        while let Some(part) = left.pop() {
            let rows_ipc = stream(&part.good);
            let rejected_bytes: usize = part.rejected.iter().map(original).sum();
            let bytes = rows_ipc.len() + part.source_rows.len() * 10 + rejected_bytes;
            if bytes <= MESSAGE_BYTES_MAX - OVERHEAD_BYTES {
                chunks.push(Chunk {
                    first_row: part.first_row,
                    rows: part.rows,
                    rows_ipc,
                    source_rows: part.source_rows,
                    rejected: part.rejected,
                });
            } else if part.rows > 1 {
                let half = part.rows / 2;
                let [first, second] = part.cut(half);
                left.extend([second, first]);
            } else {
                return Err(LoadError::TooLarge {
                    file: file.to_owned(),
                    row: part.first_row,
                    bytes,
                });
            }
        }
        Ok(chunks)
    }

    /// The first `rows` rows of the file and the others.
    fn cut(mut self, rows: u64) -> [Self; 2] {
        let middle = self.first_row + rows;
        let good = match self.source_rows.is_empty() {
            // All of them are good, or none is.
            true => self.good.num_rows().min(rows as usize),
            false => self.source_rows.partition_point(|row| *row < middle),
        };
        let numbered = good.min(self.source_rows.len());
        let rejected = &mut self.rejected;
        let wrong = rejected.partition_point(|letter| letter.source_row < middle);
        let second = Self {
            good: self.good.slice(good, self.good.num_rows() - good),
            first_row: middle,
            rows: self.rows - rows,
            source_rows: self.source_rows.split_off(numbered),
            rejected: rejected.split_off(wrong),
        };
        let first = Self {
            good: self.good.slice(0, good),
            rows,
            ..self
        };
        [first, second]
    }
}

/// An Arrow IPC stream of one batch.
pub(crate) fn stream(batch: &RecordBatch) -> Vec<u8> {
    let why = "a vector takes everything, and flat types are always encodable";
    // A stream also has a validity bit for every value. Growing the vector would copy all rows.
    let framing = batch.num_columns() * (batch.num_rows() / 8 + 1_024);
    let room = Vec::with_capacity(batch.get_array_memory_size() + framing);
    let mut writer = StreamWriter::try_new(room, &batch.schema()).expect(why);
    writer.write(batch).expect(why);
    writer.into_inner().expect(why)
}

#[cfg(test)]
#[path = "chunk_tests.rs"]
mod tests;
