//! Runs a [`TagAggregate`] over one shard, on all SQL threads.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, Decimal128Array, Int64Array, RecordBatch};
use arrow::datatypes::DECIMAL128_MAX_PRECISION;
use datafusion::common::Result;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::time::Zone;
use tagma_engine::eval::{Sections, ShardView};
use tagma_engine::group::{GroupTable, Grouping, Measure, Summary};
use tokio::runtime::Handle;
use tokio_util::task::AbortOnDropHandle;

use super::aggregate::{Function, Output, TagAggregate};
use crate::global::{Error, PartRows};
use crate::session::{BrokenOff, ShardAt, SqlRuntime, Stop};
use crate::tables::{PeopleError, raw_array};

/// Chunks between two checks for cancellation.
pub(super) const CHUNKS_PER_STEP: u32 = 8;

/// Chunks that are worth a task and a table of their own.
const CHUNKS_PER_TASK_MIN: u32 = 2;

/// Maximum size of one table. Beyond it, DataFusion's hash aggregation is used, which can spill.
const TABLE_BYTES_MAX: usize = 16 << 20;

const BATCH_ROWS: usize = 8_192;

/// An aggregate with the data of one shard.
struct Execution {
    aggregate: TagAggregate,
    sections: Sections,
    /// The slot of each measure, ascending.
    measured: Vec<usize>,
    grouping: Arc<Grouping>,
    view: ShardView,
    zone: Zone,
    stop: Stop,
    _memory: MemoryReservation,
}

impl TagAggregate {
    /// The rows over `shard`, in the order in which their groups first appear. Returns `None` if
    /// the keys have too many combinations in this shard or too little memory is free.
    pub(in crate::global) fn rows(
        self,
        runtime: &SqlRuntime,
        shard: &ShardAt,
        zone: Zone,
        stop: &Stop,
    ) -> Result<Option<PartRows>> {
        let Some(people) = shard.people.engine() else {
            return Ok(None);
        };
        let sections = people.sections(&self.tags)?;
        let (measured, measures) = self.measures(&sections);
        let keys = self.keys.iter().map(|slot| sections[*slot].clone());
        let grouping = Grouping::new(keys.collect(), measures);
        let Some(grouping) = grouping.filter(|own| own.table_bytes() <= TABLE_BYTES_MAX) else {
            return Ok(None);
        };
        let view = people.view(shard.shard, &self.tags, &self.filter)?;
        let ranges = task_ranges(view.chunks());
        let memory = MemoryConsumer::new("TagAggregate").register(runtime.memory_pool());
        if memory
            .try_grow(grouping.table_bytes() * ranges.len())
            .is_err()
        {
            return Ok(None);
        }
        let execution = Arc::new(Execution {
            aggregate: self,
            sections,
            measured,
            grouping: Arc::new(grouping),
            view,
            zone,
            stop: stop.clone(),
            _memory: memory,
        });
        let rows = stream::once(execution.run(ranges)).try_flatten();
        Ok(Some(rows.boxed()))
    }

    /// One measure for each tag that is aggregated, and their slots.
    fn measures(&self, sections: &Sections) -> (Vec<usize>, Vec<Measure>) {
        let mut measures = BTreeMap::new();
        for output in &self.outputs {
            if let Output::Tag(function, slot) = *output {
                let measure = measures.entry(slot).or_insert_with(|| Measure {
                    section: sections[slot].clone(),
                    needs_sum: false,
                    needs_extremes: false,
                });
                measure.needs_sum |= function == Function::Sum;
                measure.needs_extremes |= matches!(function, Function::Min | Function::Max);
            }
        }
        measures.into_iter().unzip()
    }
}

/// Consecutive ranges that cover `chunks`: at least one, and at most one for each thread.
fn task_ranges(chunks: u32) -> Vec<Range<u32>> {
    let threads = u32::try_from(Handle::current().metrics().num_workers()).unwrap_or(1);
    let tasks = (chunks / CHUNKS_PER_TASK_MIN).min(threads).max(1);
    let start = |task: u32| chunks * task / tasks;
    (0..tasks)
        .map(|task| start(task)..start(task + 1))
        .collect()
}

