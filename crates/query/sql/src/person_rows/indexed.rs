//! The runs of a source that are read through their timeline index instead of being scanned.
//!
//! The index has every stored row of a section, so it is used only for a run whose rows are all
//! visible and that overlaps no undone load. It selects rows by event and time; other columns come
//! from Parquet, by row number.

use std::ops;
use std::sync::Arc;

use datafusion::execution::memory_pool::MemoryReservation;
use futures::future::try_join_all;
use tagma_blocks::{Frame, Numbers};
use tagma_core::schema::Name;
use tagma_core::segment::{Node, RowPlan};
use tagma_engine::chunk::CHUNK_ORDINALS;
use tagma_engine::timeline::RowFilter;

use super::aggregation::Aggregation;
use super::formula::Condition;
use super::index_plan::IndexPlan;
use super::reader::Range;
use super::results::ChunkAnswers;
use super::row_exprs::RowExprs;
use super::tally::Tally;
use crate::arrow_types::SEQ;
use crate::run::{
    BlockReader, ColumnCursor, EventCode, RunMeta, SectionMeta, StoredBlock, TimelineReader,
};
use crate::tables::{Error, TableAt};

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

/// An `EXISTS` or an aggregate, for the rows that the index selects.
pub(super) struct IndexedQuery {
    /// What the index cannot decide.
    rest: Condition,
    aggregation: Aggregation,
}

impl IndexedQuery {
    /// Query number `own` of the plan, of whose tests the index leaves `rest`.
    pub(super) fn new(
        plan: &RowPlan,
        own: usize,
        rest: &[Node],
        exprs: &mut RowExprs,
    ) -> Result<Self, Error> {
        Ok(Self {
            rest: exprs.condition(rest, &plan.queries[own].checks)?,
            aggregation: Aggregation::new(plan, own, exprs)?,
        })
    }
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

    /// Reads the blocks of a chunk. `aggregates` are the first queries of the plan, over the frames
    /// of `exprs`. For the others, the blocks are kept.
    pub(super) async fn read(
        &mut self,
        range: Range,
        exprs: &RowExprs,
        aggregates: &[IndexedQuery],
        answers: &mut ChunkAnswers<'_>,
    ) -> Result<(), Error> {
        let kept: usize = self.blocks.drain(..).map(|(_, block)| block.bytes()).sum();
        self.memory.shrink(kept);
        let start = range.start;
        let mut rows = 0;
        for number in 0..self.sections.len() {
            while let Some(stored) = self.sections[number].timeline.next_block(start).await? {
                self.aggregate(number, &stored, range, exprs, aggregates, answers)
                    .await?;
                answers.count_keys(false)?;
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
        exprs: &RowExprs,
        aggregates: &[IndexedQuery],
        answers: &mut ChunkAnswers<'_>,
    ) -> Result<(), Error> {
        let section = &mut self.sections[section];
        let block = stored.block();
        // Its people are places.
        let mut decoded: Option<Frame> = None;
        for (query, filter) in aggregates.iter().zip(&section.filters) {
            let Some(filter) = filter else { continue };
            filter.select(&block, block.rows_of(0..range.people), &mut self.selected);
            if self.selected.is_empty() {
                continue;
            }
            let answer = &mut answers.answers[query.aggregation.number];
            if let Tally::Exists(found) = &mut answer.tally
                && query.rest.tests.is_empty()
                && query.rest.checks.is_empty()
            {
                block.add_people(&self.selected, found);
                continue;
            }
            let mut rows = match &decoded {
                Some(frame) => frame.clone(),
                None => {
                    let mut columns = None;
                    if !self.plan.columns.is_empty() || self.plan.needs_order {
                        columns = Some(section.columns.read(stored.rows.clone()).await?);
                    }
                    let places = Numbers::of_codes(block.positions(), CHUNK_ORDINALS as usize);
                    decoded
                        .insert(exprs.frame(places, columns.as_ref())?)
                        .clone()
                }
            };
            if self.selected.len() < rows.rows() {
                rows = rows.selected(self.selected.clone());
            }
            let mut fail = |place: i64, error| answer.fail(place as u32, error);
            let rows = query.rest.filter(&rows, &mut fail)?;
            let aggregation = std::slice::from_ref(&query.aggregation);
            answers.aggregate(aggregation, &rows, &rows.people()?.distances(0))?;
        }
        Ok(())
    }
}

fn is_usable(at: &TableAt, run: &RunMeta) -> bool {
    run.sections.iter().all(|section| {
        section.timeline.is_some()
            // Only a scan applies these filters.
            && at.schema.outcome_filter.is_none()
 && !at.has_later_rows(section)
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
