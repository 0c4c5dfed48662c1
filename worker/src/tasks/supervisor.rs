//! Records a panic in a task that the worker cannot work without, for the liveness check.

use std::panic::AssertUnwindSafe;
use std::sync::{Arc, OnceLock};

use futures::FutureExt;

/// Watches essential tasks. Clones share their state.
#[derive(Debug, Clone, Default)]
pub struct Supervisor {
    failed_task: Arc<OnceLock<&'static str>>,
}

impl Supervisor {
    /// Wraps `task` so that a panic in it is recorded under `name`.
    pub fn watch<F>(&self, name: &'static str, task: F) -> impl Future<Output = ()> + use<F>
    where
        F: Future<Output = ()>,
    {
        let failed_task = Arc::clone(&self.failed_task);
        AssertUnwindSafe(task).catch_unwind().map(move |outcome| {
            if outcome.is_err() {
                tracing::error!(task = name, "an essential task panicked");
                failed_task.get_or_init(|| name);
            }
        })
    }

    /// The name of the first task that panicked.
    pub fn failed_task(&self) -> Option<&'static str> {
        self.failed_task.get().copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_panic_is_recorded_and_a_normal_end_is_not() {
        let supervisor = Supervisor::default();
        supervisor.watch("quiet", async {}).await;
        assert_eq!(supervisor.failed_task(), None);
        supervisor.watch("broken", async { panic!("a bug") }).await;
        assert_eq!(supervisor.failed_task(), Some("broken"));
    }
}
