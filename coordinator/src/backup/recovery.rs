//! Replaces the cluster of a store by a new one that continues from its archive, or from the log
//! on a surviving disk. It only creates objects, so it can be repeated after a crash.

use std::{path::PathBuf, time::Duration};

use tagma_archive::{Fence, Head, Locations, fence, is_fenced, last_index, liveness::is_alive};
use tagma_core::{
    ErrorKind, LogIndex, ShardId,
    catalog::{Catalog, FEATURE_LEVEL, RECOVERY_LEVEL, apply_record_changes},
};
use tagma_identity::{HashKey, IdentifierHash};
use tagma_journal::JournalObject;
use tagma_store::Store;

use super::{
    erasure_log::{ErasureLog, append},
    replay::{self, AssignedOneIds},
    restored::{Restoring, catalog_of, cluster_of, find, new_name, publish},
};
use crate::{
    error::{Error, Result},
    node_identity::founded,
    raft::RaftNode,
};

/// How often a coordinator looks for a [`Fence`], the object that marks its cluster as replaced.
pub(crate) const FENCE_INTERVAL: Duration = Duration::from_secs(2);

/// A request to recover a cluster.
pub struct Recovery {
    /// The cluster's object store.
    pub store: Store,
    /// The cluster's identifier key.
    pub key: HashKey,
    /// The data directory of a stopped coordinator.
    pub disk: Option<PathBuf>,
    /// The only cluster that may be replaced; `None`: the store's current one.
    pub cluster: Option<String>,
    /// Whether the new cluster is marked as a copy, even if the store is at its original location.
    /// A copy reaches nothing outside until an admin promotes it.
    pub holds: bool,
}

/// How the store of a recovery relates to the one that the old cluster used.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StoreOrigin {
    /// It is at the same location.
    Same {
        /// The location of the old cluster's mirror: the second store for its erasure log and
        /// consent refusals.
        mirror: Option<String>,
    },
    /// It is a copy of the store at this location.
    CopyOf(String),
    /// The old cluster has not recorded its location.
    Unknown,
}

/// The result of a recovery.
#[derive(Debug)]
pub struct Recovered {
    /// The name of the new cluster.
    pub cluster: String,
    /// The log index of the last recovered entry.
    pub index: LogIndex,
    /// The time of the last recovered entry, UTC microseconds.
    pub stamp: i64,
    /// The number of OneIDs that lost entries may have assigned, and that the new cluster skips.
    pub skipped_oneids: u64,
}

