//! `Source`: a campaign's event query over one table, as SQL for its rows or all their versions.

use std::{ops::Range, sync::Arc};

use arrow::array::RecordBatch;
use futures::{StreamExt, stream::BoxStream};
use tagma_core::{
    ErrorKind, OneId, ToMessage, Value,
    business_event::{
        Branch, BusinessEvent, EventRead, Lines, cancellation,
        columns::{CLASS, IS_COUNTED, ORDER_AMOUNT},
        expand,
    },
    catalog::Catalog,
    limits::SEGMENT_TEXT_BYTES_MAX,
    schema::{ARRIVAL, Column, ColumnType, KeyScope, Name, TableKind, TableSchema},
    segment::{ColumnRef, Literal, Scalar},
    sql_text::{quoted, string_literal},
    time::{Zone, print_date, print_timestamp, zone},
};
use tagma_delivery::{EventQuery, RowKey, RowOrigin};

use super::derived::DerivedRows;
use crate::{
    error::{Error, Result},
    service::delivery::{
        events::{condition_sql, time_error},
        goals::{SEQ, add_arrival_column},
        people::PeopleReader,
        table_rows::stored_column,
        values::{cell, oneids},
    },
};

/// Positions among a source's columns, which a query names `_c0`, `_c1` and so on.
pub(super) const MATCHES: usize = 0;
pub(super) const CANCELLED: usize = 1;
pub(super) const TIME: usize = 2;
pub(super) const VERSION: usize = 3;
pub(super) const ENTRY_KEY: usize = 4;

/// Maximum number of keys or arrival numbers in the `IN` list of one query.
pub(super) const LIST_MAX: usize = 2_000;

const NULL: &str = "CAST(NULL AS INT)";

/// One table of a validated event query.
pub(in crate::service::delivery) struct Source {
    /// The table's schema in the catalog.
    pub(super) table: TableSchema,
    /// The other tables that its queries read.
    pub(super) references: Vec<TableSchema>,
    /// Set if the source reads a derived table instead of the rows of `table`.
    pub(super) derived: Option<DerivedRows>,
    /// What its queries select from: the table, or a subquery with the columns of a business event.
    from: String,
    pub(super) is_business_event: bool,
    /// The stored time column.
    pub(super) time: Option<Name>,
    pub(super) columns: Vec<String>,
    pub(super) conditions: Range<usize>,
    pub(super) properties: Range<usize>,
    /// The positions of the columns with the table's own key.
    pub(super) line: Range<usize>,
    /// The keys that can identify a row. A campaign entry tracks its row by the first of them that
    /// has no null, or else by the last.
    pub(super) keys: Vec<Key>,
    /// The positions of the columns that are equal in all of a person's versions of a row. Empty if
    /// rows have no versions.
    pub(super) identity: Vec<usize>,
    pub(super) zone: Zone,
    pub(super) catalog: Arc<Catalog>,
}

pub(super) struct Key {
    /// As [`RowKey::source`].
    pub(super) name: String,
    pub(super) columns: Range<usize>,
}

/// Which rows of a `keyed` table a query reads.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Versions {
    Current,
    All,
}

/// A row of a query, with the source's columns and any further ones.
pub(super) struct Line {
    pub(super) oneid: OneId,
    pub(super) arrival: i64,
    pub(super) cells: Vec<Value>,
}

impl Line {
    pub(super) fn holds(&self, column: usize) -> bool {
        self.cells.get(column) == Some(&Value::Bool(true))
    }

    pub(super) fn literals(&self, columns: &Range<usize>) -> Vec<String> {
        self.cells[columns.clone()].iter().map(literal).collect()
    }
}

fn literal(value: &Value) -> String {
    match value {
        Value::Null => "NULL".to_owned(),
        Value::Text(text) => string_literal(text),
        Value::Date(day) => format!("DATE '{}'", print_date(*day)),
        Value::Timestamp(time) => format!("TIMESTAMP '{}'", print_timestamp(*time)),
        // Drops trailing zeros, because the column can gain decimal places later.
        Value::Decimal { scale: 1.., .. } => value
            .to_text()
            .trim_end_matches('0')
            .trim_end_matches('.')
            .to_owned(),
        _ => value.to_text(),
    }
}

/// The origin of a row of an `events` table. `value` is its value of the query's key, or its time.
pub(in crate::service::delivery) fn appended_origin(table: &Name, value: &Value) -> RowOrigin {
    let key = RowKey {
        source: table.to_string(),
        values: vec![literal(value)],
    };
    RowOrigin {
        key,
        ..RowOrigin::default()
    }
}

