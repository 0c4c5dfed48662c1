//! Name scopes with only what business events and metrics can refer to: tables, business events and
//! metrics.

use super::{definition::BusinessEvent, metric::Metric};
use crate::{catalog::Catalog, id::LogIndex, schema::TableSchema, segment::Scope};

/// A [`Scope`] of definitions outside a catalog. If several have one name, the first is used.
#[derive(Debug, Clone, Copy, Default)]
pub struct Definitions<'a> {
    /// The tables.
    pub tables: &'a [TableSchema],
    /// The business events.
    pub events: &'a [BusinessEvent],
    /// The metrics that are not built in.
    pub metrics: &'a [Metric],
}

impl Scope for Definitions<'_> {
    fn table(&self, name: &str) -> Option<TableSchema> {
        let mut tables = self.tables.iter();
        tables.find(|one| one.name.as_str() == name).cloned()
    }

    fn table_names(&self) -> Vec<String> {
        self.tables.iter().map(|one| one.name.to_string()).collect()
    }

    fn business_event(&self, name: &str) -> Option<BusinessEvent> {
        let mut events = self.events.iter();
        events.find(|one| one.name.as_str() == name).cloned()
    }

    fn business_event_names(&self) -> Vec<String> {
        self.events.iter().map(|one| one.name.to_string()).collect()
    }

    fn metric(&self, name: &str) -> Option<Metric> {
        let mut metrics = self.metrics.iter();
        metrics.find(|one| one.name.as_str() == name).cloned()
    }

    fn metric_names(&self) -> Vec<String> {
        self.metrics
            .iter()
            .map(|one| one.name.to_string())
            .collect()
    }
}

/// The tables, business events and metrics of a catalog at one index.
#[derive(Debug, Clone, Copy)]
pub struct EventScope<'a> {
    catalog: &'a Catalog,
    index: LogIndex,
}

impl Catalog {
    /// The scope in which business events are expanded and metrics are resolved at `index`.
    pub fn event_scope(&self, index: LogIndex) -> EventScope<'_> {
        EventScope {
            catalog: self,
            index,
        }
    }
}

impl Scope for EventScope<'_> {
    fn table(&self, name: &str) -> Option<TableSchema> {
        let mut table = self.catalog.table_at(name, self.index)?.clone();
        let zone = || self.catalog.zone_at(self.index).to_owned();
        table.timezone.get_or_insert_with(zone);
        Some(table)
    }

    fn table_names(&self) -> Vec<String> {
        let names = self.catalog.table_names_at(self.index).into_iter();
        names.map(ToString::to_string).collect()
    }

    fn level(&self) -> u32 {
        self.catalog.level
    }

    fn query_zone(&self) -> Option<&str> {
        Some(self.catalog.zone_at(self.index))
    }

    fn business_event(&self, name: &str) -> Option<BusinessEvent> {
        self.catalog.business_event_at(name, self.index).cloned()
    }

    fn business_event_names(&self) -> Vec<String> {
        let events = self.catalog.business_events_at(self.index).into_iter();
        events.map(|event| event.name.to_string()).collect()
    }

    fn metric(&self, name: &str) -> Option<Metric> {
        self.catalog.metric_at(name, self.index).cloned()
    }

    fn metric_names(&self) -> Vec<String> {
        let metrics = self.catalog.metrics_at(self.index).into_iter();
        metrics.map(|metric| metric.name.to_string()).collect()
    }
}
