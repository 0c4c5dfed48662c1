//! Stores a staged entry's journal object, while the sequencer builds the next one.

use tagma_core::ErrorKind;
use tagma_journal::{JournalObject, ObjectLayout};
use tagma_store::{Store, crash_point};

use crate::{
    error::{Error, Result},
    journal::JournalCache,
};

/// Stores and caches an object, compressed if that is worthwhile. Returns the layout that its entry
/// must refer to.
///
/// # Errors
/// If the object cannot be stored.
pub(super) async fn put_object(
    store: &Store,
    cache: &JournalCache,
    plain: JournalObject,
) -> Result<ObjectLayout> {
    let mut stored = plain.clone();
    if stored.is_compressible() {
        let compressed = tokio::task::spawn_blocking(move || stored.compressed()).await;
        stored = compressed.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
    }
    let JournalObject { bytes, layout } = stored;
    crash_point("commit.before_put");
    store
        .create(&layout.object.key, bytes, layout.nonce)
        .await?;
    crash_point("commit.after_put");
    cache.remember(plain, layout.clone());
    Ok(layout)
}

#[cfg(test)]
mod tests {
    use tagma_core::{ShardId, Term, catalog::JournalRef};

    use super::*;

    #[tokio::test]
    async fn objects_are_compressed_and_read_the_same_everywhere() {
        let folder = tempfile::tempdir().expect("a directory");
        let store = Store::open_local(folder.path()).expect("a store");
        let contents = [b"rows".repeat(9_000), b"few".to_vec(), b"layer".to_vec()];
        let shard = |number| ShardId::new(number).expect("a shard");
        let shards = [
            (shard(1), contents[0].clone()),
            (shard(3), contents[1].clone()),
        ];
        let plain = JournalObject::of_sections((Term(1), 1), &shards, &contents[2]);
        let leader = JournalCache::new(store.clone());
        let layout = put_object(&store, &leader, plain).await;
        let layout = layout.expect("stored");
        let key = layout.object.key.clone();
        let stored = store.read(&key).await.expect("readable");
        // A backup verifies the object in the same way.
        let whole = tagma_store::verify_object(&stored, &key).expect("intact");
        assert_eq!(
            (whole.bytes, whole.nonce),
            (layout.object.bytes, layout.nonce)
        );
        assert!(stored.len() < 1_000, "{}", stored.len());
        let entry = JournalRef {
            object: layout.object,
            nonce: layout.nonce.0,
            sections: layout.sections,
            identity: layout.identity,
            stamp: 0,
            brings_rows_only: true,
        };
        assert_sections(&JournalCache::new(store.clone()), &entry, &contents).await;
        store.delete(&key).await.expect("deleted");
        assert_sections(&leader, &entry, &contents).await;
    }

    async fn assert_sections(cache: &JournalCache, entry: &JournalRef, contents: &[Vec<u8>]) {
        let parts = entry.sections.iter().map(|(_, part)| part);
        for (part, content) in parts.chain(&entry.identity).zip(contents) {
            assert_eq!(cache.section(entry, part).await.expect("read"), *content);
        }
    }
}