/// The default cancel condition for a row of a `keyed` table, which comes from the statuses of the
/// business events that read the table.
fn cancel_by_status(
    reader: &PeopleReader,
    query: &EventQuery,
    table: &TableSchema,
) -> Option<String> {
    let expected = Vec::from_iter(query.expected.as_ref()?.iter().map(String::as_str));
    let point = &reader.point;
    let condition = cancellation(&point.catalog, point.index, &table.name, &expected);
    let condition = condition.filter(|_| table.kind == TableKind::Keyed)?;
    Some(condition.to_string())
}

impl Source {
    /// One source for each table that `query` reads. Checks every name against what the reader's
    /// caller may see.
    pub(in crate::service::delivery) fn all(
        reader: &PeopleReader,
        query: &EventQuery,
    ) -> Result<Vec<Arc<Self>>> {
        let view = reader.trigger_table(&query.table)?;
        let column = |name: &String| stored_column(&view, name).map(|name| quoted(&name));
        let condition = |text: Option<&String>, default: &str| -> Result<String> {
            let sql = condition_sql(reader, &view, text)?;
            Ok(format!(
                "coalesce({}, FALSE)",
                sql.as_deref().unwrap_or(default)
            ))
        };
        let mut columns = vec![NULL.to_owned(); ENTRY_KEY + 1];
        columns[MATCHES] = condition(query.filter.as_ref(), "TRUE")?;
        let cancel = query.cancel.clone();
        let cancel = cancel.or_else(|| cancel_by_status(reader, query, &view));
        columns[CANCELLED] = condition(cancel.as_ref(), "FALSE")?;
        if let Some(key) = &query.key {
            columns[ENTRY_KEY] = column(key)?;
        }
        for text in &query.conditions {
            columns.push(condition(Some(text), "TRUE")?);
        }
        for name in &query.properties {
            columns.push(column(name)?);
        }
        if let Some(event) = reader.business_event(&query.table) {
            return Self::of_event(reader, query, event, &view, &columns);
        }
        let mut source = Self::new(reader, query, view, columns)?;
        source.add_keys(query, &source.table.name.to_string(), &[]);
        Ok(vec![Arc::new(source)])
    }

    fn new(
        reader: &PeopleReader,
        query: &EventQuery,
        table: TableSchema,
        columns: Vec<String>,
    ) -> Result<Self> {
        let zone_name = table
            .timezone
            .as_ref()
            .unwrap_or(&reader.point.cluster_zone);
        let first_property = columns.len() - query.properties.len();
        Ok(Self {
            references: Vec::new(),
            derived: None,
            from: quoted(&table.name),
            is_business_event: false,
            time: table.time.clone(),
            conditions: ENTRY_KEY + 1..first_property,
            properties: first_property..columns.len(),
            line: 0..0,
            keys: Vec::new(),
            identity: Vec::new(),
            zone: zone(zone_name).map_err(time_error)?,
            catalog: reader.context.catalog(),
            columns,
            table,
        })
    }

    fn of_event(
        reader: &PeopleReader,
        query: &EventQuery,
        event: &BusinessEvent,
        view: &TableSchema,
        columns: &[String],
    ) -> Result<Vec<Arc<Self>>> {
        let point = &reader.point;
        let mut read = EventRead::new(&[CLASS, IS_COUNTED], Lines::All);
        // Read `order_amount` only on request: for an order that is several rows, it needs all of
        // them.
        let names_amount = columns.iter().any(|sql| sql.contains(ORDER_AMOUNT));
        let names = view.columns.iter().map(|one| one.name.clone());
        read.columns
            .extend(names.filter(|name| names_amount || name.as_str() != ORDER_AMOUNT));
        let expansion = expand(event, &point.catalog.event_scope(point.index), &read);
        let expansion =
            expansion.map_err(|error| Error::new(ErrorKind::Invalid, error.to_message()))?;
        let mut columns = columns.to_vec();
        columns[MATCHES] += &format!(" AND _selected AND {IS_COUNTED}");
        columns[CANCELLED] +=
            &format!(" OR NOT _selected OR \"{CLASS}\" IN ('cancelled', 'refunded')");
        let mut sources = Vec::new();
        for mut branch in expansion.branches.into_iter().filter(|one| !one.is_refund) {
            let declared = &event.sources[branch.source_number];
            let table = point.named_table(declared.table.as_str())?;
            let mut source = Self::new(reader, query, table, columns.clone())?;
            source.is_business_event = true;
            let mut relation = None;
            let mut passed = Vec::new();
            if branch.table.name != declared.table {
                (relation, passed) = source.add_derived(reader, declared, &mut branch)?;
            }
            let read = expansion.columns.clone();
            let relation = relation.as_deref();
            source.from = event_lines(branch.clone(), read, &source.table, relation, &passed);
            source.references.extend_from_slice(&branch.references);
            source.time = Some(branch.time.clone());
            let name = format!("{}.{}", declared.table, branch.source);
            source.add_keys(query, &name, &branch.occurrence);
            sources.push(Arc::new(source));
        }
        Ok(sources)
    }

