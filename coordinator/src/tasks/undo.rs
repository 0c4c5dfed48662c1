//! Settles people after a load was undone: everybody who had rows of it is looked at, and taken
//! apart, let go or left as they are.
//!
//! A deleted table is repaired in the same way, as if all of its rows were one load.
//!
//! Owns the order: merges that were decided before land first, loads are settled one after the
//! other, shards in order, some people at a time. What is pending stands in the catalog. Whoever
//! leads next begins from the front, and finds nothing to do where people are settled.

use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, Instant},
};

use tagma_core::{
    ErrorKind, LogIndex, OneId, ShardId,
    catalog::{Catalog, Command, DropTable, ProducerId, RequestId},
    limits::{LANDING_BYTES, PEOPLE_PER_LANDING, PERSON_BYTES_MAX},
    schema::Name,
};
use tagma_store::crash_point;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
    query::{CollectedRows, Leavers, UndoneLoad, named},
    sequencer::{AffectedPeople, IdentityRepair, PeopleChange},
    service::{Context, MergeWaiters, UndoProgress},
};

/// Pause after people could not be settled.
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(1);

/// Longest time for reading rows of people at once: half of what the sequencer stands still.
const READING_MAX: Duration = Duration::from_secs(5);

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
    /// Shards that are not done; the first one's people are done up to `after`.
    shards: Vec<ShardId>,
    after: Option<OneId>,
    /// People with too many rows to be taken apart.
    kept: BTreeSet<OneId>,
    /// Most people of one entry: fewer where reading their rows takes long or fails.
    at_once: usize,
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
            after: None,
            kept: BTreeSet::new(),
            at_once: PEOPLE_PER_LANDING,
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
        while let Some(shard) = self.shards.first().copied() {
            UndoProgress::shared(context).set(self.load, self.left(&context.catalog()));
            let catalog = context.catalog();
            let page = UndoneLoad {
                load: self.load,
                table: self.table.clone(),
                after: self.after,
            };
            let (router, index) = (&context.router, catalog.applied);
            let found = router
                .find_unsettled(&catalog, index, (shard, &page))
                .await?;
            let mut people: BTreeSet<OneId> = found.people.into_iter().collect();
            people.extend(survivors(context, &catalog, found.merged).await?);
            self.settle_all(context, people).await?;
            self.after = found.through;
            if found.through.is_none() {
                self.shards.remove(0);
            }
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

    /// Records that the repair has finished. For a deleted table, this also removes its rows.
    async fn finish(&self, context: &Context) -> Result<LogIndex> {
        let (load, kept) = (self.load, self.kept.len() as u64);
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
        let all: u64 = self.shards.iter().map(ordinals).sum();
        all.saturating_sub(self.after.map_or(0, |after| u64::from(after.ordinal()) + 1))
    }

    /// Settles people, one entry after the other.
    async fn settle_all(&mut self, context: &Context, mut people: BTreeSet<OneId>) -> Result<()> {
        while !people.is_empty() {
            let readable = self.readable(context, &mut people).await?;
            if readable == 0 {
                continue;
            }
            let still = context.sequencer.still().await?;
            // Meanwhile some may have begun to move, or have got more rows.
            let (catalog, some) = at_rest(context, &mut people, readable);
            if some.is_empty() {
                continue;
            }
            let (rows, some) = collect(context, &catalog, still.index, some).await?;
            if some.is_empty() {
                continue;
            }
            crash_point("undo.before_settle");
            let touched = AffectedPeople {
                load: self.load,
                people: some.clone(),
                read_at: still.index,
                tables: named(rows.tables)?,
            };
            still.settle(IdentityRepair::Undone(touched)).await?;
            crash_point("undo.after_settle");
            people.retain(|person| some.binary_search(person).is_err());
        }
        Ok(())
    }

    /// How many people one entry can settle, from the first one at rest on; 0: look again.
    ///
    /// Writes wait while people are settled. So their rows are read once before: what takes long or
    /// fails does so while writes go on, and what is read again is at hand.
    ///
    /// # Errors
    /// Unavailable where their shard is, or reads too slowly.
    async fn readable(&mut self, context: &Context, people: &mut BTreeSet<OneId>) -> Result<usize> {
        let mut applied = context.raft.applied();
        applied.borrow_and_update();
        let (catalog, some) = at_rest(context, people, self.at_once);
        let Some(first) = some.first().copied() else {
            // Whatever lands next is applied first.
            let _landed = tokio::time::timeout(PAUSE_AFTER_FAILURE, applied.changed()).await;
            return Ok(0);
        };
        let begin = Instant::now();
        // For the next try, should this one fail: it may be for taking too long.
        let at_once = std::mem::replace(&mut self.at_once, some.len().div_ceil(2));
        let (_, some) = collect(context, &catalog, catalog.applied, some).await?;
        self.at_once = (at_once * 2).min(PEOPLE_PER_LANDING);
        if some.is_empty() {
            warn!(
                oneid = first.get(),
                "skipping identity repair for a person with too many rows"
            );
            self.kept.insert(first);
            people.remove(&first);
        } else if begin.elapsed() > READING_MAX {
            self.at_once = (some.len() / 2).max(1);
            let message = format!("reading rows of {} people took too long", some.len());
            return Err(Error::new(ErrorKind::Unavailable, message));
        }
        Ok(some.len())
    }
}

/// The first people of one shard into or out of whom no merge is pending, `most` at most. All may
/// have been merged since they were found: `people` become those whom they mean.
fn at_rest(
    context: &Context,
    people: &mut BTreeSet<OneId>,
    most: usize,
) -> (Arc<Catalog>, Vec<OneId>) {
    let (catalog, map) = (context.catalog(), context.directory.snapshot());
    *people = people.iter().map(|one| map.forest().root(*one)).collect();
    people.retain(|one| !map.is_erased(*one));
    let is_at_rest = |person: &OneId| {
        let tree = map.forest().subtree(*person);
        let mut moving = tree.iter();
        !moving.any(|one| catalog.pending_merges.contains_key(one))
    };
    let mut resting = people.iter().copied().filter(is_at_rest).peekable();
    let shard = resting.peek().map(|first| first.shard());
    let of_shard = resting.take_while(|one| Some(one.shard()) == shard);
    let some = of_shard.take(most).collect();
    (catalog, some)
}

/// All rows of as many people as fit, from the first one on, and who these are: nobody where the
/// first one alone has too many.
async fn collect(
    context: &Context,
    catalog: &Catalog,
    index: LogIndex,
    people: Vec<OneId>,
) -> Result<(CollectedRows, Vec<OneId>)> {
    let mut leavers = Leavers {
        shard: people[0].shard(),
        people,
        origins: Vec::new(),
        tables: Vec::new(),
        // As for a landing: most of the time goes into opening every run, however few are read.
        bytes_max: LANDING_BYTES,
        hidden_only: false,
    };
    let mut rows = context
        .router
        .collect_rows(catalog, index, &leavers)
        .await?;
    if rows.people == 0 {
        leavers.people.truncate(1);
        leavers.bytes_max = PERSON_BYTES_MAX;
        rows = context
            .router
            .collect_rows(catalog, index, &leavers)
            .await?;
    }
    leavers.people.truncate(rows.people);
    Ok((rows, leavers.people))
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
