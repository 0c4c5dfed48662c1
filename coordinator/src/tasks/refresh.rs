//! Refreshes the tags with `refresh: on_load` while this node leads, one run at a time.

use std::time::Duration;

use tagma_tag_health::RefreshPlanner;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::service::{Context, TagService};

const TICK: Duration = Duration::from_millis(500);

/// Runs until `stop`. Only the leader acts.
pub(crate) async fn refresh_tags(context: Context, stop: CancellationToken) {
    let tags = TagService::new(context.clone());
    let mut planner = RefreshPlanner::default();
    let work = async {
        loop {
            let now = context.raft.leadership().borrow().clone();
            if !now.is_leader || now.first_index_of_term.is_none() {
                planner = RefreshPlanner::default();
            } else if context.room.check().is_ok() && tags.refresh(&mut planner).await {
                continue;
            }
            sleep(TICK).await;
        }
    };
    tokio::select! {
        () = stop.cancelled() => {}
        () = work => {}
    }
}
