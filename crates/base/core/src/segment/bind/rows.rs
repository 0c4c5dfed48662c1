//! Binds row subqueries: resolves tables and columns, and types conditions and aggregates.

use std::{borrow::Cow, collections::BTreeMap, rc::Rc};

use super::{
    certain::is_certain,
    date_bounds::compare_dates,
    error::BindError,
    events::EventBranch,
    family::{Family, family},
    set::Binder,
    timeline::time_column_hint,
};
use crate::{
    business_event::Branch,
    number::avg_scale,
    schema::{Column, Name, TableSchema},
    segment::{
        nearest,
        plan::{Node, NodeKind},
        row_plan::{JoinedTable, RowColumn, RowCondition, RowFigure, RowPlan, RowQuery, RowSource},
        rows::{Aggregate, ColumnRef, Join, Rows, Subquery},
        tree::Scalar,
    },
    value::{Value, ValueType},
};

/// Aliases of a table's declared time and event columns.
const ALIASES: [&str; 2] = ["ts", "event"];

/// The row subqueries bound so far, and the context for resolving column names.
#[derive(Debug, Default)]
pub(super) struct RowBinding {
    pub(super) plan: RowPlan,
    /// The source against which column names are currently resolved.
    pub(super) open: Option<usize>,
    /// The business event branch against which column names are currently resolved.
    pub(super) branch: Option<Rc<EventBranch>>,
    /// The queries of each result over business events, with its number. Their text does not
    /// identify them, because scopes can define an event differently.
    over_events: Vec<(Vec<RowQuery>, usize)>,
    /// Query numbers by source, text and zone, so that equal subqueries are computed once.
    known: BTreeMap<(usize, String, &'static str), usize>,
}

impl RowBinding {
    /// Stops later subqueries from reusing earlier ones, as is needed when `now()` changes.
    pub(super) fn stop_sharing(&mut self) {
        self.known.clear();
    }

    /// Adds the queries of one result, and returns its number.
    fn push(&mut self, parts: Vec<RowQuery>) -> usize {
        let first = self.plan.queries.len();
        for (position, mut query) in parts.into_iter().enumerate() {
            match &mut query.figure {
                RowFigure::FunnelPart(part) => part.first = first,
                _ => query.into = (position > 0).then_some(first),
            }
            self.plan.queries.push(query);
        }
        first
    }

    /// The result of at least one query over business events. Equal results are computed once.
    pub(super) fn event_result(&mut self, parts: Vec<RowQuery>) -> Node {
        if let Some((_, number)) = self.over_events.iter().find(|(known, _)| *known == parts) {
            return self.result(*number);
        }
        let number = self.push(parts.clone());
        self.over_events.push((parts, number));
        self.result(number)
    }

    fn result(&self, number: usize) -> Node {
        Node {
            value_type: self.plan.queries[number].value_type,
            kind: NodeKind::Rows(number),
        }
    }

    /// The position of a source, which is added unless the plan reads the same rows already.
    pub(super) fn source_number(&mut self, source: RowSource) -> usize {
        let sources = &mut self.plan.sources;
        let known = sources.iter().position(|known| {
            known.table == source.table
                && known.join == source.join
                && known.lookups == source.lookups
                && known.time == source.time
        });
        known.unwrap_or_else(|| {
            sources.push(source);
            sources.len() - 1
        })
    }

    /// The position of a column of a source's own table, which is added if needed.
    pub(super) fn own_column(&mut self, source: usize, name: &Name) -> Result<usize, BindError> {
        let source = &mut self.plan.sources[source];
        let column = stored(&source.table, name).ok_or_else(|| unknown(name, &[&source.table]))?;
        let read = RowColumn {
            joined: false,
            name: column.name.clone(),
            column_type: column.column_type,
            lookup: None,
        };
        Ok(place_of(source, read))
    }
}

impl Binder<'_> {
    /// Binds a subquery, or a column reference inside one.
    pub(super) fn of_rows(&mut self, scalar: &Scalar) -> Result<Node, BindError> {
        let rows = match scalar {
            Scalar::Column(column) => return self.column(column, scalar),
            Scalar::Subquery(query) => Cow::Borrowed(&query.rows),
            Scalar::Exists(rows) => Cow::Borrowed(&**rows),
            Scalar::Sequence(sequence) => Cow::Owned(sequence.rows()),
            Scalar::FunnelStep(funnel) => Cow::Owned(funnel.rows()),
            Scalar::PathStep(path) => Cow::Owned(path.rows()),
            _ => return Err(Self::misfit(scalar, "expected a subquery", "")),
        };
        if let Some(node) = self.of_events(scalar, &rows)? {
            return Ok(node);
        }
        let source = self.source(&rows, scalar)?;
        let key = (source, scalar.to_string(), self.zone.name());
        let number = match self.rows.known.get(&key) {
            Some(number) => *number,
            None => {
                let queries = match scalar {
                    Scalar::FunnelStep(funnel) if funnel.spans_tables() => {
                        self.funnel_parts(funnel, scalar)?
                    }
                    _ => vec![self.query(source, &rows, scalar)?],
                };
                let number = self.rows.push(queries);
                self.rows.known.insert(key, number);
                number
            }
        };
        Ok(self.rows.result(number))
    }

