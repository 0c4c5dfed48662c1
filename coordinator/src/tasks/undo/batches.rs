//! One entry of an identity repair: choosing its people, reading their rows, and the write barrier.
//!
//! Rows are read while writes continue, so a slow or unavailable worker delays only the repair.
//! Behind the barrier, the worker returns only the rows that were added meanwhile.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use bytes::Bytes;
use tagma_core::{
    ErrorKind, LogIndex, OneId,
    catalog::Catalog,
    limits::{BATCH_BYTES, LANDING_BYTES, PEOPLE_PER_LANDING, PERSON_BYTES_MAX},
};
use tagma_identity::IdentityMap;
use tagma_store::crash_point;
use tokio::sync::oneshot;
use tracing::warn;

use super::Job;
use crate::{
    error::{Error, Result},
    query::{Leavers, named},
    sequencer::{AffectedPeople, IdentityRepair},
    service::Context,
};

/// The longest wait for a log entry while all remaining people have pending merges.
const MERGE_WAIT: Duration = Duration::from_secs(1);

/// The longest read of rows after which the write barrier is still raised: half of the barrier's
/// timeout, because the worker may have to read all rows again.
const READING_MAX: Duration = Duration::from_secs(5);

/// Repairs people in batches, whose size follows the bytes and the time of the last read.
pub(super) struct RepairBatches {
    /// Whether only the rows' internal columns, such as `_origin`, are read. People whose rows must
    /// move are then skipped.
    hidden_only: bool,
    /// The maximum number of people in the next batch.
    size: usize,
    /// People with too many rows to be repaired.
    pub(super) kept: BTreeSet<OneId>,
}

/// What became of the people given to [`RepairBatches::repair`].
#[derive(Default)]
pub(super) struct RepairOutcome {
    /// People who were merged away before their turn. Their survivors may need the repair.
    pub(super) merged: Vec<OneId>,
    /// People whose rows must move, if only the hidden columns were read.
    pub(super) skipped: Vec<OneId>,
}

/// The rows of people of one shard at an index.
struct BatchRows {
    index: LogIndex,
    /// The people of the batch, ascending. `tables` may also have rows of other people.
    people: Vec<OneId>,
    /// Each table's name, and its rows as an Arrow IPC stream.
    tables: Vec<(String, Bytes)>,
    /// Whether `tables` has only the rows that were added after an earlier read.
    only_added: bool,
}

impl BatchRows {
    fn bytes(&self) -> usize {
        self.tables.iter().map(|(_, rows)| rows.len()).sum()
    }
}

impl RepairBatches {
    /// Batches that repair the people whose rows do not move.
    pub(super) fn in_place() -> Self {
        Self {
            hidden_only: true,
            size: PEOPLE_PER_LANDING,
            kept: BTreeSet::new(),
        }
    }

    /// Batches that read whole rows, and so can repair any person.
    pub(super) fn moving() -> Self {
        Self {
            hidden_only: false,
            size: PEOPLE_PER_LANDING / 4,
            ..Self::in_place()
        }
    }

    /// Repairs `people`, who must be alive and in ascending order, one entry at a time.
    ///
    /// # Errors
    /// Those of the workers, the sequencer and Raft. The last entry may have been committed
    /// nevertheless.
    pub(super) async fn repair(
        &mut self,
        job: &Job<'_>,
        mut people: Vec<OneId>,
    ) -> Result<RepairOutcome> {
        let context = job.context;
        let mut outcome = RepairOutcome::default();
        while !people.is_empty() {
            let next = self.read_next(context, &mut people, &mut outcome.merged);
            let Some(earlier) = next.await? else {
                continue;
            };
            let _turn = job.barrier.lock().await;
            let barrier = context.sequencer.still().await?;
            let map = context.directory.snapshot();
            let rows = self.update(context, &map, earlier, barrier.index).await?;
            if rows.people.is_empty() {
                continue;
            }
            crash_point("undo.before_settle");
            people.retain(|one| rows.people.binary_search(one).is_err());
            let affected = AffectedPeople {
                load: job.load,
                people: rows.people,
                read_at: rows.index,
                tables: named(rows.tables)?,
                hidden_only: self.hidden_only,
            };
            let (reply, skipped) = oneshot::channel();
            let repair = IdentityRepair::Undone(affected, reply);
            barrier.settle(repair).await?;
            crash_point("undo.after_settle");
            let skipped = skipped.await;
            let skipped = skipped.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
            outcome.skipped.extend(skipped);
        }
        Ok(outcome)
    }

