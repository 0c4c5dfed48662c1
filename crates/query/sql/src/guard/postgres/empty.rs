//! Simplifies a query of the catalog before it is planned.
//!
//! Tagma has no indexes, constraints, defaults or functions, so most tables of the catalog have no
//! rows. Clients read those with the SQL that DataFusion lacks: correlated subqueries,
//! set-returning functions and records. A SELECT that requires a row of such a table becomes
//! `SELECT NULL AS a, … WHERE false`, and that SQL is never planned.

use std::collections::{BTreeMap, BTreeSet};

use sqlparser::ast::{
    Expr, FunctionArguments, GroupByExpr, JoinConstraint, JoinOperator, Query, Select, SelectItem,
    SetExpr, TableFactor, TableWithJoins, Value,
};

use super::names::{item_name, numbered};
use super::views::{derived, view_of};
use crate::guard::error::Error;
use crate::guard::syntax::{
    boolean, call, column_of, normalized, null, number, own_query, plain_name, string, take,
};
use crate::guard::walk::{Node, Step, walk_expr, walk_query};
use crate::session::SCHEMA;

const AGGREGATES: &str =
    "array_agg avg bool_and bool_or count every json_agg jsonb_agg max min string_agg sum";

/// Array columns of the catalog that are always NULL.
const NULL_ARRAYS: [&str; 4] = ["reloptions", "relacl", "attoptions", "attacl"];

/// The columns that a query qualifies with each name.
type Qualified = BTreeMap<String, BTreeSet<String>>;

/// Simplifies `query`, whose expressions all have names.
pub(super) fn simplify(query: &mut Query) -> Result<(), Error> {
    let mut qualified = Qualified::new();
    walk_query(query, &mut |step| {
        if let Step::Enter(Node::Expr(Expr::CompoundIdentifier(parts))) = step
            && let [.., table, column] = parts.as_slice()
        {
            let columns = qualified.entry(normalized(table)).or_default();
            columns.insert(normalized(column));
        }
        Ok(())
    })?;
    walk_query(query, &mut |step| match step {
        Step::Leave(Node::Table(table)) => replace_table(table, &qualified),
        Step::Leave(Node::Select(select)) => simplify_select(select),
        Step::Leave(Node::Expr(expr)) => simplify_subquery(expr),
        Step::Leave(Node::Query(query)) if has_no_rows(&query.body) => {
            query.order_by = None;
            Ok(())
        }
        _ => Ok(()),
    })
}

fn null_item(name: String, uses: &mut BTreeMap<String, usize>) -> SelectItem {
    let (expr, alias) = (null(), numbered(name, uses));
    SelectItem::ExprWithAlias { expr, alias }
}

fn replace_table(table: &mut TableFactor, qualified: &Qualified) -> Result<(), Error> {
    let (view, alias) = match (view_of(table), &*table) {
        (Some((view, alias)), _) if view.source.is_none() => (Some(view), Some(alias)),
        (
            _,
            TableFactor::UNNEST {
                array_exprs, alias, ..
            },
        ) if array_exprs.iter().all(is_null_array) => (None, alias.clone()),
        _ => return Ok(()),
    };
    let declared = view.iter().flat_map(|view| &view.columns);
    let mut names: BTreeSet<String> = declared.map(|(name, _)| (*name).to_owned()).collect();
    let own = alias.iter().map(|alias| normalized(&alias.name));
    names.extend(own.filter_map(|own| qualified.get(&own)).flatten().cloned());
    let mut subquery = own_query("SELECT NULL AS unused WHERE false")?;
    if let SetExpr::Select(select) = &mut *subquery.body
        && !names.is_empty()
    {
        let mut uses = BTreeMap::new();
        let items = names.into_iter().map(|name| null_item(name, &mut uses));
        select.projection = items.collect();
    }
    *table = derived(subquery, alias);
    Ok(())
}

fn is_null_array(expr: &Expr) -> bool {
    column_of(expr).is_some_and(|name| NULL_ARRAYS.contains(&name.as_str()))
}

/// Whether `body` has the form that this module gives to a query without rows.
fn has_no_rows(body: &SetExpr) -> bool {
    match body {
        SetExpr::Select(select) => {
            let is_null = |item: &SelectItem| {
                matches!(item, SelectItem::ExprWithAlias { expr: Expr::Value(own), .. }
                    if own.value == Value::Null)
            };
            let is_false = matches!(&select.selection, Some(Expr::Value(own))
                if own.value == Value::Boolean(false));
            is_false && select.from.is_empty() && select.projection.iter().all(is_null)
        }
        SetExpr::Query(query) => has_no_rows(&query.body),
        SetExpr::SetOperation { left, right, .. } => has_no_rows(left) && has_no_rows(right),
        _ => false,
    }
}

fn is_empty(table: &mut TableFactor) -> bool {
    match table {
        TableFactor::Derived { subquery, .. } => has_no_rows(&subquery.body),
        TableFactor::NestedJoin {
            table_with_joins, ..
        } => simplify_joins(table_with_joins),
        _ => false,
    }
}

