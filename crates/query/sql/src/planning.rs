//! From a query's syntax tree to a plan.

mod nested_columns;

use std::collections::BTreeSet;

use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::SessionState;
use datafusion::execution::context::SQLOptions;
use datafusion::logical_expr::LogicalPlan;
use datafusion::prelude::SessionContext;
use datafusion::sql::parser::Statement as DfStatement;
use futures::FutureExt;
use sqlparser::ast::{Query, Statement};

use crate::guard::{
    self, check_bare_names, make_casts_visible, make_names_unique, mark_spark_operands,
    quoted_names, resolve_aliases, resolve_using, sorts_by_position,
};
use crate::session::{corrected, shadowed_outer_names, unnest_joins};

/// How DataFusion reports expressions that have equal names, or a sort key that it does not find
/// among the columns because of its name. It gives these errors only as text.
const NAME_CLASHES: [&str; 4] = [
    "require unique expression names",
    "Schema contains duplicate",
    "which would be ambiguous",
    "For SELECT DISTINCT, ORDER BY",
];

/// The plan of a query as it was written.
pub(crate) async fn written_plan(
    context: &SessionContext,
    query: Box<Query>,
) -> Result<LogicalPlan> {
    written_plan_in(&context.state(), query).await
}

/// [`written_plan`] for many queries, without copying the session's state for each.
pub(crate) async fn written_plan_in(
    state: &SessionState,
    mut query: Box<Query>,
) -> Result<LogicalPlan> {
    let invalid = |error: guard::Error| DataFusionError::Plan(error.to_string());
    let spark = mark_spark_operands(&mut query).map_err(invalid)?;
    let with_sorts = spark.reads_input_order.then(|| keeping_sorts(state));
    let state = with_sorts.as_deref().unwrap_or(state);
    if spark.has_select {
        nested_columns::rewrite(state, &mut query).map_err(invalid)?;
    }
    resolve_using(&mut query, false, &|probe| columns_of(state, probe)).map_err(invalid)?;
    if spark.has_select {
        // Each of the two can need the other to plan a subquery.
        resolve_aliases(&mut query, &|probe| columns_of(state, probe)).map_err(invalid)?;
        resolve_using(&mut query, false, &|probe| columns_of(state, probe)).map_err(invalid)?;
        mark_spark_operands(&mut query).map_err(invalid)?;
    }
    let mut plan = state.statement_to_plan(statement(query.clone())).await;
    // An operator cannot find the type of a column that USING has merged.
    if plan
        .as_ref()
        .is_err_and(|error| error.to_string().contains("Ambiguous reference"))
    {
        resolve_using(&mut query, true, &|probe| columns_of(state, probe)).map_err(invalid)?;
        plan = state.statement_to_plan(statement(query.clone())).await;
    }
    let names = match &plan {
        Err(_) => quoted_names(&mut query).map_err(invalid)?,
        Ok(_) => Vec::new(),
    };
    let may_need_alias = plan.is_err() && sorts_by_position(&mut query).map_err(invalid)?;
    if may_need_alias || has_name_clash(&plan) {
        make_names_unique(&mut query, &|probe| columns_of(state, probe)).map_err(invalid)?;
        plan = state.statement_to_plan(statement(query.clone())).await;
    }
    if has_name_clash(&plan) {
        make_casts_visible(&mut query).map_err(invalid)?;
        plan = state.statement_to_plan(statement(query.clone())).await;
    }
    let plan = plan.map_err(|error| with_quote_hint(error, &names))?;
    let shadowed = shadowed_outer_names(&plan)?;
    check_bare_names(&mut query, &shadowed, &|probe| columns_of(state, probe)).map_err(invalid)?;
    // A second line behind the guard.
    let read_only = SQLOptions::new()
        .with_allow_ddl(false)
        .with_allow_dml(false)
        .with_allow_statements(false);
    read_only.verify_plan(&plan)?;
    corrected(unnest_joins(plan)?, state)
}

/// `state`, in which planning does not drop the ORDER BY of a subquery.
fn keeping_sorts(state: &SessionState) -> Box<SessionState> {
    let mut state = Box::new(state.clone());
    let parser = &mut state.config_mut().options_mut().sql_parser;
    parser.enable_subquery_sort_elimination = false;
    state
}

fn statement(query: Box<Query>) -> DfStatement {
    DfStatement::Statement(Box::new(Statement::Query(query)))
}

fn has_name_clash(plan: &Result<LogicalPlan>) -> bool {
    let plan = match plan {
        Ok(plan) => plan,
        Err(error) => {
            let message = error.to_string();
            return NAME_CLASHES.iter().any(|words| message.contains(words));
        }
    };
    // `GROUP BY t, CAST(t AS DATE)` is planned, and fails only in the optimizer.
    let mut has_clash = false;
    let walked = plan.apply_with_subqueries(|node| {
        if let LogicalPlan::Aggregate(aggregate) = node {
            let keys = BTreeSet::from_iter(aggregate.group_expr.iter().map(ToString::to_string));
            let names = aggregate
                .group_expr
                .iter()
                .map(|key| key.schema_name().to_string());
            has_clash |= BTreeSet::from_iter(names).len() < keys.len();
        }
        Ok(TreeNodeRecursion::Continue)
    });
    walked.is_ok() && has_clash
}

/// The table and the name of each column of `query`.
fn columns_of(state: &SessionState, query: Box<Query>) -> Option<Vec<(Option<String>, String)>> {
    // All tables are in memory, so planning never waits.
    let plan = state
        .statement_to_plan(statement(query))
        .now_or_never()?
        .ok()?;
    let columns = plan.schema().columns().into_iter();
    let named = columns.map(|c| (c.relation.map(|table| table.table().to_owned()), c.name));
    Some(named.collect())
}

/// Adds advice if the error is that one of the double-quoted `names` is not a column.
fn with_quote_hint(error: DataFusionError, names: &[String]) -> DataFusionError {
    let message = error.strip_backtrace();
    let missing = message
        .split_once("No field named ")
        .map_or("", |(_, rest)| rest);
    let is_missing = |name: &&String| {
        missing.starts_with(&format!("{name}.")) || missing.starts_with(&format!("\"{name}\""))
    };
    match names.iter().find(is_missing) {
        Some(name) => DataFusionError::Plan(format!(
            "{message}\n\"{name}\" is the name of a column: for a string, write '{name}' or set \
             the dialect to spark or mysql"
        )),
        None => error,
    }
}
