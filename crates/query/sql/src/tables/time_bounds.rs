//! Finds `min` and `max` of a table's time without reading the sections between them.
//!
//! The scan returns its earliest and its latest sections first. An operator below the aggregate
//! records the times that pass all filters and joins. A section whose times are all between two of
//! those cannot change the result, and is skipped.

use std::collections::VecDeque;
use std::fmt;
use std::future::ready;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use arrow::array::{ArrayRef, AsArray};
use arrow::compute::{cast, max, min};
use arrow::datatypes::{DataType, Int64Type};
use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{JoinType, Result};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_optimizer::PhysicalOptimizerRule;
use datafusion::physical_plan::aggregates::{AggregateExec, AggregateMode};
use datafusion::physical_plan::coalesce_partitions::CoalescePartitionsExec;
use datafusion::physical_plan::coop::CooperativeExec;
use datafusion::physical_plan::filter::FilterExec;
use datafusion::physical_plan::joins::HashJoinExec;
use datafusion::physical_plan::projection::ProjectionExec;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::union::UnionExec;
use datafusion::physical_plan::{
    ChildrenPropertiesMode, DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties,
    ReplaceChildrenOptions,
};
use futures::stream::BoxStream;
use futures::{StreamExt, stream};

use super::exec::ShardScanExec;
use crate::run::Bounds;

type Plan = Arc<dyn ExecutionPlan>;

/// The rows of a section, or those in memory, with the bounds of their times if they are known.
pub(super) type TimedPart = (Option<Bounds>, SendableRecordBatchStream);

/// The earliest and the latest time that have reached an aggregate.
#[derive(Debug)]
pub(super) struct SeenTimes {
    min: AtomicI64,
    max: AtomicI64,
}

impl SeenTimes {
    fn new() -> Self {
        Self {
            min: AtomicI64::new(i64::MAX),
            max: AtomicI64::new(i64::MIN),
        }
    }

    fn clear(&self) {
        self.min.store(i64::MAX, Ordering::Relaxed);
        self.max.store(i64::MIN, Ordering::Relaxed);
    }

    fn add(&self, times: &ArrayRef) -> Result<()> {
        let times = cast(times, &DataType::Int64)?;
        let times = times.as_primitive::<Int64Type>();
        if let Some((first, last)) = min(times).zip(max(times)) {
            self.min.fetch_min(first, Ordering::Relaxed);
            self.max.fetch_max(last, Ordering::Relaxed);
        }
        Ok(())
    }

    fn covers(&self, times: Bounds) -> bool {
        self.min.load(Ordering::Relaxed) <= times.min
            && times.max <= self.max.load(Ordering::Relaxed)
    }

    /// Those of `parts` that may have an earlier or a later time when it is their turn.
    pub(super) fn uncovered(
        self: Arc<Self>,
        parts: Vec<TimedPart>,
    ) -> BoxStream<'static, SendableRecordBatchStream> {
        let (mut timed, mut ordered): (Vec<TimedPart>, Vec<TimedPart>) =
            parts.into_iter().partition(|part| part.0.is_some());
        timed.sort_by_key(|part| part.0.map(|times| times.min));
        let mut timed = VecDeque::from(timed);
        while let Some(earliest) = timed.pop_front() {
            ordered.push(earliest);
            ordered.extend(timed.pop_back());
        }
        let needed = stream::iter(ordered).filter_map(move |(times, rows): TimedPart| {
            let is_covered = times.is_some_and(|times| self.covers(times));
            ready((!is_covered).then_some(rows))
        });
        needed.boxed()
    }
}

/// Divides all times into three periods: until the first of `sections` ends, between, and from the
/// start of the last. `None` if no time is between.
pub(super) fn outer_and_inner_periods(sections: &[Bounds]) -> Option<[Bounds; 3]> {
    let first_end = sections.iter().map(|times| times.max).min()?;
    let last_start = sections.iter().map(|times| times.min).max()?;
    let inner = Bounds {
        min: first_end.checked_add(1)?,
        max: last_start.checked_sub(1)?,
    };
    let earliest = Bounds {
        min: i64::MIN,
        max: first_end,
    };
    let latest = Bounds {
        min: last_start,
        max: i64::MAX,
    };
    (inner.min <= inner.max).then_some([earliest, inner, latest])
}

/// The physical optimizer rule. It must follow all rules that rely on the order of a scan.
#[derive(Debug)]
pub(crate) struct TimeBoundsRule;

impl PhysicalOptimizerRule for TimeBoundsRule {
    fn optimize(&self, plan: Plan, _config: &ConfigOptions) -> Result<Plan> {
        let optimized = plan.transform_up(|node| {
            Ok(match rewrite(&node)? {
                Some(rewritten) => Transformed::yes(rewritten),
                None => Transformed::no(node),
            })
        });
        optimized.map(|optimized| optimized.data)
    }

