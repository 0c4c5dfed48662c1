//! Finalizes a tag run that ended with an error: closes its job, unless it was published after all.

use std::time::Duration;

use tagma_core::{
    ErrorKind, ToMessage,
    catalog::{Command, JobEnd, JobId},
    message,
};

use crate::{
    error::{Error, Result},
    proposal::propose,
    raft::RaftNode,
};

/// How long to wait for the next leader to close a job that this one could not.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Closes a job whose run ended with `error`, so that it pins nothing. Returns `Ok` if the run was
/// published after all, for example by a proposal whose outcome was unknown.
///
/// # Errors
/// `error` if no version has changed; Timeout if that cannot be determined.
pub(super) async fn settle(raft: &RaftNode, job: JobId, error: Error) -> Result<()> {
    let command = Command::FailJob {
        job,
        reason: error.to_message().to_stored(raft.catalog().level),
        end: end_of(&error),
    };
    match propose(raft, command, None, None).await {
        Ok(applied) if !applied.outcome.is_refusal() => return Err(definite(error)),
        // The job was already closed; the catalog shows whether it was published.
        Ok(_) => {}
        Err(also) => {
            tracing::warn!(
                job = job.0,
                error = %also,
                "failed to close a failed tag run, it stays open for now"
            );
            if error.kind() != ErrorKind::Timeout {
                // Only a timeout can hide a publication, so nothing was published. The leader
                // closes the job later.
                return Err(error);
            }
            decided(raft, job).await?;
        }
    }
    match raft.catalog().is_concluded(job) {
        true => Ok(()),
        false => Err(definite(error)),
    }
}

/// Classifies an error: `Lost` for an interruption in the cluster, else `Failed` (the tags' fault).
fn end_of(error: &Error) -> JobEnd {
    match error.kind() {
        ErrorKind::Unavailable
        | ErrorKind::Timeout
        | ErrorKind::NotLeader
        | ErrorKind::Conflict
        | ErrorKind::Internal => JobEnd::Lost,
        _ => JobEnd::Failed,
    }
}

/// Waits until the job is closed, by this leader or the next.
async fn decided(raft: &RaftNode, job: JobId) -> Result<()> {
    let mut applied = raft.applied();
    let closed = applied.wait_for(|_| !raft.catalog().jobs.contains_key(&job));
    match tokio::time::timeout(CLOSE_TIMEOUT, closed).await {
        Ok(Ok(_)) => Ok(()),
        _ => {
            let message = message!(
                "run_outcome_unknown",
                "it is unknown whether the run was published: see `tagma tag show`"
            );
            Err(Error::new(ErrorKind::Timeout, message))
        }
    }
}

/// The error of a run that is known to have published nothing.
fn definite(error: Error) -> Error {
    match error.kind() {
        ErrorKind::Timeout => {
            let message = message!(
                "run_not_published",
                "the run was not published ({error}): run it again",
                error
            );
            Error::new(ErrorKind::Unavailable, message)
        }
        _ => error,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use tagma_core::catalog::{ObjectRef, PublishTags, PublishedTag};

    use super::*;
    use crate::testing::Alone;

    fn unknown() -> Error {
        Error::new(ErrorKind::Timeout, "timed out waiting for a quorum")
    }

    #[tokio::test]
    async fn a_publish_of_unknown_outcome_that_took_place_is_no_failure() {
        let node = Alone::start().await;
        let job = node.open_job("vip").await;
        let publish = PublishTags {
            job,
            manifest: ObjectRef {
                key: "tag/manifest".to_owned(),
                bytes: 1,
            },
            tags: vec![PublishedTag {
                name: Alone::name("vip"),
                rows: 7,
            }],
            failed: Vec::new(),
            reads: BTreeMap::new(),
            skipped: Default::default(),
            live: Default::default(),
            model_inputs: Default::default(),
        };
        let published = node.propose(Command::PublishTags(publish)).await;
        settle(&node.raft, job, unknown())
            .await
            .expect("it was published");
        let catalog = node.raft.catalog();
        let versions = catalog.published_by(job);
        assert_eq!(versions.len(), 1);
        assert_eq!((versions[0].index, versions[0].rows), (published, 7));
        assert!(catalog.failed_jobs.is_empty());
    }

    #[tokio::test]
    async fn a_run_that_published_nothing_is_closed_and_says_so() {
        let node = Alone::start().await;
        let job = node.open_job("vip").await;
        let error = settle(&node.raft, job, unknown())
            .await
            .expect_err("failed");
        assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
        assert!(node.raft.catalog().jobs.is_empty());

        let job = node.open_job("vip").await;
        let wrong = Error::new(ErrorKind::Invalid, "two values for one person");
        let error = settle(&node.raft, job, wrong.clone())
            .await
            .expect_err("failed");
        assert_eq!(error, wrong);
        assert!(node.raft.catalog().jobs.is_empty());
        // Repeating it gives the same error: the job is closed, and was not published.
        assert_eq!(settle(&node.raft, job, wrong.clone()).await, Err(wrong));
    }
}
