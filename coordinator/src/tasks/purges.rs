//! Purges erased people while this coordinator leads. [`PurgeDriver`] decides when and what.

use std::time::Duration;

use tagma_privacy::{PrivacyState, PurgeDriver};
use tokio_util::sync::CancellationToken;

use crate::{
    backup::replay::wait_for_replay,
    service::{Context, privacy::PrivacyHost},
};

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Sets the deadline of erasures immediately, and returns the task, which runs until `stop`.
pub(crate) fn run_purges(
    context: Context,
    deadline: Duration,
    stop: CancellationToken,
) -> impl Future<Output = ()> {
    context.state::<PrivacyState>().set_deadline(deadline);
    async move {
        stop.run_until_cancelled(run_terms(&context)).await;
    }
}

/// Returns if the consensus stops.
async fn run_terms(context: &Context) -> Option<()> {
    let mut leadership = context.raft.leadership();
    loop {
        let leading = leadership.wait_for(|now| now.is_leader && now.first_index_of_term.is_some());
        let term = leading.await.ok()?.term;
        let ended = async {
            let ended = leadership.wait_for(|now| !now.is_leader || now.term != term);
            ended.await.ok().map(drop)
        };
        tokio::select! {
            () = drive(context) => {}
            ended = ended => ended?,
        }
    }
}

async fn drive(context: &Context) {
    let host = PrivacyHost::new(context.clone());
    wait_for_replay(&context.raft).await;
    let mut driver = PurgeDriver::default();
    loop {
        if !driver.poll(&host).await {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}
