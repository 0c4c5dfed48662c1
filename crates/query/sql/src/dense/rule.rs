//! The physical optimizer rule that chooses [`DenseAggregateExec`].

use std::sync::Arc;

use arrow::datatypes::{DataType, Schema};
use datafusion::common::Result;
use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::execution::memory_pool::{MemoryLimit, MemoryPool};
use datafusion::physical_expr::aggregate::AggregateFunctionExpr;
use datafusion::physical_expr::expressions::{CaseExpr, Column};
use datafusion::physical_optimizer::PhysicalOptimizerRule;
use datafusion::physical_plan::aggregates::{AggregateExec, AggregateMode};
use datafusion::physical_plan::coalesce_partitions::CoalescePartitionsExec;
use datafusion::physical_plan::coop::CooperativeExec;
use datafusion::physical_plan::filter::FilterExec;
use datafusion::physical_plan::joins::HashJoinExec;
use datafusion::physical_plan::projection::ProjectionExec;
use datafusion::physical_plan::union::UnionExec;
use datafusion::physical_plan::{
    ChildrenPropertiesMode, InputOrderMode, PlanProperties, ReplaceChildrenOptions,
};

use super::distinct::is_compared_as_bytes;
use super::exec::DenseAggregateExec;
use super::expressions::{Expression, column_index, has_lambda, node_count, substituted};
use super::flags::FlagAggregateExec;
use super::lookup::LookupExec;
use super::numbering::{KeyColumn, Numbering, distinct_keys};
use super::person_order::{Plan, is_oneid, merged_by_person, partial_phase, rowwise_input};
use super::program::{Call, Program};
use super::row_number::RowNumberExec;
use super::spread::is_spreadable;
use crate::tables::{ShardScanExec, WindowSize};

/// Aggregates that ignore NULL arguments and have a fixed number of values per person.
const FUNCTIONS: &str = "avg bit_and bit_or bit_xor bool_and bool_or count max min sum";

/// The prefix of the columns that DataFusion adds for common subexpressions.
const COMMON_PREFIX: &str = "__common_expr";

/// Limits on putting such columns back. A query can use the prefix itself, and each projection can
/// double the size of an expression.
const INLINED_PROJECTIONS_MAX: usize = 4;
const INLINED_NODES_MAX: usize = 200_000;

/// A window is sized to use at most one part in so many of the memory pool.
const POOL_PARTS: usize = 16;
const WINDOW_BYTES_MAX: usize = 64 << 20;
const WINDOW_PEOPLE_MIN: usize = 64;
const WINDOW_PEOPLE_MAX: usize = 32_768;

/// Numbers are looked up at random, so their table should stay in the processor's cache.
const NUMBERED_WINDOW_PEOPLE_MAX: usize = 8_192;

/// The estimated memory of a person's numbers and subgroups, for each key.
const KEY_BYTES_PER_PERSON: usize = 256;

/// The keys of a window may use this many times the memory for which windows are sized.
const KEY_BYTES_FACTOR_MAX: usize = 4;

/// The rows that an operator aggregates, and the properties of its result.
pub(super) struct PersonAggregates<'a> {
    pub(super) input: &'a Plan,
    /// The position of `oneid` in the input.
    pub(super) oneid: usize,
    pub(super) properties: &'a Arc<PlanProperties>,
}

/// Replaces an aggregation by `oneid` over filters, projections, lookups and unions of scans. An
/// aggregation without groups keeps its operator, but its scans are not merged either. On a shard,
/// an aggregation by booleans becomes a [`FlagAggregateExec`], and a row number by `oneid` a
/// [`RowNumberExec`].
///
/// It must be the last rule: no other rule knows what the order of such a scan means.
#[derive(Debug)]
pub(crate) struct DenseAggregation {
    window_bytes: usize,
}

