//! Startup checks for a wrong `--store`, `--key` or mount. In another cluster's store, garbage
//! collection would delete that cluster's objects.
//!
//! A store that is only corrupt or unreachable passes, so that the cluster can be repaired.

use tagma_core::{ErrorKind, catalog::Catalog};
use tagma_store::Store;

use crate::{
    error::{Error, Result},
    node_identity::{founded, other_owner},
    raft::NodeIdentity,
};

/// Compares an identifier key with the cluster's, if the catalog has one yet.
pub(crate) fn check_key(catalog: &Catalog, fingerprint: &str) -> Result<()> {
    let cluster = catalog.cluster.as_ref();
    if cluster.is_none_or(|cluster| cluster.key_fingerprint == fingerprint) {
        return Ok(());
    }
    let message = "the identifier key differs from the key that this cluster's identifiers were \
                   hashed with: pass the original key file with --key";
    Err(Error::new(ErrorKind::Invalid, message))
}

/// Compares the identifier key with that of the store's archive, because clusters often share the
/// default name. It needs no catalog, so it can run before the node joins a cluster.
///
/// # Errors
/// Invalid if the keys differ.
pub(crate) async fn check_store_key(store: &Store, cluster: &str, fingerprint: &str) -> Result<()> {
    let archived = tagma_archive::key_fingerprint(store, cluster).await;
    if matches!(archived, Ok(Some(other)) if other != fingerprint) {
        let message = "the identifier key differs from the key of the cluster in the store's \
                       `archive/`: pass this cluster's own --store and its original --key";
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    Ok(())
}

/// Compares the store's cluster marker with the state of this node.
///
/// # Errors
/// Invalid if the marker names another cluster, or if the store is empty although the cluster has
/// used one.
pub(crate) async fn check_store(
    store: &Store,
    node: &NodeIdentity,
    catalog: &Catalog,
) -> Result<()> {
    let has_cluster = catalog.cluster.is_some();
    // A cluster writes its marker before it admits a node.
    let is_joining = !has_cluster && !node.founds();
    match founded(store).await {
        Ok(Some(owner)) if has_cluster && owner != catalog.cluster_id() => Err(other_owner(&owner)),
        Ok(None) if is_joining || !catalog.table_rows.is_empty() => check_not_empty(store).await,
        _ => Ok(()),
    }
}

async fn check_not_empty(store: &Store) -> Result<()> {
    for prefix in ["journal", "shard"] {
        let names = store.list_children(prefix).await;
        if !names.is_ok_and(|names| names.is_empty()) {
            return Ok(());
        }
    }
    let message = "the store is empty, but this coordinator belongs to an existing cluster: pass \
                   that cluster's --store";
    Err(Error::new(ErrorKind::Invalid, message))
}
