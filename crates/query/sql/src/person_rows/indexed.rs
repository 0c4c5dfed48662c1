//! The runs of a source that are read through their timeline index instead of being scanned.
//!
//! The index has every stored row of a section, so it is used only for a run whose rows are all
//! visible and that overlaps no undone load. It selects rows by event and time; other columns come
//! from Parquet, by row number.

use std::ops;
use std::sync::{Arc, OnceLock};

use arrow::array::{ArrayRef, Int64Array, NullArray, RecordBatch, new_null_array};
use datafusion::execution::memory_pool::MemoryReservation;
use futures::future::try_join_all;
use tagma_core::schema::{ColumnType, Name};
use tagma_core::segment::RowQuery;
use tagma_engine::timeline::{Block, RowFilter};

use super::batch::{RowBatch, declared};
use super::error::Error;
use super::filter::certain;
use super::index_plan::IndexPlan;
use super::reader::Range;
use super::results::ChunkAnswers;
use super::tally::Tally;
use crate::arrow_types::{SEQ, column_data_type};
use crate::columns::numbers;
use crate::run::{
    BlockReader, ColumnCursor, EventCode, RunMeta, SectionMeta, StoredBlock, TimelineReader,
};
use crate::tables::TableAt;

/// Rows after which other tasks get a turn, and the query can be cancelled.
const YIELD_ROWS: usize = 32_768;

/// A section from which some query selects rows.
pub(super) struct IndexedSection {
    pub(super) timeline: TimelineReader,
    /// By query of the plan.
    pub(super) filters: Vec<Option<RowFilter>>,
    pub(super) columns: ColumnCursor,
}

/// The indexed sections of a source.
pub(super) struct SourceIndex<'p> {
    plan: IndexPlan<'p>,
    /// By their earliest time, so that a person's rows are collected almost in order.
    pub(super) sections: Vec<IndexedSection>,
    /// The current chunk's blocks that a sequence or funnel needs, with their section's number.
    pub(super) blocks: Vec<(usize, StoredBlock)>,
    /// For the filters and those blocks.
    memory: MemoryReservation,
    selected: Vec<u32>,
}

impl<'p> SourceIndex<'p> {
    /// Opens the indexes of the runs of `at` that can use them, for the chunks in `oneids`, and
    /// removes those runs from `at`.
    pub(super) async fn open(
        mut plan: IndexPlan<'p>,
        reader: &BlockReader,
        at: &mut TableAt,
        oneids: ops::Range<i64>,
        memory: MemoryReservation,
    ) -> Result<Self, Error> {
        let runs = std::mem::take(&mut at.runs).into_iter();
        let (indexed, scanned): (Vec<_>, Vec<_>) = runs.partition(|run| is_usable(at, run));
        at.runs = scanned;
        if !indexed.is_empty() {
            at.history = None;
        }
        let mut wanted = Vec::new();
        for run in &indexed {
            for (number, meta) in run.sections.iter().enumerate() {
                let has_people = meta.oneid.min < oneids.end && meta.oneid.max >= oneids.start;
                if has_people && may_select(&mut plan, meta)? {
                    wanted.push((meta.time, Arc::clone(run), number));
                }
            }
        }
        wanted.sort_by_key(|(times, ..)| times.map(|times| times.min));
        let mut opening = Vec::with_capacity(wanted.len());
        for (_, run, number) in &wanted {
            let (reader, run) = (reader.clone(), Arc::clone(run));
            opening.push(TimelineReader::open(reader, run, *number, oneids.clone()));
        }
        let timelines = try_join_all(opening).await?;
        let mut sections = Vec::new();
        for (timeline, (times, ..)) in timelines.into_iter().zip(wanted) {
            let filters = plan.filters(timeline.codes(), times)?;
            let used = filters.iter().flatten().count();
            if used > 0 {
                memory.try_grow(used * timeline.codes().len() * size_of::<u64>())?;
                sections.push(IndexedSection {
                    columns: timeline.columns(stored_names(&plan)),
                    timeline,
                    filters,
                });
            }
        }
        Ok(Self {
            plan,
            sections,
            blocks: Vec::new(),
            memory,
            selected: Vec::new(),
        })
    }

    /// How many rows satisfy a condition of the plan's query number `query`, at any time.
    pub(super) fn rows_with(&self, query: usize, condition: u64) -> u64 {
        let mut rows = 0;
        for section in &self.sections {
            let bits = section.filters[query].iter().flat_map(|own| &own.by_code);
            let codes = bits.zip(section.timeline.codes());
            let matching = codes.filter(|(bits, _)| *bits & condition != 0);
            rows += matching.map(|(_, code)| code.rows).sum::<u64>();
        }
        rows
    }

