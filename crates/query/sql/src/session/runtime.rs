//! `SqlRuntime`: what all queries of a worker share.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use datafusion::common::DataFusionError;
use datafusion::execution::memory_pool::MemoryLimit;
use datafusion::execution::runtime_env::{RuntimeEnv, RuntimeEnvBuilder};
use object_store::ObjectStore;
use tagma_core::job::Workload;

use super::memory::SqlMemory;
use super::stop::Stop;
use super::stores::no_stores;
use crate::blocks::BlockCache;
use crate::global::{GroupStore, PlanCache};
use crate::metrics;
use crate::run::{BlockReader, ColumnCache};

/// How often the workloads are rebalanced, and so how long an ad hoc query has to release memory.
const BALANCE_INTERVAL: Duration = Duration::from_millis(500);

/// Bounds of a runtime.
#[derive(Debug, Clone)]
pub struct SqlRuntimeOptions {
    /// Bytes that all queries together may hold.
    pub memory_bytes: usize,
    /// Folder for what does not fit; created if it is missing.
    pub spill_dir: PathBuf,
    /// Bytes that it may grow to.
    pub spill_bytes: u64,
    /// Verified blocks of 64 KiB that are kept.
    pub cached_blocks: usize,
    /// How long one query may run.
    pub time_limit: Duration,
}

/// Memory, spill folder, caches and the object store; cheap to clone.
#[derive(Debug, Clone)]
pub struct SqlRuntime {
    resources: Arc<Resources>,
    workload: Workload,
    reader: BlockReader,
    blocks: Arc<BlockCache>,
    plans: Arc<PlanCache>,
    groups: Arc<GroupStore>,
    time_limit: Duration,
}

/// The memory and spill space of each workload. Only ad hoc SQL has spill files of its own.
#[derive(Debug)]
struct Resources {
    memory: Arc<SqlMemory>,
    spill_bytes: u64,
    serving: Arc<RuntimeEnv>,
    batch: Arc<RuntimeEnv>,
    ad_hoc: Arc<RuntimeEnv>,
}

impl Resources {
    fn new(options: &SqlRuntimeOptions) -> Result<Self, DataFusionError> {
        let memory = SqlMemory::new(options.memory_bytes);
        let env = |workload| -> Result<Arc<RuntimeEnv>, DataFusionError> {
            RuntimeEnvBuilder::new()
                .with_memory_pool(memory.pool(workload, None))
                .with_object_store_registry(no_stores()?)
                .with_temp_file_path(&options.spill_dir)
                .build_arc()
        };
        let batch = env(Workload::Batch)?;
        let ad_hoc = env(Workload::AdHoc)?;
        let serving = Arc::new(RuntimeEnv {
            memory_pool: memory.pool(Workload::Serving, None),
            ..RuntimeEnv::clone(&batch)
        });
        let resources = Self {
            memory,
            spill_bytes: options.spill_bytes,
            serving,
            batch,
            ad_hoc,
        };
        resources.divide_spill_space();
        Ok(resources)
    }

    /// A cache of blocks in the memory that queries do not use, and a reader that keeps decoded
    /// columns in the rest of it.
    fn caches(
        &self,
        store: Arc<dyn ObjectStore>,
        cached_blocks: usize,
    ) -> (Arc<BlockCache>, BlockReader) {
        let memory = Arc::clone(&self.memory);
        let blocks = Arc::new(BlockCache::new(move || memory.idle()));
        let memory = Arc::clone(&self.memory);
        let first = Arc::clone(&blocks);
        let columns = ColumnCache::new(move || memory.idle().saturating_sub(first.bytes()));
        let reader = BlockReader::new(store, cached_blocks).with_column_cache(columns);
        (blocks, reader)
    }

    /// Each side may use what the other leaves, but ad hoc SQL at most half.
    fn divide_spill_space(&self) {
        for (own, other, most) in [
            (&self.batch, &self.ad_hoc, self.spill_bytes),
            (&self.ad_hoc, &self.batch, self.spill_bytes / 2),
        ] {
            let free = self
                .spill_bytes
                .saturating_sub(other.disk_manager.used_disk_space());
            let set = own.disk_manager.set_max_temp_directory_size(free.min(most));
            set.expect("spilling is enabled");
        }
    }
}

