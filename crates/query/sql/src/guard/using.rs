//! Rewrites `USING` and `NATURAL` joins with `ON`, and resolves the columns that they merge.
//!
//! DataFusion takes a merged column from one table even where an outer join makes it NULL, and
//! finds it ambiguous after two joins. In the subquery of an expression, it takes the outer query's
//! column instead. A query with only single inner joins elsewhere is left to DataFusion.

use sqlparser::ast::{
    BinaryOperator, Distinct, Expr, GroupByExpr, JoinConstraint, JoinOperator, NamedWindowExpr,
    OrderByExpr, OrderByKind, Query, Select, SelectItem, SetExpr, TableAlias, TableFactor,
    TableWithJoins, WildcardAdditionalOptions,
};

use super::error::{Error, place_of, refused};
use super::syntax::{binary, boolean, call, column_of, normalized, own_query};
use super::unique_names::{ColumnProbe, Item, Namer, each_query, quoted};
use super::walk::{Node, Step, walk_expr, walk_query};

/// Which side of a join supplies a merged column.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Either,
    Left,
    Right,
    FirstNotNull,
}

/// Rewrites every SELECT whose tables can be planned. Planning reports the errors of the others.
/// With `is_needed`, it also rewrites the joins that DataFusion can usually plan.
pub(crate) fn resolve_using(
    query: &mut Query,
    mut is_needed: bool,
    probe: &ColumnProbe<'_>,
) -> Result<(), Error> {
    let mut open_expressions = 0;
    walk_query(query, &mut |step| {
        match step {
            Step::Enter(Node::Expr(_)) => open_expressions += 1,
            Step::Leave(Node::Expr(_)) => open_expressions -= 1,
            Step::Enter(Node::Select(select)) => {
                is_needed |= match merging_joins(select).as_slice() {
                    [] => false,
                    [Side::Either] => open_expressions > 0,
                    _ => true,
                };
            }
            _ => {}
        }
        Ok(())
    })?;
    if !is_needed {
        return Ok(());
    }
    each_query(query, probe, &mut |namer, query| {
        let keys = match query.order_by.as_mut().map(|by| &mut by.kind) {
            Some(OrderByKind::Expressions(keys)) => keys.as_mut_slice(),
            _ => &mut [],
        };
        resolve_body(namer, &mut query.body, keys);
        Ok(())
    })
}

/// Rejects any of `names` that is not qualified where two tables have it.
pub(crate) fn check_bare_names(
    query: &mut Query,
    names: &[String],
    probe: &ColumnProbe<'_>,
) -> Result<(), Error> {
    if names.is_empty() {
        return Ok(());
    }
    each_query(query, probe, &mut |namer, query| {
        check_body(namer, &query.body, names)
    })
}

fn check_body(namer: &mut Namer<'_>, body: &SetExpr, names: &[String]) -> Result<(), Error> {
    if let SetExpr::SetOperation { left, right, .. } = body {
        check_body(namer, left, names)?;
        return check_body(namer, right, names);
    }
    let mut resolver = UsingResolver::new(namer);
    if let Some(mut select) = body.as_select().cloned() {
        // These clauses can also name a column of the SELECT list.
        select.group_by = GroupByExpr::Expressions(Vec::new(), Vec::new());
        select.distinct = None;
        select.having = None;
        select.qualify = None;
        resolver.select(&mut select, &mut []);
    }
    let is_listed = |name: &&Expr| column_of(name).is_some_and(|name| names.contains(&name));
    resolver
        .ambiguous
        .iter()
        .find(is_listed)
        .map_or(Ok(()), |name| {
            let what = format!("the ambiguous column `{name}`");
            Err(refused(
                what,
                place_of(name),
                "several tables have it, so write table.column",
            ))
        })
}

fn resolve_body(namer: &mut Namer<'_>, body: &mut SetExpr, keys: &mut [OrderByExpr]) {
    if let SetExpr::SetOperation { left, right, .. } = body {
        resolve_body(namer, left, &mut []);
        resolve_body(namer, right, &mut []);
    } else if let SetExpr::Select(select) = body
        && !merging_joins(select).is_empty()
    {
        let mut resolver = UsingResolver::new(namer);
        let mut copy = select.clone();
        if resolver.select(&mut copy, keys).is_some() {
            *select = copy;
        }
    }
}

fn constraint(operator: &mut JoinOperator) -> Option<(Side, &mut JoinConstraint)> {
    use JoinOperator::{CrossJoin, FullOuter, Inner, Join, Left, LeftOuter, Right, RightOuter};
    match operator {
        Join(own) | Inner(own) | CrossJoin(own) => Some((Side::Either, own)),
        Left(own) | LeftOuter(own) => Some((Side::Left, own)),
        Right(own) | RightOuter(own) => Some((Side::Right, own)),
        FullOuter(own) => Some((Side::FirstNotNull, own)),
        _ => None,
    }
}

