//! Settles people after a load was undone: everybody who had rows of it is looked at, and taken
//! apart, let go or left as they are.
//!
//! A deleted table is repaired in the same way, as if all of its rows were one load.
//!
//! Owns the order: merges that were decided before land first, loads are settled one after the
//! other, shards in order, some people at a time. What is pending stands in the catalog. Whoever
//! leads next begins from the front, and finds nothing to do where people are settled.

mod batches;

use std::{collections::BTreeSet, time::Duration};

use tagma_core::{
    LogIndex, OneId, ShardId,
    catalog::{Catalog, Command, DropTable, ProducerId, RequestId},
    limits::PEOPLE_PER_LANDING,
    schema::Name,
};
use tagma_store::crash_point;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use self::batches::RepairBatches;
use crate::{
    error::Result,
    proposal::propose_accepted,
    query::{UndoneLoad, Unsettled},
    sequencer::PeopleChange,
    service::{Context, MergeWaiters, UndoProgress},
};

/// Pause after people could not be settled.
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(1);

/// Runs until `stop`.
pub(crate) async fn settle_undone(context: Context, stop: CancellationToken) {
    let (mut applied, mut leadership) = (context.raft.applied(), context.raft.leadership());
    let mut look: Option<Look> = None;
    loop {
        applied.borrow_and_update();
        let now = leadership.borrow_and_update().clone();
        // A new leader first applies what came before its term: people who were settled then are
        // not there any more, and would be settled, and counted, once more.
        let knows_all = now.is_leader && now.first_index_of_term.is_some();
        look = match knows_all {
            true => next(look, &context.catalog()),
            false => None,
        };
        let settling = async {
            match &mut look {
                Some(look) => look.settle(&context).await.map(|()| true),
                None => Ok(false),
            }
        };
        let settled = tokio::select! {
            () = stop.cancelled() => return,
            settled = settling => settled,
        };
        if let Err(error) = &settled {
            warn!(%error, "identity repair after an undo failed, will retry");
        }
        if matches!(settled, Ok(true)) {
            continue;
        }
        tokio::select! {
            () = stop.cancelled() => return,
            () = tokio::time::sleep(PAUSE_AFTER_FAILURE), if settled.is_err() => {}
            changed = applied.changed(), if settled.is_ok() => if changed.is_err() { return },
            changed = leadership.changed() => if changed.is_err() { return },
        }
    }
}

/// The look at the people of the first load that is pending, which may have begun.
fn next(begun: Option<Look>, catalog: &Catalog) -> Option<Look> {
    let (load, at) = catalog.pending_undos.iter().next()?;
    let begun = begun.filter(|look| look.load == *load);
    begun.or_else(|| Look::at(catalog, *load, *at))
}

/// A look at everybody who had rows of a load.
struct Look {
    load: ProducerId,
    /// When it was undone.
    undone: LogIndex,
    table: Name,
    shards: Vec<ShardId>,
    /// The start of the next page.
    position: Position,
    /// The people before this position are repaired. From here to `position`, some are waiting.
    finished: Position,
    /// People whose rows must move. Reading whole rows is expensive, so they wait for more.
    waiting: BTreeSet<OneId>,
    in_place: RepairBatches,
    moving: RepairBatches,
}

/// A position among the people of all shards.
#[derive(Debug, Clone, Copy, Default)]
struct Position {
    /// An index into [`Look::shards`].
    shard: usize,
    /// `None`: before the shard's first person.
    after: Option<OneId>,
}

impl Position {
    /// The position after a page that starts here.
    fn after(self, page: &Unsettled) -> Self {
        Self {
            shard: self.shard + usize::from(page.through.is_none()),
            after: page.through,
        }
    }
}

impl Look {
    fn at(catalog: &Catalog, load: ProducerId, undone: LogIndex) -> Option<Self> {
        let (table, schema) = match catalog.table_deletions.get(&load) {
            Some(deletion) => (&deletion.schema.name, Some(&deletion.schema)),
            None => {
                let table = &catalog.producers.get(&load)?.load.as_ref()?.table;
                (table, catalog.table_at(table.as_str(), undone))
            }
        };
        // Nobody has rows of a reference table.
        let is_of_people = schema.is_none_or(|schema| schema.kind.is_of_people());
        let shards = catalog.shards.keys().copied().filter(|_| is_of_people);
        Some(Self {
            load,
            undone,
            table: table.clone(),
            shards: shards.collect(),
            position: Position::default(),
            finished: Position::default(),
            waiting: BTreeSet::new(),
            in_place: RepairBatches::in_place(load),
            moving: RepairBatches::moving(load),
        })
    }

