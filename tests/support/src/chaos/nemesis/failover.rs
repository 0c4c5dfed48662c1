//! How long clients are left alone when somebody dies, measured on a cluster that was well before.

use std::time::Duration;

use anyhow::{Result, ensure};
use tagma_proto::pb::cluster::v1::{Shard, StatusResponse};

use super::Nemesis;
use crate::chaos::clients::{Told, tell};
use crate::chaos::history::Question;
use crate::harness::wait_within;

/// Shorter than any election: an answer that comes later was not on its way from the dead.
const ON_ITS_WAY: u64 = 300_000_000;

/// How long people are counted at least once a worker has died: longer than it takes to notice.
const COUNTED: Duration = Duration::from_secs(4);

/// Entries that a holder may be behind what is served and still count as caught up.
const NEAR: u64 = 256;

impl Nemesis<'_> {
    /// Kills the leader while rows come in, and starts it again once another one takes them.
    pub(super) fn kill_leader(&mut self) -> Result<()> {
        self.wait_for_rows(self.shared.rows())?;
        // Followers may still tell of the last one.
        let leader = self.with_status("", |status| {
            let leads = status.leader != 0 && status.leader == status.node;
            leads.then(|| format!("c{}", status.leader))
        })?;
        let died = self.end_one(&leader)?;
        let resumed = wait_within(self.patience, "another leader takes rows", || {
            self.shared.check()?;
            let first = self.shared.first_after(died + ON_ITS_WAY);
            Ok(first.ok_or("none are taken".to_owned()))
        })?;
        let silence = self.shared.silence(died, resumed);
        self.silences.writes.push(silence);
        self.tell(&format!("rows are taken after {}", seconds(silence)));
        self.cluster.restart(&leader)
    }

    /// Kills a worker while so many workers hold each shard, and counts people meanwhile.
    pub(super) fn kill_holder(&mut self, holders: usize) -> Result<()> {
        let wanted = holders.to_string();
        let client = self.cluster.client();
        client.until_done(&["cluster", "replicate", &wanted])?;
        // Each of them is asked later, and some may have come back a moment ago.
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

    /// `kill -9`; when it was dead.
    fn end_one(&mut self, name: &str) -> Result<u64> {
        self.tell(&format!("kill {name}"));
        let process = self.cluster.process(name)?;
        process.check_running()?;
        process.kill()?;
        self.faults.kills += 1;
        Ok(self.shared.now())
    }

    /// Counts people without a break, at one coordinator after the other: the longest time without
    /// an answer, and how many questions failed.
    fn count_on(&mut self, died: u64) -> Result<(u64, u64)> {
        let until = died + nanoseconds(COUNTED);
        let (mut last, mut longest, mut failed) = (died, 0, 0);
        for turn in 0.. {
            let coordinator = turn % self.shared.lines.count() + 1;
            let channel = self.shared.lines.to(coordinator);
            let asked = tell(&self.shared, channel, Question::Everybody, false);
            let told = self.runtime.block_on(asked)?;
            let now = self.shared.now();
            match told {
                Told::Answer(answer) => {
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

/// Whether so many workers answer for every shard.
fn is_held(status: &StatusResponse, holders: usize) -> bool {
    let served = status.served_log_index;
    let is_held = |shard: &Shard| {
        let there = shard.holders.iter();
        let mut there = there.map(|holder| holder.applied_log_index);
        shard.holders.len() == holders && there.all(|at| at > 0 && at + NEAR >= served)
    };
    !status.shards.is_empty() && status.shards.iter().all(is_held)
}

fn nanoseconds(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

fn seconds(nanoseconds: u64) -> String {
    format!("{:.2} s", Duration::from_nanos(nanoseconds).as_secs_f64())
}