/// The side of each `USING` or `NATURAL` join.
fn merging_joins(select: &mut Select) -> Vec<Side> {
    let mut sides = Vec::new();
    let mut open = Vec::from_iter(&mut select.from);
    while let Some(from) = open.pop() {
        let mut tables = vec![&mut from.relation];
        for join in &mut from.joins {
            if let Some((side, JoinConstraint::Using(_) | JoinConstraint::Natural)) =
                constraint(&mut join.join_operator)
            {
                sides.push(side);
            }
            tables.push(&mut join.relation);
        }
        for table in tables {
            if let TableFactor::NestedJoin {
                table_with_joins, ..
            } = table
            {
                open.push(table_with_joins.as_mut());
            }
        }
    }
    sides
}

/// Rewrites one SELECT. Its methods return `None` if they cannot resolve a column.
struct UsingResolver<'a, 'p> {
    namer: &'a mut Namer<'p>,
    /// The tables so far, each with its number of columns.
    tables: Vec<(TableWithJoins, usize)>,
    /// The names of the merged columns.
    merged: Vec<String>,
    /// The bare names that several columns have.
    ambiguous: Vec<Expr>,
}

impl<'a, 'p> UsingResolver<'a, 'p> {
    fn new(namer: &'a mut Namer<'p>) -> Self {
        Self {
            namer,
            tables: Vec::new(),
            merged: Vec::new(),
            ambiguous: Vec::new(),
        }
    }

    fn select(&mut self, select: &mut Select, keys: &mut [OrderByExpr]) -> Option<()> {
        let mut columns = Vec::new();
        for from in &mut select.from {
            columns.extend(self.joins(from)?);
        }
        let mut aliases = Vec::new();
        for mut item in std::mem::take(&mut select.projection) {
            match &mut item {
                SelectItem::Wildcard(options) => {
                    let items = self.wildcard(options.clone(), &columns)?.into_iter();
                    select.projection.extend(items.map(Item::into_select_item));
                    continue;
                }
                SelectItem::UnnamedExpr(expr) => {
                    let name = column_of(expr);
                    self.qualify(expr, &columns)?;
                    if let Some(name) = name {
                        item = Item {
                            expr: expr.clone(),
                            name,
                        }
                        .into_select_item();
                    }
                }
                SelectItem::ExprWithAlias { expr, alias } => {
                    aliases.push(normalized(alias));
                    self.qualify(expr, &columns)?;
                }
                _ => {}
            }
            select.projection.push(item);
        }
        for expr in input_expressions(select) {
            self.qualify(expr, &columns)?;
        }
        // The remaining clauses see the SELECT list first.
        self.merged.retain(|name| !aliases.contains(name));
        for expr in select.having.iter_mut().chain(&mut select.qualify) {
            self.qualify(expr, &columns)?;
        }
        for item in &select.projection {
            if let SelectItem::ExprWithAlias { alias: name, .. } = item {
                self.merged.retain(|own| *own != normalized(name));
            }
        }
        keys.iter_mut()
            .try_for_each(|key| self.qualify(&mut key.expr, &columns))
    }

    /// Rewrites a chain of joins, and returns its columns, each merged one only once.
    fn joins(&mut self, from: &mut TableWithJoins) -> Option<Vec<Item>> {
        let mut left = self.table(&mut from.relation)?;
        for join in &mut from.joins {
            let mut right = self.table(&mut join.relation)?;
            let (side, constraint) = constraint(&mut join.join_operator)?;
            let Some(names) = merged_names(constraint, &left, &right) else {
                left.extend(right);
                if let JoinConstraint::On(condition) = constraint {
                    self.qualify(condition, &left)?;
                }
                continue;
            };
            let mut equalities = Vec::new();
            for name in names {
                let other = right.remove(position(&right, &name)?).expr;
                let place = position(&left, &name)?;
                let own = left[place].expr.clone();
                equalities.push(binary(own.clone(), BinaryOperator::Eq, other.clone()));
                left[place].expr = match side {
                    Side::Either | Side::Left => own,
                    Side::Right => other,
                    Side::FirstNotNull => call("coalesce", vec![own, other]),
                };
                self.merged.push(name);
            }
            let all = equalities
                .into_iter()
                .reduce(|a, b| binary(a, BinaryOperator::And, b));
            *constraint = JoinConstraint::On(all.unwrap_or_else(|| boolean(true)));
            left.extend(right);
        }
        Some(left)
    }

