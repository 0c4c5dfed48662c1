//! A simulated client. Like a real one, it tries the coordinators in turn until one succeeds.

use std::{
    future::Future,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use rand::{SeedableRng, rngs::StdRng};
use tokio::time::{sleep, timeout};

use super::{history::History, net::Net, numbers::COORDINATORS, violation::Bug};
use crate::service::Context;

/// The timeout of a call to a coordinator.
pub(super) const PATIENCE: Duration = Duration::from_secs(1);

/// The delay before the next coordinator is tried.
const PAUSE: Duration = Duration::from_millis(10);

/// A process that calls coordinators.
#[derive(Clone)]
pub(super) struct Client {
    pub(super) number: u64,
    pub(super) net: Net,
    pub(super) history: History,
    pub(super) bug: Option<Bug>,
    /// The seed of the client's random numbers.
    pub(super) seed: u64,
    /// The coordinator that last responded, which is tried first.
    pub(super) favourite: Arc<AtomicU64>,
}

impl Client {
    /// A random number generator seeded for this client.
    pub(super) fn dice(&self) -> StdRng {
        StdRng::seed_from_u64(self.seed ^ self.number)
    }

    /// Runs `work` on the coordinators in turn until one returns a result. A call that timed out
    /// may still have taken effect.
    pub(super) async fn ask<R, F>(&self, work: impl Fn(Context) -> F + Clone + Send + 'static) -> R
    where
        R: Send + 'static,
        F: Future<Output = Option<R>> + Send + 'static,
    {
        let count = *COORDINATORS.end();
        let mut coordinator = self.favourite.load(Ordering::Relaxed);
        loop {
            let call = self.net.call(self.number, coordinator, work.clone());
            if let Ok(Some(Some(answer))) = timeout(PATIENCE, call).await {
                self.favourite.store(coordinator, Ordering::Relaxed);
                return answer;
            }
            sleep(PAUSE).await;
            coordinator = coordinator % count + 1;
        }
    }
}
