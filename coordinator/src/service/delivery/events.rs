//! Reads the rows on which campaigns start, and for which they wait.
//!
//! A row keeps its arrival number (`_seq`) when it moves to another person, or returns after an
//! undo. New rows are therefore those above a number, at any later snapshot and under any leader.
//! Keyed tables and business events are read by [`super::changes`].

use std::{
    collections::HashSet,
    fmt,
    hash::{DefaultHasher, Hash, Hasher},
    ops::Range,
    sync::Arc,
};

use arrow::array::RecordBatch;
use futures::{StreamExt, TryStreamExt, stream::BoxStream};
use tagma_core::{
    ErrorKind, LogIndex, Message, OneId, RowSeq, ToMessage, Value,
    catalog::Catalog,
    message,
    schema::{Column, ColumnType, Name, RowSelection, TableKind, TableSchema},
    segment::{Expr, Scalar},
    sql_text::quoted,
    time::{TimeError, Zone, local_date, local_midnight, print_date, print_timestamp, zone},
};
use tagma_delivery::{EventQuery, EventRow, NEW_EVENTS_MAX};

use super::{
    changes::{Source, appended_origin},
    goals::{SEQ, TIME_MAX, TIME_MIN, add_arrival_column},
    people::PeopleReader,
    table_rows::{ranges, stored_column},
    values::{cell, oneids},
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::Context,
};

/// A position in the rows of a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Position {
    /// All rows up to this index have been returned.
    index: LogIndex,
    /// When `index` was read, in Unix microseconds.
    time: i64,
    /// The first arrival number (`_seq`) that has not been returned.
    next: i64,
}

/// A valid query of an `events` table as SQL.
struct Selection {
    /// The table's schema, with the arrival number (`_seq`) added as a column.
    table: TableSchema,
    filter: Option<String>,
    /// The SQL of the selected columns: the time, the key, the conditions, the properties, and the
    /// rest of a row's identity.
    columns: Vec<String>,
    conditions: usize,
    properties: usize,
    zone: Zone,
    catalog: Arc<Catalog>,
}

/// The identity of a row, which stays the same if a later load repeats it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
struct Identity {
    hash: u64,
    has_time: bool,
}

type Identified = (EventRow, Identity);

impl Position {
    fn after(index: LogIndex) -> Self {
        Self {
            index,
            time: now_micros(),
            next: RowSeq::end_of(index).0,
        }
    }

    fn parse(text: &str) -> Result<Self> {
        let numbers = Vec::from_iter(text.split('@').map(|part| part.parse::<i64>().ok()));
        let [Some(index), Some(time), Some(next)] = numbers[..] else {
            let message = format!("`{text}` is not a position in a table");
            return Err(Error::new(ErrorKind::Corrupt, message));
        };
        let index = LogIndex(index.cast_unsigned());
        Ok(Self { index, time, next })
    }
}

impl fmt::Display for Position {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}@{}@{}", self.index.0, self.time, self.next)
    }
}

/// As [`tagma_delivery::Host::new_events`].
pub(super) async fn new_events(
    context: Context,
    query: &EventQuery,
    after: Option<&str>,
) -> Result<(Vec<EventRow>, String)> {
    let after = after.map(Position::parse).transpose()?;
    if let Some(same) = after.filter(|after| is_unchanged(&context, query, *after)) {
        return Ok((Vec::new(), same.to_string()));
    }
    let reader = PeopleReader::latest(context).await?;
    if reader.has_changes(&query.table) {
        return new_changes(&reader, query, after).await;
    }
    let mut selection = Arc::new(Selection::new(&reader, query)?);
    let mut position = Position::after(reader.point.index);
    let Some(after) = after else {
        return Ok((Vec::new(), position.to_string()));
    };
    let arrivals = after.next..position.next;
    let (mut rows, mut next) = selection.read_new(&reader, query.since, &arrivals).await?;
    let has_timeless = rows.iter().any(|row| !row.1.has_time);
    if query.omits_repeats && has_timeless && selection.is_identified_by_time() {
        selection = Arc::new(Selection::new(&reader, query)?.identifying_timeless_rows());
        (rows, next) = selection.read_new(&reader, query.since, &arrivals).await?;
    }
    if next < position.next {
        position = Position { next, ..after };
    }
    if query.omits_repeats && !rows.is_empty() {
        selection.omit_repeats(&reader, after, &mut rows).await?;
    }
    let rows = rows.into_iter().map(|row| row.0).collect();
    Ok((rows, position.to_string()))
}

