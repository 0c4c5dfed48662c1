//! Locates the `tagma` binary that the tests run.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result, bail};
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
