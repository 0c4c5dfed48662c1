//! The wall and CPU time of every task's last run. They order the queue, and show what to shrink.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};

use super::Suite;
use super::task::Task;
use crate::usage::Usage;

const HEADER: &str = "wall_seconds\tcpu_seconds\ttask";

/// How many tasks the report lists.
const SHOWN: usize = 30;

/// The recorded times, in a tab-separated file.
pub(super) struct Times {
    path: PathBuf,
    by_task: BTreeMap<String, Usage>,
    /// The tasks of this run.
    measured: Vec<String>,
}

impl Times {
    /// Reads the file. A missing file or an unreadable line is only a missing time.
    pub(super) fn open(path: PathBuf) -> Self {
        let text = fs::read_to_string(&path).unwrap_or_default();
        Self {
            path,
            by_task: text.lines().filter_map(parse_line).collect(),
            measured: Vec::new(),
        }
    }

    /// Puts the longest tasks first, so that none of them runs on its own at the end.
    pub(super) fn sort(&self, tasks: &mut [Task]) {
        tasks.sort_by_cached_key(|task| {
            let recorded = self.by_task.get(&task.name);
            Reverse(recorded.map_or_else(|| estimate(task.suite), |usage| usage.wall))
        });
    }

    pub(super) fn record(&mut self, task: &Task, usage: Usage) {
        self.by_task.insert(task.name.clone(), usage);
        self.measured.push(task.name.clone());
    }

    pub(super) fn save(&self) -> Result<()> {
        let mut text = format!("{HEADER}\n");
        for (name, usage) in &self.by_task {
            let wall = usage.wall.as_secs_f64();
            let cpu = usage.cpu.as_secs_f64();
            writeln!(text, "{wall:.3}\t{cpu:.3}\t{name}")?;
        }
        fs::write(&self.path, text).with_context(|| format!("cannot write {}", self.path.display()))
    }

    /// Prints the slowest tasks of this run, which took `wall` in all.
    pub(super) fn report(&self, wall: Duration) {
        let with_usage = |name| (self.by_task[name], name);
        let mut slowest: Vec<(Usage, &String)> = self.measured.iter().map(with_usage).collect();
        if slowest.is_empty() {
            return;
        }
        slowest.sort_by_key(|(usage, _)| Reverse(usage.wall));
        println!("\nslowest tests; all are in {}", self.path.display());
        for (usage, name) in slowest.iter().take(SHOWN) {
            println!("{usage}  {name}");
        }
        let cpu = slowest.iter().map(|(usage, _)| usage.cpu).sum();
        println!("{}  in all\n", Usage { wall, cpu });
    }
}

/// The place in the queue of a task that has never run.
fn estimate(suite: Suite) -> Duration {
    Duration::from_secs(match suite {
        Suite::Unit => 1,
        Suite::E2e => 5,
        _ => 100,
    })
}

fn parse_line(line: &str) -> Option<(String, Usage)> {
    let mut fields = line.splitn(3, '\t');
    let mut seconds = || Duration::try_from_secs_f64(fields.next()?.parse().ok()?).ok();
    let usage = Usage {
        wall: seconds()?,
        cpu: seconds()?,
    };
    Some((fields.next()?.to_owned(), usage))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(times: &mut Times, name: &str, wall_ms: u64) {
        let usage = Usage {
            wall: Duration::from_millis(wall_ms),
            cpu: Duration::from_millis(250),
        };
        times.record(&Task::shell(name, ""), usage);
        times.save().expect("written");
    }

    #[test]
    fn the_latest_times_of_earlier_runs_put_the_longest_task_first() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("times.tsv");
        let mut first_run = Times::open(path.clone());
        record(&mut first_run, "long", 9_000);
        record(&mut first_run, "shrunk", 20_000);
        record(&mut Times::open(path.clone()), "shrunk", 125);

        let mut tasks = ["shrunk", "new", "long"].map(|name| Task::shell(name, ""));
        Times::open(path.clone()).sort(&mut tasks);
        assert_eq!(tasks.map(|task| task.name), ["new", "long", "shrunk"]);
        let text = fs::read_to_string(path).expect("read");
        assert!(text.ends_with("\n9.000\t0.250\tlong\n0.125\t0.250\tshrunk\n"));
    }
}
