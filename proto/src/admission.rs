//! Gates: how many requests of a class a node works on at once, and how many may wait besides.
//!
//! Owns the count, and the refusal of what is too much. Which requests pass which gate is for the
//! nodes to say. Tower's limits do not fit: its queues have no bound or no place at all, and a
//! place is free again when an answer begins, not when its last row has been read.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use metrics::Gauge;
use tagma_core::{ErrorKind, ErrorReason, error::ServiceError};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::timeout,
};

pub use crate::metrics::GateMetrics;

/// Longest time that a request waits for its turn.
pub const QUEUE_TIMEOUT: Duration = Duration::from_secs(5);

/// Wait before a request that was refused is sent again, ms.
const RETRY_MS: u64 = 200;

/// How many requests of a class are taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GateLimits {
    /// Worked on at once; 0 counts as 1.
    pub at_once: usize,
    /// Waiting for their turn besides.
    pub waiting: usize,
}

/// Where requests of one class pass. While there is room, that takes a few atomic operations.
pub struct Gate {
    class: &'static str,
    limits: GateLimits,
    places: Arc<Semaphore>,
    waiting: AtomicUsize,
    metrics: GateMetrics,
}

/// A place among the requests that are worked on; free again once it is dropped.
pub struct Place {
    _permit: OwnedSemaphorePermit,
    running: Gauge,
}

/// Too many requests of a class are there already. Nothing of this one was begun.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("too many concurrent `{class}` requests on this node (limit {at_once}): retry shortly")]
pub struct Full {
    class: &'static str,
    at_once: usize,
}

/// A request that waits; whoever gives up waits no longer.
struct Waiter<'a>(&'a Gate);

impl Gate {
    /// The gate of a class, in the plural, at a node of a role; both are labels of its metrics.
    pub fn new(role: &'static str, class: &'static str, limits: GateLimits) -> Self {
        let at_once = limits.at_once.clamp(1, Semaphore::MAX_PERMITS);
        Self {
            class,
            limits: GateLimits { at_once, ..limits },
            places: Arc::new(Semaphore::new(at_once)),
            waiting: AtomicUsize::new(0),
            metrics: GateMetrics::new(role, class),
        }
    }

    /// Takes a place, in the order of coming; waits a moment where there is none. Dropping the
    /// future gives the turn to the next one.
    ///
    /// # Errors
    /// [`Full`] where too many wait already, or none became free in time.
    pub async fn enter(&self) -> Result<Place, Full> {
        if let Ok(permit) = Arc::clone(&self.places).try_acquire_owned() {
            return Ok(self.place(permit));
        }
        let _waiter = self.line_up()?;
        let turn = timeout(QUEUE_TIMEOUT, Arc::clone(&self.places).acquire_owned()).await;
        match turn {
            Ok(Ok(permit)) => Ok(self.place(permit)),
            // Nobody closes the semaphore.
            Ok(Err(_)) | Err(_) => Err(self.full()),
        }
    }

    fn line_up(&self) -> Result<Waiter<'_>, Full> {
        let before = self.waiting.fetch_add(1, Ordering::Relaxed);
        self.metrics.waiting.increment(1.0);
        let waiter = Waiter(self);
        match before < self.limits.waiting {
            true => Ok(waiter),
            false => Err(self.full()),
        }
    }

    fn place(&self, permit: OwnedSemaphorePermit) -> Place {
        let running = self.metrics.running.clone();
        running.increment(1.0);
        Place {
            _permit: permit,
            running,
        }
    }

    fn full(&self) -> Full {
        self.metrics.refused.increment(1);
        Full::new(self.class, self.limits.at_once)
    }
}

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        self.0.waiting.fetch_sub(1, Ordering::Relaxed);
        self.0.metrics.waiting.decrement(1.0);
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.running.decrement(1.0);
    }
}

impl Full {
    /// The rejection by a class with this concurrency limit.
    pub fn new(class: &'static str, at_once: usize) -> Self {
        Self { class, at_once }
    }

    /// Milliseconds to wait before the same request.
    pub fn retry_after_ms(&self) -> u64 {
        RETRY_MS
    }
}

impl From<Full> for ServiceError {
    fn from(full: Full) -> Self {
        Self::new(ErrorKind::Exhausted, full.to_string())
            .retry_after_ms(full.retry_after_ms())
            .because(ErrorReason::QueueFull)
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use super::*;

    fn gate(at_once: usize, waiting: usize) -> Gate {
        Gate::new("test", "questions", GateLimits { at_once, waiting })
    }

    /// Whether a request still waits after it has lined up.
    async fn waits(turn: impl Future<Output = Result<Place, Full>>) -> bool {
        timeout(Duration::ZERO, turn).await.is_err()
    }

    #[tokio::test]
    async fn what_neither_finds_a_place_nor_may_wait_is_refused_at_once() {
        let gate = gate(1, 1);
        let first = gate.enter().await.expect("there is room");
        let mut second = pin!(gate.enter());
        assert!(waits(&mut second).await);
        let refused = gate.enter().await.err().expect("nobody else may wait");
        assert!(
            refused
                .to_string()
                .starts_with("too many concurrent `questions` requests on this node (limit 1)"),
            "{refused}"
        );
        drop(first);
        assert!(second.await.is_ok(), "it is its turn");
    }

    #[tokio::test]
    async fn who_gives_up_waits_no_longer_and_takes_no_place() {
        let gate = gate(1, 1);
        let first = gate.enter().await.expect("there is room");
        assert!(waits(gate.enter()).await);
        let mut next = pin!(gate.enter());
        assert!(waits(&mut next).await, "there is room to wait again");
        drop(first);
        assert!(next.await.is_ok());
        assert!(gate.enter().await.is_ok(), "all places are free again");
    }
}
