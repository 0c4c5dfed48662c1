//! [`Destination`]: what the cluster already has.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    business_event::BusinessEvent,
    catalog::Catalog,
    schema::{Name, TableSchema, TagKind, UniqueText},
};

/// The definitions that a template is mapped to or installed beside.
#[derive(Debug, Clone, Default)]
pub struct Destination {
    /// The tables.
    pub tables: Vec<TableSchema>,
    /// The events in the rows of each table, where they are known.
    pub events: BTreeMap<Name, Vec<String>>,
    /// The business events.
    pub business_events: Vec<BusinessEvent>,
    /// The purchase that the data of [`crate::Template::undefined_purchase_tables`] suggests.
    pub proposed_purchase: Option<BusinessEvent>,
    /// The kinds of the tags, by name.
    pub tags: BTreeMap<String, TagKind>,
    /// Whether a tag holds people's names already.
    pub has_name_tag: bool,
    /// The type key and name of each other definition.
    pub others: BTreeSet<(&'static str, String)>,
    /// Whether the caller may define channels and campaigns.
    pub allows_campaigns: bool,
}

impl Destination {
    /// The current definitions of `catalog`, without what depends on rows or on the caller.
    pub fn of(catalog: &Catalog) -> Self {
        let (mut found, index) = (Self::default(), catalog.applied);
        for name in catalog.table_names_at(index) {
            let table = catalog.table_at(name.as_str(), index);
            found.tables.extend(table.cloned());
        }
        let events = catalog.business_events_at(index);
        found.business_events.extend(events.into_iter().cloned());
        for name in catalog.tag_names_at(index) {
            let tag = catalog.tag_at(name.as_str(), index);
            found.has_name_tag |= tag.is_some_and(|tag| tag.text == Some(UniqueText::Name));
            found
                .tags
                .extend(tag.map(|tag| (name.to_string(), tag.kind)));
        }
        let mut add = |kind, name: &str| found.others.insert((kind, name.to_owned()));
        for name in catalog.segment_names_at(index) {
            add("segment", name.as_str());
        }
        for template in catalog.templates_at(index) {
            add("template", template.name.as_str());
        }
        for name in catalog.views.keys() {
            add("view", name.as_str());
        }
        for (kind, prefix) in [("channel", "channel/"), ("campaign", "campaign/")] {
            for (name, _) in catalog.records_under(prefix) {
                add(kind, name);
            }
        }
        found
    }

    pub(crate) fn table(&self, name: &str) -> Option<&TableSchema> {
        self.tables.iter().find(|one| one.name.as_str() == name)
    }

    pub(crate) fn has(&self, kind: &'static str, name: &str) -> bool {
        match kind {
            // They share one namespace.
            "table" | "business_event" => {
                let mut events = self.business_events.iter();
                self.table(name).is_some() || events.any(|one| one.name.as_str() == name)
            }
            "tag" => self.tags.contains_key(name),
            _ => self.others.contains(&(kind, name.to_owned())),
        }
    }
}
