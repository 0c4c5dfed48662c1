//! Serves live tags from the `LiveState`s in memory, without I/O or evaluation.
//!
//! A state at another index is exact for every person who has not changed in between.

use std::ops::Range;
use std::sync::Arc;

use tagma_core::schema::Name;
use tagma_core::{LogIndex, OneId, Ordinal};
use tagma_engine::section::{SectionUpdate, TagSection};

use super::changes::{changed_in_memory, last_expiry, last_removal};
use crate::exec::snapshot::Snapshot;
use crate::tags::{LastRead, LiveKey, LiveState, LiveTag, ReadKind, Tags};

/// The maximum number of values that are copied between states on a request's own thread.
const COPIED_VALUES_MAX: usize = 256;

/// Finds the live sections of one request in one shard.
pub(in crate::exec) struct CachedSections<'a> {
    snapshot: &'a Snapshot,
    tags: &'a Tags,
    kind: ReadKind<'a>,
    /// The searches for changed people made so far. Most tags can reuse one, because they have the
    /// same tables and states at the same indexes.
    changes: Vec<Changes>,
}

/// The arguments and the result of one call of [`changed_in_memory`].
struct Changes {
    tables: Arc<[Name]>,
    indexes: Range<LogIndex>,
    people: Option<Arc<[Ordinal]>>,
}

impl<'a> CachedSections<'a> {
    pub(in crate::exec) fn new(snapshot: &'a Snapshot, tags: &'a Tags, kind: ReadKind<'a>) -> Self {
        Self {
            snapshot,
            tags,
            kind,
            changes: Vec::new(),
        }
    }

    /// A section in which the values that the request reads are those at the snapshot's index.
    /// `None`: the version is not live, or must be updated.
    pub(in crate::exec) fn get(&mut self, tag: &Name, version: &str) -> Option<Arc<TagSection>> {
        let (snapshot, index) = (self.snapshot, self.snapshot.index);
        let key = LiveKey {
            version: version.to_owned(),
            tag: tag.clone(),
            shard: snapshot.shard,
        };
        let read = LastRead::now(index, self.kind);
        let live = self.tags.live().get(&key, read)?;
        if let Some(values) = live.at(index, last_expiry(snapshot)) {
            return Some(values);
        }
        match self.kind {
            _ if index <= live.recipe.index => None,
            ReadKind::Lookup(people) => self.unchanged(&live, people),
            ReadKind::Scan | ReadKind::Count => self.interpolated(&live),
        }
    }

    /// The values of the nearest `LiveState`, if none of `people` has changed between its index and
    /// the snapshot's.
    fn unchanged(&mut self, live: &LiveTag, people: &[OneId]) -> Option<Arc<TagSection>> {
        let snapshot = self.snapshot;
        let nearest = live.nearest(snapshot.index, snapshot.state.applied)?;
        let changed = self.changed(live, &nearest)?;
        let mut own = people.iter().filter(|one| one.shard() == snapshot.shard);
        let has_changed = own.any(|one| changed.binary_search(&one.ordinal()).is_ok());
        (!has_changed).then_some(nearest.values)
    }

    /// Builds the values at the snapshot's index from the `LiveState`s before and after it, if few
    /// people changed before the index and none of them again after it. This is common in a
    /// cluster, where the served index is usually one at which another worker has updated its tags.
    fn interpolated(&mut self, live: &LiveTag) -> Option<Arc<TagSection>> {
        let (snapshot, state) = (self.snapshot, &self.snapshot.state);
        let [before, after] = live.around(snapshot.index, state.applied)?;
        let (earlier, later) = (self.changed(live, &before)?, self.changed(live, &after)?);
        let changes_again = |person: &Ordinal| later.binary_search(person).is_ok();
        if earlier.len() > COPIED_VALUES_MAX || earlier.iter().any(changes_again) {
            return None;
        }
        // After an error, the ordinary update finds and reports it.
        let mut update = SectionUpdate::new(&before.values, state.ordinals).ok()?;
        for person in earlier.iter().copied() {
            update.set(person, after.values.value(person).ok()?).ok()?;
        }
        let values = update.finish().ok()?;
        let next = LiveState {
            index: snapshot.index,
            applied: state.applied,
            ordinals: state.ordinals,
            values: Arc::clone(&values),
        };
        live.keep(next, last_removal(snapshot));
        Some(values)
    }

    /// The people whose values in `state` may be wrong at the snapshot's index, ascending.
    fn changed(&mut self, live: &LiveTag, state: &LiveState) -> Option<Arc<[Ordinal]>> {
        let (snapshot, tables) = (self.snapshot, live.all_tables.get()?);
        if state.applied < last_removal(snapshot) {
            return None;
        }
        let (after, through) = (
            state.index.min(snapshot.index),
            state.index.max(snapshot.index),
        );
        let is_same = |one: &&Changes| one.indexes == (after..through) && one.tables == *tables;
        if let Some(known) = self.changes.iter().find(is_same) {
            return known.people.clone();
        }
        let people = changed_in_memory(snapshot, tables, after, through).map(Arc::from);
        self.changes.push(Changes {
            tables: Arc::clone(tables),
            indexes: after..through,
            people: people.clone(),
        });
        people
    }
}
