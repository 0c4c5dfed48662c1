//! What a SQL text refers to, from the syntax tree that the planner would get.
//!
//! It needs no schemas, so it also works for stored SQL whose tables have changed. All entry points
//! need the same stack as [`crate::guard::check_text`].

use std::collections::{BTreeMap, BTreeSet};

use sqlparser::ast::{
    BinaryOperator, Distinct, ExcludeSelectItem, Expr, Function, FunctionArgumentClause,
    FunctionArguments, GroupByExpr, Ident, JoinConstraint, JoinOperator, NamedWindowExpr,
    ObjectName, OrderByExpr, OrderByKind, Query, Select, SelectItem, TableFactor, TableWithJoins,
    UnaryOperator, WildcardAdditionalOptions, WindowSpec, WindowType,
};
use tagma_core::business_event::columns::{IS_REFUND, OCCURRENCE, ORDER_AMOUNT};
use tagma_core::schema::{Name, TagDefinition};
use tagma_core::sql_summary::SqlSummary;

use super::amount_keys::AmountKeys;
use super::clock::time_use;
use crate::guard::syntax::{as_string, column_of, normalized, plain_name};
use crate::guard::walk::{Node, Step, walk_query};
use crate::guard::{
    Error, WithScopes, called_metric, default_dialect_changes, read_allowed_forms,
    translate_ad_hoc_query,
};
use crate::session::{Question, TRAIN_MODEL, table_columns};

/// The summary of the SQL of a tag or a saved view; [`SqlSummary::unknown`] if it is not one query
/// of the allowed forms.
pub fn summarize(sql: &str) -> SqlSummary {
    let Ok(mut query) = read_allowed_forms(sql) else {
        return SqlSummary::unknown();
    };
    let found = default_dialect_changes(sql);
    SqlSummary {
        meaning_changes: found.changes,
        day_columns: found.day_columns,
        ..summarize_query(&mut query)
    }
}

/// The summary of [`TagDefinition::computing_sql`].
pub fn summarize_tag(tag: &TagDefinition) -> SqlSummary {
    tag.computing_sql().map(summarize).unwrap_or_default()
}

/// The summary of a query that is about to run, which may also be in PostgreSQL's dialect.
///
/// # Errors
/// The query cannot be parsed. Planning would only spend the parser's budget on it again.
pub fn summarize_request(question: &Question) -> Result<SqlSummary, Error> {
    let visible = || table_columns(question);
    let mut query = translate_ad_hoc_query(&question.sql, &visible)?;
    Ok(summarize_query(&mut query))
}

/// The summary of a query that the guard has rewritten. The query is not changed.
pub(crate) fn summarize_query(query: &mut Query) -> SqlSummary {
    let mut collector = Collector::default();
    let walked = walk_query(query, &mut |step| {
        collector.step(step);
        Ok(())
    });
    let is_renamed = |name: &Name| collector.renames_order_amount(name);
    let sums_alias = collector.summary.summed_columns.iter().any(is_renamed);
    collector.summary.sums_order_amount |= sums_alias;
    collector.summary.sums_order_amount &= !collector.is_reduced;
    collector.summary.key_columns = collector.keys.finish(&collector.summary.selected_columns);
    match walked {
        Ok(()) => collector.summary,
        Err(_) => SqlSummary::unknown(),
    }
}

#[derive(Default)]
struct Collector {
    summary: SqlSummary,
    scopes: WithScopes,
    keys: AmountKeys,
    /// The addresses of the expressions that only filter, join, group or sort.
    criteria: BTreeSet<usize>,
    /// For each enclosing query and expression, whether it is part of such an expression.
    in_criterion: Vec<bool>,
    /// The addresses of the table names whose `SELECT` excludes refund lines.
    without_refunds: BTreeSet<usize>,
    /// For each enclosing query and expression, whether its operands are added up.
    in_sum: Vec<bool>,
    /// For each enclosing `SELECT`, whether it reduces lines to orders without such a sum.
    reductions: Vec<bool>,
    /// Whether any `SELECT` does, or lines are numbered to keep one per order.
    is_reduced: bool,
    /// For each alias, the columns that a sum of it adds up.
    summands: BTreeMap<Name, BTreeSet<Name>>,
    /// The address of each selected expression that has an alias.
    aliased: BTreeMap<usize, Name>,
    /// For each enclosing query and expression, the alias whose sum would add up its operands.
    in_alias: Vec<Option<Name>>,
}

