//! Warnings about SQL that is valid but probably not what was meant.

use std::collections::BTreeSet;

use arrow::datatypes::DataType;
use datafusion::common::DFSchema;
use datafusion::common::tree_node::{TreeNode, TreeNodeRecursion};
use datafusion::logical_expr::expr::{Cast, TryCast};
use datafusion::logical_expr::{Expr, ExprSchemable, LogicalPlan};
use futures::FutureExt;
use tagma_core::AsOf;
use tagma_core::schema::{Name, TableSchema, TagKind};
use tagma_core::time::Zone;

use super::collation::case_warning;
use super::lists::input_schema;
use super::summary::summarize;
use crate::guard::{read_query, text_warnings};
use crate::planning::written_plan;
use crate::session::{Family, Question, family, in_sql_terms, planning_session};

/// The warnings about `sql` over these tables and tags; only those about its text if it cannot be
/// planned.
///
/// Call it on a thread with at least 16 MiB of stack.
pub fn sql_warnings(
    sql: &str,
    tables: Vec<TableSchema>,
    tags: Vec<(Name, TagKind)>,
) -> Vec<String> {
    let plan = offline_plan(sql, tables, tags);
    plan.map_or_else(|| text_warnings(sql), |plan| warnings(sql, &plan))
}

/// The tags that `sql` names, which are those without which it cannot be planned; none if it cannot
/// be planned at all. Needs the same stack as [`sql_warnings`].
pub fn sql_named_tags(sql: &str, tables: &[TableSchema], tags: &[(Name, TagKind)]) -> Vec<Name> {
    let summary = summarize(sql);
    let mut candidates = tags.to_vec();
    candidates.retain(|(name, _)| summary.names_tag(name));
    let fails_without = |omitted: Option<&Name>| {
        let rest = candidates.iter().filter(|(name, _)| Some(name) != omitted);
        offline_plan(sql, tables.to_vec(), rest.cloned().collect()).is_none()
    };
    if candidates.is_empty() || fails_without(None) {
        return Vec::new();
    }
    let names = candidates.iter().map(|(name, _)| name.clone());
    names.filter(|name| fails_without(Some(name))).collect()
}

fn offline_plan(
    sql: &str,
    tables: Vec<TableSchema>,
    tags: Vec<(Name, TagKind)>,
) -> Option<LogicalPlan> {
    let question = Question {
        tables,
        tags,
        ..Question::new(sql, Zone::UTC, AsOf(0))
    };
    let context = planning_session(&question.of_nobody()).ok()?;
    // All tables are in memory, so planning never waits.
    written_plan(&context, read_query(sql).ok()?)
        .now_or_never()?
        .ok()
}

/// The warnings about `sql` and its plan as it was written.
pub(crate) fn warnings(sql: &str, plan: &LogicalPlan) -> Vec<String> {
    let mut found = BTreeSet::from_iter(text_warnings(sql));
    found.extend(case_warning(sql, plan));
    // A plan that cannot be walked fails elsewhere, with its own error.
    let _ = plan.apply_with_subqueries(|node| {
        let schema = input_schema(node)?;
        node.apply_expressions(|expr| {
            expr.apply(|part| {
                found.extend(numeric_time(part, &schema));
                found.extend(time_as_number(part, &schema));
                Ok(TreeNodeRecursion::Continue)
            })
        })
    });
    found.into_iter().collect()
}

/// The warning if `expr` casts a number to a timestamp or a date.
fn numeric_time(expr: &Expr, schema: &DFSchema) -> Option<String> {
    let (Expr::Cast(Cast { expr, field }) | Expr::TryCast(TryCast { expr, field })) = expr else {
        return None;
    };
    let (target, meaning) = match field.data_type() {
        DataType::Timestamp(..) => (
            "TIMESTAMP",
            "microseconds since 1970: use to_timestamp(x) for seconds, to_timestamp_millis(x) for \
             milliseconds, or to_timestamp_micros(x)",
        ),
        DataType::Date32 => (
            "DATE",
            "days since 1970: use to_date(x, 'yyyyMMdd') for 20260301, to_date(to_timestamp(x)) \
             for seconds, or date_from_unix_date(x)",
        ),
        _ => return None,
    };
    let source = family(&expr.get_type(schema).ok()?);
    matches!(source, Family::Number | Family::Float).then(|| {
        let number = in_sql_terms(&expr.to_string());
        format!("CAST({number} AS {target}) reads the number as {meaning}")
    })
}

/// The warning if `expr` casts a timestamp to a number.
fn time_as_number(expr: &Expr, schema: &DFSchema) -> Option<String> {
    let (Expr::Cast(Cast { expr, field }) | Expr::TryCast(TryCast { expr, field })) = expr else {
        return None;
    };
    let is_number = matches!(family(field.data_type()), Family::Number | Family::Float);
    (is_number && family(&expr.get_type(schema).ok()?) == Family::Instant).then(|| {
        format!(
            "a cast of the timestamp {} to a number gives microseconds since 1970, but seconds in \
             Spark: write unix_timestamp(t) or unix_micros(t), or set the dialect to spark",
            in_sql_terms(&expr.to_string())
        )
    })
}