    /// The SQL name under which the source's queries read a stored column.
    pub(super) fn stored(&self, name: &Name) -> String {
        match self.table.columns.iter().position(|one| one.name == *name) {
            Some(number) if self.is_business_event => format!("_stored_{number}"),
            _ => quoted(name),
        }
    }

    /// Adds a column, and returns its position.
    pub(super) fn add_column(&mut self, sql: String) -> usize {
        self.columns.push(sql);
        self.columns.len() - 1
    }

    pub(super) fn add_stored(&mut self, names: &[Name]) -> Range<usize> {
        let first = self.columns.len();
        let columns = Vec::from_iter(names.iter().map(|name| self.stored(name)));
        self.columns.extend(columns);
        first..self.columns.len()
    }

    fn add_key(&mut self, source: &str, names: &[Name]) -> Range<usize> {
        let columns = self.add_stored(names);
        if !names.is_empty() {
            let names = Vec::from_iter(names.iter().map(Name::as_str)).join(",");
            self.keys.push(Key {
                name: format!("{source}({names})"),
                columns: columns.clone(),
            });
        }
        columns
    }

    /// Adds the columns that say which row a version belongs to, and in which order.
    fn add_keys(&mut self, query: &EventQuery, name: &str, occurrence: &[Name]) {
        if let Some(time) = &self.time {
            self.columns[TIME] = self.stored(time);
        }
        if let Some(version) = &self.table.version {
            self.columns[VERSION] = self.stored(version);
        }
        let occurrence = self.add_key(name, occurrence);
        let entry_key = query.key.as_ref().map(|_| ENTRY_KEY);
        if self.is_keyed() {
            self.line = self.add_key(name, &self.table.key.clone());
            self.identity = self.line.clone().chain(entry_key).collect();
            if let Some(derived) = &self.derived {
                self.identity.extend(&derived.line_identity);
            }
            return;
        }
        let column = entry_key.unwrap_or(TIME);
        self.keys.push(Key {
            name: name.to_owned(),
            columns: column..column + 1,
        });
        if !query.omits_repeats || !self.is_business_event {
            return;
        }
        self.identity.extend(entry_key);
        if !occurrence.is_empty() {
            let [first, time] = [occurrence.start, TIME].map(|one| self.columns[one].clone());
            self.identity.extend(occurrence.chain([self.columns.len()]));
            self.columns
                .push(format!("CASE WHEN {first} IS NULL THEN {time} END"));
        } else if self.type_of(self.time.as_ref()) == Some(ColumnType::Timestamp) {
            self.identity.push(TIME);
        } else {
            let names = Vec::from_iter(self.table.columns.iter().map(|one| one.name.clone()));
            let all = self.add_stored(&names);
            self.identity.extend(all);
        }
    }

    /// As [`RowOrigin::line`].
    pub(super) fn line_name(&self, line: &Line) -> String {
        let own = line.literals(&self.line).join(",");
        if own.is_empty() {
            return own;
        }
        format!("{},{own}", self.table.name)
    }

    pub(super) fn is_keyed(&self) -> bool {
        self.table.kind == TableKind::Keyed
    }

    pub(super) fn is_table_wide(&self) -> bool {
        self.is_keyed() && self.table.key_scope == Some(KeyScope::Table)
    }

    pub(super) fn type_of(&self, column: Option<&Name>) -> Option<ColumnType> {
        self.table.queried_type(column?)
    }

    /// A query for the [`Line`]s that satisfy a condition.
    pub(super) fn lines_sql(&self, condition: &str) -> String {
        let mut sql = format!("SELECT oneid, {SEQ} AS _arrival");
        for (number, column) in self.columns.iter().enumerate() {
            sql += &format!(", {column} AS _c{number}");
        }
        format!("{sql} FROM {} WHERE {condition}", self.from)
    }

