//! Names of the metrics that every node has, and their recording.
//!
//! Nobody else in this crate names a metric.

use metrics::{Counter, Gauge};

/// Requests that are worked on, by `role` and `class`.
pub(crate) const REQUESTS_RUNNING: &str = "tagma_requests_running";
/// Requests that wait for their turn, by `role` and `class`.
pub(crate) const REQUESTS_WAITING: &str = "tagma_requests_waiting";
/// Requests that were refused since too many were there, by `role` and `class`.
pub(crate) const REQUESTS_REFUSED: &str = "tagma_requests_refused_total";

/// What is recorded of one gate.
pub struct GateMetrics {
    /// Requests that hold a permit.
    pub running: Gauge,
    /// Requests that wait for one.
    pub waiting: Gauge,
    /// Requests that were rejected.
    pub refused: Counter,
}

impl GateMetrics {
    /// The metrics with these labels.
    pub fn new(role: &'static str, class: &'static str) -> Self {
        Self {
            running: metrics::gauge!(REQUESTS_RUNNING, "role" => role, "class" => class),
            waiting: metrics::gauge!(REQUESTS_WAITING, "role" => role, "class" => class),
            refused: metrics::counter!(REQUESTS_REFUSED, "role" => role, "class" => class),
        }
    }
}
