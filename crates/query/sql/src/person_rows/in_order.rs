//! The rows of people in order of time and arrival: where sequences and funnels are looked for.
//!
//! Scanned rows are noted as they come, with the conditions that they satisfy as bits. When those
//! of a whole chunk are in, [`TimelineSearch`] searches them together with the chunk's blocks of
//! the timeline index. The index has no arrival, which is read only for rows whose times are equal.

use std::collections::BTreeMap;

use arrow::array::{Array, AsArray, TimestampMicrosecondArray};
use arrow::datatypes::{Date32Type, TimestampMicrosecondType};
use datafusion::execution::memory_pool::MemoryReservation;
use tagma_core::segment::scalar::EvalError;
use tagma_core::segment::{
    FunnelSearch, RowCondition, RowFigure, RowPlan, RowQuery, SequenceSearch,
};
use tagma_core::time::{Zone, local_midnight, print_date};
use tagma_engine::eval::RowLeaves;
use tagma_engine::timeline::{IndexedRows, Matcher, TiedRow, TimelineSearch, Workspace};

use super::batch::RowBatch;
use super::conditions::uncertain;
use super::error::Error;
use super::filter::BatchFilter;
use super::indexed::SourceIndex;
use super::merged_timeline::{LineColumns, MergedTimeline};
use super::occurrences::Occurrences;
use super::results::ChunkAnswers;
use super::tally::Tally;
use crate::arrow_types::SEQ;
use crate::columns::numbers;
use crate::run::{ColumnCursor, StoredBlock};

/// A question about the order of rows, with the rows that are noted for it.
pub(super) struct InOrder<'p> {
    /// Of the query in the plan that gets the answers.
    number: usize,
    /// Its position among the queries of its result, if their rows must be joined or merged first.
    part: Option<usize>,
    /// The noted rows by occurrence, if they cannot be searched as they are stored.
    merged: Option<MergedTimeline>,
    occurrences: Occurrences,
    sees_others: bool,
    pub(super) query: &'p RowQuery,
    search: TimelineSearch,
    /// The bits of the conditions that every row satisfies.
    always: u64,
    /// The other distinct conditions, each with its bits.
    conditions: Vec<(u64, &'p RowCondition)>,
    /// Of the rows of a batch.
    satisfied: Vec<u64>,
    /// Its place among the queries of the source's index.
    slot: usize,
    /// Readers of `_seq`, by number of the indexed section.
    arrivals: BTreeMap<usize, ColumnCursor>,
}

/// The buffers that all searches over a source share, and their reservation.
pub(super) struct SearchMemory {
    pub(super) space: Workspace,
    pub(super) reserved: MemoryReservation,
}

/// The conditions of a sequence or funnel, each with its bit, and whether rows matter that satisfy
/// none of them. `None` for other queries.
pub(super) fn ordered_conditions(figure: &RowFigure) -> Option<(Vec<(u64, &RowCondition)>, bool)> {
    let bits = (0..).map(|bit| 1_u64 << bit);
    match figure {
        RowFigure::Sequence(_, conditions) => Some((bits.zip(conditions).collect(), false)),
        RowFigure::FunnelStep {
            rule,
            steps,
            exclusion,
        } => {
            let excluded = exclusion.iter().map(|one| (FunnelSearch::EXCLUDED, one));
            let conditions = bits.zip(steps).chain(excluded);
            Some((conditions.collect(), rule.sees_others()))
        }
        RowFigure::FunnelPart(part) => {
            let conditions = part.conditions.iter().map(|(bit, own)| (*bit, own));
            Some((conditions.collect(), part.rule.sees_others()))
        }
        RowFigure::Exists | RowFigure::Aggregate(..) | RowFigure::PathStep(..) => None,
    }
}

/// Whether the arrival of rows with the same time can change a sequence or funnel. It cannot if all
/// rows that it sees satisfy the same conditions, as in a funnel of repeated purchases.
pub(super) fn depends_on_arrival(figure: &RowFigure) -> bool {
    ordered_conditions(figure).is_some_and(|(conditions, sees_others)| {
        let (always, others) = distinct_conditions(conditions);
        others.len() > usize::from(always == 0 && !sees_others)
    })
}

/// The bits of the conditions that every row satisfies, and each other condition with all its bits.
fn distinct_conditions(conditions: Vec<(u64, &RowCondition)>) -> (u64, Vec<(u64, &RowCondition)>) {
    let mut always = 0;
    let mut others: Vec<(u64, &RowCondition)> = Vec::new();
    for (bit, condition) in conditions {
        if condition.tests.is_empty() && condition.checks.is_empty() {
            always |= bit;
        } else if let Some((bits, _)) = others.iter_mut().find(|(_, known)| *known == condition) {
            *bits |= bit;
        } else {
            others.push((bit, condition));
        }
    }
    (always, others)
}