impl Execution {
    async fn run(self: Arc<Self>, ranges: Vec<Range<u32>>) -> Result<PartRows, Error> {
        let mut tasks = Vec::with_capacity(ranges.len());
        for chunks in ranges {
            let scan = Arc::clone(&self).scan(chunks);
            tasks.push(AbortOnDropHandle::new(tokio::spawn(scan)));
        }
        let tables = try_join_all(tasks).await.map_err(|_| BrokenOff)?;
        let tables = tables.into_iter().collect::<Result<Vec<GroupTable>>>();
        let mut tables = tables.map_err(Error::running)?.into_iter();
        let mut table = tables.next().ok_or(BrokenOff)?;
        tables.for_each(|later| table.merge(&later));
        // Without keys there is one row, even for no people.
        let cells = if self.aggregate.keys.is_empty() {
            vec![0]
        } else {
            table.occupied().to_vec()
        };
        let batches = (0..cells.len()).step_by(BATCH_ROWS).map(move |first| {
            let cells = &cells[first..cells.len().min(first + BATCH_ROWS)];
            self.batch(&table, cells).map_err(Error::running)
        });
        Ok(stream::iter(batches).boxed())
    }

    async fn scan(self: Arc<Self>, chunks: Range<u32>) -> Result<GroupTable> {
        let mut table = GroupTable::new(Arc::clone(&self.grouping));
        for first in chunks.clone().step_by(CHUNKS_PER_STEP as usize) {
            if first > chunks.start {
                tokio::task::yield_now().await;
            }
            self.stop.check()?;
            let step = first..chunks.end.min(first + CHUNKS_PER_STEP);
            table.add(&self.view, step).map_err(PeopleError::from)?;
        }
        Ok(table)
    }

    fn batch(&self, table: &GroupTable, cells: &[u32]) -> Result<RecordBatch> {
        self.stop.check()?;
        let mut columns = Vec::new();
        for (key, slot) in self.aggregate.keys.iter().enumerate() {
            let raws = cells.iter().map(|cell| table.key(key, *cell));
            columns.push(self.values(*slot, raws.collect())?);
        }
        for output in &self.aggregate.outputs {
            columns.push(match *output {
                Output::People => counts(cells.iter().map(|cell| table.people(*cell))),
                Output::Tag(function, slot) => {
                    let measure = self.measured.partition_point(|other| *other < slot);
                    let summaries = cells.iter().map(|cell| table.summary(measure, *cell));
                    self.aggregated(function, slot, summaries)?
                }
            });
        }
        let named = columns.into_iter().enumerate();
        let named = named.map(|(number, column)| (format!("column_{number}"), column, true));
        Ok(RecordBatch::try_from_iter_with_nullable(named)?)
    }

    fn aggregated<'a>(
        &self,
        function: Function,
        slot: usize,
        summaries: impl Iterator<Item = &'a Summary>,
    ) -> Result<ArrayRef> {
        let present = summaries.map(|summary| (summary.count > 0).then_some(summary));
        match function {
            Function::Count => Ok(counts(present.map(|own| own.map_or(0, |own| own.count)))),
            Function::Min => self.values(slot, present.map(|own| Some(own?.min)).collect()),
            Function::Max => self.values(slot, present.map(|own| Some(own?.max)).collect()),
            Function::Sum => {
                let scale = self.aggregate.tags[slot].kind.value_type().scale();
                let sums: Decimal128Array = present.map(|own| Some(own?.sum)).collect();
                let sums =
                    sums.with_precision_and_scale(DECIMAL128_MAX_PRECISION, scale.cast_signed());
                Ok(Arc::new(sums?))
            }
        }
    }

    /// Raw values in the column type of the tag in `slot`.
    fn values(&self, slot: usize, raws: Int64Array) -> Result<ArrayRef> {
        let (kind, section) = (self.aggregate.tags[slot].kind, &self.sections[slot]);
        Ok(raw_array(kind, section.as_deref(), raws, self.zone.name())?)
    }
}

fn counts(counts: impl Iterator<Item = u32>) -> ArrayRef {
    Arc::new(Int64Array::from_iter_values(counts.map(i64::from)))
}