    pub(super) fn query(
        &mut self,
        source: usize,
        rows: &Rows,
        part: &Scalar,
    ) -> Result<RowQuery, BindError> {
        self.rows.open = Some(source);
        let RowCondition { tests, checks } = self.optional_condition(rows.filter.as_ref())?;
        let (figure, value_type) = match part {
            Scalar::Subquery(query) => self.figure(query, source, part)?,
            Scalar::Sequence(sequence) => self.sequence(sequence, source, part)?,
            Scalar::FunnelStep(funnel) => self.funnel_step(funnel, source, part)?,
            Scalar::PathStep(path) => self.path_step(path, source, part)?,
            _ => (RowFigure::Exists, ValueType::Bool),
        };
        self.rows.open = None;
        Ok(RowQuery {
            source,
            text: part.to_string(),
            tests,
            checks,
            figure,
            value_type,
            into: None,
            occurrence: None,
        })
    }

    /// Binds a row condition if there is one. Without a condition, every row matches.
    pub(super) fn optional_condition(
        &mut self,
        scalar: Option<&Scalar>,
    ) -> Result<RowCondition, BindError> {
        let bound = scalar.map(|condition| self.row_condition(condition));
        Ok(bound.transpose()?.unwrap_or_default())
    }

    /// Binds a condition on the rows of the source in [`RowBinding::open`].
    pub(super) fn row_condition(&mut self, condition: &Scalar) -> Result<RowCondition, BindError> {
        let mut parts = Vec::new();
        conjuncts(self.condition(condition)?, &mut parts);
        if self.rows.branch.is_some() {
            for part in &mut parts {
                if let Some(kind) = compare_dates(&part.kind) {
                    part.kind = kind;
                }
            }
        }
        let open = self.rows.open;
        let source = open.and_then(|open| self.rows.plan.sources.get(open));
        let columns = source.map_or(&[][..], |source| source.columns.as_slice());
        let certain = |node: &Node| is_certain(node, columns);
        let (tests, checks) = parts.into_iter().partition(certain);
        Ok(RowCondition { tests, checks })
    }

    fn figure(
        &mut self,
        query: &Subquery,
        source: usize,
        part: &Scalar,
    ) -> Result<(RowFigure, ValueType), BindError> {
        let aggregate = query.aggregate;
        let source = &self.rows.plan.sources[source];
        if aggregate.needs_time() && source.time_column().is_none() {
            let problem = format!(
                "table `{}` has no time column, which {}() requires",
                source.table.name,
                aggregate.name()
            );
            let hint = format!(
                "{}, or use min or max",
                time_column_hint(&source.table.name)
            );
            return Err(Self::misfit(part, problem, &hint));
        }
        let Some(argument) = &query.argument else {
            return Ok((RowFigure::Aggregate(aggregate, None), ValueType::Int));
        };
        let node = match aggregate {
            Aggregate::Sum | Aggregate::Avg => self.number(argument, part)?,
            _ => self.value(argument, None)?,
        };
        let value_type = match (aggregate, node.value_type) {
            (Aggregate::Count | Aggregate::CountDistinct, _) => ValueType::Int,
            (Aggregate::Avg, ValueType::Decimal(scale)) => ValueType::Decimal(avg_scale(scale)),
            (Aggregate::Avg, _) => ValueType::Decimal(avg_scale(0)),
            (Aggregate::Sum, ValueType::Null) => ValueType::Int,
            (Aggregate::Min | Aggregate::Max, found) if family(found) == Family::Bool => {
                let hint = "use EXISTS, or count(*) with a condition";
                return Err(Self::misfit(part, "boolean values cannot be ordered", hint));
            }
            (_, found) => found,
        };
        Ok((RowFigure::Aggregate(aggregate, Some(node)), value_type))
    }

