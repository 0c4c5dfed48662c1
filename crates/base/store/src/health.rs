//! Decides from one check per second whether a node is healthy, in doubt, or sick (so that another
//! node should take over).
//!
//! It counts checks, not time, so a process that is paused or starved is not found sick. A node
//! stops being healthy well before it is sick, and stops being sick well before it is healthy. When
//! a fault begins or ends for all nodes, none is therefore sick while another one is healthy. That
//! includes idle nodes, which send a request for only some of their checks.

use std::time::Duration;

use futures::{FutureExt, StreamExt, future::BoxFuture, stream::FuturesUnordered};
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use crate::Store;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The timeout of a check's request. Requests overlap, so a store with any lower latency passes
/// every check.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Number of checks after a response during which an idle node sends no request.
pub(crate) const IDLE_CHECKS: u32 = 6;

const STORE_FAULT: &str = "requests to the object store fail or time out";

/// Failed store checks until a node is in doubt. An idle node notices an outage late, and must be
/// in doubt before a busy one is sick.
const STORE_FAILURES_UNTIL_DOUBT: u32 = 1;

const FAILURES_UNTIL_DOUBT: u32 = 2;
const FAILURES_UNTIL_SICK: u32 = 5;
const SUCCESSES_UNTIL_CURED: u32 = 3;
const SUCCESSES_UNTIL_HEALTHY: u32 = 7;

/// What a node reports about itself. The default, neither healthy nor sick, means "in doubt".
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NodeHealth {
    /// Whether the node is healthy, and so can take over from a sick node.
    pub is_healthy: bool,
    /// Why the node is sick; `None` if it is not.
    pub fault: Option<String>,
}

impl NodeHealth {
    /// Builds the health from the fields of a message, in which an empty `fault` means not sick.
    pub fn reported(is_healthy: bool, fault: String) -> Self {
        let fault = Some(fault).filter(|fault| !fault.is_empty());
        Self { is_healthy, fault }
    }
}

/// Turns the results of consecutive checks into a [`NodeHealth`].
#[derive(Debug)]
pub struct HealthTracker {
    health: NodeHealth,
    /// Consecutive failures.
    failures: u32,
    /// Successful checks since the last failure that put the node in doubt.
    successes: u32,
    store_failures_until_sick: u32,
}

impl Default for HealthTracker {
    fn default() -> Self {
        Self {
            health: NodeHealth {
                is_healthy: true,
                fault: None,
            },
            failures: 0,
            successes: 0,
            store_failures_until_sick: FAILURES_UNTIL_SICK,
        }
    }
}

impl HealthTracker {
    /// A tracker for a node whose peers are not notified when it is in doubt. Idle peers notice a
    /// store outage only with their next request, so this node waits longer before it becomes sick.
    pub fn with_idle_peers() -> Self {
        Self {
            store_failures_until_sick: IDLE_CHECKS + 4,
            ..Self::default()
        }
    }

    /// Records one check, and returns the node's health.
    pub fn observe(&mut self, check: Result<(), String>) -> NodeHealth {
        let Err(fault) = check else {
            self.failures = 0;
            self.successes = self.successes.saturating_add(1);
            self.health.is_healthy |= self.successes >= SUCCESSES_UNTIL_HEALTHY;
            if self.successes >= SUCCESSES_UNTIL_CURED
                && let Some(fault) = self.health.fault.take()
            {
                tracing::info!(fault, "a health check passes again");
            }
            return self.health.clone();
        };
        self.failures = self.failures.saturating_add(1);
        let (until_doubt, until_sick) = if fault == STORE_FAULT {
            (STORE_FAILURES_UNTIL_DOUBT, self.store_failures_until_sick)
        } else {
            (FAILURES_UNTIL_DOUBT, FAILURES_UNTIL_SICK)
        };
        if self.failures >= until_doubt {
            self.successes = 0;
            self.health.is_healthy = false;
        }
        if self.failures == until_sick {
            tracing::warn!(fault, "a health check keeps failing");
        }
        if self.failures >= until_sick {
            self.health.fault = Some(fault);
        }
        self.health.clone()
    }
}

