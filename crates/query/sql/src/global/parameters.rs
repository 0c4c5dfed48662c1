//! Infers the types of a statement's parameters from the expressions in which they occur.

use std::collections::BTreeMap;
use std::time::Duration;

use arrow::datatypes::DataType;
use datafusion::common::tree_node::{TreeNode, TreeNodeRecursion};
use datafusion::logical_expr::expr::{Cast, Placeholder};
use datafusion::logical_expr::{Expr, LogicalPlan};
use datafusion::prelude::SessionContext;

use super::error::Error;
use crate::guard::{ParameterType, ParameterizedSql, ScalarType, read_with_placeholders};
use crate::planning::written_plan;
use crate::runtime::on_deep_stack;
use crate::session::{BrokenOff, Question, SqlRuntime, build_session, table_columns};

/// The types that were found, by the name of the placeholder.
type Found = BTreeMap<String, ParameterType>;

/// The type of each parameter of `question`: the `declared` one, the one that the SQL implies, or
/// text. Stack as for [`crate::run_tag`].
///
/// # Errors
/// Only those of the parameters themselves. Other errors appear when the values are bound.
#[tagma_macros::boxed]
pub async fn parameter_types(
    runtime: &SqlRuntime,
    question: &Question,
    declared: &[Option<ParameterType>],
) -> Result<Vec<ParameterType>, Error> {
    let statement = ParameterizedSql::new(&question.sql)?;
    statement.check_count(declared.len().max(statement.count()))?;
    let written = statement.written_types(declared);
    let mut found = Found::new();
    if written.contains(&None) {
        let question = Question {
            sql: statement.for_inference(&written)?,
            ..question.clone()
        };
        let stop = runtime.stop_after(Duration::MAX);
        let context = build_session(runtime, &question.of_nobody(), &stop);
        let context = context.map_err(Error::planning)?;
        let planning = on_deep_stack(async move { infer(&context, &question).await });
        found = stop.within(planning).await?.map_err(|_| BrokenOff)?;
    }
    let types = written.into_iter().enumerate().map(|(index, written)| {
        let inferred = found.get(&format!("${}", index + 1));
        written.unwrap_or_else(|| ParameterType {
            scalar: inferred.map_or(ScalarType::Text, |own| own.scalar),
            is_array: inferred.is_some_and(|own| own.is_array) || statement.is_array(index),
        })
    });
    Ok(types.collect())
}

async fn infer(context: &SessionContext, question: &Question) -> Found {
    let mut found = Found::new();
    // A function may reject an argument without a type. The second attempt makes those strings.
    for has_text_arguments in [false, true] {
        let tables = || table_columns(question);
        let Ok(query) = read_with_placeholders(&question.sql, &tables, has_text_arguments) else {
            continue;
        };
        let Ok(plan) = written_plan(context, query).await else {
            continue;
        };
        collect(&plan, &mut found);
        // Type coercion casts a placeholder to the type that a function, a list or LIMIT needs.
        let state = context.state();
        let coerced = state
            .analyzer()
            .execute_and_check(plan, state.config_options(), |_, _| {});
        if let Ok(coerced) = coerced {
            collect(&coerced, &mut found);
            break;
        }
    }
    found
}

fn collect(plan: &LogicalPlan, found: &mut Found) {
    let mut note = |expr: &Expr| {
        if let Some((placeholder, data_type)) = typed_placeholder(expr)
            && let Some(own) = ParameterType::of(data_type)
        {
            found.entry(placeholder.id.clone()).or_insert(own);
        }
        Ok(TreeNodeRecursion::Continue)
    };
    // The closures do not fail.
    let _ = plan.apply_with_subqueries(|node| node.apply_expressions(|expr| expr.apply(&mut note)));
}

fn typed_placeholder(expr: &Expr) -> Option<(&Placeholder, &DataType)> {
    match expr {
        Expr::Placeholder(own) => Some((own, own.field.as_ref()?.data_type())),
        Expr::Cast(Cast { expr, field }) => match &**expr {
            Expr::Placeholder(own) => Some((own, field.data_type())),
            _ => None,
        },
        _ => None,
    }
}