async fn new_changes(
    reader: &PeopleReader,
    query: &EventQuery,
    after: Option<Position>,
) -> Result<(Vec<EventRow>, String)> {
    let sources = Source::all(reader, query)?;
    let mut position = Position::after(reader.point.index);
    let Some(after) = after else {
        return Ok((Vec::new(), position.to_string()));
    };
    let mut arrivals = after.next..position.next;
    let mut rows = Vec::new();
    for source in sources {
        rows.extend(source.new_events(reader, query, &mut arrivals).await?);
    }
    rows.sort_unstable_by_key(|(place, _)| *place);
    let next = rows
        .get(NEW_EVENTS_MAX)
        .map_or(arrivals.end, |(place, _)| arrivals.end.min(*place));
    rows.retain(|(place, _)| *place < next);
    if next < position.next {
        position = Position { next, ..after };
    }
    let rows = rows.into_iter().map(|(_, row)| row).collect();
    Ok((rows, position.to_string()))
}

/// As [`tagma_delivery::Host::old_events`].
pub(super) async fn old_events(
    reader: &PeopleReader,
    query: &EventQuery,
    between: [&str; 2],
) -> Result<u64> {
    let arrivals = Position::parse(between[0])?.next..Position::parse(between[1])?.next;
    let mut count = 0;
    for source in Source::all(reader, query)? {
        count += source.count_old(reader, query.since, &arrivals).await?;
    }
    Ok(count)
}

/// Whether the catalog shows that the query's tables have no rows after a position.
fn is_unchanged(context: &Context, query: &EventQuery, after: Position) -> bool {
    let catalog = context.catalog();
    let name = query.table.to_lowercase();
    let is_quiet = |table: &Name| {
        let stored = catalog.stored_table_names(table, catalog.applied);
        catalog.input_changes.last_of_rows(&stored) <= after.index
    };
    if let Some(event) = catalog.business_event_at(&name, catalog.applied) {
        let mut sources = event.sources.iter();
        return sources.all(|one| is_quiet(&one.table) && one.lines_table().is_none_or(is_quiet));
    }
    let table = catalog.table_at(&name, catalog.applied);
    table.is_some_and(|table| is_quiet(&table.name))
}

/// Sorts rows by arrival number (`_seq`) and keeps [`NEW_EVENTS_MAX`]. Returns the number of the
/// first row that is dropped, if any.
fn keep_first(rows: &mut Vec<Identified>) -> Option<i64> {
    rows.sort_unstable_by_key(|row| row.0.arrival);
    let next = rows.get(NEW_EVENTS_MAX)?.0.arrival;
    rows.truncate(NEW_EVENTS_MAX);
    Some(next)
}

impl PeopleReader {
    /// The table, or the view of a business event, whose rows start a campaign or end a wait.
    pub(super) fn trigger_table(&self, name: &str) -> Result<TableSchema> {
        let Some(event) = self.business_event(name) else {
            return self.people_table(name);
        };
        let scope = self.point.catalog.event_scope(self.point.index);
        let view = event.full_schema(&scope);
        view.map_err(|error| invalid(error.to_message()))
    }

    /// Whether `name` is a business event or a `keyed` table, which [`super::changes`] reads.
    pub(super) fn has_changes(&self, name: &str) -> bool {
        self.business_event(name).is_some()
            || self
                .people_table(name)
                .is_ok_and(|table| table.kind == TableKind::Keyed)
    }

    /// As [`tagma_delivery::Host::events`].
    pub(super) async fn events(
        &self,
        query: &EventQuery,
        people: Option<&[OneId]>,
    ) -> Result<BoxStream<'static, Result<Vec<EventRow>>>> {
        let mut all = Vec::new();
        if self.has_changes(&query.table) {
            for source in Source::all(self, query)? {
                all.push(source.events(self, query, people).await?);
            }
        } else {
            let selection = Arc::new(Selection::new(self, query)?);
            let among = people.map(|people| match people {
                [] => "FALSE".to_owned(),
                _ => format!("({})", ranges(people)),
            });
            let pages = selection.read(self, query.since, among.as_slice()).await?;
            all.push(
                pages
                    .map_ok(|page| Vec::from_iter(page.into_iter().map(|row| row.0)))
                    .boxed(),
            );
        }
        let people = people.map(<[OneId]>::to_vec);
        let pages = futures::stream::select_all(all).map_ok(move |mut rows| {
            if let Some(people) = &people {
                rows.retain(|row| people.binary_search(&row.oneid).is_ok());
            }
            rows
        });
        Ok(pages.boxed())
    }
}

