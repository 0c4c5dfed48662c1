//! Publishes manual tags while this node leads. [`Publisher`] decides when a tag runs.

use std::time::Duration;

use tagma_core::schema::Name;
use tagma_manual_tags::{Publisher, Result, TagRunner};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::service::{Context, TagService, manual::ManualHost};

const TICK: Duration = Duration::from_millis(200);

/// Runs until `stop`. Only the leader acts.
pub(crate) async fn run_manual_tags(context: Context, stop: CancellationToken) {
    let host = ManualHost::new(context.clone());
    let runner = ManualTagRunner(TagService::new(context.clone()));
    let mut publisher = Publisher::default();
    let work = async {
        loop {
            sleep(TICK).await;
            let now = context.raft.leadership().borrow().clone();
            if now.is_leader && now.first_index_of_term.is_some() {
                publisher.check_all(&host, &runner).await;
            } else {
                publisher = Publisher::default();
            }
        }
    };
    tokio::select! {
        () = stop.cancelled() => {}
        () = work => {}
    }
}

struct ManualTagRunner(TagService);

#[tagma_macros::async_impl]
impl TagRunner for ManualTagRunner {
    async fn run(&self, tag: &Name) -> Result<()> {
        let names = [tag.to_string()];
        let run = self.0.begin(&names, None, String::new(), true).await?;
        self.0.carry_out(run).await?;
        Ok(())
    }
}
