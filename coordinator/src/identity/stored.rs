//! Lists the stored objects of a published checkpoint, for code that copies them.

use std::collections::BTreeSet;

use bytes::Bytes;
use tagma_core::catalog::CheckpointRef;

use super::{checkpoint::decode_list, prefixes::CheckpointPrefixes};
use crate::error::Result;

/// Keys of the map files of a published checkpoint, ascending; `object` is the one that lists them.
///
/// # Errors
/// Corrupt if the object is corrupt or of another kind, Incompatible for a newer format.
pub fn map_files(published: &CheckpointRef, object: Bytes) -> Result<BTreeSet<String>> {
    let (_, listed) = decode_list(object, &published.object.key)?;
    let folders = CheckpointPrefixes::of(published);
    let files = listed.files.iter();
    let keys = files.map(|file| format!("{}/{}", folders.holding(file), file.name));
    Ok(keys.collect())
}

#[cfg(test)]
mod tests {
    use tagma_store::Store;

    use super::*;
    use crate::{
        identity::{Checkpoints, testing::follower},
        testing::Alone,
    };

    #[tokio::test]
    async fn a_checkpoint_and_its_map_files_are_all_that_its_folder_holds() {
        let node = Alone::start().await;
        let store = Store::open_local(&node.folder.path().join("store")).expect("a store");
        let map = follower(node.raft.catalog().applied);
        let folder = node.folder.path().join("map");
        let checkpoints = Checkpoints::new(folder, store.clone(), map.key().fingerprint());
        let made = checkpoints.make(&node.raft, map.snapshot()).await;
        made.expect("made");

        let published = node.raft.catalog().checkpoint.clone().expect("published");
        let key = published.object.key.clone();
        let object = store.read(&key).await.expect("there");
        let mut named = map_files(&published, object).expect("a checkpoint");
        assert!(!named.is_empty());
        named.insert(key);
        let stored = store.list("identity").await.expect("listed");
        let stored: BTreeSet<String> = stored.into_iter().map(|(key, _)| key).collect();
        assert_eq!(named, stored);
    }
}