impl<'p> InOrder<'p> {
    /// Nothing is noted yet; `None` for questions that do not ask about order. With `leaves`, the
    /// levels of a funnel that they treat like 0 are reported as 0.
    pub(super) fn of(
        plan: &'p RowPlan,
        own: usize,
        zone: Zone,
        leaves: Option<&RowLeaves>,
    ) -> Option<Self> {
        let query = &plan.queries[own];
        let (conditions, sees_others) = ordered_conditions(&query.figure)?;
        let (always, conditions) = distinct_conditions(conditions);
        let number = plan.target(own);
        let parts = plan.parts(own);
        let has_dates = |part: &RowQuery| plan.sources[part.source].has_only_dates();
        let mixes_times = !matches!(query.figure, RowFigure::Sequence(..))
            && parts.iter().any(|part| has_dates(part) != has_dates(query));
        let is_merged = mixes_times
            || parts.iter().any(|part| part.occurrence.is_some())
            // The search numbers its tables with one byte.
            || parts.len() >= usize::from(u8::MAX);
        let funnel = |rule, steps| {
            let funnel = Matcher::Funnel(FunnelSearch::new(rule, steps));
            let max = funnel.max_level();
            (funnel, leaves.map_or(1, |all| all.min_level(number, max)))
        };
        let (matcher, min_level) = match &query.figure {
            RowFigure::Sequence(pattern, _) => (Matcher::Sequence(SequenceSearch::new(pattern)), 1),
            RowFigure::FunnelStep { rule, steps, .. } => funnel(rule, steps.len()),
            RowFigure::FunnelPart(part) => funnel(&part.rule, part.steps),
            RowFigure::Exists | RowFigure::Aggregate(..) | RowFigure::PathStep(..) => return None,
        };
        let date_zone = (mixes_times && has_dates(query)).then_some(zone);
        Some(Self {
            number,
            part: (is_merged || parts.len() > 1).then(|| own - number),
            merged: is_merged.then(|| MergedTimeline::new((own - number) as u32, date_zone)),
            occurrences: Occurrences::default(),
            sees_others,
            query,
            search: TimelineSearch::new(matcher, min_level, sees_others),
            always,
            conditions,
            satisfied: Vec::new(),
            slot: 0,
            arrivals: BTreeMap::new(),
        })
    }

    /// Whether it waits for [`join_parts`], and so cannot use the timeline index.
    pub(super) fn is_part(&self) -> bool {
        self.part.is_some()
    }

    /// Makes it query number `slot` of an index.
    pub(super) fn use_index(&mut self, index: &SourceIndex<'_>, slot: usize) {
        self.slot = slot;
        let rows = |condition| index.rows_with(slot, condition);
        self.search.order_anchors(rows);
    }

    /// Notes the rows of a batch; `places` are those of their people, `zone` is that of dates.
    pub(super) fn note(
        &mut self,
        filter: &mut BatchFilter<'_, 'p>,
        places: &[u32],
        zone: Zone,
        answers: &mut ChunkAnswers<'_>,
    ) -> Result<(), Error> {
        let failed = &mut answers.answers[self.number].failed;
        let fail = &mut |row: usize, error: EvalError| {
            failed.entry(places[row] as usize).or_insert(error);
        };
        let batch = filter.batch;
        let mut seen = filter.rows(&self.query.tests)?;
        uncertain(batch, &self.query.checks, &mut seen, fail);
        let times = instants(batch, zone, &mut seen, fail)?;
        self.satisfied.clear();
        self.satisfied.resize(batch.rows(), self.always);
        for (bits, condition) in &self.conditions {
            let mut rows = filter.rows(&condition.tests)?;
            if !condition.checks.is_empty() {
                rows.retain(|row| seen.binary_search(row).is_ok());
                uncertain(batch, &condition.checks, &mut rows, fail);
            }
            for row in rows {
                self.satisfied[row as usize] |= bits;
            }
        }
        let (times, arrivals) = (times.values(), batch.seqs.values());
        let Some(merged) = &mut self.merged else {
            self.search
                .add_scanned(&seen, places, times, &self.satisfied, arrivals);
            return Ok(());
        };
        if self.always == 0 && !self.sees_others {
            seen.retain(|row| self.satisfied[*row as usize] != 0);
        }
        let key = self.query.occurrence.as_ref();
        let numbers = self.occurrences.number_lines(key, batch, &seen, places)?;
        let columns = LineColumns {
            places,
            times,
            arrivals,
            conditions: &self.satisfied,
        };
        merged.add(columns, &seen, &numbers);
        Ok(())
    }

