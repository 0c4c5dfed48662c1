//! A tally (counts of people by tag value) prepared for any shard, and the loop that counts a
//! shard's chunks.

use std::{ops::Range, sync::Arc};

use tagma_core::{
    ShardId,
    insight::{Grouping, TallySpec, VALUES_MAX, cells},
    schema::TagKind,
};

use super::{
    column::{ColumnCounter, Groups},
    counts::{Baseline, Counts, TagCounts},
    cut_table::{CutTable, SLOTS_MAX},
    keys::KeyCounter,
    overlap::count_cells,
    ranking::Ranker,
};
use crate::{
    chunk::{Arena, ChunkSet, chunk_len},
    eval::{Error, Evaluator, Program, ShardView},
};

/// Maximum counters (32 MiB) for all values, tags and sets of one query, per unit of work. A tag
/// whose values do not fit in the remainder is reported as having too many.
const COUNTERS_MAX: usize = 1 << 23;

/// The maximum number of slots in all [`CutTable`]s of one query, as they are built per request.
const ALL_SLOTS_MAX: usize = 1 << 20;

/// For each tag of a query, its [`Baseline`] (the counts of all stored values), if that is known.
type Baselines = [Option<Arc<Baseline>>];

/// A prepared query that counts the people of several sets. Share it between the threads and shards
/// that evaluate that query. Do not reuse it for another: a ranking stores its threshold here.
#[derive(Debug)]
pub struct Tallier {
    tags: Vec<(usize, TagGroups)>,
    overlaps: bool,
    keys: Option<KeyCounter>,
    ranker: Option<Ranker>,
}

#[derive(Debug, Clone)]
enum TagGroups {
    Values,
    Bounds,
    Cuts(CutTable),
}

impl Tallier {
    /// Prepares the query, building the lookup tables for its cuts (bin boundaries).
    pub fn new(spec: &TallySpec) -> Self {
        let slots = (ALL_SLOTS_MAX / spec.tags.len().max(1)).clamp(2, SLOTS_MAX);
        let ranker = spec.keys.as_ref().and_then(Ranker::new);
        let keys = spec.keys.as_ref().filter(|_| ranker.is_none());
        let tags = spec.tags.iter().map(|(slot, grouping)| {
            let groups = match grouping {
                Grouping::Values => TagGroups::Values,
                Grouping::Bounds => TagGroups::Bounds,
                Grouping::Cuts(cuts) => TagGroups::Cuts(CutTable::new(cuts.clone(), slots)),
            };
            (*slot, groups)
        });
        Self {
            tags: tags.collect(),
            overlaps: spec.overlaps,
            keys: keys.map(KeyCounter::new),
            ranker,
        }
    }

    /// Zeroed counts, sized for the values or bins that each tag has in the shard of `program`.
    fn counts(&self, program: &Program) -> Result<Counts, Error> {
        let sets = program.conjuncts();
        let counted = sets.saturating_sub(1);
        let overlapping = if self.overlaps {
            cells(counted.saturating_sub(1)).len()
        } else {
            0
        };
        let mut tags = Vec::with_capacity(self.tags.len());
        let mut left = COUNTERS_MAX;
        for (slot, groups) in &self.tags {
            let section = program.section(*slot);
            let room = match (groups, section.map(|section| section.kind())) {
                (TagGroups::Cuts(table), _) => table.groups(),
                (TagGroups::Values, Some(TagKind::Bool)) => 2,
                (TagGroups::Values, _) => match section {
                    // A section has at most one of the two dictionaries.
                    Some(section) => section.dictionary()?.len() + section.texts()?.len() as usize,
                    None => 0,
                },
                _ => 0,
            };
            let counters = room.saturating_mul(counted);
            let is_counted = match groups {
                TagGroups::Values => room <= VALUES_MAX && counters <= left,
                TagGroups::Bounds | TagGroups::Cuts(_) => true,
            };
            left = left.saturating_sub(if is_counted { counters } else { 0 });
            tags.push(is_counted.then(|| TagCounts::new(counted, room)));
        }
        Ok(Counts {
            sizes: vec![0; sets],
            overlaps: vec![0; overlapping],
            keys: vec![0; self.keys.as_ref().map_or(0, KeyCounter::groups)],
            tags,
            candidates: self.ranker.as_ref().map(Ranker::candidates),
        })
    }

