//! The entry point of the state machine: records commit times, detects retries and dispatches.

use super::super::{
    command::{Command, CreateCluster, Entry},
    grace_period::GRACE_PERIOD_LEVEL,
    outcome::Outcome,
    state::{Catalog, ClusterInfo, PeopleCounters},
    worker::Assignment,
};
use crate::{
    error::ErrorKind,
    id::{LogIndex, ShardId, Term},
    limits::SHARDS_MAX,
};

/// Microseconds for which the outcome of a request is remembered.
const REQUEST_MEMORY_MICROS: i64 = 24 * 60 * 60 * 1_000_000;

impl Catalog {
    /// Applies one entry. An invalid one is rejected, and only advances the log position and time.
    pub fn apply(&mut self, index: LogIndex, term: Term, entry: &Entry) -> Outcome {
        self.pass(index, term);
        self.stamp = self.stamp.max(entry.stamp);
        self.stamps.insert(index, self.stamp);
        if let Some(known) = entry.request.as_ref().and_then(|id| self.requests.get(id)) {
            return known.1.clone();
        }
        let chain = self.chain;
        let outcome = self.carry_out(index, &entry.command);
        if self.chain != chain {
            self.record_arrival(index);
        }
        if !outcome.is_refusal() {
            self.record_input_changes(index, &entry.command);
            self.record_reranked(index, &entry.command);
        }
        // A rejection changed nothing, so it is not remembered and a retry is evaluated again.
        if let Some(id) = entry.request.as_ref().filter(|_| !outcome.is_refusal()) {
            self.remember(id.clone(), &outcome);
        }
        outcome
    }

    /// Advances past an entry without a command, such as a blank or membership entry.
    pub fn pass(&mut self, index: LogIndex, term: Term) {
        self.applied = index;
        self.term = term;
    }

    fn carry_out(&mut self, index: LogIndex, command: &Command) -> Outcome {
        match command {
            Command::CreateCluster(create) => self.create_cluster(create),
            _ if self.cluster.is_none() => not_created(),
            Command::Barrier => Outcome::Done,
            Command::RegisterWorker {
                name,
                address,
                zone,
                capacity,
            } => self.register_worker(name, address, (zone.as_str(), *capacity)),
            Command::AssignShards { owners } => self.assign_shards(index, owners),
            Command::PlaceShards { placements } => self.place_shards(index, placements),
            Command::SetReplication { holders } => self.set_replication(*holders),
            Command::DrainWorker { worker, draining } => self.drain_worker(*worker, *draining),
            Command::RemoveWorker { worker } => self.remove_worker(*worker),
            Command::Batch(batch) => self.take_batch(index, batch),
            Command::ChangePeople(change) => self.change_people(index, change),
            Command::Apply(documents) => self.define(index, documents),
            Command::DeleteSegment { name } => self.delete_segment(index, name),
            Command::DeleteTag { name, checked } => self.delete_tag(index, (name, *checked)),
            Command::DeleteTemplate { name } => self.delete_template(index, name),
            Command::KeepList(keep) => self.keep_list(index, keep),
            Command::DeleteList { name } => self.delete_list(index, name),
            Command::OpenProducer { name } => self.open_producer(name),
            Command::OpenLetterReplay => self.open_replay(),
            Command::OpenOutcomesWriter => self.open_outcomes_writer(),
            Command::ExpireLetters { kept_us, expired } => {
                self.expire_letters(index, *kept_us, *expired)
            }
            Command::OpenLoad(open) => self.open_load(open),
            Command::CloseLoad {
                producer,
                epoch,
                sequences,
                profile,
            } => self.finish_load(*producer, (*epoch, *sequences), profile.as_deref()),
            Command::FinishUndo { load, kept } => self.finish_undo(index, (*load, *kept)),
            Command::BeginReresolve => self.begin_reresolution(index),
            Command::FinishReresolve {
                begun,
                kept,
                population,
            } => self.finish_reresolution(index, (*begun, *kept, *population)),
            Command::CommitManifest(commit) => self.commit_manifest(commit),
            Command::CommitCheckpoint { checkpoint } => self.commit_checkpoint(checkpoint),
            Command::OpenJob { tags, as_of } => self.open_job(index, tags, *as_of, None),
            Command::OpenPastJob(run) => {
                self.open_job(index, &run.tags, run.as_of.0, Some(run.day))
            }
            Command::FireTags { as_of, tags } => self.fire(index, *as_of, tags),
            Command::PublishTags(publish) => self.publish(index, publish),
            Command::FailJob { job, reason, end } => self.fail_job(index, (*job, *end), reason),
            Command::RollbackTag { name, version } => self.roll_back(index, name, *version),
            Command::ReplaceObjects(replacement) => self.replace_objects(replacement),
            Command::AdvanceFloor { to } => self.advance_floor(*to),
            Command::Pin {
                index,
                owner,
                expires_at,
            } => self.pin(*index, owner, *expires_at),
            Command::Unpin { pin } => self.unpin(*pin),
            Command::OpenBackup { expires_at } => self.open_backup(index, *expires_at),
            Command::ExtendBackup { backup, expires_at } => {
                self.extend_backup(*backup, *expires_at)
            }
            Command::CloseBackup { backup } => self.close_backup(*backup),
            Command::AddCoordinator(add) => self.add_coordinator(add),
            Command::SeatCoordinator {
                node,
                address,
                incarnation,
            } => self.seat_coordinator(*node, address, *incarnation),
            Command::RemoveCoordinator { node } => self.remove_coordinator(*node),
            Command::SkipEntry(skip) => self.skip_entry(index, skip),
            Command::DropRuns { commit, entry } => self.drop_runs(index, commit, *entry),
            Command::SettleSkipped { entry } => self.settle_skipped(*entry),
            Command::RaiseLevel { level } => self.raise_level(*level),
            Command::Scale(change) => self.scale(index, change),
            Command::SetTimezone { zone } => self.set_timezone(index, zone),
            Command::FinishPurge { through } => self.finish_purge(*through),
            Command::ChangeAccounts(change) if self.level >= GRACE_PERIOD_LEVEL => {
                self.accounts.apply_by_own_time(change, self.stamp)
            }
            Command::ChangeAccounts(change) => self.accounts.apply(change, self.stamp),
            Command::ChangeRecords(changes) => self.change_records(index, changes),
        }
    }

