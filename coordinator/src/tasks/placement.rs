//! Gives shards to live workers, and takes them from silent, drained and leaving ones.

use std::time::Duration;

use tagma_core::catalog::{Catalog, Command, Placer, ShardPlacement};
use tokio::time::{Instant, MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::worker_warmup::WorkerWarmup;
use crate::{proposal::propose_accepted, service::Context};

/// How often owners are looked at.
const TICK: Duration = Duration::from_millis(200);

/// Time that a new leader gives workers to be heard before it moves a shard.
const GRACE: Duration = Duration::from_millis(2_500);

/// Longest time between two looks. After a longer one this process was stopped, and has heard
/// nobody meanwhile: it gives workers time as a new leader does.
const STALL: Duration = Duration::from_millis(1_000);

/// Shards that one entry places: entries are small. The others follow with the next look.
const SHARDS_PER_ENTRY: usize = 4_096;

/// Time for the workers of a new cluster to come up before shards are first given.
const FIRST_GRACE: Duration = Duration::from_millis(500);

/// Runs until `stop`. A new worker gets its first shards after `warmup`.
pub(crate) async fn place_shards(context: Context, warmup: Duration, stop: CancellationToken) {
    let mut warmup = WorkerWarmup::new(warmup);
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut leads_since: Option<Instant> = None;
    let mut placer = Placer::default();
    loop {
        let looked = Instant::now();
        tokio::select! {
            () = stop.cancelled() => return,
            _ = ticks.tick() => {}
        }
        warmup.observe(&context.catalog(), Instant::now());
        if looked.elapsed() > STALL || !context.raft.leadership().borrow().is_leader {
            leads_since = None;
            continue;
        }
        let since = *leads_since.get_or_insert_with(Instant::now);
        tick(&context, &mut placer, &warmup, since).await;
    }
}

async fn tick(context: &Context, placer: &mut Placer, warmup: &WorkerWarmup, leads_since: Instant) {
    let catalog = context.catalog();
    let mut seen = context.served.seen(&catalog);
    warmup.withhold(&catalog, &mut seen, Instant::now());
    let is_new = catalog
        .shards
        .values()
        .all(|assignment| assignment.owner.is_none());
    let grace = if is_new { FIRST_GRACE } else { GRACE };
    if leads_since.elapsed() < grace {
        return;
    }
    let mut placements = placer.place(&catalog, &seen);
    placements.truncate(SHARDS_PER_ENTRY);
    let (shards, workers) = (placements.len(), seen.live.len());
    let Some(command) = entry(&catalog, placements) else {
        return;
    };
    info!(shards, workers, "assigning shards to workers");
    if let Err(error) = propose_accepted(&context.raft, command, None).await {
        warn!(%error, "failed to assign shards to workers");
    }
}

/// What brings placements about, if anything. As long as a coordinator may not know them, in the
/// first moments of a cluster and while one is upgraded, shards without a live owner get one all
/// the same; the others stay where they are.
fn entry(catalog: &Catalog, placements: Vec<ShardPlacement>) -> Option<Command> {
    if placements.is_empty() {
        return None;
    }
    let owners = placements.iter().filter_map(|placement| {
        let now = catalog.shards.get(&placement.shard)?;
        let is_new = now.owner != Some(placement.owner);
        is_new.then_some((placement.shard, placement.owner, now.epoch))
    });
    let owners: Vec<_> = owners.collect();
    let place = Command::PlaceShards { placements };
    if place.level() <= catalog.level {
        return Some(place);
    }
    (!owners.is_empty()).then_some(Command::AssignShards { owners })
}

#[cfg(test)]
mod tests {
    use tagma_core::{
        LogIndex, NodeId, ShardEpoch, ShardId,
        catalog::{Assignment, FEATURE_LEVEL},
    };

    use super::*;

    #[test]
    fn shards_get_an_owner_where_a_coordinator_does_not_know_placements() {
        let shard = |number| ShardId::new(number).expect("a shard");
        let mut catalog = Catalog::default();
        catalog.shards.insert(shard(1), Assignment::default());
        let owned = Assignment {
            owner: Some(NodeId(1)),
            ..Assignment::default()
        };
        catalog.shards.insert(shard(2), owned);
        let placements = [1, 2].map(|number| ShardPlacement {
            shard: shard(number),
            owner: NodeId(1),
            replicas: vec![NodeId(2)],
            seen: LogIndex::ZERO,
        });
        let owners = vec![(shard(1), NodeId(1), ShardEpoch(0))];
        let assign = Command::AssignShards { owners };
        assert_eq!(entry(&catalog, placements.to_vec()), Some(assign));
        assert_eq!(entry(&catalog, placements[1..].to_vec()), None);
        catalog.level = FEATURE_LEVEL;
        let placements = placements.to_vec();
        let place = Command::PlaceShards {
            placements: placements.clone(),
        };
        assert_eq!(entry(&catalog, placements), Some(place));
    }
}
