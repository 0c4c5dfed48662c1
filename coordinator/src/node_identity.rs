//! How a coordinator obtains its node ID.
//!
//! A data directory keeps its node ID forever. A coordinator with an empty directory bootstraps a
//! cluster if none exists, and otherwise applies to the other coordinators for an ID. A marker in
//! the shared object store records that a cluster exists, so an empty directory never bootstraps a
//! second one.
//!
//! With `--auto-join`, a directory that belongs to a removed coordinator is set aside, and the pod
//! applies with an empty one.

use std::{collections::BTreeSet, path::PathBuf, time::Duration};

use futures::future::select_ok;
use tagma_core::{ErrorKind, catalog::FEATURE_LEVEL};
use tagma_store::{Nonce, ObjectKind, Store, decode_single, encode_single};
use tracing::{info, warn};

use crate::{
    error::{Error, Result},
    raft::NodeIdentity,
    service::{Admission, AdmissionClient, JoinApplication},
    settings::Settings,
};

/// Key of the marker object, which records that a cluster uses this store.
const MARK: &str = "cluster/founded";

/// Pause between two rounds of join requests.
const JOIN_RETRY_PAUSE: Duration = Duration::from_secs(1);

/// The timeout of [`ask_any`], which a pod with a node ID calls. No coordinator responds while the
/// whole cluster is starting.
const ASK_ANY_TIMEOUT: Duration = Duration::from_secs(2);

/// The directory of all Raft state.
pub(crate) fn raft_folder(settings: &Settings) -> PathBuf {
    settings.data.join("raft")
}

