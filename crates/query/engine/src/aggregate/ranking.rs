//! Finds the people with the highest values of a tag.
//!
//! Chunks are visited by descending maximum. Once enough candidates are known, their lowest value
//! is a threshold: a chunk whose maximum is below it is not read, and the others are filtered by a
//! range kernel before any value is decoded.

use std::{
    cmp::Reverse,
    ops::Range,
    sync::atomic::{AtomicI64, Ordering::Relaxed},
};

use tagma_core::{
    OneId,
    segment::{Key, KeyCuts, NodeKind},
};

use crate::{
    chunk::{Arena, ChunkSet, join},
    eval::{ShardView, keep_at_least},
    section::{DecodedChunk, Error, TagSection},
};

/// The state that all units of work of one ranking share.
#[derive(Debug)]
pub(super) struct Ranker {
    slot: usize,
    limit: u32,
    /// At least `limit` people of the set have this value or a higher one.
    threshold: AtomicI64,
}

/// The people of some chunks who may be among the top `limit`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Candidates {
    pub(super) limit: u32,
    /// (raw value, person), in any order.
    pub(super) people: Vec<(i64, OneId)>,
    /// The lowest-ranked candidate that the latest trimming kept; `None` before the first trimming.
    last: Option<(i64, OneId)>,
}

impl Ranker {
    /// Creates the ranker; `None` unless `keys` request a ranking by a tag.
    pub(super) fn new(keys: &KeyCuts) -> Option<Self> {
        let Key::Value(value) = &keys.key else {
            return None;
        };
        let NodeKind::Tag(slot) = value.kind else {
            return None;
        };
        Some(Self {
            slot,
            limit: keys.ranked.filter(|limit| *limit > 0)?,
            threshold: AtomicI64::new(i64::MIN),
        })
    }

    pub(super) fn candidates(&self) -> Candidates {
        Candidates {
            limit: self.limit,
            people: Vec::new(),
            last: None,
        }
    }

    /// The chunks in the order in which to visit them.
    pub(super) fn order(&self, view: &ShardView, chunks: Range<u32>) -> Vec<u32> {
        let section = view.program.section(self.slot);
        let mut chunks: Vec<u32> = chunks.collect();
        chunks.sort_by_key(|chunk| Reverse(section.and_then(|section| max(section, *chunk))));
        chunks
    }

    /// Adds the candidates among the `people` of one chunk.
    pub(super) fn add(
        &self,
        (view, chunk): (&ShardView, u32),
        people: &ChunkSet,
        found: &mut Candidates,
        arena: &mut Arena,
    ) -> Result<(), Error> {
        let Some(section) = view.program.section(self.slot) else {
            return Ok(());
        };
        let person = |position| OneId::new(view.shard, join(chunk, position));
        let own = match found.last {
            None => Some(i64::MIN),
            // Ties go to the lower OneID, so a person in a later chunk needs a higher value.
            Some((raw, last)) if last < person(0) => raw.checked_add(1),
            Some((raw, _)) => Some(raw),
        };
        let low = own.map(|own| own.max(self.threshold.load(Relaxed)));
        let Some(low) = low.filter(|low| Some(*low) <= max(section, chunk)) else {
            return Ok(());
        };
        let mut hits = arena.lend_copy(people);
        keep_at_least(section, chunk, low, &mut hits, arena)?;
        let mut decoded = DecodedChunk::default();
        section.decode_present(chunk, &hits, &mut decoded)?;
        let values = decoded.raws.iter().copied();
        found.people.extend(values.zip(hits.iter().map(person)));
        arena.give_back(hits);
        if let Some(raw) = found.trim() {
            self.threshold.fetch_max(raw, Relaxed);
        }
        Ok(())
    }
}

impl Candidates {
    /// If there are at least 1.5 × `limit` candidates, keeps the top `limit` and returns their
    /// lowest value.
    fn trim(&mut self) -> Option<i64> {
        let limit = self.limit as usize;
        if self.people.len() < limit + limit / 2 {
            return None;
        }
        let order = |(raw, person): &(i64, OneId)| (Reverse(*raw), *person);
        let last = *self.people.select_nth_unstable_by_key(limit - 1, order).1;
        self.people.truncate(limit);
        self.last = Some(last);
        Some(last.0)
    }

    /// Adds the candidates of other chunks.
    pub(super) fn add(&mut self, other: &Self) {
        self.people.extend_from_slice(&other.people);
        self.trim();
    }
}

fn max(section: &TagSection, chunk: u32) -> Option<i64> {
    section.bounds(chunk).map(|bounds| bounds.max)
}
