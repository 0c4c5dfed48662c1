//! What a query may take: its time, and its share of the memory.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use datafusion::execution::memory_pool::MemoryPool;

use crate::limits::Stop;

/// For functions that could take more than anybody has; those of one query have the same.
#[derive(Debug, Clone)]
pub(super) struct Allowance {
    pub(super) stop: Stop,
    pub(super) memory: Arc<dyn MemoryPool>,
}

impl PartialEq for Allowance {
    fn eq(&self, other: &Self) -> bool {
        self.stop == other.stop
    }
}

impl Eq for Allowance {}

impl Hash for Allowance {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.stop.hash(state);
    }
}
