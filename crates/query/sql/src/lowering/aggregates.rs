//! Lowers aggregates. Those without a fold of their own keep DataFusion's accumulators.

use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray};
use arrow::compute::SortOptions;
use arrow::datatypes::DataType;
use datafusion::common::config::ConfigOptions;
use datafusion::logical_expr::expr::{AggregateFunction, NullTreatment};
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::{EmitTo, Expr, ExprSchemable, GroupsAccumulator, SortExpr};
use datafusion::physical_expr::aggregate::{AggregateFunctionExpr, LoweredAggregateBuilder};
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_expr::{GroupsAccumulatorAdapter, ScalarFunctionExpr};
use tagma_blocks::{self as blocks, Aggregate, Fold, Function, GroupFunction, Kernel};
use tagma_core::number::FLOAT_SCALE;

use super::exprs::{Exprs, General, Physical, factor, is_key_type, scale_of};
use crate::session::{exact_decimals, mean};

/// The digits of an exact sum.
const SUM_DIGITS: u8 = 38;

/// An aggregate as the operators compute it.
pub(super) enum LoweredCall {
    Direct(Box<Aggregate>),
    /// A sum and a count, whose quotient has this type.
    Mean(Box<[Aggregate; 2]>, DataType),
}

/// An aggregate of DataFusion.
#[derive(Debug)]
struct Accumulated(Arc<AggregateFunctionExpr>);

/// A float as the decimal that `sum` adds.
#[derive(Debug)]
struct ExactFloat;

/// Lowers `call`, whose distinct values are counted for each person.
pub(super) fn lower_call(exprs: &mut Exprs<'_>, call: &AggregateFunction) -> Option<LoweredCall> {
    let params = &call.params;
    let expr = Expr::AggregateFunction(call.clone());
    let mut aggregate = Aggregate {
        fold: Fold::Count,
        arguments: Vec::new(),
        required: Some(0),
        filter: None,
        is_distinct: params.distinct,
        is_of_person: false,
        data_type: expr.get_type(exprs.schema).ok()?,
    };
    if let Some(filter) = &params.filter {
        aggregate.filter = Some(exprs.lower(filter)?);
    }
    let mut types = Vec::with_capacity(params.args.len());
    for argument in &params.args {
        types.push(argument.get_type(exprs.schema).ok()?);
        aggregate.arguments.push(exprs.lower(argument)?);
    }
    let is_comparable = types.iter().all(is_key_type);
    let is_plain = is_comparable || !params.distinct;
    let ignores_nulls = params.null_treatment == Some(NullTreatment::IgnoreNulls);
    match (call.func.name(), types.as_slice()) {
        ("count", [_]) if is_plain => {}
        ("sum" | "avg", [argument]) if is_plain => return summed(aggregate, call, argument),
        ("min" | "bool_and", [_]) if is_comparable => aggregate.fold = Fold::Min,
        ("max" | "bool_or", [_]) if is_comparable => aggregate.fold = Fold::Max,
        (name @ ("first_value" | "last_value"), [_]) if !params.distinct => {
            let (keys, options) = order_keys(exprs, &params.order_by)?.into_iter().unzip();
            aggregate.arguments.extend::<Vec<_>>(keys);
            aggregate.required = ignores_nulls.then_some(0);
            aggregate.fold = if name == "first_value" {
                Fold::First(options)
            } else {
                Fold::Last(options)
            };
        }
        (name @ ("array_agg" | "collect_list"), [_])
            if is_comparable && (params.order_by.is_empty() || !params.distinct) =>
        {
            // Rows with equal keys are in the order of their values.
            let mut keys = order_keys(exprs, &params.order_by)?;
            keys.push((
                aggregate.arguments[0].clone(),
                SortOptions::new(false, false),
            ));
            let (keys, options) = keys.into_iter().unzip();
            aggregate.arguments.extend::<Vec<_>>(keys);
            let collects = name == "collect_list";
            aggregate.required = (collects || ignores_nulls).then_some(0);
            aggregate.fold = Fold::List(options, collects);
        }
        (name @ ("max_by" | "min_by"), [_, _]) if is_comparable => {
            // Of the rows with the best key, they take the least value.
            aggregate.arguments.push(aggregate.arguments[0].clone());
            aggregate.required = Some(1);
            let ascending = SortOptions::new(false, false);
            let by_key = SortOptions::new(name == "max_by", false);
            aggregate.fold = Fold::First(vec![by_key, ascending]);
        }
        _ => aggregate = accumulated(exprs, &expr, aggregate)?,
    }
    Some(LoweredCall::Direct(aggregate.into()))
}

