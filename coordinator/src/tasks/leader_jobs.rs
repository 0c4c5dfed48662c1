//! The list of the leader's jobs. A job waits for the feature level, for free disk space, and for a
//! restored cluster's erasure replay; comments give the reason for each exemption.

use std::time::Duration;

use futures::FutureExt;
use tagma_client::Connection;

use super::{
    added_shards, apply_merges, archive::clean_up, checkpoint, clean, connectors, deliveries,
    members, orphans, periodic, place_children, placement, privacy, reresolve, runner::LeaderJob,
    shared_values, snapshots, tag_scheduler, undo, verify,
};
use crate::{
    identity::Checkpoints,
    service::{
        Context, archive, check_written_tables, complete_unmerges, delivery::bind_clear_columns,
        level_8_tags::rederive_level_8_tags, retention::settings::move_cutoffs,
    },
    settings::Settings,
};

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);

/// The jobs without which the cluster has no feature level and serves no shard.
pub(crate) fn cluster_jobs(worker_warmup: Duration) -> [LeaderJob; 2] {
    let members = LeaderJob::new("membership", members::run);
    let placement = LeaderJob::new("placement", move |job| placement::run(job, worker_warmup));
    let jobs = [members, placement].map(|job| job.essential().at_any_level());
    // Placement would mistake a longer backoff for a stall of the process.
    jobs.map(|job| job.with_backoff(SECOND / 5, SECOND / 5))
}

/// All jobs. `connect` returns an in-process connection that acts with the given context.
pub(crate) fn leader_jobs(
    context: &Context,
    settings: &Settings,
    checkpoints: Checkpoints,
    connect: fn(&Context) -> Connection,
) -> Vec<LeaderJob> {
    let history = settings.retention;
    let letters = settings.letter_retention;
    let verify_interval = settings.verify_interval;
    let shards = settings.shards;
    let limits = settings.checkpoint;
    let delivery = settings.delivery.clone();
    let environment = delivery.environment.clone();
    let essential = [
        // Deletions of objects wait for the archive, which must never be far behind the log.
        LeaderJob::periodic("archive", SECOND, archive::advance).with_backoff(SECOND / 2, SECOND),
        // This job performs the erasure replay that other jobs wait for.
        LeaderJob::periodic("erasure_log", SECOND / 10, periodic::maintain_erasure_log),
        // An erasure, also a replayed one, waits until its people can no longer be split.
        LeaderJob::new("merges", apply_merges::run),
        LeaderJob::new("undos", undo::run),
        LeaderJob::new("reresolution", reresolve::run),
        LeaderJob::new("shared_identifiers", shared_values::run),
        LeaderJob::new("children", place_children::run),
        LeaderJob::periodic(
            "orders",
            Duration::from_secs(1),
            crate::service::match_orders,
        ),
        // Verification only reads, and corruption can be the reason that the erasure replay does
        // not finish.
        LeaderJob::new("verification", move |job| verify::run(job, verify_interval))
            .with_backoff(verify::TICK, verify::TICK),
    ];
    let despite_low_disk = [
        // These delete objects, or let them be deleted.
        clean::journal_job(settings.clean),
        clean::objects_job(settings.clean),
        LeaderJob::new("archive_cleanup", clean_up),
        LeaderJob::new("checkpoints", move |job| {
            checkpoint::run(job, checkpoints.clone(), limits)
        })
        // Cancelling would unlock the identity map's directory while a thread still writes to it.
        .uninterrupted(),
        LeaderJob::new("orphaned_runs", orphans::run),
        LeaderJob::periodic("history_expiry", MINUTE, move |context| {
            periodic::advance_floor(context, history)
        }),
        LeaderJob::periodic("dead_letter_expiry", letters.min(MINUTE), move |context| {
            periodic::expire_letters(context, letters)
        }),
        // The journal is not truncated until the shards are added. Each failed attempt leaves
        // manifests, so the backoff is long.
        LeaderJob::new(added_shards::JOB, move |job| added_shards::run(job, shards))
            .with_backoff(SECOND, MINUTE),
        // Privacy deadlines and access control apply even while disk space is low.
        LeaderJob::new("purges", privacy::purge).with_backoff(SECOND / 5, SECOND),
        LeaderJob::periodic("refusals", SECOND, periodic::store_refusals),
        LeaderJob::new("refused_scores", privacy::remove_refused_scores)
            .with_backoff(SECOND, 15 * SECOND),
        LeaderJob::periodic("outcome_labels", SECOND, |context| {
            context.store_outcome_labels().boxed()
        }),
        // A purge needs exports and deliveries to run, and the delivery engine also serves
        // requests.
        LeaderJob::new("exports", snapshots::run),
        LeaderJob::new("deliveries", move |job| {
            deliveries::run(job, delivery.clone())
        }),
        // Connectors must still stop and report. The write path rejects their rows.
        connectors::job(context, environment, connect),
    ];
    let mut jobs = vec![
        // The scheduler backs off per tag, so that one failure does not delay all tags.
        LeaderJob::new("tag_scheduler", tag_scheduler::run)
            .with_backoff(tag_scheduler::TICK, tag_scheduler::TICK),
        LeaderJob::periodic("key_files", limits.interval.min(SECOND), |context| {
            context.key_publisher().advance().boxed()
        }),
        LeaderJob::periodic("tag_meanings", SECOND / 2, |context| {
            rederive_level_8_tags(context).boxed()
        }),
        LeaderJob::periodic("consent_columns", 5 * SECOND, |context| {
            async move { bind_clear_columns(context, None).await }.boxed()
        }),
        LeaderJob::periodic("unmerges", 2 * SECOND, complete_unmerges),
        LeaderJob::periodic("row_expiry", SECOND, |context| {
            move_cutoffs(context).boxed()
        }),
        LeaderJob::new("trash", privacy::end_grace_periods).with_backoff(SECOND, MINUTE),
        LeaderJob::new("tag_version_expiry", privacy::expire_tag_versions)
            .with_backoff(SECOND, 5 * MINUTE),
        LeaderJob::new("anonymous_expiry", privacy::expire_people).with_backoff(SECOND, 5 * MINUTE),
        LeaderJob::periodic("tag_alerts", 5 * SECOND, periodic::send_tag_alerts)
            .with_backoff(5 * MINUTE, 5 * MINUTE),
        // These read every tag, which would slow down a start.
        LeaderJob::periodic("tag_health", 10 * MINUTE, periodic::store_tag_scores)
            .starting_late()
            .with_backoff(MINUTE, 10 * MINUTE),
        LeaderJob::periodic("trends", 15 * MINUTE, periodic::record_trends)
            .starting_late()
            .with_backoff(MINUTE, 15 * MINUTE),
        LeaderJob::periodic("table_checks", 10 * MINUTE, check_written_tables)
            .starting_late()
            .with_backoff(MINUTE, 10 * MINUTE),
    ];
    jobs.extend(cluster_jobs(settings.worker_warmup));
    jobs.extend(essential.map(LeaderJob::essential));
    jobs.extend(despite_low_disk.map(LeaderJob::despite_low_disk));
    jobs
}
