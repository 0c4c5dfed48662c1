//! What DataFusion leaves unbounded in a plan that is about to run.
//!
//! - Many an operator takes all batches of its input without letting other work in, or gives many
//!   for one: it could not be stopped. Each lets go at every batch.
//! - A window function holds rows until it has seen what its frame needs, all of them where that is
//!   the end (`ntile`, `percent_rank`, `lead` by a million), and tells the memory pool nothing.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TreeNode, TreeNodeRecursion};
use datafusion::physical_expr::PhysicalSortExpr;
use datafusion::physical_plan::windows::{BoundedWindowAggExec, WindowAggExec};
use datafusion::physical_plan::{
    ChildrenPropertiesMode, ExecutionPlan, PlanProperties, ReplaceChildrenOptions,
};
use datafusion_distributed::NetworkBoundaryExt;

use super::functions::projecting_column_casts;
use super::reservation::{Held, Rows};
use super::stoppable::Stoppable;
use crate::limits::Stop;

/// The same plan, which ends at `stop` and tells what it holds. No optimizer runs after
/// this, so projections also get their cast kernels here.
pub(crate) fn bounded(plan: Arc<dyn ExecutionPlan>, stop: &Stop) -> Result<Arc<dyn ExecutionPlan>> {
    // Workers apply the limits to the stages that they run.
    let local = |node: Arc<dyn ExecutionPlan>| {
        let next = if node.is_network_boundary() {
            TreeNodeRecursion::Jump
        } else {
            TreeNodeRecursion::Continue
        };
        Ok(Transformed::new(node, false, next))
    };
    let bounded = plan.transform_down_up(local, |node| {
        let input = match node.name() {
            "WindowAggExec" => telling(node, Rows::to_the_end())?,
            "BoundedWindowAggExec" => telling(node, Rows::for_a_while())?,
            _ => projecting_column_casts(node)?,
        };
        let stop = stop.clone();
        let stoppable: Arc<dyn ExecutionPlan> = Arc::new(Stoppable { input, stop });
        Ok(Transformed::yes(stoppable))
    });
    bounded.map(|bounded| bounded.data)
}

/// A window that tells what it holds.
fn telling(window: Arc<dyn ExecutionPlan>, rows: Rows) -> Result<Arc<dyn ExecutionPlan>> {
    let options = ReplaceChildrenOptions::new(ChildrenPropertiesMode::Recompute);
    let mut inputs = Vec::new();
    for input in window.children() {
        let properties = with_partition_order(&window, input.properties())?;
        inputs.push(Held::from_here(Arc::clone(input), properties, &rows));
    }
    let window = window.replace_children(inputs, options)?;
    Ok(Held::to_here(window, &rows))
}

/// Rows that are sorted by a unique key, as after `GROUP BY oneid`, are sorted by any further keys
/// too. DataFusion omits the sort for that reason, but its windows need the order stated in full.
fn with_partition_order(
    window: &Arc<dyn ExecutionPlan>,
    input: &PlanProperties,
) -> Result<PlanProperties> {
    let whole = window
        .downcast_ref::<WindowAggExec>()
        .map(WindowAggExec::window_expr);
    let bounded = window.downcast_ref::<BoundedWindowAggExec>();
    let calls = whole.or(bounded.map(BoundedWindowAggExec::window_expr));
    let first = calls.and_then(|calls| calls.first());
    let keys = first.map(|call| call.partition_by()).unwrap_or_default();
    let mut known = input.equivalence_properties().clone();
    let (mut order, sorted) = known.find_longest_permutation(keys)?;
    let others = (0..keys.len()).filter(|place| !sorted.contains(place));
    order.extend(others.map(|place| PhysicalSortExpr::new_default(Arc::clone(&keys[place]))));
    if sorted.len() == keys.len() || !known.ordering_satisfy(order.clone())? {
        return Ok(input.clone());
    }
    known.add_ordering(order);
    Ok(input.clone().with_eq_properties(known))
}
