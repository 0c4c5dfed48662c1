//! Decides which tables go to the purchase and which to other concepts, and proposes both.

use std::collections::BTreeMap;

use tagma_core::{
    Message,
    business_event::{BusinessEvent, Definitions, EventKind, EventSource},
    catalog::Catalog,
    document::{Node, ToDocument},
    error::ServiceResult as Result,
    message,
    schema::{Concept, Name, TableKind, TableSchema, TagDefinition},
};

use super::{
    activity::derive_activity,
    content::{Content, Headers, event_kind},
    tags::propose_tags,
};
use crate::events::{
    host::Host,
    prepaid::{holds_top_ups, visits_at_till},
    properties::{SourcePart, add_properties},
    propose::{Proposal, ProposalRequest, can_be_source, named_table, propose, saved_event},
    questions::{CONCEPT_TOPICS, Question, Questionnaire, invalid, none_option},
    statuses::{StatusChoice, classify},
    words::REFUND_TABLE,
};

/// What to propose.
#[derive(Debug, Clone, Default)]
pub struct ConceptRequest {
    /// The tables for the purchase, of which those with other content go to their concepts, and the
    /// answers to all questions.
    pub purchase: ProposalRequest,
    /// Further tables to examine. If both lists are empty, every table is.
    pub tables: Vec<Name>,
    /// Classes that override the proposed ones.
    pub statuses: Vec<StatusChoice>,
}

/// The result of [`propose_concepts`].
#[derive(Debug, Clone, Default)]
pub struct Proposals {
    /// `None`: no requested table holds purchases.
    pub purchase: Option<Proposal>,
    /// The other events, and then the tags.
    pub concepts: Vec<ConceptProposal>,
}

/// The definition of one concept, and the decisions behind it.
#[derive(Debug, Clone)]
pub struct ConceptProposal {
    /// The event or the tag.
    pub definition: ConceptDefinition,
    /// The tables that it is proposed from.
    pub tables: Vec<Name>,
    /// The decisions that have alternatives.
    pub questions: Vec<Question>,
    /// What the definition omits.
    pub warnings: Vec<Message>,
}

/// A definition that stands for a concept. With the name of a saved one, it replaces that.
#[derive(Debug, Clone)]
pub enum ConceptDefinition {
    /// An event. A new one is not confirmed.
    Event(Box<BusinessEvent>),
    /// A tag that has a `concept`.
    Tag {
        /// A new tag, or the user's own.
        tag: Box<TagDefinition>,
        /// The column that it reads.
        column: Name,
    },
}

impl ConceptDefinition {
    /// The name of the event or the tag.
    pub fn name(&self) -> &Name {
        match self {
            Self::Event(event) => &event.name,
            Self::Tag { tag, .. } => &tag.name,
        }
    }

    /// The kind of the event, or the concept of the tag.
    pub fn concept(&self) -> &'static str {
        match self {
            Self::Event(event) => event.kind.name(),
            Self::Tag { tag, .. } => tag.concept.map_or("", Concept::name),
        }
    }

    /// The definition as a document.
    pub fn to_document(&self) -> Node {
        match self {
            Self::Event(event) => event.to_document(),
            Self::Tag { tag, .. } => tag.to_document(),
        }
    }
}

impl ConceptProposal {
    pub(super) fn new(definition: ConceptDefinition, tables: Vec<Name>) -> Self {
        Self {
            definition,
            tables,
            questions: Vec::new(),
            warnings: Vec::new(),
        }
    }
}

impl From<Proposal> for ConceptProposal {
    fn from(proposal: Proposal) -> Self {
        Self {
            tables: proposal.event.tables().into_iter().cloned().collect(),
            definition: ConceptDefinition::Event(Box::new(proposal.event)),
            questions: proposal.questions,
            warnings: proposal.warnings,
        }
    }
}

/// Whether a table's names make it worth reading its rows for [`propose_concepts`].
pub fn may_have_concepts(table: &TableSchema) -> bool {
    table.kind == TableKind::Attributes || Headers::of(table).content().is_some()
}