    /// Answers for everybody with noted or indexed rows, and forgets the noted rows.
    pub(super) async fn finish(
        &mut self,
        index: Option<&SourceIndex<'_>>,
        memory: &mut SearchMemory,
        answers: &mut ChunkAnswers<'_>,
    ) -> Result<(), Error> {
        let Tally::Steps(levels) = &mut answers.answers[self.number].tally else {
            return Err(Error::Shape("a sequence or funnel has no levels"));
        };
        if let Some(merged) = &mut self.merged {
            let met = &mut answers.met;
            let memory = memory.reserved.new_empty();
            return merged.search(&mut self.search, levels, met, memory).await;
        }
        let (mut stored, mut indexed) = (Vec::new(), Vec::new());
        if let Some(index) = index {
            for own in &index.blocks {
                if let Some(filter) = &index.sections[own.0].filters[self.slot] {
                    let block = own.1.block();
                    indexed.push(IndexedRows { block, filter });
                    stored.push(own);
                }
            }
        }
        let (met, space) = (&mut answers.met, &mut memory.space);
        for (positions, rows) in self.search.ranges(&indexed, levels.len() as u32) {
            let needed = Workspace::bytes_for(positions.len(), rows);
            if needed > memory.reserved.size() {
                memory.reserved.try_resize(needed)?;
            }
            self.search.search(&indexed, positions, space, levels, met);
            if let Some(index) = index {
                self.read_arrivals(index, &stored, space).await?;
            }
            self.search.finish_tied(space, levels, met);
            tokio::task::yield_now().await;
        }
        self.search.clear();
        Ok(())
    }

    /// Reads `_seq` of the indexed rows whose order it decides. `blocks` are those searched.
    async fn read_arrivals(
        &mut self,
        index: &SourceIndex<'_>,
        blocks: &[&(usize, StoredBlock)],
        space: &mut Workspace,
    ) -> Result<(), Error> {
        let mut tied = space.tied_rows();
        tied.sort_unstable_by_key(|row| (row.block, row.row));
        let mut rest = tied.as_mut_slice();
        while let Some(&TiedRow { block, row, .. }) = rest.first() {
            let count = rest.partition_point(|other| other.block == block);
            let (own, others) = std::mem::take(&mut rest).split_at_mut(count);
            let (section, stored) = blocks[block];
            let cursor = self.arrivals.entry(*section).or_insert_with(|| {
                let timeline = &index.sections[*section].timeline;
                timeline.columns(vec![SEQ.to_owned()])
            });
            let first = stored.rows.start;
            let batch = cursor.read(first + row..first + own[count - 1].row + 1);
            let batch = batch.await?;
            let arrivals = numbers(&batch, SEQ)?;
            for tied in own {
                *tied.arrival = arrivals.value(tied.row - row);
            }
            rest = others;
        }
        Ok(())
    }

    /// Bytes that are held for noted rows.
    pub(super) fn bytes(&self) -> usize {
        let merged = self.merged.as_ref().map_or(0, MergedTimeline::bytes);
        self.search.bytes() + merged + self.occurrences.bytes()
    }
}

/// Moves the noted rows of each sequence or funnel to its first part.
pub(super) fn join_parts(mut parts: Vec<&mut InOrder<'_>>) {
    parts.sort_by_key(|own| (own.number, own.part));
    for funnel in parts.chunk_by_mut(|a, b| a.number == b.number) {
        if funnel[0].merged.is_some() {
            for part in funnel.iter_mut() {
                part.occurrences.clear();
            }
            let mut timelines = funnel.iter_mut().filter_map(|part| part.merged.as_mut());
            if let Some(first) = timelines.next() {
                timelines.for_each(|other| first.append(other));
            }
        } else if let [first, others @ ..] = funnel {
            for (table, other) in (1..).zip(others) {
                first.search.take_scanned(&mut other.search, table);
            }
        }
    }
}

/// When rows were: a declared time that is a date is its midnight. Of the rows that are `seen`
/// those without a time are left out; a day without a midnight in any year is told to `fail`.
pub(super) fn instants(
    batch: &RowBatch,
    zone: Zone,
    seen: &mut Vec<u32>,
    fail: &mut dyn FnMut(usize, EvalError),
) -> Result<TimestampMicrosecondArray, Error> {
    let time = batch.time.as_ref();
    let time = time.ok_or(Error::Shape(
        "the rows of a sequence or funnel have no time column",
    ))?;
    if let Some(times) = time.as_primitive_opt::<TimestampMicrosecondType>() {
        if times.null_count() > 0 {
            seen.retain(|row| times.is_valid(*row as usize));
        }
        return Ok(times.clone());
    }
    let days = time.as_primitive_opt::<Date32Type>();
    let days = days.ok_or(Error::Shape(
        "the declared time column is not a date or timestamp",
    ))?;
    let mut times = vec![0; days.len()];
    seen.retain(|row| {
        let row = *row as usize;
        if days.is_null(row) {
            return false;
        }
        match local_midnight(days.value(row), zone) {
            Ok(midnight) => times[row] = midnight,
            Err(source) => {
                let operation = format!("the local midnight of {}", print_date(days.value(row)));
                fail(row, EvalError::Time { operation, source });
                return false;
            }
        }
        true
    });
    Ok(times.into())
}