    /// The qualified columns of a table.
    fn table(&mut self, table: &mut TableFactor) -> Option<Vec<Item>> {
        let mut earlier: &[(TableWithJoins, usize)] = &[];
        match table {
            TableFactor::NestedJoin {
                table_with_joins,
                alias: None,
            } => return self.joins(table_with_joins),
            TableFactor::Derived { alias, lateral, .. } => {
                alias.get_or_insert_with(|| TableAlias {
                    explicit: true,
                    name: quoted(&format!("subquery {}", self.tables.len() + 1)),
                    columns: Vec::new(),
                    at: None,
                });
                if *lateral {
                    earlier = &self.tables;
                }
            }
            _ => {}
        }
        let own = TableWithJoins {
            relation: table.clone(),
            joins: Vec::new(),
        };
        let mut from = Vec::from_iter(earlier.iter().map(|(table, _)| table.clone()));
        from.push(own.clone());
        let skipped = earlier.iter().map(|(_, columns)| columns).sum();
        let all = SelectItem::Wildcard(WildcardAdditionalOptions::default());
        let columns = Vec::from_iter(self.namer.expand(&from, all)?.into_iter().skip(skipped));
        self.tables.push((own, columns.len()));
        Some(columns)
    }

    fn wildcard(
        &mut self,
        mut options: WildcardAdditionalOptions,
        columns: &[Item],
    ) -> Option<Vec<Item>> {
        let mut items = columns.to_vec();
        for mut new in options
            .opt_replace
            .take()
            .into_iter()
            .flat_map(|own| own.items)
        {
            self.qualify(&mut new.expr, columns)?;
            items[position(columns, &normalized(&new.column_name))?].expr = new.expr;
        }
        if options != WildcardAdditionalOptions::default() {
            // The planner applies the other options to one table that has the same names.
            let mut names = Vec::from_iter(
                columns
                    .iter()
                    .map(|own| format!("1 AS {}", quoted(&own.name))),
            );
            names.sort();
            names.dedup();
            let query = own_query(&format!("SELECT 1 FROM (SELECT {})", names.join(", "))).ok()?;
            let from = &query.body.as_select()?.from;
            let kept = self.namer.expand(from, SelectItem::Wildcard(options))?;
            items.retain(|item| position(&kept, &item.name).is_some());
        }
        Some(items)
    }

    /// Replaces the bare names of merged columns, except in subqueries.
    fn qualify(&mut self, expr: &mut Expr, columns: &[Item]) -> Option<()> {
        let mut depth = 0;
        let walked = walk_expr(expr, &mut |step| {
            match step {
                Step::Enter(Node::Query(_)) => depth += 1,
                Step::Leave(Node::Query(_)) => depth -= 1,
                Step::Leave(Node::Expr(part))
                    if depth == 0 && matches!(*part, Expr::Identifier(_)) =>
                {
                    let name = column_of(part);
                    let mut found = columns
                        .iter()
                        .filter(|own| Some(&own.name) == name.as_ref());
                    self.ambiguous.extend(found.nth(1).map(|_| part.clone()));
                    let name = name.filter(|name| self.merged.contains(name));
                    if let Some(place) = name.and_then(|name| position(columns, &name)) {
                        *part = columns[place].expr.clone();
                    }
                }
                _ => {}
            }
            Ok(())
        });
        walked.ok()
    }
}

/// The columns that a `USING` or `NATURAL` join merges.
fn merged_names(constraint: &JoinConstraint, left: &[Item], right: &[Item]) -> Option<Vec<String>> {
    match constraint {
        JoinConstraint::Using(names) => names
            .iter()
            .map(|name| name.0.last()?.as_ident().map(normalized))
            .collect(),
        JoinConstraint::Natural => {
            let names = right.iter().map(|column| column.name.clone());
            Some(
                names
                    .filter(|name| left.iter().any(|own| own.name == *name))
                    .collect(),
            )
        }
        JoinConstraint::On(_) | JoinConstraint::None => None,
    }
}

/// The expressions outside the SELECT list in which a name means a column of the tables.
fn input_expressions(select: &mut Select) -> Vec<&mut Expr> {
    let mut found = Vec::from_iter(&mut select.selection);
    if let GroupByExpr::Expressions(keys, _) = &mut select.group_by {
        found.extend(keys);
    }
    if let Some(Distinct::On(keys)) = &mut select.distinct {
        found.extend(keys);
    }
    for window in &mut select.named_window {
        if let NamedWindowExpr::WindowSpec(window) = &mut window.1 {
            found.extend(&mut window.partition_by);
            found.extend(window.order_by.iter_mut().map(|key| &mut key.expr));
        }
    }
    found
}

/// The position of the only column with that name.
fn position(columns: &[Item], name: &str) -> Option<usize> {
    let mut found = (0..columns.len()).filter(|place| columns[*place].name == name);
    found.next().filter(|_| found.next().is_none())
}
