//! The columns by which a query keeps its amounts apart, which must include their currency.
//!
//! Columns are compared by name. An alias stands for all columns of its expression.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::LazyLock,
};

use sqlparser::ast::{
    BinaryOperator, Expr, Function, FunctionArg, FunctionArgExpr, FunctionArguments, GroupByExpr,
    JoinConstraint, NamedWindowExpr, Select, SelectItem, TableFactor, TableWithJoins, WindowType,
};
use tagma_core::business_event::columns::{AMOUNT, AMOUNTS, ORDER_AMOUNT};
use tagma_core::schema::Name;

use super::summary::constraint;
use crate::guard::called_metric;
use crate::guard::syntax::{column_names, column_of, normalized, plain_name};
use crate::guard::walk::{Node, Step};
use crate::session::{aggregate_names, marked_comparison};

type Columns = BTreeSet<String>;

/// The aggregates that combine the values of several rows, and do not just count or pick them.
static COMBINING: LazyLock<Vec<String>> = LazyLock::new(|| {
    let mut names = aggregate_names();
    names.retain(|name| {
        let picks = name.ends_with("_value") || name.ends_with("_by");
        !picks && name != "count"
    });
    names
});

/// One call of such an aggregate.
struct Aggregation {
    arguments: Columns,
    /// The columns that it is grouped or partitioned by, or that its `FILTER` fixes.
    keys: Columns,
}

/// The `GROUP BY` of a `SELECT`, and the `PARTITION BY` of each of its named windows.
#[derive(Default)]
struct Grouping {
    keys: Columns,
    windows: BTreeMap<String, Columns>,
}

/// Follows the traversal of a query.
#[derive(Default)]
pub(super) struct AmountKeys {
    aliases: BTreeMap<String, Columns>,
    /// The columns that a condition limits to one value.
    fixed: Columns,
    /// The columns that a join compares with another column.
    joined: Columns,
    aggregations: Vec<Aggregation>,
    /// For each enclosing query, that of its latest `SELECT`, which `ORDER BY` also uses.
    groupings: Vec<Grouping>,
}

impl AmountKeys {
    pub(super) fn follow(&mut self, step: &mut Step<'_>) {
        match step {
            Step::Enter(Node::Query(_)) => self.groupings.push(Grouping::default()),
            Step::Leave(Node::Query(_)) => {
                self.groupings.pop();
            }
            Step::Enter(Node::Select(select)) => self.add_select(select),
            Step::Enter(Node::Table(TableFactor::NestedJoin {
                table_with_joins, ..
            })) => self.add_joins(table_with_joins),
            Step::Enter(Node::Expr(Expr::Function(function))) => self.add_call(function),
            _ => {}
        }
    }

    /// The columns that every aggregate of an amount keeps apart. Without such an aggregate, each
    /// amount is shown next to the `selected` columns.
    pub(super) fn finish(&self, selected: &BTreeSet<Name>) -> BTreeSet<Name> {
        let each = self.aggregations.iter().filter_map(|one| self.keys_of(one));
        let common = each.reduce(|all, own| &all & &own);
        let mut keys = common.unwrap_or_else(|| {
            let selected = selected.iter().map(Name::to_string);
            selected.chain(self.joined.iter().cloned()).collect()
        });
        keys.extend(self.with_sources(&self.fixed));
        keys.iter().filter_map(|key| Name::new(key).ok()).collect()
    }

    /// `None` if it aggregates no amount.
    fn keys_of(&self, aggregation: &Aggregation) -> Option<Columns> {
        let mut keys = self.with_sources(&aggregation.arguments);
        if !keys.iter().any(|name| is_amount(name)) {
            return None;
        }
        let is_rate = |name: &String| !is_amount(name) && !self.aliases.contains_key(name);
        if keys.iter().any(is_rate) {
            keys.extend(self.with_sources(&self.joined));
        }
        keys.extend(self.with_sources(&aggregation.keys));
        Some(keys)
    }

    /// `names`, and the columns that they are computed from.
    fn with_sources(&self, names: &Columns) -> Columns {
        let mut found = Columns::new();
        let mut open = Vec::from_iter(names);
        while let Some(name) = open.pop() {
            if found.insert(name.clone()) {
                open.extend(self.aliases.get(name).into_iter().flatten());
            }
        }
        found
    }

    fn add_select(&mut self, select: &mut Select) {
        for item in &mut select.projection {
            if let SelectItem::ExprWithAlias { expr, alias } = item {
                let alias = normalized(alias);
                if column_of(expr).as_ref() != Some(&alias) {
                    self.aliases.entry(alias).or_default().extend(columns(expr));
                }
            }
        }
        if let Some(condition) = &mut select.selection {
            self.fixed.extend(fixed_columns(condition));
        }
        for from in &select.from {
            self.add_joins(from);
        }
        let mut grouping = Grouping {
            keys: group_keys(select),
            windows: BTreeMap::new(),
        };
        for definition in &mut select.named_window {
            if let NamedWindowExpr::WindowSpec(window) = &mut definition.1 {
                let keys = window.partition_by.iter_mut().flat_map(columns).collect();
                grouping.windows.insert(normalized(&definition.0), keys);
            }
        }
        if let Some(current) = self.groupings.last_mut() {
            *current = grouping;
        }
    }

