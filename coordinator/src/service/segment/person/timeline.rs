//! One person's rows from several tables, merged by time and read in pages.

use std::cmp::Reverse;

use tagma_core::{
    AsOf, ErrorKind, LogIndex, OneId,
    catalog::Catalog,
    schema::{Name, TableKind, TableSchema},
};
use tagma_delivery::campaign;
use tagma_sql::person_rows::RowPosition;

use super::{
    ProfileService,
    event_reader::{EventReader, has_identifier_column},
    occurrences::{Occurrence, Occurrences},
};
use crate::{
    error::{Error, Result},
    query::{Recent, RecentRow},
    service::{
        identity::lookup::{IdentityService, PersonName},
        read::point::{ReadPoint, ReadRequest},
    },
};

const PAGE_SIZE_DEFAULT: u32 = 50;
const PAGE_SIZE_MAX: u32 = 1_000;

/// A request for one page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TimelineQuery {
    pub(crate) person: String,
    /// The tables to read; empty: all `events` tables, and keyed tables with a time column.
    pub(crate) tables: Vec<String>,
    /// Whether the lines of business events are grouped into occurrences.
    pub(crate) occurrences: bool,
    /// Whether rows that belong to no occurrence are omitted.
    pub(crate) occurrences_only: bool,
    pub(crate) page_size: Option<u32>,
    /// The cursor of the previous page.
    pub(crate) after: Option<String>,
    pub(crate) read: ReadRequest,
}

/// One row or occurrence of a timeline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TimelineEntry {
    pub(crate) table: Name,
    pub(crate) event: Option<String>,
    pub(crate) row: RecentRow,
    pub(crate) occurrence: Option<Occurrence>,
    /// The campaign's title, if the row is a delivery outcome of a campaign; otherwise empty.
    pub(crate) campaign_title: String,
}

/// A page of a timeline, newest row first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TimelinePage {
    pub(crate) oneid: OneId,
    pub(crate) entries: Vec<TimelineEntry>,
    /// The cursor for the next page; `None` on the last page.
    pub(crate) next: Option<String>,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
}