/// Every concept that the tables support and the catalog lacks, starting with the purchase.
///
/// # Errors
/// Those of the host.
pub async fn missing_concepts(host: &dyn Host, catalog: &Catalog) -> Result<Vec<ConceptProposal>> {
    let index = catalog.applied;
    let tables = catalog.tables.values().filter_map(|table| table.current());
    let events = catalog.business_events_at(index).into_iter();
    let saved = Definitions {
        tables: &Vec::from_iter(tables.cloned()),
        events: &Vec::from_iter(events.cloned()),
        metrics: &[],
    };
    let names = catalog.tag_names_at(index).into_iter();
    let tags = names.filter_map(|name| catalog.tag_at(name.as_str(), index));
    let tags = Vec::from_iter(tags.cloned());
    let mut request = ConceptRequest::default();
    if catalog.event_of_kind(EventKind::Purchase).is_some() {
        request.tables = saved.tables.iter().map(|one| one.name.clone()).collect();
    }
    let mut found = propose_concepts(host, &saved, &tags, &request).await?;
    found.concepts.retain(|one| match &one.definition {
        ConceptDefinition::Event(event) => {
            saved_event(&saved, event.kind).is_none_or(|own| is_provisional(own, &saved))
        }
        ConceptDefinition::Tag { .. } => true,
    });
    let purchase = found.purchase.map(ConceptProposal::from);
    Ok(purchase.into_iter().chain(found.concepts).collect())
}

/// Proposes the purchase and the other concepts. Service given is never proposed as a further sale.
///
/// # Errors
/// As [`propose`] and [`classify`].
pub async fn propose_concepts(
    host: &dyn Host,
    saved: &Definitions<'_>,
    tags: &[TagDefinition],
    request: &ConceptRequest,
) -> Result<Proposals> {
    let requested = &request.purchase.tables;
    let is_everything = requested.is_empty() && request.tables.is_empty();
    let mut examined = Vec::from_iter(saved.tables.iter().filter(|_| is_everything));
    for name in requested.iter().chain(&request.tables) {
        let table = named_table(saved, name)?;
        if !examined.contains(&table) {
            examined.push(table);
        }
    }
    examined.retain(|table| table.derivation.is_none());
    // A request that names another event says itself what its tables are.
    let usual = saved_event(saved, EventKind::Purchase).map_or("purchase", |one| one.name.as_str());
    let is_other = |name: &Name| name.as_str() != usual;
    if request.purchase.name.as_ref().is_some_and(is_other) {
        examined.clear();
    }
    let mut for_purchase = request.purchase.clone();
    let is_own = |key: &String, _: &mut String| {
        let mut topics = CONCEPT_TOPICS.split(' ');
        topics.any(|topic| key.rsplit('.').next() == Some(topic))
    };
    let answers = BTreeMap::from_iter(for_purchase.answers.extract_if(.., is_own));
    let mut draft = ConceptDraft {
        host,
        saved,
        events: Vec::new(),
        questionnaire: Questionnaire {
            answers: &answers,
            questions: Vec::new(),
        },
    };
    let kinds = draft.choose_kinds(&examined).await?;
    let tags = propose_tags(host, saved, tags, &examined).await?;
    let has_tags = |name: &Name| tags.iter().any(|one| one.tables.contains(name));
    let is_member_list = |table: &TableSchema| table.kind == TableKind::Attributes;
    for_purchase
        .tables
        .retain(|name| !(has_tags(name) && named_table(saved, name).is_ok_and(is_member_list)));
    keep_sales(&mut for_purchase.tables, &kinds, saved);
    let mut found = Proposals::default();
    if is_everything || !for_purchase.tables.is_empty() {
        found.purchase = propose(host, saved, &for_purchase).await?;
    } else {
        let unused = Questionnaire {
            answers: &for_purchase.answers,
            questions: Vec::new(),
        };
        unused.finish()?;
    }
    let proposed = found.purchase.as_ref().map(|one| &one.event);
    let purchase = proposed.or(saved_event(saved, EventKind::Purchase));
    for (table, kind) in kinds {
        let is_sales = purchase.is_some_and(|one| one.tables().contains(&&table.name));
        let kind = kind.filter(|kind| *kind != EventKind::Purchase);
        if let Some(kind) = kind.filter(|kind| !is_sales || *kind == EventKind::Booking) {
            draft.add_source(table, kind, is_everything).await?;
        }
    }
    draft.classify(found.purchase.as_mut(), &request.statuses)?;
    let proposed = found.purchase.as_ref().map(|one| &one.event);
    if let Some(purchase) = proposed.or(saved_event(saved, EventKind::Purchase))
        && examined
            .iter()
            .any(|one| purchase.tables().contains(&&one.name))
    {
        draft.add_visits_at_till(purchase);
    }
    found.concepts = draft.finish()?;
    found.concepts.extend(tags);
    Ok(found)
}

