//! Reads a shard's dead letters (rejected rows) from the built-in table `dead_letters`.
//!
//! Owns their filtering and order. Memory is bounded by the unflushed rows plus one page of results
//! per section.

use std::sync::Arc;

use arrow::array::{BooleanArray, RecordBatch};
use arrow::compute::{
    SortOptions, concat_batches, filter_record_batch, sort_to_indices, take_record_batch,
};
use arrow::error::ArrowError;
use arrow::ipc::writer::StreamWriter;
use tagma_core::journal::DEAD_LETTERS;
use tagma_core::schema::HIDDEN_COLUMNS;
use tagma_core::{Message, id::RowSeq};
use tagma_sql::columns::{numbers, texts};
use tagma_sql::run::{BlockReader, SectionFile};

use super::section_cursor::{Cursor, Wanted};
use super::snapshot::Snapshot;
use super::stored_rows::Error;

const SEQ: &str = "_seq";
const TABLE: &str = "table_name";
const SOURCE: &str = "source";
const REASON: &str = "reason";
const ORIGINAL: &str = "original";
const FROM: &str = HIDDEN_COLUMNS[2];
/// The result's columns, followed by one that is only needed to decide a row's visibility.
const COLUMNS: [&str; 7] = [SEQ, TABLE, SOURCE, "source_row", REASON, ORIGINAL, FROM];

/// The maximum total size of the original rows in one response.
const BYTES_MAX: usize = 16 << 20;

/// A filter for dead letters.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Letters {
    /// Only dead letters for this table; empty for any.
    pub table: String,
    /// Only dead letters from this source; empty for any.
    pub source: String,
    /// Text that the reason must contain, ignoring case; empty for any. It is parsed as a stored
    /// `Message`: if it has a message ID, the reason must have the same ID.
    pub reason: String,
    /// Only dead letters that arrived after this `_seq`.
    pub after: i64,
    /// The maximum number to return, earliest first.
    pub limit: usize,
}

impl Letters {
    /// The rows of `batch` that match the filter and are visible at the snapshot's index.
    fn of(&self, batch: &RecordBatch, snapshot: &Snapshot) -> Result<RecordBatch, ArrowError> {
        let end = RowSeq::end_of(snapshot.index).0;
        let retracted = &snapshot.state.retracted;
        let batch = retracted.staying(batch.clone(), snapshot.index)?;
        let batch = snapshot.state.deleted.staying_letters(batch)?;
        let batch = crate::shard::unexpired_letters(&snapshot.state.hidden, batch)?;
        let batch = &snapshot.state.reread.staying(batch, snapshot.index)?;
        let seqs = numbers(batch, SEQ)?;
        let erased = &snapshot.state.erased.unpurged().rows;
        let (tables, sources) = (texts(batch, TABLE)?, texts(batch, SOURCE)?);
        let reasons = texts(batch, REASON)?;
        let filter = Message::from_stored(&self.reason);
        let (text, id) = (filter.text.to_lowercase(), &filter.diagnostic.id);
        let is_meant = |row| {
            self.reason.is_empty() || {
                let found = Message::from_stored(reasons.value(row));
                (id.is_empty() || found.diagnostic.id == *id)
                    && found.to_lowercase().contains(&text)
            }
        };
        let is = |wanted: &str, found: &str| wanted.is_empty() || wanted == found;
        let wanted = (0..batch.num_rows()).map(|row| {
            let seq = seqs.value(row);
            let arrived = self.after < seq && seq < end;
            Some(
                arrived
                    && !erased.contains(seq)
                    && is(&self.table, tables.value(row))
                    && is(&self.source, sources.value(row))
                    && is_meant(row),
            )
        });
        let wanted: BooleanArray = wanted.collect();
        let answer: Vec<usize> = (0..COLUMNS.len() - 1).collect();
        filter_record_batch(&batch.project(&answer)?, &wanted)
    }
}

/// The earliest matching dead letters found so far, within the limits of count and size.
#[derive(Default)]
struct Page {
    letters: Vec<RecordBatch>,
    more: bool,
}

