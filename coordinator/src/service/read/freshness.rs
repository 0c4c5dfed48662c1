//! The graph from which tag staleness is evaluated, cached until a definition changes.

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering},
    },
};

use parking_lot::Mutex;
use tagma_core::{
    LogIndex,
    catalog::{Catalog, DataObject},
    segment::Expr,
};
use tagma_tag_health::{Freshness, RefreshGraph};

use crate::{clock::now_micros, service::Context};

/// For this long after a send has checked, refreshes count as awaited. Sends check every second.
const AWAITED_MICROS: i64 = 5_000_000;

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

/// The graph of a whole catalog, if any tag has `refresh: on_load`. Otherwise this plans no SQL.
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
    if !has_any {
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
    let lineage = context.lineage_of(&catalog).await;
    let mut open = Vec::from_iter(lineage.inputs_of(expr));
    let (mut tags, mut segments) = (Vec::new(), BTreeSet::new());
    while let Some(input) = open.pop() {
        match input {
            DataObject::Tag(name) => tags.push(name),
            DataObject::Segment(name) if segments.insert(name.clone()) => {
                let segment = catalog.segment_at(name.as_str(), catalog.applied);
                open.extend(
                    segment
                        .into_iter()
                        .flat_map(|one| lineage.inputs_of(&one.expr)),
                );
            }
            _ => {}
        }
    }
    let now = now_micros();
    let awaits = Freshness::new(&graph, &catalog, now, &mut tags.iter()).awaits_refresh(time);
    if awaits {
        let state = context.state::<State>();
        state.awaited_at.store(now, Ordering::Relaxed);
    }
    awaits
}

/// Whether a send is waiting for a refresh.
pub(in crate::service) fn is_refresh_awaited(context: &Context) -> bool {
    let awaited_at = context.state::<State>().awaited_at.load(Ordering::Relaxed);
    now_micros() - awaited_at < AWAITED_MICROS
}
