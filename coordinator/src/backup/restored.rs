//! Restored stores: the name and the initial catalog of their cluster.
//!
//! | object | content |
//! | --- | --- |
//! | `restored/{cluster}/begun` | nothing: objects are being copied |
//! | `restored/{cluster}/catalog` | the cluster's initial catalog, written last |
//! | `restored/{cluster}/catalog-with-replay` | the same, if erasures must be replayed first |
//! | `restored/{cluster}/purged` | nothing: a purge has deleted the catalog |
//!
//! Ensures that a restored cluster is never mistaken for the one that was backed up: it gets a
//! random name, which every user of the store reads from these keys. After a recovery, the name is
//! the successor in the last fence, the object that marks a cluster as replaced.

use std::sync::Arc;

use tagma_archive::{
    fences,
    refusals::{RefusalCopy, carry_over},
};
use tagma_core::{
    ErrorKind,
    catalog::{Catalog, FEATURE_LEVEL, apply_record_changes, codec},
};
use tagma_delivery::mark_restore_time;
use tagma_store::{Nonce, ObjectKind, Store, decode_single, encode_single};
use tokio::task::spawn_blocking;

use super::{erasure_log::ErasureLog, replay};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    node_identity::founded,
    settings::CLUSTER,
};

const FOLDER: &str = "restored";
const BEGUN: &str = "begun";
const CATALOG: &str = "catalog";
/// The name of a catalog that requires an erasure replay. Version 0.2.0 would skip the replay, and
/// this name makes it treat the restore as incomplete.
const CATALOG_WITH_REPLAY: &str = "catalog-with-replay";
const PURGED: &str = "purged";

/// The progress of a restore or recovery.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Restoring {
    /// The new cluster's name.
    pub cluster: String,
    /// Whether the restore is complete, so that a cluster may run on the store.
    pub is_done: bool,
    /// The cluster that a recovery replaces; `None` for the restore of a backup.
    pub replaces: Option<String>,
}

/// The finished or ongoing restore of a store; `None` if it was never restored.
///
/// # Errors
/// Conflict if two restores were started concurrently; those of the store.
pub async fn find(store: &Store) -> Result<Option<Restoring>> {
    let mut found = fences(store).await?.pop().map(|fence| Restoring {
        cluster: fence.successor,
        is_done: false,
        replaces: Some(fence.cluster),
    });
    for (key, _) in store.list(FOLDER).await? {
        let mut parts = key.split('/').skip(1);
        let (Some(cluster), Some(object)) = (parts.next(), parts.next()) else {
            continue;
        };
        let known = found.get_or_insert_with(|| Restoring {
            cluster: cluster.to_owned(),
            is_done: false,
            replaces: None,
        });
        if known.cluster != cluster {
            if known.replaces.is_some() {
                continue;
            }
            let message =
                "two restores wrote to this store concurrently: empty it and restore again";
            return Err(Error::new(ErrorKind::Conflict, message));
        }
        known.is_done |= [CATALOG, CATALOG_WITH_REPLAY, PURGED].contains(&object);
    }
    Ok(found)
}

/// Records that a restore into `store` has started, and returns the new cluster's name.
///
/// # Errors
/// Those of the store.
pub async fn begin(store: &Store) -> Result<String> {
    let nonce = Nonce::random();
    let cluster = new_name();
    let object = encode_single(ObjectKind::CatalogSnapshot, nonce, b"");
    let key = format!("{FOLDER}/{cluster}/{BEGUN}");
    store.create(&key, object, nonce).await?;
    Ok(cluster)
}

pub(super) fn new_name() -> String {
    format!("{CLUSTER}-{}", &Nonce::random().to_string()[..12])
}

