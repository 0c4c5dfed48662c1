//! The identity repair of one shard: its people page by page, in ascending order.
//!
//! It repairs only people of its own shard, so that shards can be repaired concurrently. People who
//! were merged away since the undo are left to the caller.

use std::collections::BTreeSet;

use tagma_core::{OneId, ShardId, catalog::Catalog, limits::PEOPLE_PER_LANDING};

use super::{Job, batches::RepairBatches};
use crate::{
    error::Result,
    query::{UndoneLoad, Unsettled},
};

/// A position among the people of a shard.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Position {
    Start,
    After(OneId),
    End,
}

/// The progress in one shard.
pub(super) struct ShardRepair {
    shard: ShardId,
    /// The start of the next page.
    position: Position,
    /// The people before this position are repaired. From here to `position`, some are still in
    /// `waiting`.
    finished: Position,
    /// People whose rows must move. Reading whole rows is expensive, so they are collected into
    /// large batches.
    waiting: BTreeSet<OneId>,
    in_place: RepairBatches,
    moving: RepairBatches,
    /// People who were merged away before their turn. Their survivors need the repair.
    pub(super) merged: BTreeSet<OneId>,
}

impl ShardRepair {
    pub(super) fn new(shard: ShardId) -> Self {
        Self {
            shard,
            position: Position::Start,
            finished: Position::Start,
            waiting: BTreeSet::new(),
            in_place: RepairBatches::in_place(),
            moving: RepairBatches::moving(),
            merged: BTreeSet::new(),
        }
    }

    /// Continues to the end of the shard.
    ///
    /// # Errors
    /// Those of the workers, the sequencer and Raft. Calling it again continues the repair.
    pub(super) async fn run(&mut self, job: &Job<'_>) -> Result<()> {
        let mut found = find(job, self.shard, self.position).await?;
        while self.position != Position::End {
            let next = found.through.map_or(Position::End, Position::After);
            let left = self.left(&job.catalog);
            // The worker examines the next page meanwhile.
            let ahead = find(job, self.shard, next);
            let (ahead, repaired) = tokio::join!(ahead, self.repair_page(job, found, next));
            repaired.inspect_err(|_| self.rewind())?;
            job.advance(left.saturating_sub(self.left(&job.catalog)));
            found = ahead?;
        }
        Ok(())
    }

    /// People with too many rows to be repaired.
    pub(super) fn kept(&self) -> impl Iterator<Item = &OneId> {
        self.in_place.kept.iter().chain(&self.moving.kept)
    }

    /// The number of people not examined yet.
    pub(super) fn left(&self, catalog: &Catalog) -> u64 {
        let ordinals = &catalog.people.next_ordinal;
        let all = ordinals.get(usize::from(self.shard.get()) - 1);
        let all = u64::from(all.copied().unwrap_or(0));
        match self.position {
            Position::Start => all,
            Position::After(last) => all.saturating_sub(u64::from(last.ordinal()) + 1),
            Position::End => 0,
        }
    }

    /// Repairs the people of the page that ends at `next`. Those whose rows must move are added to
    /// `waiting`, which is repaired once it is large or the shard ends.
    async fn repair_page(&mut self, job: &Job<'_>, page: Unsettled, next: Position) -> Result<()> {
        self.merged.extend(page.merged);
        let outcome = self.in_place.repair(job, page.people).await?;
        self.merged.extend(outcome.merged);
        self.waiting.extend(outcome.skipped);
        if next == Position::End || self.waiting.len() >= PEOPLE_PER_LANDING {
            let waiting = Vec::from_iter(std::mem::take(&mut self.waiting));
            let outcome = self.moving.repair(job, waiting).await?;
            self.merged.extend(outcome.merged);
        }
        self.position = next;
        if self.waiting.is_empty() {
            self.finished = next;
        }
        Ok(())
    }

    /// Returns to the last `finished` position. After a failure, it is unknown who was repaired, so
    /// the workers search again for the people who still need it.
    fn rewind(&mut self) {
        self.position = self.finished;
        self.waiting.clear();
    }
}

/// The people who may need a repair in the page at a position.
async fn find(job: &Job<'_>, shard: ShardId, position: Position) -> Result<Unsettled> {
    let after = match position {
        Position::Start => None,
        Position::After(last) => Some(last),
        Position::End => return Ok(Unsettled::default()),
    };
    let page = UndoneLoad {
        load: job.load,
        table: job.table.clone(),
        after,
    };
    let (catalog, router) = (job.context.catalog(), &job.context.router);
    let found = router.find_unsettled(&catalog, catalog.applied, (shard, &page));
    let mut found = found.await?;
    job.context.directory.reached(catalog.applied).await?;
    // Keeps only the people who were merged. The others were removed by an earlier attempt.
    let map = job.context.directory.snapshot();
    found.merged.retain(|one| map.forest().root(*one) != *one);
    Ok(found)
}
