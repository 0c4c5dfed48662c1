//! Cuts the partitions of an operator's input into windows of consecutive OneIDs.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{AsArray, RecordBatch};
use arrow::datatypes::{Int64Type, SchemaRef};
use datafusion::common::Result;
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use futures::stream::Fuse;
use futures::{StreamExt, TryStreamExt};

use super::person_order::{Plan, partition_count};
use crate::tables::WindowSize;

/// The input, one window at a time. Each partition, such as a branch of a union, is ordered by
/// window.
pub(super) struct WindowedInput {
    partitions: Vec<Partition>,
    /// The schema of all batches, if the partitions have their own.
    common: Option<SchemaRef>,
    key: usize,
    pub(super) size: WindowSize,
    /// The OneIDs of the current window.
    current: Range<i64>,
}

struct Partition {
    batches: Fuse<SendableRecordBatchStream>,
    /// Rows that have not been returned, at least one.
    unread: Option<RecordBatch>,
}

impl WindowedInput {
    /// Executes `input`, whose column `key` is `oneid`.
    pub(super) fn new(
        input: &Plan,
        key: usize,
        size: WindowSize,
        context: &Arc<TaskContext>,
    ) -> Result<Self> {
        let mut partitions = Vec::new();
        for partition in 0..partition_count(input) {
            partitions.push(Partition {
                batches: input.execute(partition, Arc::clone(context))?.fuse(),
                unread: None,
            });
        }
        Ok(Self {
            common: (partitions.len() > 1).then(|| input.schema()),
            partitions,
            key,
            size,
            current: 0..0,
        })
    }

    /// Moves to the next window that has rows, and returns its first OneID.
    pub(super) async fn next_window(&mut self) -> Result<Option<i64>> {
        for partition in &mut self.partitions {
            partition.fill().await?;
        }
        let unread = self.partitions.iter().filter_map(|own| own.unread.as_ref());
        let Some(first) = unread.map(|batch| self.oneids(batch)[0]).min() else {
            return Ok(None);
        };
        self.current = self.size.around(first);
        Ok(Some(self.current.start))
    }

    /// More rows of the current window, at least one.
    pub(super) async fn next_rows(&mut self) -> Result<Option<RecordBatch>> {
        let key = self.key;
        let end = self.current.end;
        for partition in &mut self.partitions {
            partition.fill().await?;
            let Some(batch) = partition.take_before(key, end) else {
                continue;
            };
            return Ok(Some(match &self.common {
                Some(schema) => RecordBatch::try_new(Arc::clone(schema), batch.columns().to_vec())?,
                None => batch,
            }));
        }
        Ok(None)
    }

    pub(super) fn oneids<'b>(&self, batch: &'b RecordBatch) -> &'b [i64] {
        batch.column(self.key).as_primitive::<Int64Type>().values()
    }
}

impl Partition {
    async fn fill(&mut self) -> Result<()> {
        while self.unread.is_none()
            && let Some(batch) = self.batches.try_next().await?
        {
            self.unread = Some(batch).filter(|batch| batch.num_rows() > 0);
        }
        Ok(())
    }

    /// The unread rows whose OneID, in column `key`, is below `end`, if there are any.
    fn take_before(&mut self, key: usize, end: i64) -> Option<RecordBatch> {
        let batch = self.unread.take()?;
        let oneids = batch.column(key).as_primitive::<Int64Type>().values();
        let within = oneids.partition_point(|oneid| *oneid < end);
        if within == oneids.len() {
            return Some(batch);
        }
        self.unread = Some(batch.slice(within, oneids.len() - within));
        (within > 0).then(|| batch.slice(0, within))
    }
}
