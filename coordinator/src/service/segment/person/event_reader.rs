//! Reads one person's part of the business events, for summaries and timelines.
//!
//! Planning a statement takes far longer than reading a person's rows, so the person's shard
//! computes a branch of an event from a bound plan. Lines that do not fit into its response are
//! streamed by one flat `SELECT` of the same branch.

use std::{collections::BTreeSet, ops::Range, time::Duration};

use arrow::{array::RecordBatch, error::ArrowError};
use futures::{
    StreamExt,
    stream::{self, BoxStream},
};
use tagma_core::{
    ErrorKind, OneId, Value,
    business_event::{
        Branch, BusinessEvent, EventKind, EventRead, EventView, Expansion, Lines, column, expand,
    },
    job::Workload,
    number::Decimal,
    schema::{Column, ColumnType, Name, TableSchema},
    segment::{BindError, CompareOp, Literal, Scalar, bind_lines},
};
use tagma_sql::values::cell;

use crate::{
    error::{Error, Result},
    service::{
        Context,
        read::{
            global_sql::{SqlSnapshot, failed},
            internal_sql::{Row, select_unscoped},
            point::ReadPoint,
        },
    },
};

/// The hidden column that numbers rows in order of arrival.
const SEQUENCE: &str = "_seq";

/// Reads the business events of one person, who is known to be in the caller's row scope.
pub(super) struct EventReader<'a> {
    pub(super) point: &'a ReadPoint,
    context: &'a Context,
    person: OneId,
}

impl<'a> EventReader<'a> {
    pub(super) fn new(context: &'a Context, point: &'a ReadPoint, person: OneId) -> Self {
        Self {
            point,
            context,
            person,
        }
    }

    fn sql_snapshot(&self) -> SqlSnapshot {
        let point = self.point;
        let at = (point.index, point.as_of);
        let mut snapshot = SqlSnapshot::at(&point.catalog, at, &point.cluster_zone);
        snapshot.workload = Workload::Serving;
        snapshot.shard = Some(self.person.shard());
        // Keep only the events' tables: each node that plans a statement first prepares every table
        // and tag of the snapshot.
        let events = point.catalog.business_events_at(point.index);
        let tables = BTreeSet::from_iter(events.into_iter().flat_map(BusinessEvent::tables));
        snapshot.tables.retain(|table| tables.contains(&table.name));
        snapshot.views.clear();
        snapshot.published.clear();
        snapshot.manifests.clear();
        snapshot
    }

    /// The visible business events: purchases first, then confirmed ones, then by name.
    pub(super) fn events(&self) -> Vec<&'a BusinessEvent> {
        let mut events = self.point.catalog.business_events_at(self.point.index);
        events.sort_by_key(|event| (event.kind != EventKind::Purchase, !event.confirmed));
        events
    }

    pub(super) fn schema(&self, event: &BusinessEvent) -> Result<TableSchema> {
        let scope = self.point.catalog.event_scope(self.point.index);
        event
            .view_schema(EventView::Lines, &scope)
            .map_err(|error| invalid(&error))
    }

    /// The expansion of `event` that selects `columns` of all lines, including those that do not
    /// count.
    pub(super) fn all_lines(&self, event: &BusinessEvent, columns: &[&str]) -> Result<Expansion> {
        let scope = self.point.catalog.event_scope(self.point.index);
        expand(event, &scope, &EventRead::new(columns, Lines::All)).map_err(|error| invalid(&error))
    }

    /// Batches of the person's lines in a branch, in any order. A row has the `columns` of the
    /// expansion, and then its `_seq`. Dropping the stream ends the query.
    pub(super) async fn lines(
        &self,
        branch: &Branch,
        columns: &[Column],
    ) -> Result<BoxStream<'static, Result<Vec<Row>>>> {
        let point = self.point;
        let scope = point.catalog.event_scope(point.index);
        let plan = bind_lines(branch, columns, &scope, point.as_of, &point.zone);
        let plan = plan.map_err(|error| invalid(&error))?;
        let router = &self.context.router;
        let lines = router.person_lines(&point.catalog, point.index, &plan, self.person);
        match lines.await? {
            Some(lines) => Ok(stream::iter([Ok(lines)]).boxed()),
            None => self.lines_in_sql(branch, columns).await,
        }
    }

    async fn lines_in_sql(
        &self,
        branch: &Branch,
        columns: &[Column],
    ) -> Result<BoxStream<'static, Result<Vec<Row>>>> {
        let mut snapshot = self.sql_snapshot();
        snapshot.declare([branch.table.clone()]);
        // Add `_seq` to the schemas: shards read the columns that a query's schema names, even
        // hidden ones.
        for table in snapshot.tables.iter_mut().chain(&mut snapshot.derived) {
            if table.kind.is_of_people() {
                table
                    .columns
                    .push(Column::new(name(SEQUENCE), ColumnType::Int));
            }
        }
        // Query one branch at a time: a `LIMIT` or a `UNION ALL` would add a sort by all columns.
        let sql = of_person(branch.clone(), self.person).sql(columns, &[SEQUENCE]);
        let query = (sql.as_str(), self.point.zone.as_str(), None);
        let answer = snapshot.ask(self.context, query, Duration::MAX).await?;
        let batches = answer.rows.then(|batch| async move {
            // Yield to other tasks, because with millions of lines the next batch is always ready.
            tokio::task::yield_now().await;
            let rows = rows_without_oneid(&batch.map_err(failed)?);
            rows.map_err(|error| Error::wrap(ErrorKind::Internal, &error))
        });
        Ok(batches.boxed())
    }

    /// `SELECT results FROM view` over the person's rows. `rest` continues the `WHERE` clause.
    pub(super) async fn select(&self, results: &str, view: &str, rest: &str) -> Result<Vec<Row>> {
        let person = self.person.get();
        let sql = format!("SELECT {results} FROM {view} WHERE oneid = {person} {rest}");
        select_unscoped(self.context, self.point, &self.sql_snapshot(), &sql).await
    }

    /// Marks the request as a reveal if the event's values can contain raw identifiers.
    pub(super) fn note_shown(&self, event: &BusinessEvent) {
        let names = event.tables().into_iter();
        let mut tables = names.filter_map(|name| self.point.table(name.as_str()));
        if tables.any(|table| has_identifier_column(&table)) {
            self.context.caller.note_reveal();
        }
    }
}

