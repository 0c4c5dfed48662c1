//! The statistics of a chaos run.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

use super::check::Violation;
use super::history::{Fate, History};

/// The number of injected faults of each kind that took effect.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Faults {
    /// Processes killed by `kill -9`.
    pub kills: u64,
    /// Leaders that were paused or partitioned until another was elected, and then came back.
    pub deposed_leaders: u64,
    /// Workers that were paused until their shards were reassigned, and then resumed.
    pub deposed_owners: u64,
    /// The number of shards of those workers that resumed in the middle of a flush or compaction.
    pub wake_ups: u64,
    /// `wake_ups` by the crash point at which the shard was paused.
    pub wake_ups_at: BTreeMap<&'static str, u64>,
    /// Network partitions.
    pub cuts: u64,
    /// Times that a host's network link was down.
    pub links_down: u64,
    /// Times that all connections of a process were reset.
    pub resets: u64,
    /// Times that all processes and their disk lost power.
    pub power_cuts: u64,
    /// Times that the disk failed with `EIO` under running processes.
    pub failing_disks: u64,
    /// Times that the disk was full.
    pub full_disks: u64,
    /// Processes that exited because the disk failed or was full.
    pub ended_by_disk: u64,
}

/// The number of violations of each kind.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Broken {
    /// Acknowledged requests of which rows are missing.
    pub lost: u64,
    /// Requests of which rows are stored more than once.
    pub doubled: u64,
    /// Requests that have rows although they were rejected or never sent, or were applied in part.
    pub phantom: u64,
    /// Definitions whose operations are not linearizable.
    pub not_linearizable: u64,
    /// Random expressions whose result differed from the oracle's.
    pub differences: u64,
    /// Accepted writes of former shard owners, and epochs with two owners.
    pub accepted: u64,
    /// All other violations.
    pub others: u64,
}

/// The durations of outages after a process was killed.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Outages {
    /// The number of measurements.
    pub times: u64,
    /// The median, in milliseconds.
    pub median_ms: u64,
    /// The 99th percentile, in milliseconds.
    pub p99_ms: u64,
}

/// How long failover took after a process was killed.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Failover {
    /// Write outages after the leader was killed.
    pub writes: Outages,
    /// Read outages after a worker was killed, with each shard on one worker.
    pub reads_held_once: Outages,
    /// Read outages after a worker was killed, with each shard on two workers.
    pub reads_held_twice: Outages,
    /// Reads that failed after a worker died, with each shard on two workers.
    pub failed_reads_held_twice: u64,
}

/// The raw measurements behind [`Failover`]. Durations are in nanoseconds.
#[derive(Debug, Clone, Default)]
pub(super) struct Silences {
    pub(super) writes: Vec<u64>,
    /// Read outages, by the number of workers that hold each shard.
    pub(super) reads: BTreeMap<usize, Vec<u64>>,
    /// The number of failed reads, by the number of workers that hold each shard.
    pub(super) failed_reads: BTreeMap<usize, u64>,
}

/// The statistics of a chaos run.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Figures {
    /// The run's random seed.
    pub seed: u64,
    /// Seconds from the start of the clients to the end of the checks.
    pub seconds: u64,
    /// The injected faults.
    pub faults: Faults,
    /// Acknowledged rows.
    pub rows: u64,
    /// Acknowledged write requests.
    pub requests: u64,
    /// Write requests that are known not to have been applied.
    pub refused_requests: u64,
    /// Count queries that returned a result.
    pub answers: u64,
    /// Published versions of tags.
    pub versions: u64,
    /// Reads and changes of saved segments and static lists.
    pub operations: u64,
    /// The operations on definitions whose outcome is unknown.
    pub unanswered_operations: u64,
    /// Random expressions that got a response during the run.
    pub expressions: u64,
    /// The number of times that a worker acquired a shard under an epoch.
    pub epochs: u64,
    /// Longest time in which no rows were acknowledged, milliseconds.
    pub longest_silence_ms: u64,
    /// Failover times.
    pub failover: Failover,
    /// The violations found.
    pub broken: Broken,
    /// The outcome of the control run, which cuts the power of a build that skips every fsync.
    /// `None` if it was not run.
    pub without_fsync: Option<String>,
}