impl Selection {
    /// Translates `query` to SQL, and checks every name against what the reader's caller may see.
    fn new(reader: &PeopleReader, query: &EventQuery) -> Result<Self> {
        let mut table = reader.trigger_table(&query.table)?;
        if table.kind == TableKind::Attributes {
            return Err(invalid(message!(
                "event_table_kind",
                "table `{table}` is of kind attributes, whose rows are not events: use a table of \
                 kind events or keyed",
                table = table.name
            )));
        }
        let column = |name: &String| stored_column(&table, name).map(|name| quoted(&name));
        let or_null = |sql: Option<String>| sql.unwrap_or_else(|| "CAST(NULL AS INT)".to_owned());
        let mut columns = vec![
            or_null(table.time.as_ref().map(quoted)),
            or_null(query.key.as_ref().map(column).transpose()?),
        ];
        for condition in &query.conditions {
            columns.push(or_null(condition_sql(reader, &table, Some(condition))?));
        }
        for property in &query.properties {
            columns.push(column(property)?);
        }
        // A timestamp tells a person's events apart, which a date does not.
        if query.omits_repeats && time_type(&table) != Some(ColumnType::Timestamp) {
            columns.extend(table.columns.iter().map(|column| quoted(&column.name)));
        }
        condition_sql(reader, &table, query.cancel.as_ref())?;
        let filter = condition_sql(reader, &table, query.filter.as_ref())?;
        let zone_name = table.timezone.as_ref();
        let zone = zone(zone_name.unwrap_or(&reader.point.cluster_zone)).map_err(time_error)?;
        add_arrival_column(&mut table);
        Ok(Self {
            table,
            filter,
            columns,
            conditions: query.conditions.len(),
            properties: query.properties.len(),
            zone,
            catalog: reader.context.catalog(),
        })
    }

    /// Whether a row's identity is its timestamp and its key.
    fn is_identified_by_time(&self) -> bool {
        time_type(&self.table) == Some(ColumnType::Timestamp)
    }

    /// Also reads all columns of the rows whose timestamp is null, which tell those apart.
    fn identifying_timeless_rows(mut self) -> Self {
        let time = self.columns[0].clone();
        let columns = self.table.columns.iter();
        let columns = columns.filter(|column| column.name.as_str() != SEQ);
        let value =
            |one: &Column| format!("CASE WHEN {time} IS NULL THEN {} END", quoted(&one.name));
        self.columns.extend(columns.map(value));
        self
    }

    /// Reads at most [`NEW_EVENTS_MAX`] rows whose arrival number (`_seq`) is in `arrivals`. Also
    /// returns the first arrival number that they do not cover.
    async fn read_new(
        self: &Arc<Self>,
        reader: &PeopleReader,
        since: Option<i64>,
        arrivals: &Range<i64>,
    ) -> Result<(Vec<Identified>, i64)> {
        let mut conditions = vec![format!("{SEQ} >= {}", arrivals.start)];
        if let Some(since) = since {
            conditions.push(format!("({})", self.since_sql(since)?.join(" OR ")));
        }
        let mut pages = self.select(reader, since, &conditions).await?;
        let (mut rows, mut end) = (Vec::new(), arrivals.end);
        while let Some(page) = pages.try_next().await? {
            rows.extend(page.into_iter().filter(|row| row.0.arrival < end));
            // Truncate at a small surplus, because a decoded row takes several hundred bytes.
            if rows.len() > NEW_EVENTS_MAX + NEW_EVENTS_MAX / 5 {
                end = keep_first(&mut rows).unwrap_or(end);
            }
        }
        let next = keep_first(&mut rows).unwrap_or(end);
        Ok((rows, next))
    }