/// Makes a branch also select the columns `names` of its table as they are stored, without the
/// view's conversions. Returns their positions in `columns`.
pub(super) fn add_stored(
    branch: &mut Branch,
    columns: &mut Vec<Column>,
    names: &[Name],
) -> Range<usize> {
    let start = columns.len();
    for stored in names {
        let alias = name(&format!("_stored_{}", columns.len()));
        let declared = branch.table.column(stored.as_str());
        let column_type = declared.map_or(ColumnType::Text, |declared| declared.column_type);
        branch.columns.insert(alias.clone(), column(stored));
        columns.push(Column::new(alias, column_type));
    }
    start..columns.len()
}

/// The parts of an occurrence's key, which are at `positions`; empty if a part is NULL.
pub(super) fn key_in(row: &[Value], positions: Range<usize>) -> Vec<String> {
    let parts: Option<Vec<String>> = positions.map(|position| text_in(row, position)).collect();
    parts.unwrap_or_default()
}

fn of_person(mut branch: Branch, person: OneId) -> Branch {
    let mut conditions = vec![Scalar::Compare {
        op: CompareOp::Eq,
        left: Box::new(column(&name("oneid"))),
        right: Box::new(Scalar::Literal(Literal::Int(person.get().into()))),
    }];
    conditions.extend(branch.rows.filter.take());
    branch.rows.filter = Some(Scalar::And(conditions));
    branch
}

fn rows_without_oneid(batch: &RecordBatch) -> std::result::Result<Vec<Row>, ArrowError> {
    let mut rows = Vec::with_capacity(batch.num_rows());
    for row in 0..batch.num_rows() {
        let mut values = Vec::with_capacity(batch.num_columns());
        for array in batch.columns().iter().skip(1) {
            values.push(cell(array.as_ref(), row)?);
        }
        rows.push(values);
    }
    Ok(rows)
}

/// Whether the visible columns include raw identifiers.
pub(super) fn has_identifier_column(table: &TableSchema) -> bool {
    let mut sources = table.identifiers.iter();
    sources.any(|(_, source)| table.column(source.as_str()).is_some())
}

/// A value of a result row as text; `None` for NULL.
pub(super) fn text_in(row: &[Value], column: usize) -> Option<String> {
    row.get(column)
        .filter(|value| !value.is_null())
        .map(Value::to_text)
}

/// A timestamp of a result row in UTC microseconds; `None` for NULL.
pub(super) fn time_in(row: &[Value], column: usize) -> Option<i64> {
    match row.get(column)? {
        Value::Timestamp(micros) => Some(*micros),
        _ => None,
    }
}

/// An amount of a row of [`EventReader::lines`]; `None` for NULL.
pub(super) fn amount_in(row: &[Value], column: usize) -> Option<Decimal> {
    match row.get(column)? {
        Value::Int(number) => Decimal::new(*number, 0).ok(),
        Value::Decimal { unscaled, scale } => Decimal::new(*unscaled, *scale).ok(),
        _ => None,
    }
}

/// The position of a column in the rows of [`EventReader::lines`].
pub(super) fn position_of(columns: &[Column], name: &str) -> Option<usize> {
    columns.iter().position(|one| one.name.as_str() == name)
}

/// The name of a column that the reader adds.
pub(super) fn name(text: &str) -> Name {
    Name::new(text).expect("it is a valid name")
}

fn invalid(error: &BindError) -> Error {
    Error::wrap(ErrorKind::Invalid, error).with_diagnostic(error.diagnostic())
}