    /// Goes on until everybody is settled.
    ///
    /// # Errors
    /// NotLeader, Unavailable: the same look may go on.
    async fn settle(&mut self, context: &Context) -> Result<()> {
        let _waiting = MergeWaiters::shared(context).wait();
        self.others_have_landed(context).await;
        crash_point("undo.after_retract");
        let mut found = find(context, self.page(self.position)).await?;
        while self.position.shard < self.shards.len() {
            let catalog = context.catalog();
            UndoProgress::shared(context).set(self.load, self.left(&catalog));
            let next = self.position.after(&found);
            let mut people: BTreeSet<OneId> = found.people.into_iter().collect();
            people.extend(survivors(context, &catalog, found.merged).await?);
            // The worker examines the next page meanwhile.
            let ahead = find(context, self.page(next));
            let (ahead, repaired) = tokio::join!(ahead, self.repair_page(context, people, next));
            let repaired = repaired.inspect_err(|_| self.rewind())?;
            found = ahead?;
            // A second repair would count a removed person again.
            found.people.retain(|person| !repaired.contains(person));
        }
        crash_point("undo.before_finish");
        let finished = self.finish(context).await?;
        crash_point("undo.after_finish");
        UndoProgress::shared(context).set(self.load, 0);
        info!(
            load = self.load.0,
            table = %self.table,
            log_index = finished.0,
            "identity repair after an undo finished"
        );
        Ok(())
    }

    /// The request for the page at a position; `None` after the last shard.
    fn page(&self, position: Position) -> Option<(ShardId, UndoneLoad)> {
        let page = UndoneLoad {
            load: self.load,
            table: self.table.clone(),
            after: position.after,
        };
        Some((*self.shards.get(position.shard)?, page))
    }

    /// Repairs the people of the page that ends at `next`, or lets them wait. Returns all who were
    /// repaired, with the people merged into them.
    async fn repair_page(
        &mut self,
        context: &Context,
        people: BTreeSet<OneId>,
        next: Position,
    ) -> Result<BTreeSet<OneId>> {
        let outcome = self.in_place.repair(context, people).await?;
        let mut repaired = outcome.repaired;
        self.waiting.retain(|person| !repaired.contains(person));
        self.waiting.extend(outcome.skipped);
        if next.shard != self.position.shard || self.waiting.len() >= PEOPLE_PER_LANDING {
            let waiting = std::mem::take(&mut self.waiting);
            repaired.extend(self.moving.repair(context, waiting).await?.repaired);
        }
        self.position = next;
        if self.waiting.is_empty() {
            self.finished = next;
        }
        Ok(repaired)
    }

    /// After a failure, it is unknown who was repaired. The workers find the others again.
    fn rewind(&mut self) {
        self.position = self.finished;
        self.waiting.clear();
    }

    /// Records that the repair has finished. For a deleted table, this also removes its rows.
    async fn finish(&self, context: &Context) -> Result<LogIndex> {
        let load = self.load;
        let kept = self.in_place.kept.union(&self.moving.kept).count() as u64;
        let catalog = context.catalog();
        if !catalog.table_deletions.contains_key(&load) {
            let finish = Command::FinishUndo { load, kept };
            return Ok(propose_accepted(&context.raft, finish, None).await?.index);
        }
        let change = PeopleChange::DropTable(DropTable {
            deletion: load,
            kept,
            identifier_types: catalog.identifier_types_deleted_by(load),
        });
        let request = RequestId(format!("drop-table-{}", load.0));
        Ok(context.sequencer.change(change, request).await?.index)
    }

    /// Merges that the load may have decided bring rows to people who are looked at.
    async fn others_have_landed(&self, context: &Context) {
        let mut applied = context.raft.applied();
        let have_landed = || {
            let catalog = context.catalog();
            let mut decided = catalog.pending_merges.values();
            catalog.pending_unmerges.is_empty() && !decided.any(|at| *at <= self.undone)
        };
        // A node that stops ends this, too.
        let _ = applied.wait_for(|_| have_landed()).await;
    }

    /// People whose turn has not come.
    fn left(&self, catalog: &Catalog) -> u64 {
        let ordinals = |shard: &ShardId| {
            let next = catalog
                .people
                .next_ordinal
                .get(usize::from(shard.get()) - 1);
            u64::from(next.copied().unwrap_or(0))
        };
        let Position { shard, after } = self.position;
        let all: u64 = self.shards.iter().skip(shard).map(ordinals).sum();
        all.saturating_sub(after.map_or(0, |after| u64::from(after.ordinal()) + 1))
    }
}

/// The people of a page who may need a repair; none if there is no page.
async fn find(context: &Context, page: Option<(ShardId, UndoneLoad)>) -> Result<Unsettled> {
    let Some((shard, page)) = page else {
        return Ok(Unsettled::default());
    };
    let (catalog, router) = (context.catalog(), &context.router);
    router
        .find_unsettled(&catalog, catalog.applied, (shard, &page))
        .await
}

/// Who people are that were merged away since the load was undone; nobody where they have gone.
async fn survivors(
    context: &Context,
    catalog: &Catalog,
    merged: Vec<OneId>,
) -> Result<BTreeSet<OneId>> {
    context.directory.reached(catalog.applied).await?;
    let map = context.directory.snapshot();
    let people = merged.into_iter();
    let survivors = people.filter_map(|one| {
        let root = map.forest().root(one);
        (root != one).then_some(root)
    });
    let mut alive = BTreeSet::new();
    for person in survivors.collect::<BTreeSet<OneId>>() {
        let known = context.router.identifiers(catalog, catalog.applied, person);
        if known.await?.is_some() {
            alive.insert(person);
        }
    }
    Ok(alive)
}