fn address<T>(node: &T) -> usize {
    std::ptr::from_ref(node).addr()
}

fn name_of(ident: &Ident) -> Option<Name> {
    Name::new(&ident.value).ok()
}

fn last_name(name: &ObjectName) -> Option<Name> {
    name_of(name.0.last()?.as_ident()?)
}

impl Collector {
    fn step(&mut self, mut step: Step<'_>) {
        self.keys.follow(&mut step);
        self.scopes.follow(&step);
        match step {
            Step::Enter(Node::Query(query)) => self.enter_query(query),
            Step::Enter(Node::Select(select)) => self.enter_select(select),
            Step::Enter(Node::Table(TableFactor::Table { name, alias, .. })) => {
                let renames = alias
                    .as_ref()
                    .is_some_and(|alias| !alias.columns.is_empty());
                self.summary.reads_unnamed_columns |= renames;
                self.add_table(name);
            }
            Step::Enter(Node::Table(TableFactor::NestedJoin {
                table_with_joins, ..
            })) => self.add_joins(table_with_joins),
            Step::Enter(Node::Expr(expr)) => self.enter_expr(expr),
            Step::Leave(Node::Expr(_) | Node::Query(_)) => {
                self.in_criterion.pop();
                self.in_sum.pop();
                self.in_alias.pop();
            }
            Step::Leave(Node::Select(_)) => self.is_reduced |= self.reductions.pop() == Some(true),
            _ => {}
        }
    }

    fn enter_query(&mut self, query: &Query) {
        self.in_criterion.push(false);
        self.in_sum.push(false);
        self.in_alias.push(None);
        if let Some(order) = &query.order_by
            && let OrderByKind::Expressions(keys) = &order.kind
        {
            self.mark_order(keys);
        }
    }

    fn enter_select(&mut self, select: &Select) {
        self.reductions.push(reduces_to_orders(select));
        for condition in [&select.selection, &select.having, &select.qualify] {
            self.mark(condition.as_slice());
        }
        if let GroupByExpr::Expressions(keys, _) = &select.group_by {
            self.mark(keys);
        }
        if let Some(Distinct::On(keys)) = &select.distinct {
            self.mark(keys);
        }
        for definition in &select.named_window {
            if let NamedWindowExpr::WindowSpec(window) = &definition.1 {
                self.mark_window(window);
            }
        }
        if let [TableWithJoins { relation, joins }] = select.from.as_slice()
            && let TableFactor::Table { name, .. } = relation
            && joins.is_empty()
            && select.selection.as_ref().is_some_and(excludes_refunds)
        {
            self.without_refunds.insert(address(name));
        }
        for from in &select.from {
            self.add_joins(from);
        }
        self.summary.reads_unnamed_columns |= select.projection.is_empty();
        // A grouped or distinct `SELECT` may return each order once.
        let is_of_lines = select.distinct.is_none() && !is_grouped(select);
        for item in &select.projection {
            if let SelectItem::ExprWithAlias { expr, alias } = item
                && is_of_lines
            {
                self.aliased
                    .extend(name_of(alias).map(|name| (address(expr), name)));
            }
            if let SelectItem::Wildcard(options) | SelectItem::QualifiedWildcard(_, options) = item
            {
                self.add_wildcard(options);
            }
        }
    }

