//! Polls for a condition with a timeout, and reports the last state if it never holds.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};

/// The default timeout of a wait. Only a failing test takes this long, even on a busy machine.
pub const PATIENCE: Duration = Duration::from_secs(300);

/// The bounds of the pause between two polls. It grows with the wait, because most polls start a
/// process.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_millis(250);

/// Polls `look` until it returns a value. `Ok(Err(why))` means "not yet", and the last `why` is
/// part of the timeout error.
///
/// # Errors
/// `look` fails, or has no value within [`PATIENCE`].
pub fn wait_until<T>(
    what: &str,
    look: impl FnMut() -> Result<std::result::Result<T, String>>,
) -> Result<T> {
    wait_within(PATIENCE, what, look)
}

/// As [`wait_until`], with the given timeout. Use it when the condition may never hold.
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
