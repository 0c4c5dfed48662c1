//! The task that rebases the identity map on each published checkpoint, so that its entries leave
//! memory on every node, not only on the one that wrote it. It then builds the bucket indexes of
//! the new files in the background.

use std::{sync::Arc, time::Duration};

use tagma_core::{LogIndex, catalog::CheckpointRef};
use tagma_identity::IdentityMap;
use tokio_util::sync::CancellationToken;
use tracing::{error, info};

use super::{
    checkpoint::{Checkpoints, on_disk},
    directory::Directory,
};
use crate::{
    error::{Error, Result},
    raft::RaftNode,
};

/// Pause before a checkpoint that cannot be opened is tried again.
const RETRY: Duration = Duration::from_secs(5);

/// Rebases the map on each new checkpoint until `stop`. If one cannot be opened, the map stays as
/// it is and the task retries.
pub(crate) async fn stand_on_checkpoints(
    raft: RaftNode,
    directory: Arc<Directory>,
    checkpoints: Checkpoints,
    stop: CancellationToken,
) {
    let mut applied = raft.applied();
    let mut marked = LogIndex::ZERO;
    loop {
        applied.borrow_and_update();
        let newest = raft.catalog().checkpoint.clone();
        let newer = newest.filter(|published| published.index > directory.base_index());
        let stood = async {
            if let Some(published) = newer {
                stand_on(&published, &directory, &checkpoints).await?;
            }
            if directory.base_index() != marked {
                marked = mark(directory.snapshot()).await;
            }
            Ok::<_, Error>(())
        };
        let stood = tokio::select! {
            () = stop.cancelled() => return,
            stood = stood => stood,
        };
        if let Err(error) = &stood {
            error!(%error, "failed to switch the identity map to the latest checkpoint");
        }
        tokio::select! {
            () = stop.cancelled() => return,
            () = tokio::time::sleep(RETRY), if stood.is_err() => {}
            changed = applied.changed(), if stood.is_ok() => if changed.is_err() { return },
        }
    }
}

/// Builds the bucket indexes of a map, and returns its base index. A failure only slows lookups.
async fn mark(map: IdentityMap) -> LogIndex {
    let index = map.base_index();
    if let Err(error) = on_disk(move || map.mark_files()).await {
        error!(%error, "failed to read the identity map files");
    }
    index
}

async fn stand_on(
    published: &CheckpointRef,
    directory: &Directory,
    checkpoints: &Checkpoints,
) -> Result<()> {
    // The map must have applied every entry of the checkpoint before it is rebased.
    directory.reached(published.index).await?;
    if directory.base_index() > published.index {
        // The map has been reloaded from a newer checkpoint. Do not fetch the files of `published`,
        // which may hold erased people.
        return Ok(());
    }
    directory.rebase(checkpoints.open(published).await?)?;
    info!(
        log_index = published.index.0,
        "identity map switched to a checkpoint"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use tagma_core::OneId;
    use tagma_store::Store;

    use super::*;
    use crate::{
        identity::testing::{follower, hash},
        testing::Alone,
    };

    async fn until_it_stands_on(map: &Directory, index: LogIndex) {
        let stands = async {
            while map.base_index() < index {
                tokio::task::yield_now().await;
            }
        };
        tokio::time::timeout(Duration::from_secs(60), stands)
            .await
            .expect("in time");
    }

    /// A restarted node may reload its map from the newest checkpoint while `stand_on_checkpoints`
    /// is still opening an older one, which then removes the newer files.
    #[tokio::test]
    async fn a_checkpoint_opens_although_an_older_one_has_removed_files_that_it_reuses() {
        let node = Alone::start().await;
        let store = Store::open_local(&node.folder.path().join("store")).expect("a store");
        let published = || node.raft.catalog().checkpoint.clone().expect("published");
        let map = follower(node.raft.catalog().applied);
        let folder = node.folder.path().join("own");
        let own = Checkpoints::new(folder, store, map.key().fingerprint());
        own.make(&node.raft, map.snapshot()).await.expect("made");
        let older = published();

        let map = follower(node.define("identifier: phone\n").await);
        own.make(&node.raft, map.snapshot()).await.expect("made");
        stand_on(&published(), &map, &own).await.expect("opens");
        own.open(&older).await.expect("opens");

        let later = node.define("identifier: mail\n").await;
        map.advance(later).expect("it follows");
        own.make(&node.raft, map.snapshot()).await.expect("made");
        stand_on(&published(), &map, &own).await.expect("opens");
        assert_eq!(map.base_index(), later);
        let found = map.person_at(hash(7), later).expect("readable");
        assert_eq!(found.map(OneId::get), Some(1 << 32));
    }

    #[tokio::test]
    async fn every_node_stands_on_a_checkpoint_that_one_has_made() {
        let node = Alone::start().await;
        let store = Store::open_local(&node.folder.path().join("store")).expect("a store");
        let index = node.raft.catalog().applied;
        let at = |name: &str, directory: &Directory| {
            let folder = node.folder.path().join(name);
            Checkpoints::new(folder, store.clone(), directory.key().fingerprint())
        };
        let (leader, other) = (follower(index), follower(index));
        let (own, others) = (at("own", &leader), at("other", &other));
        own.make(&node.raft, leader.snapshot()).await.expect("made");

        let stop = CancellationToken::new();
        let maps = [(&leader, own.clone()), (&other, others)];
        let tasks = maps.map(|(map, files)| {
            let map = map.clone();
            tokio::spawn(stand_on_checkpoints(
                node.raft.clone(),
                map,
                files,
                stop.clone(),
            ))
        });
        for map in [&leader, &other] {
            until_it_stands_on(map, index).await;
            let found = map.person_at(hash(7), index).expect("readable");
            assert_eq!(found.map(OneId::get), Some(1 << 32));
            assert_eq!(map.snapshot().len_in_memory(), 0, "the files hold it");
        }
        // A second, later checkpoint removes the files of the first.
        let later = node.define("identifier: phone\n").await;
        for map in [&leader, &other] {
            map.advance(later).expect("it follows");
        }
        own.make(&node.raft, leader.snapshot()).await.expect("made");
        until_it_stands_on(&leader, later).await;
        until_it_stands_on(&other, later).await;
        // A starting node may find that the checkpoint in its catalog was deleted from the store.
        let first = node.folder.path().join("store/identity");
        std::fs::remove_dir_all(first).expect("removed");
        let newest = node.raft.catalog().checkpoint.clone();
        let newest = newest.expect("published");
        let local = own.map_if_there(&newest).await;
        assert!(local.expect("no damage").is_some(), "its disk has a copy");
        let opened = at("empty", &other).map_if_there(&newest).await;
        assert!(opened.expect("no damage").is_none());
        stop.cancel();
        for task in tasks {
            task.await.expect("ends");
        }
    }
}