    fn enter_expr(&mut self, expr: &mut Expr) {
        let is_criterion = self.criteria.remove(&address::<Expr>(expr));
        let in_criterion = is_criterion || self.in_criterion.last() == Some(&true);
        self.in_criterion.push(in_criterion);
        let is_summed = !is_criterion && self.in_sum.last() == Some(&true);
        self.in_sum.push(sums_operands(expr, is_summed));
        let outer = self
            .in_alias
            .last()
            .cloned()
            .flatten()
            .filter(|_| !is_criterion);
        let alias = self.aliased.remove(&address::<Expr>(expr)).or(outer);
        self.in_alias
            .push(alias.clone().filter(|_| sums_operands(expr, true)));
        self.summary.time = self.summary.time.join(time_use(expr));
        self.summary
            .strings
            .extend(as_string(expr).map(str::to_owned));
        let parts = match &*expr {
            Expr::Identifier(name) => std::slice::from_ref(name),
            // Only a schema can tell `table.column` from `column.field`.
            Expr::CompoundIdentifier(parts) => parts.as_slice(),
            Expr::Function(function) => return self.enter_call(function),
            _ => return,
        };
        for name in parts.iter().filter_map(name_of) {
            if is_summed && name.as_str() == ORDER_AMOUNT {
                self.summary.sums_order_amount = true;
                if let Some(reduces) = self.reductions.last_mut() {
                    *reduces = false;
                }
            }
            if is_summed {
                self.summary.summed_columns.insert(name.clone());
            }
            if let Some(alias) = &alias {
                self.summands
                    .entry(alias.clone())
                    .or_default()
                    .insert(name.clone());
            }
            if !in_criterion {
                self.summary.selected_columns.insert(name.clone());
            }
            self.summary.columns.insert(name);
        }
    }

    /// Whether a sum of the alias `name` adds up `order_amount`, directly or through other aliases.
    fn renames_order_amount(&self, name: &Name) -> bool {
        let mut seen = BTreeSet::new();
        let mut open = vec![name];
        while let Some(alias) = open.pop() {
            let columns = self.summands.get(alias).into_iter().flatten();
            open.extend(columns.filter(|column| seen.insert(column.as_str())));
        }
        seen.contains(ORDER_AMOUNT)
    }

    fn enter_call(&mut self, function: &Function) {
        let name = plain_name(&function.name);
        self.summary.trains_model |= name == TRAIN_MODEL;
        let is_mean_of_order = name == "avg" && self.reductions.last() == Some(&true);
        self.is_reduced |= is_mean_of_order || (name == "row_number" && is_per_order(function));
        self.summary.metrics.extend(called_metric(function));
        self.criteria
            .extend(function.filter.as_deref().map(address));
        if let Some(WindowType::WindowSpec(window)) = &function.over {
            self.mark_window(window);
        }
        let FunctionArguments::List(list) = &function.args else {
            return;
        };
        for clause in &list.clauses {
            if let FunctionArgumentClause::OrderBy(keys) = clause {
                self.mark_order(keys);
            }
        }
    }

    fn add_table(&mut self, name: &ObjectName) {
        if self.scopes.defines(name) {
            return;
        }
        self.summary.tables.extend(last_name(name));
        if !self.without_refunds.contains(&address(name)) {
            self.summary.tables_with_refunds.extend(last_name(name));
        }
    }

    fn add_joins(&mut self, from: &TableWithJoins) {
        for join in &from.joins {
            match constraint(&join.join_operator) {
                Some(JoinConstraint::On(condition)) => self.mark(std::slice::from_ref(condition)),
                Some(JoinConstraint::Natural) => self.summary.reads_unnamed_columns = true,
                Some(JoinConstraint::Using(names)) => self.add_columns(names),
                _ => {}
            }
        }
    }

    /// Adds the columns that `* EXCLUDE`, `* EXCEPT` and `* REPLACE` name.
    fn add_wildcard(&mut self, options: &WildcardAdditionalOptions) {
        self.summary.reads_unnamed_columns = true;
        match &options.opt_exclude {
            Some(ExcludeSelectItem::Single(name)) => self.add_columns(std::slice::from_ref(name)),
            Some(ExcludeSelectItem::Multiple(names)) => self.add_columns(names),
            None => {}
        }
        let columns = &mut self.summary.columns;
        if let Some(except) = &options.opt_except {
            columns.extend(name_of(&except.first_element));
            columns.extend(except.additional_elements.iter().filter_map(name_of));
        }
        for item in options.opt_replace.iter().flat_map(|list| &list.items) {
            columns.extend(name_of(&item.column_name));
        }
    }

