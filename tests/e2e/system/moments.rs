//! Which index of a server's log shows the world at which index.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use rand::{RngExt, rngs::StdRng};
use tagma_core::LogIndex;
use tagma_tests::generate::history::Step;

/// Indexes of a server, and what the world is there.
#[derive(Debug, Default)]
pub(super) struct Moments {
    /// Index in the log → last change up to it.
    changes: BTreeMap<u64, LogIndex>,
    /// Where steps end: index in the world → index in the log.
    ends: BTreeMap<LogIndex, u64>,
    /// Changes that took several entries: the last index before each, and the one that ended it.
    stretches: Vec<(u64, u64)>,
}

impl Moments {
    /// The changes of `step` became the entries at `indexes`, several of which may be one.
    pub(super) fn add(&mut self, step: &Step, indexes: &[u64]) -> Result<()> {
        let changes = (step.first.0..=step.last().0).map(LogIndex);
        for (change, index) in changes.zip(indexes) {
            let last = self.changes.last_key_value().map_or(0, |(last, _)| *last);
            ensure!(*index >= last, "entry {index} comes after entry {last}");
            self.changes.insert(*index, change);
        }
        let last = indexes.last().context("a step without entries")?;
        self.ends.insert(step.last(), *last);
        Ok(())
    }

    /// A change was on its way between two indexes.
    pub(super) fn stretch(&mut self, before: u64, end: u64) {
        self.stretches.push((before, end));
    }

    /// The index itself, or the last one before a change that was on its way there: in between
    /// neither what was nor what came is right.
    pub(super) fn settled(&self, index: u64) -> u64 {
        let holds = |(before, end): &&(u64, u64)| (before + 1..*end).contains(&index);
        let stretch = self.stretches.iter().find(holds);
        stretch.map_or(index, |(before, _)| *before)
    }

    /// What the world is at an index of the log.
    pub(super) fn world_at(&self, index: u64) -> LogIndex {
        let before = self.changes.range(..=index).next_back();
        before.map_or(LogIndex::ZERO, |(_, change)| *change)
    }

    /// The index of the last change.
    pub(super) fn last(&self) -> u64 {
        self.changes.last_key_value().map_or(0, |(last, _)| *last)
    }

    /// The index of the log that ends the step whose last change is `change`.
    pub(super) fn end_of(&self, change: LogIndex) -> Option<u64> {
        self.ends.get(&change).copied()
    }

    /// Indexes of the log that end steps.
    pub(super) fn all_ends(&self) -> impl Iterator<Item = u64> + '_ {
        self.ends.values().copied()
    }

    /// Any settled index from `first` to `served`: half of the time a change or beside one.
    pub(super) fn draw(&self, first: u64, served: u64, rng: &mut StdRng) -> u64 {
        if rng.random_bool(0.5) {
            return self.settled(rng.random_range(first..=served));
        }
        let place = rng.random_range(0..self.changes.len());
        let near = self.changes.keys().nth(place).copied().unwrap_or(first);
        let beside = rng.random_range(near.saturating_sub(1)..=near + 1);
        self.settled(beside.clamp(first, served))
    }
}