    /// Reads the blocks of a chunk. `aggregates` are the first queries of the plan, with their
    /// numbers in `answers`, whose bytes `memory` holds. For the others, the blocks are kept.
    pub(super) async fn read(
        &mut self,
        range: Range,
        aggregates: &[(usize, &RowQuery)],
        answers: &mut ChunkAnswers<'_>,
        memory: &MemoryReservation,
    ) -> Result<(), Error> {
        let kept: usize = self.blocks.drain(..).map(|(_, block)| block.bytes()).sum();
        self.memory.shrink(kept);
        let (start, mut rows) = (range.oneids().start, 0);
        for number in 0..self.sections.len() {
            while let Some(stored) = self.sections[number].timeline.next_block(start).await? {
                self.aggregate(number, &stored, range, aggregates, answers, memory)
                    .await?;
                rows += stored.rows.len();
                let ordered = &self.sections[number].filters[aggregates.len()..];
                if ordered.iter().any(Option::is_some) {
                    self.memory.try_grow(stored.bytes())?;
                    self.blocks.push((number, stored));
                }
                if rows >= YIELD_ROWS {
                    rows = 0;
                    tokio::task::yield_now().await;
                }
            }
        }
        Ok(())
    }

    async fn aggregate(
        &mut self,
        section: usize,
        stored: &StoredBlock,
        range: Range,
        aggregates: &[(usize, &RowQuery)],
        answers: &mut ChunkAnswers<'_>,
        memory: &MemoryReservation,
    ) -> Result<(), Error> {
        let (section, block) = (&mut self.sections[section], stored.block());
        let mut decoded = None;
        for (slot, (number, query)) in aggregates.iter().enumerate() {
            let Some(filter) = &section.filters[slot] else {
                continue;
            };
            filter.select(&block, block.rows_of(0..range.people), &mut self.selected);
            if self.selected.is_empty() {
                continue;
            }
            let answer = &mut answers.answers[*number];
            let rest = &self.plan.queries[slot].tests.rest;
            if let Tally::Exists(found) = &mut answer.tally
                && rest.is_empty()
                && query.checks.is_empty()
            {
                block.add_people(&self.selected, found);
                continue;
            }
            let (batch, places) = match &mut decoded {
                Some(decoded) => decoded,
                empty => {
                    let columns = match self.plan.columns.is_empty() && !self.plan.needs_order {
                        true => None,
                        false => Some(section.columns.read(stored.rows.clone()).await?),
                    };
                    empty.insert(decode(&self.plan, &block, range, columns.as_ref())?)
                }
            };
            if !rest.is_empty() {
                intersect(&mut self.selected, certain(batch, rest)?);
            }
            answer.add(query, batch, &mut self.selected, places, memory)?;
            block.add_people(&self.selected, &mut answers.met);
        }
        Ok(())
    }
}

/// Keeps the rows that are also in `others`. Both ascend.
fn intersect(rows: &mut Vec<u32>, others: Vec<u32>) {
    let mut others = others.into_iter().peekable();
    rows.retain(|row| {
        while others.next_if(|other| other < row).is_some() {}
        others.peek() == Some(row)
    });
}

fn is_usable(at: &TableAt, run: &RunMeta) -> bool {
    run.sections.iter().all(|section| {
        section.timeline.is_some()
            // Only a scan applies the filter.
            && at.schema.outcome_filter.is_none()
            && at.shows_all(section)
            && !at.retracted.overlaps(section.seq.min, section.seq.max)
    })
}

/// Whether a query may select rows of a section, by what the manifest says about it.
fn may_select(plan: &mut IndexPlan<'_>, section: &SectionMeta) -> Result<bool, Error> {
    if section.event.is_none() {
        return Ok(true);
    }
    let code = EventCode {
        event: section.event.clone(),
        has_time: true,
        rows: section.rows,
    };
    let filters = plan.filters(&[code], section.time)?;
    Ok(filters.iter().any(Option::is_some))
}

/// The Parquet columns that aggregates read.
fn stored_names(plan: &IndexPlan<'_>) -> Vec<String> {
    let columns = plan.columns.iter();
    let columns = columns.map(|place| plan.source.columns[*place].name.as_str());
    let time = plan.source.table.time.iter().map(Name::as_str);
    let order = time.chain([SEQ]).filter(|_| plan.needs_order);
    columns.chain(order).map(str::to_owned).collect()
}

/// The rows of a block and the places of their people. Columns that are not needed are
/// placeholders.
fn decode(
    plan: &IndexPlan<'_>,
    block: &Block<'_>,
    range: Range,
    stored: Option<&RecordBatch>,
) -> Result<(RowBatch, Vec<u32>), Error> {
    let (places, start) = (block.positions(), range.oneids().start);
    let oneids = Vec::from_iter(places.iter().map(|place| start | i64::from(*place)));
    let oneids = Int64Array::from(oneids);
    let unread: ArrayRef = Arc::new(NullArray::new(places.len()));
    let mut batch = RowBatch {
        seqs: oneids.clone(),
        oneids,
        time: None,
        columns: vec![unread; plan.source.columns.len()],
        uniform: OnceLock::new(),
    };
    let Some(stored) = stored else {
        return Ok((batch, places));
    };
    let table = &plan.source.table;
    let read = |name: &Name, column_type| match stored.column_by_name(name.as_str()) {
        Some(_) => declared(table, stored, name),
        None => Ok(new_null_array(&column_data_type(column_type), places.len())),
    };
    for place in &plan.columns {
        let column = &plan.source.columns[*place];
        batch.columns[*place] = read(&column.name, column.column_type)?;
    }
    if plan.needs_order {
        let time = table.time.as_ref();
        let time = time.map(|time| read(time, ColumnType::Timestamp));
        batch.time = time.transpose()?;
        batch.seqs = numbers(stored, SEQ)?.clone();
    }
    Ok((batch, places))
}
