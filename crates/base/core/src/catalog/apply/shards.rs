//! Applies changes of workers, shard placement, manifests and checkpoints. Stale epochs are
//! rejected.

use super::super::{
    command::CommitManifest,
    objects::CheckpointRef,
    outcome::{Outcome, Refusal},
    state::Catalog,
    worker::{ShardPlacement, Worker, WorkerState},
};
use crate::{
    error::ErrorKind,
    id::{LogIndex, NodeId, ShardEpoch, ShardId},
    known_bug,
};

impl Catalog {
    /// Rejects the name of a removed worker, unless a new worker has been admitted under it.
    ///
    /// # Errors
    /// Invalid.
    pub fn check_worker_name(&self, name: &str) -> Result<(), Refusal> {
        let is_removed = |w: &Worker| w.name == name && w.state == WorkerState::Removed;
        if self.worker_named(name).is_some() || !self.workers.values().any(is_removed) {
            return Ok(());
        }
        let message = format!(
            "worker {name} was permanently removed from the cluster: start it with a different \
             --name"
        );
        Err(Refusal::new(ErrorKind::Invalid, message))
    }

    /// Rejects a new worker whose ordinal is outside the declared size. A surplus worker that is
    /// still a member may register again, so that it serves its shards until they have moved.
    ///
    /// # Errors
    /// Invalid.
    pub fn check_worker_ordinal(&self, name: &str) -> Result<(), Refusal> {
        if self.worker_named(name).is_some() || !self.size.excludes_worker(name) {
            return Ok(());
        }
        let message = format!(
            "worker {name} is outside the declared size of {} workers: stop it, or raise the size \
             with `tagma cluster scale`",
            self.size.workers.unwrap_or_default()
        );
        Err(Refusal::new(ErrorKind::Invalid, message))
    }

    pub(super) fn register_worker(
        &mut self,
        name: &str,
        address: &str,
        (zone, capacity): (&str, u32),
    ) -> Outcome {
        if let Err(refusal) = self.check_worker_name(name) {
            return Outcome::Refused(refusal);
        }
        self.put_worker(Worker {
            name: name.to_owned(),
            address: address.to_owned(),
            zone: zone.to_owned(),
            capacity,
            state: WorkerState::Member,
        })
    }

    /// Updates the current worker of this name, which keeps its state, or adds one with a new ID.
    pub(super) fn put_worker(&mut self, worker: Worker) -> Outcome {
        if let Err(refusal) = self.check_worker_ordinal(&worker.name) {
            return Outcome::Refused(refusal);
        }
        let known = self.worker_named(&worker.name);
        let known = known.map(|(id, known)| (id, known.state));
        let new = || (NodeId(self.workers.len() as u64 + 1), WorkerState::Member);
        let (id, state) = known.unwrap_or_else(new);
        let worker = Worker {
            capacity: worker.capacity.max(1),
            state,
            ..worker
        };
        self.workers.insert(id, worker);
        Outcome::Worker(id)
    }

    pub(super) fn assign_shards(
        &mut self,
        index: LogIndex,
        owners: &[(ShardId, NodeId, ShardEpoch)],
    ) -> Outcome {
        for (shard, owner, seen) in owners {
            let known = self.workers.contains_key(owner);
            let Some(assignment) = self.shards.get_mut(shard) else {
                continue;
            };
            if known && assignment.epoch == *seen {
                assignment.owner = Some(*owner);
                assignment.replicas.retain(|replica| replica != owner);
                assignment.epoch = ShardEpoch(seen.0 + 1);
                assignment.since = index;
            }
        }
        Outcome::Done
    }

    pub(super) fn place_shards(
        &mut self,
        index: LogIndex,
        placements: &[ShardPlacement],
    ) -> Outcome {
        for placement in placements {
            let owner = placement.owner;
            let mut holders = placement.replicas.iter().chain([&owner]);
            let are_known = holders.all(|holder| self.worker(*holder).is_some());
            let Some(assignment) = self.shards.get_mut(&placement.shard) else {
                continue;
            };
            if !are_known || assignment.since != placement.seen {
                continue;
            }
            if assignment.owner != Some(owner) {
                assignment.epoch = ShardEpoch(assignment.epoch.0 + 1);
            }
            let mut replicas: Vec<NodeId> = Vec::with_capacity(placement.replicas.len());
            for replica in &placement.replicas {
                if *replica != owner && !replicas.contains(replica) {
                    replicas.push(*replica);
                }
            }
            assignment.owner = Some(owner);
            assignment.replicas = replicas;
            assignment.since = index;
        }
        Outcome::Done
    }

