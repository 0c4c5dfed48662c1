//! Searches the values of tags and table columns.
//!
//! Tags with a dictionary are counted by the bitmap engine. SQL handles everything else, including
//! tags with more values than a tally can hold.

use std::cmp::Reverse;

use tagma_core::{
    AsOf, ErrorKind, LogIndex, Value,
    insight::{Group, GroupBy, TagCounts},
    schema::{Name, TableSchema, TagKind},
    segment::{Expr, TagSlot},
};

use super::distributions::{InsightQuery, TAGS_MAX};
use crate::{
    error::{Error, Result},
    service::{
        InsightService, ReadRequest, TagGroups,
        read::{
            internal_sql::{count_in, literal, people_count, quoted, select},
            point::ReadPoint,
            result_cache::ResultCache,
        },
    },
};

const LIMIT_DEFAULT: u32 = 20;
const LIMIT_MAX: u32 = 1_000;
const SEARCH_CHARS_MAX: usize = 200;
const EVENTS_MAX: usize = 100;

/// The values of all visible tags at an index, so that each keystroke of a search only filters.
pub(crate) type TagValuesCache = ResultCache<(LogIndex, Vec<TagSlot>), Vec<Option<TagCounts>>, 4>;

/// Where to search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ValueSource {
    /// All published tags of kind `category` or `set`.
    AllTags,
    Tag(String),
    Column {
        table: String,
        name: String,
        /// Only rows of these events; empty: all rows.
        events: Vec<String>,
    },
}

/// A request for values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ValueQuery {
    pub(crate) source: ValueSource,
    pub(crate) search: String,
    pub(crate) limit: Option<u32>,
    pub(crate) read: ReadRequest,
}

/// A value that matches a search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SuggestedValue {
    /// `None` for the value of a column.
    pub(crate) tag: Option<Name>,
    pub(crate) value: String,
    pub(crate) people: u64,
    pub(crate) rows: u64,
}

/// The best matches of a search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Suggestions {
    pub(crate) values: Vec<SuggestedValue>,
    pub(crate) has_more: bool,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
}

/// A validated search.
struct Search<'a> {
    point: &'a ReadPoint,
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

