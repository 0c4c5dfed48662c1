//! Lowers the calls of window functions by person.

use datafusion::common::ScalarValue;
use datafusion::logical_expr::expr::{self, AggregateFunction, NullTreatment};
use datafusion::logical_expr::{
    Expr, ExprSchemable, WindowFrameBound, WindowFrameUnits, WindowFunctionDefinition,
};
use tagma_blocks::{self as blocks, Bound, WindowCall, WindowFunction};

use super::aggregates::{LoweredCall, lower_call, mean_of};
use super::exprs::Exprs;

/// Appends what `call` needs to `calls`, whose columns start at `first`. Returns its value.
pub(super) fn lower_window_call(
    exprs: &mut Exprs<'_>,
    call: &expr::WindowFunction,
    calls: &mut Vec<WindowCall>,
    first: usize,
) -> Option<blocks::Expr> {
    let params = &call.params;
    if params.null_treatment == Some(NullTreatment::IgnoreNulls) {
        return None;
    }
    let position = first + calls.len();
    let mut value = blocks::Expr::input(position);
    let WindowFunctionDefinition::AggregateUDF(function) = &call.fun else {
        calls.push(positional(exprs, call)?);
        return Some(value);
    };
    let arguments = params.args.clone();
    let filter = params.filter.clone();
    let function = function.clone();
    let as_aggregate = AggregateFunction::new_udf(
        function,
        arguments,
        params.distinct,
        filter,
        Vec::new(),
        None,
    );
    let aggregates = match lower_call(exprs, &as_aggregate)? {
        LoweredCall::Direct(only) => vec![*only],
        LoweredCall::Mean(both, result) => {
            value = mean_of(&both[0], position, result)?;
            both.to_vec()
        }
    };
    for aggregate in aggregates {
        // These would need the order of the window.
        let is_ordered = aggregate.fold.depends_on_order();
        let own = framed(call, WindowFunction::Aggregate(aggregate))?;
        if !own.is_supported() || (is_ordered && !params.order_by.is_empty()) {
            return None;
        }
        calls.push(own);
    }
    Some(value)
}

/// A call that is not of an aggregate.
fn positional(exprs: &mut Exprs<'_>, call: &expr::WindowFunction) -> Option<WindowCall> {
    let with_frame = |function, start, end| WindowCall {
        function,
        start,
        end,
    };
    let here = Bound::Rows(0);
    Some(match (call.fun.name(), call.params.args.as_slice()) {
        ("row_number", []) => with_frame(WindowFunction::Rows, Bound::Partition, here),
        ("rank", []) => with_frame(WindowFunction::Rank, Bound::Peers, here),
        ("dense_rank", []) => with_frame(WindowFunction::DenseRank, here, here),
        ("ntile", [tiles]) => {
            let tiles = u32::try_from(integer(literal(tiles)?)?).ok();
            let function = WindowFunction::Tile(tiles.filter(|tiles| *tiles > 0)?);
            with_frame(function, Bound::Partition, Bound::Partition)
        }
        ("percent_rank", []) => with_frame(WindowFunction::ShareBefore, Bound::Peers, here),
        ("cume_dist", []) => {
            with_frame(WindowFunction::ShareWithin, Bound::Partition, Bound::Peers)
        }
        ("first_value", [value]) => framed(call, WindowFunction::First(exprs.lower(value)?, None))?,
        ("last_value", [value]) => framed(call, WindowFunction::Last(exprs.lower(value)?))?,
        (name @ ("lag" | "lead"), [value, rest @ ..]) => {
            let distance = rest.first().map_or(Some(1), |own| integer(literal(own)?))?;
            let data_type = value
                .get_type(exprs.schema)
                .ok()
                .filter(|own| !own.is_null())?;
            let mut default = None;
            if let Some(own) = rest.get(1) {
                let own = literal(own)?.cast_to(&data_type).ok()?;
                default = Some(blocks::Expr::constant(&own.to_array().ok()?).ok()?);
            }
            let sign = if name == "lag" { -1 } else { 1 };
            let row = Bound::Rows(distance.checked_mul(sign)?);
            with_frame(
                WindowFunction::First(exprs.lower(value)?, default),
                row,
                row,
            )
        }
        _ => return None,
    })
}

/// `function` over the frame of `call`.
fn framed(call: &expr::WindowFunction, function: WindowFunction) -> Option<WindowCall> {
    let frame = &call.params.window_frame;
    let counts_rows = frame.units == WindowFrameUnits::Rows;
    let bound = |bound: &WindowFrameBound| match bound {
        _ if bound.is_unbounded() => Some(Bound::Partition),
        WindowFrameBound::CurrentRow if !counts_rows => Some(Bound::Peers),
        _ if !counts_rows => None,
        WindowFrameBound::CurrentRow => Some(Bound::Rows(0)),
        WindowFrameBound::Preceding(rows) => integer(rows).map(|rows| Bound::Rows(-rows)),
        WindowFrameBound::Following(rows) => integer(rows).map(Bound::Rows),
    };
    Some(WindowCall {
        function,
        start: bound(&frame.start_bound)?,
        end: bound(&frame.end_bound)?,
    })
}

fn literal(expr: &Expr) -> Option<&ScalarValue> {
    match expr {
        Expr::Alias(alias) => literal(&alias.expr),
        other => other.as_literal(),
    }
}

fn integer(value: &ScalarValue) -> Option<i64> {
    match value {
        ScalarValue::Int64(number) => *number,
        ScalarValue::UInt64(number) => i64::try_from((*number)?).ok(),
        _ => None,
    }
}
