//! The derived tables of business events that the SQL of tags reads, under staged definitions.

use tagma_core::{
    Message, message,
    schema::{TableSchema, TagDefinition},
    segment::Scope,
};
use tagma_sql::{TagSpec, analyse::summarize};

use super::{
    derived_tables::{is_named_in, may_name_derived},
    staged::StagedCatalog,
};

impl StagedCatalog<'_> {
    /// Why the SQL of a tag may not read one of the derived tables that it names.
    pub(super) fn derived_problem(&self, tag: &TagDefinition) -> Option<Message> {
        for table in self.derived_tables(&[tag.executed_sql()]) {
            if summarize(&tag.sql).tables.contains(&table.name) {
                return Some(Message::unknown("table", &table.name));
            }
            // A tag run filters delivery outcomes separately for each tag, but its tags share a
            // derived table.
            let outcomes = self.catalog.outcomes_table.as_ref();
            let mut stored = table.stored_tables().into_iter();
            if stored.any(|one| Some(&one.name) == outcomes) {
                return Some(message!(
                    "tag_reads_outcome_orders",
                    "the SQL of a tag cannot group the outcomes of deliveries into orders: use \
                     `rules`, or read the table"
                ));
            }
        }
        None
    }

    /// Warns if the tag's own time zone changes which orders a business event selects. The tags of
    /// a run share the derived tables, which match orders in the cluster's zone.
    pub(in crate::service) fn zone_warning(&self, tag: &TagDefinition) -> Option<Message> {
        let zone = tag.timezone.as_deref()?;
        let shared = self.derived_tables(&[tag.executed_sql()]);
        if shared.is_empty() {
            return None;
        }
        let differs = |own: &TableSchema| {
            let mut tables = shared.iter();
            tables.any(|table| table.name == own.name && table != own)
        };
        let names = self.business_event_names();
        let mut events = names.iter().filter_map(|name| self.business_event(name));
        let event = events.find(|event| {
            let tables = event.derived_tables_in(self, Some(zone));
            tables.is_ok_and(|tables| tables.iter().any(differs))
        })?;
        let warning = message!(
            "tag_zone_splits_orders",
            "the conditions of event `{event}` depend on the time zone, so a tag with its own \
             `timezone` can miss orders or count them twice: remove `timezone`, use `rules`, or \
             write those conditions with timestamps that have an offset",
            event = event.name
        );
        Some(warning.about("tag", &tag.name))
    }

    /// The derived tables of the staged business events that any of these SQL texts names.
    pub(in crate::service) fn derived_tables(&self, texts: &[&str]) -> Vec<TableSchema> {
        let mut tables = Vec::new();
        if !texts.iter().any(|sql| may_name_derived(sql)) {
            return tables;
        }
        let names = self.business_event_names();
        for event in names.iter().filter_map(|name| self.business_event(name)) {
            tables.extend(event.derived_tables(self).unwrap_or_default());
        }
        tables.retain(|table| texts.iter().any(|sql| is_named_in(table, sql)));
        tables
    }

    /// The tables over which the SQL of these tags is planned.
    pub(super) fn planned_tables(&self, specs: &[TagSpec]) -> Vec<TableSchema> {
        let texts = Vec::from_iter(specs.iter().map(|spec| spec.sql.as_str()));
        let mut tables = self.tables();
        tables.extend(self.derived_tables(&texts));
        tables
    }
}
