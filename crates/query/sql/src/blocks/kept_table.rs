//! `KeptTable`: the blocks of one table of one shard, and whose rows have changed since each.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tagma_blocks::{Block, Column, Dictionary, Numbers, Values};
use tagma_core::LogIndex;

use super::newest_rows::NewestRows;
use crate::tables::ChangedPeople;

/// With more changes than this, the oldest two are joined.
const CHANGES_MAX: usize = 64;

/// A change that no block needs is kept this long, for queries at earlier indexes.
const CHANGE_LIFETIME: Duration = Duration::from_secs(120);

/// A block shares its column's dictionary if it adds this few strings, or one for so many rows.
const ADDED_STRINGS_MAX: usize = 8_192;
const ROWS_PER_ADDED_STRING: usize = 16;
const SHARED_STRINGS_MAX: usize = 1 << 18;

/// The memory of a block besides its rows, about.
const BLOCK_BYTES: usize = 1_024;

/// Some columns of all rows of a range of people, at one index.
#[derive(Debug, Clone)]
pub(super) struct KeptBlock {
    pub(super) oneids: Range<i64>,
    pub(super) index: LogIndex,
    pub(super) people: Numbers,
    pub(super) columns: Arc<BTreeMap<String, Column>>,
    /// Its clones share them. They go when its rows or their codes change.
    pub(super) newest: Arc<Mutex<NewestRows>>,
}

/// The people whose rows differ between two indexes.
#[derive(Debug)]
struct Change {
    indexes: Range<LogIndex>,
    people: ChangedPeople,
    found: Instant,
}

/// What a table has for the people from some `oneid` on.
pub(super) enum Found {
    /// A block, with those of its people whose rows differ at the query's index.
    Block(KeptBlock, ChangedPeople),
    /// Nothing before this `oneid`.
    Gap(i64),
}

#[derive(Debug)]
pub(super) struct KeptTable {
    /// By their first `oneid`. They do not overlap.
    blocks: BTreeMap<i64, KeptBlock>,
    /// The one dictionary of each column whose text repeats. Strings are only appended.
    dictionaries: BTreeMap<String, Arc<Dictionary>>,
    changes: VecDeque<Change>,
    /// All changes between these two indexes are known.
    oldest: LogIndex,
    pub(super) newest: LogIndex,
    pub(super) bytes: usize,
}

impl KeptBlock {
    pub(super) fn newest(&self) -> MutexGuard<'_, NewestRows> {
        self.newest.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Its rows with the columns `names`; `None` if one is missing.
    pub(super) fn block(&self, names: &[String]) -> Option<Block> {
        let columns = names.iter().map(|name| self.columns.get(name).cloned());
        Some(Block {
            people: self.people.clone(),
            columns: columns.collect::<Option<_>>()?,
        })
    }
}

