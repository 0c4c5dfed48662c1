//! `Directory`: this node's committed identity map and, on the leader, the staged layers.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tagma_core::{ErrorKind, LogIndex, OneId};
use tagma_identity::{Checkpoint, HashKey, IdentifierHash, IdentityMap, Layer, map};
use tagma_store::Nonce;
use tokio::sync::watch;

use super::changes::Changes;
use crate::error::{Error, Result};

/// How long a query waits for the map, which stalls at a corrupt journal object.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// The identity map of this node.
pub(crate) struct Directory {
    key: HashKey,
    state: Mutex<State>,
    reached: watch::Sender<LogIndex>,
}

struct State {
    map: IdentityMap,
    /// The leader's entries that are not applied yet, oldest first: the nonce of each journal
    /// object, and its layer in `map`, if any. Bounded by the limit on batches in flight.
    staged: VecDeque<(Nonce, Option<Arc<Layer>>)>,
    changes: Changes,
}

impl Directory {
    /// Starts from the map of a checkpoint, or from an empty one.
    pub(crate) fn new(key: HashKey, map: Option<IdentityMap>) -> Self {
        let map = map.unwrap_or_else(|| IdentityMap::empty(key.fingerprint()));
        let reached = watch::Sender::new(map.index());
        Self {
            key,
            state: Mutex::new(State {
                changes: Changes::new(map.index()),
                map,
                staged: VecDeque::new(),
            }),
            reached,
        }
    }

    /// The key that identifiers are hashed with.
    pub(crate) fn key(&self) -> &HashKey {
        &self.key
    }

    /// The map as it is now, staged layers included; a cheap clone.
    pub(crate) fn snapshot(&self) -> IdentityMap {
        self.state.lock().map.clone()
    }

    /// The log index up to which entries have been applied to the map.
    pub(crate) fn index(&self) -> LogIndex {
        *self.reached.borrow()
    }

    /// Index of the map's base checkpoint; 0 if there is none.
    pub(crate) fn base_index(&self) -> LogIndex {
        self.state.lock().map.base_index()
    }

    /// Whether this node has switched to a checkpoint without the people who were erased up to
    /// `through`, which also removes its older map files.
    pub(crate) fn is_purged(&self, through: LogIndex) -> bool {
        self.state.lock().map.is_purged(through)
    }

    /// Waits until the map has reached `index`.
    ///
    /// # Errors
    /// Unavailable where the node stops first.
    pub(crate) async fn reached(&self, index: LogIndex) -> Result<()> {
        let mut reached = self.reached.subscribe();
        let waited = reached.wait_for(|at| *at >= index).await;
        waited
            .map(|_| ())
            .map_err(|_| Error::new(ErrorKind::Unavailable, "the node is shutting down"))
    }

    /// As [`Directory::reached`], but with a timeout, for queries.
    ///
    /// # Errors
    /// Unavailable if the map does not reach the index in time.
    pub(crate) async fn reached_soon(&self, index: LogIndex) -> Result<()> {
        self.reached_within(index, QUERY_TIMEOUT).await
    }

    async fn reached_within(&self, index: LogIndex, patience: Duration) -> Result<()> {
        if self.index() >= index {
            return Ok(());
        }
        let waited = tokio::time::timeout(patience, self.reached(index)).await;
        waited.unwrap_or_else(|_| {
            let message = format!(
                "this coordinator's identity map has not reached index {index} yet (it is at index \
                 {}): use another coordinator",
                self.index()
            );
            Err(Error::new(ErrorKind::Unavailable, message))
        })
    }

    /// The person to whom an identifier resolved at `index`, by the merges applied up to then.
    ///
    /// # Errors
    /// Unavailable where the map has not reached the index, Corrupt where a file is damaged.
    pub(crate) fn person_at(&self, hash: IdentifierHash, index: LogIndex) -> Result<Option<OneId>> {
        let map = self.snapshot();
        let origin = map
            .lookup_at(hash, index)
            .map_err(|e| Error::wrap(e.kind(), &e))?;
        Ok(origin.map(|origin| map.forest().alias_at(origin.oneid, index)))
    }

    /// Stages a batch and its identity layer, if any. It was resolved on `day` (UTC days since
    /// 1970).
    ///
    /// # Errors
    /// Internal if the layer is inconsistent with the map.
    pub(crate) fn stage(&self, nonce: Nonce, layer: Option<Arc<Layer>>, day: i32) -> Result<()> {
        let mut state = self.state.lock();
        if let Some(layer) = &layer {
            state
                .map
                .stage(Arc::clone(layer), day)
                .map_err(|e| Error::wrap(ErrorKind::Internal, &e))?;
        }
        state.staged.push_back((nonce, layer));
        Ok(())
    }

