//! Reading the catalog as of an index.

use super::{
    history::History,
    state::{Catalog, FailureReason, JobId, Published, RowCount, TagFailure},
    static_list::KeptList,
    worker::{Worker, WorkerState},
};
use crate::{
    id::{AsOf, LogIndex, NodeId, ShardId},
    schema::{Name, TableSchema, TagDefinition, TemplateDefinition},
    segment::SegmentDefinition,
};

impl Catalog {
    /// The (type, column) pairs of the identifiers that a table has gained since it was created.
    pub fn added_identifiers(&self, table: &Name) -> Vec<&(Name, Name)> {
        let Some(history) = self.tables.get(table) else {
            return Vec::new();
        };
        let first = history.iter().rev().map_while(|(_, schema)| schema).last();
        let versions = first.zip(history.current());
        versions.map_or_else(Vec::new, |(first, current)| {
            first.identifiers_added_by(current)
        })
    }

    /// The cluster's ID; empty before the cluster is created.
    pub fn cluster_id(&self) -> &str {
        let cluster = self.cluster.as_ref();
        cluster.map_or("", |cluster| &cluster.cluster_id)
    }

    /// A worker, unless it was removed.
    pub fn worker(&self, id: NodeId) -> Option<&Worker> {
        let known = self.workers.get(&id);
        known.filter(|worker| worker.state != WorkerState::Removed)
    }

    /// The worker of this name, unless it was removed.
    pub fn worker_named(&self, name: &str) -> Option<(NodeId, &Worker)> {
        let known = self.workers.iter().map(|(id, worker)| (*id, worker));
        known
            .filter(|(_, worker)| worker.state != WorkerState::Removed)
            .find(|(_, worker)| worker.name == name)
    }

    /// The target number of holders for each shard, at least 1.
    pub fn holders_wanted(&self) -> usize {
        usize::from(self.replication.max(1))
    }

    /// Whether `index` is applied, and at or above the floor or pinned. Shards may not serve it
    /// yet.
    pub fn is_readable(&self, index: LogIndex) -> bool {
        let pinned = self.pins.values().any(|p| p.index == index)
            || self.jobs.values().any(|j| j.index == index);
        index <= self.applied && (index >= self.floor || pinned)
    }

    /// The commit time of the newest command at or before `index`.
    pub fn commit_time(&self, index: LogIndex) -> Option<AsOf> {
        self.stamps.get_prev(&index).map(|(_, stamp)| AsOf(*stamp))
    }

    /// The tag's definition at `index`.
    pub fn tag_at(&self, name: &str, index: LogIndex) -> Option<&TagDefinition> {
        self.tags
            .get(name)
            .and_then(|tag| tag.definitions.at(index))
    }

    /// The tag that `name` refers to in an expression at `index`: the tag of that name, or else the
    /// only tag with that display name.
    pub fn tag_called(&self, name: &str, index: LogIndex) -> Option<&TagDefinition> {
        if let Some(tag) = self.tag_at(name, index) {
            return Some(tag);
        }
        let tags = self.tags.values();
        let mut shown = tags
            .filter_map(|tag| tag.definitions.at(index))
            .filter(|tag| {
                tag.display
                    .values()
                    .any(|shown| shown.to_lowercase() == name)
            });
        let first = shown.next()?;
        shown.next().is_none().then_some(first)
    }

    /// The tag's version that queries read at `index`. It is the newest one, unless this copy of
    /// the catalog has [selected another](Self::select_versions).
    pub fn version_at(&self, name: &str, index: LogIndex) -> Option<&Published> {
        self.tags.get(name)?.read_at(index)
    }

    /// The tag's newest version published at or before `index`. It is never a backfill.
    pub fn newest_version(&self, name: &str, index: LogIndex) -> Option<&Published> {
        self.tags.get(name)?.versions_at(index).next_back()
    }

    /// The retained versions that a tag run published, sorted by tag. It is empty if the run
    /// published none, or if all have been dropped.
    pub fn published_by(&self, job: JobId) -> Vec<&Published> {
        let of_job = |published: &&Published| {
            published.source_index.0 == job.0 && published.rolled_back_to.is_none()
        };
        let versions = self.tags.values().flat_map(|tag| tag.versions.iter().rev());
        versions.filter(of_job).collect()
    }

