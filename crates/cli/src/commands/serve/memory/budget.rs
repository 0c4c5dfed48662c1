//! Chooses the memory budget and divides it into pools. `docs/reference/configuration.md` lists the
//! shares.

use std::path::Path;

use tagma_worker::shard::CompactionMemory;

use super::system::{cgroup_limit, physical_memory};
use crate::args::parse_size;

const MIB: u64 = 1 << 20;
const GIB: u64 = 1 << 30;

/// The smallest budget that leaves room for the program and one batch of rows.
const BUDGET_MIN: u64 = 256 * MIB;

/// Below this limit, the memory that the allocator retains would not fit beside the pools.
const SMALL_BUDGET: u64 = 4 * GIB;

/// Assumed where the system does not report its memory. Every cache reaches its default size.
const ASSUMED_MEMORY: u64 = 32 * GIB;

/// In `tagma up`, the pools of both roles except SQL are reduced to this percentage.
const SHARED_PERCENT: u64 = 60;

/// Size of a block in the block cache.
const BLOCK_BYTES: usize = 64 * 1024;

/// Parses `--memory`.
///
/// # Errors
/// Not a size, or below the minimum.
pub(in super::super) fn parse_memory(text: &str) -> Result<u64, String> {
    match parse_size(text)? {
        bytes if bytes < BUDGET_MIN => Err("the minimum is 256MiB".to_owned()),
        bytes => Ok(bytes),
    }
}

/// Where a budget comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Source {
    Setting,
    Cgroup,
    /// No limit is set. The machine may be shared, so caches do not grow beyond their defaults.
    Machine,
}

/// The memory that this process may use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) struct MemoryBudget {
    bytes: u64,
    source: Source,
}

impl MemoryBudget {
    /// Uses `--memory`, else the cgroup limit, else physical memory.
    pub(in super::super) fn detect(setting: Option<u64>) -> Self {
        if let Some(bytes) = setting {
            let source = Source::Setting;
            return Self { bytes, source };
        }
        let root = Path::new("/");
        Self::available(cgroup_limit(root), physical_memory(root))
    }

    /// Logs the budget, with a warning if the system has less memory.
    pub(in super::super) fn log(&self) {
        let (budget_mib, available_mib) = (self.bytes / MIB, Self::detect(None).bytes / MIB);
        tracing::info!(budget_mib, source = ?self.source, "memory budget");
        if budget_mib > available_mib {
            tracing::warn!(
                budget_mib,
                available_mib,
                "--memory is more than this process can use: it may be killed when memory runs out"
            );
        }
    }

    fn available(cgroup: Option<u64>, physical: Option<u64>) -> Self {
        let physical = physical.unwrap_or(ASSUMED_MEMORY);
        let (bytes, source) = match cgroup {
            Some(limit) if limit < physical => (limit, Source::Cgroup),
            _ => (physical, Source::Machine),
        };
        Self { bytes, source }
    }

    /// Whether there is a limit that is too small for the allocator's default options.
    pub(in super::super) fn is_small(&self) -> bool {
        self.source != Source::Machine && self.bytes < SMALL_BUDGET
    }

    /// The size of the budget.
    pub(in super::super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The pools of a process that has one role.
    pub(in super::super) fn pools(&self) -> Pools {
        self.divide(self.bytes)
    }

    /// The pools of a process that has both roles, which share one SQL pool.
    pub(in super::super) fn shared_pools(&self) -> Pools {
        self.divide(self.bytes / 100 * SHARED_PERCENT)
    }

    /// SQL gets a quarter of the budget, and the other pools get percentages of `base`.
    fn divide(&self, base: u64) -> Pools {
        let size = |bytes: u64| usize::try_from(bytes).unwrap_or(usize::MAX);
        let share = |percent: u64| base / 100 * percent;
        let cache = |bytes: u64, default: u64| match self.source {
            Source::Machine => size(bytes.min(default)),
            Source::Setting | Source::Cgroup => size(bytes),
        };
        Pools {
            budget: size(self.bytes),
            sql: cache(self.bytes / 4, 4 * GIB),
            tag_cache: cache(share(10), GIB),
            block_cache: cache(share(4), 512 * MIB),
            worker_lists: cache(share(5), 512 * MIB),
            unflushed: size(share(15)),
            compaction: size(share(11)),
            // This cache fills only while a worker lags behind the leader.
            journal_cache: size(share(10).min(256 * MIB)),
            coordinator_lists: cache(share(15), 512 * MIB),
        }
    }
}

/// Sizes of the memory pools, in bytes.
#[derive(Debug, Clone, Copy)]
pub(in super::super) struct Pools {
    /// The whole budget.
    pub(in super::super) budget: usize,
    /// For SQL, unless `--sql-memory` is set.
    pub(in super::super) sql: usize,
    /// Used twice: for published tags and for live tags.
    tag_cache: usize,
    block_cache: usize,
    worker_lists: usize,
    unflushed: usize,
    compaction: usize,
    journal_cache: usize,
    coordinator_lists: usize,
}

impl Pools {
    /// Sets a worker's pools, except SQL.
    pub(in super::super) fn set_worker(&self, settings: &mut tagma_worker::Settings) {
        settings.tag_cache_bytes = self.tag_cache;
        settings.cached_blocks = self.block_cache / BLOCK_BYTES;
        settings.list_cache_bytes = self.worker_lists;
        settings.compaction_memory_bytes = self.compaction;
        settings.upkeep.run_bytes = CompactionMemory::max_run_bytes(self.compaction);
        settings.upkeep.unflushed_bytes = self.unflushed;
    }

