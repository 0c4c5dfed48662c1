//! Loads the most used tags after a start, so that the first queries do not wait for the store.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tagma_core::schema::Name;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::agent::BeatAnswer;
use crate::tags::Tags;

/// How long preloading continues, because a new worker gets its shards one by one. After that, the
/// listed versions may be outdated.
const LIFETIME: Duration = Duration::from_secs(600);

/// Loads the sections of `used`, which are tags with manifest keys, for each shard as soon as it is
/// assigned, while the shard is still opening. Sections are loaded one at a time, in that order.
pub async fn preload_tags(
    tags: Arc<Tags>,
    used: Vec<(Name, String)>,
    mut answers: watch::Receiver<Arc<BeatAnswer>>,
    stop: CancellationToken,
) {
    let preload = async {
        let mut seen = BTreeSet::new();
        while !used.is_empty() {
            let answer = Arc::clone(&answers.borrow_and_update());
            let mut shards = Vec::from_iter(answer.held().map(|(_, held)| held.shard));
            shards.retain(|shard| seen.insert(*shard));
            for (tag, manifest) in &used {
                for shard in &shards {
                    // A query that needs the tag gets the error.
                    let log =
                        |error| tracing::debug!(%shard, %tag, %error, "failed to preload a tag");
                    let loaded = tags.preload(manifest, tag, *shard).await;
                    loaded.unwrap_or_else(log);
                }
            }
            if answers.changed().await.is_err() {
                return;
            }
        }
    };
    tokio::select! {
        () = stop.cancelled() => {}
        _ = tokio::time::timeout(LIFETIME, preload) => {}
    }
}
