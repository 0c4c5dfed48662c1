//! Binds a subquery over a business event as one query per branch of the event's expansion.

use std::{collections::BTreeSet, rc::Rc};

use super::{
    error::BindError,
    family::common,
    fold::{folded, literal},
    set::Binder,
};
use crate::{
    business_event::{
        AmountRead, Branch, BusinessEvent, EventRead, Grain, Lines, columns, expand_in_zone,
    },
    meanings::MeaningChange,
    schema::{Column, Name},
    segment::{
        conjuncts::EVENT,
        plan::{Node, NodeKind},
        row_plan::{OccurrenceKey, RowFigure, RowQuery},
        rows::{Aggregate, ColumnRef, Rows, Subquery},
        timeline::{FunnelMode, FunnelStep},
        tree::{ArithmeticOp, Literal, Scalar},
        warning::Warning,
    },
    value::{Value, ValueType},
};

/// A branch of a business event, with its source in the plan.
#[derive(Debug)]
pub(super) struct EventBranch {
    event: Name,
    /// The event's columns that are read.
    columns: Vec<Column>,
    pub(super) expanded: Branch,
    pub(super) source: usize,
}

impl Binder<'_> {
    /// Binds `call`, which selects `rows`. Returns `None` if it reads no business event.
    pub(super) fn of_events(
        &mut self,
        call: &Scalar,
        rows: &Rows,
    ) -> Result<Option<Node>, BindError> {
        match call {
            Scalar::FunnelStep(funnel) => return self.event_funnel(funnel, call),
            Scalar::Subquery(query) if query.aggregate == Aggregate::Metric => {
                return self.metric(query, call).map(Some);
            }
            _ => {}
        }
        let Some(event) = self.scope.business_event(rows.table.as_str()) else {
            return Ok(None);
        };
        let mut read = event_read(&[call]);
        if let Scalar::Subquery(query) = call {
            if let (Aggregate::Sum | Aggregate::Avg, Some(sum)) = (query.aggregate, &query.argument)
            {
                check_summand(&event, sum)?;
            }
            if query.aggregate == Aggregate::Sum {
                read.lines = Lines::WithRefunds;
            }
        }
        let by_occurrence = match call {
            Scalar::Sequence(_) | Scalar::PathStep(_) => true,
            Scalar::Subquery(query) if counts_rows(query) => {
                let zone = self.outermost.name();
                let lines = expand_in_zone(&event, self.scope, &read, zone, None)?.branches;
                lines.iter().any(|branch| branch.has_several_lines)
                    && self.follows(MeaningChange::CountsOrders)
            }
            _ => false,
        };
        let parts = match call {
            Scalar::Subquery(query) if by_occurrence => {
                let count = Scalar::Subquery(Box::new(Subquery {
                    argument: None,
                    ..(**query).clone()
                }));
                self.event_queries(&event, rows, &read, &count, true)?
            }
            _ => self.event_queries(&event, rows, &read, call, by_occurrence)?,
        };
        Ok(Some(self.rows.event_result(parts)))
    }

    fn event_funnel(
        &mut self,
        funnel: &FunnelStep,
        call: &Scalar,
    ) -> Result<Option<Node>, BindError> {
        let mut tables = funnel.tables().into_iter();
        let Some(event) = tables.find_map(|name| self.scope.business_event(name.as_str())) else {
            return Ok(None);
        };
        // An occurrence fills only one step.
        let mut once = funnel.clone();
        once.rule.modes.insert(FunnelMode::Once);
        let parts = if once.spans_tables() {
            self.funnel_parts(&once, call)?
        } else {
            let once = Scalar::FunnelStep(Box::new(once));
            let read = event_read(&[call]);
            let mut parts = self.event_queries(&event, &funnel.rows(), &read, &once, true)?;
            parts[0].text = call.to_string();
            parts
        };
        Ok(Some(self.rows.event_result(parts)))
    }

    /// Binds `call` as one query per branch of `event`: at least one, all with the same types.
    pub(super) fn event_queries(
        &mut self,
        event: &BusinessEvent,
        rows: &Rows,
        read: &EventRead,
        call: &Scalar,
        by_occurrence: bool,
    ) -> Result<Vec<RowQuery>, BindError> {
        if let Scalar::Subquery(query) = call
            && let Some(value) = &query.argument
            && query.aggregate != Aggregate::Count
        {
            let amounts = AmountRead::of_value(&event.name, value, rows.filter.as_ref());
            self.rows.plan.amounts.extend(amounts);
        }
        let mut parts = Vec::new();
        let read = EventRead {
            grain: grain(call, by_occurrence),
            ..read.clone()
        };
        for branch in self.branches(event, rows, &read, call)? {
            self.open_branch(&branch);
            let query = self.query(branch.source, rows, call)?;
            parts.push(self.close_branch(&branch, query, by_occurrence)?);
        }
        let arguments = parts
            .iter_mut()
            .filter_map(|query| match &mut query.figure {
                RowFigure::Aggregate(_, argument) => argument.as_mut(),
                _ => None,
            });
        self.widen(arguments.collect(), call)?;
        let result_type = widest(parts.iter().map(|query| query.value_type), call)?;
        for query in &mut parts {
            query.value_type = result_type;
        }
        Ok(without_empty(parts))
    }

    /// Expands a business event, and adds the source of each branch to the plan. Returns at least
    /// one branch.
    pub(super) fn branches(
        &mut self,
        event: &BusinessEvent,
        rows: &Rows,
        read: &EventRead,
        call: &Scalar,
    ) -> Result<Vec<Rc<EventBranch>>, BindError> {
        if rows.join.is_some() {
            let problem = format!("business event `{}` cannot have a JOIN", event.name);
            let hint = "add the reference table to the event's `lookups` and `properties`";
            return Err(Self::misfit(call, problem, hint));
        }
        let query_zone = Some(self.zone.name());
        let expansion = expand_in_zone(event, self.scope, read, self.outermost.name(), query_zone)?;
        if expansion.branches.is_empty() {
            return Err(Self::misfit(call, "the business event has no sources", ""));
        }
        self.rows.plan.events.insert(event.name.clone());
        let warning = Warning::TestsLineAmount {
            event: event.name.clone(),
        };
        if expansion.branches.iter().any(|one| one.has_several_lines)
            && names_amount(read)
            && compares_amount(call)
            && !self.warnings.contains(&warning)
        {
            self.warnings.push(warning);
        }
        let mut branches = Vec::new();
        for expanded in expansion.branches {
            let mut source = self.branch_source(&expanded, call)?;
            if source.table.time.as_ref() != Some(&expanded.time) {
                source.time = Some(expanded.time.clone());
            }
            let source = self.rows.source_number(source);
            branches.push(Rc::new(EventBranch {
                event: event.name.clone(),
                columns: expansion.columns.clone(),
                expanded,
                source,
            }));
        }
        Ok(branches)
    }

    /// Resolves column names as those of the branch's business event, until [`Self::close_branch`].
    pub(super) fn open_branch(&mut self, branch: &Rc<EventBranch>) {
        self.rows.open = Some(branch.source);
        self.rows.branch = Some(Rc::clone(branch));
    }

    /// Restricts a query to the lines of its branch, and groups them if `by_occurrence` is set.
    pub(super) fn close_branch(
        &mut self,
        branch: &EventBranch,
        mut query: RowQuery,
        by_occurrence: bool,
    ) -> Result<RowQuery, BindError> {
        let expanded = &branch.expanded;
        self.rows.branch = None;
        self.rows.open = Some(branch.source);
        let lines = self.optional_condition(expanded.rows.filter.as_ref())?;
        self.rows.open = None;
        query.tests.extend(lines.tests);
        query.checks.extend(lines.checks);
        if by_occurrence && !expanded.is_refund && !expanded.occurrence.is_empty() {
            let key = expanded.occurrence.iter();
            let key = key.map(|name| self.rows.own_column(branch.source, name));
            query.occurrence = Some(OccurrenceKey {
                source: expanded.source_number,
                columns: key.collect::<Result<_, _>>()?,
            });
        }
        Ok(query)
    }

    /// Binds a column of a business event to the expression that computes it in `branch`.
    pub(super) fn event_column(
        &mut self,
        branch: &EventBranch,
        column: &ColumnRef,
        part: &Scalar,
    ) -> Result<Node, BindError> {
        if column
            .table
            .as_ref()
            .is_some_and(|name| *name != branch.event)
        {
            return Err(Self::misfit(part, "unknown table qualifier", ""));
        }
        let declared = branch.columns.iter().find(|own| own.name == column.name);
        let Some((declared, scalar)) = declared.zip(branch.expanded.columns.get(&column.name))
        else {
            let problem = "only SQL can read a key that has several columns or types";
            let hint = format!("count occurrences with metric({}.count)", branch.event);
            return Err(Self::misfit(part, problem, &hint));
        };
        let declared = declared.column_type.value_type();
        let node = self.value(scalar, None)?;
        Ok(match (node.value_type, declared) {
            (ValueType::Null, _) => literal(declared, Value::Null),
            (ValueType::Date, ValueType::Timestamp) => {
                let table = &self.rows.plan.sources[branch.source].table;
                let kind = NodeKind::LocalMidnight {
                    value: Box::new(node),
                    zone: table.timezone.clone().unwrap_or_default(),
                };
                folded(declared, kind)
            }
            _ => node,
        })
    }

    /// Converts the values of one expression in several branches to their common type.
    pub(super) fn widen(&self, nodes: Vec<&mut Node>, call: &Scalar) -> Result<(), BindError> {
        let wanted = widest(nodes.iter().map(|node| node.value_type), call)?;
        for node in nodes.into_iter().filter(|node| node.value_type != wanted) {
            // COALESCE rescales a number to its own type.
            *node = folded(wanted, NodeKind::Coalesce(vec![self.lifted(node.clone())]));
        }
        Ok(())
    }
}

