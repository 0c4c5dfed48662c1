//! Whose value is it? Whether a column of a result is the OneID of a person, as a table has it,
//! however many people were looked at.

use datafusion::common::JoinType;
use datafusion::logical_expr::{Distinct, Expr, Join, LogicalPlan};

use super::keys::common_keys;
use crate::arrow_types::ONEID;
use crate::owners::unaliased;

/// Whether column `number` of `plan` is the column `oneid` of a table, unchanged.
pub(super) fn is_person(plan: &LogicalPlan, number: usize) -> bool {
    match plan {
        LogicalPlan::TableScan(scan) => {
            let field = scan.projected_schema.fields().get(number);
            field.is_some_and(|field| field.name() == ONEID)
        }
        LogicalPlan::Projection(projection) => {
            is_column_of(&projection.input, projection.expr.get(number))
        }
        LogicalPlan::Aggregate(aggregate) => {
            let key = common_keys(aggregate)
                .into_iter()
                .find(|(own, _)| *own == number);
            is_column_of(&aggregate.input, key.map(|(_, key)| key))
        }
        LogicalPlan::Unnest(unnest) => {
            let source = unnest.dependency_indices.get(number);
            source.is_some_and(|source| is_person(&unnest.input, *source))
        }
        LogicalPlan::Filter(filter) => is_person(&filter.input, number),
        LogicalPlan::Sort(sort) => is_person(&sort.input, number),
        LogicalPlan::Limit(limit) => is_person(&limit.input, number),
        LogicalPlan::SubqueryAlias(alias) => is_person(&alias.input, number),
        // What a window adds comes after the columns of its input.
        LogicalPlan::Window(window) => is_person(&window.input, number),
        LogicalPlan::Distinct(Distinct::All(input)) => is_person(input, number),
        LogicalPlan::Distinct(Distinct::On(on)) => {
            is_column_of(&on.input, on.select_expr.get(number))
        }
        LogicalPlan::Union(union) => union.inputs.iter().all(|input| is_person(input, number)),
        LogicalPlan::Join(join) => is_person_of_join(join, number),
        _ => false,
    }
}

fn is_column_of(input: &LogicalPlan, expr: Option<&Expr>) -> bool {
    let Some(Expr::Column(column)) = expr.map(unaliased) else {
        return false;
    };
    let number = input.schema().maybe_index_of_column(column);
    number.is_some_and(|number| is_person(input, number))
}

fn is_person_of_join(join: &Join, number: usize) -> bool {
    let left = join.left.schema().fields().len();
    match join.join_type {
        JoinType::RightSemi | JoinType::RightAnti => is_person(&join.right, number),
        _ if number < left => is_person(&join.left, number),
        _ => is_person(&join.right, number - left),
    }
}
