//! Limits on the queries that compute a load's figures and checks.

use std::time::Duration;

use crate::service::read::internal_sql::SMALL_ROWS_MAX;

/// The time limit for computing any one figure, and for all estimates together.
pub(super) const EFFECT_TIMEOUT: Duration = Duration::from_secs(8);

/// A query over more than [`SMALL_ROWS_MAX`] rows gets about a fifth of the time that loading
/// takes, but at least [`TIME_MIN`].
const MICROS_PER_LOADED_ROW: u64 = 2;
const TIME_MIN: Duration = Duration::from_millis(200);

/// A query that groups more than [`SMALL_ROWS_MAX`] rows runs only if it reads at most this many
/// stored rows per loaded row.
const GROUPED_PER_LOADED_ROW: u64 = 10;

/// The limits on the queries about one load.
#[derive(Debug, Clone, Copy)]
pub(in crate::service) struct QueryBudget {
    pub(in crate::service) loaded_rows: u64,
}

impl QueryBudget {
    /// The largest budget. It is for an estimate, which the user has requested and waits for.
    pub(super) const FULL: Self = Self {
        loaded_rows: u64::MAX,
    };

    pub(super) fn timeout(self, stored_rows: u64) -> Duration {
        if stored_rows <= SMALL_ROWS_MAX {
            return EFFECT_TIMEOUT;
        }
        let micros = self.loaded_rows.saturating_mul(MICROS_PER_LOADED_ROW);
        Duration::from_micros(micros).clamp(TIME_MIN, EFFECT_TIMEOUT)
    }

    pub(in crate::service) fn allows_grouping(self, stored_rows: u64) -> bool {
        let affordable = self.loaded_rows.saturating_mul(GROUPED_PER_LOADED_ROW);
        stored_rows <= affordable.max(SMALL_ROWS_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_load_into_a_large_table_pays_little_for_its_figures() {
        let nightly = QueryBudget {
            loaded_rows: 100_000,
        };
        assert_eq!(nightly.timeout(5_000_000), Duration::from_millis(200));
        assert!(!nightly.allows_grouping(5_000_000));

        let tiny = QueryBudget { loaded_rows: 3 };
        assert_eq!(tiny.timeout(50_000), EFFECT_TIMEOUT);
        assert!(tiny.allows_grouping(50_000));

        let first = QueryBudget {
            loaded_rows: 5_000_000,
        };
        for budget in [first, QueryBudget::FULL] {
            assert_eq!(budget.timeout(5_000_000), EFFECT_TIMEOUT);
            assert!(budget.allows_grouping(5_000_000));
        }
    }
}
