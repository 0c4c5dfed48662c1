//! Searches the values of tags and table columns.
//!
//! Tags with a dictionary are counted by the bitmap engine. SQL handles everything else, including
//! tags with more values than a tally can hold.

use std::cmp::Reverse;

use tagma_core::{
    AsOf, ErrorKind, LogIndex, Message, Value,
    insight::{Group, GroupBy, TagCounts},
    message,
    schema::{Name, TableSchema, TagKind},
    segment::{Expr, TagSlot},
    sql_text::{count_in, people_count, quoted, string_literal},
};

use crate::{
    Error, Host, Result, Snapshot, TagGroups,
    distributions::{InsightQuery, TAGS_MAX, count},
    events::note_event_column,
};

const LIMIT_DEFAULT: u32 = 20;
const LIMIT_MAX: u32 = 1_000;
const SEARCH_CHARS_MAX: usize = 200;
const EVENTS_MAX: usize = 100;

/// Where to search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ValueSource {
    /// All published tags of kind `category` or `set`.
    AllTags,
    /// The tag with this name or display name.
    Tag(String),
    /// A column of a table.
    Column {
        /// The name of the table.
        table: String,
        /// The name of the column.
        name: String,
        /// Only rows of these events; empty: all rows.
        events: Vec<String>,
        /// Whether to add the values that only guests have.
        include_guests: bool,
    },
}

/// A request for values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ValueQuery {
    /// Where to search.
    pub source: ValueSource,
    /// What a value must contain, ignoring case.
    pub search: String,
    /// The maximum number of values; `None`: 20.
    pub limit: Option<u32>,
}

/// A value that matches a search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SuggestedValue {
    /// `None` for the value of a column.
    pub tag: Option<Name>,
    /// The value as text.
    pub value: String,
    /// The people who have it.
    pub people: u64,
    /// The rows that have it; 0 for the value of a tag.
    pub rows: u64,
}

/// The best matches of a search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Suggestions {
    /// An exact match first, and then the most common values.
    pub values: Vec<SuggestedValue>,
    /// Whether the limit omitted matches.
    pub has_more: bool,
    /// The log index that was read.
    pub index: LogIndex,
    /// The value of `now()`.
    pub as_of: AsOf,
}

/// A validated search.
struct Search<'a> {
    point: &'a dyn Snapshot,
    /// In lower case.
    text: String,
    limit: usize,
}

/// The rows that SQL searches.
struct SearchedRows<'a> {
    /// What follows `FROM`.
    table: String,
    column: &'a Name,
    /// The aggregate that counts people.
    people: &'static str,
    /// A further condition on the rows.
    filter: Option<String>,
}

/// The most common values that contain a text.
///
/// # Errors
/// Invalid beyond a limit; NotFound for an unknown tag, table or column; those of counting.
#[tagma_macros::boxed]
pub async fn suggest_values(host: &dyn Host, query: ValueQuery) -> Result<Suggestions> {
    let limit = query.limit.unwrap_or(LIMIT_DEFAULT);
    if limit > LIMIT_MAX {
        return Err(invalid(format!(
            "`limit` must be at most {LIMIT_MAX}, not {limit}"
        )));
    }
    if query.search.chars().count() > SEARCH_CHARS_MAX {
        return Err(invalid(message!(
            "search_too_long",
            "`search` must have at most {limit} characters",
            limit = SEARCH_CHARS_MAX
        )));
    }
    let point = &*host.snapshot().await?;
    let search = Search {
        point,
        text: query.search.to_lowercase(),
        limit: limit as usize,
    };
    let mut values = match &query.source {
        ValueSource::AllTags => search_all_tags(host, &search).await?,
        ValueSource::Tag(name) => search_tag(&search, name).await?,
        ValueSource::Column {
            table,
            name,
            events,
            include_guests,
        } => {
            let table = table_or_event(point, table)?;
            search_column(&search, &table, name, events, *include_guests).await?
        }
    };
    // Stable, so ties stay in the order of tags and values.
    values.sort_by_cached_key(|found| {
        let is_equal = found.value.to_lowercase() == search.text;
        Reverse((is_equal, found.people, found.rows))
    });
    let has_more = values.len() > search.limit;
    values.truncate(search.limit);
    // Records a reveal if one of these tags is derived from raw identifiers.
    let shown = values.iter().filter_map(|found| found.tag.as_ref());
    tag_slots(point, &shown.map(Name::to_string).collect::<Vec<_>>())?;
    Ok(Suggestions {
        values,
        has_more,
        index: point.index(),
        as_of: point.as_of(),
    })
}

