//! Polls for a condition with a timeout, and reports the last state if it never holds.

use std::fmt::Display;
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

/// Polls `read` until it returns `expected`.
///
/// # Errors
/// `read` fails, or still returns another value after [`PATIENCE`].
pub fn wait_for_value<T: PartialEq<E> + Display, E>(
    what: &str,
    expected: E,
    mut read: impl FnMut() -> Result<T>,
) -> Result<()> {
    wait_until(what, || {
        let found = read()?;
        Ok((found == expected).then_some(()).ok_or(found.to_string()))
    })
}

/// Retries `attempt` after any error, and returns its first result.
///
/// # Errors
/// It still fails after [`PATIENCE`].
pub fn wait_for_ok<T, E: Display>(
    what: &str,
    mut attempt: impl FnMut() -> std::result::Result<T, E>,
) -> Result<T> {
    wait_until(what, || Ok(attempt().map_err(|error| error.to_string())))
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
