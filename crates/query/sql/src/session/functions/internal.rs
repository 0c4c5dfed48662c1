//! The functions that planning inserts for operators. SQL cannot call them, but a worker needs them
//! by name to decode a distributed plan.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::execution::{FunctionRegistry, SessionState};
use datafusion::logical_expr::planner::RawBinaryExpr;
use datafusion::logical_expr::{Expr, col};
use sqlparser::ast::BinaryOperator;
use tagma_core::time::Zone;

use super::{Op, arithmetic, as_postgres, instant_cast, joined, mean, midnight, shift};
use crate::limits::{Stop, stop_check};
use crate::session::allowance::Allowance;

/// Registers them in a state that plans no more SQL text.
pub(crate) fn register_operators(state: &mut SessionState, zone: Zone, stop: &Stop) -> Result<()> {
    let allowance = Allowance {
        stop: stop.clone(),
        memory: Arc::clone(&state.runtime_env().memory_pool),
    };
    let mut calls = vec![
        joined(&allowance, col("x"), col("y")),
        midnight(zone, col("x")),
        instant_cast(zone, col("x"), false),
        instant_cast(zone, col("x"), true),
        shift(zone, false, col("x"), col("y"))?,
        shift(zone, true, col("x"), col("y"))?,
        mean().call(Vec::new()),
        stop_check(stop).call(Vec::new()),
    ];
    for (own, op) in [
        (Op::Add, BinaryOperator::Plus),
        (Op::Subtract, BinaryOperator::Minus),
        (Op::Multiply, BinaryOperator::Multiply),
        (Op::Divide, BinaryOperator::Divide),
        (Op::Modulo, BinaryOperator::Modulo),
    ] {
        let (left, right) = (col("x"), col("y"));
        let call = arithmetic(own, RawBinaryExpr { op, left, right })?;
        calls.extend([false, true].map(|rejects_zero| as_postgres(call.clone(), rejects_zero)));
        calls.push(call);
    }
    for call in calls {
        if let Expr::ScalarFunction(call) = call {
            state.register_udf(call.func)?;
        }
    }
    Ok(())
}
