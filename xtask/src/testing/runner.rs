//! Runs the selected tests: builds them, skips remembered passes, runs the rest, and reports.

use std::collections::BTreeMap;
use std::fs;
use std::hash::{BuildHasher, RandomState};
use std::num::NonZero;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use super::output::Totals;
use super::passes::{Fingerprints, Passes, Verdict};
use super::suites::Company;
use super::task::{Finished, Task};
use super::times::Times;
use super::{Suite, load, programs, queue, scripts};
use crate::cargo::Workspace;
use crate::package::Package;

/// The seed of property tests, unless seeds are fresh. Other tests have their own fixed seeds.
const PROPTEST_SEED: u32 = 20_240_229;

/// The variable that gives tests a fresh seed.
const RUN_SEED: &str = "TAGMA_RUN_SEED";

/// How many lines of a failure are repeated at the end, where a truncated CI log still shows them.
const REPEATED_LINES: usize = 60;

/// Which tests to run.
pub(crate) struct Selection<'a> {
    pub(crate) suites: &'a [Suite],
    /// Only the tests of this crate.
    pub(crate) package: Option<&'a Package>,
    /// Only the Rust tests whose name contains one of these; all tests if there are none.
    pub(crate) filters: &'a [String],
}

/// How a run treats seeds and earlier results.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    /// Runs every test. Those of the default tier use fixed seeds.
    Plain,
    /// Uses fresh seeds and remembers the passes. With `reuse`, a remembered test does not run.
    All { reuse: bool },
}

/// Builds and runs the selected tests.
///
/// # Errors
/// The build fails, a test fails (after all have run), or nothing is selected.
pub(crate) fn run(workspace: &Workspace, selection: &Selection<'_>, mode: Mode) -> Result<Totals> {
    let given_seed = std::env::var(RUN_SEED).ok().map(|seed| seed.parse());
    let given_seed = given_seed
        .transpose()
        .context("TAGMA_RUN_SEED must be a number from 0 to 4294967295")?;
    let mut skipped = Totals::default();
    let mut tasks = programs::tasks(workspace, selection)?;
    if selection.package.is_none() && selection.filters.is_empty() {
        for suite in selection.suites {
            let is_empty = suite.has_rust_tests() && tasks.iter().all(|task| task.suite != *suite);
            ensure!(!is_empty, "suite `{}` has no tests", suite.name());
            tasks.extend(scripts::tasks(workspace, *suite, &mut skipped)?);
        }
    }
    let directory = workspace.target().join("tests");
    let mut totals = run_tasks(tasks, mode, given_seed, workspace.root(), &directory)?;
    totals.add(skipped);
    Ok(totals)
}

/// Runs tasks of the repository at `root`. Times, passes and output are kept in `directory`.
fn run_tasks(
    mut tasks: Vec<Task>,
    mode: Mode,
    given_seed: Option<u32>,
    root: &Path,
    directory: &Path,
) -> Result<Totals> {
    let started = Instant::now();
    let logs = directory.join("output");
    fs::create_dir_all(&logs).with_context(|| format!("cannot create {}", logs.display()))?;
    let mut progress = Progress {
        times: Times::open(directory.join("times.tsv")),
        passes: Passes::open(&directory.join("passes.tsv"))?,
        fingerprints: match mode {
            Mode::Plain => None,
            Mode::All { .. } => Some(Fingerprints::new(root, &tasks)?),
        },
        remaining: 0,
        totals: Totals::default(),
        reused: BTreeMap::new(),
        failures: Vec::new(),
    };
    if mode == (Mode::All { reuse: true }) {
        tasks.retain(|task| !progress.reuse(task));
    }
    progress.remaining = tasks.len();
    progress.times.sort(&mut tasks);
    let mut phases: BTreeMap<Company, Vec<Task>> = BTreeMap::new();
    let fresh = RandomState::new().hash_one(started) as u32;
    for mut task in tasks {
        let failed = progress.passes.failed_seed(&task.name);
        let wants_fresh = mode != Mode::Plain || !Suite::DEFAULT.contains(&task.suite);
        let seed = given_seed.or(wants_fresh.then_some(failed.unwrap_or(fresh)));
        set_seed(&mut task, seed);
        phases.entry(task.suite.company()).or_default().push(task);
    }
    let cores = thread::available_parallelism().map_or(1, NonZero::get);
    for (company, tasks) in phases {
        let slots = company.slots(cores, load::busy_threads(cores));
        let count = tasks.len();
        println!(
            "==> {count} to run, {slots} at a time; output in {}",
            logs.display()
        );
        queue::run(tasks, slots, &logs, |task, result| {
            progress.add(task, result)
        });
        progress.times.save()?;
    }
    progress.times.report(started.elapsed());
    progress.finish()
}

