//! The grace period: how long expired rows and deleted tables can be restored (ADR 139).
//!
//! It is counted in *running time*, which the leader measures with its monotonic clock. That time
//! stops with the cluster, and a wrong wall clock does not change it.

use super::{
    records::{Expected, RecordChange},
    state::Catalog,
};
use crate::time::{MICROS_PER_DAY, MICROS_PER_SECOND};

/// The feature level from which there is a grace period. Workers must support it too.
pub const GRACE_PERIOD_LEVEL: u32 = 8;

/// The key of the record with the running time, in microseconds.
const RUNNING_TIME_KEY: &str = "retention/running-time";

/// The longest time between two updates of the running time.
const TICK_MAX_US: i64 = 5 * 60 * MICROS_PER_SECOND;

/// The grace period at one moment. All values are microseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GracePeriod {
    /// Its length. 0: data is removed immediately.
    pub length_us: i64,
    /// The running time: a clock that advances only while some data is in its grace period.
    pub running_us: i64,
}

impl GracePeriod {
    /// The time between two updates of the running time.
    pub fn tick_us(self) -> i64 {
        (self.length_us / 24).clamp(MICROS_PER_SECOND, TICK_MAX_US)
    }

    /// How much of the grace period is left for data that was hidden at the running time
    /// `since_us`. One tick is added, because `since_us` may lag by almost that much.
    pub fn left_us(self, since_us: i64) -> i64 {
        if self.length_us == 0 {
            return 0;
        }
        (since_us + self.length_us + self.tick_us() - self.running_us).max(0)
    }

    /// The record change that advances the running time by `elapsed_us`.
    pub fn advanced_by(self, elapsed_us: i64) -> RecordChange {
        let body = (self.running_us + elapsed_us).to_string();
        RecordChange::put(RUNNING_TIME_KEY, Expected::Any, body)
    }
}

impl Catalog {
    /// The current grace period. Below [`GRACE_PERIOD_LEVEL`], its length is 0.
    pub fn grace_period(&self) -> GracePeriod {
        let record = self.records.get(RUNNING_TIME_KEY);
        let running_us = record.and_then(|record| record.body.parse().ok());
        let length_us = if self.level < GRACE_PERIOD_LEVEL {
            0
        } else {
            self.retention().grace_us.unwrap_or(MICROS_PER_DAY)
        };
        GracePeriod {
            length_us,
            running_us: running_us.unwrap_or(0),
        }
    }
}