    /// The position of the source for `rows`, which is added to the plan if needed.
    pub(super) fn source(&mut self, rows: &Rows, part: &Scalar) -> Result<usize, BindError> {
        let table = self.table(&rows.table)?;
        if !table.kind.is_of_people() {
            let problem = format!(
                "cannot select directly from reference table `{}`",
                table.name
            );
            let hint = "its rows do not belong to people: JOIN it to a table whose rows do";
            return Err(Self::misfit(part, problem, hint));
        }
        let join = rows.join.as_ref();
        let join = join
            .map(|join| Self::joined(&table, self.table(&join.table)?, join, part))
            .transpose()?;
        Ok(self.rows.source_number(RowSource {
            table,
            join,
            columns: Vec::new(),
            lookups: Vec::new(),
            time: None,
        }))
    }

    pub(super) fn table(&self, name: &Name) -> Result<TableSchema, BindError> {
        let Some(table) = self.scope.table(name.as_str()) else {
            let mut known = self.scope.table_names();
            known.extend(self.scope.business_event_names());
            let near = nearest(name.as_str(), known.iter().map(String::as_str));
            return Err(BindError::UnknownTable {
                name: name.clone(),
                nearest: near.map(str::to_owned),
            });
        };
        Ok(self.with_zone(table))
    }

    fn with_zone(&self, mut table: TableSchema) -> TableSchema {
        let zone = || self.outermost.name().to_owned();
        table.timezone.get_or_insert_with(zone);
        table
    }

    /// The table and the lookups of a branch of a business event.
    pub(super) fn branch_source(
        &self,
        branch: &Branch,
        part: &Scalar,
    ) -> Result<RowSource, BindError> {
        let table = self.with_zone(branch.table.clone());
        let mut lookups: Vec<JoinedTable> = Vec::new();
        for (join, reference) in branch.lookups.iter().zip(&branch.references) {
            let is_earlier = |one: &JoinedTable| join.through.as_ref() == Some(&one.table.name);
            let through = lookups.iter().position(is_earlier);
            let keys = through.map_or(&table, |earlier| &lookups[earlier].table);
            let joined = Self::joined(keys, self.with_zone(reference.clone()), join, part)?;
            lookups.push(JoinedTable { through, ..joined });
        }
        Ok(RowSource {
            table,
            join: None,
            columns: Vec::new(),
            lookups,
            time: None,
        })
    }

    fn joined(
        people: &TableSchema,
        table: TableSchema,
        join: &Join,
        part: &Scalar,
    ) -> Result<JoinedTable, BindError> {
        if table.kind.is_of_people() {
            let problem = format!("`{}` is not a reference table", table.name);
            let hint =
                "only reference tables can be joined: query this table in a separate subquery";
            return Err(Self::misfit(part, problem, hint));
        }
        let mut compared: Vec<&Name> = join
            .on
            .iter()
            .map(|(_, of_reference)| of_reference)
            .collect();
        compared.sort();
        let mut key: Vec<&Name> = table.key.iter().collect();
        key.sort();
        for (of_people, of_reference) in &join.on {
            let left = stored(people, of_people).ok_or_else(|| unknown(of_people, &[people]))?;
            let right = stored(&table, of_reference);
            let right = right.ok_or_else(|| unknown(of_reference, &[&table]))?;
            let left = left.column_type.value_type();
            let right = right.column_type.value_type();
            if left != right {
                let problem =
                    format!("`{of_people}` has type {left} but `{of_reference}` has type {right}");
                let hint = "joined columns must have the same type";
                return Err(Self::misfit(part, problem, hint));
            }
        }
        if compared != key {
            let names: Vec<&str> = key.iter().map(|name| name.as_str()).collect();
            let problem = format!(
                "the JOIN condition does not match the key of `{}`",
                table.name
            );
            let hint = format!("compare each key column exactly once: {}", names.join(", "));
            return Err(Self::misfit(part, problem, &hint));
        }
        let on = join.on.iter().map(|(of_people, of_reference)| {
            let left = stored(people, of_people).map_or(of_people, |column| &column.name);
            (left.clone(), of_reference.clone())
        });
        let on = on.collect();
        Ok(JoinedTable {
            table,
            on,
            through: None,
        })
    }

