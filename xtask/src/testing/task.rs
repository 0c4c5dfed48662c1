//! A task: one Rust test or one script, which runs in a process of its own.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context, Result};

use super::Suite;
use super::output::Totals;
use crate::cargo::Workspace;
use crate::usage::{self, Usage};

/// A process that is about to run.
pub(super) struct Task {
    pub(super) suite: Suite,
    /// Unique among all tasks, such as `e2e tags::cancel::a_run_stops` or `console lint`.
    pub(super) name: String,
    pub(super) command: Command,
    /// The command with which a developer runs it alone.
    pub(super) rerun: String,
    /// The compiled programs that it runs.
    pub(super) programs: Vec<PathBuf>,
    pub(super) inputs: Inputs,
    /// Its fresh seed; `None` if it uses the fixed ones.
    pub(super) seed: Option<u32>,
}

/// The files of the repository that a task may read. Each kind includes the earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Inputs {
    /// Everything but Markdown and Rust files: fixtures, scripts, examples and settings.
    Data,
    /// Also Markdown files.
    Docs,
    /// Also Rust files.
    Sources,
}

impl Inputs {
    /// The first kind that includes this file.
    pub(super) fn of_file(path: &Path) -> Self {
        match path.extension().and_then(|extension| extension.to_str()) {
            Some("rs") => Self::Sources,
            Some("md") => Self::Docs,
            _ => Self::Data,
        }
    }
}

/// The result of a task.
pub(super) struct Finished {
    pub(super) totals: Totals,
    pub(super) usage: Usage,
    /// Its standard output and error, and why it failed. `None` if it passed.
    pub(super) failure: Option<String>,
}

impl Task {
    /// Gives it the `tagma` binary of the tests.
    pub(super) fn with_binary(mut self, workspace: &Workspace) -> Self {
        let binary = workspace.target().join("debug/tagma");
        self.command.env("TAGMA_BIN", &binary);
        self.programs.push(binary);
        self
    }

    /// Runs it with its output in the file `log`, which is kept only if it fails.
    pub(super) fn run(&mut self, log: &Path) -> Finished {
        let mut finished = self.execute(log).unwrap_or_else(|error| Finished {
            totals: Totals::default(),
            usage: Usage::default(),
            failure: Some(format!("{error:#}")),
        });
        if finished.failure.is_some() {
            // A crash, or a linter, reports no failed test.
            finished.totals.failed = finished.totals.failed.max(1);
        }
        finished
    }

    fn execute(&mut self, log: &Path) -> Result<Finished> {
        // Unlike a pipe, a file does not make the runner wait for a process that a test has leaked.
        let file = File::create(log).with_context(|| format!("cannot create {}", log.display()))?;
        self.command.stdin(Stdio::null());
        self.command.stdout(file.try_clone()?).stderr(file);
        let started = Instant::now();
        let child = self.command.spawn().context("cannot start it")?;
        let (status, usage) = usage::wait(child, started)?;
        let output = String::from_utf8_lossy(&fs::read(log)?).into_owned();
        let totals = Totals::of_output(&output);
        let failure = if !status.success() {
            Some(format!("{output}{status}; output in {}", log.display()))
        } else if self.suite.has_rust_tests() && totals.passed + totals.ignored == 0 {
            Some(format!("{output}the test exited without a result"))
        } else {
            fs::remove_file(log)?;
            None
        };
        Ok(Finished {
            totals,
            usage,
            failure,
        })
    }

    /// A shell script as a task.
    #[cfg(test)]
    pub(super) fn shell(name: &str, script: &str) -> Self {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        Self {
            suite: Suite::Chart,
            name: name.to_owned(),
            command,
            rerun: script.to_owned(),
            programs: Vec::new(),
            inputs: Inputs::Data,
            seed: None,
        }
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn a_crash_is_a_failed_test_with_its_output() {
        let directory = tempfile::tempdir().expect("a directory");
        let log = directory.path().join("log");
        let finished = Task::shell("crash", "echo out; echo err >&2; kill -9 $$").run(&log);
        assert_eq!((finished.totals.passed, finished.totals.failed), (0, 1));
        let failure = finished.failure.expect("it failed");
        assert!(failure.starts_with("out\nerr\nsignal: 9"), "{failure}");
        assert!(log.exists());
    }

    #[test]
    fn a_rust_test_that_exits_without_a_result_has_failed() {
        let directory = tempfile::tempdir().expect("a directory");
        let mut task = Task::shell("early", "echo running 1 test");
        task.suite = Suite::Unit;
        assert_eq!(task.run(&directory.path().join("log")).totals.failed, 1);
    }

    #[test]
    fn a_missing_program_fails_its_task() {
        let directory = tempfile::tempdir().expect("a directory");
        let mut task = Task::shell("missing", "");
        task.command = Command::new(directory.path().join("missing"));
        let finished = task.run(&directory.path().join("log"));
        assert_eq!(finished.totals.failed, 1);
        assert!(finished.failure.is_some());
    }
}
