//! The `tagma` binary that a verb runs: the one that is named, else the one of the tests.

use std::path::{Path, PathBuf};

use anyhow::Result;

use crate::cargo::{TEST_BUILD, Workspace};
use crate::stage::Stage;

/// `given`, or a binary that is built now, as the tests have it, so that one build serves both.
///
/// # Errors
/// It cannot be built.
pub(crate) fn find(workspace: &Workspace, given: Option<&Path>) -> Result<PathBuf> {
    if let Some(given) = given {
        return Ok(std::path::absolute(given)?);
    }
    let arguments = [&["build"], TEST_BUILD, &["--bin", "tagma"]].concat();
    Stage::cargo(workspace, "build", &arguments).run()?;
    Ok(workspace.target().join("debug/tagma"))
}