/// Whether it is `count(*)` or its other spelling, `count(1)`.
fn counts_rows(query: &Subquery) -> bool {
    query.aggregate == Aggregate::Count
        && matches!(
            query.argument,
            None | Some(Scalar::Literal(Literal::Int(_)))
        )
}

/// Checks the columns whose values a sum adds up. Conditions and divisors may read any column.
fn check_summand(event: &BusinessEvent, value: &Scalar) -> Result<(), BindError> {
    let check = |part: &Scalar| check_summand(event, part);
    match value {
        Scalar::Column(read) => event.check_sum(&read.name).map_err(BindError::Definition),
        Scalar::Arithmetic { op, left, .. } if *op == ArithmeticOp::Div => check(left),
        Scalar::Arithmetic { left, right, .. } => check(left).and_then(|()| check(right)),
        Scalar::Coalesce(values) => values.iter().try_for_each(check),
        Scalar::Case {
            branches,
            otherwise,
        } => {
            let results = branches.iter().map(|(_, result)| result);
            results.chain(otherwise.as_deref()).try_for_each(check)
        }
        _ => Ok(()),
    }
}

fn widest(
    mut types: impl Iterator<Item = ValueType>,
    call: &Scalar,
) -> Result<ValueType, BindError> {
    let widest = types.try_fold(ValueType::Null, common);
    widest.ok_or_else(|| Binder::misfit(call, "the event's sources have incompatible types", ""))
}