    fn add_joins(&mut self, from: &TableWithJoins) {
        for join in &from.joins {
            match constraint(&join.join_operator) {
                Some(JoinConstraint::On(condition)) => {
                    let all = equalities(&mut condition.clone()).into_iter();
                    let (joined, fixed): (Vec<_>, Vec<_>) = all.partition(|one| one.len() > 1);
                    self.joined.extend(joined.into_iter().flatten());
                    self.fixed.extend(fixed.into_iter().flatten());
                }
                Some(JoinConstraint::Using(names)) => {
                    let names = names.iter().filter_map(|name| name.0.last()?.as_ident());
                    self.joined.extend(names.map(normalized));
                }
                _ => {}
            }
        }
    }

    fn add_call(&mut self, function: &mut Function) {
        let is_metric = called_metric(function).is_some();
        if !is_metric && !COMBINING.contains(&plain_name(&function.name)) {
            return;
        }
        let mut arguments = Columns::new();
        if let FunctionArguments::List(list) = &mut function.args {
            for argument in &mut list.args {
                if let FunctionArg::Unnamed(FunctionArgExpr::Expr(value)) = argument {
                    arguments.extend(columns(value));
                }
            }
        }
        for key in &mut function.within_group {
            arguments.extend(columns(&mut key.expr));
        }
        if is_metric {
            // Any metric may be a total, also where an outer query adds it up.
            for name in std::mem::replace(&mut arguments, Columns::from([AMOUNT.to_owned()])) {
                let sources = self.aliases.entry(name).or_default();
                sources.insert(AMOUNT.to_owned());
            }
        }
        let Some(grouping) = self.groupings.last() else {
            return;
        };
        let named = |name: String| grouping.windows.get(&name).cloned().unwrap_or_default();
        let mut keys = match &mut function.over {
            None => grouping.keys.clone(),
            Some(WindowType::NamedWindow(name)) => named(normalized(name)),
            Some(WindowType::WindowSpec(window)) => {
                let base = window.window_name.as_ref().map(normalized);
                let mut keys = base.map(named).unwrap_or_default();
                keys.extend(window.partition_by.iter_mut().flat_map(columns));
                keys
            }
        };
        if let Some(condition) = &mut function.filter {
            keys.extend(fixed_columns(condition));
        }
        self.aggregations.push(Aggregation { arguments, keys });
    }
}

fn is_amount(name: &str) -> bool {
    AMOUNTS.contains(&name) || name == ORDER_AMOUNT
}

fn columns(expr: &mut Expr) -> Vec<String> {
    column_names(expr).unwrap_or_default()
}

/// The columns that every group has one value of, which excludes those with subtotals.
fn group_keys(select: &mut Select) -> Columns {
    let mut items = Vec::from_iter(select.projection.iter_mut().map(|item| match item {
        SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } => Some(expr),
        _wildcard => None,
    }));
    let mut found = Columns::new();
    match &mut select.group_by {
        GroupByExpr::All(modifiers) if modifiers.is_empty() => {
            found.extend(items.iter().flatten().filter_map(|item| column_of(item)));
        }
        GroupByExpr::Expressions(keys, modifiers) if modifiers.is_empty() => {
            for key in keys {
                match key {
                    Expr::Rollup(_) | Expr::Cube(_) | Expr::GroupingSets(_) => {}
                    Expr::Value(number) => {
                        let number = number.to_string().parse::<usize>().unwrap_or(0);
                        let item = items.get_mut(number.wrapping_sub(1));
                        let item = item.and_then(|item| item.as_deref_mut());
                        found.extend(item.into_iter().flat_map(columns));
                    }
                    other => found.extend(columns(other)),
                }
            }
        }
        _ => {}
    }
    found
}

fn fixed_columns(condition: &mut Expr) -> Vec<String> {
    equalities(condition).concat()
}

/// The columns of each equality that `condition` requires.
fn equalities(condition: &mut Expr) -> Vec<Vec<String>> {
    match condition {
        Expr::Nested(inner) | Expr::IsTrue(inner) => equalities(inner),
        Expr::BinaryOp {
            left,
            op: BinaryOperator::And,
            right,
        } => [equalities(left), equalities(right)].concat(),
        Expr::BinaryOp { op, .. } if !is_equality(op) => Vec::new(),
        Expr::BinaryOp { left, right, .. } | Expr::IsNotDistinctFrom(left, right) => {
            let sides = [&mut **left, &mut **right].into_iter();
            let sides = sides.filter(|side| !matches!(side, Expr::Subquery(_)));
            vec![sides.flat_map(columns).collect()]
        }
        Expr::InList {
            expr,
            list,
            negated: false,
        } if list.len() == 1 => vec![columns(expr)],
        Expr::IsNull(value) => vec![columns(value)],
        _ => Vec::new(),
    }
}

fn is_equality(op: &BinaryOperator) -> bool {
    *op == BinaryOperator::Eq || marked_comparison(op) == Some(BinaryOperator::Eq)
}
