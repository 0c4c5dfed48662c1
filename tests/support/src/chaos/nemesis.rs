//! Injects faults into a running cluster, one at a time, and waits for it to recover.
//!
//! Each fault is printed with its time on the clients' clock. This module must not check query
//! results: those that it collects are checked together with the clients'.

mod disks;
mod failover;
mod lines;
mod zombies;

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use tagma_proto::pb::cluster::v1::{
    StatusRequest, StatusResponse, cluster_service_client::ClusterServiceClient,
};
use tokio::runtime::Runtime;

use super::check::Violation;
use super::clients::{Outcome, Shared, ask, call};
use super::figures::{Faults, Silences};
use super::history::{Answer, Question};
use super::plan::{Fault, Goals};
use crate::harness::{Cluster, Gates, wait_within};

pub(super) use zombies::gate_setting;

/// The maximum time before a killed process is restarted.
const ABSENCE: Duration = Duration::from_millis(1_500);

/// The fault injector.
pub(super) struct Nemesis<'a> {
    pub(super) cluster: &'a mut Cluster,
    pub(super) runtime: &'a Runtime,
    pub(super) shared: Arc<Shared>,
    pub(super) random: StdRng,
    /// How long the cluster may take to recover.
    pub(super) patience: Duration,
    /// Pauses workers in the middle of writing; `None` if the run uses no crash points.
    pub(super) gates: Option<&'a Gates>,
    /// The number of faults of each kind that took effect.
    pub(super) faults: Faults,
    /// The outages measured after processes were killed.
    pub(super) silences: Silences,
    /// The results of the count queries that the injector made itself.
    pub(super) answers: Vec<Answer>,
    /// The violations that the injector observed itself.
    pub(super) violations: Vec<Violation>,
}