/// Removes the conditions of left joins with empty tables. Returns whether the result is empty.
fn simplify_joins(from: &mut TableWithJoins) -> bool {
    use JoinOperator::{CrossJoin, Inner, Join, Left, LeftOuter, Right, RightOuter};
    let mut is_left_empty = is_empty(&mut from.relation);
    for join in &mut from.joins {
        let is_right_empty = is_empty(&mut join.relation);
        match &mut join.join_operator {
            Join(_) | Inner(_) | CrossJoin(_) => is_left_empty |= is_right_empty,
            Left(JoinConstraint::On(condition)) | LeftOuter(JoinConstraint::On(condition))
                if is_right_empty =>
            {
                *condition = boolean(true);
            }
            Left(_) | LeftOuter(_) => {}
            Right(_) | RightOuter(_) => is_left_empty = is_right_empty,
            _ => is_left_empty &= is_right_empty,
        }
    }
    is_left_empty
}

fn is_grouped(select: &Select) -> bool {
    !matches!(&select.group_by, GroupByExpr::Expressions(keys, _) if keys.is_empty())
}

fn simplify_select(select: &mut Select) -> Result<(), Error> {
    let mut is_empty = false;
    for from in &mut select.from {
        is_empty |= simplify_joins(from);
    }
    let names: Option<Vec<String>> = select.projection.iter().map(item_name).collect();
    let is_grouped = is_grouped(select);
    let (true, Some(names)) = (is_empty && (is_grouped || select.having.is_none()), names) else {
        return Ok(());
    };
    select.from.clear();
    select.selection = None;
    // Aggregates without GROUP BY have one row.
    if !is_grouped && visit_aggregates(select, &|expr, name| *expr = empty_aggregate(name))? {
        return Ok(());
    }
    let mut uses = BTreeMap::new();
    let items = names.into_iter().map(|name| null_item(name, &mut uses));
    select.projection = items.collect();
    select.selection = Some(boolean(false));
    select.group_by = GroupByExpr::Expressions(Vec::new(), Vec::new());
    (select.having, select.distinct) = (None, None);
    Ok(())
}

fn empty_aggregate(name: &str) -> Expr {
    if name == "count" { number(0) } else { null() }
}

/// Visits the aggregates of the SELECT list, but not of its subqueries. Returns whether it has any.
fn visit_aggregates(select: &mut Select, visit: &dyn Fn(&mut Expr, &str)) -> Result<bool, Error> {
    let (mut depth, mut is_found) = (0_usize, false);
    let mut on_step = |step: Step<'_>| {
        match step {
            Step::Enter(Node::Query(_)) => depth += 1,
            Step::Leave(Node::Query(_)) => depth -= 1,
            Step::Enter(Node::Expr(expr)) if depth == 0 => {
                if let Some(name) = aggregate_name(expr) {
                    is_found = true;
                    visit(expr, &name);
                }
            }
            _ => {}
        }
        Ok(())
    };
    for item in &mut select.projection {
        if let SelectItem::ExprWithAlias { expr, .. } = item {
            walk_expr(expr, &mut on_step)?;
        }
    }
    Ok(is_found)
}

fn aggregate_name(expr: &Expr) -> Option<String> {
    let Expr::Function(function) = expr else {
        return None;
    };
    let name = plain_name(&function.name);
    (function.over.is_none() && AGGREGATES.split(' ').any(|own| own == name)).then_some(name)
}

fn simplify_subquery(expr: &mut Expr) -> Result<(), Error> {
    *expr = match expr {
        Expr::Subquery(query) if has_no_rows(&query.body) => null(),
        Expr::Subquery(query) => return aggregate(query, "max").map(drop),
        Expr::Exists { subquery, negated }
        | Expr::InSubquery {
            subquery, negated, ..
        } if has_no_rows(&subquery.body) => boolean(*negated),
        Expr::InSubquery {
            expr,
            subquery,
            negated,
        } if lists_search_path(subquery) => Expr::InList {
            expr: Box::new(take(expr)),
            list: vec![string(SCHEMA)],
            negated: *negated,
        },
        Expr::Function(function) if plain_name(&function.name) == "array" => {
            let FunctionArguments::Subquery(query) = &mut function.args else {
                return Ok(());
            };
            if has_no_rows(&query.body) {
                call("string_to_array", vec![string(""), string(",")])
            } else if aggregate(query, "array_agg")? {
                Expr::Subquery(query.clone())
            } else {
                return Ok(());
            }
        }
        _ => return Ok(()),
    };
    Ok(())
}

/// Applies `function` to the only column of a plain SELECT from the catalog, because DataFusion
/// requires an aggregate in a correlated subquery. Returns whether `query` is such a SELECT.
fn aggregate(query: &mut Query, function: &str) -> Result<bool, Error> {
    let SetExpr::Select(select) = &mut *query.body else {
        return Ok(false);
    };
    let first = select.from.first();
    let is_plain = query.order_by.is_none()
        && query.limit_clause.is_none()
        && first.is_some_and(|from| view_of(&from.relation).is_some())
        && !is_grouped(select);
    if !is_plain || visit_aggregates(select, &|_, _| {})? {
        return Ok(false);
    }
    let [SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. }] =
        select.projection.as_mut_slice()
    else {
        return Ok(false);
    };
    *expr = call(function, vec![take(expr)]);
    Ok(true)
}

/// Whether `query` splits the setting `search_path` in FROM, as Grafana does to list the schemas.
fn lists_search_path(query: &Query) -> bool {
    let from = query.body.as_select().into_iter().flat_map(|own| &own.from);
    from.map(|from| &from.relation).any(|table| {
        matches!(table, TableFactor::Table { name, .. } if plain_name(name) == "string_to_array")
            && table.to_string().contains("current_setting('search_path')")
    })
}