async fn search_all_tags(host: &dyn Host, search: &Search<'_>) -> Result<Vec<SuggestedValue>> {
    let (catalog, index) = (search.point.catalog(), search.point.index());
    let tags = catalog.tag_names_at(index).into_iter().filter_map(|name| {
        let published = catalog.version_at(name.as_str(), index)?;
        let kind = published.definition.kind;
        matches!(kind, TagKind::Category | TagKind::Set).then(|| TagSlot {
            name: name.clone(),
            kind,
            version: Some(published.version),
        })
    });
    let tags: Vec<TagSlot> = tags.collect();
    let counting = Box::pin(tally(search.point, &tags));
    let counts = host.cached_counts(index, &tags, counting).await?;
    let mut values = Vec::new();
    for (tag, counts) in tags.iter().zip(counts.iter()) {
        values.extend(tag_matches(search, tag, counts.as_ref()).await?);
    }
    Ok(values)
}

async fn search_tag(search: &Search<'_>, name: &str) -> Result<Vec<SuggestedValue>> {
    let Some(tag) = tag_slots(search.point, &[name.to_owned()])?.pop() else {
        return Ok(Vec::new());
    };
    search.point.note("tags", tag.name.as_str());
    let counts = match tag.kind {
        TagKind::Bool | TagKind::Category | TagKind::Set => {
            let tags = std::slice::from_ref(&tag);
            tally(search.point, tags).await?.pop().flatten()
        }
        _ => None,
    };
    tag_matches(search, &tag, counts.as_ref()).await
}

/// The people of each value of each tag; `None` for a tag with too many values.
async fn tally(point: &dyn Snapshot, tags: &[TagSlot]) -> Result<Vec<Option<TagCounts>>> {
    let mut counts = Vec::with_capacity(tags.len());
    for tags in tags.chunks(TAGS_MAX) {
        let groups = tags.iter().map(|tag| TagGroups {
            tag: tag.name.to_string(),
            by: GroupBy::Auto,
        });
        let groups: Vec<TagGroups> = groups.collect();
        let query = InsightQuery {
            point,
            bound: point.bind_saved(&[&Expr::All])?,
            tags: &groups,
            overlaps: false,
        };
        counts.extend(count(query).await?.answer.tags);
    }
    Ok(counts)
}

/// The matches among a tag's counted values or, without those, from SQL.
async fn tag_matches(
    search: &Search<'_>,
    tag: &TagSlot,
    counts: Option<&TagCounts>,
) -> Result<Vec<SuggestedValue>> {
    let suggested = |value: String, people: u64| SuggestedValue {
        tag: Some(tag.name.clone()),
        value,
        people,
        rows: 0,
    };
    if let Some(counts) = counts {
        let matches = counts.groups.iter().filter_map(|(group, people)| {
            let Group::Value(value) = group else {
                return None;
            };
            let (value, people) = (value.to_text(), *people.first()?);
            let is_match = people > 0 && value.to_lowercase().contains(&search.text);
            is_match.then(|| suggested(value, people))
        });
        return Ok(matches.collect());
    }
    let column = quoted(&tag.name);
    let rows = SearchedRows {
        table: match tag.kind {
            TagKind::Set => format!("(SELECT unnest({column}) AS {column} FROM people)"),
            _ => "people".to_owned(),
        },
        column: &tag.name,
        people: "0",
        filter: None,
    };
    let found = search_rows(search, &rows).await?.into_iter();
    Ok(found.map(|one| suggested(one.value, one.rows)).collect())
}

async fn search_column(
    search: &Search<'_>,
    table: &TableSchema,
    name: &str,
    events: &[String],
    include_guests: bool,
) -> Result<Vec<SuggestedValue>> {
    let column = column_named(table, name)?;
    note_column(search.point, table, column);
    let mut rows = SearchedRows {
        table: quoted(&table.name),
        column,
        people: people_count(table),
        filter: event_filter(table, events)?,
    };
    let mut values = search_rows(search, &rows).await?;
    if include_guests && has_guests(search.point, &table.name) {
        // With guests in the same query, shards could not count their own people.
        rows.people = "0";
        let filter = rows.filter.as_deref().unwrap_or("TRUE");
        rows.filter = Some(format!("oneid IS NULL AND {filter}"));
        let sql = search_sql(search, &rows);
        let mut of_guests = column_values(&search.point.select_with_guests(&sql).await?);
        of_guests.retain(|one| values.iter().all(|known| known.value != one.value));
        values.extend(of_guests);
    }
    Ok(values)
}

/// Whether a table, or a table of an event's view, keeps guests.
fn has_guests(point: &dyn Snapshot, name: &Name) -> bool {
    let catalog = point.catalog();
    let keeps_guests = |table: &Name| catalog.guests_of(table, point.index()).is_some();
    match catalog.event_view_at(name.as_str(), point.index()) {
        Some((event, _)) => event.tables().into_iter().any(keeps_guests),
        None => keeps_guests(name),
    }
}

