//! What a run did, as numbers that are kept.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

use super::check::Violation;
use super::history::{Fate, History};

/// Faults that took effect.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Faults {
    /// Processes killed by `kill -9`.
    pub kills: u64,
    /// Leaders that were stopped or cut off until another one led, and came back.
    pub deposed_leaders: u64,
    /// Workers that stood still until their shards had other owners, and came back.
    pub deposed_owners: u64,
    /// Shards of theirs at which they woke up in the middle of writing files.
    pub wake_ups: u64,
    /// The same by code point.
    pub wake_ups_at: BTreeMap<&'static str, u64>,
    /// Times that lines were cut.
    pub cuts: u64,
    /// Times that the link of a host was down.
    pub links_down: u64,
    /// Times that all connections of a process were reset.
    pub resets: u64,
    /// Times that all processes and their disk lost power.
    pub power_cuts: u64,
    /// Times that the disk answered running processes with `EIO`.
    pub failing_disks: u64,
    /// Times that it was full.
    pub full_disks: u64,
    /// Processes that ended by themselves over a failing or a full disk.
    pub ended_by_disk: u64,
}

/// What was found that must never be: how often.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Broken {
    /// Requests whose acknowledged rows are not all there.
    pub lost: u64,
    /// Requests whose rows are there more than once.
    pub doubled: u64,
    /// Requests that were refused, cut in half or never sent, and have rows.
    pub phantom: u64,
    /// Definitions whose operations no order explains.
    pub not_linearizable: u64,
    /// Random expressions whose answer was not the oracle's.
    pub differences: u64,
    /// Writes of old owners that were taken, and epochs with two owners.
    pub accepted: u64,
    /// Everything else.
    pub others: u64,
}

/// How long something was not answered, each time that somebody had died.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Outages {
    /// How often it was measured.
    pub times: u64,
    /// Half of them were not longer, milliseconds.
    pub median_ms: u64,
    /// 99 of 100 were not longer, milliseconds.
    pub p99_ms: u64,
}

/// How others take over from the dead.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Failover {
    /// Silence of writes after the leader died.
    pub writes: Outages,
    /// Silence of reads after a worker died, with each shard on one worker.
    pub reads_held_once: Outages,
    /// The same with each shard on two workers.
    pub reads_held_twice: Outages,
    /// Reads that failed after a worker died, with each shard on two workers.
    pub failed_reads_held_twice: u64,
}

/// What [`Failover`] is made of, nanoseconds each.
#[derive(Debug, Clone, Default)]
pub(super) struct Silences {
    pub(super) writes: Vec<u64>,
    /// By the number of workers that hold each shard.
    pub(super) reads: BTreeMap<usize, Vec<u64>>,
    /// Reads that failed, in the same way.
    pub(super) failed_reads: BTreeMap<usize, u64>,
}

/// Figures of a run.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Figures {
    /// What the run was drawn from.
    pub seed: u64,
    /// Seconds from the first request to the last answer.
    pub seconds: u64,
    /// What went wrong on purpose.
    pub faults: Faults,
    /// Acknowledged rows.
    pub rows: u64,
    /// Acknowledged requests.
    pub requests: u64,
    /// Requests whose writer was told that they were not taken.
    pub refused_requests: u64,
    /// Answers about people.
    pub answers: u64,
    /// Published versions of tags.
    pub versions: u64,
    /// Operations on definitions.
    pub operations: u64,
    /// Of those, how many were never answered.
    pub unanswered_operations: u64,
    /// Random expressions that were answered while shards moved and processes died.
    pub expressions: u64,
    /// Epochs of shards under which a worker began to write.
    pub epochs: u64,
    /// Longest time in which no rows were acknowledged, milliseconds.
    pub longest_silence_ms: u64,
    /// How others took over.
    pub failover: Failover,
    /// What must never be.
    pub broken: Broken,
    /// What was found after power cuts of a build that skips every fsync; `None`: it was not run.
    pub without_fsync: Option<String>,
}

impl Figures {
    /// Counts what a history has.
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
    /// Counts violations.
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
    /// Of silences in nanoseconds.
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

/// What the run has shown, a line for each promise.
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