/// Deletes the spill files that a killed process has left, which may hold rows of erased people.
fn remove_spill_files(directory: &Path) -> std::io::Result<()> {
    if !directory.is_dir() {
        return Ok(());
    }
    for entry in std::fs::read_dir(directory)? {
        let entry = entry?;
        if entry
            .file_name()
            .to_string_lossy()
            .starts_with("datafusion-")
        {
            let removed = std::fs::read_dir(entry.path()).and_then(|mut files| {
                files.try_for_each(|file| std::fs::remove_file(file?.path()))
            });
            match removed {
                // An earlier runtime of this process deletes its own directory when it is dropped.
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
                removed => removed?,
            }
        }
    }
    Ok(())
}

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
        remove_spill_files(&options.spill_dir)?;
        let resources = Arc::new(Resources::new(options)?);
        let (blocks, reader) = resources.caches(store, options.cached_blocks);
        Ok(Self {
            reader,
            blocks,
            resources,
            workload: Workload::Batch,
            plans: Arc::default(),
            groups: Arc::new(GroupStore::new(options.memory_bytes)),
            time_limit: options.time_limit,
        })
    }

    /// One with the same memory, disk and time, that reads runs from `store` through a cache of its
    /// own: what the queries of both hold counts together.
    pub fn beside(&self, store: Arc<dyn ObjectStore>, cached_blocks: usize) -> Self {
        let (blocks, reader) = self.resources.caches(store, cached_blocks);
        Self {
            reader,
            blocks,
            ..self.clone()
        }
    }

    /// The same runtime, with the memory and spill space of `workload`.
    pub(crate) fn for_workload(&self, workload: Workload) -> Self {
        Self {
            workload,
            ..self.clone()
        }
    }

    pub(crate) fn blocks(&self) -> &Arc<BlockCache> {
        &self.blocks
    }

    pub(crate) fn plans(&self) -> &PlanCache {
        &self.plans
    }

    pub(crate) fn groups(&self) -> &Arc<GroupStore> {
        &self.groups
    }

    /// Drops all cached plans and their SQL, whose literals may identify an erased person, all
    /// blocks, and the groups that wait for the second part of a tag.
    pub fn clear_caches(&self) {
        self.blocks.clear();
        self.plans.clear();
        self.groups.clear();
    }

    pub(crate) fn workload(&self) -> Workload {
        self.workload
    }

    /// Takes memory and spill space back from ad hoc SQL as other work grows. Never returns.
    pub(super) async fn balance(self) {
        let memory = &self.resources.memory;
        let mut reported = 0;
        loop {
            let had_excess = memory.excess() > 0;
            tokio::time::sleep(BALANCE_INTERVAL).await;
            if had_excess {
                memory.reclaim();
            }
            memory.evict_unread();
            self.plans.trim(Instant::now());
            self.groups.trim(Instant::now());
            self.blocks.trim(Instant::now());
            if let Some(columns) = self.reader.column_cache() {
                columns.trim(Instant::now());
                let bytes = columns.bytes() + self.blocks.bytes();
                metrics::column_cache_changed(std::mem::replace(&mut reported, bytes), bytes);
            }
            self.resources.divide_spill_space();
        }
    }

    /// The end of a query that begins now and may run for `limit`, if that is less than every query
    /// may.
    pub fn stop_after(&self, limit: Duration) -> Stop {
        Stop::after(limit.min(self.time_limit))
    }

    /// How long one query may run.
    pub fn time_limit(&self) -> Duration {
        self.time_limit
    }

    /// Bytes that the queries of its workload may hold in memory.
    pub fn memory_bytes(&self) -> usize {
        match self.env().memory_pool.memory_limit() {
            MemoryLimit::Finite(bytes) => bytes,
            MemoryLimit::Infinite | MemoryLimit::Unknown => usize::MAX,
        }
    }

    /// Bytes that queries hold at the moment: in memory, and in the spill folder.
    pub fn held_bytes(&self) -> (usize, u64) {
        let all = &self.resources;
        let spilled = [&all.batch, &all.ad_hoc].map(|env| env.disk_manager.used_disk_space());
        (all.memory.used(), spilled.iter().sum())
    }

    /// Sets the metrics of what queries hold; to be called now and then.
    pub fn report_held(&self) {
        metrics::held(self.held_bytes());
    }

    /// The memory pool of its workload.
    pub(crate) fn memory_pool(&self) -> &Arc<dyn datafusion::execution::memory_pool::MemoryPool> {
        &self.env().memory_pool
    }

    /// The same runtime, which reads runs through `disk`.
    pub fn with_disk_cache(mut self, disk: Option<tagma_store::DiskCache>) -> Self {
        self.reader.set_disk_cache(disk);
        self
    }

    /// The verified reader of runs, for compaction.
    pub fn reader(&self) -> &BlockReader {
        &self.reader
    }

    /// The memory pool and the spill directory.
    pub(super) fn env(&self) -> &Arc<RuntimeEnv> {
        match self.workload {
            Workload::Serving => &self.resources.serving,
            Workload::Batch => &self.resources.batch,
            Workload::AdHoc => &self.resources.ad_hoc,
        }
    }

    /// The same for one query, which is evicted through `stop` if it is ad hoc.
    pub(super) fn query_env(&self, stop: &Stop) -> Arc<RuntimeEnv> {
        if self.workload != Workload::AdHoc {
            return Arc::clone(self.env());
        }
        let memory = &self.resources.memory;
        Arc::new(RuntimeEnv {
            memory_pool: memory.pool(self.workload, Some(stop.clone())),
            ..RuntimeEnv::clone(self.env())
        })
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn spill_files_are_removed_although_a_listed_directory_is_gone() {
        let spill = tempfile::tempdir().expect("a directory");
        let path = |name| spill.path().join(name);
        std::os::unix::fs::symlink(path("missing"), path("datafusion-a")).expect("a link");
        std::fs::create_dir(path("datafusion-b")).expect("a directory");
        std::fs::write(path("datafusion-b/rows"), "rows").expect("a file");

        remove_spill_files(spill.path()).expect("removes");

        assert!(!path("datafusion-b/rows").exists());
    }
}
