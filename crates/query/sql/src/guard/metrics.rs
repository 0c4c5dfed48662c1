//! `metric(NAME)`: an aggregate over the view of a business event.
//!
//! The query's text declares each metric like a view, as `SELECT aggregate FROM event`.

use std::collections::BTreeMap;

use sqlparser::ast::{
    Expr, Function, FunctionArg, FunctionArgExpr, FunctionArguments, Ident, ObjectNamePart, Query,
    Select, SelectItem, SetExpr, TableFactor, TableWithJoins, Value,
};
use tagma_core::business_event::MetricRef;
use tagma_core::sql_views::METRIC_PREFIX;

use super::error::{Error, place_of, refused};
use super::read::rewritten;
use super::rewrite::Rewriter;
use super::syntax::{call, nested, normalized, plain_name, take};
use super::variables::Today;
use super::views::WithScopes;
use super::walk::{Node, Step, walk_expr, walk_query};

/// The name of the function.
pub(super) const METRIC: &str = "metric";

/// The metric of a call; `None` unless it is exactly `metric(NAME)` or `metric(EVENT.NAME)`.
pub(crate) fn called_metric(function: &Function) -> Option<MetricRef> {
    let FunctionArguments::List(list) = &function.args else {
        return None;
    };
    let is_plain = plain_name(&function.name) == METRIC
        && matches!(function.parameters, FunctionArguments::None)
        && function.filter.is_none()
        && function.over.is_none()
        && function.null_treatment.is_none()
        && function.within_group.is_empty()
        && list.duplicate_treatment.is_none()
        && list.clauses.is_empty();
    if !is_plain {
        return None;
    }
    let parts = match list.args.as_slice() {
        [FunctionArg::Unnamed(FunctionArgExpr::Expr(Expr::Identifier(name)))] => {
            std::slice::from_ref(name)
        }
        [FunctionArg::Unnamed(FunctionArgExpr::Expr(Expr::CompoundIdentifier(parts)))] => {
            parts.as_slice()
        }
        _ => return None,
    };
    MetricRef::parse(&Vec::from_iter(parts.iter().map(normalized)).join(".")).ok()
}

fn metric_of(expr: &Expr) -> Option<MetricRef> {
    match expr {
        Expr::Function(function) => called_metric(function),
        _ => None,
    }
}

/// Replaces each metric with an aggregate of a decimal, which is enough to infer parameter types.
pub(super) fn replace_with_numbers(query: &mut Query) -> Result<(), Error> {
    walk_query(query, &mut |step| {
        if let Step::Enter(Node::Expr(expr)) = step
            && metric_of(expr).is_some()
        {
            let zero = Expr::value(Value::Number("0.0".to_owned(), false));
            *expr = call("sum", vec![zero]);
        }
        Ok(())
    })
}

/// Replaces each call of a metric that is among the `declared` views with its aggregate.
pub(super) fn expand(query: &mut Query, declared: &BTreeMap<&str, String>) -> Result<(), Error> {
    let mut definitions = BTreeMap::new();
    for (name, sql) in declared {
        if let Some(metric) = name.strip_prefix(METRIC_PREFIX) {
            definitions.insert(metric.to_owned(), Definition::parse(sql)?);
        }
    }
    if definitions.is_empty() {
        return Ok(());
    }
    let mut expander = Expander {
        definitions,
        ..Expander::default()
    };
    walk_query(query, &mut |step| expander.step(step))
}

struct Definition {
    /// Over unqualified columns.
    aggregate: Expr,
    event: String,
}

impl Definition {
    fn parse(sql: &str) -> Result<Self, Error> {
        let query = rewritten(sql, Today::ANY)?;
        if let SetExpr::Select(select) = &*query.body
            && let [SelectItem::ExprWithAlias { expr, .. }] = select.projection.as_slice()
            && let [table] = tables_of(select, &WithScopes::default()).as_slice()
        {
            return Ok(Self {
                aggregate: expr.clone(),
                event: table.name.clone(),
            });
        }
        let reason = "a metric must be declared as SELECT aggregate AS name FROM event".to_owned();
        Err(Error::Syntax { reason })
    }
}

