//! The functions that a plan may keep after its session has ended. Others may hold the session's
//! `Stop`, its memory pool or its clock.

use datafusion::logical_expr::{AggregateUDF, ScalarUDF};

use super::functions::is_arithmetic;

const SCALARS: &str = "abs after before btrim ceil character_length coalesce date_part date_trunc \
    days_between ends_with floor greatest has_all has_any instant least left lower ltrim midnight \
    nullif right round rtrim split_part starts_with strpos substr trunc try_instant upper";

const AGGREGATES: &str =
    "avg bit_and bit_or bit_xor bool_and bool_or count first_value last_value max min sum";

/// Whether `function` depends on nothing of its session but the time zone.
pub(crate) fn is_shareable_scalar(function: &ScalarUDF) -> bool {
    is_arithmetic(function) || SCALARS.split(' ').any(|name| name == function.name())
}

/// Whether `function` depends on nothing of its session.
pub(crate) fn is_shareable_aggregate(function: &AggregateUDF) -> bool {
    AGGREGATES.split(' ').any(|name| name == function.name())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use datafusion::execution::memory_pool::UnboundedMemoryPool;
    use tagma_core::AsOf;
    use tagma_core::time::Zone;

    use super::*;
    use crate::limits::Stop;
    use crate::session::allowance::Allowance;
    use crate::session::functions::{aggregates, scalars};

    #[test]
    fn shareable_functions_hold_no_stop() {
        let allowance = Allowance {
            stop: Stop::after(Duration::MAX),
            memory: Arc::new(UnboundedMemoryPool::default()),
        };
        let mut shown = Vec::new();
        for function in scalars(AsOf(0), Zone::UTC, &allowance).expect("functions") {
            shown.push((is_shareable_scalar(&function), format!("{function:?}")));
        }
        for function in aggregates(&allowance.stop) {
            shown.push((is_shareable_aggregate(&function), format!("{function:?}")));
        }
        shown.retain(|(_, text)| text.contains("Stop("));
        assert!(!shown.is_empty());
        for (is_shareable, text) in shown {
            assert!(!is_shareable, "{text}");
        }
    }
}
