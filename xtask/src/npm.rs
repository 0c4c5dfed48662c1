//! Node.js and npm in `console/`: whether they are usable, and their commands as stages.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::SystemTime;

use anyhow::Result;

use crate::cargo::Workspace;
use crate::stage::Stage;

/// What working on the console needs.
pub(crate) const REQUIREMENT: &str = "Node.js 26 or later, with npm";

/// Whether [`REQUIREMENT`] is met.
pub(crate) fn is_installed() -> bool {
    let version_check = "process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1)";
    succeeds("node", &["--eval", version_check]) && succeeds("npm", &["--version"])
}

/// Whether a program exists and exits with status 0.
pub(crate) fn succeeds(program: &str, arguments: &[&str]) -> bool {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null());
    command.stdout(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

/// `npm <arguments>` in `console/`.
pub(crate) fn command(workspace: &Workspace, arguments: &[&str]) -> Command {
    let mut command = Command::new("npm");
    command.args(arguments);
    command.current_dir(workspace.root().join("console"));
    command
}

/// [`command`] as a stage.
pub(crate) fn stage(workspace: &Workspace, name: &str, arguments: &[&str]) -> Stage {
    let command = command(workspace, arguments);
    let shown = format!("npm --prefix console {}", arguments.join(" "));
    Stage::new(format!("console {name}"), command, shown)
}

/// Installs the packages of the lock file, unless that was done since it last changed.
pub(crate) fn install(workspace: &Workspace) -> Result<()> {
    let console = workspace.root().join("console");
    let installed = modified(&console.join("node_modules/.package-lock.json"));
    if installed.is_some() && installed >= modified(&console.join("package-lock.json")) {
        return Ok(());
    }
    let arguments = ["ci", "--ignore-scripts", "--prefer-offline"];
    stage(workspace, "packages", &arguments).run()
}

fn modified(path: &Path) -> Option<SystemTime> {
    path.metadata().ok()?.modified().ok()
}
