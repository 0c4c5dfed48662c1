//! Who is who: the committed map, and on the leader the staged layers on top of it.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tagma_core::{ErrorKind, LogIndex, OneId};
use tagma_identity::{Checkpoint, HashKey, IdentifierHash, IdentityMap, Layer, map};
use tagma_store::Nonce;
use tokio::sync::watch;

use super::changes::Changes;
use crate::error::{Error, Result};

/// How long a question waits for the map, which stands still before a damaged object.
const QUESTION_PATIENCE: Duration = Duration::from_secs(5);

/// The identity map of this node.
pub(crate) struct Directory {
    key: HashKey,
    state: Mutex<State>,
    reached: watch::Sender<LogIndex>,
}

struct State {
    map: IdentityMap,
    /// Batches of the leader that are not applied yet, oldest first: nonce of the object, and its
    /// layer in `map`. As many as the sequencer has under way.
    staged: VecDeque<(Nonce, Option<Arc<Layer>>)>,
    changes: Changes,
}

impl Directory {
    /// Starts from the map of a checkpoint, or from nobody.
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

    /// The index that the map has reached.
    pub(crate) fn index(&self) -> LogIndex {
        *self.reached.borrow()
    }

    /// Index of the checkpoint that the map stands on; 0: none.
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

    /// The same for a question, which must not wait for ever.
    ///
    /// # Errors
    /// Unavailable where the map does not get there for a while.
    pub(crate) async fn reached_soon(&self, index: LogIndex) -> Result<()> {
        self.reached_within(index, QUESTION_PATIENCE).await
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

    /// The person that an identifier meant at `index`, as it stands then.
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

    /// Puts a batch on top that was resolved on `day` (UTC days since 1970).
    ///
    /// # Errors
    /// Internal where the layer does not follow the map.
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

    /// Drops everything that is staged: the journal will bring what was committed of it.
    pub(crate) fn unstage(&self) {
        let mut state = self.state.lock();
        state.staged.clear();
        state.map.unstage(0);
    }

    /// Takes a batch committed on `day` that is the oldest staged one; false where it is not.
    ///
    /// # Errors
    /// Internal where the index does not follow.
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

    /// Takes a layer from the journal, of an entry stamped on `day`.
    ///
    /// # Errors
    /// Corrupt where it does not follow what is known.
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

    /// What has changed about people after `from` and up to `through`, which is reached; `None`
    /// where that is too long ago.
    pub(crate) fn changes(
        &self,
        from: LogIndex,
        through: LogIndex,
    ) -> Option<Vec<(LogIndex, Arc<Layer>)>> {
        self.state.lock().changes.between(from, through)
    }

    /// Everything up to `index` has been taken.
    ///
    /// # Errors
    /// Internal beyond the range of indexes.
    pub(super) fn advance(&self, index: LogIndex) -> Result<()> {
        self.reach(index, |map| map.advance(index))
    }

    /// The same up to an entry with rows, which was stamped on `day`.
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
        // Whatever is staged gets a later index.
        go(&mut self.state.lock().map).map_err(|e| Error::wrap(ErrorKind::Internal, &e))?;
        self.reached.send_if_modified(|at| {
            let moved = index > *at;
            *at = index.max(*at);
            moved
        });
        Ok(())
    }

    /// Starts over from the map of a checkpoint that is newer than everything known.
    pub(super) fn start_over(&self, map: IdentityMap) {
        let mut state = self.state.lock();
        state.staged.clear();
        state.map = map;
        let index = state.map.index();
        state.changes = Changes::new(index);
        drop(state);
        self.reached.send_replace(index);
    }

    /// Stands on a newer checkpoint from now on; does nothing where it does already.
    ///
    /// # Errors
    /// Internal where it does not fit the map.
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