impl DenseAggregation {
    /// The rule for queries that use `pool`.
    pub(crate) fn new(pool: &dyn MemoryPool) -> Self {
        let window_bytes = match pool.memory_limit() {
            MemoryLimit::Finite(bytes) => WINDOW_BYTES_MAX.min(bytes / POOL_PARTS),
            MemoryLimit::Infinite | MemoryLimit::Unknown => WINDOW_BYTES_MAX,
        };
        Self { window_bytes }
    }

    fn rewrite(&self, plan: &Plan) -> Result<Option<Plan>> {
        let Some(aggregate) = plan.downcast_ref::<AggregateExec>() else {
            return Ok(RowNumberExec::new(plan)?.map(|numbered| Arc::new(numbered) as Plan));
        };
        let functions = aggregate.aggr_expr();
        if aggregate.limit_options().is_some() {
            return Ok(None);
        }
        if aggregate.group_expr().is_true_no_grouping() {
            return without_merges(plan);
        }
        if *aggregate.mode() != AggregateMode::Single {
            let first = partial_phase(aggregate);
            return first.map_or(Ok(None), |first| self.by_person(plan, first));
        }
        if functions.iter().any(|function| function.is_distinct()) {
            return self.by_person(plan, aggregate);
        }
        if !functions.iter().all(|function| is_supported(function)) {
            return Ok(None);
        }
        // A plan that reads a shard's table is never serialized for other workers.
        if let Some(by_flags) = FlagAggregateExec::new(aggregate)
            && plan.exists(|node| Ok(node.is::<ShardScanExec>()))?
        {
            return Ok(Some(Arc::new(by_flags)));
        }
        self.by_person(plan, aggregate)
    }

    /// The replacement of the aggregation `plan`, whose first or only phase is `aggregate`.
    fn by_person(&self, plan: &Plan, aggregate: &AggregateExec) -> Result<Option<Plan>> {
        let functions = aggregate.aggr_expr();
        let schema = aggregate.input().schema();
        let mut all = functions.iter();
        if !all.all(|function| is_supported(function) || is_distinct_count(function, &schema)) {
            return Ok(None);
        }
        let groups = aggregate.group_expr();
        let ([(key, _)], false) = (groups.expr(), groups.has_grouping_set()) else {
            return Ok(None);
        };
        let calls = functions.iter().zip(aggregate.filter_expr());
        let calls = calls.filter_map(|(function, filter)| Call::new(function, filter.clone()));
        let mut calls: Vec<Call> = calls.collect();
        if calls.len() < functions.len() {
            return Ok(None);
        }
        let (mut key, mut input) = (Arc::clone(key), aggregate.input());
        for _ in 0..INLINED_PROJECTIONS_MAX {
            let projection = common_conditions(input).filter(|own| fits_inlined(&calls, own));
            let Some(projection) = projection.filter(|_| key.is::<Column>()) else {
                break;
            };
            key = substituted(&key, projection.expr())?;
            for call in &mut calls {
                call.substitute(projection.expr())?;
            }
            input = projection.input();
        }
        let Some(key) = column_index(&key).filter(|key| is_oneid(input, *key)) else {
            return Ok(None);
        };
        let aggregates = PersonAggregates {
            input,
            oneid: key,
            properties: plan.properties(),
        };
        let keys = distinct_keys(&calls, &[], &input.schema());
        let Some(keys) = keys.filter(|_| !calls.iter().any(Call::needs_order)) else {
            let merged = self.operator(&aggregates, calls, Vec::new(), true)?;
            return Ok(Some(Arc::new(merged)));
        };
        let mut fallback: Option<Plan> = None;
        if !keys.is_empty() || input.exists(|node| Ok(node.is::<HashJoinExec>()))? {
            let merged = self.operator(&aggregates, calls.clone(), Vec::new(), true)?;
            fallback = Some(Arc::new(merged));
        }
        let mut operator = self.operator(&aggregates, calls, keys, false)?;
        operator.fallback = fallback;
        Ok(Some(Arc::new(operator)))
    }

