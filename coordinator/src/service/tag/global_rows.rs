//! Passes the values of a global tag to the shards as objects in the store, so that a shard that
//! moves during the run can still read them on its new owner.

use std::{collections::BTreeMap, sync::Arc};

use arrow::{
    array::{Array, AsArray, RecordBatch},
    compute::{cast, concat_batches},
    datatypes::{DataType, Int64Type},
    error::ArrowError,
};
use bytes::Bytes;
use futures::{TryStreamExt, future::join_all};
use tagma_core::{ErrorKind, OneId, ShardId, catalog::JobId, schema::TagKind};
use tagma_sql::{global::Answer, to_ipc};
use tagma_store::{Nonce, ObjectKind, Store, encode_single};

use crate::{
    error::{Error, Result},
    service::read::global_sql::failed,
};

/// The size at which the pending rows of all shards are encoded as objects, and at which buffered
/// objects are stored.
const OBJECT_BYTES: usize = 16 * 1024 * 1024;

/// The maximum number of objects that are stored concurrently.
const CONCURRENT_OBJECTS: usize = 8;

/// Writes the rows of one tag, which come in the order of OneIDs within each shard.
pub(super) struct RowWriter<'a> {
    store: &'a Store,
    job: JobId,
    kind: TagKind,
    /// The rows that are not yet encoded in an object, by shard.
    held: BTreeMap<ShardId, Vec<RecordBatch>>,
    /// The size of those rows.
    bytes: usize,
    /// Objects that are not stored yet. Those of small shards are stored concurrently.
    buffered: Vec<RowObject>,
    /// The shard and key of each object, in order of creation.
    written: &'a mut Vec<(ShardId, String)>,
}

struct RowObject {
    key: String,
    bytes: Bytes,
    nonce: Nonce,
}

impl<'a> RowWriter<'a> {
    /// Creates a writer. Each object is added to `written` before it is stored, so that it can be
    /// cleaned up on error.
    pub(super) fn new(
        store: &'a Store,
        job: JobId,
        kind: TagKind,
        written: &'a mut Vec<(ShardId, String)>,
    ) -> Self {
        Self {
            store,
            job,
            kind,
            held: BTreeMap::new(),
            bytes: 0,
            buffered: Vec::new(),
            written,
        }
    }

    /// Stores all rows of a query result.
    ///
    /// # Errors
    /// Those of the query and of the store; Internal for a row without a valid OneID.
    pub(super) async fn write(mut self, mut answer: Answer) -> Result<()> {
        while let Some(batch) = answer.rows.try_next().await.map_err(failed)? {
            let batch = match self.kind {
                TagKind::Category => with_dictionaries(&batch).map_err(internal)?,
                _ => batch,
            };
            let mut start = 0;
            while start < batch.num_rows() {
                let (shard, end) = same_shard(&batch, start)?;
                if self.bytes >= OBJECT_BYTES {
                    self.put_all().await?;
                }
                let rows = batch.slice(start, end - start);
                self.bytes += rows.get_array_memory_size() / batch.num_rows() * (end - start);
                self.held.entry(shard).or_default().push(rows);
                start = end;
            }
        }
        self.put_all().await?;
        self.flush().await
    }

    async fn put_all(&mut self) -> Result<()> {
        self.bytes = 0;
        while let Some((shard, held)) = self.held.pop_first() {
            let rows = concat_batches(held[0].schema_ref(), &held).map_err(internal)?;
            drop(held);
            self.put(shard, &rows).await?;
        }
        Ok(())
    }

    async fn put(&mut self, shard: ShardId, rows: &RecordBatch) -> Result<()> {
        let nonce = Nonce::random();
        let content = to_ipc(rows).map_err(internal)?;
        let bytes = encode_single(ObjectKind::TagRows, nonce, &content);
        let key = format!("tag/{:020}/rows-{nonce}", self.job.0);
        self.written.push((shard, key.clone()));
        self.buffered.push(RowObject { key, bytes, nonce });
        let total: usize = self.buffered.iter().map(|object| object.bytes.len()).sum();
        if total >= OBJECT_BYTES || self.buffered.len() >= CONCURRENT_OBJECTS {
            self.flush().await?;
        }
        Ok(())
    }

    /// Stores the buffered objects. All writes end before an error is returned, so that the
    /// caller can delete what they have created.
    async fn flush(&mut self) -> Result<()> {
        let objects = std::mem::take(&mut self.buffered);
        let mut writes = Vec::with_capacity(objects.len());
        for RowObject { key, bytes, nonce } in &objects {
            writes.push(self.store.create(key, bytes.clone(), *nonce));
        }
        for created in join_all(writes).await {
            created?;
        }
        Ok(())
    }
}

fn internal(error: ArrowError) -> Error {
    Error::wrap(ErrorKind::Internal, &error)
}

