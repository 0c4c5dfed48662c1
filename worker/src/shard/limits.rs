//! The thresholds for a shard's flushes, compactions and cleanup, and the sizes of its runs.
//!
//! Validates them and decides when a flush is due, but performs no maintenance.

use std::time::{Duration, Instant};

use tagma_core::limits::{
    FLUSH_BYTES, FLUSH_ROWS, FLUSH_SECONDS, OUTCOMES_TABLE, RUNS_PER_LEVEL_MAX, SECTION_ROWS,
};

use super::handle::Shard;
use super::partition::PARTITION_ROWS;

/// After this many log entries without data for a shard, it commits a manifest anyway, so that the
/// journal can be truncated. Far more than the number of shards, since each such commit is an
/// entry.
const IDLE_ENTRIES: u64 = 4_096;

const CLEAN_INTERVAL: Duration = Duration::from_secs(15 * 60);

/// The default read window, which is longer than any query.
const CLEAN_WINDOW: Duration = Duration::from_secs(60 * 60);

/// Maximum size of a run's object, which is written with one request to the object store.
pub const RUN_BYTES_MAX: usize = 256 * 1024 * 1024;

/// The number of delivery outcomes that triggers a flush. It is lower than for other rows, because
/// outcomes arrive at all shards together, while their send or campaign also uses memory.
const OUTCOME_ROWS: usize = FLUSH_ROWS / 2;

/// The row threshold of a flush during a bulk load: as many rows as a compaction would merge.
const BULK_ROWS: usize = (RUNS_PER_LEVEL_MAX + 1) * FLUSH_ROWS;
/// The byte threshold of a flush during a bulk load; well below that at which writes are paused.
const BULK_BYTES: usize = 3 * FLUSH_BYTES;
/// Time without an entry after which a bulk load counts as finished.
pub(super) const BULK_PAUSE: Duration = Duration::from_secs(2);

/// The compaction level of a flushed run of `rows` rows: 1 for the large runs of a bulk load, so
/// that they are not merged with small ones, and otherwise 0.
pub(super) fn flush_level(rows: usize) -> u8 {
    u8::from(rows >= 2 * FLUSH_ROWS)
}

/// The size and age of a shard's unflushed rows.
struct Unflushed {
    /// The unflushed rows of the table that has the most.
    rows: usize,
    bytes: usize,
    /// The time since the oldest unflushed entry was applied.
    age: Duration,
    /// The time since the newest entry was applied.
    pause: Duration,
}

/// The thresholds of shard maintenance.
#[derive(Debug, Clone)]
pub struct UpkeepLimits {
    /// A flush is due when one table has this many rows in memory, or later during a bulk load; at
    /// least 1.
    pub rows: usize,
    /// A flush is due when all tables together have this many bytes in memory, or later during a
    /// bulk load; at least 1.
    pub bytes: usize,
    /// A flush is due when the oldest entry in memory has this age; above 0.
    pub age: Duration,
    /// An event table that has a time column is flushed by month once it has this many rows in the
    /// shard. A table with table-wide keys needs a quarter as many.
    pub partition_rows: u64,
    /// The number of rows from which an event type gets its own section in a run.
    pub section_rows: usize,
    /// The number of runs that a compaction level may hold, at least 1. With one more, they are
    /// merged.
    pub runs_per_level: usize,
    /// Maximum size of a run, from 1 to [`RUN_BYTES_MAX`].
    pub run_bytes: usize,
    /// Memory for the unflushed rows of all shards of the worker, which get equal parts of it.
    pub unflushed_bytes: usize,
    /// How often the shard's objects are listed to find dead ones; above 0.
    pub clean_interval: Duration,
    /// How long a dead object is kept, so that readers of an older manifest can finish.
    pub clean_window: Duration,
}

impl Default for UpkeepLimits {
    fn default() -> Self {
        Self {
            rows: FLUSH_ROWS,
            bytes: FLUSH_BYTES,
            age: Duration::from_secs(FLUSH_SECONDS),
            partition_rows: PARTITION_ROWS,
            section_rows: SECTION_ROWS,
            runs_per_level: RUNS_PER_LEVEL_MAX,
            run_bytes: RUN_BYTES_MAX,
            unflushed_bytes: usize::MAX,
            clean_interval: CLEAN_INTERVAL,
            clean_window: CLEAN_WINDOW,
        }
    }
}

