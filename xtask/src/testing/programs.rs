//! Building the test programs, and listing their tests.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;

use super::Suite;
use crate::cargo::{TEST_BUILD, Workspace};
use crate::package::Package;
use crate::stage::Stage;

/// A compiled test program.
pub(super) struct TestProgram {
    /// The name of its cargo target.
    pub(super) name: String,
    executable: PathBuf,
    /// The directory of its package, where cargo would run it.
    directory: PathBuf,
}

/// The part of cargo's `compiler-artifact` message that is used here.
#[derive(Deserialize)]
struct Artifact {
    manifest_path: PathBuf,
    target: Target,
    profile: Profile,
    executable: PathBuf,
}

#[derive(Deserialize)]
struct Target {
    name: String,
}

#[derive(Deserialize)]
struct Profile {
    test: bool,
}

/// Builds the `tagma` binary and the test programs that hold `suites`, and nothing else.
pub(super) fn build(workspace: &Workspace, suites: &[Suite]) -> Result<Vec<TestProgram>> {
    let mut arguments = [&["build"], TEST_BUILD, &["--bin", "tagma"]].concat();
    if suites.contains(&Suite::Unit) {
        arguments.push("--tests");
    } else {
        let programs = suites.iter().filter_map(|suite| suite.program());
        arguments.extend(programs.flat_map(|program| ["--test", program]));
    }
    if suites.contains(&Suite::Kafka) {
        arguments.extend(["--features", "tagma-e2e/kafka"]);
    }
    compile(workspace, arguments)
}

/// Builds the test programs of one crate, and nothing else.
pub(super) fn build_package(workspace: &Workspace, package: &Package) -> Result<Vec<TestProgram>> {
    compile(
        workspace,
        [vec!["test", "--no-run"], package.flags()].concat(),
    )
}

fn compile(workspace: &Workspace, mut arguments: Vec<&str>) -> Result<Vec<TestProgram>> {
    arguments.push("--message-format=json-render-diagnostics");
    let mut programs = Vec::new();
    Stage::cargo(workspace, "build", &arguments).run_watched(|line| {
        programs.extend(TestProgram::from_message(line));
    })?;
    programs.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(programs)
}

impl TestProgram {
    fn from_message(line: &str) -> Option<Self> {
        let artifact: Artifact = serde_json::from_str(line).ok()?;
        let directory = artifact.manifest_path.parent().map(Path::to_owned)?;
        artifact.profile.test.then_some(Self {
            name: artifact.target.name,
            executable: artifact.executable,
            directory,
        })
    }

    /// The names of its tests.
    pub(super) fn tests(&self) -> Result<Vec<String>> {
        let output = self.command().args(["--list", "--format=terse"]).output();
        let output = output.with_context(|| format!("cannot run {}", self.executable.display()))?;
        ensure!(
            output.status.success(),
            "cannot list the tests of {}",
            self.name
        );
        let listed = String::from_utf8_lossy(&output.stdout);
        let names = listed
            .lines()
            .filter_map(|line| line.strip_suffix(": test"));
        Ok(names.map(str::to_owned).collect())
    }

    /// A command that starts it as cargo would.
    pub(super) fn command(&self) -> Command {
        let mut command = Command::new(&self.executable);
        command.current_dir(&self.directory);
        command.env("CARGO_MANIFEST_DIR", &self.directory);
        command
    }
}
