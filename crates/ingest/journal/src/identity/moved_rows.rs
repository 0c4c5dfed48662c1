//! Rows that move between people: read as workers send them, laid out under the OneIDs that they go
//! to, a stream for each shard. Decides nothing about where they go.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    io::Cursor,
    sync::Arc,
};

use arrow::{
    array::{Array, ArrayRef, Int64Array, RecordBatch, UInt32Array},
    compute::take_record_batch,
    error::ArrowError,
    ipc::{reader::StreamReader, writer::StreamWriter},
};
use tagma_cells::columns::numbers;
use tagma_core::{
    ErrorKind, OneId, ShardId,
    id::WAITING,
    schema::{HIDDEN_COLUMNS, Name},
};

use crate::Error;

/// Where a row goes: to whom, and what it came in under from now on.
pub(super) type Address = (OneId, OneId);

/// Rows of one table and schema by the shard that they go to.
#[derive(Default)]
pub(super) struct MovedRows {
    writers: BTreeMap<ShardId, StreamWriter<Vec<u8>>>,
}

impl MovedRows {
    /// Adds the rows of a batch that have an address.
    ///
    /// # Errors
    /// `SchemaError` where a hidden column is missing.
    pub(crate) fn add(
        &mut self,
        batch: &RecordBatch,
        addresses: &[Option<Address>],
    ) -> Result<(), ArrowError> {
        let mut shards: BTreeMap<ShardId, Part> = BTreeMap::new();
        for (row, address) in (0..).zip(addresses) {
            let Some((person, origin)) = address else {
                continue;
            };
            let part = shards.entry(person.shard()).or_default();
            part.push(row, person.get(), origin.get());
        }
        self.write(batch, shards)
    }

    /// Adds the children that have a shard in `waiting`. They wait there for a parent.
    ///
    /// # Errors
    /// As [`MovedRows::add`].
    pub(super) fn add_waiting(
        &mut self,
        batch: &RecordBatch,
        waiting: &[Option<ShardId>],
    ) -> Result<(), ArrowError> {
        let mut shards: BTreeMap<ShardId, Part> = BTreeMap::new();
        for (row, shard) in (0..).zip(waiting) {
            if let Some(shard) = shard {
                let part = shards.entry(*shard).or_default();
                part.push(row, WAITING, WAITING);
            }
        }
        self.write(batch, shards)
    }

    fn write(
        &mut self,
        batch: &RecordBatch,
        shards: BTreeMap<ShardId, Part>,
    ) -> Result<(), ArrowError> {
        for (shard, part) in shards {
            let rows = part.of(batch)?;
            let writer = match self.writers.entry(shard) {
                Entry::Occupied(writer) => writer.into_mut(),
                Entry::Vacant(empty) => {
                    empty.insert(StreamWriter::try_new(Vec::new(), rows.schema_ref())?)
                }
            };
            writer.write(&rows)?;
        }
        Ok(())
    }

    /// A stream for each shard, ascending.
    ///
    /// # Errors
    /// Those of Arrow.
    pub(crate) fn finish(self) -> Result<Vec<(ShardId, Vec<u8>)>, ArrowError> {
        let streams = self.writers.into_iter();
        streams
            .map(|(shard, writer)| Ok((shard, writer.into_inner()?)))
            .collect()
    }
}

/// Rows of a batch that go to one shard.
#[derive(Default)]
struct Part {
    take: Vec<u32>,
    people: Vec<i64>,
    origins: Vec<i64>,
}

impl Part {
    fn push(&mut self, row: u32, oneid: i64, origin: i64) {
        self.take.push(row);
        self.people.push(oneid);
        self.origins.push(origin);
    }

    fn of(self, batch: &RecordBatch) -> Result<RecordBatch, ArrowError> {
        let [oneid, _, _, origin, _] = HIDDEN_COLUMNS;
        let taken = take_record_batch(batch, &UInt32Array::from(self.take))?;
        let schema = taken.schema();
        let mut columns: Vec<ArrayRef> = taken.columns().to_vec();
        columns[schema.index_of(oneid)?] = Arc::new(Int64Array::from(self.people));
        columns[schema.index_of(origin)?] = Arc::new(Int64Array::from(self.origins));
        RecordBatch::try_new(schema, columns)
    }
}

/// The batches of a table's stream.
///
/// # Errors
/// Those of Arrow.
pub(crate) fn read(stream: &[u8]) -> Result<Vec<RecordBatch>, ArrowError> {
    StreamReader::try_new(Cursor::new(stream), None)?.collect()
}

/// A hidden column of OneIDs, row by row.
///
/// # Errors
/// `SchemaError` where a row has none.
pub(crate) fn people(batch: &RecordBatch, name: &str) -> Result<Vec<OneId>, ArrowError> {
    let wrong =
        || ArrowError::SchemaError(format!("column `{name}` does not contain valid OneIDs"));
    let column = numbers(batch, name)?;
    if column.null_count() > 0 {
        return Err(wrong());
    }
    let people = column.values().iter();
    people
        .map(|raw| OneId::from_i64(*raw).ok_or_else(wrong))
        .collect()
}

/// Rows that are not as workers send them.
pub(super) fn unreadable(table: &Name, error: &ArrowError) -> Error {
    let message = format!("the rows being moved in table `{table}` cannot be read: {error}");
    Error::new(ErrorKind::Corrupt, message)
}
