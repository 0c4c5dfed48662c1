//! `SqlRuntime`: what all queries of a worker share.

use std::any::Any;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use datafusion::common::DataFusionError;
use datafusion::execution::memory_pool::MemoryLimit;
use datafusion::execution::runtime_env::{RuntimeEnv, RuntimeEnvBuilder};
use tagma_core::job::Workload;

use super::extension::Extension;
use super::stores::no_stores;
use crate::limits::{SqlMemory, Stop};
use crate::metrics;
use crate::run::BlockReader;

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
    extensions: Arc<[Arc<dyn Extension>]>,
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
    /// A runtime for batch work, which has no extensions yet.
    pub(crate) fn bare(
        options: &SqlRuntimeOptions,
        reader: BlockReader,
    ) -> Result<Self, DataFusionError> {
        remove_spill_files(&options.spill_dir)?;
        Ok(Self {
            resources: Arc::new(Resources::new(options)?),
            workload: Workload::Batch,
            reader,
            extensions: Arc::default(),
            time_limit: options.time_limit,
        })
    }

    /// The same runtime, which reads runs through `reader`.
    pub(crate) fn with_reader(self, reader: BlockReader) -> Self {
        Self { reader, ..self }
    }

    /// The same runtime, with `extension` in the place of any other of its type.
    pub(crate) fn with_extension<E: Extension>(self, extension: E) -> Self {
        let others = self.extensions.iter().cloned();
        let others = others.filter(|own| !(own.as_ref() as &dyn Any).is::<E>());
        let added: Arc<dyn Extension> = Arc::new(extension);
        let extensions = others.chain([added]).collect();
        Self { extensions, ..self }
    }

    /// The same runtime, with the memory and spill space of `workload`.
    pub(crate) fn for_workload(&self, workload: Workload) -> Self {
        Self {
            workload,
            ..self.clone()
        }
    }

    pub(crate) fn extension<E: Extension>(&self) -> Arc<E> {
        let mut all = self.extensions.iter().cloned();
        let found = all.find_map(|own| (own as Arc<dyn Any + Send + Sync>).downcast().ok());
        found.expect("`setup` adds every extension")
    }

    /// Returns the bytes that a cache may borrow at the moment of its call.
    pub(crate) fn idle_memory(&self) -> impl Fn() -> usize + Send + Sync + use<> {
        let memory = Arc::clone(&self.resources.memory);
        move || memory.idle()
    }

    /// Drops all cached plans and outlines, whose SQL may identify an erased person, all
    /// blocks, and the groups that wait for the second part of a tag.
    pub fn clear_caches(&self) {
        self.extensions.iter().for_each(|own| own.clear());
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
            let mut bytes = 0;
            for extension in self.extensions.iter() {
                extension.trim(Instant::now());
                bytes += extension.bytes();
            }
            metrics::column_cache_changed(std::mem::replace(&mut reported, bytes), bytes);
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
    pub(crate) fn env(&self) -> &Arc<RuntimeEnv> {
        match self.workload {
            Workload::Serving => &self.resources.serving,
            Workload::Batch => &self.resources.batch,
            Workload::AdHoc => &self.resources.ad_hoc,
        }
    }

    /// The same for one query, which is evicted through `stop` if it is ad hoc.
    pub(crate) fn query_env(&self, stop: &Stop) -> Arc<RuntimeEnv> {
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
