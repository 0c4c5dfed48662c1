//! The leader's periodic jobs that keep no state. Each function is one pass of a job.

use std::time::Duration;

use tagma_core::{ErrorKind, catalog::Command};
use tagma_insight::history::{self, is_snapshot_due};
use tagma_macros::boxed;
use tagma_tag_health::alert_tag_owners;

use crate::{
    backup::replay::is_replay_pending,
    clock::now_micros,
    error::{Error, Result},
    proposal::propose_accepted,
    service::{
        Context, NodeHost, PurposeService, archive, erasure_log, mixed_people::replay_conflict,
        tag_health::store_tag_health,
    },
};

/// Writes the erasure log, or replays it after a restore.
#[boxed]
pub(super) async fn maintain_erasure_log(context: &Context) -> Result<()> {
    if !is_replay_pending(&context.catalog()) {
        return erasure_log::sync(context).await;
    }
    erasure_log::replay(context).await?;
    replay_conflict(context).map_or(Ok(()), Err)
}

/// Moves the refusals of purposes that only the Raft log has into objects, and updates the mirror's
/// copy of the refusals.
#[boxed]
pub(super) async fn store_refusals(context: &Context) -> Result<()> {
    let stored = PurposeService::new(context.clone()).store_staged().await;
    archive::sync_mirror(context).await.and(stored)
}

/// Advances the floor, so that the log indexes that are older than `kept` become unreadable.
#[boxed]
pub(super) async fn advance_floor(context: &Context, kept: Duration) -> Result<()> {
    let catalog = context.catalog();
    let now = catalog.expiry_time(now_micros());
    let oldest = now - i64::try_from(kept.as_micros()).unwrap_or(i64::MAX);
    let newest_expired = catalog
        .stamps
        .iter()
        .take_while(|(_, stamp)| **stamp <= oldest)
        .map(|(index, _)| *index)
        .last();
    if let Some(to) = newest_expired.filter(|index| *index > catalog.floor) {
        propose_accepted(&context.raft, Command::AdvanceFloor { to }, None).await?;
    }
    Ok(())
}

/// Expires the dead letters that are older than `kept`, by the timestamps of the log entries.
#[boxed]
pub(super) async fn expire_letters(context: &Context, kept: Duration) -> Result<()> {
    let catalog = context.catalog();
    // A producer that the catalog has dropped may have left dead letters too.
    if catalog.forgotten_producers == 0 && catalog.producers.values().all(|one| one.rejected == 0) {
        return Ok(());
    }
    let kept_us = i64::try_from(kept.as_micros()).unwrap_or(i64::MAX);
    let expired = catalog.due_letters(kept_us, catalog.expiry_time(now_micros()));
    if expired.is_some() {
        let command = Command::ExpireLetters { kept_us, expired };
        propose_accepted(&context.raft, command, None).await?;
    }
    Ok(())
}

/// Records the day's trend figures of segments and tags, if they are due.
#[boxed]
pub(super) async fn record_trends(context: &Context) -> Result<()> {
    if is_snapshot_due(&context.catalog(), &context.cluster()?.zone, now_micros()) {
        history::record_trends(&NodeHost::new(context.clone()), None).await?;
    }
    Ok(())
}

/// Stores the daily quality scores and query counts of tags.
#[boxed]
pub(super) async fn store_tag_scores(context: &Context) -> Result<()> {
    // Each round measures for a limited time: continue while that makes progress.
    let mut unmeasured = usize::MAX;
    while unmeasured > 0 {
        let left = store_tag_health(context).await?;
        if left >= unmeasured {
            break;
        }
        unmeasured = left;
    }
    Ok(())
}

/// Alerts the owners of tags that have problems.
#[boxed]
pub(super) async fn send_tag_alerts(context: &Context) -> Result<()> {
    if context.catalog().records.is_empty() {
        return Ok(());
    }
    let failures = alert_tag_owners(&NodeHost::new(context.clone())).await?;
    if failures.is_empty() {
        return Ok(());
    }
    Err(Error::new(ErrorKind::Unavailable, failures.join("; ")))
}
