//! Whether this coordinator is unhealthy and leaves its clients to a healthy leader.

use tokio::sync::watch;

/// The conclusions of this coordinator's health checks.
#[derive(Default)]
pub(crate) struct Sickness {
    /// The address of the leader that serves this coordinator's clients in its place; `None`: this
    /// coordinator serves them.
    pub(crate) substitute: watch::Sender<Option<String>>,
    /// Why this coordinator's queries to the workers have been failing for some seconds, if they
    /// have.
    pub(crate) query_fault: watch::Sender<Option<String>>,
}

impl Sickness {
    /// Returns once this coordinator leaves its clients to the leader.
    pub(crate) async fn stepped_aside(&self) {
        let mut substitute = self.substitute.subscribe();
        // The wait cannot fail, because `self` holds the sender.
        drop(substitute.wait_for(Option::is_some).await);
    }
}