    /// Counts one chunk. For the last of `sets`, only the size is counted.
    fn add(
        &self,
        (view, chunk): (&ShardView, u32),
        sets: &[ChunkSet],
        baselines: &Baselines,
        counts: &mut Counts,
        arena: &mut Arena,
        raws: &mut Vec<i64>,
    ) -> Result<(), Error> {
        for (size, set) in counts.sizes.iter_mut().zip(sets) {
            *size += u64::from(set.count());
        }
        let counted = &sets[..sets.len().saturating_sub(1)];
        if self.overlaps {
            count_cells(
                counted.get(1..).unwrap_or_default(),
                &mut counts.overlaps,
                arena,
            );
        }
        if let (Some(keys), Some(people)) = (&self.keys, counted.first()) {
            keys.add((view, chunk), people, &mut counts.keys, arena, raws)?;
        }
        if let (Some(ranker), Some(found)) = (&self.ranker, &mut counts.candidates)
            && let Some(people) = counted.first()
        {
            ranker.add((view, chunk), people, found, arena)?;
        }
        for (number, tag) in counts.tags.iter_mut().enumerate() {
            let (Some(column), Some(tag)) = (self.column(view, number, chunk), tag) else {
                continue;
            };
            let known = usize::from(baselines.get(number).is_some_and(Option::is_some));
            for (set, of_set) in counted.iter().zip(&mut tag.sets).skip(known) {
                let present = column.count(set, &mut of_set.groups, arena, raws)?;
                of_set.present += u64::from(present);
            }
        }
        Ok(())
    }

    /// Counts the tag values of the people of `chunks` who are not alive, for correcting baselines.
    fn add_removed(
        &self,
        view: &ShardView,
        chunks: Range<u32>,
        counts: &mut Counts,
    ) -> Result<(), Error> {
        let (mut arena, mut raws) = (Arena::default(), Vec::new());
        let mut people = ChunkSet::default();
        for chunk in chunks {
            view.alive.chunk(chunk, &mut people);
            people.not_within(chunk_len(view.population, chunk));
            if people.is_empty() {
                continue;
            }
            for (number, tag) in counts.tags.iter_mut().enumerate() {
                let (Some(column), Some(tag)) = (self.column(view, number, chunk), tag) else {
                    continue;
                };
                let groups = tag.sets.first().map_or(0, |set| set.groups.len());
                let removed = &mut tag.removed;
                removed.groups.resize(groups, 0);
                let present = column.count(&people, &mut removed.groups, &mut arena, &mut raws)?;
                removed.present += u64::from(present);
            }
        }
        Ok(())
    }

    /// The counter of the tag with this number in the query; `None` if there is nothing to count.
    fn column<'a>(
        &'a self,
        view: &'a ShardView,
        number: usize,
        chunk: u32,
    ) -> Option<ColumnCounter<'a>> {
        let (slot, groups) = self.tags.get(number)?;
        let groups = match groups {
            TagGroups::Values => Groups::Raw,
            TagGroups::Cuts(table) => Groups::Cuts(table),
            TagGroups::Bounds => return None,
        };
        Some(ColumnCounter {
            section: view.program.section(*slot)?,
            chunk,
            groups,
        })
    }
}

impl Evaluator<'_> {
    /// The shard that is evaluated.
    pub fn shard(&self) -> ShardId {
        self.view.shard
    }

    /// Counts the people of `chunks`, treating each conjunct of the program as a separate set.
    ///
    /// # Errors
    /// [`Error::Section`], [`Error::Condition`].
    pub fn tally(&mut self, tallier: &Tallier, chunks: Range<u32>) -> Result<Counts, Error> {
        self.tally_with_baselines(tallier, &[], chunks)
    }

    /// Like [`Self::tally`], with one entry of `baselines` per tag, or none at all. With baselines,
    /// the first set must be all living people, and is not counted for a tag whose baseline is
    /// known. The sum over all chunks must then be completed by [`Counts::apply_baselines`].
    ///
    /// # Errors
    /// [`Error::Section`], [`Error::Condition`].
    pub fn tally_with_baselines(
        &mut self,
        tallier: &Tallier,
        baselines: &Baselines,
        chunks: Range<u32>,
    ) -> Result<Counts, Error> {
        let view = self.view;
        let chunks = chunks.start..chunks.end.min(view.chunks());
        let mut counts = tallier.counts(&view.program)?;
        let mut raws = Vec::new();
        let mut add = |chunk: u32, sets: &[ChunkSet], arena: &mut Arena| {
            tallier.add(
                (view, chunk),
                sets,
                baselines,
                &mut counts,
                arena,
                &mut raws,
            )
        };
        match &tallier.ranker {
            None => self.each_part(chunks.clone(), &mut add)?,
            Some(ranker) => {
                for chunk in ranker.order(view, chunks.clone()) {
                    if let Err(error) = self.each_part(chunk..chunk + 1, &mut add) {
                        // The error of an earlier chunk takes precedence.
                        self.each_part(chunks.start..chunk, |_, _, _| Ok(()))?;
                        return Err(error);
                    }
                }
            }
        }
        if !baselines.is_empty() {
            tallier.add_removed(view, chunks, &mut counts)?;
        }
        Ok(counts)
    }
}
