//! Defers compaction, repartitioning and the splitting off of superseded rows during a bulk load.
//!
//! Owns how long they are deferred. Purges and the removal of rows are never deferred.

use std::time::Instant;

use super::handle::Shard;
use super::limits::{BULK_PAUSE, UpkeepLimits};
use super::superseded::WriteLoad;

/// After this many flushes, a load that never pauses is compacted anyway.
const DEFERRED_FLUSHES_MAX: u32 = 8;

/// Counts the flushes of a bulk load whose deferred maintenance is still to be done.
#[derive(Debug, Default)]
pub struct BulkLoad {
    flushes: u32,
}

impl BulkLoad {
    /// Records a flush. One that was triggered by the rows' age, not their size, ends the bulk
    /// load.
    pub fn record_flush(&mut self, load: WriteLoad, limits: &UpkeepLimits) {
        self.flushes = if load == WriteLoad::Heavy && limits.adapts_to_bulk_loads() {
            self.flushes.saturating_add(1)
        } else {
            0
        };
    }

    /// Records that no deferred work is left. Until then, a shard that has reached
    /// `DEFERRED_FLUSHES_MAX` defers nothing, so that every table gets its turn between flushes.
    pub fn record_catch_up(&mut self) {
        self.flushes = 0;
    }

    /// Whether compaction, repartitioning and splitting should be deferred at `now`.
    pub fn defers(&self, shard: &Shard, now: Instant) -> bool {
        let is_recent = |at: Instant| now.saturating_duration_since(at) < BULK_PAUSE;
        (1..DEFERRED_FLUSHES_MAX).contains(&self.flushes)
            && shard.last_applied().is_some_and(is_recent)
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::{LogIndex, ShardEpoch};

    use super::*;
    use crate::shard::{Section, ShardState};
    use crate::testing::shard_id;

    #[test]
    fn compaction_waits_for_a_pause_but_not_for_more_than_seven_flushes() {
        let shard = Shard::new(shard_id(1), ShardEpoch(1), ShardState::default());
        shard
            .apply(LogIndex(1), Section::default())
            .expect("applies");
        let now = shard.last_applied().expect("an entry");
        let limits = UpkeepLimits::default();
        let mut load = BulkLoad::default();
        assert!(!load.defers(&shard, now));
        for flush in 1..=10 {
            load.record_flush(WriteLoad::Heavy, &limits);
            assert_eq!(load.defers(&shard, now), flush < 8, "flush {flush}");
            assert!(!load.defers(&shard, now + BULK_PAUSE), "flush {flush}");
        }
        load.record_catch_up();
        load.record_flush(WriteLoad::Heavy, &limits);
        assert!(load.defers(&shard, now));
        load.record_flush(WriteLoad::Light, &limits);
        assert!(!load.defers(&shard, now), "a slow stream");
        load.record_flush(WriteLoad::Heavy, &UpkeepLimits { rows: 5, ..limits });
        assert!(!load.defers(&shard, now), "a low threshold is exact");
    }
}
