//! The passes that `--all` remembers, so that an interrupted or repeated run continues.
//!
//! A pass holds while the task's fingerprint is the same: the hash of its programs, its input
//! files and the `TAGMA_*` variables.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use xxhash_rust::xxh3::Xxh3;

use super::task::{Inputs, Task};

/// Results kept per task. A program differs between selections: only some enable Kafka.
const KEPT: usize = 3;

/// The hashes that fingerprints consist of, taken before any task runs.
pub(super) struct Fingerprints {
    variables: u128,
    /// Of the files that each kind adds to the earlier ones.
    inputs: BTreeMap<Inputs, Xxh3>,
    programs: BTreeMap<PathBuf, u128>,
}

impl Fingerprints {
    /// Hashes the programs of `tasks`, and the files below `root` that git does not ignore.
    pub(super) fn new(root: &Path, tasks: &[Task]) -> Result<Self> {
        let mut inputs: BTreeMap<Inputs, Xxh3> = BTreeMap::new();
        for name in repository_files(root)? {
            let hasher = inputs.entry(Inputs::of_file(Path::new(&name))).or_default();
            hasher.update(name.as_bytes());
            hasher.update(&hash_file(&root.join(name))?.to_le_bytes());
        }
        let mut programs = BTreeMap::new();
        for program in tasks.iter().flat_map(|task| &task.programs) {
            if !programs.contains_key(program) {
                // `test -p` does not build the `tagma` binary.
                let hash = program.exists().then(|| hash_file(program)).transpose()?;
                programs.insert(program.clone(), hash.unwrap_or_default());
            }
        }
        Ok(Self {
            variables: hash_variables(),
            inputs,
            programs,
        })
    }

    /// The fingerprint of one of the tasks that were given to [`Self::new`].
    pub(super) fn of(&self, task: &Task) -> u128 {
        let programs = task.programs.iter().map(|program| self.programs[program]);
        let inputs = self.inputs.range(..=task.inputs);
        let inputs = inputs.map(|(_, files)| files.digest128());
        let mut hasher = Xxh3::new();
        for part in programs.chain(inputs).chain([self.variables]) {
            hasher.update(&part.to_le_bytes());
        }
        hasher.digest128()
    }
}

fn repository_files(root: &Path) -> Result<Vec<String>> {
    let mut git = Command::new("git");
    git.args(["ls-files", "-z", "--cached", "--others"]);
    let output = git.arg("--exclude-standard").current_dir(root).output();
    let output = output.context("--all needs git, to list the files that tests read")?;
    ensure!(
        output.status.success(),
        "--all needs a git clone, to list the files that tests read: {}",
        String::from_utf8_lossy(&output.stderr).trim()
    );
    let listed = String::from_utf8_lossy(&output.stdout);
    let names = listed.split_terminator('\0').map(str::to_owned);
    let mut names: Vec<String> = names.filter(|name| root.join(name).is_file()).collect();
    // Git lists untracked files first, and `git add` must not change the hash.
    names.sort();
    Ok(names)
}

fn hash_file(path: &Path) -> Result<u128> {
    let cannot_read = || format!("cannot read {}", path.display());
    let mut file = File::open(path).with_context(cannot_read)?;
    let mut hasher = Xxh3::new();
    let mut buffer = vec![0; 1 << 16];
    loop {
        match file.read(&mut buffer).with_context(cannot_read)? {
            0 => return Ok(hasher.digest128()),
            length => hasher.update(&buffer[..length]),
        }
    }
}

/// These variables choose seeds and sizes.
fn hash_variables() -> u128 {
    let mut hasher = Xxh3::new();
    for (name, value) in std::env::vars_os().collect::<BTreeMap<_, _>>() {
        let prefixes = ["TAGMA_", "PROPTEST_"].map(str::as_bytes);
        let is_for_tests = |prefix| name.as_encoded_bytes().starts_with(prefix);
        if prefixes.into_iter().any(is_for_tests) {
            hasher.update(format!("{name:?}={value:?}").as_bytes());
        }
    }
    hasher.digest128()
}

/// A result that later runs need.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// `tests` tests passed with this fingerprint.
    Passed { fingerprint: u128, tests: u64 },
    /// Ends the task's earlier passes. The next run with a fresh seed uses `seed` instead.
    Reset { seed: Option<u32> },
}

/// The recent results of each task, in a file to which each new one is appended at once.
pub(super) struct Passes {
    file: File,
    /// Oldest first. Only the first can be a reset.
    by_task: BTreeMap<String, Vec<Verdict>>,
}

impl Passes {
    /// Opens or creates the file, and drops the results that later ones have replaced.
    pub(super) fn open(path: &Path) -> Result<Self> {
        let cannot_open = || format!("cannot open {}", path.display());
        let text = match fs::read(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            read => read.with_context(cannot_open)?,
        };
        let text = String::from_utf8_lossy(&text);
        let mut by_task: BTreeMap<String, Vec<Verdict>> = BTreeMap::new();
        for (task, verdict) in text.lines().filter_map(parse_line) {
            let kept = by_task.entry(task).or_default();
            match verdict {
                Verdict::Reset { .. } => kept.clear(),
                Verdict::Passed { .. } if kept.len() == KEPT => drop(kept.drain(..1)),
                Verdict::Passed { .. } => {}
            }
            kept.push(verdict);
        }
        let mut text = String::new();
        for (task, kept) in &by_task {
            text.extend(kept.iter().map(|verdict| format_line(task, *verdict)));
        }
        fs::write(path, text).with_context(cannot_open)?;
        let file = File::options().append(true).open(path);
        Ok(Self {
            file: file.with_context(cannot_open)?,
            by_task,
        })
    }

