//! Business events and metrics in the catalog: reading them, and the rules for applying them.

use super::{
    command::ApplyDocuments,
    history::History,
    outcome::Refusal,
    readers::{DefinitionKind, DefinitionRef},
    state::Catalog,
};
use crate::{
    ErrorKind, LogIndex,
    business_event::{BusinessEvent, EventKind, EventView, Metric},
    message,
    schema::{Concept, Name, TableSchema, TagDefinition},
};

impl Catalog {
    /// The business event at `index`.
    pub fn business_event_at(&self, name: &str, index: LogIndex) -> Option<&BusinessEvent> {
        self.business_events.get(name)?.at(index)
    }

    /// All business events at `index`, by name.
    pub fn business_events_at(&self, index: LogIndex) -> Vec<&BusinessEvent> {
        let events = self.business_events.values();
        events.filter_map(|history| history.at(index)).collect()
    }

    /// The current business event of a kind. Of several, a confirmed one is preferred, and then the
    /// one that is named like the kind.
    pub fn event_of_kind(&self, kind: EventKind) -> Option<&BusinessEvent> {
        let events = self.business_events_at(self.applied).into_iter();
        let of_kind = events.filter(|event| event.kind == kind);
        of_kind.min_by_key(|event| (!event.confirmed, event.name.as_str() != kind.name()))
    }

    /// The business event that counts as a visit: that of kind visit, else consumption, else
    /// purchase.
    pub fn visit_event(&self) -> Option<&BusinessEvent> {
        let mut kinds = EventKind::VISITS.into_iter();
        kinds.find_map(|kind| self.event_of_kind(kind))
    }

    /// The current tag that declares this [`Concept`].
    pub fn concept_tag(&self, concept: Concept) -> Option<&TagDefinition> {
        let names = self.tag_names_at(self.applied).into_iter();
        let mut tags = names.filter_map(|name| self.tag_at(name.as_str(), self.applied));
        tags.find(|tag| tag.concept == Some(concept))
    }

    /// The version of a business event at `index`: the index of the entry that last changed it.
    pub fn business_event_version(&self, name: &str, index: LogIndex) -> Option<LogIndex> {
        let mut versions = self.business_events.get(name)?.iter();
        let (version, event) = versions.rfind(|(from, _)| *from <= index)?;
        event.map(|_| version)
    }

    /// As [`Self::business_event_version`], without the changes of its matched orders.
    pub fn business_event_defined_at(&self, name: &str, index: LogIndex) -> Option<LogIndex> {
        let event = self.business_event_at(name, index)?;
        let versions = self.business_events.get(name)?.iter().rev();
        let same = versions
            .skip_while(|(from, _)| *from > index)
            .take_while(|(_, own)| own.is_some_and(|own| own.has_definition_of(event)));
        same.last().map(|(from, _)| from)
    }

    /// The key of the record with the index of the last definition of `event` whose orders the
    /// leader has compared.
    pub fn comparison_key(event: &Name) -> String {
        format!("order-matching/{event}")
    }

    /// [`Self::business_event_defined_at`], unless that definition or a later one was compared.
    pub fn uncompared_definition(&self, event: &Name, index: LogIndex) -> Option<LogIndex> {
        let defined = self.business_event_defined_at(event.as_str(), index)?;
        let record = self.records.get(&Self::comparison_key(event));
        let compared = record.and_then(|record| record.body.parse().ok());
        (compared < Some(defined.0)).then_some(defined)
    }

    /// The last entry that changed a definition, or the matched orders of a business event.
    pub fn last_definition_or_match(&self) -> LogIndex {
        let events = self.business_events.values().filter_map(last_index);
        events.fold(self.defined, LogIndex::max)
    }

    /// Stores `event` if only its matched orders are new, and returns whether it did. That is no
    /// change of a definition, so approvals and saved plans stay valid.
    pub(super) fn store_matched_orders(&mut self, index: LogIndex, event: &BusinessEvent) -> bool {
        /// A query at an earlier index than these versions reads older matches.
        const VERSIONS_KEPT: usize = 4;
        let is_first = self.uncompared_definition(&event.name, index).is_some();
        let Some(history) = self.business_events.get_mut(&event.name) else {
            return false;
        };
        let is_match = history
            .current()
            .is_some_and(|own| own != event && own.has_definition_of(event));
        if is_match {
            if is_first {
                // No index shows a definition without its first matches.
                history.replace_current(event.clone());
            }
            history.set(index, Some(event.clone()));
            history.forget_repeated(VERSIONS_KEPT, BusinessEvent::has_definition_of);
        }
        is_match
    }

    /// The user-defined metric of this name at `index`.
    pub fn metric_at(&self, name: &str, index: LogIndex) -> Option<&Metric> {
        self.metrics.get(name)?.at(index)
    }

    /// All user-defined metrics at `index`, sorted by name.
    pub fn metrics_at(&self, index: LogIndex) -> Vec<&Metric> {
        let metrics = self.metrics.values();
        metrics.filter_map(|history| history.at(index)).collect()
    }

