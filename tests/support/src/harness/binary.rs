//! Locates the `tagma` binary that the tests run.

use std::path::PathBuf;
use std::process::Command;
use std::time::SystemTime;

use anyhow::{Context, Result, bail};
use chrono::{DateTime, Utc};
use tagma_store::CRASH_POINTS;

/// The environment variable that gives the path of the binary.
pub(super) const VARIABLE: &str = "TAGMA_BIN";

/// The binary that `TAGMA_BIN` names, or else the `tagma` in this test's target directory.
///
/// # Errors
/// The binary is not found.
pub fn binary() -> Result<PathBuf> {
    if let Some(named) = std::env::var_os(VARIABLE) {
        return Ok(PathBuf::from(named));
    }
    let test = std::env::current_exe().context("cannot tell where this test is")?;
    // Cargo puts a test at `PROFILE/build/PACKAGE/HASH/out/NAME`.
    let profile = test.ancestors().nth(5);
    let path = profile
        .context("this test is not in a target directory")?
        .join("tagma");
    if !path.is_file() {
        let path = path.display();
        bail!("{path} is missing: build it with `cargo build -p tagma-cli`, or set {VARIABLE}");
    }
    Ok(path)
}

/// The environment variable that sets the clock of coordinators to `time` (RFC 3339) now. The fixed
/// dates of a test are then not past days. It needs crash points.
///
/// # Errors
/// `time` is not valid.
pub fn clock_at(time: &str) -> Result<(String, String)> {
    let now = DateTime::<Utc>::from(SystemTime::now());
    let ahead_us = DateTime::parse_from_rfc3339(time)?.timestamp_micros() - now.timestamp_micros();
    let setting = format!("clock.ahead=return({ahead_us})");
    Ok(("TAGMA_FAILPOINTS".to_owned(), setting))
}

/// Whether the binary was built with crash points. Without them, it rejects `TAGMA_FAILPOINTS`.
///
/// # Errors
/// The binary cannot be run.
pub fn has_crash_points() -> Result<bool> {
    let output = Command::new(binary()?)
        .arg("--version")
        .env("TAGMA_FAILPOINTS", format!("{}=off", CRASH_POINTS[0]))
        .output()
        .context("cannot run the binary")?;
    Ok(output.status.success())
}