    /// The number of tests in a task, if it has passed with this fingerprint and not failed since.
    pub(super) fn passed(&self, task: &str, current: u128) -> Option<u64> {
        let mut verdicts = self.by_task.get(task)?.iter();
        verdicts.find_map(|verdict| match *verdict {
            Verdict::Passed { fingerprint, tests } if fingerprint == current => Some(tests),
            _ => None,
        })
    }

    /// The fresh seed with which the task failed, unless it has passed with it since.
    pub(super) fn failed_seed(&self, task: &str) -> Option<u32> {
        match self.by_task.get(task)?.last()? {
            Verdict::Reset { seed } => *seed,
            Verdict::Passed { .. } => None,
        }
    }

    pub(super) fn record(&mut self, task: &str, verdict: Verdict) -> Result<()> {
        let line = format_line(task, verdict);
        let written = self.file.write_all(line.as_bytes());
        written.context("cannot record a test's result")
    }
}

fn format_line(task: &str, verdict: Verdict) -> String {
    match verdict {
        Verdict::Passed { fingerprint, tests } => format!("{task}\t{tests}\t{fingerprint:032x}\n"),
        Verdict::Reset { seed: Some(seed) } => format!("{task}\treset\t{seed}\n"),
        Verdict::Reset { seed: None } => format!("{task}\treset\t-\n"),
    }
}

fn parse_line(line: &str) -> Option<(String, Verdict)> {
    let (task, result) = line.split_once('\t')?;
    let verdict = match result.split_once('\t')? {
        ("reset", seed) => Verdict::Reset {
            seed: seed.parse().ok(),
        },
        (tests, fingerprint) => Verdict::Passed {
            fingerprint: u128::from_str_radix(fingerprint, 16).ok()?,
            tests: tests.parse().ok()?,
        },
    };
    Some((task.to_owned(), verdict))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fingerprint_changes_with_exactly_what_the_task_uses() {
        let directory = tempfile::tempdir().expect("a directory");
        let root = directory.path();
        let git = |arguments: &[&str]| {
            let output = Command::new("git")
                .args(arguments)
                .current_dir(root)
                .output();
            assert!(output.expect("git runs").status.success());
        };
        let write = |name: &str, text: &str| fs::write(root.join(name), text).expect("written");
        git(&["init"]);
        write(".gitignore", "*.bin\n");
        for name in ["unit.bin", "tagma.bin", "orders.csv", "guide.md", "lib.rs"] {
            write(name, "first");
        }
        let task = |name, programs: &[&str], inputs| Task {
            programs: programs.iter().map(|name| root.join(name)).collect(),
            inputs,
            ..Task::shell(name, "")
        };
        let tasks = [
            task("unit", &["unit.bin"], Inputs::Docs),
            task("chaos", &["tagma.bin"], Inputs::Data),
            task("lints", &[], Inputs::Sources),
        ];
        let fingerprints = || {
            let fingerprints = Fingerprints::new(root, &tasks).expect("hashed");
            tasks.each_ref().map(|task| fingerprints.of(task))
        };
        let changed_by = |change: &dyn Fn()| -> Vec<&str> {
            let before = fingerprints();
            change();
            let after = fingerprints();
            let changed = (0..tasks.len()).filter(|&task| before[task] != after[task]);
            changed.map(|task| tasks[task].name.as_str()).collect()
        };
        let all = ["unit", "chaos", "lints"];
        assert_eq!(changed_by(&|| write("orders.csv", "first")), [""; 0]);
        assert_eq!(changed_by(&|| git(&["add", ".gitignore"])), [""; 0]);
        assert_eq!(changed_by(&|| write("tagma.bin", "second")), ["chaos"]);
        assert_eq!(changed_by(&|| write("unit.bin", "second")), ["unit"]);
        assert_eq!(changed_by(&|| write("lib.rs", "second")), ["lints"]);
        assert_eq!(changed_by(&|| write("guide.md", "2")), ["unit", "lints"]);
        assert_eq!(changed_by(&|| write("orders.csv", "second")), all);
        assert_eq!(changed_by(&|| write("new.csv", "")), all);
    }

    #[test]
    fn a_pass_holds_for_its_fingerprint_until_a_failure() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("passes");
        let passed = |fingerprint| Verdict::Passed {
            fingerprint,
            tests: 3,
        };
        let failed = Verdict::Reset { seed: Some(7) };
        let mut passes = Passes::open(&path).expect("created");
        for (task, verdict) in [
            ("a", failed),
            ("a", passed(0xabc)),
            ("a", passed(0xdef)),
            ("b", passed(0xabc)),
            ("b", failed),
        ] {
            passes.record(task, verdict).expect("recorded");
        }
        // An interrupted write.
        passes.file.write_all(b"c\t3").expect("written");

        let mut passes = Passes::open(&path).expect("opened");
        passes.record("d", passed(0xabc)).expect("recorded");
        let passes = Passes::open(&path).expect("opened");
        let found = ["a", "b", "c", "d"].map(|task| passes.passed(task, 0xabc));
        assert_eq!(found, [Some(3), None, None, Some(3)]);
        assert_eq!(passes.passed("a", 0xabd), None);
        let seeds = ["a", "b"].map(|task| passes.failed_seed(task));
        assert_eq!(seeds, [None, Some(7)]);
    }
}
