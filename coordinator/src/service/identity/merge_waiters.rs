//! Counts the requests that wait for merged rows to move. Moves nothing itself.
//!
//! While there are any, merges are applied immediately instead of in idle time.

use std::sync::Arc;
use tokio::sync::watch;

use crate::service::Context;

/// The number of requests on this node that wait for rows to move.
#[derive(Debug, Default)]
pub(crate) struct MergeWaiters {
    waiting: watch::Sender<usize>,
}

/// Counts as one waiting request until it is dropped.
#[derive(Debug)]
pub(crate) struct MergeWaitGuard(watch::Sender<usize>);

impl MergeWaiters {
    /// The instance of this coordinator.
    pub(crate) fn shared(context: &Context) -> Arc<Self> {
        context.state()
    }

    /// Registers a waiting request.
    pub(crate) fn wait(&self) -> MergeWaitGuard {
        self.waiting.send_modify(|count| *count += 1);
        MergeWaitGuard(self.waiting.clone())
    }

    /// Returns once at least one request is waiting.
    pub(crate) async fn are_awaited(&self) {
        let mut waiting = self.waiting.subscribe();
        // Cannot fail, because `self` owns the sender.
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