    /// The operator for `calls`. Unless its input `is_merged`, [`is_oneid`] must hold for it, and
    /// `keys` must include those of all distinct counts.
    pub(super) fn operator(
        &self,
        aggregates: &PersonAggregates<'_>,
        mut calls: Vec<Call>,
        keys: Vec<KeyColumn>,
        is_merged: bool,
    ) -> Result<DenseAggregateExec> {
        let mut schema = aggregates.input.schema();
        let key_bytes = keys.len() * KEY_BYTES_PER_PERSON;
        let mut numbering = None;
        if !keys.is_empty() {
            let bytes_max = self.window_bytes * KEY_BYTES_FACTOR_MAX;
            let own = Numbering::new(keys, &mut calls, &schema, bytes_max)?;
            schema = Arc::clone(&own.schema);
            numbering = Some(Arc::new(own));
        }
        let program = Program::new(aggregates.oneid, calls, &schema)?;
        let mut people = self.window_bytes / (program.bytes_per_person() + key_bytes);
        if numbering.is_some() {
            people = people.min(NUMBERED_WINDOW_PEOPLE_MAX);
        }
        let size = WindowSize(people.clamp(WINDOW_PEOPLE_MIN, WINDOW_PEOPLE_MAX) as u32);
        let input = if is_merged {
            merged_by_person(aggregates.input, aggregates.oneid)
        } else {
            ordered_by_window(aggregates.input, size)?
        };
        Ok(DenseAggregateExec {
            input,
            program: Arc::new(program),
            numbering,
            size,
            fallback: None,
            properties: Arc::clone(aggregates.properties),
        })
    }
}

impl PhysicalOptimizerRule for DenseAggregation {
    fn optimize(&self, plan: Plan, _config: &ConfigOptions) -> Result<Plan> {
        let optimized = plan.transform_up(|node| {
            Ok(match self.rewrite(&node)? {
                Some(dense) => Transformed::yes(dense),
                None => Transformed::no(node),
            })
        });
        optimized.map(|optimized| optimized.data)
    }