impl InsightService {
    /// The most common values that contain a text.
    ///
    /// # Errors
    /// Invalid beyond a limit; NotFound for an unknown tag, table or column; those of counting.
    pub(crate) async fn suggest_values(&self, query: ValueQuery) -> Result<Suggestions> {
        let limit = query.limit.unwrap_or(LIMIT_DEFAULT);
        if limit > LIMIT_MAX {
            return Err(invalid(format!(
                "`limit` must be at most {LIMIT_MAX}, not {limit}"
            )));
        }
        if query.search.chars().count() > SEARCH_CHARS_MAX {
            return Err(invalid(format!(
                "`search` must have at most {SEARCH_CHARS_MAX} characters"
            )));
        }
        let point = ReadPoint::resolve(&self.context, &query.read).await?;
        let search = Search {
            point: &point,
            text: query.search.to_lowercase(),
            limit: limit as usize,
        };
        let mut values = match &query.source {
            ValueSource::AllTags => Box::pin(self.search_all_tags(&search)).await?,
            ValueSource::Tag(name) => Box::pin(self.search_tag(&search, name)).await?,
            ValueSource::Column {
                table,
                name,
                events,
            } => {
                let table = point.named_table(table)?;
                Box::pin(self.search_column(&search, &table, name, events)).await?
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
        tag_slots(&point, &shown.map(Name::to_string).collect::<Vec<_>>())?;
        Ok(Suggestions {
            values,
            has_more,
            index: point.index,
            as_of: point.as_of,
        })
    }

    async fn search_all_tags(&self, search: &Search<'_>) -> Result<Vec<SuggestedValue>> {
        let (catalog, index) = (&search.point.catalog, search.point.index);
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
        let (cache, caller) = (&self.context.results.tag_values, &self.context.caller);
        let tally = Box::pin(self.tally(search.point, &tags));
        let counts = cache.get(caller, (index, tags.clone()), tally).await?;
        let mut values = Vec::new();
        for (tag, counts) in tags.iter().zip(counts.iter()) {
            values.extend(self.tag_matches(search, tag, counts.as_ref()).await?);
        }
        Ok(values)
    }

    async fn search_tag(&self, search: &Search<'_>, name: &str) -> Result<Vec<SuggestedValue>> {
        let Some(tag) = tag_slots(search.point, &[name.to_owned()])?.pop() else {
            return Ok(Vec::new());
        };
        self.context.caller.note("tags", &tag.name);
        let counts = match tag.kind {
            TagKind::Bool | TagKind::Category | TagKind::Set => {
                let tags = std::slice::from_ref(&tag);
                self.tally(search.point, tags).await?.pop().flatten()
            }
            _ => None,
        };
        self.tag_matches(search, &tag, counts.as_ref()).await
    }

    /// The people of each value of each tag; `None` for a tag with too many values.
    async fn tally(&self, point: &ReadPoint, tags: &[TagSlot]) -> Result<Vec<Option<TagCounts>>> {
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
            counts.extend(self.count(query).await?.answer.tags);
        }
        Ok(counts)
    }

    /// The matches among a tag's counted values or, without those, from SQL.
    async fn tag_matches(
        &self,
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
        let found = self.search_rows(search, &rows).await?.into_iter();
        Ok(found.map(|one| suggested(one.value, one.rows)).collect())
    }

    async fn search_column(
        &self,
        search: &Search<'_>,
        table: &TableSchema,
        name: &str,
        events: &[String],
    ) -> Result<Vec<SuggestedValue>> {
        let column = column_named(table, name)?;
        let caller = &self.context.caller;
        caller.note("table", &table.name);
        caller.note("column", column);
        // Callers without the `reveal` permission do not see these columns at all.
        if table.identifiers.iter().any(|(_, source)| source == column) {
            caller.note_reveal();
        }
        let rows = SearchedRows {
            table: quoted(&table.name),
            column,
            people: people_count(table),
            filter: event_filter(table, events)?,
        };
        self.search_rows(search, &rows).await
    }

    /// The best matches, and one more if there is one.
    async fn search_rows(
        &self,
        search: &Search<'_>,
        rows: &SearchedRows<'_>,
    ) -> Result<Vec<SuggestedValue>> {
        let sql = search_sql(search, rows);
        let found = select(&self.context, search.point, &sql).await?;
        let values = found.iter().map(|row| SuggestedValue {
            tag: None,
            value: row.first().map(Value::to_text).unwrap_or_default(),
            people: count_in(row, 1),
            rows: count_in(row, 2),
        });
        Ok(values.collect())
    }
}

/// The query for values, people and rows. Its aliases cannot be the names of columns.
fn search_sql(search: &Search<'_>, rows: &SearchedRows<'_>) -> String {
    let (column, text) = (quoted(rows.column), literal(&search.text));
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

/// The tags of these names, which the response is about to show.
pub(super) fn tag_slots(point: &ReadPoint, names: &[String]) -> Result<Vec<TagSlot>> {
    let mut bound = point.bind_saved(&[&Expr::All])?;
    let slots = point.add_tags(&mut bound, names)?.into_iter();
    let tags = slots.filter_map(|slot| bound.tags.get(slot as usize).cloned());
    Ok(tags.collect())
}

/// The stored column of a name, which can be one of the aliases `ts` and `event`.
pub(super) fn column_named<'a>(table: &'a TableSchema, name: &str) -> Result<&'a Name> {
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
        return Err(invalid(format!(
            "table `{}` has no event column: leave `events` empty",
            table.name
        )));
    };
    let events: Vec<String> = events.iter().map(|event| literal(event)).collect();
    Ok(Some(format!(
        "{} IN ({})",
        quoted(column),
        events.join(",")
    )))
}

fn invalid(message: String) -> Error {
    Error::new(ErrorKind::Invalid, message)
}
