//! Finds the stale tags of a request, from a graph that is cached until a definition changes.

use std::{
    collections::BTreeSet,
    slice,
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering},
    },
};

use parking_lot::Mutex;
use tagma_core::{
    LogIndex,
    catalog::{Catalog, DataObject},
    schema::Name,
    segment::{Expr, Warning},
};
use tagma_tag_health::{Freshness, RefreshGraph, StaleCause};

use super::point::ReadPoint;
use crate::{clock::now_micros, service::Context};

/// For this long after a send has checked, refreshes count as awaited. Sends check every second.
const AWAITED_MICROS: i64 = 5_000_000;

/// With fewer tags, a request hardly waits for their SQL to be planned.
const PREPARED_TAGS_MIN: usize = 64;

/// Shared by all requests of a coordinator. Each index is the last change of its value's inputs.
#[derive(Default)]
struct State {
    graph: Mutex<Option<(LogIndex, Arc<RefreshGraph>)>>,
    has_refreshed_tags: Mutex<(LogIndex, bool)>,
    awaited_at: AtomicI64,
}

/// The graph of a whole catalog.
#[tagma_macros::boxed]
pub(in crate::service) async fn tag_graph(
    context: &Context,
    catalog: &Catalog,
) -> Arc<RefreshGraph> {
    let state = context.state::<State>();
    let cached = state.graph.lock().clone();
    let changed = catalog.defined.max(catalog.last_model_inputs());
    if let Some((_, graph)) = cached.filter(|(index, _)| *index == changed) {
        return graph;
    }
    let lineage = context.lineage_of(catalog).await;
    let graph = Arc::new(RefreshGraph::new(catalog, &lineage));
    *state.graph.lock() = Some((changed, Arc::clone(&graph)));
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

/// The graph of a whole catalog, if it has a business event or a tag with `refresh: on_load`.
/// Otherwise this plans no SQL.
pub(in crate::service) async fn refreshed_tag_graph(
    context: &Context,
    catalog: &Catalog,
) -> Option<Arc<RefreshGraph>> {
    let state = context.state::<State>();
    let (defined, mut has_any) = *state.has_refreshed_tags.lock();
    if defined != catalog.defined {
        let mut tags = catalog.tags.values().map(|tag| tag.definitions.current());
        has_any = tags.any(|tag| tag.is_some_and(|tag| tag.refreshes_on_load()));
        *state.has_refreshed_tags.lock() = (catalog.defined, has_any);
    }
    if !has_any && catalog.business_events.is_empty() {
        return None;
    }
    Some(tag_graph(context, catalog).await)
}

/// Whether a tag that `expr` reads is running or due for a refresh, and has not run since `time`.
/// If so, refreshes are no longer rate-limited.
pub(in crate::service) async fn awaits_refresh(context: &Context, expr: &Expr, time: i64) -> bool {
    let catalog = context.catalog();
    if catalog.jobs.is_empty() && refreshed_tag_graph(context, &catalog).await.is_none() {
        return false;
    }
    let graph = tag_graph(context, &catalog).await;
    let tags = named_tags(context, &catalog, slice::from_ref(expr)).await;
    let now = now_micros();
    let awaits = Freshness::new(&graph, &catalog, now, &mut tags.iter()).awaits_refresh(time);
    if awaits {
        let state = context.state::<State>();
        state.awaited_at.store(now, Ordering::Relaxed);
    }
    awaits
}

/// The tags that `exprs` name, directly or through saved segments, in a whole catalog.
async fn named_tags(context: &Context, catalog: &Catalog, exprs: &[Expr]) -> BTreeSet<Name> {
    let lineage = context.lineage_of(catalog).await;
    let mut open = Vec::from_iter(exprs.iter().flat_map(|expr| lineage.inputs_of(expr)));
    let mut tags = BTreeSet::new();
    let mut segments = BTreeSet::new();
    while let Some(input) = open.pop() {
        match input {
            DataObject::Tag(name) => {
                tags.insert(name);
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

/// The warnings of something that reads `exprs` and `tags` in the background, such as a campaign.
/// They name only tags that the caller may see.
#[tagma_macros::boxed]
pub(in crate::service) async fn stale_inputs(
    context: &Context,
    exprs: &[Expr],
    tags: &[Name],
) -> Vec<Warning> {
    let view = context.view().await;
    let mut names = Vec::from_iter(named_tags(context, view.whole(), exprs).await);
    names.extend_from_slice(tags);
    stale_tags(context, view.visible(), view.whole(), &names).await
}

/// The visible tags that `expr` names and that are computed only when a client runs them.
#[tagma_macros::boxed]
pub(in crate::service) async fn unrefreshed_tags(context: &Context, expr: &Expr) -> Vec<Name> {
    let view = context.view().await;
    let names = named_tags(context, view.whole(), slice::from_ref(expr)).await;
    let graph = tag_graph(context, view.whole()).await;
    let catalog = view.visible();
    let is_unrefreshed = |name: &Name| {
        let tag = catalog.tag_at(name.as_str(), catalog.applied);
        tag.is_some_and(|tag| !tag.live && tag.manual().is_none() && tag.schedule.is_none())
            && !graph.is_automatic(name)
    };
    names.into_iter().filter(is_unrefreshed).collect()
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
        .max(whole.defined);
    // The graph plans the SQL of all tags, so it is not built just to find that nothing is new.
    let has_graph = context.state::<State>().graph.lock().is_some();
    tags.retain(|tag| {
        let version = whole.version_at(tag.name.as_str(), now);
        let may_be_stale = version.is_some_and(|one| has_graph || one.source_index < changed);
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
            _ if !refreshing => return Some(Warning::OutdatedTag(tag)),
            _ => {}
        }
        Some(Warning::StaleTag { tag, refreshing })
    });
    Vec::from_iter(BTreeSet::from_iter(warnings))
}

/// Whether a send is waiting for a refresh.
pub(in crate::service) fn is_refresh_awaited(context: &Context) -> bool {
    let awaited_at = context.state::<State>().awaited_at.load(Ordering::Relaxed);
    now_micros() - awaited_at < AWAITED_MICROS
}
