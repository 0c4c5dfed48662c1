//! Which entries of the erasure log a restored cluster must replay before it serves requests.
//!
//! Two records of the catalog hold this: [`RestoredLog`], which later backups inherit, and
//! [`PendingReplay`], which exists until the leader has replayed everything.

use std::collections::BTreeMap;

use futures::{StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tagma_core::{
    ErrorKind, LogIndex, OneId, Ordinal,
    catalog::{Catalog, Expected, PeopleCounters, RecordChange, apply_record_changes},
};

use super::erasure_log::{CONCURRENCY, ErasureLog, LoggedErasure, origin, position};
use crate::{
    error::{Error, Result},
    raft::RaftNode,
};

const RESTORED_LOG: &str = "privacy/restored-log";
pub(crate) const PENDING_REPLAY: &str = "privacy/pending-replay";

/// How much of the erasure logs of earlier clusters a restored catalog contains.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct RestoredLog {
    /// For each cluster, the log index up to which its erasures are applied in this catalog.
    applied: BTreeMap<String, LogIndex>,
    /// This cluster's erasures up to this log index were inherited or replayed.
    pub(super) own_entries_after: LogIndex,
}

/// The record of an unfinished replay. It determines which OneIDs in the erasure log mean the same
/// people in this cluster. Those that were assigned after the backup, or by another cluster, do
/// not.
#[derive(Debug, Default, Serialize, Deserialize)]
struct PendingReplay {
    /// The cluster that was backed up.
    origin: String,
    /// The next ordinal of each shard in the backup.
    next_ordinal: Vec<Ordinal>,
    /// How many OneIDs the earlier cluster has assigned. None of them is assigned again.
    #[serde(default)]
    people_created: u64,
    /// See [`AssignedOneIds::shard_counts`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    shard_counts: BTreeMap<u16, u64>,
    /// The log index of the backup.
    #[serde(default)]
    index: LogIndex,
}

/// The OneIDs that an earlier cluster has assigned.
#[derive(Debug, Default)]
pub(crate) struct AssignedOneIds {
    /// The number of assigned OneIDs.
    pub(crate) count: u64,
    /// For each number of shards that the cluster grew to, the number of OneIDs assigned until
    /// then.
    pub(crate) shard_counts: BTreeMap<u16, u64>,
}

impl AssignedOneIds {
    pub(super) fn of(people: &PeopleCounters) -> Self {
        let additions = people.shard_additions.iter();
        let used = additions.filter(|one| one.people_created < people.created);
        Self {
            count: people.created,
            shard_counts: used
                .map(|one| (one.last.get(), one.people_created))
                .collect(),
        }
    }
}

impl RestoredLog {
    pub(super) fn of(catalog: &Catalog) -> Result<Self> {
        read_record(catalog, RESTORED_LOG)
    }

    fn lacks(&self, key: &str) -> bool {
        position(key).is_some_and(|(origin, index)| Some(&index) > self.applied.get(origin))
    }
}

impl PendingReplay {
    fn knows(&self, origin: &str, person: OneId) -> bool {
        let next = self.next_ordinal.get(usize::from(person.shard().get()) - 1);
        origin == self.origin && next.is_some_and(|next| person.ordinal() < *next)
    }
}

fn read_record<T: DeserializeOwned + Default>(catalog: &Catalog, key: &str) -> Result<T> {
    let Some(record) = catalog.records.get(key) else {
        return Ok(T::default());
    };
    serde_json::from_str(&record.body).map_err(|error| Error::wrap(ErrorKind::Corrupt, &error))
}

fn put_record(key: &str, body: &impl Serialize) -> Result<RecordChange> {
    let body = serde_json::to_string(body);
    let body = body.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
    Ok(RecordChange::put(key, Expected::Any, body))
}

/// Whether this restored cluster has yet to replay erasures.
pub(crate) fn is_replay_pending(catalog: &Catalog) -> bool {
    catalog.records.contains_key(PENDING_REPLAY)
}

/// Waits until no replay is pending on this node, or Raft has stopped.
pub(crate) async fn wait_for_replay(raft: &RaftNode) {
    let mut applied = raft.applied();
    let replayed = applied.wait_for(|_| !is_replay_pending(&raft.catalog()));
    let _stopped = replayed.await.is_err();
}