/// Returns the data directory's identity, with a node ID. If the directory has none yet, waits
/// until the cluster assigns one.
///
/// # Errors
/// Invalid if the directory or the store belongs to another node or cluster, if `--auto-join` lacks
/// the pod's name, or if the only coordinator has lost its log; Incompatible if this version is too
/// old; Unavailable if the coordinator was removed; those of the disk and store.
pub(crate) async fn take_seat(
    settings: &Settings,
    store: &Store,
    others: &dyn AdmissionClient,
) -> Result<NodeIdentity> {
    if settings.auto_join && ordinal(settings).is_none() {
        let message = "--auto-join requires --id with the pod's name, and --peers";
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    let folder = raft_folder(settings);
    let open = || {
        let seat = NodeIdentity::open(&folder, &settings.cluster, settings.node);
        seat.map_err(|error| Error::wrap(error.kind(), &error))
    };
    let mut seat = open()?;
    let mut founder = settings.members.contains_key(&settings.node);
    if let Some(node) = seat.node() {
        if !settings.auto_join || !is_removed(settings, &seat, others).await {
            return Ok(seat);
        }
        warn!(node, "setting aside the state of a removed coordinator");
        NodeIdentity::set_aside(&folder).map_err(|error| Error::wrap(error.kind(), &error))?;
        seat = open()?;
        founder = false;
    }
    let (node, founds) = match founded(store).await? {
        Some(cluster) if cluster != settings.cluster => return Err(other_owner(&cluster)),
        None if founder => (settings.node, true),
        _ => (apply(settings, &seat, others).await?, false),
    };
    let taken = seat.take(&folder, node, founds);
    taken.map_err(|error| Error::wrap(error.kind(), &error))?;
    Ok(seat)
}

/// The error for a store whose marker names another cluster.
pub(crate) fn other_owner(cluster: &str) -> Error {
    let message = format!(
        "the store belongs to cluster {cluster}: use a different --store or correct --cluster"
    );
    Error::new(ErrorKind::Invalid, message)
}

/// Whether the cluster confirms that it has removed this node ID and no longer needs its vote.
/// Without a response, the coordinator starts under its ID and asks again while it runs.
async fn is_removed(
    settings: &Settings,
    seat: &NodeIdentity,
    others: &dyn AdmissionClient,
) -> bool {
    let application = JoinApplication {
        assigned_node: seat.node(),
        ..application(settings, seat.incarnation())
    };
    let peers = settings.members.values().cloned().collect();
    let admission = ask_any(peers, &application, others).await;
    matches!(
        admission,
        Some(Admission::Removed(_) | Admission::MayRejoin(_))
    )
}

/// Asks all peers other than the applicant concurrently, and returns the first decision.
pub(crate) async fn ask_any(
    mut peers: BTreeSet<String>,
    application: &JoinApplication,
    others: &dyn AdmissionClient,
) -> Option<Admission> {
    peers.remove(&application.address);
    if peers.is_empty() {
        return None;
    }
    let calls: Vec<_> = peers
        .iter()
        .map(|peer| others.ask(peer, application))
        .collect();
    let first = tokio::time::timeout(ASK_ANY_TIMEOUT, select_ok(calls)).await;
    let (admission, _) = first.ok()?.ok()?;
    Some(admission)
}

/// Applies to the other coordinators until one of them assigns a node ID.
async fn apply(
    settings: &Settings,
    seat: &NodeIdentity,
    others: &dyn AdmissionClient,
) -> Result<u64> {
    let application = application(settings, seat.incarnation());
    let peers = settings.members.values().chain(&settings.join);
    let peers: Vec<&String> = peers.filter(|peer| **peer != settings.address).collect();
    if peers.is_empty() {
        let message = "the store belongs to a cluster whose log is not in this data directory: \
                       restore the original data directory, or use an empty store, or run \
                       `tagma cluster recover`";
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    let mut told = String::new();
    loop {
        for peer in &peers {
            let reason = match others.ask(peer, &application).await {
                Ok(Admission::Admitted(node)) => {
                    info!(node, "coordinator admitted to the cluster");
                    return Ok(node);
                }
                Ok(Admission::Removed(reason) | Admission::MayRejoin(reason)) => {
                    return Err(Error::new(ErrorKind::Unavailable, reason));
                }
                Ok(Admission::Wait(reason)) => reason,
                Err(error) if is_final(&error) => return Err(error),
                Err(error) => error.to_string(),
            };
            if reason != told {
                warn!(reason, "waiting to be admitted to the cluster");
                told = reason;
            }
        }
        tokio::time::sleep(JOIN_RETRY_PAUSE).await;
    }
}

/// Whether a retry cannot succeed.
fn is_final(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::Invalid | ErrorKind::Incompatible)
}

/// The application that this coordinator sends to join the cluster or to confirm its membership.
pub(crate) fn application(settings: &Settings, incarnation: u64) -> JoinApplication {
    JoinApplication {
        cluster_id: settings.cluster.clone(),
        node: settings.node,
        address: settings.address.clone(),
        incarnation,
        feature_level: FEATURE_LEVEL,
        ordinal: ordinal(settings),
        assigned_node: None,
    }
}

/// The ordinal of a pod that runs with `--auto-join`: `--id tagma-0` means node 1 and ordinal 0.
fn ordinal(settings: &Settings) -> Option<u32> {
    let ordinal = u32::try_from(settings.node.checked_sub(1)?).ok();
    ordinal.filter(|_| settings.auto_join)
}

/// The key of the marker object. A cluster that a recovery has created, the successor in `fence`,
/// has a marker of its own, because it bootstraps in a used store.
fn mark_key(fence: Option<tagma_archive::Fence>) -> String {
    fence.map_or_else(
        || MARK.to_owned(),
        |fence| format!("{MARK}-{}", fence.successor),
    )
}

/// The name of the cluster that uses the store; `None` if the store has no marker.
///
/// # Errors
/// Corrupt for a corrupt marker; those of the store.
pub(crate) async fn founded(store: &Store) -> Result<Option<String>> {
    let key = mark_key(tagma_archive::fences(store).await?.pop());
    let object = match store.read(&key).await {
        Ok(object) => object,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error.into()),
    };
    let (_, name) = decode_single(ObjectKind::Cluster, object, &key)?;
    Ok(Some(String::from_utf8_lossy(&name).into_owned()))
}

/// Writes the cluster's marker to the store, or replaces a corrupt one. Idempotent.
///
/// # Errors
/// Those of the store.
pub(crate) async fn mark_founded(store: &Store, cluster: &str) -> Result<()> {
    let is_corrupt = match founded(store).await {
        Ok(Some(_)) => return Ok(()),
        Err(error) if error.kind() != ErrorKind::Corrupt => return Err(error),
        other => other.is_err(),
    };
    let nonce = Nonce::random();
    let object = encode_single(ObjectKind::Cluster, nonce, cluster.as_bytes());
    let mut fences = tagma_archive::fences(store).await?.into_iter();
    let key = mark_key(fences.find(|fence| fence.successor == cluster));
    if is_corrupt {
        return Ok(store.write_file(&key, object).await?);
    }
    match store.create(&key, object, nonce).await {
        Ok(_) => Ok(()),
        // Another coordinator has written the marker first.
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        Err(error) => Err(error.into()),
    }
}

#[cfg(test)]
#[path = "node_identity_tests.rs"]
mod tests;