/// Puts the newest of `copies` of the consent refusals into the catalog of a backup. Returns
/// whether the refusals are known to be complete, and why any newer copies could not be used.
///
/// # Errors
/// Those of the stores.
#[tagma_macros::boxed]
pub async fn restore_refusals(
    store: &Store,
    catalog: &mut Catalog,
    copies: &[RefusalCopy],
    accepts_risk: bool,
) -> Result<(bool, Vec<Error>)> {
    let carried = carry_over(catalog, copies, store).await?;
    if let Some(people) = &carried.people {
        replay::require_replay(catalog, &replay::AssignedOneIds::of(people))?;
    }
    let mut provenance = catalog.provenance();
    let are_complete = !provenance.lacks_refusals;
    if accepts_risk {
        provenance.accept_risk();
        apply_record_changes(
            &mut catalog.records,
            catalog.applied,
            &[provenance.to_change()],
        )?;
    }
    Ok((are_complete, carried.problems))
}

/// Marks the cluster that starts from `catalog` as a copy, which reaches nothing outside until an
/// admin promotes it.
///
/// # Errors
/// Those of changing a record.
pub fn mark_copy(catalog: &mut Catalog) -> Result<()> {
    let mut provenance = catalog.provenance();
    provenance.is_copy = true;
    let changes = [provenance.to_change()];
    apply_record_changes(&mut catalog.records, catalog.applied, &changes)?;
    Ok(())
}

/// Completes a restore, once every object that `catalog` references is in the store. A cluster may
/// then start from `catalog`. Returns how many entries of the store's erasure log it must replay
/// first.
///
/// # Errors
/// Those of the store.
pub async fn finish(store: &Store, cluster: &str, catalog: &Catalog) -> Result<usize> {
    let (log, mut catalog) = (ErasureLog::new(store, catalog), catalog.clone());
    mark_restore_time(&mut catalog, now_micros())?;
    let erasures = replay::prepare(&mut catalog, &log).await?;
    publish(store, cluster, &catalog).await?;
    Ok(erasures)
}

/// Stores the state from which `cluster` starts.
pub(super) async fn publish(store: &Store, cluster: &str, catalog: &Catalog) -> Result<()> {
    let catalog = catalog.restored(cluster);
    let name = if replay::is_replay_pending(&catalog) {
        CATALOG_WITH_REPLAY
    } else {
        CATALOG
    };
    let nonce = Nonce::random();
    let encoding = spawn_blocking(move || {
        let bytes = codec::encode_catalog(&catalog);
        encode_single(ObjectKind::CatalogSnapshot, nonce, &bytes)
    });
    let object = encoding.await;
    let object = object.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
    let key = format!("{FOLDER}/{cluster}/{name}");
    store.create(&key, object, nonce).await?;
    Ok(())
}

/// Deletes the initial catalog of a restored store, which can quote erased people. Every
/// coordinator must have a later snapshot. Safe to repeat.
///
/// # Errors
/// Those of the store.
pub(crate) async fn delete_restored_catalog(store: &Store, cluster: &str) -> Result<()> {
    if restored_cluster(store).await?.as_deref() != Some(cluster) {
        return Ok(());
    }
    let nonce = Nonce::random();
    let object = encode_single(ObjectKind::CatalogSnapshot, nonce, b"");
    let key = format!("{FOLDER}/{cluster}/{PURGED}");
    match store.create(&key, object, nonce).await {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(error.into()),
        _ => {}
    }
    let mut catalogs = store.list(FOLDER).await?;
    catalogs.retain(|(key, _)| key.ends_with(CATALOG) || key.ends_with(CATALOG_WITH_REPLAY));
    // Checked after the listing: if this cluster has not been replaced by now, the listing cannot
    // contain the catalog of a successor.
    if tagma_archive::is_fenced(store, cluster).await? {
        return Ok(());
    }
    for (key, _) in catalogs {
        match store.delete(&key).await {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error.into()),
            _ => {}
        }
    }
    Ok(())
}

/// The name of the cluster that a store belongs to; `None` if it has none yet.
///
/// # Errors
/// Conflict if a restore is incomplete; those of the store.
pub async fn cluster_of(store: &Store) -> Result<Option<String>> {
    match restored_cluster(store).await? {
        Some(restored) => Ok(Some(restored)),
        None => founded(store).await,
    }
}

