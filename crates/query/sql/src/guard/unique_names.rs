//! Rewrites a query whose expressions DataFusion gives equal names, which it cannot plan.
//!
//! Planning calls this only after such a failure, so other queries keep their column names. A
//! repeated name gets a number, as DataFusion does for a subquery: `id`, `id:1`.

use std::collections::BTreeSet;
use std::mem::{replace, swap};

use sqlparser::ast::{
    BinaryOperator, Cte, Expr, Ident, OrderByExpr, OrderByKind, Query, Select, SelectItem, SetExpr,
    TableFactor, TableWithJoins, Value, WildcardAdditionalOptions,
};

use super::error::{Error, place_of, refused};
use super::grouping::position_of;
use super::syntax::{binary, case_when, column_names, column_of, normalized, own_query, take};
use super::walk::{Node, Step, walk_query};
use crate::session::postgres::Mark;

/// Each probe plans the WITH queries in its scope again.
const PROBES_MAX: usize = 200;

/// Columns of a SELECT that are renamed. `SELECT *, *` doubles them at each level.
const COLUMNS_MAX: usize = 2_000;

/// Returns the table and the name of each column of a query; `None` if it cannot be planned.
pub(crate) type ColumnProbe<'a> = dyn Fn(Box<Query>) -> Option<Vec<(Option<String>, String)>> + 'a;

/// The WITH queries of a query that encloses the current one. They are its first children.
struct Scope {
    /// In reverse order.
    pending: Vec<Cte>,
    rewritten: Vec<Cte>,
}

/// Gives the columns of every SELECT distinct names, which also differ from those of its sort keys.
pub(crate) fn make_names_unique(query: &mut Query, probe: &ColumnProbe<'_>) -> Result<(), Error> {
    each_query(query, probe, &mut |namer, query| namer.query(query))
}

type QueryVisitor<'a> = dyn FnMut(&mut Namer<'_>, &mut Query) -> Result<(), Error> + 'a;

/// Visits inner queries first, each with a [`Namer`] that knows the WITH queries in its scope.
pub(super) fn each_query(
    query: &mut Query,
    probe: &ColumnProbe<'_>,
    visit: &mut QueryVisitor<'_>,
) -> Result<(), Error> {
    let mut namer = Namer {
        probe,
        probes: 0,
        scopes: Vec::new(),
    };
    walk_query(query, &mut |step| {
        match step {
            Step::Enter(Node::Query(query)) => {
                let ctes = query.with.iter().flat_map(|with| &with.cte_tables);
                namer.scopes.push(Scope {
                    pending: ctes.rev().cloned().collect(),
                    rewritten: Vec::new(),
                });
            }
            Step::Leave(Node::Query(query)) => {
                visit(&mut namer, query)?;
                namer.scopes.pop();
                if let Some(scope) = namer.scopes.last_mut()
                    && let Some(mut cte) = scope.pending.pop()
                {
                    *cte.query = query.clone();
                    scope.rewritten.push(cte);
                }
            }
            _ => {}
        }
        Ok(())
    })
}

/// Gives a cast another name than its operand has, so that `max(t)` and `max(CAST(t AS DATE))`
/// differ. It becomes `CASE WHEN n = n THEN CAST(…) END`, which the optimizer removes again.
pub(crate) fn make_casts_visible(query: &mut Query) -> Result<(), Error> {
    let mut forms = Vec::new();
    walk_query(query, &mut |step| {
        if let Step::Leave(Node::Expr(expr)) = step
            && let Some(form) = cast_form(expr)
        {
            let number = forms.iter().position(|known| *known == form);
            let number = number.unwrap_or_else(|| {
                forms.push(form);
                forms.len() - 1
            });
            let always = binary(integer(number), BinaryOperator::Eq, integer(number));
            *expr = case_when(always, take(expr));
        }
        Ok(())
    })
}

/// Whether an ORDER BY has a position. After GROUP BY or DISTINCT ON, DataFusion finds a computed
/// column by its position only if it has an alias, which [`make_names_unique`] adds.
pub(crate) fn sorts_by_position(query: &mut Query) -> Result<bool, Error> {
    let mut found = false;
    walk_query(query, &mut |step| {
        if let Step::Enter(Node::Query(query)) = step
            && let Some(order) = &query.order_by
            && let OrderByKind::Expressions(keys) = &order.kind
        {
            found |= keys.iter().any(|key| position_of(&key.expr).is_some());
        }
        Ok(())
    })?;
    Ok(found)
}

fn cast_form(expr: &Expr) -> Option<String> {
    match expr {
        Expr::Cast {
            kind, data_type, ..
        } => Some(format!("{kind:?} {data_type}")),
        // The cast of a number is a literal, which has its type in its name.
        Expr::BinaryOp { left, op, .. } if matches!(Mark::of(op), Some(Mark::Cast(_))) => {
            let is_number =
                matches!(&**left, Expr::Value(own) if matches!(own.value, Value::Number(..)));
            (!is_number).then(|| op.to_string())
        }
        _ => None,
    }
}

