//! The most used tags are loaded after a start, within half of the cache.

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::*;
use crate::agent::{BeatAnswer, OwnedShard};
use crate::tags::{Access, Tags};
use crate::tasks::preload_tags;

#[tokio::test(flavor = "multi_thread")]
async fn tags_are_preloaded_in_order_until_the_cache_is_half_full() {
    let (world, worker, manifest) = with_tags_at(20).await;
    let used = ["missing", "last", "total"].map(|tag| (name(tag), manifest.clone()));
    let cache = |bytes| {
        let threads = Arc::clone(&worker.service().threads);
        Arc::new(Tags::new(world.store.clone(), bytes, threads))
    };
    let (cache_bytes, shard) = (1 << 20, shard_id(1));
    let answer = Arc::new(BeatAnswer {
        owned: vec![OwnedShard {
            shard,
            epoch: ShardEpoch(1),
            manifest: None,
            flushed: LogIndex::ZERO,
        }],
        ..BeatAnswer::default()
    });
    let preloaded = async |tags: Arc<Tags>| {
        // Without a sender, the task ends after this heartbeat response.
        let (_, answers) = watch::channel(Arc::clone(&answer));
        let stop = CancellationToken::new();
        preload_tags(Arc::clone(&tags), used.to_vec(), answers, stop).await;
        tags
    };

    let tags = preloaded(cache(cache_bytes)).await;
    let wanted = used[1..].iter().map(|(tag, manifest)| (manifest, tag));
    let sections = tags.cached(wanted, shard, Access::Loaded).into_iter();
    let sizes = Vec::from_iter(sections.map(|own| own.expect("preloaded").stored_bytes()));
    assert_eq!(tags.section_bytes(), sizes[0] + sizes[1]);

    let small = preloaded(cache(2 * (sizes[0] + sizes[1] - 1))).await;
    assert_eq!(small.section_bytes(), sizes[0]);
    worker.shutdown().await;
}