/// The cluster that a store was restored for; `None`: it was not restored.
///
/// # Errors
/// Conflict if the restore is incomplete; those of the store.
pub(crate) async fn restored_cluster(store: &Store) -> Result<Option<String>> {
    match find(store).await? {
        None => Ok(None),
        Some(restored) if restored.is_done => Ok(Some(restored.cluster)),
        Some(restored) if restored.replaces.is_some() => {
            let message = "the recovery is incomplete: run `tagma cluster recover` again";
            Err(Error::new(ErrorKind::Conflict, message))
        }
        Some(_) => {
            let message = "the restore into this store is incomplete: run the same `tagma backup \
                           restore` command again";
            Err(Error::new(ErrorKind::Conflict, message))
        }
    }
}

/// The catalog from which the initial coordinators of a restored cluster start; `None` if the store
/// was not restored.
///
/// # Errors
/// Conflict if the restore is incomplete, Corrupt if the catalog is corrupt, Incompatible if it
/// requires a newer version; those of the store.
pub(crate) async fn beginning(store: &Store) -> Result<Option<Arc<Catalog>>> {
    let Some(cluster) = restored_cluster(store).await? else {
        return Ok(None);
    };
    let catalog = catalog_of(store, &cluster).await?;
    if catalog.level > FEATURE_LEVEL {
        let message = format!(
            "the restored store requires feature level {}, but this version of Tagma supports \
             level {FEATURE_LEVEL}: upgrade Tagma",
            catalog.level
        );
        return Err(Error::new(ErrorKind::Incompatible, message));
    }
    Ok(Some(Arc::new(catalog)))
}

pub(super) async fn catalog_of(store: &Store, cluster: &str) -> Result<Catalog> {
    let mut key = format!("{FOLDER}/{cluster}/{CATALOG}");
    let object = match store.read(&key).await {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            key = format!("{FOLDER}/{cluster}/{CATALOG_WITH_REPLAY}");
            store.read(&key).await?
        }
        read => read?,
    };
    let decoding = spawn_blocking(move || -> Result<Catalog> {
        let (_, bytes) = decode_single(ObjectKind::CatalogSnapshot, object, &key)?;
        codec::decode_catalog(&bytes).map_err(|error| Error::wrap(error.kind(), &error))
    });
    let decoded = decoding.await;
    decoded.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    #[tokio::test]
    async fn a_store_is_a_restored_cluster_s_once_its_catalog_is_there() {
        let folder = TempDir::new().expect("a folder");
        let store = Store::open_local(folder.path()).expect("a store");
        assert_eq!(cluster_of(&store).await, Ok(None));
        let cluster = begin(&store).await.expect("begun");
        assert_ne!(cluster, CLUSTER);
        let half = cluster_of(&store).await.expect_err("half of it");
        assert_eq!(half.kind(), ErrorKind::Conflict);
        let found = find(&store).await.expect("listed").expect("found");
        assert_eq!((&found.cluster, found.is_done), (&cluster, false));

        let catalog = Catalog {
            chain: 7,
            ..Catalog::default()
        };
        finish(&store, &cluster, &catalog).await.expect("finished");
        assert_eq!(cluster_of(&store).await, Ok(Some(cluster.clone())));
        let begins = beginning(&store).await.expect("whole");
        assert_eq!(begins.expect("restored").chain, 7);

        for _ in 0..2 {
            delete_restored_catalog(&store, &cluster)
                .await
                .expect("deleted");
            assert_eq!(cluster_of(&store).await, Ok(Some(cluster.clone())));
            let gone = beginning(&store).await.expect_err("no catalog");
            assert_eq!(gone.kind(), ErrorKind::NotFound);
        }

        begin(&store).await.expect("another one");
        let twice = find(&store).await.expect_err("two of them");
        assert_eq!(twice.kind(), ErrorKind::Conflict);
    }
}