/// Records in the catalog of a backup that the entries of `log` that it lacks must be replayed.
/// Returns how many of them are erasures, and not only lifted suppressions. Without any entries,
/// the catalog stays as it is.
pub(super) async fn prepare(catalog: &mut Catalog, log: &ErasureLog) -> Result<usize> {
    let keys = log.keys().await?;
    if keys.is_empty() && catalog.erasures.journal_entries.is_empty() {
        return Ok(0);
    }
    let mut restored = RestoredLog::of(catalog)?;
    restored.applied.insert(origin(catalog), catalog.applied);
    restored.own_entries_after = catalog.applied;
    let changes = [put_record(RESTORED_LOG, &restored)?];
    if keys.iter().any(|key| restored.lacks(key)) {
        require_replay(catalog, &AssignedOneIds::default())?;
    }
    apply_record_changes(&mut catalog.records, catalog.applied, &changes)?;
    let entries = entries_to_replay(catalog, log).await?;
    let erases = |entry: &LoggedErasure| !entry.people.is_empty() || !entry.identifiers.is_empty();
    Ok(entries.iter().filter(|(_, entry)| erases(entry)).count())
}

/// Makes the new cluster replay the erasure log before it serves requests, and skip the `assigned`
/// OneIDs.
pub(super) fn require_replay(catalog: &mut Catalog, assigned: &AssignedOneIds) -> Result<()> {
    let mut pending: PendingReplay = read_record(catalog, PENDING_REPLAY)?;
    if !is_replay_pending(catalog) {
        pending.origin = origin(catalog);
        pending.next_ordinal = catalog.people.next_ordinal.iter().copied().collect();
        pending.index = catalog.applied;
    }
    pending.people_created = pending.people_created.max(assigned.count);
    pending.shard_counts.extend(&assigned.shard_counts);
    let changes = [put_record(PENDING_REPLAY, &pending)?];
    apply_record_changes(&mut catalog.records, catalog.applied, &changes)?;
    Ok(())
}

/// The OneIDs that [`require_replay`] has recorded.
pub(crate) fn oneids_to_skip(catalog: &Catalog) -> Result<AssignedOneIds> {
    let pending: PendingReplay = read_record(catalog, PENDING_REPLAY)?;
    Ok(AssignedOneIds {
        count: pending.people_created,
        shard_counts: pending.shard_counts,
    })
}

/// The erasure log entries that `catalog` lacks, oldest first, with their object keys. Each keeps
/// only the OneIDs that mean the same person in `catalog`.
pub(crate) async fn entries_to_replay(
    catalog: &Catalog,
    log: &ErasureLog,
) -> Result<Vec<(String, LoggedErasure)>> {
    let restored = RestoredLog::of(catalog)?;
    let pending: PendingReplay = read_record(catalog, PENDING_REPLAY)?;
    let mut keys = log.keys().await?;
    keys.retain(|key| restored.lacks(key));
    let reads = stream::iter(keys).map(|key| read_entry(log, key));
    let mut entries: Vec<_> = reads.buffered(CONCURRENCY).try_collect().await?;
    for (key, entry) in &mut entries {
        let origin = position(key).map_or("", |(origin, _)| origin);
        entry.people.retain(|person| pending.knows(origin, *person));
    }
    // The sort is stable, and the commit times of one cluster never decrease, so each cluster's
    // entries keep their order.
    entries.sort_by_key(|(_, entry)| entry.stamp);
    Ok(entries)
}

async fn read_entry(log: &ErasureLog, key: String) -> Result<(String, LoggedErasure)> {
    let entry = log.read(&key).await?;
    Ok((key, entry))
}

/// The changes that end the replay, once `catalog` contains the `replayed` entries.
pub(crate) fn finish_replay(
    catalog: &Catalog,
    replayed: &[(String, LoggedErasure)],
) -> Result<Vec<RecordChange>> {
    let Some(pending) = catalog.records.get(PENDING_REPLAY) else {
        return Ok(Vec::new());
    };
    let mut restored = RestoredLog::of(catalog)?;
    for (origin, index) in replayed.iter().filter_map(|(key, _)| position(key)) {
        let applied = restored.applied.entry(origin.to_owned()).or_default();
        *applied = index.max(*applied);
    }
    restored.own_entries_after = catalog.applied;
    let backup = read_record::<PendingReplay>(catalog, PENDING_REPLAY)?.index;
    let mut changes = tagma_privacy::adopt_requests(catalog, backup)?;
    changes.extend([
        put_record(RESTORED_LOG, &restored)?,
        RecordChange::delete(PENDING_REPLAY, Expected::Revision(pending.revision)),
    ]);
    Ok(changes)
}