impl UpkeepLimits {
    /// A message for the first invalid limit, if any. With 0 rows, bytes or age, a shard would
    /// flush continuously, and with 0 runs per level it would compact forever.
    pub fn fault(&self) -> Option<&'static str> {
        let faults = [
            (
                self.rows == 0,
                "the flush row threshold must be greater than 0",
            ),
            (
                self.bytes == 0,
                "the flush byte threshold must be greater than 0",
            ),
            (self.age.is_zero(), "the flush age must be greater than 0"),
            (
                self.section_rows == 0,
                "rows per section must be greater than 0",
            ),
            (
                self.runs_per_level == 0,
                "runs per level must be greater than 0",
            ),
            (
                !(1..=RUN_BYTES_MAX).contains(&self.run_bytes),
                "the maximum run size must be greater than 0 and at most 256 MiB",
            ),
            (
                self.clean_interval.is_zero(),
                "the cleanup interval must be greater than 0",
            ),
        ];
        let mut faults = faults.into_iter();
        faults.find(|(wrong, _)| *wrong).map(|(_, what)| what)
    }

    /// Whether a flush of `shard` is due at `now`.
    pub fn reached(&self, shard: &Shard, now: Instant) -> bool {
        let state = shard.state();
        if state.unflushed == 0 {
            return state.applied.0 - state.flushed.0 >= IDLE_ENTRIES;
        }
        // Delivery outcomes are written in the background, so freeing their memory matters more
        // than saving a compaction.
        let tables = state.tables.iter();
        let mut outcomes = tables.filter(|(name, _)| name.as_str().starts_with(OUTCOMES_TABLE));
        if outcomes.any(|(_, table)| table.hot_rows() >= self.rows.min(OUTCOME_ROWS)) {
            return true;
        }
        let elapsed = |since: Instant| now.saturating_duration_since(since);
        let rows = state.tables.values().map(|table| table.hot_rows()).max();
        let unflushed = Unflushed {
            rows: rows.unwrap_or(0),
            bytes: state.hot_bytes(),
            age: shard.unflushed_since().map_or(Duration::ZERO, elapsed),
            pause: shard.last_applied().map_or(Duration::MAX, elapsed),
        };
        self.is_due(&unflushed, shard.unflushed_limit().flush_bytes())
    }

    /// Whether a flush is due. `memory_bytes` is the threshold that follows from the worker's
    /// memory.
    fn is_due(&self, unflushed: &Unflushed, memory_bytes: usize) -> bool {
        if unflushed.age >= self.age || unflushed.bytes >= memory_bytes {
            return true;
        }
        (unflushed.rows >= self.rows || unflushed.bytes >= self.bytes)
            && !self.awaits_bulk_run(unflushed, memory_bytes)
    }

    /// Whether maintenance may be deferred during a bulk load. It is not if the row or byte
    /// threshold was set below its default.
    pub(super) fn adapts_to_bulk_loads(&self) -> bool {
        self.rows >= FLUSH_ROWS && self.bytes >= FLUSH_BYTES
    }

    /// Whether rows arrive so fast that they reach the thresholds of a bulk load before the age
    /// limit. Writing one large run then saves the compaction of several small ones.
    fn awaits_bulk_run(&self, unflushed: &Unflushed, memory_bytes: usize) -> bool {
        let by_rows = unflushed.rows as f64 / BULK_ROWS as f64;
        let filled = by_rows.max(unflushed.bytes as f64 / BULK_BYTES.min(memory_bytes) as f64);
        self.adapts_to_bulk_loads()
            && unflushed.pause < BULK_PAUSE
            && filled < 1.0
            && unflushed.age.as_secs_f64() < filled * self.age.as_secs_f64()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fast_load_is_flushed_in_bulk_until_it_pauses_or_memory_is_short() {
        const MIB: usize = 1 << 20;
        let usual = UpkeepLimits::default();
        let unflushed = |rows, mib, age, pause| Unflushed {
            rows,
            bytes: mib * MIB,
            age: Duration::from_secs(age),
            pause: Duration::from_secs(pause),
        };
        // Rows, MiB, seconds since the first and the last entry, the memory threshold in MiB, and
        // whether a flush is due.
        let cases = [
            (FLUSH_ROWS - 1, 63, 29, 9, 999, false),
            (1, 0, 30, 0, 999, true),
            (FLUSH_ROWS, 20, 5, 1, 999, false),
            (FLUSH_ROWS, 20, 5, 2, 999, true),
            (FLUSH_ROWS, 20, 7, 0, 999, true),
            (FLUSH_ROWS, 20, 1, 0, 20, true),
            (5 * FLUSH_ROWS - 1, 100, 29, 0, 999, false),
            (5 * FLUSH_ROWS, 100, 5, 0, 999, true),
            (1_000, 191, 5, 0, 999, false),
            (1_000, 192, 5, 0, 999, true),
        ];
        for (number, (rows, mib, age, pause, memory, is_due)) in cases.into_iter().enumerate() {
            let found = usual.is_due(&unflushed(rows, mib, age, pause), memory * MIB);
            assert_eq!(found, is_due, "case {number}");
        }
        let low = UpkeepLimits { rows: 5, ..usual };
        assert!(low.is_due(&unflushed(5, 1, 0, 0), usize::MAX));
        assert_eq!([FLUSH_ROWS + 9_999, BULK_ROWS].map(flush_level), [0, 1]);
    }

    #[test]
    fn limits_that_never_rest_are_named() {
        let usual = UpkeepLimits::default();
        assert_eq!(usual.fault(), None);
        let wrong = UpkeepLimits {
            runs_per_level: 0,
            ..usual.clone()
        };
        assert_eq!(wrong.fault(), Some("runs per level must be greater than 0"));
        let wrong = UpkeepLimits {
            age: Duration::ZERO,
            ..usual
        };
        assert_eq!(wrong.fault(), Some("the flush age must be greater than 0"));
    }
}