    /// The business event that has an SQL view of this name at `index`, and which view it is.
    pub fn event_view_at(
        &self,
        name: &str,
        index: LogIndex,
    ) -> Option<(&BusinessEvent, EventView)> {
        let (event, view) = EventView::split(name);
        Some((self.business_event_at(event, index)?, view))
    }

    /// The schema of the table, or of the business event's view, with this name at `index`.
    pub fn table_or_view_at(&self, name: &str, index: LogIndex) -> Option<TableSchema> {
        match self.event_view_at(name, index) {
            Some((event, view)) => event.view_schema(view, &self.event_scope(index)).ok(),
            None => self.table_at(name, index).cloned(),
        }
    }

    /// The schemas of the line view and the occurrence view of every business event at `index`.
    pub fn event_views_at(&self, index: LogIndex) -> Vec<TableSchema> {
        let scope = self.event_scope(index);
        let views = [EventView::Lines, EventView::Occurrences];
        let events = self.business_events_at(index).into_iter();
        let schemas = events.flat_map(|event| views.map(|view| event.view_schema(view, &scope)));
        schemas.flatten().collect()
    }

    /// The current table or business event that `name` refers to in a query.
    pub fn relation(&self, name: &Name) -> DefinitionRef {
        match self.event_view_at(name.as_str(), self.applied) {
            Some((event, _)) => DefinitionRef::new(DefinitionKind::BusinessEvent, &event.name),
            None => DefinitionRef::new(DefinitionKind::Table, name),
        }
    }

    /// The business events and metrics that `after` removes or redefines. An event is redefined if
    /// its sources or their tables' schemas differ, and a metric if its computation differs.
    pub(super) fn restated_in(&self, after: &Self) -> Vec<DefinitionRef> {
        let is_changed = |table: &Name| {
            let table = table.as_str();
            self.table_at(table, self.applied) != after.table_at(table, after.applied)
        };
        let mut restated = Vec::new();
        for old in self.business_events_at(self.applied) {
            let new = after.business_event_at(old.name.as_str(), after.applied);
            if new.is_none_or(|new| new.sources != old.sources)
                || old.tables().into_iter().any(is_changed)
            {
                restated.push(DefinitionRef::new(DefinitionKind::BusinessEvent, &old.name));
            }
        }
        for old in self.metrics_at(self.applied) {
            let new = after.metric_at(old.name.as_str(), after.applied);
            if new.is_none_or(|new| new.definition != old.definition) {
                restated.push(DefinitionRef::new(DefinitionKind::Metric, &old.name));
            }
        }
        restated
    }

    /// Rejects documents if a business event or metric has changed since their validation at
    /// `checked`.
    pub(super) fn refuse_events_changed_since(
        &self,
        checked: Option<LogIndex>,
    ) -> Result<(), Refusal> {
        let events = self.business_events.iter().filter_map(|(name, history)| {
            let defined = self.business_event_defined_at(name.as_str(), last_index(history)?);
            defined.or(last_index(history))
        });
        let mut changes = events.chain(self.metrics.values().filter_map(last_index));
        if checked.is_none_or(|checked| changes.all(|index| index <= checked)) {
            return Ok(());
        }
        let message = message!(
            "definitions_changed",
            "a business event or metric changed while these documents were being validated: apply \
             them again"
        );
        Err(Refusal::new(ErrorKind::Conflict, message))
    }

    /// Rejects a business event at `index` whose name conflicts with a table, or that reads the
    /// outcomes table or the table of a manual tag.
    pub(super) fn check_event_tables(&self, index: LogIndex) -> Result<(), Refusal> {
        // Access to these tables depends on more than the labels of their columns.
        let is_built_in = |name: &&Name| {
            let table = self.table_at(name.as_str(), index);
            self.outcomes_table.as_ref() == Some(*name) || table.is_some_and(TableSchema::is_manual)
        };
        for event in self.business_events_at(index) {
            let named = event.check_name(&self.event_scope(index));
            named.map_err(|message| Refusal::new(ErrorKind::Invalid, message))?;
            if let Some(table) = event.tables().into_iter().find(is_built_in) {
                let message = message!(
                    "event_reads_built_in",
                    "a business event cannot read the built-in table `{table}`: query it directly",
                    table
                );
                return Err(Refusal::new(ErrorKind::Invalid, message));
            }
        }
        Ok(())
    }
}

fn last_index<T: Clone>(history: &History<T>) -> Option<LogIndex> {
    history.iter().next_back().map(|(index, _)| index)
}

impl ApplyDocuments {
    /// Whether these documents define or remove a business event or a metric.
    pub fn has_events_or_metrics(&self) -> bool {
        let kinds = [DefinitionKind::BusinessEvent, DefinitionKind::Metric];
        let mut removed = self.removed.iter();
        !self.business_events.is_empty()
            || !self.metrics.is_empty()
            || removed.any(|gone| kinds.contains(&gone.kind))
    }
}
