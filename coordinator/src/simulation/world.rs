//! One simulation run: a cluster and its clients go through a period of faults, and must then
//! recover.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, atomic::AtomicU64},
};

use rand::{RngExt, SeedableRng, rngs::StdRng};
use tagma_core::catalog::{Assignment, Catalog, Placer};
use tempfile::TempDir;

use super::{
    client::Client,
    coordinator::Coordinator,
    figures::Figures,
    furniture::Furniture,
    here::Here,
    history::History,
    host::{Host, STEP_MS},
    ledger::Ledger,
    net::{Desk, Net},
    numbers::{CLIENTS, HOLDERS, READER, WORKERS, WRITERS, address},
    operator::operate,
    reader::read,
    strikes::Repair,
    violation::{Bug, Violation},
    worker::work,
    writer::write,
};
use crate::raft::Disk;

/// A memory-backed directory, where fsync is fast.
const MEMORY: &str = "/dev/shm";

/// The start and the end of fault injection, in milliseconds since the start of the run.
const FIRST_FAULT_MS: u64 = 1_000;
const LAST_FAULT_MS: u64 = 10_000;

/// The timeout for each phase of the recovery.
const RECOVERY_TIMEOUT_MS: u64 = 60_000;

/// The interval in milliseconds at which each coordinator's whole catalog is compared with the
/// reference log's.
const COMPARED_MS: u64 = 100;

/// The result of a run.
#[derive(Debug, PartialEq)]
pub(super) struct Report {
    pub(super) figures: Figures,
    /// Hashes of the network traffic and of the log, for checking that a run is deterministic.
    pub(super) trace: (u64, u64),
    /// The invariant that was violated, if any.
    pub(super) violation: Option<Violation>,
}

/// A simulated cluster, which runs on one thread.
pub(super) struct World {
    pub(super) hosts: BTreeMap<u64, Host>,
    pub(super) net: Net,
    /// The disks with the coordinators' logs, by node ID.
    pub(super) disks: BTreeMap<u64, Disk>,
    pub(super) history: History,
    pub(super) dice: StdRng,
    /// Milliseconds since the beginning.
    pub(super) now: u64,
    /// The scheduled ends of the current faults, with their times.
    pub(super) repairs: Vec<(u64, Repair)>,
    pub(super) figures: Figures,
    ledger: Ledger,
    founders: BTreeMap<u64, String>,
    /// The coordinator that is replaced in this run, if any.
    replaced: Option<u64>,
    bug: Option<Bug>,
    seed: u64,
    furniture: Arc<Furniture>,
    snapshots: TempDir,
    here: Here,
}

/// Runs the simulation that `seed` determines, with a known bug if one is given.
pub(super) fn run(seed: u64, bug: Option<Bug>, furniture: &Arc<Furniture>) -> Report {
    let mut world = World::new(seed, bug, furniture);
    let violation = world.live().err();
    world.end(violation)
}

impl World {
    fn new(seed: u64, bug: Option<Bug>, furniture: &Arc<Furniture>) -> Self {
        let here = Here::begin(seed);
        let mut dice = StdRng::seed_from_u64(seed);
        let founders = if dice.random_bool(0.3) { 5 } else { 3 };
        let replaced = dice.random_range(1..=2 * founders);
        let snapshots = TempDir::new_in(MEMORY).or_else(|_| TempDir::new());
        let mut world = Self {
            hosts: BTreeMap::new(),
            net: Net::new(seed),
            disks: BTreeMap::new(),
            history: History::default(),
            dice,
            now: 0,
            repairs: Vec::new(),
            figures: Figures::default(),
            ledger: Ledger::new(),
            founders: (1..=founders).map(|id| (id, address(id))).collect(),
            replaced: Some(replaced).filter(|replaced| *replaced <= founders),
            bug,
            seed,
            furniture: furniture.clone(),
            snapshots: snapshots.expect("a temporary folder"),
            here,
        };
        for number in (1..=founders).chain(WORKERS).chain([CLIENTS]) {
            world.start(number);
        }
        world
    }

    /// Starts the process of a new or crashed host.
    pub(super) fn start(&mut self, number: u64) {
        let client = Client {
            number,
            net: self.net.clone(),
            history: self.history.clone(),
            bug: self.bug,
            seed: self.seed,
            favourite: Arc::new(AtomicU64::new(1)),
        };
        let host = self.hosts.entry(number);
        let host = host.or_insert_with(|| Host::new(&mut self.dice));
        if number == CLIENTS {
            host.start(serve_clients(client, self.replaced));
        } else if WORKERS.contains(&number) {
            host.start(work(client));
        } else {
            let skips_fsync = self.bug == Some(Bug::SkipsFsync);
            let disk = self.disks.entry(number);
            let disk = disk.or_insert_with(|| Disk::new(self.seed ^ number, skips_fsync));
            let coordinator = Coordinator {
                client,
                founders: self.founders.clone(),
                disk: disk.clone(),
                folder: self.snapshots.path().join(number.to_string()),
                furniture: self.furniture.clone(),
            };
            host.start(coordinator.run());
        }
    }

