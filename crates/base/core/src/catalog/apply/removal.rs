//! Pruning: removes the definitions that a complete set of documents omits.
//!
//! Definitions made in the console are never pruned. Neither are tables and identifier types, on
//! which rows and people depend, or the segments that list who refuses a purpose.

use std::collections::BTreeSet;

use super::super::{
    authorship::Origin,
    command::ApplyDocuments,
    history::History,
    outcome::{Change, ChangeKind},
    readers::{DefinitionKind, DefinitionRef},
    state::Catalog,
};
use crate::{id::LogIndex, schema::Name};

impl Catalog {
    /// Makes `documents` remove the definitions that they omit. If there are any, the entry is
    /// rejected after any other change of definitions, which might add a reader of them.
    pub fn prune(&self, documents: &mut ApplyDocuments) {
        documents.removed = self.unnamed(documents);
        if !documents.removed.is_empty() {
            documents.planned = documents.planned.or(Some(self.defined));
        }
    }

    /// A copy of the catalog without `removed`, for validating a removal in advance.
    pub fn without(&self, removed: &[DefinitionRef]) -> Self {
        let mut rest = self.clone();
        rest.remove(self.applied, removed);
        rest
    }

    /// Removes those of `removed` that exist. The proposer has checked that nothing else reads
    /// them.
    pub(super) fn remove(&mut self, index: LogIndex, removed: &[DefinitionRef]) -> Vec<Change> {
        let mut changes = Vec::with_capacity(removed.len());
        for DefinitionRef { kind, name } in removed {
            let was_there = match kind {
                DefinitionKind::Tag => self.end_tag(index, name),
                DefinitionKind::Segment => end(&mut self.segments, index, name),
                DefinitionKind::Template => end(&mut self.templates, index, name),
                DefinitionKind::View => self.views.remove(name).is_some(),
                DefinitionKind::BusinessEvent => end(&mut self.business_events, index, name),
                DefinitionKind::Metric => end(&mut self.metrics, index, name),
                DefinitionKind::Table => false,
            };
            if was_there {
                self.drop_last_change(*kind, name);
                changes.push(Change {
                    document: kind.document().to_owned(),
                    name: name.clone(),
                    change: ChangeKind::Removed,
                });
            }
        }
        changes
    }

    fn unnamed(&self, documents: &ApplyDocuments) -> Vec<DefinitionRef> {
        let named: BTreeSet<DefinitionRef> = documents.definitions().collect();
        let mut unnamed = self.definitions();
        unnamed.retain(|definition| {
            definition.kind != DefinitionKind::Table
                && !named.contains(definition)
                && (definition.kind != DefinitionKind::Segment
                    || self.purposes_reading(&definition.name).is_empty())
                && self.origin(definition) != Some(Origin::Console)
        });
        unnamed
    }

    /// The current definitions, except identifier types. The built-in tables of outcomes, of
    /// consent and of manual tags have no document, and are omitted.
    pub fn definitions(&self) -> Vec<DefinitionRef> {
        use DefinitionKind::{BusinessEvent, Metric, Segment, Table, Tag, Template, View};
        let tables = self.tables.values().filter_map(History::current);
        let tags = self.tags.values().filter_map(|t| t.definitions.current());
        let segments = self.segments.values().filter_map(History::current);
        let templates = self.templates.values().filter_map(History::current);
        let events = self.business_events.values().filter_map(History::current);
        let metrics = self.metrics.values().filter_map(History::current);
        tables
            .filter(|table| self.outcomes_table.as_ref() != Some(&table.name))
            .filter(|table| !table.is_manual() && !table.is_consent())
            .map(|table| (Table, &table.name))
            .chain(tags.map(|tag| (Tag, &tag.name)))
            .chain(segments.map(|segment| (Segment, &segment.name)))
            .chain(templates.map(|template| (Template, &template.name)))
            .chain(self.views.keys().map(|name| (View, name)))
            .chain(events.map(|event| (BusinessEvent, &event.name)))
            .chain(metrics.map(|metric| (Metric, &metric.name)))
            .map(|(kind, name)| DefinitionRef::new(kind, name))
            .collect()
    }
}

impl ApplyDocuments {
    /// The definitions in these documents, except identifier types and tables.
    pub fn definitions(&self) -> impl Iterator<Item = DefinitionRef> + '_ {
        use DefinitionKind::{BusinessEvent, Metric, Segment, Tag, Template, View};
        let tags = self.tags.iter().map(|tag| (Tag, &tag.name));
        tags.chain(self.segments.iter().map(|one| (Segment, &one.name)))
            .chain(self.templates.iter().map(|one| (Template, &one.name)))
            .chain(self.views.iter().map(|one| (View, &one.name)))
            .chain(
                self.business_events
                    .iter()
                    .map(|one| (BusinessEvent, &one.name)),
            )
            .chain(self.metrics.iter().map(|one| (Metric, &one.name)))
            .map(|(kind, name)| DefinitionRef::new(kind, name))
    }
}

/// Deletes a definition, and returns whether it existed.
fn end<T: Clone>(
    definitions: &mut imbl::OrdMap<Name, History<T>>,
    index: LogIndex,
    name: &Name,
) -> bool {
    let known = definitions.get_mut(name);
    let Some(history) = known.filter(|history| history.current().is_some()) else {
        return false;
    };
    history.set(index, None);
    true
}