    fn column(&mut self, column: &ColumnRef, part: &Scalar) -> Result<Node, BindError> {
        // Unset the business event's branch meanwhile, because its expressions name stored columns.
        if let Some(branch) = self.rows.branch.take() {
            let node = self.event_column(&branch, column, part);
            self.rows.branch = Some(branch);
            return node;
        }
        let open = self.rows.open;
        let Some(source) = open.and_then(|open| self.rows.plan.sources.get_mut(open)) else {
            let problem = "a column is used outside a subquery";
            return Err(Self::misfit(part, problem, ""));
        };
        let is_named = |join: &JoinedTable| column.table.as_ref() == Some(&join.table.name);
        let lookup = source.lookups.iter().position(is_named);
        let joined = lookup.map(|number| &source.lookups[number]);
        let joined = joined.or(source.join.as_ref()).map(|join| &join.table);
        let tables: Vec<&TableSchema> = [&source.table].into_iter().chain(joined).collect();
        let has_tag = || self.scope.tag(column.name.as_str()).is_some();
        let (table, known) =
            resolve_column(&tables, column, part).map_err(|error| error.or_tag(has_tag))?;
        let read = RowColumn {
            joined: !table.kind.is_of_people(),
            name: known.name.clone(),
            column_type: known.column_type,
            lookup,
        };
        let is_alias = known.name != column.name;
        let zone = table.timezone.clone().unwrap_or_default();
        let value_type = read.column_type.value_type();
        let place = place_of(source, read);
        let node = Node {
            value_type,
            kind: NodeKind::Column(place),
        };
        // `ts` is always a timestamp: if the declared time is a date, it is that day's midnight.
        Ok(match (is_alias, value_type) {
            (true, ValueType::Date) => Node {
                value_type: ValueType::Timestamp,
                kind: NodeKind::LocalMidnight {
                    value: Box::new(node),
                    zone,
                },
            },
            _ => node,
        })
    }
}

fn place_of(source: &mut RowSource, read: RowColumn) -> usize {
    let place = source.columns.iter().position(|column| *column == read);
    place.unwrap_or_else(|| {
        source.columns.push(read);
        source.columns.len() - 1
    })
}

/// Resolves a column reference to exactly one column and its table.
fn resolve_column<'t>(
    tables: &[&'t TableSchema],
    column: &ColumnRef,
    part: &Scalar,
) -> Result<(&'t TableSchema, &'t Column), BindError> {
    let mut named = tables.to_vec();
    if let Some(name) = &column.table {
        named.retain(|table| table.name == *name);
    }
    let mut found = Vec::with_capacity(named.len());
    for table in &named {
        found.extend(stored(table, &column.name).map(|column| (*table, column)));
    }
    match found.as_slice() {
        [found] => Ok(*found),
        [] if named.is_empty() => {
            let problem = "unknown table qualifier";
            Err(Binder::misfit(part, problem, ""))
        }
        [] => Err(unknown(&column.name, &named)),
        [(first, _), ..] => {
            let problem = format!("column `{}` is ambiguous", column.name);
            let hint = format!(
                "both tables have it: qualify it, as in {}.{}",
                first.name, column.name
            );
            Err(Binder::misfit(part, problem, &hint))
        }
    }
}

/// Flattens nested ANDs into `into`, omitting TRUE.
fn conjuncts(node: Node, into: &mut Vec<Node>) {
    match node.kind {
        NodeKind::And(parts) => parts.into_iter().for_each(|part| conjuncts(part, into)),
        NodeKind::Literal(Value::Bool(true)) => {}
        _ => into.push(node),
    }
}

/// The column of that name, or else the declared column for the alias `ts` or `event`.
fn stored<'t>(table: &'t TableSchema, name: &Name) -> Option<&'t Column> {
    let declared = match name.as_str() {
        "ts" => table.time.as_ref(),
        "event" => table.event.as_ref(),
        _ => None,
    };
    let own = table.column(name.as_str());
    own.or_else(|| table.column(declared?.as_str()))
}

fn unknown(name: &Name, tables: &[&TableSchema]) -> BindError {
    let columns = tables.iter().flat_map(|table| {
        let aliases = ALIASES.into_iter().filter(|alias| {
            let alias = Name::new(alias);
            alias.is_ok_and(|alias| stored(table, &alias).is_some())
        });
        let own = table.columns.iter().map(|column| column.name.as_str());
        own.chain(aliases)
    });
    let nearest = nearest(name.as_str(), columns).map(str::to_owned);
    let tables: Vec<String> = tables.iter().map(|t| format!("`{}`", t.name)).collect();
    BindError::UnknownColumn {
        name: name.clone(),
        tables: tables.join(" and "),
        nearest,
        is_tag: false,
    }
}