/// A table or view in a `FROM` clause.
struct FromTable {
    name: String,
    /// The name that qualifies its columns.
    qualifier: Ident,
}

/// The tables whose columns `select` reads by their own names.
fn tables_of(select: &Select, scopes: &WithScopes) -> Vec<FromTable> {
    let mut tables = Vec::new();
    let mut open: Vec<&TableWithJoins> = select.from.iter().collect();
    while let Some(from) = open.pop() {
        let joined = from.joins.iter().map(|join| &join.relation);
        for table in joined.chain([&from.relation]) {
            match table {
                TableFactor::Table { name, alias, .. }
                    if !scopes.defines(name) && alias.iter().all(|own| own.columns.is_empty()) =>
                {
                    let last = name.0.last().and_then(ObjectNamePart::as_ident);
                    tables.extend(last.map(|last| FromTable {
                        name: normalized(last),
                        qualifier: alias.as_ref().map_or(last, |own| &own.name).clone(),
                    }));
                }
                TableFactor::NestedJoin {
                    table_with_joins,
                    alias: None,
                } => open.push(table_with_joins),
                _ => {}
            }
        }
    }
    tables
}

#[derive(Default)]
struct Expander {
    definitions: BTreeMap<String, Definition>,
    scopes: WithScopes,
    /// For each enclosing query, the tables of its latest `SELECT`, which `ORDER BY` also reads.
    tables: Vec<Vec<FromTable>>,
    /// Limits the copies of aggregates.
    rewriter: Rewriter,
}

impl Expander {
    fn step(&mut self, step: Step<'_>) -> Result<(), Error> {
        self.scopes.follow(&step);
        match step {
            Step::Enter(Node::Query(_)) => self.tables.push(Vec::new()),
            Step::Leave(Node::Query(_)) => {
                self.tables.pop();
            }
            Step::Enter(Node::Select(select)) => {
                name_columns(select)?;
                if let Some(tables) = self.tables.last_mut() {
                    *tables = tables_of(select, &self.scopes);
                }
            }
            Step::Leave(Node::Expr(expr)) => self.replace(expr)?,
            _ => {}
        }
        Ok(())
    }

    fn replace(&mut self, expr: &mut Expr) -> Result<(), Error> {
        let Some(metric) = metric_of(expr) else {
            return Ok(());
        };
        let Some(Definition { aggregate, event }) = self.definitions.get(&metric.to_string())
        else {
            return Ok(());
        };
        let tables = self.tables.last().into_iter().flatten();
        let views = Vec::from_iter(tables.filter(|table| table.name == *event));
        let [view] = views.as_slice() else {
            let instead = format!("the FROM clause of its SELECT must name `{event}` exactly once");
            let what = format!("`metric({metric})`");
            return Err(refused(what, place_of(&*expr), &instead));
        };
        let mut aggregate = self.rewriter.copy(aggregate)?;
        walk_expr(&mut aggregate, &mut |step| {
            if let Step::Leave(Node::Expr(part)) = step
                && let Expr::Identifier(column) = part
            {
                *part = Expr::CompoundIdentifier(vec![view.qualifier.clone(), column.clone()]);
            }
            Ok(())
        })?;
        *expr = nested(aggregate);
        Ok(())
    }
}

/// Names a column after the metrics that were written, not after their aggregates.
fn name_columns(select: &mut Select) -> Result<(), Error> {
    for item in &mut select.projection {
        let SelectItem::UnnamedExpr(expr) = item else {
            continue;
        };
        let mut has_metric = false;
        walk_expr(expr, &mut |step| {
            if let Step::Enter(Node::Expr(part)) = step {
                has_metric |= metric_of(part).is_some();
            }
            Ok(())
        })?;
        if has_metric {
            let alias = Ident::with_quote('"', expr.to_string());
            *item = SelectItem::ExprWithAlias {
                expr: take(expr),
                alias,
            };
        }
    }
    Ok(())
}
