//! How a coordinator comes to its number.
//!
//! A folder keeps its number for ever. An empty one has none: it founds a cluster where there is
//! none yet, and else asks the others for a place. Whether there is a cluster says a mark in the
//! object store, which all of them share, so that an empty folder never makes a second one.

use std::{path::PathBuf, time::Duration};

use tagma_core::{ErrorKind, catalog::FEATURE_LEVEL};
use tagma_store::{Nonce, ObjectKind, Store, decode_single, encode_single};
use tracing::{info, warn};

use crate::{
    error::{Error, Result},
    raft::Seat,
    service::{Admission, AdmissionClient, JoinApplication},
    settings::Settings,
};

/// The object that says that a cluster keeps its data in the store.
const MARK: &str = "cluster/founded";

/// Pause between two rounds of asking for a place.
const ASK_AGAIN: Duration = Duration::from_secs(1);

/// Folder of everything of Raft.
pub(crate) fn raft_folder(settings: &Settings) -> PathBuf {
    settings.data.join("raft")
}

/// The seat of the folder, with a number. Waits for as long as the cluster has none for it.
///
/// # Errors
/// Invalid for a folder or store of somebody else, and where the only coordinator has lost its
/// log; Incompatible for a version that is too old; Unavailable for one that was removed.
pub(crate) async fn take_seat(
    settings: &Settings,
    store: &Store,
    others: &dyn AdmissionClient,
) -> Result<Seat> {
    let folder = raft_folder(settings);
    let seat = Seat::open(&folder, &settings.cluster, settings.node);
    let mut seat = seat.map_err(|error| Error::wrap(error.kind(), &error))?;
    if seat.node().is_some() {
        return Ok(seat);
    }
    let founder = settings.members.contains_key(&settings.node);
    let (node, founds) = match founded(store).await? {
        Some(cluster) if cluster != settings.cluster => {
            let message = format!(
                "the store belongs to cluster {cluster}: use a different --store or correct \
                 --cluster"
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        None if founder => (settings.node, true),
        _ => (apply(settings, &seat, others).await?, false),
    };
    let taken = seat.take(&folder, node, founds);
    taken.map_err(|error| Error::wrap(error.kind(), &error))?;
    Ok(seat)
}

/// Asks the other coordinators until one of them gives a number.
async fn apply(settings: &Settings, seat: &Seat, others: &dyn AdmissionClient) -> Result<u64> {
    let application = application(settings, seat.incarnation());
    let peers = settings.members.values().chain(&settings.join);
    let peers: Vec<&String> = peers.filter(|peer| **peer != settings.address).collect();
    if peers.is_empty() {
        let message = "the store belongs to a cluster whose log is not in this data directory: \
                       restore the original data directory, or use an empty store";
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    let mut told = String::new();
    loop {
        for peer in &peers {
            let reason = match others.ask(peer, &application).await {
                Ok(Admission::Seat(node)) => {
                    info!(node, "coordinator admitted to the cluster");
                    return Ok(node);
                }
                Ok(Admission::Removed(reason)) => {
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
        tokio::time::sleep(ASK_AGAIN).await;
    }
}

/// Whether asking again cannot help.
fn is_final(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::Invalid | ErrorKind::Incompatible)
}

/// What this coordinator tells those that it asks about its place.
pub(crate) fn application(settings: &Settings, incarnation: u64) -> JoinApplication {
    JoinApplication {
        cluster_id: settings.cluster.clone(),
        node: settings.node,
        address: settings.address.clone(),
        incarnation,
        feature_level: FEATURE_LEVEL,
    }
}

/// Name of the cluster that keeps its data in the store; `None`: there is none.
///
/// # Errors
/// Corrupt for a damaged mark; those of the store.
pub(crate) async fn founded(store: &Store) -> Result<Option<String>> {
    let object = match store.read(MARK).await {
        Ok(object) => object,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error.into()),
    };
    let (_, name) = decode_single(ObjectKind::Cluster, object, MARK)?;
    Ok(Some(String::from_utf8_lossy(&name).into_owned()))
}

/// Says in the store that there is a cluster; safe to repeat.
///
/// # Errors
/// Those of the store.
pub(crate) async fn mark_founded(store: &Store, cluster: &str) -> Result<()> {
    if founded(store).await?.is_some() {
        return Ok(());
    }
    let nonce = Nonce::random();
    let object = encode_single(ObjectKind::Cluster, nonce, cluster.as_bytes());
    match store.create(MARK, object, nonce).await {
        Ok(_) => Ok(()),
        // Another coordinator was faster.
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        Err(error) => Err(error.into()),
    }
}

#[cfg(test)]
#[path = "seat_tests.rs"]
mod tests;