    fn add_columns(&mut self, names: &[ObjectName]) {
        let names = names.iter().filter_map(last_name);
        self.summary.columns.extend(names);
    }

    fn mark(&mut self, criteria: &[Expr]) {
        self.criteria.extend(criteria.iter().map(address));
    }

    fn mark_order(&mut self, keys: &[OrderByExpr]) {
        self.criteria
            .extend(keys.iter().map(|key| address(&key.expr)));
    }

    fn mark_window(&mut self, window: &WindowSpec) {
        self.mark(&window.partition_by);
        self.mark_order(&window.order_by);
    }
}

/// Whether the operands of `expr` are added up, given whether `expr` itself is. Conditions,
/// quotients of columns and the arguments of other aggregates are not.
fn sums_operands(expr: &Expr, is_summed: bool) -> bool {
    match expr {
        Expr::Function(function) => match plain_name(&function.name).as_str() {
            "sum" | "avg" => true,
            "min" | "max" | "any_value" => false,
            _ => is_summed,
        },
        Expr::BinaryOp { op, right, .. } => {
            use BinaryOperator::{Divide, Minus, Multiply, Plus};
            let is_scaled = *op == Divide && matches!(**right, Expr::Value(_));
            is_summed && (is_scaled || matches!(op, Plus | Minus | Multiply))
        }
        Expr::Nested(_) | Expr::Cast { .. } | Expr::Case { .. } => is_summed,
        _ => false,
    }
}

fn is_grouped(select: &Select) -> bool {
    !matches!(&select.group_by, GroupByExpr::Expressions(keys, _) if keys.is_empty())
}

/// Whether `select` may return one row per order, judged by the names of its columns.
fn reduces_to_orders(select: &Select) -> bool {
    let mut names = select.projection.iter().filter_map(|item| match item {
        SelectItem::UnnamedExpr(expr) => column_of(expr),
        SelectItem::ExprWithAlias { alias, .. } => Some(normalized(alias)),
        _wildcard => Some(OCCURRENCE.to_owned()),
    });
    (is_grouped(select) || select.distinct.is_some())
        && names.any(|name| name == OCCURRENCE || name == ORDER_AMOUNT)
}

/// Whether a window function is computed over the lines of each order.
fn is_per_order(function: &Function) -> bool {
    let Some(WindowType::WindowSpec(window)) = &function.over else {
        return false;
    };
    let mut keys = window.partition_by.iter().filter_map(column_of);
    keys.any(|name| name == OCCURRENCE)
}

fn excludes_refunds(condition: &Expr) -> bool {
    match condition {
        Expr::Nested(inner) => excludes_refunds(inner),
        Expr::BinaryOp {
            left,
            op: BinaryOperator::And,
            right,
        } => excludes_refunds(left) || excludes_refunds(right),
        Expr::UnaryOp {
            op: UnaryOperator::Not,
            expr,
        }
        | Expr::IsNotTrue(expr) => {
            matches!(expr.as_ref(), Expr::Identifier(name) if name.value == IS_REFUND)
        }
        _ => false,
    }
}

pub(super) fn constraint(operator: &JoinOperator) -> Option<&JoinConstraint> {
    match operator {
        JoinOperator::Join(constraint)
        | JoinOperator::Inner(constraint)
        | JoinOperator::Left(constraint)
        | JoinOperator::LeftOuter(constraint)
        | JoinOperator::Right(constraint)
        | JoinOperator::RightOuter(constraint)
        | JoinOperator::FullOuter(constraint)
        | JoinOperator::CrossJoin(constraint)
        | JoinOperator::Semi(constraint)
        | JoinOperator::LeftSemi(constraint)
        | JoinOperator::RightSemi(constraint)
        | JoinOperator::Anti(constraint)
        | JoinOperator::LeftAnti(constraint)
        | JoinOperator::RightAnti(constraint)
        | JoinOperator::StraightJoin(constraint)
        | JoinOperator::AsOf { constraint, .. } => Some(constraint),
        _ => None,
    }
}