/// The keys of an `ORDER BY`.
pub(super) fn order_keys(
    exprs: &mut Exprs<'_>,
    keys: &[SortExpr],
) -> Option<Vec<(blocks::Expr, SortOptions)>> {
    let lower = |key: &SortExpr| {
        let options = SortOptions::new(!key.asc, key.nulls_first);
        Some((exprs.key(&key.expr)?, options))
    };
    keys.iter().map(lower).collect()
}

fn summed(
    mut sum: Aggregate,
    call: &AggregateFunction,
    argument: &DataType,
) -> Option<LoweredCall> {
    let result = sum.data_type.clone();
    let mut scale = FLOAT_SCALE.into();
    if *argument != DataType::Float64 {
        scale = scale_of(argument)?;
    }
    sum.fold = Fold::Sum;
    sum.data_type = DataType::Decimal128(SUM_DIGITS, i8::try_from(scale).ok()?);
    if *argument == DataType::Float64 {
        let float = std::mem::take(&mut sum.arguments);
        let exact = blocks::Expr::call(Box::new(ExactFloat), None, float, sum.data_type.clone());
        sum.arguments.push(exact);
    }
    if call.func.name() == "sum" {
        return (sum.data_type == result).then(|| LoweredCall::Direct(sum.into()));
    }
    let count = Aggregate {
        fold: Fold::Count,
        data_type: DataType::Int64,
        ..sum.clone()
    };
    Some(LoweredCall::Mean([sum, count].into(), result))
}

/// The mean of the `sum` in the column at `position`, and of the count in the next one.
pub(super) fn mean_of(sum: &Aggregate, position: usize, result: DataType) -> Option<blocks::Expr> {
    let types = [sum.data_type.clone(), DataType::Int64];
    let column = |at: usize| -> Physical { Arc::new(Column::new("", at)) };
    let field = Arc::new(arrow::datatypes::Field::new("avg", result.clone(), true));
    let options = Arc::new(ConfigOptions::default());
    let columns = vec![column(0), column(1)];
    let call = ScalarFunctionExpr::new("avg", Arc::new(mean()), columns, field, options);
    let general = Box::new(General::new(Arc::new(call), &types));
    let kernel = factor(scale_of(&sum.data_type)?, scale_of(&result)?).map(Kernel::Divide);
    let arguments = [position, position + 1].map(blocks::Expr::input).to_vec();
    Some(blocks::Expr::call(general, kernel, arguments, result))
}

fn accumulated(exprs: &mut Exprs<'_>, expr: &Expr, aggregate: Aggregate) -> Option<Aggregate> {
    let schema = exprs.schema;
    let context = PhysicalPlanningContext::default();
    let props = exprs.state.execution_props();
    let builder = LoweredAggregateBuilder::new(expr, schema, schema.as_arrow(), props, &context);
    let function = builder.build().ok()?.aggregate;
    let keys = function.order_bys();
    if !keys.is_empty() && function.order_sensitivity().hard_requires() {
        return None;
    }
    let mut arguments = aggregate.arguments.clone();
    for key in keys {
        arguments.push(exprs.node(&key.expr)?);
    }
    Some(Aggregate {
        fold: Fold::Other(Arc::new(Accumulated(function))),
        arguments,
        required: None,
        is_distinct: false,
        ..aggregate
    })
}

impl GroupFunction for Accumulated {
    fn call(
        &self,
        arguments: &[ArrayRef],
        groups: &[usize],
        count: usize,
    ) -> blocks::Result<ArrayRef> {
        let function = Arc::clone(&self.0);
        let is_by_columns = function.groups_accumulator_supported();
        // Without a filter, such an accumulator assumes that every group has a row.
        let filter = is_by_columns.then(|| BooleanArray::from(vec![true; groups.len()]));
        let mut accumulator: Box<dyn GroupsAccumulator> = if is_by_columns {
            function.create_groups_accumulator()?
        } else {
            let create = move || function.create_accumulator();
            Box::new(GroupsAccumulatorAdapter::new(create))
        };
        accumulator.update_batch(arguments, groups, filter.as_ref(), count)?;
        Ok(accumulator.evaluate(EmitTo::All)?)
    }
}

impl Function for ExactFloat {
    fn call(&self, arguments: Vec<ArrayRef>, _rows: usize) -> blocks::Result<ArrayRef> {
        Ok(exact_decimals(&arguments[0])?)
    }
}