    /// Sets a coordinator's pools, except SQL.
    pub(in super::super) fn set_coordinator(&self, settings: &mut tagma_coordinator::Settings) {
        settings.journal_cache_bytes = self.journal_cache;
        settings.list_cache_bytes = self.coordinator_lists;
        settings.key_map_bytes = self.budget / 4;
        // A prepared write takes several times its encoded size.
        settings.write_bytes = self.budget / 20;
        settings.cursor_bytes = self.budget / 2;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn worker_settings(pools: &Pools) -> tagma_worker::Settings {
        let mut settings = tagma_worker::Settings::new("w", "", "spill".into());
        pools.set_worker(&mut settings);
        settings
    }

    #[test]
    fn a_cgroup_limit_counts_only_below_physical_memory() {
        let budget = |cgroup, physical| {
            let budget = MemoryBudget::available(cgroup, physical);
            (budget.bytes / GIB, budget.source)
        };
        assert_eq!(budget(Some(GIB), Some(8 * GIB)), (1, Source::Cgroup));
        assert_eq!(budget(Some(1 << 62), Some(8 * GIB)), (8, Source::Machine));
        assert_eq!(budget(None, Some(8 * GIB)), (8, Source::Machine));
        assert_eq!(budget(None, None), (32, Source::Machine));
    }

    #[test]
    fn full_pools_leave_a_fifth_of_any_budget_free() {
        for bytes in [BUDGET_MIN, GIB, 7 * GIB, 512 * GIB] {
            let budget = MemoryBudget::available(Some(bytes), Some(u64::MAX));
            let worker = |p: &Pools| {
                2 * p.tag_cache + p.block_cache + p.worker_lists + p.unflushed + p.compaction
            };
            let coordinator = |p: &Pools| p.journal_cache + p.coordinator_lists;
            let (own, shared) = (budget.pools(), budget.shared_pools());
            for total in [
                own.sql + worker(&own),
                own.sql + coordinator(&own),
                shared.sql + worker(&shared) + coordinator(&shared),
            ] {
                assert!(total as u64 * 5 <= bytes * 4, "{total} of {bytes}");
            }
            assert_eq!(worker_settings(&shared).upkeep.fault(), None);
        }
    }

    #[test]
    fn a_large_machine_without_a_limit_gets_the_default_sizes() {
        let pools = MemoryBudget::available(None, Some(24 * GIB)).shared_pools();
        let derived = worker_settings(&pools);
        let default = tagma_worker::Settings::new("w", "", "spill".into());
        assert_eq!(pools.sql, default.sql_memory_bytes);
        assert_eq!(derived.tag_cache_bytes, default.tag_cache_bytes);
        assert_eq!(derived.cached_blocks, default.cached_blocks);
        assert_eq!(derived.list_cache_bytes, default.list_cache_bytes);
        assert_eq!(derived.upkeep.run_bytes, default.upkeep.run_bytes);
        assert_eq!(pools.journal_cache, 256 << 20);
    }

    #[test]
    fn pools_grow_with_a_limit_but_runs_do_not() {
        let pools = MemoryBudget::available(Some(64 * GIB), Some(128 * GIB)).pools();
        assert_eq!(pools.sql, 16 << 30);
        assert_eq!(worker_settings(&pools).upkeep.run_bytes, 256 << 20);
    }
}