/// A table with the kind of its events. `None`: cards, or the user wants no event from it.
type TableKinds<'t> = Vec<(&'t TableSchema, Option<EventKind>)>;

/// Removes the tables with other content, except those whose amounts are the only sales.
fn keep_sales(names: &mut Vec<Name>, kinds: &TableKinds<'_>, saved: &Definitions<'_>) {
    let other = |name: &Name| {
        let mut others = kinds.iter();
        others.find(|(table, kind)| table.name == *name && *kind != Some(EventKind::Purchase))
    };
    let purchase = saved_event(saved, EventKind::Purchase);
    let is_till = |table: &TableSchema| {
        can_be_source(table) && !holds_top_ups(table) && !REFUND_TABLE.fits_table(table)
    };
    let mut plain = names.iter().filter(|name| other(name).is_none());
    let has_till = plain.any(|name| named_table(saved, name).is_ok_and(is_till));
    names.retain(|name| {
        let Some((table, kind)) = other(name) else {
            return true;
        };
        let headers = Headers::of(table);
        let refers_to_cards = headers.content().is_none() && *kind != Some(EventKind::Booking);
        match purchase {
            Some(purchase) => purchase.tables().contains(&name),
            None => !has_till && !refers_to_cards && headers.may_have_sales(),
        }
    });
}

/// Whether a consumption only stands in for a missing table, as [`visits_at_till`] does.
fn is_provisional(event: &BusinessEvent, saved: &Definitions<'_>) -> bool {
    let purchase = saved_event(saved, EventKind::Purchase);
    let is_till = |source: &EventSource| {
        source.properties.is_empty()
            && purchase.is_some_and(|one| one.tables().contains(&&source.table))
    };
    event.kind == EventKind::Consumption && !event.has_amount() && event.sources.iter().all(is_till)
}

/// The events other than the purchase, while their tables are added.
struct ConceptDraft<'a> {
    host: &'a dyn Host,
    saved: &'a Definitions<'a>,
    /// Each with the tables that it gains.
    events: Vec<(BusinessEvent, Vec<Name>)>,
    questionnaire: Questionnaire<'a>,
}

