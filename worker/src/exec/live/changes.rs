//! The people whose value of a live tag may differ between two indexes.
//!
//! The set is the same in both directions, so a tag's values can also be updated to an earlier
//! index.

use std::collections::BTreeMap;
use std::sync::Arc;

use tagma_core::id::{Owners, RowSeq};
use tagma_core::schema::{Name, TableSchema};
use tagma_core::time::Zone;
use tagma_core::{LogIndex, OneId, Ordinal};
use tagma_sql::run::SectionMeta;
use tagma_sql::tables::{ChangedRows, RowCache};

use super::inputs::Step;
use super::repeats::RowComparison;
use super::rows::hot_oneids;
use crate::exec::Result;
use crate::exec::snapshot::Snapshot;
use crate::tags::LiveState;

/// If more than one person in this many has changed, a scan for all people is cheaper.
const PEOPLE_SHARE: usize = 8;

/// If loads that only repeat rows can be detected (see `repeats`), the limit on the number of
/// changed people is multiplied by this.
const COMPARED_FACTOR: usize = 2;

/// New rows are compared with old ones only if more than one person in this many has some. Exports
/// of a source repeat rows in bulk, whereas the few rows of a stream have usually changed.
const COMPARED_SHARE: usize = 256;

/// Up to this many changed people are always computed individually, however small the shard is.
const PEOPLE_MIN: usize = 4_096;

/// The index of the last expiry of rows, or 0.
pub(super) fn last_expiry(snapshot: &Snapshot) -> LogIndex {
    let tables = snapshot.state.hidden.values();
    let cutoffs = tables.filter_map(|hidden| Some(hidden.cutoff()?.index));
    cutoffs.max().unwrap_or_default()
}

/// The index of the last expiry or erasure, or 0.
pub(super) fn last_removal(snapshot: &Snapshot) -> LogIndex {
    last_expiry(snapshot).max(snapshot.state.erased.last())
}

/// The people who have changed after one index and up to another, ascending, for a tag that reads
/// `tables`. Expiries and erasures are ignored. `None` if they are many or cannot be determined
/// from the unflushed rows, as after a flush, an undo or a change of a reference table.
pub(super) fn changed_in_memory(
    snapshot: &Snapshot,
    tables: &[Name],
    after: LogIndex,
    through: LogIndex,
) -> Option<Vec<Ordinal>> {
    let state = &*snapshot.state;
    if after < state.floor() || state.retracted.has_between(after, through) {
        return None;
    }
    let left = state.departed.left(after, through);
    let mut people = Vec::from_iter(left.into_iter().map(OneId::ordinal));
    for range in state.people.changed(after, through) {
        if people.len() + range.len() > PEOPLE_MIN {
            return None;
        }
        people.extend(range);
    }
    for table in tables {
        snapshot.check_not_deleted(table, after).ok()?;
        if may_be_flushed(snapshot, table, after, through) {
            return None;
        }
        if let Some(hidden) = state.hidden.get(table)
            && (hidden.replaced_before(after) != hidden.replaced_before(through)
                || !hidden.reranked(after, through).is_empty())
        {
            return None;
        }
        for batch in snapshot.hot_batches(table, after, through) {
            if people.len() + batch.num_rows() > PEOPLE_MIN {
                return None;
            }
            let oneids = hot_oneids(batch).iter();
            // No tag reads the rows of guests, or those that wait for their parent.
            for oneid in oneids.filter(|oneid| Owners::People.includes(**oneid)) {
                // A row of a reference table has no person and may change anyone's value, so return
                // `None`.
                people.push(OneId::from_i64(*oneid)?.ordinal());
            }
        }
    }
    people.sort_unstable();
    people.dedup();
    Some(people)
}

/// Whether a run of `table` may have rows that arrived or moved in between two indexes.
fn may_be_flushed(snapshot: &Snapshot, table: &Name, after: LogIndex, through: LogIndex) -> bool {
    let state = &snapshot.state;
    let Some(table) = state.tables.get(table).filter(|_| after < state.flushed) else {
        return false;
    };
    let arrived = RowSeq::end_of(after).0..RowSeq::end_of(through).0;
    let may_have = |section: &SectionMeta| {
        (section.seq.max >= arrived.start && section.seq.min < arrived.end)
            || section
                .from
                .is_some_and(|from| from.max > after.0.cast_signed())
    };
    table
        .runs
        .iter()
        .flat_map(|run| &run.sections)
        .any(may_have)
}

/// The cache key of a search for the changed people of one table, within one update.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct TableSearch {
    table: Name,
    start: LogIndex,
    ignores_repeats: bool,
}