/// What `scalars` need of a business event: the columns that they name, and refund lines only if
/// they name `is_refund`.
pub(super) fn event_read(scalars: &[&Scalar]) -> EventRead {
    // Always read `event`: it is a constant, and the default label of `path_step`.
    let mut names = BTreeSet::from([EVENT.clone()]);
    let mut open = scalars.to_vec();
    while let Some(scalar) = open.pop() {
        if let Scalar::Column(column) = scalar {
            names.insert(column.name.clone());
        }
        scalar.each_child(&mut |child| open.push(child));
    }
    let names_refunds = names.iter().any(|name| name.as_str() == columns::IS_REFUND);
    EventRead {
        columns: names,
        lines: if names_refunds {
            Lines::WithRefunds
        } else {
            Lines::Counted
        },
        grain: Grain::Lines,
    }
}

fn is_amount(value: &Scalar) -> bool {
    matches!(value, Scalar::Column(read) if columns::AMOUNTS.contains(&read.name.as_str()))
}

fn names_amount(read: &EventRead) -> bool {
    let is_read = |name: &&str| read.columns.contains(*name);
    columns::AMOUNTS.iter().any(is_read)
}

/// Whether one row per order gives `call` the same result as its lines.
pub(super) fn grain(call: &Scalar, by_occurrence: bool) -> Grain {
    let reads_amount = |value: &Scalar| names_amount(&event_read(&[value]));
    let needs_lines = match call {
        Scalar::Subquery(query) => match (query.aggregate, &query.argument) {
            (Aggregate::Sum, Some(argument)) if is_amount(argument) => {
                query.rows.filter.as_ref().is_some_and(reads_amount)
            }
            (Aggregate::Count, None) if by_occurrence => reads_amount(call),
            (Aggregate::Min | Aggregate::Max | Aggregate::CountDistinct, _) => reads_amount(call),
            _ => true,
        },
        _ => reads_amount(call),
    };
    if needs_lines {
        Grain::Lines
    } else {
        Grain::Orders
    }
}

/// Whether `value` compares a line's amount with something other than 0. A comparison with 0 only
/// tests the sign.
fn compares_amount(value: &Scalar) -> bool {
    let is_paid = |value: &Scalar| {
        let names = [columns::AMOUNT, columns::NET_AMOUNT];
        matches!(value, Scalar::Column(read) if names.contains(&read.name.as_str()))
    };
    let is_zero = |value: &Scalar| *value == Scalar::Literal(Literal::Int(0));
    let mut found = match value {
        Scalar::Compare { left, right, .. } => {
            (is_paid(left) && !is_zero(right)) || (is_paid(right) && !is_zero(left))
        }
        Scalar::Between { value, .. } => is_paid(value),
        _ => false,
    };
    value.each_child(&mut |child| found |= compares_amount(child));
    found
}

/// Whether constants keep every row from contributing to the query's result.
pub(super) fn is_empty(query: &RowQuery) -> bool {
    let is_null = |node: &Node| node.kind == NodeKind::Literal(Value::Null);
    let is_false = |node: &Node| node.kind == NodeKind::Literal(Value::Bool(false));
    query
        .tests
        .iter()
        .any(|test| is_null(test) || is_false(test))
        || matches!(&query.figure, RowFigure::Aggregate(_, Some(argument)) if is_null(argument))
}

/// Drops the queries that read nothing. One always stays, to hold the result.
pub(super) fn without_empty(mut parts: Vec<RowQuery>) -> Vec<RowQuery> {
    if parts.iter().all(is_empty) {
        parts.truncate(1);
    } else {
        parts.retain(|query| !is_empty(query));
    }
    parts
}
