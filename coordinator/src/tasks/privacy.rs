//! The jobs that remove personal data: erased, refused or expired.

use std::time::Duration;

use tagma_core::{
    catalog::{AnonymousExpiry, Command},
    row_changes::RowCutoff,
};
use tagma_privacy::PurgeDriver;
use tokio::time::Instant;
use tracing::info;

use super::runner::Job;
use crate::{
    proposal::propose_accepted,
    service::{
        NodeHost, ScoreRemoval, drop_expired_versions,
        retention::{anonymous, trash},
    },
};

const SECOND: Duration = Duration::from_secs(1);

/// Purges erased people. [`PurgeDriver`] decides when and what.
#[tagma_macros::boxed]
pub(super) async fn purge(job: &Job) {
    let host = NodeHost::new(job.context.clone());
    let mut driver = PurgeDriver::default();
    let mut has_more = true;
    loop {
        let pause = if has_more { Duration::ZERO } else { SECOND / 5 };
        let work = async { driver.poll(&host).await.map(|more| has_more = more) };
        job.pass(pause, Box::pin(work)).await;
    }
}

/// Removes published tag values: the scores of people who refuse personalization, and erased
/// people's values that are stored under other people.
#[tagma_macros::boxed]
pub(super) async fn remove_refused_scores(job: &Job) {
    let mut removal = ScoreRemoval::default();
    let mut took = Duration::ZERO;
    loop {
        // The pause grows with the duration of a pass, so that frequent refusals are handled in
        // batches.
        let pause = (took * 10).clamp(SECOND / 2, 300 * SECOND);
        let work = async {
            let started = Instant::now();
            removal.pass(&job.context).await?;
            took = started.elapsed();
            Ok(())
        };
        job.pass(pause, Box::pin(work)).await;
    }
}

/// Drops the tag versions that were computed from expired rows, whenever a table's retention cutoff
/// or the oldest readable index moves.
#[tagma_macros::boxed]
pub(super) async fn expire_tag_versions(job: &Job) {
    let mut checked = None;
    loop {
        let work = async {
            let catalog = job.context.catalog();
            let now = Some((catalog.last_expiry(), catalog.oldest_kept()));
            if !catalog.row_cutoffs.is_empty() && checked != now {
                drop_expired_versions(&job.context).await?;
                checked = now;
            }
            Ok(())
        };
        job.pass(SECOND, Box::pin(work)).await;
    }
}

/// Erases inactive anonymous people.
#[tagma_macros::boxed]
pub(super) async fn expire_people(job: &Job) {
    // The expiry settings of the last search for inactive people, and when the next search is due.
    let mut next: Option<(AnonymousExpiry, Instant)> = None;
    loop {
        let work = async {
            let Some(expiry) = job.context.catalog().retention().anonymous else {
                return Ok(());
            };
            if matches!(&next, Some((last, due)) if *last == expiry && Instant::now() < *due) {
                return Ok(());
            }
            match anonymous::expire(&job.context, &expiry).await? {
                None => return Ok(()),
                Some(0) => {}
                Some(people) => info!(people, "erased inactive anonymous people"),
            }
            let step = Duration::from_micros(RowCutoff::step_us(expiry.max_age).cast_unsigned());
            next = Some((expiry, Instant::now() + step));
            Ok(())
        };
        job.pass(SECOND, Box::pin(work)).await;
    }
}

/// Advances the clock of the grace periods by the monotonic clock, and purges the tables whose
/// grace period has ended. Time that is lost in a failure or a change of the leader only makes the
/// grace period longer.
#[tagma_macros::boxed]
pub(super) async fn end_grace_periods(job: &Job) {
    let mut started = Instant::now();
    loop {
        let work = async {
            let catalog = job.context.catalog();
            let grace = catalog.grace_period();
            if !trash::is_waiting(&catalog) {
                started = Instant::now();
            } else if started.elapsed() >= Duration::from_micros(grace.tick_us().cast_unsigned()) {
                started = Instant::now();
                let command = Command::ChangeRecords(vec![grace.advanced_by(grace.tick_us())]);
                propose_accepted(&job.context.raft, command, None).await?;
            }
            trash::purge_due(&job.context).await
        };
        job.pass(SECOND, Box::pin(work)).await;
    }
}
