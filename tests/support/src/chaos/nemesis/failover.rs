//! Measures the outage that clients see when a process of a healthy cluster is killed.

use std::time::Duration;

use anyhow::{Result, ensure};
use tagma_proto::pb::cluster::v1::{Shard, StatusResponse};

use super::Nemesis;
use crate::chaos::clients::{Outcome, tell};
use crate::chaos::history::Question;
use crate::harness::wait_within;

/// Nanoseconds after a kill in which an acknowledgement may still come from the old leader. It is
/// shorter than any election.
const IN_FLIGHT_NS: u64 = 300_000_000;

/// The minimum time to keep querying after a worker is killed; longer than failure detection takes.
const QUERY_TIME: Duration = Duration::from_secs(4);

/// How many log entries a holder may lag behind the served index and still count as caught up.
const LAG_MAX: u64 = 256;

impl Nemesis<'_> {
    /// Kills the leader during writes, and restarts it once a new leader accepts writes.
    pub(super) fn kill_leader(&mut self) -> Result<()> {
        self.wait_for_rows(self.shared.rows())?;
        // Trust only a node that reports itself as leader: followers may still name a former
        // leader.
        let leader = self.with_status("", |status| {
            let leads = status.leader != 0 && status.leader == status.node;
            leads.then(|| format!("c{}", status.leader))
        })?;
        let died = self.end_one(&leader)?;
        let resumed = wait_within(self.patience, "another leader takes rows", || {
            self.shared.check()?;
            let first = self.shared.first_after(died + IN_FLIGHT_NS);
            Ok(first.ok_or("none are taken".to_owned()))
        })?;
        let silence = self.shared.silence(died, resumed);
        self.silences.writes.push(silence);
        self.tell(&format!("rows are taken after {}", seconds(silence)));
        self.cluster.restart(&leader)
    }

    /// Sets the number of holders per shard, kills a worker, and measures the read outage.
    pub(super) fn kill_holder(&mut self, holders: usize) -> Result<()> {
        let wanted = holders.to_string();
        let client = self.cluster.client();
        client.until_done(&["cluster", "replicate", &wanted])?;
        // Every coordinator is queried below, and some may only just have restarted.
        for coordinator in 1..=self.shared.lines.count() {
            wait_within(self.patience, "all know who holds what", || {
                self.shared.check()?;
                Ok(self.status(coordinator).and_then(|status| {
                    let is_held = is_held(&status, holders);
                    is_held.then_some(()).ok_or_else(|| format!("{status:?}"))
                }))
            })?;
        }
        let worker = self.any("w")?;
        let died = self.end_one(&worker)?;
        let (silence, failed) = self.count_on(died)?;
        self.silences
            .reads
            .entry(holders)
            .or_default()
            .push(silence);
        *self.silences.failed_reads.entry(holders).or_default() += failed;
        let silence = seconds(silence);
        self.tell(&format!(
            "shards held {holders} times: {silence} without an answer, {failed} questions failed"
        ));
        self.cluster.restart(&worker)
    }

    /// Kills a process with `kill -9`, and returns the time at which it was dead.
    fn end_one(&mut self, name: &str) -> Result<u64> {
        self.tell(&format!("kill {name}"));
        let process = self.cluster.process(name)?;
        process.check_running()?;
        process.kill()?;
        self.faults.kills += 1;
        Ok(self.shared.now())
    }

    /// Sends count queries back to back, to each coordinator in turn. Returns the longest time
    /// without a result, in nanoseconds, and the number of failed queries.
    fn count_on(&mut self, died: u64) -> Result<(u64, u64)> {
        let until = died + nanoseconds(QUERY_TIME);
        let (mut last, mut longest, mut failed) = (died, 0, 0);
        for turn in 0.. {
            let coordinator = turn % self.shared.lines.count() + 1;
            let channel = self.shared.lines.to(coordinator);
            let asked = tell(&self.shared, channel, Question::Everybody, false);
            let told = self.runtime.block_on(asked)?;
            let now = self.shared.now();
            match told {
                Outcome::Answer(answer) => {
                    self.answers.push(answer);
                    longest = longest.max(now - last);
                    last = now;
                }
                other => {
                    failed += 1;
                    self.tell(&format!("c{coordinator} counts nobody: {}", other.said()));
                }
            }
            if last >= until {
                break;
            }
            let is_patient = now < died + nanoseconds(self.patience);
            ensure!(is_patient, "people are not counted any more");
        }
        Ok((longest, failed))
    }
}

/// Whether every shard has exactly `holders` holders, all of them caught up.
fn is_held(status: &StatusResponse, holders: usize) -> bool {
    let served = status.served_log_index;
    let is_held = |shard: &Shard| {
        let there = shard.holders.iter();
        let mut there = there.map(|holder| holder.applied_log_index);
        shard.holders.len() == holders && there.all(|at| at > 0 && at + LAG_MAX >= served)
    };
    !status.shards.is_empty() && status.shards.iter().all(is_held)
}

fn nanoseconds(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

fn seconds(nanoseconds: u64) -> String {
    format!("{:.2} s", Duration::from_nanos(nanoseconds).as_secs_f64())
}
