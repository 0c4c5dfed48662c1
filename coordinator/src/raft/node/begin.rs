//! The first start of a node in a cluster that is restored from an existing catalog.
//!
//! The catalog becomes the node's first snapshot. Every voter builds the same one, as if all had
//! applied the same log up to that index. They then elect a leader in a later term.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::error::chain;

use crate::raft::error::{Error, Result};
use crate::raft::log_store::{LogStore, SnapshotHeader, SnapshotImage, Snapshots};
use crate::raft::settings::RaftSettings;
use crate::raft::types::{Membership, Peer, SnapshotMeta, StoredMembership, Vote, log_id};

/// Stores the restored catalog `settings.beginning`, if set, as a snapshot, unless the node has a
/// log. The caller checks that the node has no snapshot yet.
///
/// # Errors
/// `Settings` if the member list is invalid. After a file error, the next start tries again.
pub(super) async fn begin(
    settings: &RaftSettings,
    log: &LogStore,
    snapshots: &Snapshots,
) -> Result<()> {
    let Some(catalog) = settings.beginning.clone().filter(|_| log.is_empty()) else {
        return Ok(());
    };
    let last = log_id(catalog.term.0, catalog.applied.0);
    let meta = SnapshotMeta {
        last_log_id: Some(last),
        last_membership: StoredMembership::new(Some(last), members(settings)?),
    };
    let header = SnapshotHeader::new(&settings.cluster_id, &meta, catalog.applied);
    let encoding = tokio::task::spawn_blocking(move || SnapshotImage::encode(&header, &catalog));
    let failed = |error: &dyn std::error::Error| Error::Stopped {
        reason: format!("the initial snapshot cannot be written: {}", chain(error)),
    };
    let image = encoding.await.map_err(|error| failed(&error))?;
    let image = image.map_err(|error| failed(&error))?;
    // Save the vote first, or the node could be elected in a term that the snapshot already covers.
    log.save_vote(Vote::new(last.leader_id.term, settings.node_id))
        .await?;
    snapshots.keep(image).await?;
    tracing::info!(
        log_index = last.index,
        "node initialized from a restored snapshot"
    );
    Ok(())
}

fn members(settings: &RaftSettings) -> Result<Membership> {
    let peers = settings.members.iter().map(|(id, address)| {
        let address = address.clone();
        (*id, Peer { address })
    });
    let voters: BTreeSet<u64> = settings.members.keys().copied().collect();
    Membership::new(vec![voters], peers.collect::<BTreeMap<_, _>>()).map_err(|error| {
        Error::Settings {
            what: chain(&error),
        }
    })
}
