//! Pauses a worker in the middle of writing shard files until its shards are reassigned, then
//! resumes it. Nothing that it was about to write may be accepted.
//!
//! Each shard is first blocked at a named crash point (a gate), then the whole process is paused.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use rand::seq::{IndexedRandom, SliceRandom};

use super::{Nemesis, reigns_of, shards_of};
use crate::chaos::check::Violation;
use crate::harness::{Gate, Gates};

/// The crash points at which a shard's owner is about to write or propose something.
const POINTS: [&str; 8] = [
    "flush.before_encode",
    "flush.after_encode",
    "flush.after_put",
    "flush.before_commit",
    "compaction.before_read",
    "compaction.after_merge",
    "compaction.after_put",
    "compaction.before_commit",
];

/// The crash points that a shard's owner reaches after its manifest was committed.
const COMMITTED: [&str; 2] = ["flush.after_commit", "compaction.after_commit"];

/// How long to wait for shards to reach a crash point, or for a worker to own an even share of
/// them.
const GATHER_TIMEOUT: Duration = Duration::from_millis(1_500);

/// How long to watch a resumed worker for accepted writes.
const WATCH_TIME: Duration = Duration::from_millis(700);

/// The polling interval.
const PAUSE: Duration = Duration::from_millis(25);

/// The value of `TAGMA_FAILPOINTS` that lets `gates` block a worker at any crash point in
/// [`POINTS`] or [`COMMITTED`].
pub(in crate::chaos) fn gate_setting(gates: &Gates) -> String {
    gates.setting(&[POINTS.as_slice(), &COMMITTED].concat())
}

impl Nemesis<'_> {
    /// Pauses a worker until its shards have other owners, then resumes it.
    pub(super) fn pause_worker(&mut self) -> Result<()> {
        let name = self.owner()?;
        let process = self.cluster.process(&name)?.id();
        let before = self.with_status("", |status| Some(reigns_of(status, &name)))?;
        let shut = self.gather(process, before.len())?;
        self.cluster.process(&name)?.pause()?;
        let had = self.with_status("", |status| Some(reigns_of(status, &name)));
        self.tell(&format!("{name} stands still, shards and epochs: {had:?}"));
        let moved = self.with_status("", |status| (shards_of(status, &name) == 0).then_some(()));
        let standing: Vec<_> = shut.iter().map(|one| (one.point, one.standing())).collect();
        let all: u64 = standing.iter().map(|(_, shards)| shards).sum();
        // Check only if every shard is at a gate: any other shard may have committed while the
        // worker still owned it. Gates do not identify their shards, so the worker's shards must
        // also be unchanged. Otherwise a shard that has left could be counted in place of one that
        // is running.
        let had = had.unwrap_or_default();
        let are_zombies = !had.is_empty() && had == before && all == had.len() as u64;
        let taken = match self.gates.filter(|_| are_zombies) {
            Some(gates) => Vec::from(COMMITTED.map(|point| gates.shut(process, point))),
            None => Vec::new(),
        };
        drop(shut);
        self.cluster.process(&name)?.resume()?;
        self.tell(&format!("{name} goes on, its shards stood at {standing:?}"));
        moved?;
        self.faults.deposed_owners += u64::from(!had.is_empty());
        let taken = taken.into_iter().collect::<Result<Vec<Gate>>>()?;
        if !are_zombies {
            return Ok(());
        }
        self.faults.wake_ups += all;
        for (point, shards) in standing {
            *self.faults.wake_ups_at.entry(point).or_default() += shards;
        }
        self.watch(&name, &taken)
    }

    /// Picks a worker that owns shards; one that has just restarted has none. It prefers one with
    /// an even share, which rebalancing leaves alone.
    fn owner(&mut self) -> Result<String> {
        let mut names = self.cluster.names();
        names.retain(|name| name.starts_with('w'));
        names.shuffle(&mut self.random);
        let end = Instant::now() + GATHER_TIMEOUT;
        self.with_status("", |status| {
            let share = status.shards.len() / names.len();
            let owners = names.iter().map(|name| (name, shards_of(status, name)));
            let owners = owners.filter(|(_, shards)| *shards > 0);
            let (name, shards) = owners.min_by_key(|(_, shards)| shards.abs_diff(share))?;
            (shards == share || Instant::now() >= end).then(|| name.clone())
        })
    }

    /// Closes gates (blocking crash points) and waits, up to a timeout, until all of a worker's
    /// shards are blocked: first at a random point, then at the start of a flush, which all reach.
    fn gather(&mut self, process: u32, shards: usize) -> Result<Vec<Gate>> {
        let mut shut = Vec::new();
        let Some(gates) = self.gates else {
            return Ok(shut);
        };
        let any = POINTS[1..].choose(&mut self.random).copied();
        for point in any.into_iter().chain([POINTS[0]]) {
            shut.push(gates.shut(process, point)?);
            let end = Instant::now() + GATHER_TIMEOUT;
            let standing = || shut.iter().map(Gate::standing).sum::<u64>();
            while standing() < shards as u64 && Instant::now() < end {
                thread::park_timeout(PAUSE);
            }
        }
        Ok(shut)
    }

    /// Records a violation if a worker that owns no shard gets a manifest committed.
    fn watch(&mut self, name: &str, taken: &[Gate]) -> Result<()> {
        let end = Instant::now() + WATCH_TIME;
        while Instant::now() < end {
            let accepted: u64 = taken.iter().map(Gate::standing).sum();
            // Check twice, since coordinators do not learn of new owners at the same instant.
            for _ in 0..2 {
                thread::park_timeout(PAUSE);
                let owned = self.with_status("", |status| Some(shards_of(status, name)))?;
                if owned > 0 {
                    return Ok(());
                }
            }
            if accepted > 0 {
                let what = format!("{accepted} manifests of {name}");
                self.violations.push(Violation::Accepted(what));
                return Ok(());
            }
        }
        Ok(())
    }
}