impl Page {
    /// Sorts the collected dead letters by arrival, and drops those beyond the limits.
    fn cut(&mut self, limit: usize) -> Result<(), ArrowError> {
        let Some(first) = self.letters.first() else {
            return Ok(());
        };
        let all = concat_batches(&first.schema(), &self.letters)?;
        let order = sort_to_indices(&all[SEQ], Some(SortOptions::default()), Some(limit))?;
        let earliest = take_record_batch(&all, &order)?;
        let fit = fitting(&earliest)?;
        self.more |= fit < all.num_rows();
        self.letters = vec![earliest.slice(0, fit)];
        Ok(())
    }
}

/// How many leading dead letters fit into one response. The first is always included.
fn fitting(letters: &RecordBatch) -> Result<usize, ArrowError> {
    let mut bytes = 0;
    let fit = texts(letters, ORIGINAL)?.iter().take_while(|original| {
        bytes += original.map_or(0, str::len);
        bytes <= BYTES_MAX
    });
    Ok(fit.count().max(1).min(letters.num_rows()))
}

/// One page of a shard's dead letters.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FoundLetters {
    /// Arrow IPC stream of `_seq, table_name, source, source_row, reason, original` in order of
    /// arrival; empty where there are none.
    pub rows: Vec<u8>,
    /// Whether more matching dead letters follow.
    pub more: bool,
}

/// The matching dead letters at the snapshot's index, earliest first.
///
/// # Errors
/// Corrupt, naming the corrupt object; Unavailable if the object store is unavailable.
pub async fn dead_letters(
    snapshot: &Snapshot,
    blocks: &BlockReader,
    wanted: &Letters,
) -> Result<FoundLetters, Error> {
    let end = RowSeq::end_of(snapshot.index).0;
    let table = snapshot.state.tables.get(DEAD_LETTERS);
    let table = table.cloned().unwrap_or_default();
    let mut page = Page::default();
    for hot in table.hot.iter().filter(|hot| hot.index <= snapshot.index) {
        for batch in &hot.batches {
            page.letters.push(wanted.of(&columns(batch)?, snapshot)?);
        }
    }
    page.cut(wanted.limit)?;
    for run in &table.runs {
        for (number, section) in run.sections.iter().enumerate() {
            if section.seq.max <= wanted.after || section.seq.min >= end {
                continue;
            }
            let section = SectionFile::new(blocks.clone(), Arc::clone(run), number);
            let rows = Cursor::open(section, Wanted::NobodyAfter(wanted.after)).await?;
            page.letters.extend(earliest(rows, wanted, snapshot).await?);
            page.cut(wanted.limit)?;
        }
    }
    Ok(FoundLetters {
        rows: stream(&page.letters)?,
        more: page.more,
    })
}

/// Reads a section until it has yielded more matches than the limit. Its rows are in order of
/// arrival, so the rest is not needed.
async fn earliest(
    mut rows: Cursor,
    wanted: &Letters,
    snapshot: &Snapshot,
) -> Result<Vec<RecordBatch>, Error> {
    let (mut letters, mut found) = (Vec::new(), 0);
    while found <= wanted.limit {
        let Some(batch) = rows.next().await? else {
            break;
        };
        let batch = wanted.of(&columns(&batch)?, snapshot)?;
        found += batch.num_rows();
        letters.push(batch);
    }
    Ok(letters)
}

/// Projects a stored batch to `COLUMNS`.
fn columns(batch: &RecordBatch) -> Result<RecordBatch, ArrowError> {
    let schema = batch.schema();
    let places: Result<Vec<usize>, _> = COLUMNS.iter().map(|name| schema.index_of(name)).collect();
    let chosen = batch.project(&places?)?;
    let fields = chosen.schema();
    // Make all columns nullable, so that batches from different sources have the same schema.
    let fields = fields
        .fields()
        .iter()
        .map(|field| field.as_ref().clone().with_nullable(true));
    let schema = arrow::datatypes::Schema::new(fields.collect::<Vec<_>>());
    RecordBatch::try_new(Arc::new(schema), chosen.columns().to_vec())
}

fn stream(page: &[RecordBatch]) -> Result<Vec<u8>, ArrowError> {
    let Some(first) = page.first().filter(|first| first.num_rows() > 0) else {
        return Ok(Vec::new());
    };
    let mut writer = StreamWriter::try_new(Vec::new(), &first.schema())?;
    for batch in page {
        writer.write(batch)?;
    }
    writer.into_inner()
}
