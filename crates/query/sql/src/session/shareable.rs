//! The functions of a plan that outlives its session. Some may stay as they are. Others hold the
//! session's `Stop` or its memory pool, and are built again for each session.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::execution::memory_pool::UnboundedMemoryPool;
use datafusion::logical_expr::{AggregateUDF, Expr, ScalarUDF, WindowFunctionDefinition};
use datafusion::prelude::SessionContext;
use tagma_core::time::Zone;

use super::allowance::Allowance;
use super::functions::{aggregates, is_arithmetic, scalar};
use crate::limits::Stop;

const SCALARS: &str = "abs after before btrim ceil character_length coalesce date_part date_trunc \
    days_between ends_with floor greatest has_all has_any instant least left lower ltrim midnight \
    nullif right round rtrim split_part starts_with strpos substr trunc try_instant upper";

const AGGREGATES: &str =
    "avg bit_and bit_or bit_xor bool_and bool_or count first_value last_value max min sum";

/// Whether `function` depends on nothing of its session but the time zone.
fn is_shareable_scalar(function: &ScalarUDF) -> bool {
    is_arithmetic(function) || SCALARS.split(' ').any(|name| name == function.name())
}

/// Whether `function` depends on nothing of its session.
fn is_shareable_aggregate(function: &AggregateUDF) -> bool {
    AGGREGATES.split(' ').any(|name| name == function.name())
}

/// Builds the functions of one session.
pub(crate) struct SessionFunctions {
    zone: Zone,
    allowance: Allowance,
}

impl SessionFunctions {
    /// Those of `context`, which runs in `zone` until `stop`.
    pub(crate) fn new(context: &SessionContext, zone: Zone, stop: &Stop) -> Self {
        let allowance = Allowance {
            stop: stop.clone(),
            memory: Arc::clone(&context.runtime_env().memory_pool),
        };
        Self { zone, allowance }
    }

    /// The same functions for no session. They are never called.
    pub(crate) fn detached(&self) -> Self {
        let allowance = Allowance {
            stop: Stop::reusable(),
            memory: Arc::new(UnboundedMemoryPool::default()),
        };
        Self { allowance, ..*self }
    }

    /// Whether [`Self::adopt`] keeps the meaning of the function that `part` calls, if any. That
    /// must be one of this session.
    pub(crate) fn can_share(&self, part: &Expr) -> bool {
        let is_known = |function: &Arc<AggregateUDF>| {
            is_shareable_aggregate(function) || self.aggregate(function).as_ref() == Some(function)
        };
        match part {
            Expr::ScalarFunction(call) => {
                is_shareable_scalar(&call.func)
                    || self.scalar(&call.func).as_ref() == Some(&call.func)
            }
            Expr::AggregateFunction(call) => is_known(&call.func),
            Expr::WindowFunction(call) => match &call.fun {
                WindowFunctionDefinition::AggregateUDF(function) => is_known(function),
                WindowFunctionDefinition::WindowUDF(_) => true,
            },
            _ => true,
        }
    }

    /// `expr` with the functions of this session.
    pub(crate) fn adopt(&self, expr: Expr) -> Result<Transformed<Expr>> {
        expr.transform_up(|mut part| {
            let mut is_changed = false;
            let aggregate = match &mut part {
                Expr::ScalarFunction(call) => {
                    if let Some(own) = self.scalar(&call.func) {
                        call.func = own;
                        is_changed = true;
                    }
                    None
                }
                Expr::AggregateFunction(call) => Some(&mut call.func),
                Expr::WindowFunction(call) => match &mut call.fun {
                    WindowFunctionDefinition::AggregateUDF(function) => Some(function),
                    WindowFunctionDefinition::WindowUDF(_) => None,
                },
                _ => None,
            };
            if let Some(function) = aggregate
                && let Some(own) = self.aggregate(function)
            {
                *function = own;
                is_changed = true;
            }
            Ok(Transformed::new_transformed(part, is_changed))
        })
    }

    /// This session's function with the name of `like`; `None` also if all sessions can share it.
    fn scalar(&self, like: &ScalarUDF) -> Option<Arc<ScalarUDF>> {
        if is_shareable_scalar(like) {
            return None;
        }
        scalar(like.name(), self.zone, &self.allowance)
    }

    /// The same for an aggregate.
    fn aggregate(&self, like: &AggregateUDF) -> Option<Arc<AggregateUDF>> {
        if is_shareable_aggregate(like) {
            return None;
        }
        let mut all = aggregates(&self.allowance.stop).into_iter();
        all.find(|own| own.name() == like.name())
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tagma_core::AsOf;

    use super::*;
    use crate::session::functions::scalars;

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
