//! Statistics of simulation runs.

use serde::Serialize;

/// The statistics of one run, or the totals of many.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub(super) struct Figures {
    /// The number of runs, each with its own cluster.
    pub(super) runs: u64,
    /// Simulated time.
    pub(super) simulated_ms: u64,
    /// Injected faults.
    pub(super) faults: u64,
    /// Processes that crashed.
    pub(super) crashes: u64,
    /// Coordinators that were replaced.
    pub(super) replaced: u64,
    /// Terms that had a leader.
    pub(super) terms: u64,
    /// Entries of the log.
    pub(super) entries: u64,
    /// Manifests that were committed.
    pub(super) manifests: u64,
    /// Requests that were acknowledged.
    pub(super) requests: u64,
    /// Linearizable reads.
    pub(super) reads: u64,
    /// The longest time from the end of the faults until the cluster had fully recovered.
    pub(super) longest_recovery_ms: u64,
}

impl Figures {
    /// Adds the statistics of other runs.
    pub(super) fn add(&mut self, other: &Self) {
        self.runs += other.runs;
        self.simulated_ms += other.simulated_ms;
        self.faults += other.faults;
        self.crashes += other.crashes;
        self.replaced += other.replaced;
        self.terms += other.terms;
        self.entries += other.entries;
        self.manifests += other.manifests;
        self.requests += other.requests;
        self.reads += other.reads;
        self.longest_recovery_ms = self.longest_recovery_ms.max(other.longest_recovery_ms);
    }
}