    fn create_cluster(&mut self, create: &CreateCluster) -> Outcome {
        if self.cluster.is_some() {
            return Outcome::refused(ErrorKind::AlreadyExists, "the cluster already exists");
        }
        if create.shard_count == 0 || create.shard_count > SHARDS_MAX {
            let message = format!(
                "invalid shard count {}: must be between 1 and {SHARDS_MAX}",
                create.shard_count
            );
            return Outcome::refused(ErrorKind::Invalid, message);
        }
        self.cluster = Some(ClusterInfo {
            cluster_id: create.cluster_id.clone(),
            shard_count: create.shard_count,
            key_fingerprint: create.key_fingerprint.clone(),
            zone: create.zone.clone(),
        });
        if create.is_zone_chosen {
            // A non-empty `earlier_zones` marks the zone as chosen, as it does after a change.
            self.earlier_zones
                .insert(LogIndex::ZERO, create.zone.clone());
        }
        self.people = PeopleCounters {
            created: 0,
            next_ordinal: std::iter::repeat_n(0, create.shard_count.into()).collect(),
            shard_additions: Vec::new(),
        };
        for shard in ShardId::all(create.shard_count) {
            self.shards.insert(shard, Assignment::default());
        }
        Outcome::Done
    }

    fn remember(&mut self, id: super::super::RequestId, outcome: &Outcome) {
        let oldest = self.stamp - REQUEST_MEMORY_MICROS;
        if self.requests.len() >= 1024 {
            let expired = self.requests.iter().filter(|(_, (at, _))| *at < oldest);
            for id in Vec::from_iter(expired.map(|(id, _)| id.clone())) {
                self.requests.remove(&id);
            }
        }
        self.requests.insert(id, (self.stamp, outcome.clone()));
    }
}

fn not_created() -> Outcome {
    Outcome::refused(ErrorKind::Unavailable, "the cluster has not been created")
}