    fn name(&self) -> &str {
        "time_bounds"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

fn rewrite(plan: &Plan) -> Result<Option<Plan>> {
    let Some(aggregate) = plan.downcast_ref::<AggregateExec>() else {
        return Ok(None);
    };
    let Some(column) = bounded_column(aggregate) else {
        return Ok(None);
    };
    let seen = Arc::new(SeenTimes::new());
    let Some(input) = with_skipping_scans(aggregate.input(), column, &seen)? else {
        return Ok(None);
    };
    let recorder: Plan = Arc::new(TimeBoundsExec {
        input,
        column,
        seen,
    });
    with_children(plan, vec![recorder]).map(Some)
}

/// The input column of an aggregate that computes only its minimum or maximum over all rows.
fn bounded_column(aggregate: &AggregateExec) -> Option<usize> {
    let reads_rows = matches!(
        aggregate.mode(),
        AggregateMode::Single | AggregateMode::Partial
    );
    let has_filter = aggregate.filter_expr().iter().any(Option::is_some);
    if !reads_rows || has_filter || !aggregate.group_expr().is_true_no_grouping() {
        return None;
    }
    let mut columns = aggregate.aggr_expr().iter().map(|function| {
        let is_bound = matches!(function.fun().name(), "min" | "max");
        match function.expressions().as_slice() {
            [argument] if is_bound && function.order_bys().is_empty() => column_index(argument),
            _ => None,
        }
    });
    let first = columns.next()??;
    columns.all(|other| other == Some(first)).then_some(first)
}

fn column_index(expression: &Arc<dyn PhysicalExpr>) -> Option<usize> {
    expression.downcast_ref::<Column>().map(Column::index)
}

/// `plan`, in which the scans whose time is its `column` skip what is `seen`; `None` without any.
fn with_skipping_scans(plan: &Plan, column: usize, seen: &Arc<SeenTimes>) -> Result<Option<Plan>> {
    if let Some(scan) = plan.downcast_ref::<ShardScanExec>() {
        let skipping = scan.beyond(column, seen);
        return Ok(skipping.map(|scan| Arc::new(scan) as Plan));
    }
    let mut children = Vec::from_iter(plan.children().into_iter().cloned());
    let mut is_changed = false;
    for (number, child) in children.iter_mut().enumerate() {
        if let Some(source) = source_column(plan, column, number)
            && let Some(changed) = with_skipping_scans(child, source, seen)?
        {
            *child = changed;
            is_changed = true;
        }
    }
    if !is_changed {
        return Ok(None);
    }
    with_children(plan, children).map(Some)
}

/// The column of input number `child` that `plan` returns as its `column`. `None` also if omitting
/// a row of that input could change which other values the column has, apart from NULL.
fn source_column(plan: &Plan, column: usize, child: usize) -> Option<usize> {
    if plan.fetch().is_some() {
        return None;
    }
    if let Some(projection) = plan.downcast_ref::<ProjectionExec>() {
        return column_index(&projection.expr()[column].expr);
    }
    if let Some(filter) = plan.downcast_ref::<FilterExec>() {
        let kept = filter.projection().as_ref();
        return Some(kept.map_or(column, |kept| kept[column]));
    }
    if let Some(join) = plan.downcast_ref::<HashJoinExec>() {
        let column = join.projection.as_ref().map_or(column, |kept| kept[column]);
        let left = join.left().schema().fields().len();
        return match join.join_type() {
            JoinType::Inner | JoinType::Left | JoinType::Right if child == 0 => {
                (column < left).then_some(column)
            }
            JoinType::Inner | JoinType::Left | JoinType::Right => column.checked_sub(left),
            _ => None,
        };
    }
    let passes_rows = plan.is::<CooperativeExec>()
        || plan.is::<CoalescePartitionsExec>()
        || plan.is::<UnionExec>();
    passes_rows.then_some(column)
}

fn with_children(plan: &Plan, children: Vec<Plan>) -> Result<Plan> {
    let options = ReplaceChildrenOptions::new(ChildrenPropertiesMode::Recompute);
    Arc::clone(plan).replace_children(children, options)
}

/// Returns the rows of its input, and records the times in one column.
#[derive(Debug)]
struct TimeBoundsExec {
    input: Plan,
    column: usize,
    seen: Arc<SeenTimes>,
}

impl DisplayAs for TimeBoundsExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TimeBoundsExec")
    }
}

impl ExecutionPlan for TimeBoundsExec {
    fn name(&self) -> &str {
        "TimeBoundsExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.input.properties()
    }

    fn children(&self) -> Vec<&Plan> {
        vec![&self.input]
    }

    crate::plan_methods::no_expressions!();

    fn with_new_children(self: Arc<Self>, mut children: Vec<Plan>) -> Result<Plan> {
        Ok(Arc::new(Self {
            input: children.pop().unwrap_or_else(|| Arc::clone(&self.input)),
            column: self.column,
            seen: Arc::clone(&self.seen),
        }))
    }

    fn execute(
        &self,
        partition: usize,
        context: Arc<TaskContext>,
    ) -> Result<SendableRecordBatchStream> {
        // The plan may have run before. Forgetting another partition's times only skips less.
        self.seen.clear();
        let seen = Arc::clone(&self.seen);
        let column = self.column;
        let rows = self.input.execute(partition, context)?;
        let recorded = rows.map(move |batch| -> Result<_> {
            let batch = batch?;
            seen.add(batch.column(column))?;
            Ok(batch)
        });
        Ok(Box::pin(RecordBatchStreamAdapter::new(
            self.schema(),
            recorded,
        )))
    }
}
