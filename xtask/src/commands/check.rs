//! `cargo xtask check`: Clippy on the workspace or on one crate, with CI's settings.

use anyhow::Result;

use crate::cargo::{TEST_BUILD, Workspace};
use crate::compile_times;
use crate::package::Package;
use crate::stage::Stage;

/// The arguments of `cargo xtask check`.
#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Check only this crate, e.g. `core` or `tagma-core`
    #[arg(short, long, value_name = "CRATE")]
    package: Option<String>,
}

/// Fails on any error or warning.
pub(crate) fn run(arguments: &Arguments) -> Result<()> {
    let workspace = Workspace::locate()?;
    let name = arguments.package.as_deref();
    let package = name.map(|name| Package::find(&workspace, name));
    lint(&workspace, package.transpose()?)
}

/// Lints one crate and its tests, or every target of the workspace.
pub(super) fn lint(workspace: &Workspace, package: Option<&Package>) -> Result<()> {
    let selection = match package {
        // The profile makes `--lib` include the unit tests.
        Some(package) => [package.flags(), vec!["--profile", "test"]].concat(),
        None => [TEST_BUILD, &["--all-targets"]].concat(),
    };
    let clippy = ["clippy", compile_times::FLAG];
    let arguments = [&clippy, selection.as_slice(), &["--", "-D", "warnings"]].concat();
    Stage::cargo(workspace, "lints", &arguments).run()?;
    compile_times::report(workspace);
    Ok(())
}
