//! The part of Spark's translation that planning does: lateral aliases, which depend on the columns
//! of tables, and the marks of operators, which would hide them from the summary of a query.

use std::collections::BTreeMap;

use sqlparser::ast::{Expr, Query, Select, SelectItem, SetExpr};
use sqlparser::tokenizer::Token;
use tagma_core::sql_text::SqlDialect::Spark;

use super::error::Error;
use super::rewrite::{DEPTH_MAX, Rewriter};
use super::syntax::{arguments, binary, normalized, null, plain_name, take};
use super::unique_names::{ColumnProbe, Item, Namer, each_query};
use super::walk::{Node, Step, walk_expr, walk_query};
use super::{size, tables};
use crate::session::{Conversion, spark_operator};

/// The translation of a dialect leaves its name in place of the word SELECT.
pub(crate) fn is_spark(select: &Select) -> bool {
    matches!(&select.select_token.0.token, Token::Word(word) if word.value == Spark.name())
}

/// Whether `expr` is the argument of an aggregate that follows the order of its subquery.
pub(super) fn is_input_order(expr: &Expr) -> bool {
    matches!(expr, Expr::BinaryOp { op, .. } if Conversion::of(op) == Some(Conversion::InputOrder))
}

/// What [`mark_spark_operands`] has found.
#[derive(Default)]
pub(crate) struct SparkUse {
    pub(crate) has_select: bool,
    pub(crate) reads_input_order: bool,
}

/// Marks the expressions in which Spark converts text. A repeated mark has no effect.
pub(crate) fn mark_spark_operands(query: &mut Query) -> Result<SparkUse, Error> {
    let mut found = SparkUse::default();
    // For each open query, whether its last SELECT was Spark's. That also applies to its ORDER BY.
    let mut open = Vec::new();
    walk_query(query, &mut |step| {
        match step {
            Step::Enter(Node::Query(_)) => open.push(false),
            Step::Leave(Node::Query(_)) => _ = open.pop(),
            Step::Enter(Node::Select(select)) => {
                open.pop();
                open.push(is_spark(select));
                found.has_select |= is_spark(select);
            }
            Step::Leave(Node::Expr(expr)) if open.last() == Some(&true) => {
                found.reads_input_order |= is_input_order(expr);
                mark(expr);
            }
            _ => {}
        }
        Ok(())
    })?;
    Ok(found)
}

fn mark(expr: &mut Expr) {
    use Conversion::{SparkDouble, SparkOperands};
    use Expr::{Case, InList, InSubquery, IsDistinctFrom, IsNotDistinctFrom};
    let convert = |value: &mut Expr, conversion: Conversion| {
        *value = binary(take(value), conversion.operator(), null());
    };
    match expr {
        Expr::BinaryOp { op, .. } => *op = spark_operator(op).unwrap_or_else(|| op.clone()),
        Expr::Function(function) => match plain_name(&function.name).as_str() {
            "coalesce" | "nvl" | "ifnull" => convert(expr, SparkOperands),
            "sum" | "avg" => {
                let args = arguments(function).into_iter().flatten();
                args.for_each(|arg| convert(arg, SparkDouble));
            }
            _ => {}
        },
        Case { .. } | InList { .. } | InSubquery { .. } => convert(expr, SparkOperands),
        IsDistinctFrom(..) | IsNotDistinctFrom(..) => convert(expr, SparkOperands),
        _ => {}
    }
}

/// Replaces an alias in the later columns of its SELECT with its expression.
pub(crate) fn resolve_aliases(query: &mut Query, probe: &ColumnProbe<'_>) -> Result<(), Error> {
    let mut copier = Rewriter::default();
    each_query(query, probe, &mut |namer, query| {
        resolve(&mut query.body, namer, &mut copier)
    })?;
    tables::check(query)?;
    size::check(query)
}

fn resolve(body: &mut SetExpr, namer: &mut Namer<'_>, copier: &mut Rewriter) -> Result<(), Error> {
    let select = match body {
        SetExpr::Select(select) if is_spark(select) => select.as_mut(),
        SetExpr::SetOperation { left, right, .. } => {
            resolve(left, namer, copier)?;
            return resolve(right, namer, copier);
        }
        _ => return Ok(()),
    };
    // The tables are planned only once, and only if a name may be an alias.
    let mut columns = select.from.is_empty().then(|| Some(Vec::new()));
    let mut is_free = |name: &str| {
        let all = SelectItem::Wildcard(Default::default());
        let columns = columns.get_or_insert_with(|| namer.expand(&select.from, all));
        let is_other = |column: &Item| column.name != name;
        columns.as_ref().is_some_and(|all| all.iter().all(is_other))
    };
    let mut aliases: BTreeMap<String, Option<Expr>> = BTreeMap::new();
    for item in &mut select.projection {
        let SelectItem::ExprWithAlias { expr, alias } = item else {
            continue;
        };
        // For each open part, whether it is a subquery or a lambda, which have names of their own.
        let mut open = Vec::new();
        walk_expr(expr, &mut |step| {
            match step {
                Step::Enter(Node::Query(_)) => open.push(true),
                Step::Enter(Node::Expr(part)) => {
                    if let Expr::Identifier(name) = part
                        && let Some(Some(value)) = aliases.get(&normalized(name))
                        && open.len() < DEPTH_MAX
                        && !open.contains(&true)
                        && is_free(&normalized(name))
                    {
                        *part = copier.copy(value)?;
                    }
                    open.push(matches!(part, Expr::Lambda(_)));
                }
                Step::Leave(Node::Query(_) | Node::Expr(_)) => _ = open.pop(),
                _ => {}
            }
            Ok(())
        })?;
        // A repeated alias is ambiguous.
        let value = (!aliases.contains_key(&normalized(alias))).then(|| expr.clone());
        aliases.insert(normalized(alias), value);
    }
    Ok(())
}
