//! Caches the lineage of the current definitions, and the catalogs that callers see.
//!
//! Finding the columns that a tag reads means planning its SQL, so each text is planned once. It
//! is also summarized once, and hot paths read that summary from the lineage.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures::FutureExt;
use tagma_core::{
    LogIndex,
    access::Label,
    catalog::{ApplyDocuments, Catalog, History, Lineage, SqlReads, TagState},
    schema::Name,
    sql_summary::SqlSummaries,
};
use tagma_delivery::visibility::{OutcomeLabels, Revision};
use tagma_sql::{SqlRuntime, analyse::summarize, tables::PEOPLE};
use tokio::sync::Mutex;

use super::{View, view::Hidden};
use crate::service::{
    Context,
    staging::{
        sql_dependencies::{planned_reads, presumed_reads},
        staged::StagedCatalog,
    },
};

/// The labels of all definitions and outcome rows, which inherit from each other.
#[derive(Clone)]
pub(super) struct Labels {
    pub(super) lineage: Arc<Lineage>,
    pub(super) outcomes: Arc<OutcomeLabels>,
}

/// The cached labels, SQL inputs and views, which all requests of a coordinator share.
#[derive(Default)]
pub(super) struct LineageCache(Mutex<State>);

/// The last change of each input of a lineage. The cache is valid while these stay the same.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Stamp {
    definitions: LogIndex,
    lists: LogIndex,
    floor: LogIndex,
    deliveries: Revision,
    models: LogIndex,
    level: u32,
}

#[derive(Default)]
struct State {
    labels: Option<(Stamp, Labels)>,
    /// The log index of the last catalog that was passed in, and its revision of campaigns and
    /// deliveries.
    deliveries: (LogIndex, Revision),
    /// [`Catalog::last_model_inputs`] at the index in `deliveries`.
    models: LogIndex,
    /// The inputs of tag SQL that could be planned, by its text.
    planned: BTreeMap<String, SqlReads>,
    /// The last change of any table and of any tag when `planned` was last brought up to date.
    planned_for: (LogIndex, LogIndex),
    /// For each label limit, the objects that the cached labels hide.
    hidden: BTreeMap<Label, Arc<Hidden>>,
    /// For each label limit, the newest view.
    views: BTreeMap<Label, Arc<View>>,
}

impl LineageCache {
    /// The labels under `catalog`, which must be the whole catalog and not a caller's view.
    pub(super) async fn labels(&self, context: &Context, catalog: &Catalog) -> Labels {
        self.0.lock().await.labels(context, catalog).await
    }

    /// The catalog as callers with this limit see it.
    pub(super) async fn view(
        &self,
        context: &Context,
        catalog: Arc<Catalog>,
        limit: Label,
    ) -> Arc<View> {
        let mut state = self.0.lock().await;
        let known = state.views.get(&limit);
        if let Some(view) = known.filter(|view| view.whole().applied == catalog.applied) {
            return Arc::clone(view);
        }
        let labels = state.labels(context, &catalog).await;
        let hidden = state.hidden.entry(limit);
        let hidden = hidden.or_insert_with(|| Arc::new(Hidden::of(&catalog, &labels, limit)));
        let hidden = Arc::clone(hidden);
        drop(state);
        let view = Arc::new(View::without(catalog, &hidden));
        self.0.lock().await.views.insert(limit, Arc::clone(&view));
        view
    }
}

impl State {
    async fn labels(&mut self, context: &Context, catalog: &Catalog) -> Labels {
        if self.deliveries.0 != catalog.applied {
            self.deliveries = (catalog.applied, Revision::of(catalog));
            self.models = catalog.last_model_inputs();
        }
        let stamp = Stamp {
            definitions: catalog.defined,
            lists: last_change(catalog.lists.values()),
            floor: catalog.floor,
            deliveries: self.deliveries.1,
            models: self.models,
            level: catalog.level,
        };
        if let Some((_, labels)) = self.labels.as_ref().filter(|(known, _)| *known == stamp) {
            return labels.clone();
        }
        // Boxed, because every use case would otherwise contain the SQL planner's future.
        let reads = self.sql_reads(context.sql.sql(), catalog).boxed().await;
        let mut lineage = Lineage::of(catalog, &reads).with_summaries(catalog, &self.summaries());
        let has_auth = context.access.is_some();
        let outcomes = OutcomeLabels::of(catalog, &mut lineage, has_auth, &|spec, author| {
            context.source_inputs(spec, author)
        });
        let labels = Labels {
            lineage: Arc::new(lineage),
            outcomes: Arc::new(outcomes),
        };
        self.hidden.clear();
        self.labels = Some((stamp, labels.clone()));
        labels
    }

    /// The SQL analyzer, with the summaries that the last lineage has cached.
    fn summaries(&self) -> SqlSummaries {
        match &self.labels {
            Some((_, labels)) => labels.lineage.summaries().clone(),
            None => SqlSummaries::new(summarize),
        }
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
        let mut tags: Vec<_> = tags.collect();
        self.forget_outdated(
            catalog,
            &tags.iter().map(|tag| tag.executed_sql()).collect(),
        );
        let nothing = ApplyDocuments::default();
        let zone = catalog.cluster.as_ref().map_or("UTC", |info| &info.zone);
        let staged = StagedCatalog::new(catalog, &nothing, zone);
        tags.retain(|tag| !self.planned.contains_key(tag.executed_sql()));
        self.planned.extend(staged.simple_reads(sql, &tags).await);
        let mut presumed = BTreeMap::new();
        for tag in tags {
            let text = tag.executed_sql();
            if self.planned.contains_key(text) || presumed.contains_key(text) {
                continue;
            }
            match planned_reads(sql, &staged, tag).await {
                Some(reads) => self.planned.insert(text.to_owned(), reads),
                None => presumed.insert(text.to_owned(), presumed_reads(&staged, tag)),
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
        let summaries = self.summaries();
        // Requests wait while SQL is planned, so a new table must not invalidate the plans of
        // hundreds of tags. An older catalog does not show which tables have changed.
        let is_unchanged = |name: &Name| {
            let changed = last_change(catalog.tables.get(name).into_iter());
            tables > known_tables && catalog.tables.contains_key(name) && changed <= known_tables
        };
        self.planned.retain(|sql, reads| {
            let is_outdated = (tables != known_tables && !reads.tables.iter().all(is_unchanged))
                || (tags != known_tags && summaries.of(sql).may_read(PEOPLE));
            used.contains(sql.as_str()) && !is_outdated
        });
    }
}

fn last_change<'a, T: Clone + 'a>(histories: impl Iterator<Item = &'a History<T>>) -> LogIndex {
    let changes = histories.filter_map(|history| history.iter().next_back());
    changes.map(|(index, _)| index).max().unwrap_or_default()
}