    /// The rows from the time `since` on, for which the SQL `conditions` hold too.
    async fn read(
        self: &Arc<Self>,
        reader: &PeopleReader,
        since: Option<i64>,
        conditions: &[String],
    ) -> Result<BoxStream<'static, Result<Vec<Identified>>>> {
        let Some(time) = since else {
            return self.select(reader, None, conditions).await;
        };
        // A scan of events skips old rows by each condition alone, but not by their disjunction.
        let mut all = Vec::new();
        for recent in self.since_sql(time)? {
            let conditions = [conditions, &[recent]].concat();
            all.push(self.select(reader, since, &conditions).await?);
        }
        Ok(futures::stream::select_all(all).boxed())
    }

    /// Runs one query, and then drops the rows before `since` from its result.
    async fn select(
        self: &Arc<Self>,
        reader: &PeopleReader,
        since: Option<i64>,
        conditions: &[String],
    ) -> Result<BoxStream<'static, Result<Vec<Identified>>>> {
        let mut sql = format!("SELECT oneid, {SEQ} AS event_arrival");
        for (number, column) in self.columns.iter().enumerate() {
            sql += &format!(", {column} AS event_column_{number}");
        }
        sql += &format!(" FROM {} WHERE TRUE", quoted(&self.table.name));
        for condition in conditions.iter().chain(&self.filter) {
            sql += &format!(" AND {condition}");
        }
        let (batches, selection) = (reader.select(&self.table, &sql).await?, Arc::clone(self));
        let pages = batches.map(move |batch| {
            let mut rows = selection.decode(&batch?)?;
            rows.retain(|row| since.is_none_or(|since| row.0.time >= since));
            Ok(rows)
        });
        Ok(pages.boxed())
    }

    /// Disjoint conditions that together select the rows from `since` on, and few others.
    fn since_sql(&self, since: i64) -> Result<Vec<String>> {
        let (since, time) = (since.clamp(TIME_MIN, TIME_MAX), &self.columns[0]);
        let arrived = format!("{SEQ} >= {}", self.catalog.arrived_before(since));
        let condition = match time_type(&self.table) {
            None => return Ok(vec![arrived]),
            Some(ColumnType::Date) => {
                let day = local_date(since, self.zone).map_err(time_error)?;
                format!("{time} >= DATE '{}'", print_date(day))
            }
            Some(_) => format!("{time} >= TIMESTAMP '{}'", print_timestamp(since)),
        };
        Ok(vec![condition, format!("({time} IS NULL AND {arrived})")])
    }

    fn decode(&self, batch: &RecordBatch) -> Result<Vec<Identified>> {
        let mut rows = Vec::with_capacity(batch.num_rows());
        for (row, oneid) in oneids(batch)?.into_iter().enumerate() {
            let cells = batch.columns()[1..].iter().map(|column| cell(column, row));
            let mut cells = cells.collect::<Result<Vec<Value>>>()?.into_iter();
            let (Some(Value::Int(arrival)), Some(time), Some(key)) =
                (cells.next(), cells.next(), cells.next())
            else {
                return Err(Error::new(ErrorKind::Internal, "a row has no arrival"));
            };
            let arrival = arrival as i64;
            let conditions = cells.by_ref().take(self.conditions);
            let conditions = conditions.map(|one| one == Value::Bool(true)).collect();
            let properties = cells.by_ref().take(self.properties).collect();
            let mut hasher = DefaultHasher::new();
            (&time, &key, cells.as_slice()).hash(&mut hasher);
            let (hash, has_time) = (hasher.finish(), !time.is_null());
            let name = if key.is_null() { &time } else { &key };
            let origin = Some(appended_origin(&self.table.name, name));
            let (earliest, time) = row_times(&time, arrival, self.zone, &self.catalog)?;
            let event = EventRow {
                oneid,
                arrival,
                time,
                earliest,
                key,
                conditions,
                properties,
                origin,
            };
            rows.push((event, Identity { hash, has_time }));
        }
        Ok(rows)
    }

    /// Removes the rows that repeat a row which their person already had at the position `before`.
    async fn omit_repeats(
        self: &Arc<Self>,
        reader: &PeopleReader,
        before: Position,
        rows: &mut Vec<Identified>,
    ) -> Result<()> {
        let PeopleReader { context, point } = reader;
        let mut since = None;
        if rows.iter().all(|row| row.1.has_time) {
            since = rows.iter().map(|row| row.0.earliest).min();
        }
        let earlier = reader.unrestricted().await?;
        context.directory.reached_soon(point.index).await?;
        let map = context.directory.snapshot();
        let person = |row: &Identified| (map.forest().root(row.0.oneid), row.1);
        let mut new: HashSet<(OneId, Identity)> = rows.iter().map(person).collect();
        let people = new.iter().flat_map(|one| map.forest().subtree(one.0));
        let mut people = Vec::from_iter(people);
        people.sort_unstable();
        people.dedup();
        let conditions = [
            format!("{SEQ} < {}", before.next),
            format!("({})", ranges(&people)),
        ];
        let mut pages = self.read(&earlier, since, &conditions).await?;
        while let Some(page) = pages.try_next().await? {
            for row in &page {
                new.remove(&person(row));
            }
        }
        rows.retain(|row| new.contains(&person(row)));
        Ok(())
    }
}

