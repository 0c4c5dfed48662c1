//! Who waits for rows to move: merges of people land at once for them, and in spare time else.
//!
//! Owns the count of those who wait. Moves nothing itself.

use std::sync::Arc;
use tokio::sync::watch;

use crate::service::Context;

/// Everybody on this node who waits for rows to move.
#[derive(Debug, Default)]
pub(crate) struct MergeWaiters {
    waiting: watch::Sender<usize>,
}

/// Somebody who waits, until it is dropped.
#[derive(Debug)]
pub(crate) struct MergeWaitGuard(watch::Sender<usize>);

impl MergeWaiters {
    /// The instance of this coordinator.
    pub(crate) fn shared(context: &Context) -> Arc<Self> {
        context.state()
    }

    /// From here on somebody waits.
    pub(crate) fn wait(&self) -> MergeWaitGuard {
        self.waiting.send_modify(|count| *count += 1);
        MergeWaitGuard(self.waiting.clone())
    }

    /// Returns once somebody waits.
    pub(crate) async fn are_awaited(&self) {
        let mut waiting = self.waiting.subscribe();
        // The sender lives as long as this.
        let _somebody = waiting.wait_for(|count| *count > 0).await;
    }
}

impl Drop for MergeWaitGuard {
    fn drop(&mut self) {
        self.0.send_modify(|count| *count -= 1);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn moves_are_awaited_as_long_as_somebody_waits() {
        let moves = MergeWaiters::default();
        assert!(moves.are_awaited().now_or_never().is_none());
        let (one, other) = (moves.wait(), moves.wait());
        drop(one);
        assert!(moves.are_awaited().now_or_never().is_some());
        drop(other);
        assert!(moves.are_awaited().now_or_never().is_none());
    }
}