/// Checks the health of a store. It only reads, unless the node's own writes fail or hang.
pub struct StoreMonitor {
    store: Store,
    requests: FuturesUnordered<BoxFuture<'static, bool>>,
    /// Consecutive checks that have passed.
    successes: u32,
}

impl StoreMonitor {
    /// A monitor for `store` and all of its clones.
    pub fn new(store: Store) -> Self {
        Self {
            store,
            requests: FuturesUnordered::new(),
            successes: 0,
        }
    }

    /// Makes the next check send a request, because another node is in doubt.
    pub fn wake(&mut self) {
        self.successes = 0;
    }

    /// Sends a request, unless the node is idle and the store has responded recently. Returns after
    /// one second.
    ///
    /// # Errors
    /// A description of the fault, if neither this request nor an earlier one succeeds in that
    /// second.
    #[tagma_macros::boxed]
    pub async fn check(&mut self) -> Result<(), String> {
        let end = Instant::now() + CHECK_INTERVAL;
        // Skip no request during a recovery, or for a slow store, which passes only if they
        // overlap.
        let is_steady = self.successes >= SUCCESSES_UNTIL_HEALTHY && self.requests.is_empty();
        if is_steady && self.store.skips_check() {
            sleep_until(end).await;
            return Ok(());
        }
        let store = self.store.clone();
        let request = async move { timeout(REQUEST_TIMEOUT, store.responds()).await == Ok(true) };
        self.requests.push(request.boxed());
        let mut has_responded = false;
        while let Ok(Some(succeeded)) = timeout_at(end, self.requests.next()).await {
            has_responded |= succeeded;
        }
        sleep_until(end).await;
        if !has_responded {
            self.successes = 0;
            return Err(STORE_FAULT.to_owned());
        }
        self.successes = self.successes.saturating_add(1);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The health after each of `checks`: `h` healthy, `?` in doubt, `S` sick. In `checks`, `.` is
    /// a success, `s` a failure of the store, and `x` any other failure.
    fn history(checks: &str) -> String {
        history_of(HealthTracker::default(), checks)
    }

    fn history_of(mut tracker: HealthTracker, checks: &str) -> String {
        let states = checks.chars().map(|check| {
            let health = tracker.observe(match check {
                's' => Err(STORE_FAULT.to_owned()),
                'x' => Err(String::new()),
                _ => Ok(()),
            });
            match (health.is_healthy, health.fault) {
                (_, Some(_)) => 'S',
                (true, None) => 'h',
                (false, None) => '?',
            }
        });
        states.collect()
    }

    #[test]
    fn only_a_lasting_fault_makes_a_node_sick_and_one_success_does_not_cure_it() {
        assert_eq!(history(".x.x.xxxx.xxxx."), "hhhhhh?????????");
        assert_eq!(history("xxxxx.xx......."), "h???SSSSSS????h");
    }

    #[test]
    fn an_outage_that_two_nodes_notice_seconds_apart_makes_neither_step_aside() {
        let early = history("xxxxxxxxxx..............");
        let late = history("...xxxxxxxxxx...........");
        assert!(early.contains('S') && late.ends_with('h'));
        for pair in early.chars().zip(late.chars()) {
            assert!(pair != ('S', 'h') && pair != ('h', 'S'), "{early} {late}");
        }
    }

    #[test]
    fn an_idle_node_is_in_doubt_about_the_store_before_a_busy_one_is_sick() {
        assert_eq!(history("sssss"), "????S", "its doubt wakes its peers");
        let worker = HealthTracker::with_idle_peers();
        assert_eq!(history_of(worker, "ssssssssss"), "?????????S");
        let unnoticed = ".".repeat(IDLE_CHECKS as usize + 1);
        assert_eq!(history(&format!("{unnoticed}sss")), "hhhhhhh???");
    }
}