    /// Injects faults, waits for the cluster to recover, and checks the final state.
    fn live(&mut self) -> Result<(), Violation> {
        let mut next_fault = FIRST_FAULT_MS;
        while self.now < LAST_FAULT_MS {
            if self.now >= next_fault {
                self.strike();
                next_fault = self.now + self.dice.random_range(50..1_500);
            }
            self.step()?;
        }
        self.heal();
        self.until(Self::unanswered)?;
        self.history.end();
        self.until(Self::unsettled)?;
        self.figures.longest_recovery_ms = self.now - LAST_FAULT_MS;
        // Entries may have been applied since the last comparison of catalogs.
        for (number, desk) in self.net.desks() {
            self.ledger.judge_catalog(number, &desk.context.catalog())?;
        }
        self.ledger.judge_requests(&self.history.acknowledged())
    }

    /// Steps until `lacking` returns `None`, or fails after a timeout.
    fn until(&mut self, lacking: fn(&Self) -> Option<String>) -> Result<(), Violation> {
        let latest = self.now + RECOVERY_TIMEOUT_MS;
        while let Some(lack) = lacking(self) {
            if self.now > latest {
                return Err(Violation::NotHealed(lack));
            }
            self.step()?;
        }
        Ok(())
    }

    /// Advances the network and all hosts by one step, and checks the invariants.
    fn step(&mut self) -> Result<(), Violation> {
        self.now += STEP_MS;
        self.repair();
        if let Some(late) = self.history.take_late() {
            self.figures.replaced += 1;
            self.start(late);
        }
        self.net.deliver(self.now);
        for host in self.hosts.values_mut() {
            host.live(self.now, &self.here);
        }
        for (number, desk) in self.net.desks() {
            let raft = &desk.context.raft;
            self.ledger.follow(number, raft, &self.disks[&number])?;
            if self.now.is_multiple_of(COMPARED_MS) {
                self.ledger.judge_catalog(number, &raft.catalog())?;
            }
        }
        self.history.violation().map_or(Ok(()), Err)
    }

    /// A message if some writers have had no acknowledgement since the faults ended.
    fn unanswered(&self) -> Option<String> {
        let silent = WRITERS.count() - self.history.answered_lately();
        (silent > 0).then(|| format!("{silent} writers wait for an answer"))
    }

    /// Describes what has not converged yet after writes stopped; `None` once the cluster has
    /// converged.
    fn unsettled(&self) -> Option<String> {
        let desks = self.net.desks();
        let leads = |(_, desk): &&(u64, Desk)| {
            let now = desk.context.raft.leadership().borrow().clone();
            now.is_leader && now.first_index_of_term.is_some()
        };
        let Some((_, leader)) = desks.iter().find(leads) else {
            return Some("nobody leads".to_owned());
        };
        // Heartbeat timeouts must be measured on the leader's clock.
        let _clock = leader.runtime.enter();
        let leader = &leader.context;
        let catalog = leader.catalog();
        let is_behind = |(number, desk): &&(u64, Desk)| {
            let known = catalog.coordinators.get(number);
            let takes_part = known.is_none_or(|known| !known.removed);
            takes_part && desk.context.catalog().applied != catalog.applied
        };
        if let Some((late, _)) = desks.iter().find(is_behind) {
            return Some(format!("coordinator {late} is behind"));
        }
        let membership = leader.raft.membership();
        if let Some(step) = membership.next_step(&catalog.coordinators) {
            return Some(format!("this is to be done: {step:?}"));
        }
        let stays = |replaced: &u64| membership.voters().contains(replaced);
        if let Some(replaced) = self.replaced.filter(stays) {
            return Some(format!("coordinator {replaced} has not been replaced"));
        }
        let moves = Placer::default().place(&catalog, &leader.served.seen(&catalog));
        if !moves.is_empty() {
            return Some(format!("shards are to move: {moves:?}"));
        }
        let mut shards = catalog.shards.iter();
        let lone = shards.find(|(_, now)| !is_held_apart(&catalog, now));
        lone.map(|(shard, now)| format!("shard {shard} is not held in two zones: {now:?}"))
    }

    /// Ends all processes.
    fn end(mut self, violation: Option<Violation>) -> Report {
        let (entries, terms, manifests) = self.ledger.counts();
        let figures = Figures {
            runs: 1,
            simulated_ms: self.now,
            terms: terms as u64,
            entries: entries as u64,
            manifests,
            requests: self.history.acknowledged().len() as u64,
            reads: self.history.reads(),
            ..self.figures.clone()
        };
        let trace = (self.net.trace(), self.ledger.trace());
        self.net.end();
        self.hosts.clear();
        Report {
            figures,
            trace,
            violation,
        }
    }
}

/// Whether a shard has an owner and the configured number of holders, each in a different zone.
fn is_held_apart(catalog: &Catalog, now: &Assignment) -> bool {
    let workers = now.holders().filter_map(|holder| catalog.worker(holder));
    let zones: BTreeSet<&str> = workers.map(|worker| worker.zone.as_str()).collect();
    let holders = usize::from(HOLDERS);
    now.owner.is_some() && now.holders().count() == holders && zones.len() == holders
}

/// Runs the writers, the reader and the operator in one process.
async fn serve_clients(client: Client, replaced: Option<u64>) {
    let numbered = |number| Client {
        number,
        ..client.clone()
    };
    for writer in WRITERS {
        tokio::spawn(write(numbered(writer)));
    }
    tokio::spawn(read(numbered(READER)));
    operate(client, replaced).await;
}
