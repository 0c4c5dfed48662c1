//! Removes published tag values while this node leads: the scores of people who refuse
//! personalization, and erased people's values that are stored under other people.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::service::{Context, ScoreRemoval};

const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(5 * 60);
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// The pause after a pass is this many times as long as the pass, so that a stream of refusals is
/// handled in batches.
const PAUSE_FACTOR: u32 = 10;

/// Runs until `stop`. Only the leader acts.
pub(crate) async fn remove_refused_scores(context: Context, stop: CancellationToken) {
    let work = async {
        let mut removal = ScoreRemoval::default();
        loop {
            let (now, started) = (context.raft.leadership().borrow().clone(), Instant::now());
            if !now.is_leader || now.first_index_of_term.is_none() {
                removal = ScoreRemoval::default();
            } else if let Err(error) = removal.pass(&context).await {
                warn!(%error, "failed to remove refused or erased values from published tags");
                sleep(RETRY_PAUSE).await;
                continue;
            }
            sleep((started.elapsed() * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX)).await;
        }
    };
    stop.run_until_cancelled(work).await;
}
