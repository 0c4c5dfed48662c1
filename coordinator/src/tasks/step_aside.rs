//! Checks this coordinator's store and disk. While they fail (it is *sick*) and another coordinator
//! is healthy, it *steps aside*: it gives up the leadership and relays its clients' requests.

use std::time::Duration;

use tagma_core::LogIndex;
use tagma_store::{HealthTracker, StoreMonitor};
use tracing::warn;

use crate::{
    metrics,
    raft::RaftNode,
    service::{Context, Sickness},
};

/// Age up to which the leader's report of its health is trusted.
const REPORT_LIFETIME: Duration = Duration::from_secs(3);

/// Checks and reports this coordinator's health in a loop. Never returns.
pub(super) async fn watch_health(context: Context) {
    let raft = &context.raft;
    let sickness = context.state::<Sickness>();
    let mut store = StoreMonitor::new(context.store.clone());
    let mut node = HealthTracker::default();
    let mut queries = HealthTracker::default();
    let mut is_sick = false;
    loop {
        let applied = *raft.applied().borrow();
        let committed = raft.committed();
        // If the store fails for all nodes, followers must stop reporting as healthy before the
        // leader becomes sick. The leader notices the failure when it polls the store for a
        // recovery's fence.
        let is_leader = raft.leadership().borrow().is_leader;
        if !is_leader && healthy_leader(raft).is_none() {
            store.wake();
        }
        let store_check = store.check().await;
        let is_store_up = store_check.is_ok();
        let mut check = store_check.and_then(|()| check_disk(&context, applied, committed));
        if is_sick && check.is_ok() && context.directory.index() < applied {
            check = Err("the identity map is catching up with the journal".to_owned());
        }
        let health = node.observe(check);
        is_sick = health.fault.is_some();
        metrics::health(is_store_up, is_sick);
        raft.report_health(health);

        let is_healthy = |node| raft.health_of(node).is_healthy;
        if is_sick && raft.successor().is_some_and(is_healthy) {
            warn!("this coordinator is sick: transferring the leadership to a healthy one");
            // Writes in progress may never complete, so they are not awaited. Clients retry them.
            raft.hand_over().await;
        }
        let substitute = healthy_leader(raft).filter(|_| is_sick);
        if *sickness.substitute.borrow() != substitute {
            sickness.substitute.send_replace(substitute);
        }

        let catalog = context.catalog();
        let is_placed = catalog.shards.values().any(|shard| shard.owner.is_some());
        let served = if is_placed {
            context.served.check_shards(&catalog)
        } else {
            Ok(())
        };
        sickness
            .query_fault
            .send_replace(queries.observe(served).fault);
    }
}

/// Fails if disk space is low, or committed entries are not being applied. `applied` and
/// `committed` are the indexes at the previous check.
fn check_disk(context: &Context, applied: LogIndex, committed: LogIndex) -> Result<(), String> {
    context.room.check().map_err(|error| error.to_string())?;
    if applied < committed && *context.raft.applied().borrow() == applied {
        return Err("committed log entries are not being applied: check the disk".to_owned());
    }
    Ok(())
}

/// The address of the leader, if it is healthy.
pub(super) fn healthy_leader(raft: &RaftNode) -> Option<String> {
    let (leader, address) = raft.leadership().borrow().leader.clone()?;
    let is_current = raft.leader_silence()? < REPORT_LIFETIME;
    (is_current && raft.health_of(leader).is_healthy).then_some(address)
}
