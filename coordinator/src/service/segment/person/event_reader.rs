//! Reads one person's part of the business events, for summaries and timelines.

use tagma_core::{
    ErrorKind, OneId, Value,
    business_event::{BusinessEvent, EventKind, EventRead, EventView, Expansion, Lines, expand},
    job::Workload,
    schema::TableSchema,
    segment::BindError,
};

use crate::{
    error::{Error, Result},
    service::{
        Context,
        read::{
            global_sql::SqlSnapshot,
            internal_sql::{Row, select_unscoped},
            point::ReadPoint,
        },
    },
};

/// Queries about a person who is known to be in the caller's row scope.
pub(super) struct EventReader<'a> {
    pub(super) point: &'a ReadPoint,
    pub(super) snapshot: SqlSnapshot,
    context: &'a Context,
    person: OneId,
}

impl<'a> EventReader<'a> {
    pub(super) fn new(context: &'a Context, point: &'a ReadPoint, person: OneId) -> Self {
        let at = (point.index, point.as_of);
        let mut snapshot = SqlSnapshot::at(&point.catalog, at, &point.cluster_zone);
        snapshot.workload = Workload::Serving;
        Self {
            point,
            snapshot,
            context,
            person,
        }
    }

    /// The events that the caller may see: purchases first, then confirmed ones, then by name.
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

    /// These columns of all lines, including those that do not count.
    pub(super) fn all_lines(&self, event: &BusinessEvent, columns: &[&str]) -> Result<Expansion> {
        let scope = self.point.catalog.event_scope(self.point.index);
        expand(event, &scope, &EventRead::new(columns, Lines::All)).map_err(|error| invalid(&error))
    }

    /// `SELECT results FROM source` over the person's rows. `rest` continues the `WHERE` clause.
    pub(super) async fn select(&self, results: &str, source: &str, rest: &str) -> Result<Vec<Row>> {
        let person = self.person.get();
        let sql = format!("SELECT {results} FROM {source} WHERE oneid = {person} {rest}");
        select_unscoped(self.context, self.point, &self.snapshot, &sql).await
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

fn invalid(error: &BindError) -> Error {
    Error::wrap(ErrorKind::Invalid, error).with_diagnostic(error.diagnostic())
}