impl Nemesis<'_> {
    /// Injects a fault and removes it. Then waits until writes succeed again: always after a disk
    /// fault or `KillAll`, and half the time otherwise.
    ///
    /// # Errors
    /// The cluster does not recover, a process exited unexpectedly, or a client has failed.
    pub(super) fn strike(&mut self, fault: Fault) -> Result<()> {
        self.shared.check()?;
        self.act(fault).with_context(|| format!("{fault:?}"))?;
        let before = self.shared.rows();
        let is_hard = fault == Fault::KillAll || fault.needs_volume();
        if is_hard || self.random.random() {
            self.wait_for_rows(before)
                .with_context(|| format!("after {fault:?}"))?;
        }
        Ok(())
    }

    /// An extra fault that moves the run towards its goals; `None` if all goals but `rows` are met.
    /// While the clients only need more time, it picks connection resets, which delay them least.
    pub(super) fn lacks(&self, goals: &Goals) -> Option<Fault> {
        let is_woken = self.gates.is_none() || self.faults.wake_ups >= goals.wake_ups;
        let is_asked = self.shared.expressions() >= goals.expressions;
        let is_defined = self.shared.operations() >= goals.operations;
        match (is_woken, is_asked && is_defined) {
            (false, _) => Some(Fault::PauseWorker),
            (true, false) => Some(Fault::Reset),
            (true, true) => None,
        }
    }

    /// Waits until more rows are acknowledged than `before`.
    ///
    /// # Errors
    /// The wait timed out, a client has failed, or a process exited unexpectedly.
    pub(super) fn wait_for_rows(&mut self, before: u64) -> Result<()> {
        wait_within(self.patience, "rows are taken again", || {
            self.shared.check()?;
            if let Some(name) = self.ended()?.first() {
                let log = self.cluster.process(name)?.log();
                bail!(
                    "{name} has ended: {}",
                    log.lines().last().unwrap_or_default()
                );
            }
            let rows = self.shared.rows();
            Ok((rows > before).then_some(()).ok_or(format!("{rows} rows")))
        })
    }

    /// Waits until a linearizable count succeeds, which needs every shard to be caught up.
    ///
    /// # Errors
    /// The wait timed out, or a client has failed.
    pub(super) fn wait_for_answers(&self) -> Result<()> {
        let client = self.cluster.client().with_timeout("2s");
        wait_within(self.patience, "all shards answer", || {
            self.shared.check()?;
            let asked = client.ask(&["count", "TRUE", "--linearizable"]);
            Ok(asked.map(drop).map_err(|error| error.to_string()))
        })
    }

    fn act(&mut self, fault: Fault) -> Result<()> {
        match fault {
            Fault::Kill => {
                let name = self.any("")?;
                self.kill(&[name])
            }
            Fault::KillLeader => self.kill_leader(),
            Fault::KillOnlyHolder => self.kill_holder(1),
            Fault::KillHolder => self.kill_holder(2),
            Fault::KillAll => self.kill(&self.cluster.names()),
            Fault::PauseLeader => self.pause_leader(),
            Fault::PauseWorker => self.pause_worker(),
            Fault::CutOffLeader => self.cut_off_leader(),
            Fault::CutOff => self.cut_for_a_while((true, true)),
            Fault::CutOneWay => {
                let speaks = self.random.random::<bool>();
                self.cut_for_a_while((speaks, !speaks))
            }
            Fault::CutBetween => self.cut_between(),
            Fault::Slow => self.slow(),
            Fault::LinkDown => self.link_down(),
            Fault::Reset => self.reset(),
            Fault::PowerCut => self.cut_power(),
            Fault::FailingDisk => self.fail_disk(),
            Fault::FullDisk => self.fill_disk(),
        }
    }

    /// Kills all the named processes, waits, and restarts them one by one.
    fn kill(&mut self, names: &[String]) -> Result<()> {
        self.tell(&format!("kill {}", names.join(" ")));
        for name in names {
            self.cluster.process(name)?.check_running()?;
        }
        for name in names {
            self.cluster.process(name)?.kill()?;
            self.faults.kills += 1;
        }
        self.pass(ABSENCE);
        for name in names {
            self.cluster.restart(name)?;
        }
        Ok(())
    }

    /// Pauses the leader until another is elected, then resumes and queries it.
    fn pause_leader(&mut self) -> Result<()> {
        let leader = self.leader_beside("")?;
        self.tell(&format!("{leader} stands still"));
        self.cluster.process(&leader)?.pause()?;
        let next = self.leader_beside(&leader);
        self.cluster.process(&leader)?.resume()?;
        self.tell(&format!("{leader} goes on, {next:?} leads"));
        next?;
        self.faults.deposed_leaders += 1;
        self.question(&leader)
    }

    /// Queries one specific coordinator, whose state may be stale, and records the results.
    fn question(&mut self, coordinator: &str) -> Result<()> {
        let channel = self.shared.lines.to(number(coordinator)?);
        for linearizable in [true, false] {
            let (channel, question) = (channel.clone(), Question::Everybody);
            let asked = ask(&self.shared, channel, question, linearizable);
            self.answers.extend(self.runtime.block_on(asked)?);
        }
        Ok(())
    }

    /// The names of the processes that have exited.
    fn ended(&mut self) -> Result<Vec<String>> {
        let mut ended = Vec::new();
        for name in self.cluster.names() {
            if self.cluster.process(&name)?.ended()?.is_some() {
                ended.push(name);
            }
        }
        Ok(ended)
    }

    /// A random process whose name starts with `kind`.
    fn any(&mut self, kind: &str) -> Result<String> {
        let mut names = self.cluster.names();
        names.retain(|name| name.starts_with(kind));
        let name = names.choose(&mut self.random);
        name.cloned().context("no such process")
    }

    /// Waits until a coordinator other than `old` reports a leader other than `old`, and returns
    /// it.
    fn leader_beside(&self, old: &str) -> Result<String> {
        self.with_status(old, |status| {
            let leader = format!("c{}", status.leader);
            (status.leader != 0 && leader != old).then_some(leader)
        })
    }

    /// Polls the status of the coordinators other than `old` until `look` returns a value.
    fn with_status<T>(&self, old: &str, look: impl Fn(&StatusResponse) -> Option<T>) -> Result<T> {
        let mut others = self.cluster.names();
        others.retain(|name| name.starts_with('c') && name != old);
        let mut turn = 0;
        wait_within(self.patience, "a coordinator tells of it", || {
            let asked = &others[turn % others.len()];
            turn += 1;
            Ok(self.status(number(asked)?).and_then(|status| {
                let found = look(&status);
                found.ok_or_else(|| format!("{status:?}"))
            }))
        })
    }

    /// The cluster status according to one coordinator, or why the call failed.
    fn status(&self, coordinator: u64) -> std::result::Result<StatusResponse, String> {
        let mut client = ClusterServiceClient::new(self.shared.lines.to(coordinator));
        let told = self.runtime.block_on(call(client.status(StatusRequest {})));
        match told {
            Outcome::Answer(status) => Ok(status),
            other => Err(format!("c{coordinator}: {}", other.said())),
        }
    }

    /// Sleeps for a random time between half of `most` and `most`.
    fn pass(&mut self, most: Duration) {
        let end = Instant::now() + most.mul_f64(self.random.random_range(0.5..1.0));
        while let Some(left) = end.checked_duration_since(Instant::now()) {
            thread::park_timeout(left);
        }
    }

    #[allow(clippy::print_stdout, reason = "shown where the test fails")]
    fn tell(&self, what: &str) {
        let seconds = Duration::from_nanos(self.shared.now()).as_secs_f64();
        println!("{seconds:>7.2} s  {what}");
    }
}

/// The number of a coordinator, parsed from its name.
fn number(coordinator: &str) -> Result<u64> {
    let number = coordinator.strip_prefix('c');
    let number = number.and_then(|number| number.parse::<u64>().ok());
    number.with_context(|| format!("{coordinator} is no coordinator"))
}

/// How many shards a worker owns.
fn shards_of(status: &StatusResponse, worker: &str) -> usize {
    reigns_of(status, worker).len()
}

/// The shards that a worker owns, each with its epoch.
fn reigns_of(status: &StatusResponse, worker: &str) -> Vec<(u32, u64)> {
    let mut nodes = status.nodes.iter();
    let node = nodes.find(|node| node.role == "worker" && node.name == worker);
    let owned = status.shards.iter();
    let owned = owned.filter(|shard| node.is_some_and(|node| node.id == shard.owner));
    owned.map(|shard| (shard.shard, shard.epoch)).collect()
}
