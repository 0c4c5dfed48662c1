//! Updates the live tags of a shard in the background, on its owner and its replicas.

use std::convert::Infallible;
use std::time::{Duration, Instant};

use crate::exec::keep_up_live;
use crate::shard::Shard;
use crate::tags::Tags;

/// The pause between two updates. A request computes the people who changed during it.
const PAUSE: Duration = Duration::from_secs(1);

/// After a slow update, as during a bulk load, the pause is this many times its duration.
const PAUSE_FACTOR: u32 = 3;

/// Runs until it is dropped.
pub(super) async fn update_live_tags(tags: &Tags, shard: &Shard) -> Infallible {
    let mut pause = PAUSE;
    loop {
        tokio::time::sleep(pause).await;
        let start = Instant::now();
        keep_up_live(tags, shard).await;
        pause = PAUSE.max(start.elapsed() * PAUSE_FACTOR);
    }
}