impl Figures {
    /// The figures that can be counted from a history. The others have their defaults.
    pub(super) fn of(history: &History) -> Self {
        let of = |wanted: fn(&Fate) -> bool| {
            let requests = history.requests.iter();
            requests.filter(move |request| wanted(&request.fate))
        };
        let is_acknowledged = |fate: &Fate| matches!(fate, Fate::Acknowledged(_));
        let operations = || history.operations.values().flatten();
        Self {
            rows: of(is_acknowledged)
                .map(|request| u64::from(request.rows))
                .sum(),
            requests: of(is_acknowledged).count() as u64,
            refused_requests: of(|fate| *fate == Fate::Refused).count() as u64,
            answers: history.answers.len() as u64,
            versions: history.versions.len() as u64,
            epochs: history.reigns.len() as u64,
            operations: operations().count() as u64,
            unanswered_operations: operations()
                .filter(|operation| operation.returned.is_none())
                .count() as u64,
            ..Self::default()
        }
    }
}

impl Broken {
    /// Counts the violations by kind.
    pub(super) fn of(violations: &[Violation]) -> Self {
        let mut broken = Self::default();
        for violation in violations {
            let count = match violation {
                Violation::Lost(..) => &mut broken.lost,
                Violation::Doubled(..) => &mut broken.doubled,
                Violation::Phantom(..) | Violation::Unsent(..) => &mut broken.phantom,
                Violation::NotLinearizable(..) => &mut broken.not_linearizable,
                Violation::Differs(..) => &mut broken.differences,
                Violation::Accepted(_) | Violation::TwoWriters(..) => &mut broken.accepted,
                _ => &mut broken.others,
            };
            *count += 1;
        }
        broken
    }
}

impl Outages {
    /// Summarizes outage durations given in nanoseconds.
    fn of(silences: &[u64]) -> Self {
        let mut sorted = silences.to_vec();
        sorted.sort_unstable();
        let at = |percent: usize| {
            let place = (sorted.len() * percent).div_ceil(100).saturating_sub(1);
            sorted.get(place).map_or(0, |silence| silence / 1_000_000)
        };
        Self {
            times: silences.len() as u64,
            median_ms: at(50),
            p99_ms: at(99),
        }
    }
}

impl Failover {
    pub(super) fn of(silences: &Silences) -> Self {
        let reads = |holders: usize| {
            let reads = silences.reads.get(&holders);
            Outages::of(reads.map(Vec::as_slice).unwrap_or_default())
        };
        Self {
            writes: Outages::of(&silences.writes),
            reads_held_once: reads(1),
            reads_held_twice: reads(2),
            failed_reads_held_twice: silences.failed_reads.get(&2).copied().unwrap_or(0),
        }
    }
}

impl fmt::Display for Outages {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.p99_ms as f64 / 1_000.0;
        write!(f, "{seconds:.2} s (p99 of {})", self.times)
    }
}

/// A summary of the run, with one line per guarantee.
impl fmt::Display for Figures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            faults,
            failover,
            broken,
            ..
        } = self;
        writeln!(
            f,
            "{} kills, {} acknowledged rows: {} requests lost, {} doubled, {} phantom",
            faults.kills, self.rows, broken.lost, broken.doubled, broken.phantom
        )?;
        writeln!(
            f,
            "{} operations on definitions: {} keys not linearizable",
            self.operations, broken.not_linearizable
        )?;
        let without_fsync = self.without_fsync.as_deref().unwrap_or("not run");
        writeln!(
            f,
            "{} power cuts of the whole cluster: {} requests lost; without fsync: {without_fsync}",
            faults.power_cuts, broken.lost
        )?;
        writeln!(
            f,
            "{} wake-ups of old owners in the middle of writing: {} accepted",
            faults.wake_ups, broken.accepted
        )?;
        writeln!(
            f,
            "{} random expressions while shards moved and processes died: {} differences",
            self.expressions, broken.differences
        )?;
        writeln!(f, "writes without a leader: {}", failover.writes)?;
        writeln!(
            f,
            "reads without a worker, shards held once: {}",
            failover.reads_held_once
        )?;
        write!(
            f,
            "reads without a worker, shards held twice: {}, {} failed",
            failover.reads_held_twice, failover.failed_reads_held_twice
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outage_is_told_by_rank() {
        let silences: Vec<u64> = (1..=200).rev().map(|ms| ms * 1_000_000).collect();
        let outages = Outages::of(&silences);
        let found = (outages.times, outages.median_ms, outages.p99_ms);
        assert_eq!(found, (200, 100, 198));
        let one = Outages::of(&[7_000_000]);
        assert_eq!((one.median_ms, one.p99_ms), (7, 7));
        assert_eq!(Outages::of(&[]).p99_ms, 0);
    }
}
