//! Builds the runtime, with what each module keeps in it.

use std::sync::Arc;

use datafusion::common::DataFusionError;
use object_store::ObjectStore;

use crate::blocks::BlockCache;
use crate::global::{GroupStore, PlanCache};
use crate::person_rows::PLAN_READERS;
use crate::run::BlockReader;
use crate::runtime::{SqlRuntime, SqlRuntimeOptions};
use crate::tag_run::RecentOutlines;

impl SqlRuntime {
    /// A runtime for batch work that reads runs from `store`.
    ///
    /// Queries plan on the calling tokio runtime's blocking threads: build that runtime with
    /// `thread_stack_size` of at least 16 MiB, since DataFusion's planner is recursive.
    ///
    /// # Errors
    /// Where the spill folder cannot be used.
    pub fn new(
        options: &SqlRuntimeOptions,
        store: Arc<dyn ObjectStore>,
    ) -> Result<Self, DataFusionError> {
        let reader = BlockReader::new(store, options.cached_blocks);
        let runtime = Self::bare(options, reader)?
            .with_extension(PLAN_READERS)
            .with_extension(PlanCache::default())
            .with_extension(RecentOutlines::default())
            .with_extension(GroupStore::new(options.memory_bytes));
        Ok(runtime.with_block_cache())
    }

    /// One with the same memory, disk and time, that reads runs from `store` through a cache of its
    /// own: what the queries of both hold counts together.
    pub fn beside(&self, store: Arc<dyn ObjectStore>, cached_blocks: usize) -> Self {
        let reader = BlockReader::new(store, cached_blocks);
        self.clone().with_reader(reader).with_block_cache()
    }

    /// Keeps blocks in the memory that queries do not use.
    fn with_block_cache(self) -> Self {
        let blocks = BlockCache::new(self.idle_memory());
        self.with_extension(blocks)
    }
}