fn set_seed(task: &mut Task, seed: Option<u32>) {
    task.seed = seed;
    if let Some(seed) = seed {
        task.command.env(RUN_SEED, seed.to_string());
        task.rerun = format!("{RUN_SEED}={seed} {}", task.rerun);
    }
    let for_proptest = seed.unwrap_or(PROPTEST_SEED).to_string();
    task.command.env("PROPTEST_RNG_SEED", for_proptest);
}

/// The results of a run so far.
struct Progress {
    times: Times,
    passes: Passes,
    /// `None` if this run remembers no passes.
    fingerprints: Option<Fingerprints>,
    remaining: usize,
    totals: Totals,
    /// The number of reused results of each suite.
    reused: BTreeMap<Suite, usize>,
    failures: Vec<String>,
}

impl Progress {
    fn fingerprint(&self, task: &Task) -> Option<u128> {
        Some(self.fingerprints.as_ref()?.of(task))
    }

    /// Counts the task's remembered pass, and returns whether it has one.
    fn reuse(&mut self, task: &Task) -> bool {
        let fingerprint = self.fingerprint(task);
        let tests = fingerprint.and_then(|current| self.passes.passed(&task.name, current));
        let Some(tests) = tests else {
            return false;
        };
        println!("reused  {}", task.name);
        self.totals.passed += tests;
        *self.reused.entry(task.suite).or_default() += 1;
        true
    }

    fn add(&mut self, task: &Task, finished: Finished) {
        self.remaining -= 1;
        if let Err(error) = self.remember(task, &finished) {
            println!("warning: {error:#}");
        }
        let name = &task.name;
        let status = finished.failure.as_ref().map_or("ok", |_| "FAILED");
        let remaining = self.remaining;
        println!("{status:6} {} {remaining:5} left  {name}", finished.usage);
        if let Some(output) = finished.failure {
            println!("{output}");
            let lines: Vec<&str> = output.lines().collect();
            let tail = lines[lines.len().saturating_sub(REPEATED_LINES)..].join("\n");
            let rerun = &task.rerun;
            let failure = format!("---- {name} ----\n{tail}\nrun it alone with: {rerun}\n");
            self.failures.push(failure);
        }
        self.times.record(task, finished.usage);
        self.totals.add(finished.totals);
        // An interrupted run keeps the times that matter.
        if finished.usage.wall > Duration::from_secs(1) {
            let _saved_again_later = self.times.save();
        }
    }

    fn remember(&mut self, task: &Task, finished: &Finished) -> Result<()> {
        let totals = &finished.totals;
        let failed_seed = self.passes.failed_seed(&task.name);
        let verdict = if finished.failure.is_some() {
            let seed = task.seed.or(failed_seed);
            Verdict::Reset { seed }
        } else if totals.ignored > 0 || !totals.skipped_lines.is_empty() {
            return Ok(());
        } else if let Some(fingerprint) = self.fingerprint(task) {
            let tests = totals.passed;
            Verdict::Passed { fingerprint, tests }
        } else if failed_seed.is_some() && failed_seed == task.seed {
            Verdict::Reset { seed: None }
        } else {
            return Ok(());
        };
        self.passes.record(&task.name, verdict)
    }