    /// Whether a tag run finished and published or rejected its tags. It is `false` once all of
    /// those versions and failures have been dropped.
    pub fn is_concluded(&self, job: JobId) -> bool {
        let judged = |failure: &TagFailure| {
            failure.job == job && !matches!(failure.reason, FailureReason::Error(_))
        };
        let failures = || self.tags.values().flat_map(|tag| &tag.failures);
        !self.published_by(job).is_empty() || failures().any(judged)
    }

    /// A tag's last failed run at or before `index`, unless a version was published after it. A run
    /// that was discarded only because a newer version overtook it does not count as failed.
    /// Neither does a backfill, and no failure concerns the selected version of another day.
    pub fn failing_at(&self, name: &str, index: LogIndex) -> Option<&TagFailure> {
        let tag = self
            .tags
            .get(name)
            .filter(|tag| tag.day_version.is_none())?;
        let failures = tag.failures_at(index).rev().filter(|one| !one.is_backfill);
        let counts = |failure: &&TagFailure| !matches!(failure.reason, FailureReason::Overtaken(_));
        let failure = { failures }.find(counts)?;
        let newer = self.version_at(name, index);
        newer
            .is_none_or(|newer| newer.index < failure.index)
            .then_some(failure)
    }

    /// The segment's definition at `index`.
    pub fn segment_at(&self, name: &str, index: LogIndex) -> Option<&SegmentDefinition> {
        self.segments
            .get(name)
            .and_then(|history| history.at(index))
    }

    /// The static list at `index`.
    pub fn list_at(&self, name: &str, index: LogIndex) -> Option<&KeptList> {
        self.lists.get(name).and_then(|history| history.at(index))
    }

    /// Names of all static lists at `index`, in order.
    pub fn list_names_at(&self, index: LogIndex) -> Vec<&Name> {
        let kept = |history: &History<KeptList>| history.at(index).is_some();
        let lists = self.lists.iter().filter(|(_, history)| kept(history));
        lists.map(|(name, _)| name).collect()
    }

    /// The table's schema at `index`.
    pub fn table_at(&self, name: &str, index: LogIndex) -> Option<&TableSchema> {
        self.tables.get(name).and_then(|history| history.at(index))
    }

    /// The total rows and bytes that a table has received. If `table_rows` has no entry for it,
    /// they are summed over its loads that are not undone.
    pub fn rows_of(&self, table: &Name) -> RowCount {
        if let Some(count) = self.table_rows.get(table) {
            return *count;
        }
        let loads = self.producers.values().filter_map(|producer| {
            let load = producer
                .load
                .as_ref()
                .filter(|load| load.undone.is_none())?;
            (load.table == *table).then_some((producer.rows, load.bytes))
        });
        loads.fold(RowCount::default(), |sum, (rows, bytes)| RowCount {
            rows: sum.rows + rows,
            bytes: sum.bytes + bytes,
        })
    }

    /// Names of all tags defined at `index`, in order.
    pub fn tag_names_at(&self, index: LogIndex) -> Vec<&Name> {
        let defined = |t: &super::TagState| t.definitions.at(index).is_some();
        self.tags
            .iter()
            .filter(|(_, t)| defined(t))
            .map(|(name, _)| name)
            .collect()
    }

    /// Names of all tables declared at `index`, in order.
    pub fn table_names_at(&self, index: LogIndex) -> Vec<&Name> {
        let declared = |h: &History<TableSchema>| h.at(index).is_some();
        self.tables
            .iter()
            .filter(|(_, h)| declared(h))
            .map(|(name, _)| name)
            .collect()
    }

    /// Names of all segments defined at `index`, in order.
    pub fn segment_names_at(&self, index: LogIndex) -> Vec<&Name> {
        let defined = |h: &History<SegmentDefinition>| h.at(index).is_some();
        self.segments
            .iter()
            .filter(|(_, h)| defined(h))
            .map(|(name, _)| name)
            .collect()
    }

    /// The profile templates at `index`, in order of priority.
    pub fn templates_at(&self, index: LogIndex) -> Vec<&TemplateDefinition> {
        let templates = self.templates.values();
        let mut templates: Vec<_> = templates.filter_map(|h| h.at(index)).collect();
        templates.sort_by_key(|template| template.priority);
        templates
    }

    /// The index up to which a shard's manifest includes the log; 0 if it has no manifest.
    pub fn flushed(&self, shard: ShardId) -> LogIndex {
        let manifest = self.shards.get(&shard).and_then(|a| a.manifest.as_ref());
        manifest.map_or(LogIndex::ZERO, |m| m.flushed)
    }
}
