//! Names at one index, as the binder asks for them.

use tagma_core::{
    LogIndex, TagVersion,
    business_event::{BusinessEvent, Metric},
    catalog::Catalog,
    schema::{TableSchema, TagDefinition},
    segment::{SavedSegment, Scope, TagSlot, VersionChoice, VersionLookup},
};

/// A catalog seen at an index.
pub struct CatalogScope<'a> {
    catalog: &'a Catalog,
    index: LogIndex,
    /// Whether these are the names of a row scope.
    is_row_scope: bool,
    zone: &'a str,
    /// Tags that are computed, and the one of them that asks.
    run: Option<(&'a [TagDefinition], &'a TagDefinition)>,
}

impl<'a> CatalogScope<'a> {
    /// The definitions at `index`; segments without a zone have `zone`, the cluster's.
    pub fn new(catalog: &'a Catalog, index: LogIndex, zone: &'a str) -> Self {
        Self {
            catalog,
            index,
            is_row_scope: false,
            zone,
            run: None,
        }
    }

    /// The names for a row scope, which an old index or day must not widen: saved segments,
    /// business events and metrics are as they are defined now, tags have their newest version, and
    /// a tag without one, whose negation is everybody, is unknown.
    pub fn for_row_scope(self) -> Self {
        Self {
            is_row_scope: true,
            ..self
        }
    }

    fn segments_index(&self) -> LogIndex {
        if self.is_row_scope {
            self.catalog.applied
        } else {
            self.index
        }
    }

    /// The same names as `reader` sees them, one of the `tags` of a run: the others have the kind
    /// that they will have.
    pub fn in_run<'r>(
        &'r self,
        tags: &'r [TagDefinition],
        reader: &'r TagDefinition,
    ) -> CatalogScope<'r> {
        CatalogScope {
            run: Some((tags, reader)),
            ..*self
        }
    }
}

impl Scope for CatalogScope<'_> {
    fn tag(&self, name: &str) -> Option<TagSlot> {
        let definition = self.catalog.tag_called(name, self.index)?;
        let version = if self.is_row_scope {
            self.catalog
                .newest_version(definition.name.as_str(), self.index)
        } else {
            self.catalog
                .version_at(definition.name.as_str(), self.index)
        };
        if self.is_row_scope && version.is_none() {
            return None;
        }
        let computed = self.run.and_then(|(tags, reader)| {
            // A tag that reads itself reads its last version.
            let mut others = tags.iter().filter(|tag| tag.name != reader.name);
            others.find(|tag| tag.name == definition.name)
        });
        let there = version.map(|published| &published.definition);
        Some(TagSlot {
            name: definition.name.clone(),
            kind: computed.or(there).unwrap_or(definition).kind,
            version: version.map(|published| published.version),
        })
    }

    fn tag_version(&self, newest: &TagSlot, choice: VersionChoice) -> VersionLookup {
        let tag = self.catalog.tags.get(&newest.name);
        // The version of a past day can have a number that no stored one has.
        let read = |number| tag?.read_at(self.index).filter(|one| one.version == number);
        let numbered = |number| tag?.numbered(number, self.index).or_else(|| read(number));
        let past = newest.version.and_then(|number| numbered(number)?.past_day);
        let resolved = match (choice, past) {
            // The versions before a backfill are those of the days before it.
            (VersionChoice::Back(days), Some(past)) if past.is_backfill => {
                tag.map(|tag| tag.number_before(past.day, days, self.index))
            }
            _ => choice.resolve(newest.version),
        };
        let version = match resolved {
            Some(version) => version,
            // The negation of a condition on it would be all people.
            None if self.is_row_scope => return VersionLookup::Missing(TagVersion(0)),
            None => return VersionLookup::BeforeFirst,
        };
        match numbered(version) {
            Some(published) => VersionLookup::Found(TagSlot {
                name: newest.name.clone(),
                kind: published.definition.kind,
                version: Some(version),
            }),
            None => VersionLookup::Missing(version),
        }
    }

    fn tag_names(&self) -> Vec<String> {
        self.catalog
            .tag_names_at(self.index)
            .into_iter()
            .map(ToString::to_string)
            .collect()
    }

    fn segment(&self, name: &str) -> Option<SavedSegment> {
        let saved = self.catalog.segment_at(name, self.segments_index())?;
        let zone = saved
            .timezone
            .clone()
            .unwrap_or_else(|| self.zone.to_owned());
        Some(SavedSegment {
            expr: saved.expr.clone(),
            zone: Some(zone),
        })
    }

    fn segment_names(&self) -> Vec<String> {
        self.catalog
            .segment_names_at(self.segments_index())
            .into_iter()
            .map(ToString::to_string)
            .collect()
    }

    fn list_names(&self) -> Vec<String> {
        let names = self.catalog.list_names_at(self.index).into_iter();
        names.map(ToString::to_string).collect()
    }

    fn business_event(&self, name: &str) -> Option<BusinessEvent> {
        self.catalog
            .event_scope(self.segments_index())
            .business_event(name)
    }

    fn business_event_names(&self) -> Vec<String> {
        self.catalog
            .event_scope(self.segments_index())
            .business_event_names()
    }

    fn metric(&self, name: &str) -> Option<Metric> {
        self.catalog.event_scope(self.segments_index()).metric(name)
    }

    fn metric_names(&self) -> Vec<String> {
        self.catalog
            .event_scope(self.segments_index())
            .metric_names()
    }

    fn table(&self, name: &str) -> Option<TableSchema> {
        let mut table = self.catalog.table_at(name, self.index)?.clone();
        let zone = || self.zone.to_owned();
        table.timezone.get_or_insert_with(zone);
        Some(table)
    }

    fn level(&self) -> u32 {
        self.catalog.level
    }

    fn query_zone(&self) -> Option<&str> {
        Some(self.zone)
    }

    fn table_names(&self) -> Vec<String> {
        let names = self.catalog.table_names_at(self.index).into_iter();
        names.map(ToString::to_string).collect()
    }
}