/// The best matches, and one more if there is one.
async fn search_rows(search: &Search<'_>, rows: &SearchedRows<'_>) -> Result<Vec<SuggestedValue>> {
    let sql = search_sql(search, rows);
    Ok(column_values(&search.point.select(&sql).await?))
}

/// Decodes the result of [`search_sql`].
fn column_values(found: &[Vec<Value>]) -> Vec<SuggestedValue> {
    let values = found.iter().map(|row| SuggestedValue {
        tag: None,
        value: row.first().map(Value::to_text).unwrap_or_default(),
        people: count_in(row, 1),
        rows: count_in(row, 2),
    });
    values.collect()
}

/// The query for values, people and rows. Its aliases cannot be the names of columns.
fn search_sql(search: &Search<'_>, rows: &SearchedRows<'_>) -> String {
    let (column, text) = (quoted(rows.column), string_literal(&search.text));
    let mut conditions = vec![format!("{column} IS NOT NULL")];
    conditions.extend(rows.filter.clone());
    if !search.text.is_empty() {
        conditions.push(format!(
            "contains(lower(CAST({column} AS VARCHAR)), {text})"
        ));
    }
    format!(
        "SELECT * FROM (SELECT {column} AS \"#value\", {people} AS \"#people\", \
         count(*) AS \"#rows\" FROM {table} WHERE {conditions} GROUP BY {column}) \
         ORDER BY lower(CAST(\"#value\" AS VARCHAR)) = {text} DESC, \
         \"#people\" DESC, \"#rows\" DESC, \"#value\" LIMIT {limit}",
        people = rows.people,
        table = rows.table,
        conditions = conditions.join(" AND "),
        limit = search.limit + 1,
    )
}

/// A table that the caller has named, or the view of a business event.
pub(crate) fn table_or_event(point: &dyn Snapshot, name: &str) -> Result<TableSchema> {
    point.named_table(name).or_else(|unknown| {
        let view = point
            .catalog()
            .table_or_view_at(&name.to_lowercase(), point.index());
        view.ok_or(unknown)
    })
}

/// Records in the audit log that the response shows values of a column.
pub(crate) fn note_column(point: &dyn Snapshot, table: &TableSchema, column: &Name) {
    point.note("table", table.name.as_str());
    point.note("column", column.as_str());
    // Callers without the `reveal` permission do not see these columns at all.
    if table.identifiers.iter().any(|(_, source)| source == column) {
        point.note_reveal();
    }
    if let Some((event, _)) = point
        .catalog()
        .event_view_at(table.name.as_str(), point.index())
    {
        note_event_column(point, &event.name, column);
    }
}

/// The tags of these names, which the response is about to show.
pub(crate) fn tag_slots(point: &dyn Snapshot, names: &[String]) -> Result<Vec<TagSlot>> {
    let mut bound = point.bind_saved(&[&Expr::All])?;
    let slots = point.add_tags(&mut bound, names)?.into_iter();
    let tags = slots.filter_map(|slot| bound.tags.get(slot as usize).cloned());
    Ok(tags.collect())
}

/// The stored column of a name, which can be one of the aliases `ts` and `event`.
pub(crate) fn column_named<'a>(table: &'a TableSchema, name: &str) -> Result<&'a Name> {
    let folded = name.to_lowercase();
    let aliased = match folded.as_str() {
        "ts" => table.time.as_ref(),
        "event" => table.event.as_ref(),
        _ => None,
    };
    let stored = table.column(&folded).map(|column| &column.name);
    aliased.or(stored).ok_or_else(|| {
        let message = format!("column `{name}` of table `{}` does not exist", table.name);
        Error::new(ErrorKind::NotFound, message)
    })
}

fn event_filter(table: &TableSchema, events: &[String]) -> Result<Option<String>> {
    if events.is_empty() {
        return Ok(None);
    }
    if events.len() > EVENTS_MAX {
        let count = events.len();
        return Err(invalid(format!(
            "`events` must have at most {EVENTS_MAX} values, not {count}"
        )));
    }
    let Some(column) = &table.event else {
        return Err(invalid(message!(
            "no_event_column",
            "table `{table}` has no event column: leave `events` empty",
            table = table.name
        )));
    };
    let events: Vec<String> = events.iter().map(|event| string_literal(event)).collect();
    Ok(Some(format!(
        "{} IN ({})",
        quoted(column),
        events.join(",")
    )))
}

fn invalid(message: impl Into<Message>) -> Error {
    Error::new(ErrorKind::Invalid, message)
}
