//! Lists open and recently ended tag runs, and cancels open ones.

use std::sync::Arc;

use tagma_core::{
    AsOf, ErrorKind, LogIndex,
    catalog::{Command, EndedRun, JobEnd, JobId},
    limits::ENDED_RUN_TAGS_MAX,
    message,
    schema::Name,
};

use super::{
    super::Context,
    active_runs::{ActiveRuns, Progress},
};
use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
};

/// Lists and cancels tag runs.
#[derive(Clone)]
pub(crate) struct TagRunService {
    context: Context,
}

/// A run that is in progress.
#[derive(Debug, Clone)]
pub(crate) struct OpenTagRun {
    pub(crate) job: JobId,
    /// Its first tags; `tag_count` has the total.
    pub(crate) tags: Vec<Name>,
    pub(crate) tag_count: u32,
    pub(crate) as_of: AsOf,
    pub(crate) is_due: bool,
    pub(crate) opened: i64,
    pub(crate) shards: u32,
    /// The run's progress; `None` if this node is not executing it. On the leader, such a run is
    /// about to be closed.
    pub(crate) progress: Option<Arc<Progress>>,
}

impl TagRunService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// The open runs and the recently ended ones, each newest first. Only the leader knows their
    /// progress.
    ///
    /// # Errors
    /// Unavailable without recent contact with a leader.
    pub(crate) async fn list(&self) -> Result<(Vec<OpenTagRun>, Vec<EndedRun>)> {
        self.context.in_touch()?;
        let catalog = self.context.listed_catalog().await;
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        let open = catalog.jobs.iter().rev();
        let open = open.filter(|(_, run)| !run.is_rewrite()).map(|(job, run)| {
            let tags = run.tags.iter().map(|tag| tag.name.clone());
            OpenTagRun {
                job: *job,
                tags: tags.take(ENDED_RUN_TAGS_MAX).collect(),
                tag_count: count(run.tags.len()),
                as_of: run.as_of,
                is_due: run.is_due,
                opened: run.opened,
                shards: count(catalog.shards_at(run.index).len()),
                progress: ActiveRuns::shared(&self.context).progress(*job),
            }
        });
        let ended = catalog.ended_runs.iter().rev().cloned();
        Ok((open.collect(), ended.collect()))
    }

    /// Cancels a run, which then publishes nothing and deletes its objects.
    ///
    /// # Errors
    /// NotFound if it is not open, and those of proposing.
    pub(crate) async fn cancel(&self, job: JobId) -> Result<LogIndex> {
        self.context.leads().await;
        let progress = ActiveRuns::shared(&self.context).progress(job);
        let view = self.context.view().await;
        if !view.visible().jobs.contains_key(&job) {
            let message = message!(
                "run_ended",
                "run {run} is not in progress: see `tagma tag runs`",
                run = job.0
            );
            return Err(Error::new(ErrorKind::NotFound, message));
        }
        let tags = view.whole().jobs.get(&job).into_iter();
        let tags = tags.flat_map(|run| &run.tags).map(|tag| &tag.name);
        self.context.authorize_tags(view.whole(), tags)?;
        let command = Command::FailJob {
            job,
            reason: "cancelled".to_owned(),
            end: JobEnd::Cancelled,
        };
        // This is rejected if the run has ended meanwhile, and what it has published then stays.
        let applied = propose_accepted(&self.context.raft, command, None).await?;
        if let Some(progress) = progress {
            progress.stop();
        }
        Ok(applied.index)
    }
}
