//! Lets dead letters expire that are older than they are kept.
//!
//! Owns the decision which ones are old, by the times in the log; the entry carries it to every
//! coordinator.

use std::time::Duration;

use tagma_core::catalog::{Catalog, Command, Expired};
use tokio::time::{MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::{clock::now_micros, proposal::propose_accepted, service::Context};

/// How often letters are looked at, at most.
const TICK: Duration = Duration::from_secs(60);

/// Runs until `stop`.
pub(crate) async fn expire_letters(context: Context, kept: Duration, stop: CancellationToken) {
    let kept_us = i64::try_from(kept.as_micros()).unwrap_or(i64::MAX);
    let mut ticks = interval(kept.min(TICK));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = ticks.tick() => {}
        }
        let leads = context.raft.leadership().borrow().is_leader;
        let Some(expired) = due(&context.catalog(), kept_us).filter(|_| leads) else {
            continue;
        };
        let command = Command::ExpireLetters {
            kept_us,
            expired: Some(expired),
        };
        if let Err(error) = propose_accepted(&context.raft, command, None).await {
            warn!(%error, "failed to expire dead letters");
        }
    }
}

/// The letters that are too old by now, where there may be any.
fn due(catalog: &Catalog, kept_us: i64) -> Option<Expired> {
    let mut known = catalog.producers.values();
    // Those that are forgotten may have left some.
    let has_letters = catalog.forgotten_producers > 0 || known.any(|one| one.rejected > 0);
    has_letters.then(|| catalog.due_letters(kept_us, now_micros()))?
}
