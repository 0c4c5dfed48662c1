//! Waiting for what should happen: bounded, and clear about what did not.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};

/// Longest wait for anything. Only a test that fails takes this long, also on a busy machine.
pub const PATIENCE: Duration = Duration::from_secs(300);

/// The pause between two polls grows with the wait, because most polls start a process.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_millis(250);

/// Looks until `look` finds something. `Ok(Err(why))` is "not yet"; `why` of the last look is
/// part of the error.
///
/// # Errors
/// Those of `look`, which end the wait; nothing found within [`PATIENCE`].
pub fn wait_until<T>(
    what: &str,
    look: impl FnMut() -> Result<std::result::Result<T, String>>,
) -> Result<T> {
    wait_within(PATIENCE, what, look)
}

/// As [`wait_until`], with a patience of its own: for what is known never to come.
///
/// # Errors
/// As [`wait_until`].
pub fn wait_within<T>(
    patience: Duration,
    what: &str,
    mut look: impl FnMut() -> Result<std::result::Result<T, String>>,
) -> Result<T> {
    let started = Instant::now();
    loop {
        match look()? {
            Ok(found) => return Ok(found),
            Err(why) if started.elapsed() >= patience => {
                bail!("{what}: not within {patience:?}; at the last look: {why}")
            }
            Err(_) => thread::park_timeout((started.elapsed() / 8).clamp(PAUSE_MIN, PAUSE_MAX)),
        }
    }
}