/// Finds the changes for the tags of one update. Each table is searched once per starting index.
pub(super) struct ChangeFinder<'a> {
    snapshot: &'a Snapshot,
    cache: &'a RowCache,
    steps: &'a [Step],
    limit: usize,
    /// The changed people that each search has found; `None`: any person may have changed.
    by_table: BTreeMap<TableSearch, Option<Vec<Ordinal>>>,
}

impl<'a> ChangeFinder<'a> {
    pub(super) fn new(snapshot: &'a Snapshot, cache: &'a RowCache, steps: &'a [Step]) -> Self {
        Self {
            snapshot,
            cache,
            steps,
            limit: PEOPLE_MIN.max(snapshot.state.ordinals as usize / PEOPLE_SHARE),
            by_table: BTreeMap::new(),
        }
    }

    /// The people to compute again, ascending, alive or not; `None`: all people.
    pub(super) async fn people(
        &mut self,
        step: &Step,
        start: &LiveState,
    ) -> Result<Option<Vec<Ordinal>>> {
        let (state, index) = (&*self.snapshot.state, self.snapshot.index);
        let (after, through) = (start.index.min(index), start.index.max(index));
        // Expiries cannot be traced to people, and other changes are recorded only from the floor
        // on.
        let has_expired = |table: &Arc<TableSchema>| {
            let cutoff = state.hidden.get(&table.name).and_then(|one| one.cutoff());
            cutoff.is_some_and(|cutoff| cutoff.index > start.applied)
        };
        if after < state.floor() || step.tables.iter().any(has_expired) {
            return Ok(None);
        }
        let left = state.departed.left(after, through);
        let mut people = Vec::from_iter(left.into_iter().map(OneId::ordinal));
        // A new person has a value only through rows, unless the tag reads `people`.
        let end = if step.reads_people {
            Ordinal::MAX
        } else {
            start.ordinals
        };
        for range in state.people.changed(after, through) {
            people.extend((range.start..range.end.min(end)).take(self.limit + 1));
            if people.len() > self.limit {
                return Ok(None);
            }
        }
        for table in &step.tables {
            let key = TableSearch {
                table: table.name.clone(),
                start: start.index,
                ignores_repeats: !step.interleaves_tables,
            };
            if !self.by_table.contains_key(&key) {
                let found = self
                    .of_table(table, after, through, key.ignores_repeats)
                    .await?;
                self.by_table.insert(key.clone(), found);
            }
            match &self.by_table[&key] {
                Some(found) => people.extend(found),
                None => return Ok(None),
            }
        }
        people.sort_unstable();
        people.dedup();
        if people.len() > self.limit {
            return Ok(None);
        }
        // No query reads erased people, but their values must be removed from memory too.
        if state.erased.last() > start.applied {
            let erased = state.erased.unpurged().people.iter();
            let erased = erased.filter_map(OneId::from_i64);
            let own = erased.filter(|person| person.shard() == self.snapshot.shard);
            people.extend(own.map(OneId::ordinal).filter(|one| *one < start.ordinals));
            people.sort_unstable();
            people.dedup();
        }
        Ok(Some(people))
    }

    async fn of_table(
        &self,
        table: &Arc<TableSchema>,
        after: LogIndex,
        through: LogIndex,
        ignores_repeats: bool,
    ) -> Result<Option<Vec<Ordinal>>> {
        let snapshot = self.snapshot;
        let mut at = snapshot.table_of_runs(Arc::clone(table), Zone::UTC)?;
        let Some(changed) = ChangedRows::between(&at, after, through) else {
            return Ok(None);
        };
        let first = if changed.has_earlier_rows() {
            LogIndex::ZERO
        } else {
            after
        };
        let hot = snapshot.hot_batches(&table.name, first, through);
        at.hot.extend(hot.cloned());
        let comparison = if ignores_repeats {
            RowComparison::new(snapshot, self.steps, table, after, through)
        } else {
            None
        };
        let limit = if comparison.is_some() {
            self.limit * COMPARED_FACTOR
        } else {
            self.limit
        };
        let Some(found) = self.cache.people_of(&at, &changed, limit).await? else {
            return Ok(None);
        };
        let mut oneids = found.oneids;
        if let Some(comparison) = comparison
            && oneids.len() > snapshot.state.ordinals as usize / COMPARED_SHARE
        {
            let oldest = changed.reranked_before(comparison.first_seq);
            let Some(corrected) = self.cache.people_of(&at, &oldest, limit).await? else {
                return Ok(None);
            };
            oneids = Box::pin(comparison.changed(self.cache, &oneids)).await?;
            oneids.extend(corrected.oneids);
        }
        if !table.kind.is_of_people() {
            return Ok(oneids.is_empty().then(Vec::new));
        }
        let people = oneids.into_iter().filter_map(OneId::from_i64);
        Ok(Some(people.map(OneId::ordinal).collect()))
    }
}
