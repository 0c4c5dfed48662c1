//! `cargo xtask console`: rebuilds the generated API client and `console/dist`, which are committed
//! so that building Tagma needs no Node.js.

use anyhow::{Context, Result, ensure};

use crate::cargo::Workspace;
use crate::npm;
use crate::tidy::{CONSOLE_DIGEST_PATH, console_digest, read_tree};

/// Builds the console and records the digest of its sources for `tidy`.
pub(crate) fn run() -> Result<()> {
    let workspace = Workspace::locate()?;
    ensure!(
        npm::is_installed(),
        "building the console needs {}",
        npm::REQUIREMENT
    );
    npm::install(&workspace)?;
    npm::stage(&workspace, "client", &["run", "generate"]).run()?;
    let digest = console_digest(&read_tree(workspace.root())?);
    npm::stage(&workspace, "build", &["run", "build"]).run()?;
    let path = workspace.root().join(CONSOLE_DIGEST_PATH);
    std::fs::write(&path, digest + "\n").with_context(|| format!("cannot write {}", path.display()))
}
