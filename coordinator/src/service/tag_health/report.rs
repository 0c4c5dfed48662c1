//! Combines findings, measurements, usage and readers into the health of each tag.

use std::{cmp::Reverse, collections::BTreeMap, sync::Arc, time::Duration};

use futures::FutureExt;
use tagma_core::{
    AsOf, ErrorKind, LogIndex, catalog::Catalog, quality::Share, schema::Name, segment::nearest,
};
use tokio::{sync::Mutex, time::timeout};

use super::{
    daily_log::{StoredLog, TagDays},
    findings::{Finding, Inspection},
    graph::{LineageGraph, NodeId},
    measurements::{Measurement, MeasurementCache, Measurer},
    usage::UsageCounter,
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{Context, read::point::ReadPoint},
};

/// The days in which a query or a delivery counts as use.
pub(super) const USAGE_DAYS: i32 = 30;
/// Time that one request spends on measuring. The next request continues.
const MEASURE_TIMEOUT: Duration = Duration::from_secs(10);
const DUPLICATES_MAX: usize = 10;

/// What a coordinator keeps in memory about the health of tags.
#[derive(Default)]
pub(crate) struct TagHealthState {
    pub(crate) usage: UsageCounter,
    pub(super) measurements: MeasurementCache,
    /// Locked while counts move from `usage` into it, so that no reader sees them twice.
    pub(super) log: Mutex<StoredLog>,
    pub(super) alerting: Mutex<()>,
    /// Keeps concurrent requests from measuring the same tags.
    measuring: Mutex<()>,
}

/// The health of the requested tags.
pub(crate) struct HealthReport {
    pub(crate) tags: Vec<TagHealth>,
    pub(crate) unmeasured: Vec<Name>,
    /// The day on which counting queries began.
    pub(crate) since: i32,
}

/// The quality and usage of one tag.
pub(crate) struct TagHealth {
    pub(crate) name: Name,
    pub(crate) owner: Option<String>,
    pub(crate) score: u32,
    pub(crate) findings: Vec<Finding>,
    /// In the last [`USAGE_DAYS`].
    pub(crate) queries: u64,
    pub(crate) readers: usize,
    pub(crate) is_unused: bool,
    pub(crate) duplicates: Vec<(Name, Share)>,
    pub(crate) days: TagDays,
}

impl TagHealth {
    pub(crate) fn grade(&self) -> &'static str {
        match self.score {
            90.. => "healthy",
            60..90 => "warning",
            _ => "critical",
        }
    }
}

impl Context {
    pub(crate) fn tag_health(&self) -> &TagHealthState {
        &self.results.tag_health
    }

    /// The health of the named tags, or of all that the caller may see.
    ///
    /// # Errors
    /// NotFound for an unknown tag; PermissionDenied with a row scope; NotLeader.
    pub(crate) async fn health_report(&self, names: &[String]) -> Result<HealthReport> {
        if !self.caller.sees_statistics() {
            let message = "tag health describes all people: it is not available with a row scope";
            return Err(Error::new(ErrorKind::PermissionDenied, message));
        }
        let view = self.view().await;
        let (catalog, now) = (view.visible(), now_micros());
        let names = selected(catalog, names)?;
        let point = ReadPoint::at(
            self,
            &view,
            (catalog.applied, AsOf(now)),
            &self.cluster()?.zone,
        );
        let (measured, unmeasured) = self.measured(&point, &names).boxed().await;
        let lineage = self.lineage_of(view.whole()).await;
        let graph = self.lineage_graph(&view).boxed().await?;
        let (mut log, today) = self.health_log().boxed().await?;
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
            let mut duplicates = Vec::from_iter(self.tag_health().measurements.duplicates(name));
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
    /// their scores are not stored.
    ///
    /// # Errors
    /// NotLeader; those of the object store.
    pub(crate) async fn store_tag_health(&self) -> Result<usize> {
        let catalog = self.catalog();
        self.tag_health()
            .measurements
            .retain(|name| catalog.tags.contains_key(name));
        let report = self
            .acting_for(Arc::default())
            .health_report(&[])
            .boxed()
            .await?;
        let complete = report
            .tags
            .iter()
            .filter(|tag| !report.unmeasured.contains(&tag.name));
        let scores = Vec::from_iter(complete.map(|tag| (tag.name.clone(), tag.score)));
        self.store_health_log(scores).boxed().await?;
        Ok(report.unmeasured.len())
    }

    /// Measures what the cache lacks, `first` before the other tags. If shards are slow or down,
    /// tags stay unmeasured, and the findings from the catalog are still reported.
    async fn measured(
        &self,
        point: &ReadPoint,
        first: &[Name],
    ) -> (BTreeMap<Name, Arc<Measurement>>, Vec<Name>) {
        let state = self.tag_health();
        let cached = state.measurements.current(point);
        if cached.1.is_empty() {
            return cached;
        }
        let measuring = async {
            let _exclusive = state.measuring.lock().await;
            let mut missing = state.measurements.current(point).1;
            missing.sort_by_key(|name| first.binary_search(name).is_err());
            if self.served_at(point.index, MEASURE_TIMEOUT).await.is_ok() {
                Measurer::new(self, point).measure_all(&missing).await;
            }
        };
        let _unfinished = timeout(MEASURE_TIMEOUT, measuring).await;
        state.measurements.current(point)
    }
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
            .versions
            .front()
            .map_or(LogIndex::ZERO, |version| version.index);
        (is_deprecated, Reverse(readers), oldest, name.clone())
    };
    let (kept, overlap) = duplicates.iter().min_by_key(|(other, _)| rank(other))?;
    (rank(kept) < rank(name)).then(|| Finding::duplicate(kept, *overlap))
}