/// `batch` with its strings as dictionaries, so that a shard reads and checks each string once.
fn with_dictionaries(batch: &RecordBatch) -> std::result::Result<RecordBatch, ArrowError> {
    let coded = DataType::Dictionary(Box::new(DataType::Int32), Box::new(DataType::Utf8));
    let mut columns = Vec::with_capacity(batch.num_columns());
    for (field, column) in batch.schema_ref().fields().iter().zip(batch.columns()) {
        let column = match column.data_type() {
            DataType::Utf8 => cast(column, &coded)?,
            _ => Arc::clone(column),
        };
        columns.push((field.name(), column, true));
    }
    RecordBatch::try_from_iter_with_nullable(columns)
}

/// The shard of the row at `start`, and where its rows end in the batch.
fn same_shard(batch: &RecordBatch, start: usize) -> Result<(ShardId, usize)> {
    let nobody = || {
        Error::new(
            ErrorKind::Internal,
            "the SQL of a tag returned a row without a valid oneid",
        )
    };
    let oneids = batch.column_by_name("oneid").ok_or_else(nobody)?;
    let oneids = oneids.as_primitive_opt::<Int64Type>().ok_or_else(nobody)?;
    let is_there = oneids.is_valid(start);
    let first = OneId::from_i64(oneids.value(start)).filter(|_| is_there);
    let shard = first.ok_or_else(nobody)?.shard();
    let last = OneId::new(shard, u32::MAX).get();
    let values = &oneids.values()[start..];
    // Nulls sort last. They are left out here, and fail the call that starts at the first of them.
    let there = oneids.len() - oneids.null_count() - start;
    Ok((
        shard,
        start + values[..there].partition_point(|oneid| *oneid <= last),
    ))
}

#[cfg(test)]
mod tests {
    use std::{ops::Range, time::Duration};

    use arrow::array::{ArrayRef, Int64Array};
    use futures::{StreamExt, stream};
    use tagma_sql::{Stop, from_ipc};
    use tagma_store::decode_single;

    use super::*;

    fn oneids(shard: ShardId, ordinals: Range<u32>) -> Vec<i64> {
        Vec::from_iter(
            OneId::new(shard, ordinals.start).get()..OneId::new(shard, ordinals.end).get(),
        )
    }

    /// Rows of 16 bytes.
    fn batch(oneids: Vec<i64>) -> RecordBatch {
        let column: ArrayRef = Arc::new(Int64Array::from(oneids));
        let columns = [("oneid", Arc::clone(&column)), ("value", column)];
        RecordBatch::try_from_iter(columns).expect("a batch")
    }

    /// Writes `batches`, and returns the OneIDs of each shard's objects in the order of reading.
    async fn stored(batches: Vec<RecordBatch>) -> BTreeMap<ShardId, Vec<Vec<i64>>> {
        let directory = tempfile::tempdir().expect("a directory");
        let store = Store::open_local(directory.path()).expect("a store");
        let answer = Answer {
            schema: batches[0].schema(),
            rows: stream::iter(batches).map(Ok).boxed(),
            warnings: Vec::new(),
            stop: Stop::after(Duration::MAX),
        };
        let mut written = Vec::new();
        let writer = RowWriter::new(&store, JobId(1), TagKind::Int, &mut written);
        writer.write(answer).await.expect("written");
        let mut objects: BTreeMap<ShardId, Vec<Vec<i64>>> = BTreeMap::new();
        for (shard, key) in written {
            let object = store.read(&key).await.expect("stored");
            let (_, bytes) = decode_single(ObjectKind::TagRows, object, &key).expect("intact");
            let rows = from_ipc(bytes).expect("rows");
            let found = rows["oneid"].as_primitive::<Int64Type>().values().to_vec();
            objects.entry(shard).or_default().push(found);
        }
        objects
    }

    #[tokio::test]
    async fn alternating_batches_of_many_shards_make_one_object_for_each() {
        let shards = Vec::from_iter(ShardId::all(CONCURRENT_OBJECTS as u16 + 2));
        // The first batch has rows of all shards, as those that the coordinator has sorted.
        let first = shards.iter().flat_map(|shard| oneids(*shard, 0..2));
        let mut batches = vec![batch(first.collect()), batch(Vec::new())];
        for ordinals in [2..3, 3..7] {
            for shard in shards.iter().rev() {
                batches.push(batch(oneids(*shard, ordinals.clone())));
            }
        }
        let expected = shards
            .iter()
            .map(|shard| (*shard, vec![oneids(*shard, 0..7)]));
        assert_eq!(stored(batches).await, expected.collect::<BTreeMap<_, _>>());
    }

    #[tokio::test]
    async fn the_rows_of_a_shard_keep_their_order_across_objects() {
        // Four batches fill the buffer, though no shard has that many.
        let rows = (OBJECT_BYTES / 4 / 16) as u32;
        let shards = Vec::from_iter(ShardId::all(2));
        let mut batches = Vec::new();
        for round in 0..3 {
            for shard in shards.iter().rev() {
                batches.push(batch(oneids(*shard, round * rows..(round + 1) * rows)));
            }
        }
        let objects = stored(batches).await;
        for shard in shards {
            assert_eq!(objects[&shard].len(), 2);
            let is_complete = objects[&shard].concat() == oneids(shard, 0..3 * rows);
            assert!(is_complete, "{shard:?} lacks rows or has them out of order");
        }
    }
}
