//! Finds the stale tags of a request, from a graph that is cached until a definition changes.

use std::{collections::BTreeSet, sync::Arc};

use parking_lot::Mutex;
use tagma_core::{
    LogIndex,
    catalog::{Catalog, DataObject, SAFE_DEFAULTS_LEVEL},
    schema::Name,
    segment::{Expr, Warning},
};
use tagma_tag_health::{Freshness, RefreshGraph, StaleCause};

use super::point::ReadPoint;
use crate::{clock::now_micros, service::Context};

/// The number of tags from which the graph is built in advance. With fewer, planning their SQL is
/// fast enough to be left to the first request.
const PREPARED_TAGS_MIN: usize = 64;

/// What the cached graph depends on: the index of the last change of definitions or of a model's
/// inputs, and the feature level.
type GraphKey = (LogIndex, u32);

/// The cached refresh graph, which all requests of a coordinator share.
#[derive(Default)]
struct State {
    graph: Mutex<Option<(GraphKey, Arc<RefreshGraph>)>>,
}

/// The cached refresh graph of `catalog`, which must not be filtered for a caller.
#[tagma_macros::boxed]
pub(in crate::service) async fn tag_graph(
    context: &Context,
    catalog: &Catalog,
) -> Arc<RefreshGraph> {
    let state = context.state::<State>();
    let cached = state.graph.lock().clone();
    let changed = catalog.defined.max(catalog.last_model_inputs());
    let key = (changed, catalog.level);
    if let Some((_, graph)) = cached.filter(|(own, _)| *own == key) {
        return graph;
    }
    let lineage = context.lineage_of(catalog).await;
    let graph = Arc::new(RefreshGraph::new(catalog, &lineage));
    *state.graph.lock() = Some((key, Arc::clone(&graph)));
    graph
}

/// Builds the current graph and lineage before a request needs them. That plans the SQL of every
/// new tag, which would delay a node's first count, and its first load as the leader, by seconds.
pub(crate) async fn prepare_tag_graph(context: &Context) {
    let catalog = context.catalog();
    if catalog.tags.len() >= PREPARED_TAGS_MIN {
        tag_graph(context, &catalog).await;
    }
}

/// `tags` and the tags that `exprs` name in `catalog`, plus those that they read through saved
/// segments and live tags.
pub(super) async fn named_tags(
    context: &Context,
    catalog: &Catalog,
    exprs: &[Expr],
    tags: &[Name],
) -> BTreeSet<Name> {
    let lineage = context.lineage_of(&context.catalog()).await;
    let mut open = Vec::from_iter(exprs.iter().flat_map(|expr| lineage.inputs_of(expr)));
    open.extend(tags.iter().cloned().map(DataObject::Tag));
    let mut tags = BTreeSet::new();
    let mut segments = BTreeSet::new();
    while let Some(input) = open.pop() {
        match input {
            DataObject::Tag(name) => {
                let tag = catalog.tag_at(name.as_str(), catalog.applied);
                if tag.is_some_and(|tag| tags.insert(name.clone()) && tag.live) {
                    open.extend(lineage.tag_inputs(&name));
                }
            }
            DataObject::Segment(name) if segments.insert(name.clone()) => {
                if let Some(segment) = catalog.segment_at(name.as_str(), catalog.applied) {
                    open.extend(lineage.inputs_of(&segment.expr));
                }
            }
            _ => {}
        }
    }
    tags
}

/// The warnings about stale tags for a background reader of `exprs` and `tags`, such as a campaign.
/// They name only tags that the caller may see.
#[tagma_macros::boxed]
pub(in crate::service) async fn stale_inputs(
    context: &Context,
    exprs: &[Expr],
    tags: &[Name],
) -> Vec<Warning> {
    let view = context.view().await;
    let names = Vec::from_iter(named_tags(context, view.whole(), exprs, tags).await);
    stale_tags(context, view.visible(), view.whole(), &names).await
}

impl ReadPoint {
    /// A warning for each stale tag among `names`. A read at a given index has none.
    pub(in crate::service) async fn stale_tags(
        &self,
        context: &Context,
        names: &[Name],
    ) -> Vec<Warning> {
        if !self.is_present || names.is_empty() {
            return Vec::new();
        }
        stale_tags(context, &self.catalog, &self.whole, names).await
    }
}

/// A warning for each of the `visible` tags among `names` that is stale. A tag with a schedule is
/// expected to lag behind its data.
async fn stale_tags(
    context: &Context,
    visible: &Catalog,
    whole: &Catalog,
    names: &[Name],
) -> Vec<Warning> {
    let now = whole.applied;
    let mut tags = Vec::from_iter(
        names
            .iter()
            .filter_map(|name| visible.tag_at(name.as_str(), now)),
    );
    let changes = &whole.input_changes;
    let changed = changes
        .last_of_rows(whole.tables.keys())
        .max(changes.last_of_people())
        .max(whole.last_definition_or_match());
    // Building the graph plans the SQL of all tags, so avoid it if nothing has changed since a
    // tag's run.
    let has_graph = context.state::<State>().graph.lock().is_some();
    tags.retain(|tag| {
        let version = whole.version_at(tag.name.as_str(), now);
        let may_be_stale = version.map_or(whole.level >= SAFE_DEFAULTS_LEVEL, |one| {
            has_graph || one.source_index < changed
        });
        tag.refreshes_on_load() || (may_be_stale && !tag.live)
    });
    if tags.is_empty() {
        return Vec::new();
    }
    let graph = tag_graph(context, whole).await;
    let freshness = Freshness::new(
        &graph,
        whole,
        now_micros(),
        &mut tags.iter().map(|tag| &tag.name),
    );
    let warnings = tags.iter().filter_map(|definition| {
        let tag = definition.name.clone();
        let staleness = freshness.staleness(&tag)?;
        let refreshing = staleness.is_refreshing;
        let has_failed = whole.failing_at(tag.as_str(), now).is_some();
        match staleness.cause {
            _ if definition.refreshes_on_load() || has_failed => {}
            StaleCause::Run => return None,
            StaleCause::Data | StaleCause::Input if definition.schedule.is_some() => return None,
            _ => {}
        }
        Some(Warning::StaleTag { tag, refreshing })
    });
    Vec::from_iter(BTreeSet::from_iter(warnings))
}