impl ProfileService {
    /// A page of a person's rows.
    ///
    /// # Errors
    /// NotFound for an unknown person or table; Invalid for a bad page size or cursor, and for a
    /// reference table; any error of the read.
    pub(crate) async fn timeline(&self, query: TimelineQuery) -> Result<TimelinePage> {
        let page_size = query.page_size.unwrap_or(PAGE_SIZE_DEFAULT);
        if page_size > PAGE_SIZE_MAX {
            let message = format!("`page_size` must be at most {PAGE_SIZE_MAX}, not {page_size}");
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        if query.occurrences && !query.tables.is_empty() {
            let message = "set either `tables` or `occurrences`, not both";
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        let before = query.after.as_deref().map(parse_cursor).transpose()?;
        let name = PersonName::parse(&query.person)?;
        let context = &self.context;
        let point = ReadPoint::resolve(context, &query.read).await?;
        let mut tables = timeline_tables(&point, &query.tables)?;
        let _permit = context.gates.counts.enter().await?;
        let identity = IdentityService::new(context.clone());
        let person = identity.existing_person(&name, point.index).await?;
        if tables.iter().any(has_identifier_column) {
            context.caller.note_reveal();
        }
        let mut grouped = Occurrences::default();
        if query.occurrences {
            grouped = Occurrences::read(EventReader::new(context, &point, person)).await?;
            tables.retain(|table| {
                !query.occurrences_only && !grouped.whole_tables.contains(&table.name)
            });
        }
        let recent = Recent {
            person,
            tables,
            // One more row shows whether there is another page.
            limit: page_size + 1,
            before,
            includes_trash: false,
        };
        let (router, catalog) = (&context.router, &point.catalog);
        let mut rows = Vec::new();
        if !recent.tables.is_empty() {
            rows = router.recent_rows(catalog, point.index, &recent).await?;
        }
        let mut entries = row_entries(&recent.tables, rows);
        // An occurrence replaces the row of its earliest line, and takes that row's position.
        entries.retain(|(position, _)| !grouped.by_position.contains_key(position));
        let older = grouped.by_position.into_iter();
        let older = older.filter(|(position, _)| before.is_none_or(|before| *position < before));
        entries
            .extend(older.map(|(position, found)| (position, occurrence_entry(position, found))));
        entries.sort_by_key(|(position, _)| Reverse(*position));
        let has_more = entries.len() > page_size as usize;
        entries.truncate(page_size as usize);
        let last = entries.last().filter(|_| has_more);
        let next = last.map(|(position, _)| cursor(*position));
        // Remove the other lines of occurrences only now, so that the cursor skips no unread row.
        entries.retain(|(position, entry)| {
            entry.occurrence.is_some() || !grouped.rows.contains(&position.sequence)
        });
        add_campaign_titles(&context.catalog(), &mut entries)?;
        Ok(TimelinePage {
            oneid: person,
            next,
            entries: entries.into_iter().map(|(_, entry)| entry).collect(),
            index: point.index,
            as_of: point.as_of,
        })
    }
}

/// Adds the campaign's title to each outcome row that names one, since staff may not list
/// campaigns.
fn add_campaign_titles(
    catalog: &Catalog,
    entries: &mut [(RowPosition, TimelineEntry)],
) -> Result<()> {
    let mut outcomes = Vec::from_iter(entries.iter_mut().map(|(_, entry)| entry));
    outcomes.retain(|entry| catalog.outcomes_table.as_ref() == Some(&entry.table));
    if outcomes.is_empty() {
        return Ok(());
    }
    for stored in campaign::list(catalog.records.iter())? {
        let cell = ("campaign".to_owned(), stored.spec.name);
        for entry in outcomes
            .iter_mut()
            .filter(|one| one.row.values.contains(&cell))
        {
            entry.campaign_title.clone_from(&stored.spec.title);
        }
    }
    Ok(())
}

fn timeline_tables(point: &ReadPoint, names: &[String]) -> Result<Vec<TableSchema>> {
    if names.is_empty() {
        let names = point.catalog.table_names_at(point.index).into_iter();
        let tables = names.filter_map(|name| point.table(name.as_str()));
        let tables = tables.filter(|table| match table.kind {
            // The parent's row already shows the elements of an array table.
            TableKind::Events => table.parent_array().is_none(),
            TableKind::Keyed => table.time.is_some(),
            TableKind::Attributes | TableKind::Reference => false,
        });
        return Ok(tables.collect());
    }
    let mut tables: Vec<TableSchema> = Vec::new();
    for name in names {
        let table = point.named_table(name)?;
        if !table.kind.is_of_people() {
            let message = format!("`{name}` is a reference table: its rows belong to no person");
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        if tables.iter().all(|known| known.name != table.name) {
            tables.push(table);
        }
    }
    Ok(tables)
}

fn occurrence_entry(position: RowPosition, occurrence: Occurrence) -> TimelineEntry {
    TimelineEntry {
        table: occurrence.table.clone(),
        event: None,
        row: RecentRow {
            at: position.at,
            sequence: position.sequence,
            values: Vec::new(),
        },
        occurrence: Some(occurrence),
        campaign_title: String::new(),
    }
}

/// The rows of all tables, with their positions.
fn row_entries(
    tables: &[TableSchema],
    rows: Vec<Vec<RecentRow>>,
) -> Vec<(RowPosition, TimelineEntry)> {
    let mut entries = Vec::new();
    for (table, rows) in tables.iter().zip(rows) {
        let event_column = table.event.as_ref().map(Name::as_str);
        for mut row in rows {
            row.values
                .retain(|(column, _)| !table.is_internal_column(column));
            let position = RowPosition {
                at: row.at,
                sequence: row.sequence,
            };
            let mut values = row.values.iter();
            let event = values.find(|(column, _)| Some(column.as_str()) == event_column);
            let entry = TimelineEntry {
                table: table.name.clone(),
                event: event.map(|(_, value)| value.clone()),
                row,
                occurrence: None,
                campaign_title: String::new(),
            };
            entries.push((position, entry));
        }
    }
    entries
}

/// The cursor for a position: `TIME:SEQUENCE`, with an empty time for a row that has none.
fn cursor(position: RowPosition) -> String {
    let at = position.at.map(|at| at.to_string()).unwrap_or_default();
    format!("{at}:{}", position.sequence)
}

fn parse_cursor(text: &str) -> Result<RowPosition> {
    let position = text.split_once(':').and_then(|(at, sequence)| {
        let at = match at {
            "" => None,
            at => Some(at.parse().ok()?),
        };
        let sequence = sequence.parse().ok()?;
        Some(RowPosition { at, sequence })
    });
    position.ok_or_else(|| {
        let message = "`after` is not a valid cursor: pass `next` of the previous response";
        Error::new(ErrorKind::Invalid, message)
    })
}