/// The earliest and the latest time at which a row's event can have happened.
pub(super) fn row_times(
    time: &Value,
    arrival: i64,
    zone: Zone,
    catalog: &Catalog,
) -> Result<(i64, i64)> {
    let arrived = || catalog.arrival_time(RowSeq(arrival).index());
    Ok(match *time {
        Value::Timestamp(time) => (time, time),
        Value::Date(day) => {
            let midnight = |day| local_midnight(day, zone).map_err(time_error);
            let start = midnight(day)?;
            let end = midnight(day + 1)?;
            let arrived = arrived().map_or(end, |time| time.0);
            (start, arrived.min(end - 1).max(start))
        }
        _ => arrived().map_or((TIME_MIN, TIME_MIN), |time| (time.0, time.0)),
    })
}

fn time_type(table: &TableSchema) -> Option<ColumnType> {
    Some(table.column(table.time.as_ref()?.as_str())?.column_type)
}

/// A row condition as SQL. Binding reports unknown names and wrong types as it does for a segment.
pub(super) fn condition_sql(
    reader: &PeopleReader,
    table: &TableSchema,
    condition: Option<&String>,
) -> Result<Option<String>> {
    let selection = RowSelection {
        filter: condition.cloned(),
        ..RowSelection::all_of(table.name.clone())
    };
    let wrong = |problem: String| {
        invalid(message!(
            "invalid_event_condition",
            "invalid condition on table `{table}`: {problem}",
            table = table.name,
            problem
        ))
    };
    let rows = Box::new(selection.filtered().map_err(wrong)?);
    let exists = Expr::Leaf(Scalar::Exists(rows));
    reader.point.bind_saved(&[&exists])?;
    let scope = reader.point.catalog.event_scope(reader.point.index);
    selection
        .with_whole_days(&scope)
        .filter_sql()
        .map_err(wrong)
}

pub(super) fn time_error(error: TimeError) -> Error {
    Error::wrap(ErrorKind::Invalid, &error)
}

fn invalid(message: Message) -> Error {
    Error::new(ErrorKind::Invalid, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_batch_is_cut_at_an_arrival() {
        let row = |arrival: usize| {
            let event = EventRow {
                oneid: OneId::from_i64(1 << 32).expect("a OneID"),
                arrival: 2 * arrival as i64,
                time: 0,
                earliest: 0,
                key: Value::Null,
                conditions: Vec::new(),
                properties: Vec::new(),
                origin: None,
            };
            (event, Identity::default())
        };
        let mut rows = Vec::from_iter((0..NEW_EVENTS_MAX + 5).rev().map(row));
        assert_eq!(keep_first(&mut rows), Some(2 * NEW_EVENTS_MAX as i64));
        assert_eq!((rows.len(), rows[1].0.arrival), (NEW_EVENTS_MAX, 2));
        assert_eq!(keep_first(&mut rows), None);
    }

    #[test]
    fn a_position_is_read_as_it_was_written() {
        let position = Position {
            index: LogIndex(7),
            time: 1_000,
            next: 8 << 23,
        };
        assert_eq!(position.to_string(), "7@1000@67108864");
        assert_eq!(Position::parse("7@1000@67108864").ok(), Some(position));
        assert!(Position::parse("7@1000").is_err());
    }
}
