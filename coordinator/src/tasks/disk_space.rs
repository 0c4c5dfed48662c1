//! Looks at the disks again and again.

use std::{sync::Arc, time::Duration};

use tokio::time::{MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;

use crate::disk_space::DiskSpace;

/// How often: what is kept free is more than is written meanwhile.
const TICK: Duration = Duration::from_millis(500);

/// Runs until `stop`.
pub(crate) async fn watch_room(room: Arc<DiskSpace>, stop: CancellationToken) {
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = ticks.tick() => {}
        }
        let room = Arc::clone(&room);
        // A disk that hangs holds up nobody but this.
        let _looked = tokio::task::spawn_blocking(move || room.look()).await;
    }
}
