//! What the rows of a table contain: their time range, their events and the filled columns.

use std::{collections::BTreeMap, sync::Arc};

use futures::future::try_join;
use tagma_core::{
    AsOf, ErrorKind, LogIndex, Message, Value,
    catalog::Catalog,
    schema::{Column, Name, TableSchema},
    sql_text::{count_in, people_count, quoted},
    time::{Zone, local_midnight, zone},
};

use super::definitions::{CatalogService, DeclaredTable};
use crate::{
    error::{Error, Result},
    service::read::{
        internal_sql::{Row, select_with_guests},
        point::{ReadPoint, ReadRequest},
        result_cache::ResultCache,
    },
};

/// The maximum number of distinct values of the `event` column in a table's description.
const EVENTS_MAX: usize = 1_000;

/// The maximum number of columns that one query counts, to stay within the size limit of SQL.
const COLUMNS_PER_QUERY: usize = 400;

/// The number of result columns before the per-column counts: event, rows, people, first time and
/// last time.
const FIXED_COLUMNS: usize = 5;

/// Contents by visible schema, time zone and [`rows_version`].
type TableContentsCache = ResultCache<(TableSchema, Zone, LogIndex), TableContents, 128>;

/// Numbers of rows by visible schema and [`rows_version`].
type RowCountCache = ResultCache<(TableSchema, LogIndex), u64, 1024>;

/// Counts and the time range of some rows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct RowSummary {
    pub(crate) rows: u64,
    pub(crate) people: u64,
    /// The earliest time of the rows, in UTC microseconds.
    pub(crate) first_us: Option<i64>,
    /// The latest time of the rows, in UTC microseconds.
    pub(crate) last_us: Option<i64>,
    /// The columns that have a value in at least one row.
    pub(crate) filled_columns: Vec<Name>,
}

/// Summaries of all rows of a table and of each event.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct TableContents {
    pub(crate) summary: RowSummary,
    /// The summary for each value of the `event` column, by descending number of rows.
    pub(crate) events: Vec<(String, RowSummary)>,
    pub(crate) has_more_events: bool,
}

/// A table's definition and contents at one index.
pub(crate) struct TableDescription {
    pub(crate) table: DeclaredTable,
    pub(crate) contents: Arc<TableContents>,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
}

impl CatalogService {
    /// Describes the part of a table that the caller may see.
    ///
    /// # Errors
    /// NotFound for an unknown table; any error of resolving the snapshot, or of the workers.
    pub(crate) async fn describe_table(
        &self,
        name: &str,
        read: &ReadRequest,
    ) -> Result<TableDescription> {
        let context = &self.context;
        let point = ReadPoint::resolve(context, read).await?;
        let schema = point.named_table(name)?;
        context.caller.note("table", &schema.name);
        let listed = context.listed_catalog().await;
        let table = DeclaredTable::of(&listed, &schema.name).ok_or_else(|| {
            let message = Message::unknown("table", &name);
            Error::new(ErrorKind::NotFound, message)
        })?;
        let zone = zone(&point.zone).map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
        let version = rows_version(&point.catalog, point.index);
        let key = (schema.clone(), zone, version);
        let scan = Box::pin(self.scan(&point, &schema, zone));
        let cache = context.state::<TableContentsCache>();
        Ok(TableDescription {
            contents: cache.get(context, key, scan).await?,
            table,
            index: point.index,
            as_of: point.as_of,
        })
    }

    /// The number of rows in effect that the caller may see in each table, and the log index at
    /// which they were counted.
    ///
    /// # Errors
    /// Any error of resolving the snapshot, or of the workers.
    pub(crate) async fn count_rows(
        &self,
        read: &ReadRequest,
    ) -> Result<(BTreeMap<String, u64>, LogIndex)> {
        let context = &self.context;
        let point = ReadPoint::resolve(context, read).await?;
        let version = rows_version(&point.catalog, point.index);
        let cache = context.state::<RowCountCache>();
        let mut counts = BTreeMap::new();
        for name in point.catalog.table_names_at(point.index) {
            let key = (point.named_table(name.as_str())?, version);
            let count = Box::pin(async {
                let sql = format!("SELECT count(*) FROM {}", quoted(name));
                let rows = select_with_guests(context, &point, &sql).await;
                rows.map(|rows| rows.first().map_or(0, |row| count_in(row, 0)))
            });
            counts.insert(name.to_string(), *cache.get(context, key, count).await?);
        }
        Ok((counts, point.index))
    }

