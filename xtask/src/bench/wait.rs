//! Waiting for a time, or for a live tag.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use crate::demo::client::Client;

/// Sleeps until `time`, however often this thread is woken.
pub(super) fn pause_until(time: Instant) {
    while let Some(left) = time.checked_duration_since(Instant::now()) {
        thread::park_timeout(left);
    }
}

/// Polls until the first run of a live tag has ended.
pub(super) fn until_live(
    client: &Client,
    tag: &str,
    deadline: Instant,
    interval: Duration,
) -> Result<()> {
    loop {
        let shown = client.ask_quietly(&["tag", "show", tag])?;
        if shown["tag"]["live_index"].is_u64() {
            return Ok(());
        }
        ensure!(Instant::now() < deadline, "{tag} is not live: {shown}");
        thread::park_timeout(interval);
    }
}