    pub(super) fn set_replication(&mut self, holders: u16) -> Outcome {
        if holders == 0 {
            let message = "the replication factor must be at least 1";
            return Outcome::refused(ErrorKind::Invalid, message);
        }
        self.replication = holders;
        Outcome::Done
    }

    pub(super) fn drain_worker(&mut self, worker: NodeId, draining: bool) -> Outcome {
        let state = match draining {
            true => WorkerState::Draining,
            false => WorkerState::Member,
        };
        let known = self.workers.get_mut(&worker);
        let Some(known) = known.filter(|known| known.state != WorkerState::Removed) else {
            return no_worker(worker);
        };
        if !draining && self.size.excludes_worker(&known.name) {
            let message = format!(
                "worker {} is outside the declared size: raise the size with `tagma cluster scale` \
                 to keep it",
                known.name
            );
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        known.state = state;
        Outcome::Done
    }

    pub(super) fn remove_worker(&mut self, worker: NodeId) -> Outcome {
        let held = self.shards.values().filter(|a| a.is_held_by(worker));
        let held = held.count();
        let Some(known) = self.workers.get_mut(&worker) else {
            return no_worker(worker);
        };
        if held > 0 {
            let name = &known.name;
            let message = format!(
                "worker {name} still holds {held} shards: run `tagma cluster drain {name}` first"
            );
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        known.state = WorkerState::Removed;
        Outcome::Done
    }

    pub(super) fn commit_manifest(&mut self, commit: &CommitManifest) -> Outcome {
        let Some(assignment) = self.shards.get_mut(&commit.shard) else {
            let message = format!("shard {} does not exist", commit.shard);
            return Outcome::refused(ErrorKind::NotFound, message);
        };
        if assignment.epoch != commit.epoch && !known_bug("bug.takes_old_epochs") {
            let message = format!(
                "shard {} is at epoch {}, but the manifest is from epoch {}",
                commit.shard, assignment.epoch, commit.epoch
            );
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        let base = assignment.manifest.as_ref().map(|m| &m.object.key);
        if base != commit.base.as_ref() {
            let message = format!(
                "the new manifest of shard {} is not based on its current manifest",
                commit.shard
            );
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        let before = assignment
            .manifest
            .as_ref()
            .map_or(LogIndex::ZERO, |m| m.flushed);
        if commit.manifest.flushed < before || commit.manifest.flushed > self.applied {
            let message = format!(
                "shard {} is flushed to index {before}; the new flushed index {} must be between \
                 that and the applied index",
                commit.shard, commit.manifest.flushed
            );
            return Outcome::refused(ErrorKind::Invalid, message);
        }
        assignment.manifest = Some(commit.manifest.clone());
        self.trim_journal();
        Outcome::Done
    }

    pub(super) fn commit_checkpoint(&mut self, checkpoint: &CheckpointRef) -> Outcome {
        let before = self.checkpoint.as_ref().map_or(LogIndex::ZERO, |c| c.index);
        if checkpoint.index <= before || checkpoint.index > self.applied {
            let message = format!(
                "a new identity checkpoint must be after the current one (index {before}) and not \
                 beyond the applied index"
            );
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        // Files that the current checkpoint does not use may have been deleted already.
        let stands = |older: &String| self.checkpoint.as_ref().is_some_and(|c| c.reads(older));
        if !checkpoint.older.iter().all(stands) {
            let message =
                "the identity checkpoint refers to files of a checkpoint that has been replaced"
                    .to_owned();
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        self.checkpoint = Some(checkpoint.clone());
        self.trim_journal();
        Outcome::Done
    }
}

fn no_worker(worker: NodeId) -> Outcome {
    Outcome::refused(
        ErrorKind::NotFound,
        format!("worker {worker} does not exist"),
    )
}