    fn name(&self) -> &str {
        "dense_aggregation"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

/// Whether `function` is one of [`FUNCTIONS`], without `ORDER BY`.
fn is_listed(function: &AggregateFunctionExpr) -> bool {
    let name = function.fun().name();
    FUNCTIONS.split(' ').any(|listed| listed == name) && function.order_bys().is_empty()
}

pub(super) fn is_supported(function: &AggregateFunctionExpr) -> bool {
    is_listed(function)
        && !function.is_distinct()
        && is_spreadable(function.field().data_type())
        && function.groups_accumulator_supported()
}

pub(super) fn is_distinct_count(function: &AggregateFunctionExpr, input: &Schema) -> bool {
    let arguments = function.expressions();
    let [argument] = arguments.as_slice() else {
        return false;
    };
    function.fun().name() == "count"
        && function.is_distinct()
        && function.order_bys().is_empty()
        && argument
            .data_type(input)
            .is_ok_and(|found| is_compared_as_bytes(&found))
}

/// `plan`, if it only adds common subexpressions of which one is a condition. Those are put back
/// into the filters, where conditions on the same columns cost one lookup together.
fn common_conditions(plan: &Plan) -> Option<&ProjectionExec> {
    let projection = plan.downcast_ref::<ProjectionExec>()?;
    let schema = plan.schema();
    let mut has_condition = false;
    for (column, field) in projection.expr().iter().zip(schema.fields()) {
        let expression: &Expression = &column.expr;
        let is_common = column.alias.starts_with(COMMON_PREFIX);
        if !(is_common || expression.is::<Column>()) || has_lambda(expression) {
            return None;
        }
        let is_condition = *field.data_type() == DataType::Boolean || expression.is::<CaseExpr>();
        has_condition |= is_common && is_condition;
    }
    has_condition.then_some(projection)
}

/// Whether `calls` stay within [`INLINED_NODES_MAX`] if `projection` is put into them.
fn fits_inlined(calls: &[Call], projection: &ProjectionExec) -> bool {
    let columns = projection.expr().iter();
    let sizes: Vec<usize> = columns
        .map(|column| node_count(&column.expr, &[]))
        .collect();
    let expressions = calls.iter().flat_map(Call::expressions);
    let nodes = expressions.map(|expression| node_count(expression, &sizes));
    nodes.sum::<usize>() <= INLINED_NODES_MAX
}

/// A plan with the same rows as `plan` in any order, whose scans are not merged by person. `None`
/// if each of its scans is below an operator that needs their order.
pub(crate) fn without_merges(plan: &Plan) -> Result<Option<Plan>> {
    let size = WindowSize(WINDOW_PEOPLE_MAX as u32);
    if let Some(unmerged) = with_scan(plan, &|scan| scan.in_any_order(size))? {
        return Ok(Some(unmerged));
    }
    if !ignores_order(plan) {
        return Ok(None);
    }
    let mut inputs: Vec<Plan> = plan.children().into_iter().cloned().collect();
    let mut is_changed = false;
    for input in &mut inputs {
        if let Some(unmerged) = without_merges(input)? {
            *input = unmerged;
            is_changed = true;
        }
    }
    is_changed.then(|| with_inputs(plan, inputs)).transpose()
}

/// Whether the order of its inputs affects only the order of the rows of `plan`.
fn ignores_order(plan: &Plan) -> bool {
    if let Some(aggregate) = plan.downcast_ref::<AggregateExec>() {
        let schema = plan.schema();
        let mut types = schema.fields().iter().map(|field| field.data_type());
        let mut functions = aggregate.aggr_expr().iter();
        // An aggregation that uses the order of its input does not hold all its groups.
        return *aggregate.input_order_mode() == InputOrderMode::Linear
            && aggregate.limit_options().is_none()
            && functions.all(|function| is_listed(function))
            && !types.any(DataType::is_floating);
    }
    let combines_inputs =
        plan.is::<HashJoinExec>() || plan.is::<UnionExec>() || plan.is::<CoalescePartitionsExec>();
    rowwise_input(plan).is_some() || (combines_inputs && plan.fetch().is_none())
}

/// `plan`, of which [`is_oneid`] holds, with each partition ordered only by windows of `size`. A
/// scan stays merged below a join that is not a lookup.
fn ordered_by_window(plan: &Plan, size: WindowSize) -> Result<Plan> {
    if let Some(unmerged) = with_scan(plan, &|scan| scan.in_windows(size))? {
        return Ok(unmerged);
    }
    if let Some(join) = plan.downcast_ref::<HashJoinExec>() {
        let lookup = LookupExec::new(join, ordered_by_window(join.right(), size)?);
        return Ok(lookup.map_or_else(|| Arc::clone(plan), |own| Arc::new(own) as Plan));
    }
    let inputs = plan.children().into_iter();
    let inputs = inputs.map(|input| ordered_by_window(input, size));
    with_inputs(plan, inputs.collect::<Result<_>>()?)
}

/// `plan` with a `changed` scan, if it is a table scan under rowwise operators.
fn with_scan(
    plan: &Plan,
    changed: &dyn Fn(&ShardScanExec) -> ShardScanExec,
) -> Result<Option<Plan>> {
    if let Some(scan) = plan.downcast_ref::<ShardScanExec>() {
        return Ok(Some(Arc::new(changed(scan))));
    }
    let Some(input) = rowwise_input(plan) else {
        return Ok(None);
    };
    if let Some(filter) = plan.downcast_ref::<FilterExec>()
        && let Some(scan) = ShardScanExec::below(filter)
        && let Some(scan) = scan.absorbing(filter)?
    {
        let scan = Arc::new(changed(&scan));
        return Ok(Some(Arc::new(CooperativeExec::new(scan))));
    }
    let input = with_scan(input, changed)?;
    input
        .map(|input| with_inputs(plan, vec![input]))
        .transpose()
}

fn with_inputs(plan: &Plan, inputs: Vec<Plan>) -> Result<Plan> {
    let options = ReplaceChildrenOptions::new(ChildrenPropertiesMode::Recompute);
    Arc::clone(plan).replace_children(inputs, options)
}