/// The double-quoted names in a query that may have been meant as strings.
pub(crate) fn quoted_names(query: &mut Query) -> Result<Vec<String>, Error> {
    let mut names = Vec::new();
    walk_query(query, &mut |step| {
        if let Step::Enter(Node::Expr(Expr::Identifier(name))) = step
            && name.quote_style == Some('"')
        {
            names.push(name.value.clone());
        }
        Ok(())
    })?;
    Ok(names)
}

/// A column of a SELECT.
#[derive(Clone)]
pub(super) struct Item {
    pub(super) expr: Expr,
    pub(super) name: String,
}

impl Item {
    /// Whether it is a column of a table under its own name.
    fn is_column(&self) -> bool {
        column_of(&self.expr).is_some_and(|name| name == self.name)
    }

    /// The table, if it is such a column and names one.
    fn table(&self) -> Option<String> {
        match &self.expr {
            Expr::CompoundIdentifier(parts) if self.is_column() => {
                parts.iter().nth_back(1).map(normalized)
            }
            _ => None,
        }
    }

    fn has_value_of(&self, other: &Self) -> bool {
        let tables = self.table().zip(other.table());
        self.expr == other.expr
            || (self.is_column() && other.is_column() && tables.is_none_or(|(a, b)| a == b))
    }

    pub(super) fn into_select_item(self) -> SelectItem {
        if self.is_column() {
            return SelectItem::UnnamedExpr(self.expr);
        }
        SelectItem::ExprWithAlias {
            expr: self.expr,
            alias: quoted(&self.name),
        }
    }
}

/// Finds and renames the columns of a SELECT.
pub(super) struct Namer<'a> {
    probe: &'a ColumnProbe<'a>,
    probes: usize,
    scopes: Vec<Scope>,
}

