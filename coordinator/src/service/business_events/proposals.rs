//! Proposals and previews, over the tables and rows that the caller may see.

use tagma_core::{
    ErrorKind, Value,
    business_event::{BusinessEvent, Definitions},
    catalog::Catalog,
    document::{Document, parse_json_document},
    schema::{Name, TableSchema},
};
use tagma_mapping::events::{
    self, Preview, Proposal, ProposalRequest, Question, Select, SqlHost, StatusChoice,
};

use super::listing::{DescribedEvent, named_event};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        host::NodeSnapshot,
        read::{
            event_notices::currency_warning,
            internal_sql::{select_over, select_with_guests},
            point::ReadRequest,
        },
    },
};

#[tagma_macros::async_impl]
impl Select for NodeSnapshot {
    async fn select(&self, sql: &str) -> Result<Vec<Vec<Value>>> {
        select_with_guests(&self.context, &self.point, sql).await
    }

    fn level(&self) -> u32 {
        self.point.catalog.level
    }
}

/// Runs the queries of a preview, which read the derived tables of an event that may not be saved.
struct PreviewEngine<'a> {
    snapshot: &'a NodeSnapshot,
    derived: Vec<TableSchema>,
}

#[tagma_macros::async_impl]
impl Select for PreviewEngine<'_> {
    async fn select(&self, sql: &str) -> Result<Vec<Vec<Value>>> {
        let snapshot = self.snapshot;
        let derived = self.derived.clone();
        select_over(&snapshot.context, &snapshot.point, derived, true, sql).await
    }

    fn level(&self) -> u32 {
        self.snapshot.point.catalog.level
    }
}

/// The current tables and events. An edit must start from these, whichever index the rows have.
pub(super) struct SavedDefinitions {
    tables: Vec<TableSchema>,
    events: Vec<BusinessEvent>,
}

impl SavedDefinitions {
    pub(super) fn of(catalog: &Catalog) -> Self {
        let tables = catalog.tables.values().filter_map(|table| table.current());
        let events = catalog.business_events_at(catalog.applied);
        Self {
            tables: tables.cloned().collect(),
            events: events.into_iter().cloned().collect(),
        }
    }

    pub(super) fn scope(&self) -> Definitions<'_> {
        Definitions {
            tables: &self.tables,
            events: &self.events,
            metrics: &[],
        }
    }
}

/// The event to preview.
pub(crate) enum EventChoice {
    Saved(Name),
    /// A document as JSON.
    Draft(String),
}

/// What the user changes in an event before it is previewed.
pub(crate) struct EventEdits {
    pub(crate) statuses: Vec<StatusChoice>,
    pub(crate) confirm: bool,
}

pub(crate) struct EventPreview {
    pub(crate) described: DescribedEvent,
    /// Whether it differs from the saved event.
    pub(crate) is_changed: bool,
    pub(crate) figures: Preview,
}

async fn derive(snapshot: &NodeSnapshot, request: &ProposalRequest) -> Result<Option<Proposal>> {
    let saved = SavedDefinitions::of(&snapshot.point.catalog);
    let host = SqlHost(snapshot);
    Box::pin(events::propose(&host, &saved.scope(), request)).await
}

/// The purchase with these tables added. The caller must have checked the `count` permission.
///
/// # Errors
/// Those of [`events::propose`].
pub(crate) async fn propose_purchase(
    context: &Context,
    tables: &[Name],
) -> Result<Option<Proposal>> {
    let snapshot = NodeSnapshot::open(context, &ReadRequest::default()).await?;
    let request = ProposalRequest {
        tables: tables.to_vec(),
        ..ProposalRequest::default()
    };
    derive(&snapshot, &request).await
}

/// A proposal with its figures; `None` if no table looks like orders.
///
/// # Errors
/// Those of [`events::propose`] and [`preview`].
pub(crate) async fn propose(
    context: &Context,
    request: &ProposalRequest,
    edits: &EventEdits,
    read: &ReadRequest,
) -> Result<Option<(EventPreview, Vec<Question>)>> {
    let snapshot = NodeSnapshot::open(context, read).await?;
    let Some(proposal) = derive(&snapshot, request).await? else {
        return Ok(None);
    };
    let mut preview = edited(&snapshot, proposal.event, edits).await?;
    preview.figures.warnings.extend(proposal.warnings);
    Ok(Some((preview, proposal.questions)))
}

/// An event after `edits`, with its figures.
///
/// # Errors
/// NotFound; Invalid for a wrong document or edit; those of reading rows.
pub(crate) async fn preview(
    context: &Context,
    choice: &EventChoice,
    edits: &EventEdits,
    read: &ReadRequest,
) -> Result<EventPreview> {
    let snapshot = NodeSnapshot::open(context, read).await?;
    let event = match choice {
        EventChoice::Saved(name) => named_event(&snapshot.point.catalog, name)?.clone(),
        EventChoice::Draft(json) => parse_draft(json)?,
    };
    edited(&snapshot, event, edits).await
}

fn parse_draft(json: &str) -> Result<BusinessEvent> {
    let json = serde_json::from_str(json).map_err(|error| Error::wrap(ErrorKind::Invalid, &error));
    match parse_json_document(json?, &[])? {
        Document::BusinessEvent(event) => Ok(*event),
        _ => Err(Error::new(
            ErrorKind::Invalid,
            "`json` must be a `business_event` document",
        )),
    }
}

async fn edited(
    snapshot: &NodeSnapshot,
    mut event: BusinessEvent,
    edits: &EventEdits,
) -> Result<EventPreview> {
    let catalog = &snapshot.point.catalog;
    let caller = &snapshot.context.caller;
    caller.note("event", &event.name);
    events::classify(&mut event, &edits.statuses)?;
    event.confirmed |= edits.confirm;
    let scope = catalog.event_scope(snapshot.point.index);
    // The preview rejects an event that does not fit its tables.
    let derived = event.derived_tables(&scope).unwrap_or_default();
    let engine = PreviewEngine { snapshot, derived };
    let mut figures = Box::pin(events::preview(&engine, scope, &event)).await?;
    let mixed = currency_warning(&snapshot.context, &snapshot.point, &event).await?;
    figures.warnings.extend(mixed);
    let is_changed = named_event(catalog, &event.name).ok() != Some(&event);
    let described = DescribedEvent::new(catalog, event)?;
    // A draft can declare any column as its status, whose values the response shows.
    let is_identifier = |[_, table, column]: &[String; 3]| {
        let table = catalog.table_at(table, catalog.applied);
        table.is_some_and(|table| {
            table
                .identifiers
                .iter()
                .any(|(_, one)| one.as_str() == column)
        })
    };
    if described.inputs.iter().any(is_identifier) {
        caller.note_reveal();
    }
    Ok(EventPreview {
        described,
        is_changed,
        figures,
    })
}
