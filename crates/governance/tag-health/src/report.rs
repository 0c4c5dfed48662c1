//! Combines findings, measurements, usage and readers into the health of each tag.

use std::{cmp::Reverse, collections::BTreeMap, sync::Arc, time::Duration};

use tagma_core::{
    AsOf, ErrorKind, LogIndex, catalog::Catalog, message, quality::Share, schema::Name,
    segment::nearest,
};
use tokio::{sync::Mutex, time::timeout};

use crate::{
    Error, Host, Result, Snapshot,
    daily_log::{StoredLog, TagDays, health_log, store_health_log},
    findings::{Finding, Inspection},
    graph::{LineageGraph, NodeId, lineage_graph},
    measurements::{Measurement, MeasurementCache},
    usage::UsageCounter,
};

/// The days in which a query or a delivery counts as use.
pub(crate) const USAGE_DAYS: i32 = 30;
/// Time that one request spends on measuring. The next request continues.
const MEASURE_TIMEOUT: Duration = Duration::from_secs(10);
const DUPLICATES_MAX: usize = 10;

/// What a coordinator keeps in memory about the health of tags.
#[derive(Default)]
pub struct TagHealthState {
    /// The queries that this coordinator has counted.
    pub usage: UsageCounter,
    pub(crate) measurements: MeasurementCache,
    /// Locked while counts move from `usage` into it, so that no reader sees them twice.
    pub(crate) log: Mutex<StoredLog>,
    pub(crate) alerting: Mutex<()>,
    /// Keeps concurrent requests from measuring the same tags.
    measuring: Mutex<()>,
}

/// The health of the requested tags.
#[derive(Debug)]
pub struct HealthReport {
    /// Ordered by name.
    pub tags: Vec<TagHealth>,
    /// The visible tags whose values are not measured yet, requested or not.
    pub unmeasured: Vec<Name>,
    /// The day on which counting queries began.
    pub since: i32,
}

/// The quality and usage of one tag.
#[derive(Debug)]
pub struct TagHealth {
    /// The tag's name.
    pub name: Name,
    /// Its owner.
    pub owner: Option<String>,
    /// From 0 to 100.
    pub score: u32,
    /// The reasons for the score, most points first.
    pub findings: Vec<Finding>,
    /// Requests that read it in the last 30 days.
    pub queries: u64,
    /// Its direct readers that the caller may see.
    pub readers: usize,
    /// Whether it has neither queries nor readers, not even hidden ones.
    pub is_unused: bool,
    /// Its near-duplicates, with the compared people for whom they agree; closest first.
    pub duplicates: Vec<(Name, Share)>,
    /// Its history, including today's score.
    pub days: TagDays,
}

impl TagHealth {
    /// `healthy`, `warning` or `critical`.
    pub fn grade(&self) -> &'static str {
        match self.score {
            90.. => "healthy",
            60..90 => "warning",
            _ => "critical",
        }
    }
}

/// The health of the named tags, or of all that the caller may see.
///
/// # Errors
/// NotFound for an unknown tag; PermissionDenied with a row scope; NotLeader.
#[tagma_macros::boxed]
pub async fn health_report(host: &dyn Host, names: &[String]) -> Result<HealthReport> {
    if !host.sees_statistics() {
        let message = message!(
            "health_needs_all",
            "tag health describes all people: it is not available with a row scope"
        );
        return Err(Error::new(ErrorKind::PermissionDenied, message));
    }
    let view = host.view().await;
    let (catalog, now) = (view.visible(), host.now());
    let names = selected(catalog, names)?;
    let (state, snapshot) = (host.state(), view.snapshot(AsOf(now))?);
    let (measured, unmeasured) = measured(&state, &*snapshot, &names).await;
    let lineage = host.lineage(view.whole()).await;
    let graph = lineage_graph(host, &*view).await?;
    let (mut log, today) = health_log(host).await?;
    let mut tags = Vec::with_capacity(names.len());
    for tag in names
        .iter()
        .filter_map(|name| catalog.tag_at(name.as_str(), catalog.applied))
    {
        let name = &tag.name;
        let facts = measured.get(name).map(|known| known.facts);
        let mut findings =
            Inspection::new(catalog, tag, now).findings(&lineage.tag_inputs(name), facts);
        let score = 100_u32.saturating_sub(findings.iter().map(|one| one.points).sum());
        let mut duplicates = Vec::from_iter(state.measurements.duplicates(name));
        duplicates.retain(|(other, _)| facts.is_some() && measured.contains_key(other));
        findings.extend(duplicate_finding(catalog, &graph, name, &duplicates));
        duplicates.sort_by_key(|(_, overlap)| Reverse(overlap.part * 10_000 / overlap.of));
        duplicates.truncate(DUPLICATES_MAX);
        let mut days = log.tags.remove(name).unwrap_or_default();
        days.scores.insert(today, score);
        let queries = days
            .queries
            .range(today - USAGE_DAYS + 1..)
            .map(|day| day.1)
            .sum();
        let node = &graph.nodes[&NodeId::new("tag", name)];
        tags.push(TagHealth {
            name: name.clone(),
            owner: tag.owner.clone(),
            score,
            findings,
            queries,
            readers: node.readers.len(),
            is_unused: queries == 0 && !node.is_read,
            duplicates,
            days,
        });
    }
    Ok(HealthReport {
        tags,
        unmeasured,
        since: log.since.unwrap_or(today),
    })
}

