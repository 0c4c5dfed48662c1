//! Builds the test programs, and makes a task of each selected test in them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;

use super::suites::{SLOW_TESTS_PATH, slow_tests};
use super::task::{Inputs, Task};
use super::{Selection, Suite};
use crate::cargo::{TEST_BUILD, Workspace};
use crate::compile_times;
use crate::stage::Stage;

/// The packages whose tests may run the `tagma` binary are below these directories.
const BINARY_USERS: [&str; 3] = ["tests", "xtask", "crates/cli"];

/// A compiled test program.
struct TestProgram {
    /// The name of its cargo target.
    name: String,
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

/// Builds what the selected Rust tests need, and returns their tasks.
pub(super) fn tasks(workspace: &Workspace, selection: &Selection<'_>) -> Result<Vec<Task>> {
    let programs = match selection.package {
        Some(package) => compile(
            workspace,
            [vec!["test", "--no-run"], package.flags()].concat(),
        )?,
        None if selection.suites == [Suite::Chart] => Vec::new(),
        None => build(workspace, selection.suites)?,
    };
    let filters = selection.filters;
    let mut tasks = Vec::new();
    let mut other_suites = BTreeSet::new();
    let mut unused_filters = Vec::from_iter(filters);
    for program in &programs {
        let tests = program.tests()?;
        check_slow_tests(&program.name, &tests)?;
        for test in &tests {
            let suite = Suite::of(&program.name, test);
            unused_filters.retain(|part| !test.contains(part.as_str()));
            let matches = filters.is_empty() || filters.iter().any(|part| test.contains(part));
            if matches && selection.suites.contains(&suite) {
                tasks.push(program.task(workspace, suite, test));
            } else if matches {
                other_suites.insert(suite.name());
            }
        }
    }
    if let Some(filter) = unused_filters.first() {
        bail!(
            "no test of these suites has `{filter}` in its name; a filter is a part of \
             `module::test`, without the program's name"
        );
    }
    let suites = Vec::from_iter(other_suites).join(", ");
    if tasks.is_empty() && (selection.package.is_some() || !filters.is_empty()) {
        ensure!(!suites.is_empty(), "no test matches");
        bail!("the matching tests are in other suites: {suites}; name those, or pass --all alone");
    }
    if !filters.is_empty() && !suites.is_empty() {
        println!("note: more tests match in suites that do not run: {suites}");
    }
    Ok(tasks)
}

/// A slow test would otherwise return to the default tier when it is renamed.
fn check_slow_tests(program: &str, tests: &[String]) -> Result<()> {
    for (_, start) in slow_tests().filter(|(owner, _)| *owner == program) {
        ensure!(
            tests.iter().any(|test| test.starts_with(start)),
            "no test of {program} starts with `{start}`: correct or remove that line of \
             {SLOW_TESTS_PATH}"
        );
    }
    Ok(())
}

/// Builds the `tagma` binary and the test programs that hold `suites`, and nothing else.
fn build(workspace: &Workspace, suites: &[Suite]) -> Result<Vec<TestProgram>> {
    let mut arguments = [&["build"], TEST_BUILD, &["--bin", "tagma"]].concat();
    let has_every_program = suites.iter().any(|suite| suite.spans_programs());
    if has_every_program {
        arguments.push("--tests");
    } else {
        let programs = suites.iter().filter_map(|suite| suite.program());
        arguments.extend(programs.flat_map(|program| ["--test", program]));
    }
    if suites.contains(&Suite::Kafka) {
        arguments.extend(["--features", "tagma-e2e/kafka"]);
    }
    let programs = compile(workspace, arguments)?;
    if has_every_program {
        for (name, _) in slow_tests() {
            let exists = programs.iter().any(|program| program.name == name);
            ensure!(exists, "{SLOW_TESTS_PATH} names the unknown program {name}");
        }
    }
    Ok(programs)
}

fn compile(workspace: &Workspace, mut arguments: Vec<&str>) -> Result<Vec<TestProgram>> {
    arguments.push(compile_times::FLAG);
    arguments.push("--message-format=json-render-diagnostics");
    let mut programs = Vec::new();
    Stage::cargo(workspace, "build", &arguments).run_watched(|line| {
        programs.extend(TestProgram::from_message(line));
    })?;
    compile_times::report(workspace);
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
    fn tests(&self) -> Result<Vec<String>> {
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

    fn task(&self, workspace: &Workspace, suite: Suite, test: &str) -> Task {
        let mut command = self.command();
        command.args(["--show-output", "--exact", test]);
        let is_below = |directory| self.directory.starts_with(workspace.root().join(directory));
        let task = Task {
            suite,
            name: format!("{} {test}", self.name),
            command,
            rerun: format!("cargo xtask test {} -- {test}", suite.name()),
            programs: vec![self.executable.clone()],
            // These tests read the sources, or run the xtask that is built from them.
            inputs: if is_below("xtask") {
                Inputs::Sources
            } else {
                suite.inputs()
            },
            seed: None,
        };
        if BINARY_USERS.into_iter().any(is_below) {
            return task.with_binary(workspace);
        }
        task
    }

    /// A command that starts it as cargo would.
    fn command(&self) -> Command {
        let mut command = Command::new(&self.executable);
        command.current_dir(&self.directory);
        command.env("CARGO_MANIFEST_DIR", &self.directory);
        command
    }
}
