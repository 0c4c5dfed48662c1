//! Finds out whether a query's input is small, by reading the start of it.
//!
//! There are no statistics for the result of a part. A small input is kept, so it is computed once.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use arrow::array::RecordBatch;
use futures::{StreamExt, TryStreamExt, stream};

use crate::global::split::Part;
use crate::global::{Gather, GatherError, GatheredRows, PartRef};
use crate::tables::slice_bytes;

/// An input of this size is large, however few rows it has.
const BYTES_MAX: usize = 16 * 1024 * 1024;

/// A [`Gather`] for one plan that serves prefetched parts from memory.
#[derive(Debug)]
pub(in crate::global) struct Prefetch {
    shards: Arc<dyn Gather>,
    parts: OnceLock<BTreeMap<u32, Vec<RecordBatch>>>,
}

impl Prefetch {
    pub(in crate::global) fn new(shards: Arc<dyn Gather>) -> Self {
        let parts = OnceLock::new();
        Self { shards, parts }
    }

    /// Whether `parts` together have fewer than `limit` rows.
    pub(in crate::global) async fn is_small(
        &self,
        parts: &[Part],
        limit: usize,
    ) -> Result<bool, GatherError> {
        let (mut rows, mut bytes) = (0, 0);
        let mut fetched = BTreeMap::new();
        for part in parts {
            let mut batches = Vec::new();
            let mut input = self.shards.rows(part.name.clone());
            while let Some(batch) = input.try_next().await? {
                rows += batch.num_rows();
                bytes += slice_bytes(&batch);
                if rows >= limit || bytes >= BYTES_MAX {
                    return Ok(false);
                }
                batches.push(batch);
            }
            fetched.insert(part.name.number, batches);
        }
        self.parts.get_or_init(|| fetched);
        Ok(true)
    }
}

impl Gather for Prefetch {
    fn rows(&self, part: PartRef) -> GatheredRows {
        match self.parts.get().and_then(|parts| parts.get(&part.number)) {
            Some(batches) => stream::iter(batches.clone()).map(Ok).boxed(),
            None => self.shards.rows(part),
        }
    }

    fn rows_by_shard(&self, part: PartRef) -> Vec<GatheredRows> {
        match self.parts.get() {
            Some(_) => vec![self.rows(part)],
            None => self.shards.rows_by_shard(part),
        }
    }
}