    fn finish(self) -> Result<Totals> {
        if !self.reused.is_empty() {
            let describe = |(suite, count): (&Suite, _)| format!("{count} of {}", suite.name());
            let reused: Vec<String> = self.reused.iter().map(describe).collect();
            println!(
                "reused earlier passes, whose programs and input files are unchanged: {}; \
                 --no-reuse runs them again",
                reused.join(", ")
            );
        }
        if self.failures.is_empty() {
            return Ok(self.totals);
        }
        println!("{}\n{}", self.failures.join("\n"), self.totals);
        bail!("{} of the tests failed", self.totals.failed)
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::process::Command;

    use super::*;

    /// A repository with two tasks that log their runs. `e2e` uses the binary.
    struct Project {
        root: tempfile::TempDir,
        target: tempfile::TempDir,
    }

    impl Project {
        fn new() -> Self {
            let project = Self {
                root: tempfile::tempdir().expect("a directory"),
                target: tempfile::tempdir().expect("a directory"),
            };
            let init = Command::new("git")
                .arg("init")
                .arg(project.root.path())
                .output();
            assert!(init.expect("git runs").status.success());
            project.write("tagma", "first");
            project.write("e2e.sh", "true");
            project
        }

        fn write(&self, name: &str, text: &str) {
            fs::write(self.target.path().join(name), text).expect("written");
        }

        /// Whether the run passed, and the tasks that ran, with 1 if they had a fresh seed.
        fn run(&self, mode: Mode) -> (bool, Vec<String>) {
            let target = self.target.path();
            let task = |name: &str, script: &str| {
                let log = format!("echo {name}${{{RUN_SEED}:+1}} >> ran; {script}");
                let mut task = Task::shell(name, &log);
                task.command.current_dir(target);
                task.command.env_remove(RUN_SEED);
                task
            };
            let mut e2e = task("e2e", ". ./e2e.sh");
            e2e.programs.push(target.join("tagma"));
            self.write("ran", "");
            let tasks = vec![task("unit", "true"), e2e];
            let passed = run_tasks(tasks, mode, None, self.root.path(), target).is_ok();
            let ran = fs::read_to_string(target.join("ran")).expect("read");
            let mut ran: Vec<String> = ran.lines().map(str::to_owned).collect();
            ran.sort();
            (passed, ran)
        }
    }

    const RESUME: Mode = Mode::All { reuse: true };

    #[test]
    fn all_runs_only_what_has_not_passed_with_the_same_binary() {
        let project = Project::new();
        project.write("e2e.sh", "kill -KILL $$");
        assert_eq!(project.run(RESUME), (false, ran(&["e2e1", "unit1"])));
        project.write("e2e.sh", "echo skipped: needs root");
        assert_eq!(project.run(RESUME), (true, ran(&["e2e1"])));
        project.write("e2e.sh", "true");
        assert_eq!(project.run(RESUME), (true, ran(&["e2e1"])));
        assert_eq!(project.run(RESUME), (true, ran(&[])));
        project.write("tagma", "second");
        assert_eq!(project.run(RESUME), (true, ran(&["e2e1"])));
        let again = project.run(Mode::All { reuse: false });
        assert_eq!(again, (true, ran(&["e2e1", "unit1"])));
    }

    #[test]
    fn the_default_tier_has_fixed_seeds_and_shares_only_its_failures_with_all() {
        let project = Project::new();
        assert_eq!(project.run(Mode::Plain), (true, ran(&["e2e", "unit"])));
        assert_eq!(project.run(RESUME), (true, ran(&["e2e1", "unit1"])));
        project.write("e2e.sh", "false");
        assert_eq!(project.run(Mode::Plain), (false, ran(&["e2e", "unit"])));
        assert_eq!(project.run(RESUME), (false, ran(&["e2e1"])));
    }

    #[test]
    fn a_failed_test_keeps_its_fresh_seed_until_it_passes() {
        let project = Project::new();
        let seed_of = |result: &str| {
            project.write("e2e.sh", &format!("echo ${RUN_SEED} > seed; {result}"));
            project.run(Mode::All { reuse: false });
            fs::read_to_string(project.target.path().join("seed")).expect("read")
        };
        let failed = seed_of("false");
        assert_eq!(project.run(Mode::Plain), (false, ran(&["e2e", "unit"])));
        assert_eq!(seed_of("false"), failed);
        assert_eq!(seed_of("true"), failed);
        assert_ne!(seed_of("true"), failed);
    }

    fn ran(tasks: &[&str]) -> Vec<String> {
        tasks.iter().map(|&task| task.to_owned()).collect()
    }
}
