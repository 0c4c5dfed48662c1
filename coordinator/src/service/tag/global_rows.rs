//! Values of a tag that took everybody, on their way to the shards: objects in the store, so that a
//! shard that moves meanwhile reads them at its new owner.

use arrow::{
    array::{Array, AsArray, RecordBatch},
    compute::concat_batches,
    datatypes::Int64Type,
    error::ArrowError,
};
use futures::TryStreamExt;
use tagma_core::{ErrorKind, OneId, ShardId, catalog::JobId};
use tagma_sql::{global::Answer, to_ipc};
use tagma_store::{Nonce, ObjectKind, Store, encode_single};

use crate::{
    error::{Error, Result},
    service::read::global_sql::failed,
};

/// Bytes of rows at which an object is written.
const OBJECT_BYTES: usize = 16 * 1024 * 1024;

/// Writes the rows of one tag, which come in the order of OneIDs.
pub(super) struct RowWriter<'a> {
    store: &'a Store,
    job: JobId,
    shard: Option<ShardId>,
    held: Vec<RecordBatch>,
    bytes: usize,
    /// What has been written.
    written: &'a mut Vec<(ShardId, String)>,
}

impl<'a> RowWriter<'a> {
    /// Notes in `written` each object as soon as it may be there.
    pub(super) fn new(
        store: &'a Store,
        job: JobId,
        written: &'a mut Vec<(ShardId, String)>,
    ) -> Self {
        Self {
            store,
            job,
            shard: None,
            held: Vec::new(),
            bytes: 0,
            written,
        }
    }

    /// Takes all rows of an answer.
    ///
    /// # Errors
    /// Those of the answer and of the store; Internal for a row of nobody.
    pub(super) async fn write(mut self, mut answer: Answer) -> Result<()> {
        while let Some(batch) = answer.rows.try_next().await.map_err(failed)? {
            let mut start = 0;
            while start < batch.num_rows() {
                let (shard, end) = same_shard(&batch, start)?;
                if self.shard != Some(shard) || self.bytes >= OBJECT_BYTES {
                    self.put().await?;
                }
                let rows = batch.slice(start, end - start);
                self.shard = Some(shard);
                self.bytes += rows.get_array_memory_size() / batch.num_rows() * (end - start);
                self.held.push(rows);
                start = end;
            }
        }
        self.put().await
    }

    async fn put(&mut self) -> Result<()> {
        self.bytes = 0;
        let held = std::mem::take(&mut self.held);
        let (Some(shard), Some(first)) = (self.shard, held.first()) else {
            return Ok(());
        };
        let internal = |error: ArrowError| Error::wrap(ErrorKind::Internal, &error);
        let rows = concat_batches(&first.schema(), &held).map_err(internal)?;
        let nonce = Nonce::random();
        let bytes = to_ipc(&rows).map_err(internal)?;
        let object = encode_single(ObjectKind::TagRows, nonce, &bytes);
        let key = format!("tag/{:020}/rows-{nonce}", self.job.0);
        self.written.push((shard, key.clone()));
        self.store.create(&key, object, nonce).await?;
        Ok(())
    }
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
    // Nulls come last, and are looked at when it is their turn.
    let there = oneids.len() - oneids.null_count() - start;
    Ok((
        shard,
        start + values[..there].partition_point(|oneid| *oneid <= last),
    ))
}
