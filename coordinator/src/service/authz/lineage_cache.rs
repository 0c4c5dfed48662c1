//! Caches the lineage of the current definitions, and the catalogs that callers see.
//!
//! Finding the columns that a tag reads means planning its SQL, so each text is planned once.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures::FutureExt;
use tagma_core::{
    LogIndex,
    access::Label,
    catalog::{ApplyDocuments, Catalog, DataObject, History, Lineage, SqlReads, TagState},
};
use tagma_sql::{SqlRuntime, tables::PEOPLE};
use tokio::sync::Mutex;

use super::View;
use crate::service::staging::{
    sql_dependencies::{planned_reads, presumed_reads},
    staged::StagedCatalog,
};

/// Shared by all requests of a coordinator.
#[derive(Default)]
pub(super) struct LineageCache(Mutex<State>);

/// The last changes of what a lineage is computed from.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Stamp {
    definitions: LogIndex,
    lists: LogIndex,
    floor: LogIndex,
}

#[derive(Default)]
struct State {
    lineage: Option<(Stamp, Arc<Lineage>)>,
    /// The inputs of tag SQL that could be planned, by its text.
    planned: BTreeMap<String, SqlReads>,
    /// The last change of a table and of a tag when they were planned.
    planned_for: (LogIndex, LogIndex),
    /// What that lineage hides from each limit.
    hidden: BTreeMap<Label, Arc<BTreeSet<DataObject>>>,
    /// The newest view for each limit.
    views: BTreeMap<Label, Arc<View>>,
}

impl LineageCache {
    /// The lineage of a catalog.
    pub(super) async fn lineage(&self, sql: &SqlRuntime, catalog: &Catalog) -> Arc<Lineage> {
        self.0.lock().await.lineage(sql, catalog).await
    }

    /// The catalog as callers with this limit see it.
    pub(super) async fn view(
        &self,
        sql: &SqlRuntime,
        catalog: Arc<Catalog>,
        limit: Label,
    ) -> Arc<View> {
        let mut state = self.0.lock().await;
        let known = state.views.get(&limit);
        if let Some(view) = known.filter(|view| view.whole().applied == catalog.applied) {
            return Arc::clone(view);
        }
        let lineage = state.lineage(sql, &catalog).await;
        let hidden = state.hidden.entry(limit);
        let hidden = Arc::clone(hidden.or_insert_with(|| Arc::new(lineage.above(limit))));
        drop(state);
        let view = Arc::new(View::hiding(catalog, hidden));
        self.0.lock().await.views.insert(limit, Arc::clone(&view));
        view
    }
}

impl State {
    async fn lineage(&mut self, sql: &SqlRuntime, catalog: &Catalog) -> Arc<Lineage> {
        let stamp = Stamp {
            definitions: catalog.defined,
            lists: last_change(catalog.lists.values()),
            floor: catalog.floor,
        };
        if let Some((_, lineage)) = self.lineage.as_ref().filter(|(known, _)| *known == stamp) {
            return Arc::clone(lineage);
        }
        // Boxed, because every use case would otherwise contain the SQL planner's future.
        let reads = self.sql_reads(sql, catalog).boxed().await;
        let lineage = Arc::new(Lineage::of(catalog, &reads));
        self.hidden.clear();
        self.lineage = Some((stamp, Arc::clone(&lineage)));
        lineage
    }

    /// The inputs of the SQL of every retained tag definition.
    async fn sql_reads(
        &mut self,
        sql: &SqlRuntime,
        catalog: &Catalog,
    ) -> BTreeMap<String, SqlReads> {
        let tags = catalog
            .tags
            .values()
            .flat_map(TagState::retained_definitions);
        let tags = tags.filter(|tag| !tag.has_conditions() && tag.source.is_none());
        let tags: Vec<_> = tags.collect();
        self.forget_outdated(catalog, &tags.iter().map(|tag| tag.sql.as_str()).collect());
        let nothing = ApplyDocuments::default();
        let zone = catalog.cluster.as_ref().map_or("UTC", |info| &info.zone);
        let staged = StagedCatalog::new(catalog, &nothing, zone);
        let mut presumed = BTreeMap::new();
        for tag in tags {
            if self.planned.contains_key(&tag.sql) || presumed.contains_key(&tag.sql) {
                continue;
            }
            match planned_reads(sql, &staged, tag).await {
                Some(reads) => self.planned.insert(tag.sql.clone(), reads),
                None => presumed.insert(tag.sql.clone(), presumed_reads(&staged, tag)),
            };
        }
        presumed.extend(self.planned.clone());
        presumed
    }

    /// Drops the plans that are no longer used, and those whose names may now resolve differently.
    fn forget_outdated(&mut self, catalog: &Catalog, used: &BTreeSet<&str>) {
        let tables = last_change(catalog.tables.values());
        let tags = last_change(catalog.tags.values().map(|tag| &tag.definitions));
        let (known_tables, known_tags) = std::mem::replace(&mut self.planned_for, (tables, tags));
        self.planned.retain(|sql, reads| {
            let is_outdated = (tables != known_tables && !reads.tables.is_empty())
                || (tags != known_tags && sql.to_lowercase().contains(PEOPLE));
            used.contains(sql.as_str()) && !is_outdated
        });
    }
}

fn last_change<'a, T: Clone + 'a>(histories: impl Iterator<Item = &'a History<T>>) -> LogIndex {
    let changes = histories.filter_map(|history| history.iter().next_back());
    changes.map(|(index, _)| index).max().unwrap_or_default()
}