/// Stores today's scores and query counts of all tags. Returns how many are still unmeasured;
/// their scores are not stored. `host` must act for Tagma itself, which sees all tags.
///
/// # Errors
/// NotLeader; those of the object store.
#[tagma_macros::boxed]
pub async fn store_tag_health(host: &dyn Host) -> Result<usize> {
    let catalog = host.catalog();
    host.state()
        .measurements
        .retain(|name| catalog.tags.contains_key(name));
    let report = health_report(host, &[]).await?;
    let complete = report
        .tags
        .iter()
        .filter(|tag| !report.unmeasured.contains(&tag.name));
    let scores = Vec::from_iter(complete.map(|tag| (tag.name.clone(), tag.score)));
    store_health_log(host, scores).await?;
    Ok(report.unmeasured.len())
}

/// Measures what the cache lacks, `first` before the other tags. If shards are slow or down,
/// tags stay unmeasured, and the findings from the catalog are still reported.
async fn measured(
    state: &TagHealthState,
    snapshot: &dyn Snapshot,
    first: &[Name],
) -> (BTreeMap<Name, Arc<Measurement>>, Vec<Name>) {
    let cached = state.measurements.current(snapshot);
    if cached.1.is_empty() {
        return cached;
    }
    let measuring = async {
        let _exclusive = state.measuring.lock().await;
        let mut missing = state.measurements.current(snapshot).1;
        missing.sort_by_key(|name| first.binary_search(name).is_err());
        if snapshot.is_served(MEASURE_TIMEOUT).await {
            state.measurements.measure_all(snapshot, &missing).await;
        }
    };
    let _unfinished = timeout(MEASURE_TIMEOUT, measuring).await;
    state.measurements.current(snapshot)
}

/// The named tags in order; all tags if there is no name.
fn selected(catalog: &Catalog, names: &[String]) -> Result<Vec<Name>> {
    let all = catalog.tag_names_at(catalog.applied);
    if names.is_empty() {
        return Ok(all.into_iter().cloned().collect());
    }
    let mut found = Vec::new();
    for name in names {
        let tag = catalog.tag_called(&name.to_lowercase(), catalog.applied);
        let unknown = || {
            Error::unknown(
                "tag",
                name,
                nearest(name, all.iter().map(|one| one.as_str())),
            )
        };
        found.push(tag.ok_or_else(unknown)?.name.clone());
    }
    found.sort();
    found.dedup();
    Ok(found)
}

/// Flags a tag unless it is the one to keep: not deprecated, most read, and then oldest.
fn duplicate_finding(
    catalog: &Catalog,
    graph: &LineageGraph,
    name: &Name,
    duplicates: &[(Name, Share)],
) -> Option<Finding> {
    let rank = |name: &Name| {
        let state = &catalog.tags[name];
        let is_deprecated = state
            .definitions
            .current()
            .is_some_and(|tag| !tag.status.is_published());
        let readers = graph.nodes[&NodeId::new("tag", name)].readers.len();
        let oldest = state
            .versions_at(catalog.applied)
            .next()
            .map_or(LogIndex::ZERO, |version| version.index);
        (is_deprecated, Reverse(readers), oldest, name.clone())
    };
    let (kept, overlap) = duplicates.iter().min_by_key(|(other, _)| rank(other))?;
    (rank(kept) < rank(name)).then(|| Finding::duplicate(kept, *overlap))
}