impl Namer<'_> {
    fn query(&mut self, query: &mut Query) -> Result<(), Error> {
        let keys = match query.order_by.as_mut().map(|by| &mut by.kind) {
            Some(OrderByKind::Expressions(keys)) => keys.as_mut_slice(),
            _ => &mut [],
        };
        let SetExpr::Select(select) = query.body.as_mut() else {
            return self.operands(&mut query.body, keys);
        };
        let Some(mut items) = self.items(select) else {
            return Ok(());
        };
        for key in keys.iter_mut().filter(|key| !is_output_key(&key.expr)) {
            if let Some(position) = items.iter().position(|item| item.expr == key.expr) {
                key.expr = integer(position + 1);
            }
        }
        let is_shadowed = select.distinct.is_none() && self.shadows_key(select, &items, keys)?;
        self.rename(&mut items, select, keys, is_shadowed)?;
        let visible: Vec<String> = items.iter().map(|item| item.name.clone()).collect();
        if is_shadowed {
            // The keys become columns of a subquery, where they cannot meet the aliases.
            for (number, key) in keys.iter_mut().enumerate() {
                let is_visible = column_of(&key.expr).is_none_or(|name| visible.contains(&name));
                if !(is_output_key(&key.expr) && is_visible) {
                    let name = format!("ORDER BY {number}");
                    let expr = replace(&mut key.expr, Expr::Identifier(quoted(&name)));
                    items.push(Item { expr, name });
                }
            }
        }
        select.projection = items.into_iter().map(Item::into_select_item).collect();
        if is_shadowed {
            select_from(&mut query.body, &visible)?;
        }
        Ok(())
    }

    /// `keys` refer to the columns of the first operand.
    fn operands(&mut self, body: &mut SetExpr, keys: &[OrderByExpr]) -> Result<(), Error> {
        match body {
            SetExpr::SetOperation { left, right, .. } => {
                self.operands(left, keys)?;
                self.operands(right, &[])?;
            }
            SetExpr::Select(select) => {
                if let Some(mut items) = self.items(select) {
                    self.rename(&mut items, select, keys, true)?;
                    select.projection = items.into_iter().map(Item::into_select_item).collect();
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// The columns of `select` with wildcards expanded; `None` if one of those cannot be.
    fn items(&mut self, select: &Select) -> Option<Vec<Item>> {
        let mut items = Vec::new();
        for item in &select.projection {
            let (expr, name) = match item {
                SelectItem::ExprWithAlias { expr, alias } => (expr, normalized(alias)),
                SelectItem::UnnamedExpr(expr) => {
                    (expr, column_of(expr).unwrap_or_else(|| expr.to_string()))
                }
                SelectItem::Wildcard(options) | SelectItem::QualifiedWildcard(_, options)
                    if options.opt_replace.is_none() =>
                {
                    items.extend(self.expand(&select.from, item.clone())?);
                    if items.len() > COLUMNS_MAX {
                        return None;
                    }
                    continue;
                }
                _ => return None,
            };
            let expr = expr.clone();
            items.push(Item { expr, name });
        }
        Some(items)
    }

    /// The columns of a wildcard over `from`; `None` if that cannot be planned on its own.
    pub(super) fn expand(
        &mut self,
        from: &[TableWithJoins],
        wildcard: SelectItem,
    ) -> Option<Vec<Item>> {
        self.probes += 1;
        if self.probes > PROBES_MAX {
            return None;
        }
        let mut query = own_query("WITH c AS (SELECT 1) SELECT 1").ok()?;
        let ctes = self.scopes.iter().flat_map(|scope| &scope.rewritten);
        query.with.as_mut()?.cte_tables = ctes.cloned().collect();
        if let SetExpr::Select(own) = query.body.as_mut() {
            own.projection = vec![wildcard];
            own.from = from.to_vec();
        }
        let items = (self.probe)(query)?.into_iter().map(|(table, name)| {
            let expr = match table {
                Some(table) => Expr::CompoundIdentifier(vec![quoted(&table), quoted(&name)]),
                None => Expr::Identifier(quoted(&name)),
            };
            Item { expr, name }
        });
        Some(items.collect())
    }

    /// Whether a sort key reads a column of the tables that has the name of an alias.
    fn shadows_key(
        &mut self,
        select: &Select,
        items: &[Item],
        keys: &mut [OrderByExpr],
    ) -> Result<bool, Error> {
        let mut names = Vec::new();
        for key in keys.iter_mut().filter(|key| !is_output_key(&key.expr)) {
            names.extend(column_names(&mut key.expr)?);
        }
        names.retain(|name| {
            items
                .iter()
                .any(|own| own.name == *name && !own.is_column())
        });
        if names.is_empty() {
            return Ok(false);
        }
        let all = SelectItem::Wildcard(WildcardAdditionalOptions::default());
        let columns = self.expand(&select.from, all).unwrap_or_default();
        Ok(columns.iter().any(|column| names.contains(&column.name)))
    }

    /// Numbers the repeated names. Unless `is_strict`, columns of different tables may share one.
    fn rename(
        &self,
        items: &mut [Item],
        select: &mut Select,
        keys: &[OrderByExpr],
        is_strict: bool,
    ) -> Result<(), Error> {
        let bare = keys.iter().filter(|key| is_output_key(&key.expr));
        let sorted_by: Vec<String> = bare.filter_map(|key| column_of(&key.expr)).collect();
        let mut filtered_by = Vec::new();
        for condition in select.having.iter_mut().chain(&mut select.qualify) {
            filtered_by.extend(column_names(condition)?);
        }
        let mut names: Vec<String> = items.iter().map(|item| item.name.clone()).collect();
        let mut used: BTreeSet<String> = names.iter().cloned().collect();
        for (position, item) in items.iter().enumerate() {
            let group: Vec<&Item> = items.iter().filter(|own| own.name == item.name).collect();
            let is_first = items[..position].iter().all(|own| own.name != item.name);
            let tables = group.iter().filter_map(|own| own.table());
            let tables: BTreeSet<String> = tables.collect();
            if group.len() == 1 || (!is_strict && tables.len() == group.len()) {
                continue;
            }
            let is_ambiguous = !group.iter().all(|own| own.has_value_of(item));
            let are_aliases = group.iter().all(|own| !own.is_column());
            let is_read =
                sorted_by.contains(&item.name) || (are_aliases && filtered_by.contains(&item.name));
            if is_ambiguous && is_read {
                let what = format!("the name `{}` for different columns", item.name);
                let instead = "another clause refers to it, so give each its own name with AS";
                return Err(refused(what, place_of(&item.expr), instead));
            }
            // An outer query must not silently get the first of two different columns.
            if is_first && (self.scopes.len() == 1 || !is_ambiguous) {
                continue;
            }
            let mut number = 1;
            while !used.insert(format!("{}:{number}", item.name)) {
                number += 1;
            }
            names[position] = format!("{}:{number}", item.name);
        }
        for (item, name) in items.iter_mut().zip(names) {
            item.name = name;
        }
        Ok(())
    }
}

/// Whether a sort key is a position or a bare name, which refer to the SELECT list first.
fn is_output_key(key: &Expr) -> bool {
    matches!(key, Expr::Identifier(_) | Expr::Value(_))
}

/// Replaces `body` with `SELECT names FROM (body)`.
fn select_from(body: &mut SetExpr, names: &[String]) -> Result<(), Error> {
    let mut outer = own_query("SELECT 1 FROM (SELECT 1)")?;
    if let SetExpr::Select(select) = outer.body.as_mut()
        && let [from] = select.from.as_mut_slice()
        && let TableFactor::Derived { subquery, .. } = &mut from.relation
    {
        swap(subquery.body.as_mut(), body);
        let columns = names.iter().map(|name| Expr::Identifier(quoted(name)));
        select.projection = columns.map(SelectItem::UnnamedExpr).collect();
    }
    *body = *outer.body;
    Ok(())
}

pub(super) fn quoted(name: &str) -> Ident {
    Ident::with_quote('"', name)
}

fn integer(value: usize) -> Expr {
    Expr::value(Value::Number(value.to_string(), false))
}