    async fn scan(
        &self,
        point: &ReadPoint,
        table: &TableSchema,
        zone: Zone,
    ) -> Result<TableContents> {
        let declared = Vec::from_iter(table.source_columns().cloned());
        let mut groups: Vec<&[Column]> = declared.chunks(COLUMNS_PER_QUERY).collect();
        if groups.is_empty() {
            groups.push(&[]);
        }
        let mut contents = TableContents::default();
        for columns in groups {
            let total_sql = summary_sql(table, columns, None);
            let events = async {
                let Some(event) = &table.event else {
                    return Ok(Vec::new());
                };
                let sql = summary_sql(table, columns, Some(event));
                select_with_guests(&self.context, point, &sql).await
            };
            let total = select_with_guests(&self.context, point, &total_sql);
            let (total, events): (Vec<Row>, Vec<Row>) = try_join(total, events).await?;
            for row in &total {
                contents.summary.add(row, columns, zone);
            }
            contents.has_more_events = events.len() > EVENTS_MAX;
            let count = events.len().min(EVENTS_MAX);
            contents.events.resize_with(count, Default::default);
            for ((name, summary), row) in contents.events.iter_mut().zip(&events) {
                *name = row.first().map(Value::to_text).unwrap_or_default();
                summary.add(row, columns, zone);
            }
        }
        Ok(contents)
    }
}

impl RowSummary {
    /// Adds a result row of [`summary_sql`] for these columns.
    fn add(&mut self, row: &[Value], columns: &[Column], zone: Zone) {
        let instant = |column: usize| match row.get(column)? {
            Value::Timestamp(micros) => Some(*micros),
            Value::Date(days) => local_midnight(*days, zone).ok(),
            _ => None,
        };
        (self.rows, self.people) = (count_in(row, 1), count_in(row, 2));
        (self.first_us, self.last_us) = (instant(3), instant(4));
        let filled = (FIXED_COLUMNS..).zip(columns);
        let filled = filled.filter(|(position, _)| count_in(row, *position) > 0);
        self.filled_columns
            .extend(filled.map(|(_, column)| column.name.clone()));
    }
}

/// The query for a summary of all rows, or for one per value of `event`. Its aliases start with
/// `#`, so they cannot collide with column names.
fn summary_sql(table: &TableSchema, columns: &[Column], event: Option<&Name>) -> String {
    let time = |function: &str| match &table.time {
        Some(time) => format!("{function}({})", quoted(time)),
        None => "0".to_owned(),
    };
    let fixed: [String; FIXED_COLUMNS] = [
        event.map_or_else(|| "''".to_owned(), quoted),
        "count(*)".to_owned(),
        people_count(table).to_owned(),
        time("min"),
        time("max"),
    ];
    let counts = columns.iter();
    let counts = counts.map(|column| format!("count({})", quoted(&column.name)));
    let results = fixed.into_iter().chain(counts).enumerate();
    let results = results.map(|(position, result)| format!("{result} AS \"#{position}\""));
    let results = results.collect::<Vec<_>>().join(",");
    let query = format!("SELECT {results} FROM {}", quoted(&table.name));
    match event.map(quoted) {
        Some(event) => format!(
            "{query} WHERE {event} IS NOT NULL GROUP BY {event} \
             ORDER BY \"#1\" DESC, \"#0\" LIMIT {}",
            EVENTS_MAX + 1
        ),
        None => query,
    }
}

/// The earliest index that is known to have the same rows as `index`.
fn rows_version(catalog: &Catalog, index: LogIndex) -> LogIndex {
    if index < catalog.trimmed {
        return index;
    }
    let last_entry = catalog.journal.get_prev(&index).map(|(entry, _)| *entry);
    last_entry.unwrap_or_default().max(catalog.trimmed)
}