impl KeptTable {
    pub(super) fn new(index: LogIndex) -> Self {
        Self {
            blocks: BTreeMap::new(),
            dictionaries: BTreeMap::new(),
            changes: VecDeque::new(),
            oldest: index,
            newest: index,
            bytes: 0,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    /// Whether its blocks can be brought to `index`.
    pub(super) fn covers(&self, index: LogIndex) -> bool {
        (self.oldest..=self.newest).contains(&index)
    }

    /// Records the `people` who have changed between two `indexes`. `None`: any may have.
    pub(super) fn record(&mut self, indexes: Range<LogIndex>, people: Option<ChangedPeople>) {
        if indexes.end <= self.newest {
            return;
        }
        let Some(people) = people.filter(|_| indexes.start <= self.newest) else {
            *self = Self::new(indexes.end);
            return;
        };
        self.newest = indexes.end;
        if !people.oneids.is_empty() {
            let found = Instant::now();
            self.changes.push_back(Change {
                indexes,
                people,
                found,
            });
        }
        if self.changes.len() > CHANGES_MAX
            && let Some(first) = self.changes.pop_front()
        {
            let second = &mut self.changes[0];
            second.indexes.start = second.indexes.start.min(first.indexes.start);
            second
                .people
                .extend(&first.people.oneids, first.people.first_time);
        }
        self.count_bytes();
    }

    /// When it last found a change.
    pub(super) fn last_change(&self) -> Option<Instant> {
        self.changes.back().map(|change| change.found)
    }

    /// Those of `oneids` whose rows may differ between two indexes that it covers.
    pub(super) fn changed(&self, a: LogIndex, b: LogIndex, oneids: &Range<i64>) -> ChangedPeople {
        let mut people = Vec::new();
        let mut first_time = i64::MAX;
        for change in &self.changes {
            if a != b && a.min(b) < change.indexes.end && change.indexes.start < a.max(b) {
                let all = &change.people.oneids;
                let position = |oneid: i64| all.partition_point(|own| *own < oneid);
                people.extend(&all[position(oneids.start)..position(oneids.end)]);
                first_time = first_time.min(change.people.first_time);
            }
        }
        let mut changed = ChangedPeople::default();
        changed.extend(&people, first_time);
        changed
    }

    /// What it has for `oneid`, for a query at an `index` that it covers.
    pub(super) fn find(&mut self, oneid: i64, index: LogIndex) -> Found {
        let last = self.blocks.range(..=oneid).next_back();
        let Some((_, block)) = last.filter(|(_, block)| oneid < block.oneids.end) else {
            let next = self.blocks.range(oneid..).next();
            return Found::Gap(next.map_or(i64::MAX, |(start, _)| *start));
        };
        let mut block = block.clone();
        let changed = self.changed(block.index, index, &block.oneids);
        if changed.oneids.is_empty() && block.index < index {
            block.index = index;
            self.blocks.insert(block.oneids.start, block.clone());
        }
        Found::Block(block, changed)
    }

    /// Keeps `block` in the place of those that it overlaps, unless one of them is newer.
    pub(super) fn insert(&mut self, block: &mut KeptBlock) {
        let Range { start, end } = block.oneids;
        let before = self.blocks.range(..end).rev().map(|(_, own)| own);
        let overlapping = Vec::from_iter(before.take_while(|own| own.oneids.end > start).cloned());
        if !self.covers(block.index) || overlapping.iter().any(|own| own.index > block.index) {
            return;
        }
        for (name, column) in Arc::make_mut(&mut block.columns) {
            self.share_dictionary(name, column);
        }
        // A column that was read again may have other codes.
        block.newest = Arc::default();
        for other in overlapping {
            // The dictionaries of its columns may have grown just now.
            let other = self.blocks.remove(&other.oneids.start).unwrap_or(other);
            if other.oneids == block.oneids && other.index == block.index {
                let columns = Arc::make_mut(&mut block.columns);
                for (name, column) in Arc::unwrap_or_clone(other.columns) {
                    columns.entry(name).or_insert(column);
                }
            }
        }
        self.blocks.insert(start, block.clone());
        self.count_bytes();
    }

    /// A query evaluates a condition or a lookup once for each dictionary.
    fn share_dictionary(&mut self, name: &str, column: &mut Column) {
        let Values::Texts(_, own) = &column.values else {
            return;
        };
        let added_max = ADDED_STRINGS_MAX.max(column.rows() / ROWS_PER_ADDED_STRING);
        let Some(shared) = self.dictionaries.get(name).cloned() else {
            if own.size() <= added_max {
                self.dictionaries.insert(name.to_owned(), Arc::clone(own));
            }
            return;
        };
        if Arc::ptr_eq(own, &shared) || own.size() > shared.size() + added_max {
            return;
        }
        let size_max = SHARED_STRINGS_MAX.min(shared.size() + added_max);
        let Some(extended) = shared
            .extended(own)
            .ok()
            .filter(|all| all.size() <= size_max)
        else {
            return;
        };
        *column = column.recoded(&extended);
        for block in self.blocks.values_mut() {
            let column = Arc::make_mut(&mut block.columns).get_mut(name);
            if let Some(Values::Texts(_, own)) = column.map(|own| &mut own.values)
                && Arc::ptr_eq(own, &shared)
            {
                *own = Arc::clone(&extended);
            }
        }
        self.dictionaries.insert(name.to_owned(), extended);
    }

    pub(super) fn remove_column(&mut self, name: &str) {
        self.dictionaries.remove(name);
        for block in self.blocks.values_mut() {
            Arc::make_mut(&mut block.columns).remove(name);
            block.newest().remove_column(name);
        }
        self.count_bytes();
    }

    /// Drops the block of these `oneids`.
    pub(super) fn remove(&mut self, oneids: &Range<i64>) {
        self.blocks.remove(&oneids.start);
        self.count_bytes();
    }

    pub(super) fn clear(&mut self) {
        *self = Self::new(self.newest);
    }

    /// Drops its last block, or else everything.
    pub(super) fn shrink(&mut self) {
        self.blocks.pop_last();
        if self.blocks.is_empty() {
            self.clear();
        }
        self.count_bytes();
    }

    /// Drops the old changes that all blocks have.
    pub(super) fn trim(&mut self, now: Instant) {
        let oldest_block = self.blocks.values().map(|block| block.index).min();
        let is_spent = |change: &mut Change| {
            now.saturating_duration_since(change.found) > CHANGE_LIFETIME
                && oldest_block.is_none_or(|index| change.indexes.end <= index)
        };
        while let Some(change) = self.changes.pop_front_if(is_spent) {
            self.oldest = self.oldest.max(change.indexes.end);
            self.count_bytes();
        }
    }

    pub(super) fn count_bytes(&mut self) {
        let column_bytes = |(name, column): (&String, &Column)| {
            let shared = self.dictionaries.get(name);
            match (&column.values, shared) {
                (Values::Texts(_, own), Some(shared)) if Arc::ptr_eq(own, shared) => {
                    column.row_bytes()
                }
                _ => column.bytes(),
            }
        };
        let blocks = self.blocks.values().map(|block| {
            let columns: usize = block.columns.iter().map(column_bytes).sum();
            BLOCK_BYTES + block.people.bytes() + columns + block.newest().bytes()
        });
        let dictionaries = self.dictionaries.values().map(|own| own.bytes());
        let changes = self
            .changes
            .iter()
            .map(|own| size_of_val(&own.people.oneids[..]));
        self.bytes = blocks.chain(dictionaries).chain(changes).sum();
    }
}
