//! Proposals and previews of business events, over the tables and rows that the caller may see.

use tagma_core::{
    ErrorKind, LogIndex, Value,
    business_event::{BusinessEvent, Definitions, EventKind},
    catalog::{Catalog, DefinitionKind, DefinitionRef, LastChange, Origin},
    document::{Document, parse_json_document},
    schema::{Name, TableSchema},
};
use tagma_mapping::events::{
    self, ConceptDefinition, ConceptProposal, ConceptRequest, Preview, Proposal, ProposalRequest,
    Proposals, Question, Select, SqlHost, StatusChoice,
};

use super::listing::{DescribedEvent, named_event};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        host::NodeSnapshot,
        read::{
            currencies::explain_mixed,
            internal_sql::{select_over, select_with_guests},
            line_searches::mixes_currencies,
            point::ReadRequest,
        },
    },
};

#[tagma_macros::async_impl]
impl Select for NodeSnapshot {
    async fn select(&self, sql: &str) -> Result<Vec<Vec<Value>>> {
        select_with_guests(&self.context, &self.point, sql).await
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
}

/// The current tables and business events. An edit must start from these, even if rows are read at
/// an older index.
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

/// The business event to preview.
pub(crate) enum EventChoice {
    Saved(Name),
    /// A document as JSON.
    Draft(String),
}

/// What the user changes in a business event before it is previewed.
pub(crate) struct EventEdits {
    pub(crate) statuses: Vec<StatusChoice>,
    pub(crate) confirm: bool,
}

pub(crate) struct EventPreview {
    pub(crate) described: DescribedEvent,
    /// Whether the previewed event differs from the saved one, or none is saved.
    pub(crate) is_changed: bool,
    pub(crate) figures: Preview,
}

async fn derive(snapshot: &NodeSnapshot, request: &ProposalRequest) -> Result<Option<Proposal>> {
    let saved = SavedDefinitions::of(&snapshot.point.catalog);
    let host = SqlHost(snapshot);
    Box::pin(events::propose(&host, &saved.scope(), request)).await
}

/// Proposes a business event of `kind` from a table that the user has chosen for it. The caller
/// must have checked the `count` permission.
///
/// # Errors
/// Those of [`events::propose_concepts`].
pub(crate) async fn propose_event(
    context: &Context,
    kind: EventKind,
    table: Name,
) -> Result<Option<ConceptProposal>> {
    let snapshot = NodeSnapshot::open(context, &ReadRequest::default()).await?;
    let mut request = ConceptRequest::default();
    if kind == EventKind::Purchase {
        request.purchase.tables.push(table);
        let proposal = derive(&snapshot, &request.purchase).await?;
        return Ok(proposal.map(ConceptProposal::from));
    }
    let answers = &mut request.purchase.answers;
    answers.insert(format!("{table}.kind"), kind.name().to_owned());
    request.tables.push(table);
    let found = Box::pin(derive_concepts(&snapshot, &request)).await?;
    let mut concepts = found.concepts.into_iter();
    Ok(concepts.find(|one| one.definition.concept() == kind.name()))
}

/// Every business concept that the tables support and the catalog lacks. The caller must have
/// checked the `count` permission.
///
/// # Errors
/// Those of [`events::missing_concepts`].
pub(crate) async fn missing_concepts(context: &Context) -> Result<Vec<ConceptProposal>> {
    let snapshot = NodeSnapshot::open(context, &ReadRequest::default()).await?;
    let host = SqlHost(&*snapshot);
    Box::pin(events::missing_concepts(&host, &snapshot.point.catalog)).await
}

/// A proposed concept, with its preview and the revision of the definition that it would change.
pub(crate) struct PreviewedConcept {
    pub(crate) proposal: ConceptProposal,
    /// The revision of the saved definition that the proposal changes.
    pub(crate) revision: Option<LogIndex>,
    /// The preview, if the proposal is a business event.
    pub(crate) preview: Option<EventPreview>,
}

/// Proposes concepts, except those that would change a definition from a repository, which cannot
/// be edited.
pub(super) async fn derive_concepts(
    snapshot: &NodeSnapshot,
    request: &ConceptRequest,
) -> Result<Proposals> {
    let catalog = &snapshot.point.catalog;
    let saved = SavedDefinitions::of(catalog);
    let mut tags = Vec::new();
    for name in catalog.tag_names_at(catalog.applied) {
        tags.extend(catalog.tag_at(name.as_str(), catalog.applied).cloned());
    }
    let host = SqlHost(snapshot);
    let scope = saved.scope();
    let mut found = Box::pin(events::propose_concepts(&host, &scope, &tags, request)).await?;
    found.concepts.retain(|one| {
        let last = last_change(catalog, &one.definition);
        last.is_none_or(|last| last.author.origin != Origin::Repository)
    });
    Ok(found)
}

fn last_change(catalog: &Catalog, definition: &ConceptDefinition) -> Option<LastChange> {
    let kind = match definition {
        ConceptDefinition::Event(_) => DefinitionKind::BusinessEvent,
        ConceptDefinition::Tag { .. } => DefinitionKind::Tag,
    };
    catalog.last_change(&DefinitionRef::new(kind, definition.name()))
}

/// Proposes the purchase event with its figures and open questions, unless no table looks like
/// orders, and the other business concepts.
///
/// # Errors
/// Those of [`events::propose_concepts`] and [`preview`].
pub(crate) async fn propose(
    context: &Context,
    request: &ConceptRequest,
    confirm: bool,
    read: &ReadRequest,
) -> Result<(Option<(EventPreview, Vec<Question>)>, Vec<PreviewedConcept>)> {
    let snapshot = NodeSnapshot::open(context, read).await?;
    let found = derive_concepts(&snapshot, request).await?;
    let edits = EventEdits {
        statuses: Vec::new(),
        confirm,
    };
    let mut purchase = None;
    if let Some(proposal) = found.purchase {
        let mut preview = Box::pin(edited(&snapshot, proposal.event, &edits)).await?;
        preview.figures.warnings.extend(proposal.warnings);
        preview.figures.evidence = proposal.evidence;
        purchase = Some((preview, proposal.questions));
    }
    let mut concepts = Vec::new();
    for mut proposal in found.concepts {
        let mut preview = None;
        if let ConceptDefinition::Event(event) = &mut proposal.definition {
            event.confirmed |= confirm;
            preview = Some(Box::pin(edited(&snapshot, (**event).clone(), &edits)).await?);
        }
        let last = last_change(&snapshot.point.catalog, &proposal.definition);
        concepts.push(PreviewedConcept {
            revision: last.map(|last| last.index),
            proposal,
            preview,
        });
    }
    Ok((purchase, concepts))
}

/// A business event after `edits`, with its figures.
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
    if mixes_currencies(&snapshot.context, &snapshot.point, &event).await? {
        figures
            .warnings
            .push(explain_mixed(&snapshot.point, &event));
        figures.amounts = None;
        figures
            .statuses
            .iter_mut()
            .for_each(|one| one.amount = None);
    }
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
