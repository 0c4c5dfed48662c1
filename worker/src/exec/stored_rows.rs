//! Shared by the readers of stored rows: the visibility filter, a scan and the error type.

use std::sync::Arc;

use arrow::array::{Array, BooleanArray, RecordBatch};
use arrow::buffer::BooleanBuffer;
use arrow::compute::filter_record_batch;
use arrow::error::ArrowError;
use tagma_core::id::RowSeq;
use tagma_core::journal::is_about_people;
use tagma_core::schema::HIDDEN_COLUMNS;
use tagma_core::{ErrorKind, LogIndex};
use tagma_sql::columns::numbers;
use tagma_sql::run::{BlockReader, SectionFile};
use tokio::task::yield_now;

use super::few_people::FewPeople;
use super::section_cursor::{self, Cursor, Wanted};
use super::snapshot::Snapshot;
use crate::shard::ShardState;

/// Why stored rows cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A run cannot be read.
    #[error(transparent)]
    Run(#[from] section_cursor::Error),
    /// The rows do not have the storage schema.
    #[error("the rows do not have the expected storage schema")]
    Rows(#[from] ArrowError),
}

impl Error {
    /// The error's category, which determines how the caller should react.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Run(error) => error.kind(),
            Self::Rows(_) => ErrorKind::Corrupt,
        }
    }
}

/// Calls `visit` with the visible rows of `people` in a table: the hidden columns, and `column` if
/// the rows have it.
pub(super) async fn visit_rows(
    snapshot: &Snapshot,
    blocks: &BlockReader,
    name: &str,
    column: &str,
    people: &Arc<FewPeople>,
    mut visit: impl FnMut(&RecordBatch) -> Result<(), ArrowError>,
) -> Result<(), Error> {
    let Snapshot { state, index, .. } = snapshot;
    let table = state.tables.get(name).cloned().unwrap_or_default();
    let [oneid, seq, from, origin, ids] = HIDDEN_COLUMNS;
    let columns = [oneid, seq, from, origin, ids, column];
    for hot in table.hot.iter().filter(|hot| hot.index <= *index) {
        for batch in &hot.batches {
            if let Some(theirs) = people.rows_in(&project(batch, &columns)?)? {
                visit(&there(state, name, theirs, *index)?)?;
            }
        }
    }
    let wanted = Wanted::These(people);
    for run in &table.runs {
        for (number, section) in run.sections.iter().enumerate() {
            if !wanted.any_within(section.oneid.min, section.oneid.max) {
                continue;
            }
            let file = SectionFile::new(blocks.clone(), Arc::clone(run), number);
            let mut rows = Cursor::open_columns(file, wanted, Some(&columns)).await?;
            while let Some(batch) = rows.next().await? {
                visit(&there(state, name, batch, *index)?)?;
                // Cached blocks never make the task wait, and queries need these threads too.
                yield_now().await;
            }
        }
    }
    Ok(())
}

/// The rows of a stored batch of `table` that are visible at `index`: they have arrived or moved
/// in, and have not been erased, undone, deleted or moved away.
pub(super) fn there(
    state: &ShardState,
    table: &str,
    batch: RecordBatch,
    index: LogIndex,
) -> Result<RecordBatch, ArrowError> {
    let batch = state.erased.staying(table, batch)?;
    let batch = match is_about_people(table) {
        true => batch,
        false => state.retracted.staying(batch, index)?,
    };
    let batch = state.departed.staying(batch, index)?;
    let [_, seq, from, ..] = HIDDEN_COLUMNS;
    let (seqs, froms) = (numbers(&batch, seq)?, numbers(&batch, from)?);
    let (end, last_from) = (RowSeq::end_of(index).0, index.0.cast_signed());
    let deleted = state.deleted.rows_hidden_at(table);
    let start = if (LogIndex(1)..=index).contains(&deleted) {
        RowSeq::end_of(deleted).0
    } else {
        i64::MIN
    };
    let is_there = BooleanBuffer::collect_bool(batch.num_rows(), |row| {
        let has_moved_in = froms.is_null(row) || froms.value(row) <= last_from;
        (start..end).contains(&seqs.value(row)) && has_moved_in
    });
    let there = BooleanArray::new(is_there, None);
    match there.true_count() == batch.num_rows() {
        true => Ok(batch),
        false => filter_record_batch(&batch, &there),
    }
}

/// Projects `batch` to those of `names` that it has. Rows that were written before a column existed
/// lack it.
pub(super) fn project(batch: &RecordBatch, names: &[&str]) -> Result<RecordBatch, ArrowError> {
    let fields = batch.schema_ref().fields();
    let places = names.iter().filter_map(|name| Some(fields.find(name)?.0));
    batch.project(&Vec::from_iter(places))
}
