//! Replaced runs and manifests that can be deleted before the read window ends.
//!
//! The window protects readers that the owner cannot see. There are none for an object that this
//! owner both wrote and replaced while no other worker was assigned the shard. Its own queries
//! share the `Arc<RunMeta>` of the shard's state, so it knows when the last one has finished.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use tagma_core::LogIndex;
use tagma_sql::run::RunMeta;

use super::state::ShardState;
use crate::agent::BeatAnswer;

/// A commit of a manifest.
pub(super) struct ManifestChange<'a> {
    /// Keys of the old manifest and its runs.
    pub(super) before: BTreeSet<&'a str>,
    /// Keys of the new manifest and its runs.
    pub(super) after: BTreeSet<&'a str>,
    /// Key of the old manifest, which no query reads.
    pub(super) old_manifest: Option<&'a str>,
    /// The new manifest's flushed index, which precedes the commit.
    pub(super) flushed: LogIndex,
    /// An index at or after the commit.
    pub(super) committed: LogIndex,
}

/// The objects that one owner has written, tracked so that it can delete those it has replaced
/// early.
#[derive(Debug, Default)]
pub(super) struct ReplacedObjects {
    /// The objects in use, each with an index that precedes the commit of the first manifest that
    /// lists it.
    written: BTreeMap<String, LogIndex>,
    replaced: BTreeMap<String, ReplacedObject>,
}

#[derive(Debug)]
struct ReplacedObject {
    written: LogIndex,
    /// An index at which the shard's manifest no longer references it.
    replaced: LogIndex,
    readers: Vec<Weak<RunMeta>>,
    unused_since: Option<Instant>,
}

impl ReplacedObjects {
    /// Records a commit. `state` must still have the runs of the old manifest.
    pub(super) fn record(&mut self, change: &ManifestChange<'_>, state: &ShardState) {
        for key in change.before.difference(&change.after) {
            let Some(written) = self.written.remove(*key) else {
                continue;
            };
            let runs = state.tables.values().flat_map(|table| &table.runs);
            let runs = runs.filter(|run| run.key == *key);
            let readers: Vec<_> = runs.map(Arc::downgrade).collect();
            // The runs of a dropped table have left the state, so their readers are unknown.
            if readers.is_empty() && change.old_manifest != Some(*key) {
                continue;
            }
            let object = ReplacedObject {
                written,
                replaced: change.committed,
                readers,
                unused_since: None,
            };
            self.replaced.insert((*key).to_owned(), object);
        }
        for key in change.after.difference(&change.before) {
            self.written.insert((*key).to_owned(), change.flushed);
        }
    }

    /// The objects that nothing has read for `grace`. `answer` must list the shard as owned, and
    /// report no backup.
    pub(super) fn due(
        &mut self,
        answer: &BeatAnswer,
        now: Instant,
        grace: Duration,
    ) -> Vec<String> {
        let since = answer.sole_holder_since;
        let mut due = Vec::new();
        for (key, object) in &mut self.replaced {
            // An older heartbeat response may not show a backup or a replica that uses the old
            // manifest.
            let is_current = answer.applied >= object.replaced;
            let is_private = since > LogIndex::ZERO && since <= object.written;
            let is_read = object.readers.iter().any(|run| run.strong_count() > 0);
            if is_current && is_private && !is_read {
                let unused_since = *object.unused_since.get_or_insert(now);
                if now.saturating_duration_since(unused_since) >= grace {
                    due.push(key.clone());
                }
            }
        }
        due
    }

    /// Stops tracking an object that was deleted.
    pub(super) fn remove(&mut self, key: &str) {
        self.replaced.remove(key);
    }
}
