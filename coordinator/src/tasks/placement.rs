//! Assigns shards to live workers, and moves them off unreachable, drained and leaving ones.

use std::time::Duration;

use parking_lot::Mutex;
use tagma_core::catalog::{Command, Placer};
use tokio::time::Instant;
use tracing::info;

use super::{runner::Job, worker_warmup::WorkerWarmup};
use crate::{error::Result, proposal::propose_accepted, service::Context};

/// Interval between placement passes.
const TICK: Duration = Duration::from_millis(200);

/// Time that a new leader gives workers beyond their heartbeat timeout, before it moves a shard.
const GRACE: Duration = Duration::from_millis(500);

/// The longest normal gap between two passes. A longer one means that this process was suspended
/// and missed heartbeats, so it gives workers the same grace period as a new leader.
const STALL: Duration = Duration::from_millis(1_000);

/// Maximum shards placed by one entry, to keep entries small. The rest follow in the next pass.
const SHARDS_PER_ENTRY: usize = 4_096;

/// Time for the workers of a new cluster to start before shards are first assigned.
const FIRST_GRACE: Duration = Duration::from_millis(500);

/// Notes when workers join. Followers call it too, because they may become leader.
pub(super) fn observe_workers(context: &Context) {
    let workers = context.state::<Mutex<WorkerWarmup>>();
    let seen = context.served.seen(&context.catalog());
    workers.lock().observe(&seen, Instant::now());
}

/// Places shards in a loop. A new worker gets its first shards after `warmup`.
#[tagma_macros::boxed]
pub(super) async fn run(job: &Job, warmup: Duration) {
    let mut placer = Placer::default();
    let mut listening_since = Instant::now();
    loop {
        let last_pass = Instant::now();
        let work = async {
            if last_pass.elapsed() > STALL {
                listening_since = Instant::now();
            }
            place(&job.context, &mut placer, warmup, listening_since).await
        };
        job.pass(TICK, Box::pin(work)).await;
    }
}

async fn place(
    context: &Context,
    placer: &mut Placer,
    warmup: Duration,
    listening_since: Instant,
) -> Result<()> {
    let now = Instant::now();
    let catalog = context.catalog();
    let is_new = catalog.shards.values().all(|shard| shard.owner.is_none());
    let grace = if is_new {
        FIRST_GRACE
    } else {
        context.served.timeout + GRACE
    };
    if now - listening_since < grace {
        return Ok(());
    }
    let mut seen = context.served.seen(&catalog);
    let joined = context.state::<Mutex<WorkerWarmup>>();
    joined.lock().withhold(&catalog, &mut seen, warmup, now);
    let mut placements = placer.place(&catalog, &seen);
    placements.truncate(SHARDS_PER_ENTRY);
    if placements.is_empty() {
        return Ok(());
    }
    let shards = placements.len();
    let workers = seen.live.len();
    info!(shards, workers, "assigning shards to workers");
    propose_accepted(&context.raft, Command::PlaceShards { placements }, None).await?;
    Ok(())
}
