//! Sequences and funnels: searches the rows of people in order of time and arrival.
//!
//! The rows of one event table are noted as they come. When those of a whole chunk are in,
//! [`TimelineSearch`] searches them together with the chunk's blocks of the timeline index. The
//! index has no arrival, which is read only for rows whose times are equal. Any other rows are
//! searched frame by frame, in a [`MergedTimeline`].

use std::collections::BTreeMap;

use datafusion::execution::memory_pool::MemoryReservation;
use tagma_core::segment::{
    FunnelSearch, Moment, RowCondition, RowFigure, RowPlan, RowQuery, SequenceSearch,
};
use tagma_core::time::zone as zone_named;
use tagma_engine::eval::RowLeaves;
use tagma_engine::timeline::{IndexedRows, Matcher, TiedRow, TimelineSearch, Workspace};

use super::indexed::SourceIndex;
use super::merged_timeline::MergedTimeline;
use super::results::ChunkAnswers;
use super::timeline_part::{Occurrences, is_read_in_order};
use crate::arrow_types::SEQ;
use crate::columns::numbers;
use crate::run::{ColumnCursor, StoredBlock};
use crate::tables::Error;

/// A sequence or a funnel, with the rows that are noted for it.
pub(super) struct InOrder {
    /// That of its result.
    pub(super) number: usize,
    search: TimelineSearch,
    /// A person whose rows in a frame lack one of these conditions has the level 0.
    pub(super) required: u64,
    /// `None` if its rows are searched as they are stored.
    merged: Option<MergedTimeline>,
    /// The position of its source in the reader, if that has an index.
    pub(super) source: Option<usize>,
    /// Its place among the queries of that index.
    slot: usize,
    /// Readers of `_seq`, by number of the indexed section.
    arrivals: BTreeMap<usize, ColumnCursor>,
}

/// The buffers that all searches share, and their reservation.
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

/// The bits of the conditions that every row satisfies, and each other condition with all its bits.
pub(super) fn distinct_conditions(
    conditions: Vec<(u64, &RowCondition)>,
) -> (u64, Vec<(u64, &RowCondition)>) {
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

impl InOrder {
    /// For result `number` of the plan. With `leaves`, the levels of a funnel that they treat like
    /// 0 are reported as 0.
    pub(super) fn new(
        plan: &RowPlan,
        number: usize,
        leaves: Option<&RowLeaves>,
    ) -> Result<Self, Error> {
        let query = &plan.queries[number];
        let parts = plan.parts(number);
        let funnel = |rule, steps| {
            let funnel = Matcher::Funnel(FunnelSearch::new(rule, steps));
            let max = funnel.max_level();
            (funnel, leaves.map_or(1, |all| all.min_level(number, max)))
        };
        let (matcher, min_level) = match &query.figure {
            RowFigure::Sequence(pattern, _) => (Matcher::Sequence(SequenceSearch::new(pattern)), 1),
            RowFigure::FunnelStep { rule, steps, .. } => funnel(rule, steps.len()),
            RowFigure::FunnelPart(part) => funnel(&part.rule, part.steps),
            RowFigure::Exists | RowFigure::Aggregate(..) | RowFigure::PathStep(..) => {
                return Err(Error::Shape("a part of a search is no sequence or funnel"));
            }
        };
        let has_dates = |part: &RowQuery| plan.sources[part.source].has_only_dates();
        let places_dates = matches!(matcher, Matcher::Funnel(_)) && !parts.iter().all(has_dates);
        let mut date_zones = Vec::with_capacity(parts.len());
        for part in parts {
            let zone = plan.sources[part.source].table.timezone.as_deref();
            let zone = zone_named(zone.unwrap_or("UTC"));
            let zone = zone.map_err(|_| Error::Shape("a table has an unknown time zone"))?;
            date_zones.push((places_dates && has_dates(part)).then_some(zone));
        }
        let is_merged = parts.len() > 1
            || query.occurrence.is_some()
            || is_read_in_order(&plan.sources[query.source]);
        // Otherwise a person may have more rows in another part, or in the timeline index.
        let is_whole_funnel =
            is_merged && parts.len() == 1 && matches!(matcher, Matcher::Funnel(_));
        let sees_others = ordered_conditions(&query.figure).is_some_and(|(_, sees)| sees);
        Ok(Self {
            number,
            required: if is_whole_funnel {
                (1 << min_level) - 1
            } else {
                0
            },
            search: TimelineSearch::new(matcher, min_level, sees_others),
            merged: is_merged.then(|| MergedTimeline::new(date_zones)),
            source: None,
            slot: 0,
            arrivals: BTreeMap::new(),
        })
    }

    /// Whether it is searched frame by frame, and so cannot use the timeline index.
    pub(super) fn is_merged(&self) -> bool {
        self.merged.is_some()
    }

    /// Makes it query number `slot` of the index of the reader's `source`.
    pub(super) fn use_index(&mut self, index: &SourceIndex<'_>, source: usize, slot: usize) {
        self.source = Some(source);
        self.slot = slot;
        let rows = |condition| index.rows_with(slot, condition);
        self.search.order_anchors(rows);
    }

    /// Notes the occurrences of one part in a frame.
    pub(super) fn add(&mut self, added: &Occurrences) {
        match &mut self.merged {
            Some(merged) => merged.add(added),
            None => {
                let Occurrences {
                    places,
                    times,
                    conditions,
                    arrivals,
                    ..
                } = added;
                let rows = Vec::from_iter(0..places.len() as u32);
                self.search
                    .add_scanned(&rows, places, times, conditions, arrivals);
            }
        }
    }

    /// Answers for everybody with merged rows, and drops those.
    pub(super) fn search_merged(&mut self, answers: &mut ChunkAnswers<'_>) -> Result<(), Error> {
        let Some(merged) = &mut self.merged else {
            return Ok(());
        };
        let levels = answers.answers[self.number].tally.levels()?;
        let mut moments = Vec::new();
        merged.drain(|rows, _| {
            moments.clear();
            moments.extend(rows.iter().map(|row| Moment {
                time: row.time,
                conditions: row.conditions,
            }));
            self.search
                .search_person(rows[0].place, &moments, levels, &mut answers.met);
        });
        Ok(())
    }

    /// Answers for everybody with noted or indexed rows, and forgets the noted rows.
    pub(super) async fn finish(
        &mut self,
        index: Option<&SourceIndex<'_>>,
        memory: &mut SearchMemory,
        answers: &mut ChunkAnswers<'_>,
    ) -> Result<(), Error> {
        let levels = answers.answers[self.number].tally.levels()?;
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
        self.search.bytes() + merged
    }
}
