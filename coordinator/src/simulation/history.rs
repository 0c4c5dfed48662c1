//! The responses that clients received, and the violations that they detected.

use std::{collections::BTreeSet, sync::Arc};

use parking_lot::Mutex;
use tagma_core::{LogIndex, catalog::ProducerId};

use super::violation::Violation;

/// A request that was acknowledged.
#[derive(Debug, Clone, Copy)]
pub(super) struct Acknowledged {
    pub(super) producer: ProducerId,
    pub(super) sequence: u64,
    pub(super) index: LogIndex,
}

/// The results that all clients of a run have recorded; clones share them.
#[derive(Debug, Clone, Default)]
pub(super) struct History {
    told: Arc<Mutex<Told>>,
}

#[derive(Debug, Default)]
struct Told {
    acknowledged: Vec<Acknowledged>,
    newest: LogIndex,
    /// The producers that received an acknowledgement since the faults ended.
    lately: BTreeSet<ProducerId>,
    reads: u64,
    violation: Option<Violation>,
    late: Option<u64>,
    is_over: bool,
}

impl History {
    /// Records an acknowledged request.
    pub(super) fn acknowledge(&self, acknowledged: Acknowledged) {
        let mut told = self.told.lock();
        told.newest = told.newest.max(acknowledged.index);
        told.lately.insert(acknowledged.producer);
        told.acknowledged.push(acknowledged);
    }

    /// All write requests that were acknowledged.
    pub(super) fn acknowledged(&self) -> Vec<Acknowledged> {
        self.told.lock().acknowledged.clone()
    }

    /// The newest index at which anything was acknowledged.
    pub(super) fn newest(&self) -> LogIndex {
        self.told.lock().newest
    }

    /// Marks the end of the faults.
    pub(super) fn heal(&self) {
        self.told.lock().lately.clear();
    }

    /// How many writers have received an acknowledgement since the faults ended.
    pub(super) fn answered_lately(&self) -> usize {
        self.told.lock().lately.len()
    }

    /// Records a completed read, and the violation that it revealed, if any.
    pub(super) fn read(&self, violation: Option<Violation>) {
        let mut told = self.told.lock();
        told.reads += 1;
        told.violation = told.violation.take().or(violation);
    }

    /// The number of completed reads.
    pub(super) fn reads(&self) -> u64 {
        self.told.lock().reads
    }

    /// The first violation that a client detected.
    pub(super) fn violation(&self) -> Option<Violation> {
        self.told.lock().violation.clone()
    }

    /// Requests the start of a replacement coordinator with this node ID.
    pub(super) fn let_in(&self, coordinator: u64) {
        self.told.lock().late = Some(coordinator);
    }

    /// Takes the node ID of the replacement coordinator that should be started, if any.
    pub(super) fn take_late(&self) -> Option<u64> {
        self.told.lock().late.take()
    }

    /// Signals writers and workers to stop writing.
    pub(super) fn end(&self) {
        self.told.lock().is_over = true;
    }

    /// Whether writers and workers should stop writing.
    pub(super) fn is_over(&self) -> bool {
        self.told.lock().is_over
    }
}
