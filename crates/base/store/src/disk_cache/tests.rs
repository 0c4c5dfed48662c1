//! The cache over a store in memory, checked against the contents of its file.

#![cfg(target_os = "linux")]

use std::os::unix::fs::{FileExt, MetadataExt};
use std::sync::Arc;

use bytes::Bytes;
use object_store::memory::InMemory;
use tagma_core::ErrorKind;

use super::DiskCache;
use crate::{Nonce, ObjectBuilder, ObjectKind, SectionRef, Store};

const SECTION_BYTES: usize = 60_000;
/// The cache's size limit in bytes, which is enough for four objects.
const LIMIT: u64 = 256 << 10;

/// Returns a cache, an in-memory store that uses it, and the same store without the cache.
fn open() -> (DiskCache, Store, Store) {
    let cache = DiskCache::open(&std::env::temp_dir(), LIMIT).expect("a cache");
    let bucket = Store::new(Arc::new(InMemory::new()));
    (cache.clone(), bucket.clone().with_disk_cache(cache), bucket)
}

/// Creates `tag/{byte}`, whose section repeats that byte.
async fn create(store: &Store, byte: u8) -> SectionRef {
    let nonce = Nonce::random();
    let mut object = ObjectBuilder::new(ObjectKind::Pack, nonce);
    let section = object.section(0, vec![byte; SECTION_BYTES]);
    let key = format!("tag/{byte}");
    store
        .create(&key, object.finish(), nonce)
        .await
        .expect("created");
    section
}

#[tokio::test]
async fn the_limit_holds_on_disk_and_used_or_pinned_extents_stay() {
    let (cache, store, _) = open();
    let range = create(&store, 1).await.range();
    let (pinned, _) = cache.locate("tag/1", &range).expect("written through");
    for byte in 2..40 {
        create(&store, byte).await;
        assert!(cache.locate("tag/2", &range).is_some(), "after {byte}");
        assert!(pinned.file().metadata().expect("a file").blocks() * 512 <= LIMIT);
    }
    let cached = (1..40).filter(|byte| cache.locate(&format!("tag/{byte}"), &range).is_some());
    assert_eq!(Vec::from_iter(cached), [1, 2, 38, 39]);
}

#[tokio::test]
async fn a_corrupt_copy_is_replaced_and_a_corrupt_download_is_not_cached() {
    let (cache, store, bucket) = open();
    let section = create(&store, 7).await;
    let (extent, position) = cache.locate("tag/7", &section.range()).expect("cached");
    extent
        .file()
        .write_all_at(b"x", position + 9)
        .expect("corrupted");
    let read = store
        .read_section("tag/7", &section)
        .await
        .expect("downloaded");
    assert_eq!(read[..], [7; SECTION_BYTES]);

    let zeros = Bytes::from(vec![0; 2 * SECTION_BYTES]);
    bucket
        .write_file("tag/7", zeros.clone())
        .await
        .expect("corrupted");
    assert_eq!(store.read_section("tag/7", &section).await.ok(), Some(read));
    assert_eq!(store.read("tag/7").await.ok(), Some(zeros));
    cache.clear().await;
    let error = store
        .read_section("tag/7", &section)
        .await
        .expect_err("corrupt");
    assert_eq!(error.kind(), ErrorKind::Corrupt);
    assert!(cache.locate("tag/7", &section.range()).is_none());
}

#[tokio::test]
async fn a_deleted_object_leaves_the_file_after_its_last_reader_and_does_not_return() {
    let (cache, store, bucket) = open();
    let range = create(&store, 1).await.range();
    create(&store, 2).await;
    let (extent, position) = cache.locate("tag/1", &range).expect("cached");
    let file = extent.file().try_clone().expect("a file");
    let is_filled_with = |byte: u8| {
        let mut bytes = vec![9; SECTION_BYTES];
        file.read_exact_at(&mut bytes, position).expect("read");
        bytes == [byte; SECTION_BYTES]
    };
    let before = cache.generation();
    bucket.delete("tag/1").await.expect("deleted");
    cache.remove_deleted(&store).await.expect("listed");
    assert!(cache.has_removed_bytes() && is_filled_with(1));
    drop(extent);
    assert!(!cache.has_removed_bytes() && is_filled_with(0));
    assert!(cache.locate("tag/2", &range).is_some());

    cache.insert("tag/1", 0, Bytes::from("late"), before).await;
    store.delete("tag/2").await.expect("deleted");
    assert_eq!(cache.bytes(), 0);
}

#[tokio::test]
async fn a_range_is_downloaded_unless_an_earlier_one_contains_it() {
    let (cache, ..) = open();
    let object = Bytes::from_iter(0..100_u8);
    let mut downloads = Vec::new();
    for range in [20..30, 22..30, 10..50, 25..45, 40..60, 45..55, 0..5_u64] {
        let expected = object.slice(range.start as usize..range.end as usize);
        let download = async {
            downloads.push(range.clone());
            Ok::<_, ()>(expected.clone())
        };
        let read = cache
            .read_through("a/b", range.clone(), |_| true, download)
            .await;
        assert_eq!(read, Ok(expected));
    }
    assert_eq!(downloads, [20..30, 10..50, 40..60, 0..5]);
    assert_eq!(cache.bytes(), 3 * 4_096);
}