impl ConceptDraft<'_> {
    async fn choose_kinds<'t>(&mut self, tables: &[&'t TableSchema]) -> Result<TableKinds<'t>> {
        let mut kinds = Vec::new();
        for &table in tables {
            let key = format!("{}.kind", table.name);
            let is_answered = self.questionnaire.answers.contains_key(&key);
            let mut likely = None;
            if can_be_source(table) {
                likely = event_kind(self.host, self.saved, table).await?;
            }
            if likely.is_none() && !(is_answered && can_be_source(table)) {
                if Headers::of(table).content() == Some(Content::Cards) {
                    kinds.push((table, None));
                }
                continue;
            }
            let mut choices = [
                (
                    EventKind::Consumption,
                    message!("proposal_kind_consumption", "service that was given"),
                ),
                (
                    EventKind::Visit,
                    message!("proposal_kind_visit", "visits or check-ins"),
                ),
                (
                    EventKind::Booking,
                    message!("proposal_kind_booking", "appointments"),
                ),
                (
                    EventKind::Purchase,
                    message!("proposal_kind_purchase", "sales that no other table has"),
                ),
            ];
            choices.sort_by_key(|(kind, _)| Some(*kind) != likely);
            let options = choices.iter();
            let options = options.map(|(kind, text)| (kind.name().to_owned(), text.clone()));
            let options = options.chain([none_option()]).collect();
            let name = &table.name;
            let text = message!(
                "import_ask_role",
                "What does `{table}` contain?",
                table = name
            );
            let chosen = self
                .questionnaire
                .decide(name, "kind", text, options, false)?;
            kinds.push((table, choices.get(chosen).map(|(kind, _)| *kind)));
        }
        Ok(kinds)
    }

    /// An unconfirmed event without sources; `None` if its names are in use.
    fn new_event(&self, kind: EventKind) -> Option<BusinessEvent> {
        let names = [kind.name().to_owned(), format!("{}_event", kind.name())];
        let mut names = names.iter().filter_map(|name| Name::new(name).ok());
        let name = names.find(|name| {
            self.saved.events.iter().all(|event| event.name != *name)
                && named_table(self.saved, name).is_err()
        })?;
        let [english, chinese] = match kind {
            EventKind::Visit => ["Visit", "到店"],
            EventKind::Booking => ["Booking", "预约"],
            _ => ["Service", "消耗"],
        };
        let mut event = BusinessEvent::new(name, kind, Vec::new());
        event.confirmed = false;
        event.display.insert("en".to_owned(), english.to_owned());
        event.display.insert("zh".to_owned(), chinese.to_owned());
        Some(event)
    }

    /// With `keeps_saved`, a saved event gains no source, unless it is provisional.
    async fn add_source(
        &mut self,
        table: &TableSchema,
        kind: EventKind,
        keeps_saved: bool,
    ) -> Result<()> {
        let saved = self.saved;
        let is_read = |event: &BusinessEvent| {
            event.kind == kind && event.confirmed && event.tables().contains(&&table.name)
        };
        let own = saved_event(saved, kind);
        let replaces = own.is_some_and(|event| is_provisional(event, saved));
        if saved.events.iter().any(is_read) || (keeps_saved && own.is_some() && !replaces) {
            return Ok(());
        }
        if self.events.iter().all(|(event, _)| event.kind != kind) {
            let Some(mut event) = own.cloned().or_else(|| self.new_event(kind)) else {
                return Ok(());
            };
            event.sources.retain(|_| !replaces);
            self.events.push((event, Vec::new()));
        }
        let derived = derive_activity(self.host, table, kind, &mut self.questionnaire);
        let (source, properties) = derived.await?;
        let found = self.events.iter_mut().find(|(event, _)| event.kind == kind);
        let (event, tables) = found.expect("the event was just added");
        event.sources.retain(|one| one.table != table.name);
        let part = SourcePart {
            source: event.sources.len(),
            is_lines: false,
        };
        // Two tables of one kind may list the same visits.
        let key = format!("{}.kind", table.name);
        if part.source > 0 && !self.questionnaire.answers.contains_key(&key) {
            for question in &mut self.questionnaire.questions {
                question.is_open |= question.key == key;
            }
        }
        event.sources.push(source);
        add_properties(event, part, table, properties, saved);
        tables.push(table.name.clone());
        event.check(saved).map_err(|error| invalid(error.message))
    }

    /// A choice applies to the purchase, unless only another event has its source.
    fn classify(
        &mut self,
        purchase: Option<&mut Proposal>,
        choices: &[StatusChoice],
    ) -> Result<()> {
        let mut events = Vec::from_iter(purchase.map(|one| &mut one.event));
        events.extend(self.events.iter_mut().map(|(event, _)| event));
        for choice in choices {
            let has_source = |event: &&mut BusinessEvent| {
                let mut parts = event.parts();
                parts.any(|part| choice.source.as_deref() == Some(part.name.as_str()))
            };
            let position = events.iter().position(has_source).unwrap_or(0);
            if let Some(event) = events.get_mut(position) {
                classify(event, std::slice::from_ref(choice))?;
            }
        }
        Ok(())
    }

    /// Without it, a member who pays from a card would seem not to have come.
    fn add_visits_at_till(&mut self, purchase: &BusinessEvent) {
        let drafts = self.events.iter().map(|(event, _)| event);
        let mut events = self.saved.events.iter().chain(drafts);
        let sources = visits_at_till(purchase, self.saved);
        if !events.any(|one| matches!(one.kind, EventKind::Consumption | EventKind::Visit))
            && !sources.is_empty()
            && let Some(mut event) = self.new_event(EventKind::Consumption)
        {
            let tables = sources.iter().map(|one| one.table.clone()).collect();
            event.sources = sources;
            self.events.push((event, tables));
        }
    }

    fn finish(self) -> Result<Vec<ConceptProposal>> {
        let questions = self.questionnaire.finish()?;
        let mut proposals = Vec::new();
        for (event, tables) in self.events {
            let own = questions.iter().filter(|one| tables.contains(&one.table));
            proposals.push(ConceptProposal {
                questions: own.cloned().collect(),
                ..ConceptProposal::new(ConceptDefinition::Event(Box::new(event)), tables)
            });
        }
        Ok(proposals)
    }
}
