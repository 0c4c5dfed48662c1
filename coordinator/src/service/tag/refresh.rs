//! Automatic refreshes: which tags are next, and how requested runs and reads wait for them.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use tagma_core::{
    LogIndex, Message, ToMessage,
    catalog::{Catalog, JobId, SAFE_DEFAULTS_LEVEL},
    schema::Name,
    segment::Warning,
};
use tagma_tag_health::{Coverage, RefreshPlanner};
use tokio::{
    sync::{OwnedRwLockReadGuard, OwnedRwLockWriteGuard, RwLock},
    time::{Instant, timeout_at},
};

use super::{TagService, active_runs::ActiveRuns, values::RunAnswer};
use crate::{
    clock::now_micros,
    service::read::{
        freshness::{stale_inputs, tag_graph},
        refresh_wait::{AwaitedTags, PlannedRead, RefreshWait},
    },
};

/// The longest time that a requested run waits for a refresh of its tags, which may never end.
const REFRESH_END_TIMEOUT: Duration = Duration::from_secs(60);

/// Held exclusively from the choice of a refresh until it is open, and shared by other runs while
/// they open. A refresh therefore never starts concurrently with a run of its tags.
#[derive(Default)]
struct OpeningLock(Arc<RwLock<()>>);

impl TagService {
    /// The request ID of the runs that are automatic refreshes.
    pub(crate) const REFRESH_REQUEST: &str = "refresh";

    /// The tags that are ready for a refresh, if any, and a guard to hold until their run is open.
    pub(crate) async fn next_refresh(
        &self,
        planner: &mut RefreshPlanner,
    ) -> Option<(Vec<Name>, OwnedRwLockWriteGuard<()>)> {
        let context = &self.context;
        let before = context.catalog();
        if before.tags.is_empty() {
            return None;
        }
        let graph = tag_graph(context, &before).await;
        let lock = Arc::clone(&context.state::<OpeningLock>().0);
        let guard = lock.try_write_owned().ok()?;
        // Building the graph can take long, and a load may have started meanwhile.
        let catalog = context.catalog();
        if catalog.defined != before.defined {
            return None;
        }
        let awaited = context.state::<AwaitedTags>();
        let tags = planner.next(&graph, &catalog, now_micros(), &awaited.current());
        awaited.serve(&tags);
        *awaited.paused.lock() = planner.paused(now_micros());
        (!tags.is_empty()).then_some((tags, guard))
    }

    /// Returns when a reader starts to wait for a tag.
    pub(crate) async fn awaited(&self) {
        self.context.state::<AwaitedTags>().added.notified().await;
    }

    /// Waits for the refreshes that compute one of `tags`. They read older rows, and would replace
    /// the values of a requested run that ended first. No refresh starts while the returned guard
    /// is held.
    pub(super) async fn follow_refreshes(&self, tags: &[Name]) -> OwnedRwLockReadGuard<()> {
        let deadline = Instant::now() + REFRESH_END_TIMEOUT;
        // First without the lock, so that a slow refresh does not delay those of other tags.
        self.refreshes_ended(tags, deadline).await;
        let lock = Arc::clone(&self.context.state::<OpeningLock>().0);
        let guard = lock.read_owned().await;
        self.refreshes_ended(tags, deadline).await;
        guard
    }

    async fn refreshes_ended(&self, tags: &[Name], deadline: Instant) {
        let runs = ActiveRuns::shared(&self.context);
        let is_refresh = |job: JobId| {
            let progress = runs.progress(job);
            progress.is_some_and(|run| run.request() == Self::REFRESH_REQUEST)
        };
        let is_free = |catalog: &Catalog| {
            let refreshes = catalog.jobs.iter().filter(|(job, _)| is_refresh(**job));
            let mut refreshed = refreshes.flat_map(|(_, job)| &job.tags);
            !refreshed.any(|tag| tags.contains(&tag.name))
        };
        let mut applied = self.context.raft.applied();
        let ended = applied.wait_for(|_| is_free(&self.context.catalog()));
        drop(timeout_at(deadline, ended).await);
    }

    /// Waits for the refreshes of the tags that read the tags of `run`, which began at `since`.
    /// Returns the index that includes them all, and a warning for each tag that stays stale.
    #[tagma_macros::boxed]
    pub(crate) async fn refresh_readers(
        &self,
        run: &RunAnswer,
        since: i64,
    ) -> (LogIndex, Vec<Message>) {
        let catalog = self.context.catalog();
        if catalog.level < SAFE_DEFAULTS_LEVEL {
            return (run.index, Vec::new());
        }
        let published = run.versions.iter().map(|one| &one.published.definition);
        let published = BTreeSet::from_iter(published.map(|tag| tag.name.clone()));
        let graph = tag_graph(&self.context, &catalog).await;
        let mut readers = Vec::from_iter(graph.readers_of(&published));
        readers.retain(|tag| run.failures.iter().all(|(failed, _)| failed != tag));
        let read = PlannedRead {
            exprs: Vec::new(),
            tags: readers,
        };
        let context = self.context.unrestricted();
        let wait = RefreshWait::new(&context, &read, since, Coverage::EndedChanges).await;
        wait.finish().await;
        let index = run.index.max(wait.newest_index().unwrap_or_default());
        let mut stale = stale_inputs(&self.context, &[], &read.tags).await;
        stale.retain(|one| matches!(one, Warning::StaleTag { refreshing, .. } if !refreshing));
        (index, stale.iter().map(ToMessage::to_message).collect())
    }

    /// The wait for tag refreshes of a client that began at `since`, and is about to read `read`,
    /// `sql` or, with `has_all_tags`, all tags.
    pub(crate) async fn refresh_wait(
        &self,
        mut read: PlannedRead,
        sql: &str,
        has_all_tags: bool,
        since: i64,
        coverage: Coverage,
    ) -> RefreshWait {
        let catalog = self.context.catalog();
        read.add_sql(&catalog, sql);
        if has_all_tags {
            read.tags.extend(catalog.tags.keys().cloned());
        }
        RefreshWait::new(&self.context, &read, since, coverage).await
    }
}