    /// Reads the rows of the next batch while writes continue. `None`: try again. People who were
    /// merged away since they were found move to `merged`.
    async fn read_next(
        &mut self,
        context: &Context,
        people: &mut Vec<OneId>,
        merged: &mut Vec<OneId>,
    ) -> Result<Option<BatchRows>> {
        let mut applied = context.raft.applied();
        applied.borrow_and_update();
        let (catalog, map) = (context.catalog(), context.directory.snapshot());
        people.retain(|one| !map.is_erased(*one));
        merged.extend(people.extract_if(.., |one| map.forest().root(*one) != *one));
        if people.is_empty() {
            return Ok(None);
        }
        let all = people.iter().copied();
        let mut ready = all.filter(|one| is_ready(&catalog, &map, *one)).peekable();
        let Some(first) = ready.peek().copied() else {
            let _applied = tokio::time::timeout(MERGE_WAIT, applied.changed()).await;
            return Ok(None);
        };
        let of_shard = ready.take_while(|one| one.shard() == first.shard());
        let batch: Vec<OneId> = of_shard.take(self.size).collect();
        // Halves the size for the next attempt, in case this one times out.
        let size = std::mem::replace(&mut self.size, batch.len().div_ceil(2));
        let started = Instant::now();
        let rows = self.collect(context, catalog.applied, batch, None).await?;
        if rows.people.is_empty() {
            warn!(
                oneid = first.get(),
                "skipping identity repair for a person with too many rows"
            );
            self.size = size;
            self.kept.insert(first);
            people.retain(|one| *one != first);
            return Ok(None);
        }
        let (count, elapsed) = (rows.people.len(), started.elapsed());
        self.size = next_size(size, count, rows.bytes(), elapsed);
        if elapsed > READING_MAX {
            warn!(
                people = count,
                "reading rows for an identity repair took too long, will retry"
            );
            return Ok(None);
        }
        Ok(Some(rows))
    }

    /// Brings `rows` up to the write barrier's `index`, for those of their people who still pass
    /// [`is_ready`].
    async fn update(
        &self,
        context: &Context,
        map: &IdentityMap,
        mut rows: BatchRows,
        index: LogIndex,
    ) -> Result<BatchRows> {
        let catalog = context.catalog();
        rows.people.retain(|one| is_ready(&catalog, map, *one));
        if rows.people.is_empty() {
            return Ok(rows);
        }
        let known_at = Some(rows.index);
        let mut fresh = self.collect(context, index, rows.people, known_at).await?;
        if !fresh.only_added || fresh.people.is_empty() {
            return Ok(fresh);
        }
        if fresh.bytes() > BATCH_BYTES {
            // The earlier and the added rows together might exceed the size of a message.
            return self.collect(context, index, fresh.people, None).await;
        }
        rows.tables.append(&mut fresh.tables);
        Ok(BatchRows {
            index,
            people: fresh.people,
            tables: rows.tables,
            only_added: false,
        })
    }

    /// The rows of as many people as fit, from the first one on. The result has no people if the
    /// first one alone has too many rows.
    async fn collect(
        &self,
        context: &Context,
        index: LogIndex,
        people: Vec<OneId>,
        known_at: Option<LogIndex>,
    ) -> Result<BatchRows> {
        let (catalog, router) = (context.catalog(), &context.router);
        let mut leavers = Leavers {
            shard: people[0].shard(),
            people,
            origins: Vec::new(),
            tables: Vec::new(),
            // A large limit, because most of the time goes into opening every run file, however few
            // rows are read.
            bytes_max: LANDING_BYTES,
            hidden_only: self.hidden_only,
            distinct_only: self.hidden_only,
            known_at,
        };
        let mut rows = router.collect_rows(&catalog, index, &leavers).await?;
        if rows.people == 0 {
            leavers.people.truncate(1);
            leavers.bytes_max = PERSON_BYTES_MAX;
            rows = router.collect_rows(&catalog, index, &leavers).await?;
        }
        leavers.people.truncate(rows.people);
        Ok(BatchRows {
            index,
            people: leavers.people,
            tables: rows.tables,
            only_added: rows.only_added,
        })
    }
}

/// Whether a OneID is a person into or out of whom no merge is pending.
fn is_ready(catalog: &Catalog, map: &IdentityMap, person: OneId) -> bool {
    let pending = &catalog.pending_merges;
    let is_pending = |one: &OneId| pending.contains_key(one);
    map.forest().root(person) == person
        && !map.is_erased(person)
        && (pending.is_empty() || !map.forest().subtree(person).iter().any(is_pending))
}

/// The size of the next batch, after one of at most `size` people returned the rows of `people`.
/// A worker decodes the rows of all requested people, so it should get no more than will fit.
fn next_size(size: usize, people: usize, bytes: usize, elapsed: Duration) -> usize {
    let by_time = if elapsed > READING_MAX {
        people / 2
    } else if elapsed > READING_MAX / 2 {
        size
    } else {
        size * 2
    };
    let by_bytes = (LANDING_BYTES / 8 * 7) / bytes.div_ceil(people).max(1);
    by_time.min(by_bytes).clamp(1, PEOPLE_PER_LANDING)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batches_grow_until_they_are_large_or_slow() {
        const MIB: usize = 1 << 20;
        let next = |size, people, bytes, seconds| {
            next_size(size, people, bytes, Duration::from_secs(seconds))
        };
        assert_eq!(next(4_096, 4_096, MIB, 0), 8_192);
        assert_eq!(next(4_096, 3, 0, 0), 8_192);
        assert_eq!(next(16_384, 16_384, MIB, 0), PEOPLE_PER_LANDING);
        assert_eq!(next(4_096, 1_024, 32 * MIB, 0), 896);
        assert_eq!(next(4_096, 1, 40 * MIB, 0), 1);
        assert_eq!(next(4_096, 4_096, MIB, 3), 4_096);
        assert_eq!(next(4_096, 100, MIB, 6), 50);
        assert_eq!(next(1, 1, MIB, 6), 1);
    }
}