    /// Drops all staged layers. Any that were committed will be applied from the journal.
    pub(crate) fn unstage(&self) {
        let mut state = self.state.lock();
        state.staged.clear();
        state.map.unstage(0);
    }

    /// Commits the oldest staged batch at `index` if it has this `nonce`; returns whether it did.
    ///
    /// # Errors
    /// Internal if the index is not newer than the map's.
    pub(super) fn commit_staged(&self, nonce: Nonce, index: LogIndex, day: i32) -> Result<bool> {
        let mut state = self.state.lock();
        let is_next = |(staged, _): &mut (Nonce, Option<Arc<Layer>>)| *staged == nonce;
        let Some((_, layer)) = state.staged.pop_front_if(is_next) else {
            return Ok(false);
        };
        if let Some(layer) = layer {
            state
                .map
                .commit(index, day)
                .map_err(|e| Error::wrap(ErrorKind::Internal, &e))?;
            state.changes.push(index, layer);
        }
        Ok(true)
    }

    /// Drops all staged layers, and applies a layer from a journal entry with a timestamp on `day`.
    ///
    /// # Errors
    /// If the layer or its index is inconsistent with the map.
    pub(super) fn push(&self, index: LogIndex, layer: Arc<Layer>, day: i32) -> Result<()> {
        self.unstage();
        let mut state = self.state.lock();
        state
            .map
            .push(index, Arc::clone(&layer), day)
            .map_err(|e| Error::wrap(e.kind(), &e))?;
        state.changes.push(index, layer);
        Ok(())
    }

    /// The layers after `from` and up to `through`, which the map must have reached. `None` if they
    /// are no longer buffered.
    pub(crate) fn changes(
        &self,
        from: LogIndex,
        through: LogIndex,
    ) -> Option<Vec<(LogIndex, Arc<Layer>)>> {
        self.state.lock().changes.between(from, through)
    }

    /// Records that all entries up to `index` have been applied to the map.
    ///
    /// # Errors
    /// Internal if the index does not fit in 40 bits.
    pub(super) fn advance(&self, index: LogIndex) -> Result<()> {
        self.reach(index, |map| map.advance(index))
    }

    /// As [`Directory::advance`], for a journal entry whose timestamp is on `day`.
    ///
    /// # Errors
    /// As [`Directory::advance`].
    pub(super) fn pass(&self, index: LogIndex, day: i32) -> Result<()> {
        self.reach(index, |map| map.pass(index, day))
    }

    fn reach(
        &self,
        index: LogIndex,
        go: impl FnOnce(&mut IdentityMap) -> std::result::Result<(), map::Error>,
    ) -> Result<()> {
        // Staged layers are unaffected, because they will be committed at later indexes.
        go(&mut self.state.lock().map).map_err(|e| Error::wrap(ErrorKind::Internal, &e))?;
        self.reached.send_if_modified(|at| {
            let moved = index > *at;
            *at = index.max(*at);
            moved
        });
        Ok(())
    }

    /// Replaces the map with that of a checkpoint, which must be newer than the current map.
    pub(super) fn start_over(&self, map: IdentityMap) {
        let mut state = self.state.lock();
        state.staged.clear();
        state.map = map;
        let index = state.map.index();
        state.changes = Changes::new(index);
        drop(state);
        self.reached.send_replace(index);
    }

    /// Rebases the map on a checkpoint, unless its base is at least as new.
    ///
    /// # Errors
    /// Internal if the checkpoint is inconsistent with the map.
    pub(super) fn rebase(&self, checkpoint: Arc<Checkpoint>) -> Result<()> {
        let mut state = self.state.lock();
        if state.map.base_index() >= checkpoint.files().index {
            return Ok(());
        }
        let rebased = state.map.rebased(checkpoint);
        state.map = rebased.map_err(|e| Error::wrap(ErrorKind::Internal, &e))?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::testing::key;

    #[tokio::test]
    async fn a_question_does_not_wait_for_a_map_that_stands_still() {
        let directory = Directory::new(key(), None);
        let patience = Duration::from_millis(1);
        let waited = directory.reached_within(LogIndex(1), patience).await;
        let error = waited.expect_err("nothing brings it forward");
        assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
    }
}
