//! Writes a change of a manual tag as rows that are addressed by OneID, in one log entry.

use std::{collections::BTreeSet, time::Duration};

use arrow::{
    array::{RecordBatch, UInt32Array},
    compute::take,
    error::ArrowError,
};
use tagma_cells::{CellRules, ColumnBuilder, Spelling};
use tagma_core::{
    ErrorKind, LogIndex, OneId,
    schema::TableSchema,
    time::{Zone, print_timestamp},
};
use tagma_sql::to_ipc;

use crate::{
    backlog::until_stored,
    clock::now_micros,
    error::{Error, Result},
    sequencer::RawWrite,
    service::{Context, IngestService},
};

/// The producer of all manual changes.
const PRODUCER: &str = "tagma/manual-tags";

/// The rows of a change must fit into one message to a worker.
const CHANGE_BYTES_MAX: usize = 48 << 20;

/// Size of a row without its strings, hidden columns included.
const ROW_BYTES: usize = 80;

const BACKPRESSURE_TIMEOUT: Duration = Duration::from_secs(5);

/// The rows that each person of a change gets: one per value.
pub(super) struct ChangeRows {
    pub(super) table: TableSchema,
    pub(super) values: BTreeSet<Option<String>>,
    pub(super) remove: bool,
    pub(super) expires: Option<i64>,
    pub(super) author: Option<String>,
    pub(super) note: Option<String>,
}

impl ChangeRows {
    /// The number of people whose rows fit into one write.
    pub(super) fn people_max(&self) -> usize {
        let length = |text: &Option<String>| text.as_ref().map_or(0, String::len);
        let shared = ROW_BYTES + length(&self.author) + length(&self.note);
        let bytes: usize = self.values.iter().map(|one| shared + length(one)).sum();
        CHANGE_BYTES_MAX / bytes.max(1)
    }

    /// Commits the rows, and returns their index.
    pub(super) async fn write(&self, context: &Context, people: Vec<OneId>) -> Result<LogIndex> {
        until_stored(&context.served, BACKPRESSURE_TIMEOUT).await?;
        let mut last_time = context.manual_clock.lock().await;
        // The identity repair could remove a person between the lookup and the commit.
        if !context.catalog().pending_undos.is_empty() {
            let message =
                "a load undo or table deletion is running: try again when it has finished";
            return Err(Error::new(ErrorKind::Unavailable, message));
        }
        let ingest = IngestService::new(context.clone());
        let producer = ingest.open_producer(PRODUCER.to_owned()).await?;
        // The newest change wins, so times must increase even if this leader's clock is behind.
        *last_time = now_micros().max(context.catalog().stamp.max(*last_time) + 1);
        let batch = self.batch(*last_time, people.len());
        let rows_ipc = batch.and_then(|batch| to_ipc(&batch));
        let write = RawWrite {
            producer: producer.producer,
            epoch: producer.epoch,
            sequence: producer.last_sequence + 1,
            table: self.table.name.to_string(),
            rows_ipc: rows_ipc.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?,
            first_row: 0,
            source_rows: Vec::new(),
            rejected: Vec::new(),
            rows: Vec::new(),
            position: None,
            people: Some(people.repeat(self.values.len())),
            letters: None,
        };
        let prepared = ingest.prepare(write).await?;
        Ok(context.sequencer.write(prepared).await?.index)
    }

    /// The row of the first value for all people, then that of the second, and so on.
    fn batch(&self, time: i64, people: usize) -> Result<RecordBatch, ArrowError> {
        let values = 0..self.values.len() as u32;
        let rows = values.flat_map(|value| std::iter::repeat_n(value, people));
        let rows = UInt32Array::from(rows.collect::<Vec<u32>>());
        let mut columns = Vec::new();
        for column in &self.table.columns {
            let mut builder = ColumnBuilder::new(CellRules {
                column_type: column.column_type,
                zone: Zone::UTC,
                has_compact_dates: false,
                is_identifier: false,
                spelling: Spelling::default(),
            });
            for value in &self.values {
                let cell = match column.name.as_str() {
                    "ts" => Some(print_timestamp(time)),
                    "event" if self.remove => Some("remove".to_owned()),
                    "event" => Some("set".to_owned()),
                    "value" => value.clone(),
                    "expires" => self.expires.map(print_timestamp),
                    "author" => self.author.clone(),
                    _ => self.note.clone(),
                };
                match cell {
                    Some(text) => builder.append(&text).map_err(ArrowError::ParseError)?,
                    None => builder.append_null(),
                }
            }
            columns.push((column.name.as_str(), take(&builder.finish(), &rows, None)?));
        }
        RecordBatch::try_from_iter(columns)
    }
}
