//! Whose value is it? Whether a column of a result is the OneID of a person, as a table has it,
//! however many people were looked at.

use datafusion::common::DFSchema;
use datafusion::common::JoinType::{RightAnti, RightSemi};
use datafusion::logical_expr::{Distinct, Expr, LogicalPlan};

use super::keys::common_keys;
use crate::arrow_types::ONEID;
use crate::owners::unaliased;

/// For each column of `plan`, whether it is the column `oneid` of a table, unchanged.
pub(super) fn person_columns(plan: &LogicalPlan) -> Vec<bool> {
    let inputs = Vec::from_iter(plan.inputs().into_iter().map(person_columns));
    let is = |expr: &Expr| is_person(expr, plan.inputs()[0].schema(), &inputs[0]);
    let fields = plan.schema().fields();
    let mut found = match plan {
        LogicalPlan::TableScan(_) => fields.iter().map(|field| field.name() == ONEID).collect(),
        LogicalPlan::Projection(projection) => projection.expr.iter().map(is).collect(),
        LogicalPlan::Distinct(Distinct::On(on)) => on.select_expr.iter().map(is).collect(),
        LogicalPlan::Aggregate(aggregate) => {
            let keys = common_keys(aggregate);
            let is_key = |number| keys.iter().any(|(own, key)| *own == number && is(key));
            (0..fields.len()).map(is_key).collect()
        }
        LogicalPlan::Unnest(unnest) => {
            let sources = unnest.dependency_indices.iter();
            sources.map(|source| inputs[0][*source]).collect()
        }
        LogicalPlan::Union(_) => {
            let is_in_all = |number: usize| inputs.iter().all(|input| input[number]);
            (0..fields.len()).map(is_in_all).collect()
        }
        LogicalPlan::Join(join) if [RightSemi, RightAnti].contains(&join.join_type) => {
            inputs[1].clone()
        }
        // What a window adds comes after the columns of its input.
        LogicalPlan::Window(_)
        | LogicalPlan::Filter(_)
        | LogicalPlan::Sort(_)
        | LogicalPlan::Limit(_)
        | LogicalPlan::SubqueryAlias(_)
        | LogicalPlan::Distinct(Distinct::All(_))
        | LogicalPlan::Join(_) => inputs.concat(),
        _ => Vec::new(),
    };
    found.resize(fields.len(), false);
    found
}

/// Whether `expr` is one of the `people` columns, or chooses among them, as after a FULL JOIN.
fn is_person(expr: &Expr, schema: &DFSchema, people: &[bool]) -> bool {
    let is = |choice: &Expr| is_person(choice, schema, people);
    match unaliased(expr) {
        Expr::Column(own) => schema.maybe_index_of_column(own).is_some_and(|n| people[n]),
        Expr::ScalarFunction(call) => {
            ["coalesce", "nvl"].contains(&call.name()) && call.args.iter().all(is)
        }
        Expr::Case(case) => {
            let mut results = case.when_then_expr.iter().map(|(_, result)| &**result);
            results.all(is) && case.else_expr.as_deref().is_none_or(is)
        }
        _ => false,
    }
}