    /// A condition that selects at least the rows that have one of `keys` in `columns`. A query has
    /// a limited length, so it lists only the most selective column.
    pub(super) fn among(&self, columns: &Range<usize>, keys: &[&Vec<String>]) -> String {
        let lists = (0..columns.len()).map(|part| {
            let mut values = Vec::from_iter(keys.iter().map(|key| key[part].as_str()));
            values.sort_unstable();
            values.dedup();
            (
                values.len(),
                values.join(", "),
                &self.columns[columns.start + part],
            )
        });
        match lists
            .filter(|list| list.1.len() < SEGMENT_TEXT_BYTES_MAX / 2)
            .max()
        {
            Some((_, list, column)) => format!("({column} IN ({list}) OR {column} IS NULL)"),
            None => "TRUE".to_owned(),
        }
    }

    pub(super) async fn batches(
        &self,
        reader: &PeopleReader,
        versions: Versions,
        sql: &str,
    ) -> Result<BoxStream<'static, Result<RecordBatch>>> {
        let mut table = if versions == Versions::All && self.is_keyed() {
            all_versions(&self.table)
        } else {
            self.table.clone()
        };
        add_arrival_column(&mut table);
        let mut tables = self.references.clone();
        tables.push(table);
        reader.select_from(tables, sql).await
    }

    /// Runs a query whose first columns are those of [`Self::lines_sql`].
    pub(super) async fn lines(
        &self,
        reader: &PeopleReader,
        versions: Versions,
        sql: &str,
    ) -> Result<BoxStream<'static, Result<Vec<Line>>>> {
        let batches = self.batches(reader, versions, sql).await?;
        Ok(batches.map(|batch| decode(&batch?)).boxed())
    }
}

/// The schema by which a query reads every version of the rows of a `keyed` table.
pub(super) fn all_versions(table: &TableSchema) -> TableSchema {
    TableSchema {
        kind: TableKind::Events,
        key: Vec::new(),
        version: None,
        key_scope: None,
        ..table.clone()
    }
}

/// Whether SQL can read a column of `table`. Only the internal arrival column of a child table
/// cannot be read.
pub(super) fn is_in_sql(table: &TableSchema, column: &Column) -> bool {
    column.name.as_str() != ARRIVAL || !table.is_internal_column(ARRIVAL)
}

/// A subquery for all rows of `relation`, or else of the branch's table, with the business event's
/// `columns`, those of the stored `table`, and `passed`. The branch's filter becomes the column
/// `_selected`, because a row can start or cease to pass it.
fn event_lines(
    mut branch: Branch,
    mut columns: Vec<Column>,
    table: &TableSchema,
    relation: Option<&str>,
    passed: &[String],
) -> String {
    let boolean = |flag| Scalar::Literal(Literal::Bool(flag));
    let filter = branch.rows.filter.take().unwrap_or(boolean(true));
    let mut add = |name: &str, column_type, value| {
        let name = Name::new(name).expect("a valid name");
        branch.columns.insert(name.clone(), value);
        columns.push(Column { name, column_type });
    };
    add(
        "_selected",
        ColumnType::Bool,
        Scalar::Coalesce(vec![filter, boolean(false)]),
    );
    let stored = table.columns.iter().enumerate();
    for (number, column) in stored.filter(|(_, column)| is_in_sql(table, column)) {
        let value = Scalar::Column(ColumnRef {
            table: None,
            name: column.name.clone(),
        });
        add(&format!("_stored_{number}"), column.column_type, value);
    }
    let extra = Vec::from_iter(passed.iter().map(String::as_str).chain([SEQ]));
    let sql = match relation {
        Some(relation) => branch.sql_over(relation, &columns, &extra),
        None => branch.sql(&columns, &extra),
    };
    format!("({sql}) AS event_lines")
}

fn decode(batch: &RecordBatch) -> Result<Vec<Line>> {
    let mut lines = Vec::with_capacity(batch.num_rows());
    for (row, oneid) in oneids(batch)?.into_iter().enumerate() {
        let Value::Int(arrival) = cell(batch.column(1), row)? else {
            return Err(Error::new(ErrorKind::Internal, "a row has no arrival"));
        };
        let cells = batch.columns()[2..].iter().map(|column| cell(column, row));
        lines.push(Line {
            oneid,
            arrival: arrival as i64,
            cells: cells.collect::<Result<_>>()?,
        });
    }
    Ok(lines)
}