#[cfg(test)]
mod tests {
    use tagma_core::{
        ShardId,
        catalog::{ClusterInfo, codec},
    };
    use tagma_identity::Suppression;
    use tagma_store::Store;
    use tempfile::TempDir;

    use super::*;

    fn person(ordinal: Ordinal) -> OneId {
        OneId::new(ShardId::new(1).expect("a shard"), ordinal)
    }

    /// A cluster with five people at `index`.
    fn catalog(cluster: &str, index: u64) -> Catalog {
        let mut catalog = Catalog {
            cluster: Some(ClusterInfo {
                cluster_id: cluster.to_owned(),
                shard_count: 1,
                key_fingerprint: "f".to_owned(),
                zone: "UTC".to_owned(),
            }),
            applied: LogIndex(index),
            ..Catalog::default()
        };
        catalog.people.next_ordinal.push_back(5);
        catalog
    }

    async fn put(log: &ErasureLog, cluster: &str, index: u64, stamp: i64) {
        let entry = LoggedErasure {
            stamp,
            people: vec![person(4), person(5)],
            identifiers: vec![[1; 16]],
            ..LoggedErasure::default()
        };
        let key = log.key(&catalog(cluster, 0), LogIndex(index));
        let content = codec::encode(&entry);
        log.create(&key, &content).await.expect("created");
    }

    /// Restores `catalog` as `cluster`, and replays the erasure log. Returns the time and the
    /// people of each replayed entry.
    async fn restore(
        catalog: &mut Catalog,
        log: &ErasureLog,
        cluster: &str,
    ) -> Vec<(i64, Vec<OneId>)> {
        let count = prepare(catalog, log).await.expect("prepared");
        *catalog = catalog.restored(cluster);
        assert_eq!(is_replay_pending(catalog), count > 0);
        let entries = entries_to_replay(catalog, log).await.expect("read");
        assert_eq!(entries.len(), count);
        let changes = finish_replay(catalog, &entries).expect("valid");
        apply_record_changes(&mut catalog.records, catalog.applied, &changes).expect("applied");
        assert!(!is_replay_pending(catalog));
        let entries = entries.into_iter().map(|(_, entry)| entry);
        entries.map(|entry| (entry.stamp, entry.people)).collect()
    }

    #[tokio::test]
    async fn each_generation_replays_only_what_it_lacks() {
        let folder = TempDir::new().expect("a directory");
        let store = Store::open_local(folder.path()).expect("a store");
        let first = catalog("shop.prod", 100);
        let log = ErasureLog::new(&store, &first);
        let mut untouched = first.clone();
        assert_eq!(prepare(&mut untouched, &log).await, Ok(0));
        assert_eq!(untouched, first);

        log.mark_as_mirror().await.expect("marked");
        put(&log, "shop.prod", 100, 1).await;
        put(&log, "shop.prod", 150, 2).await;
        let mut second = first.clone();
        let replayed = restore(&mut second, &log, "b").await;
        assert_eq!(replayed, [(2, vec![person(4)])], "person 5 is newer");

        // The second cluster is backed up at 130, and both clusters erase more people.
        second.applied = LogIndex(130);
        put(&log, "b", 120, 3).await;
        put(&log, "shop.prod", 170, 4).await;
        put(&log, "b", 140, 5).await;
        let replayed = restore(&mut second, &log, "c").await;
        assert_eq!(replayed, [(4, vec![]), (5, vec![person(4)])]);

        let replayed = restore(&mut first.clone(), &log, "d").await;
        let stamps: Vec<i64> = replayed.iter().map(|(stamp, _)| *stamp).collect();
        assert_eq!(stamps, [2, 3, 4, 5]);
    }

    #[test]
    fn an_entry_is_pinned_by_golden_bytes() {
        let entry = LoggedErasure {
            stamp: 7,
            people: vec![person(2)],
            identifiers: vec![[1; 16]],
            suppression: Some(Suppression::Before(6)),
            lifted: Vec::new(),
        };
        assert_eq!(hex::encode(codec::encode(&entry)), GOLDEN);
    }

    const GOLDEN: &str = concat!(
        "0185a57374616d7007a670656f706c6591cf0000000100000002ab6964656e7469666965",
        "727391dc001001010101010101010101010101010101ab7375707072657373696f6e81a6",
        "4265666f726506a66c696674656490",
    );
}
