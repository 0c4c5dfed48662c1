//! Finds the plans whose rows come from table scans in the order of their OneIDs.

use std::sync::Arc;

use arrow::compute::SortOptions;
use arrow::datatypes::SchemaRef;
use datafusion::common::JoinType;
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_expr::{EquivalenceProperties, LexOrdering, PhysicalSortExpr};
use datafusion::physical_plan::aggregates::{AggregateExec, AggregateMode};
use datafusion::physical_plan::coalesce_partitions::CoalescePartitionsExec;
use datafusion::physical_plan::coop::CooperativeExec;
use datafusion::physical_plan::execution_plan::{Boundedness, EmissionType};
use datafusion::physical_plan::filter::FilterExec;
use datafusion::physical_plan::joins::HashJoinExec;
use datafusion::physical_plan::projection::ProjectionExec;
use datafusion::physical_plan::sorts::sort::SortExec;
use datafusion::physical_plan::sorts::sort_preserving_merge::SortPreservingMergeExec;
use datafusion::physical_plan::union::UnionExec;
use datafusion::physical_plan::{ExecutionPlan, Partitioning, PlanProperties};

use super::expressions::column_index;
use crate::arrow_types::ONEID;
use crate::tables::ShardScanExec;

pub(super) type Plan = Arc<dyn ExecutionPlan>;

pub(super) fn partition_count(plan: &Plan) -> usize {
    plan.properties().output_partitioning().partition_count()
}

/// The input of `plan`, if `plan` maps or filters each row by itself and keeps their order.
pub(super) fn rowwise_input(plan: &Plan) -> Option<&Plan> {
    let is_rowwise =
        plan.is::<FilterExec>() || plan.is::<ProjectionExec>() || plan.is::<CooperativeExec>();
    let input = plan.children().first().copied();
    input.filter(|_| is_rowwise && plan.fetch().is_none())
}

/// Whether column `column` of each partition of `plan` is the `oneid` of a table scan, in the
/// scan's order. It may pass rowwise operators, unions and the probe side of joins.
pub(super) fn is_oneid(plan: &Plan, column: usize) -> bool {
    if let Some(scan) = plan.downcast_ref::<ShardScanExec>() {
        return scan.oneid_column() == Some(column);
    }
    if plan.is::<UnionExec>() {
        let mut inputs = plan.children().into_iter();
        return inputs.all(|input| is_oneid(input, column));
    }
    if let Some(join) = plan.downcast_ref::<HashJoinExec>() {
        return probe_column(join, column).is_some_and(|column| is_oneid(join.right(), column));
    }
    let mut source = Some(column);
    if let Some(projection) = plan.downcast_ref::<ProjectionExec>() {
        source = column_index(&projection.expr()[column].expr);
    } else if let Some(filter) = plan.downcast_ref::<FilterExec>()
        && let Some(columns) = filter.projection()
    {
        source = Some(columns[column]);
    }
    let below = rowwise_input(plan).zip(source);
    below.is_some_and(|(input, column)| is_oneid(input, column))
}

/// The column of the probe side that is `column` of `join`, if the join keeps that side's order.
fn probe_column(join: &HashJoinExec, column: usize) -> Option<usize> {
    // Rows without a match stay in their place only if the probe side declares an order.
    let keeps_order = matches!(join.join_type(), JoinType::Inner | JoinType::Right)
        && join.right().properties().output_ordering().is_some()
        && partition_count(join.right()) == 1;
    let joined = join.projection.as_ref().map_or(column, |kept| kept[column]);
    let probed = joined.checked_sub(join.left().schema().fields().len());
    probed.filter(|_| keeps_order)
}

/// `plan`, of which [`is_oneid`] holds for `column`, as one partition in the same order.
pub(super) fn merged_by_person(plan: &Plan, column: usize) -> Plan {
    if partition_count(plan) == 1 {
        return Arc::clone(plan);
    }
    let order = person_order(column);
    Arc::new(SortPreservingMergeExec::new(order, Arc::clone(plan)))
}

/// Any `plan` as one partition, sorted by the OneIDs in `column`.
pub(super) fn sorted_by_person(plan: Plan, column: usize) -> Plan {
    let rows = Arc::new(CoalescePartitionsExec::new(plan));
    Arc::new(SortExec::new(person_order(column), rows))
}

fn person_order(column: usize) -> LexOrdering {
    LexOrdering::from([PhysicalSortExpr {
        expr: Arc::new(Column::new(ONEID, column)),
        options: SortOptions::new(false, false),
    }])
}

/// The properties of one partition that promises no order.
pub(super) fn unordered(schema: SchemaRef) -> Arc<PlanProperties> {
    Arc::new(PlanProperties::new(
        EquivalenceProperties::new(schema),
        Partitioning::UnknownPartitioning(1),
        EmissionType::Incremental,
        Boundedness::Bounded,
    ))
}

/// The first phase of an aggregation over a union, if `last` is its final phase and promises no
/// other order than that of its first key, ascending.
pub(super) fn partial_phase(last: &AggregateExec) -> Option<&AggregateExec> {
    let promised = last.properties().equivalence_properties().oeq_class();
    let is_ascending = promised.iter().all(|order| {
        let first = &order[0];
        column_index(&first.expr) == Some(0) && !first.options.descending
    });
    let mut node = last.input();
    while collects_rows(node) {
        node = node.children().first().copied()?;
    }
    let partial = node.downcast_ref::<AggregateExec>()?;
    let is_pair = *last.mode() == AggregateMode::Final && *partial.mode() == AggregateMode::Partial;
    (is_pair && is_ascending).then_some(partial)
}

/// Whether `plan` returns all rows of its input unchanged, in any order.
fn collects_rows(plan: &Plan) -> bool {
    let is_collector = plan.is::<CoalescePartitionsExec>()
        || plan.is::<SortPreservingMergeExec>()
        || plan.is::<SortExec>()
        || plan.is::<CooperativeExec>();
    is_collector && plan.fetch().is_none()
}