impl Recovery {
    /// The state that would be recovered; `None` if the recovery is done. Changes nothing.
    ///
    /// # Errors
    /// NotFound without an archive, Invalid for another key or cluster, Incompatible for a newer
    /// feature level, Conflict if the named cluster's successor is lost too or a finished recovery
    /// did not mark the cluster as a copy as required; Corrupt, and those of the store.
    #[tagma_macros::boxed]
    pub async fn plan(&self) -> Result<Option<Catalog>> {
        let store = &self.store;
        let current = match find(store).await? {
            Some(Restoring {
                is_done: false,
                replaces: Some(old),
                ..
            }) => Some(old),
            Some(Restoring {
                cluster,
                replaces: Some(_),
                ..
            }) => {
                if founded(store).await?.is_none() && last_index(store, &cluster).await?.is_none() {
                    self.check_hold(&cluster).await?;
                    return Ok(None);
                }
                Some(cluster)
            }
            _ => cluster_of(store).await?,
        };
        let current = current
            .ok_or_else(|| Error::new(ErrorKind::NotFound, "it is not the store of a cluster"))?;
        if let Some(named) = self.cluster.as_ref().filter(|named| **named != current) {
            if is_fenced(store, named).await? {
                if is_alive(store, &current).await? {
                    return Ok(None);
                }
                let message = format!(
                    "cluster {named} was already replaced by {current}, which is not running: \
                     start it, or recover it with --cluster {current} (in the chart, \
                     recover.cluster)"
                );
                return Err(Error::new(ErrorKind::Conflict, message));
            }
            let message = format!("the store belongs to cluster {current}, not to {named}");
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        let catalog = self.last_state(&current).await?;
        let fingerprint = self.key.fingerprint().to_string();
        if catalog
            .cluster
            .as_ref()
            .is_none_or(|own| own.key_fingerprint != fingerprint)
        {
            let message = "the key is not this cluster's: pass its identifier key with --key";
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        if catalog.level > FEATURE_LEVEL {
            let message = "the cluster ran a newer version of Tagma: use that version";
            return Err(Error::new(ErrorKind::Incompatible, message));
        }
        Ok(Some(catalog))
    }

    /// Whether the new cluster must be marked as a copy, even if the old one was not a copy.
    async fn needs_hold(&self) -> Result<bool> {
        Ok(self.holds || matches!(self.origin().await?, StoreOrigin::CopyOf(_)))
    }

    /// Fails if a finished recovery did not mark `successor` as a copy although this one requires
    /// it. The mark cannot be added afterwards, so the repeated recovery must not succeed.
    async fn check_hold(&self, successor: &str) -> Result<()> {
        if !self.needs_hold().await? {
            return Ok(());
        }
        let initial = catalog_of(&self.store, successor).await?;
        if initial.provenance().is_copy {
            return Ok(());
        }
        let message = format!(
            "cluster {successor} was already recovered without a hold, and sends messages once it \
             starts: for a rehearsal, copy the store of a started cluster and recover that with \
             --hold"
        );
        Err(Error::new(ErrorKind::Conflict, message))
    }

    /// Compares the store's location with the one that the old cluster has recorded.
    ///
    /// # Errors
    /// Those of the store.
    pub async fn origin(&self) -> Result<StoreOrigin> {
        let Locations { store, mirror } = Locations::read(&self.store).await?;
        Ok(match store {
            None => StoreOrigin::Unknown,
            Some(own) if Some(own.as_str()) == self.store.location() => {
                StoreOrigin::Same { mirror }
            }
            Some(original) => StoreOrigin::CopyOf(original),
        })
    }

    /// Checks that the cluster that [`Self::plan`] has returned is fenced, or has no leader.
    ///
    /// # Errors
    /// Conflict if it runs; those of the store.
    pub async fn check_stopped(&self, planned: &Catalog) -> Result<()> {
        let cluster = planned.cluster_id();
        if is_fenced(&self.store, cluster).await? || !is_alive(&self.store, cluster).await? {
            return Ok(());
        }
        let message = format!(
            "cluster {cluster} is still running, and a recovery would end it and lose its last \
             writes: stop its coordinators first, rehearse on a copy of the store, or pass --force"
        );
        Err(Error::new(ErrorKind::Conflict, message))
    }

    /// Fences the cluster that [`Self::plan`] has returned, and prepares its successor.
    ///
    /// # Errors
    /// Corrupt, and those of the store.
    #[tagma_macros::boxed]
    pub async fn run(&self, planned: &Catalog) -> Result<Recovered> {
        let store = &self.store;
        let proposed = Fence {
            cluster: planned.cluster_id().to_owned(),
            successor: new_name(),
        };
        let Fence { cluster, successor } = fence(store, &proposed).await?;
        // A leader that still runs assigns OneIDs until it finds the fence.
        tokio::time::sleep(2 * FENCE_INTERVAL).await;
        let mut catalog = self.last_state(&cluster).await?;
        let assigned = assigned_oneids(store, &catalog).await?;
        let recovered = Recovered {
            cluster: successor,
            index: catalog.applied,
            stamp: catalog.stamp,
            skipped_oneids: assigned.count - catalog.people.created,
        };
        append(store, &catalog).await?;
        let log = ErasureLog::new(store, &catalog);
        replay::prepare(&mut catalog, &log).await?;
        if recovered.skipped_oneids > 0 {
            replay::require_replay(&mut catalog, &assigned)?;
        }
        let mut provenance = catalog.provenance();
        provenance.is_copy |= self.needs_hold().await?;
        if catalog.level < RECOVERY_LEVEL {
            // Without an archive, nothing shows how far the disk was behind.
            provenance.lacks_refusals = true;
            provenance.backed_up_at = Some(catalog.stamp);
        } else {
            provenance.sender = Some(catalog.sender_id());
            // A fenced cluster acknowledges no further consent refusal. But the original cluster
            // does not see a fence in a copy of its store, so it may record more.
            let included = if provenance.is_copy {
                catalog.applied
            } else {
                LogIndex(u64::MAX)
            };
            provenance.refusals.insert(cluster, included);
        }
        apply_record_changes(
            &mut catalog.records,
            catalog.applied,
            &[provenance.to_change()],
        )?;
        pass_lost_keys(store, &mut catalog).await?;
        publish(store, &recovered.cluster, &catalog).await?;
        Ok(recovered)
    }

    async fn last_state(&self, cluster: &str) -> Result<Catalog> {
        let store = &self.store;
        let disk = self.read_disk(cluster).await?;
        let archived = match tagma_archive::read(store, cluster).await {
            Ok(Some(catalog)) => catalog,
            Ok(None)
                if disk
                    .as_ref()
                    .is_some_and(|disk| disk.level < RECOVERY_LEVEL) =>
            {
                Catalog::default()
            }
            Ok(None) => self.initial_state(cluster).await?,
            Err(error) if error.kind() == ErrorKind::Corrupt => {
                let head = Head::read(store, cluster).await?;
                let message = format!("{error}: pass a current --disk, or restore a backup");
                let disk = disk.filter(|disk| head.is_in(disk));
                return disk.ok_or_else(|| Error::new(ErrorKind::Corrupt, message));
            }
            Err(error) => return Err(error),
        };
        // A disk from an old snapshot can have a later term, and still lack archived entries.
        let disk = disk.filter(|disk| Head::of(&archived).is_in(disk));
        let position = |catalog: &Catalog| (catalog.term, catalog.applied);
        let disk = disk.filter(|disk| position(disk) > position(&archived));
        Ok(disk.unwrap_or(archived))
    }

    /// The state of a recovered cluster that was lost again before it archived anything. Its
    /// predecessor's archive is then still there.
    async fn initial_state(&self, cluster: &str) -> Result<Catalog> {
        if !self.store.list("archive").await?.is_empty() {
            return catalog_of(&self.store, cluster).await;
        }
        let message = format!(
            "cluster {cluster} has no archive, which starts at feature level {RECOVERY_LEVEL}: \
             pass --disk, or restore a backup"
        );
        Err(Error::new(ErrorKind::NotFound, message))
    }

    async fn read_disk(&self, cluster: &str) -> Result<Option<Catalog>> {
        let Some(disk) = &self.disk else {
            return Ok(None);
        };
        let folders = [disk.join("raft"), disk.join("coordinator/raft")];
        let Some(folder) = folders.into_iter().find(|one| one.join("log").is_dir()) else {
            let message = format!("`{}` is not a coordinator's data directory", disk.display());
            return Err(Error::new(ErrorKind::NotFound, message));
        };
        let read = RaftNode::read_stopped(&folder, cluster).await;
        let (mut catalog, entries) = read.map_err(|error| Error::wrap(error.kind(), &error))?;
        tagma_archive::apply(&mut catalog, &entries)?;
        Ok(Some(catalog))
    }
}

/// Parses the part of an object key at `position`, splitting at `/` and `-`; 0 if it is no number.
fn number(key: &str, position: usize) -> u64 {
    let part = key.split(['/', '-']).nth(position);
    part.and_then(|part| part.parse().ok()).unwrap_or(0)
}

/// The OneIDs that the old cluster may have assigned. The journal objects reveal them, because each
/// is stored before its entry is proposed.
async fn assigned_oneids(store: &Store, catalog: &Catalog) -> Result<AssignedOneIds> {
    let mut assigned = AssignedOneIds::of(&catalog.people);
    for (key, bytes) in store.list("journal").await? {
        if number(&key, 2) <= catalog.chain {
            continue;
        }
        let object = store.read(&key).await.map_err(Error::from);
        match object.and_then(|object| JournalObject::identity_layer(object, &key)) {
            Ok(None) => {}
            Ok(Some(layer)) => {
                let first = layer.first_creation();
                assigned.count = assigned.count.max(first + layer.people().len() as u64);
                if layer.shard_count() > catalog.shard_count() {
                    let since = assigned.shard_counts.entry(layer.shard_count());
                    let since = since.or_insert(first);
                    *since = first.min(*since);
                }
            }
            // Each new person has an uncompressed identifier hash in the object.
            Err(error) if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::NotFound) => {
                assigned.count += bytes / size_of::<IdentifierHash>() as u64;
            }
            Err(error) => return Err(error),
        }
    }
    Ok(assigned)
}

/// Advances the catalog's term, log index and shard epochs to the highest ones in any object key.
/// Garbage collection and purges would otherwise mistake the objects of lost entries for work in
/// progress.
async fn pass_lost_keys(store: &Store, catalog: &mut Catalog) -> Result<()> {
    for prefix in ["journal", "list", "delivery"] {
        for name in store.list_children(prefix).await? {
            catalog.term.0 = catalog.term.0.max(number(&name, 0));
        }
    }
    for (key, _) in store.list("keys").await? {
        catalog.applied.0 = catalog.applied.0.max(number(&key, 1));
    }
    for prefix in ["tag", "identity", "backup"] {
        for name in store.list_children(prefix).await? {
            catalog.applied.0 = catalog.applied.0.max(number(&name, 0));
        }
    }
    for (key, _) in store.list("shard").await? {
        let shard = u16::try_from(number(&key, 1)).ok().and_then(ShardId::new);
        if let Some(assignment) = shard.and_then(|shard| catalog.shards.get_mut(&shard)) {
            assignment.epoch.0 = assignment.epoch.0.max(number(&key, 2));
        }
    }
    Ok(())
}
