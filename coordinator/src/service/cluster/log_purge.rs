//! The last step of a purge: removes old Raft entries, snapshots and copies of the catalog.
//!
//! The leader changes one record. Each coordinator then scrubs its files up to that entry, and
//! reports this in its responses to heartbeats. Workers do the same for their disk caches.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tagma_core::{
    ErrorKind, LogIndex, NodeId,
    catalog::{Catalog, Command, Expected, PurgeProgress, RecordChange},
    message,
};

use crate::{
    backup::delete_restored_catalog,
    error::{Error, Result},
    proposal::propose_accepted,
    service::{Context, archive},
};

const RECORD: &str = "privacy/log-purge";

#[derive(Serialize, Deserialize)]
struct LogPurge {
    /// The last erasure that the purge covers.
    through: LogIndex,
}

/// The last erasure that a purge of the Raft log was started for, and the entry that started it.
fn started(catalog: &Catalog) -> Option<(LogIndex, LogIndex)> {
    let record = catalog.records.get(RECORD)?;
    let body: LogPurge = serde_json::from_str(&record.body).ok()?;
    Some((body.through, record.revision))
}

/// The entry that started the last purge of the Raft log, or 0.
pub(super) fn last_entry(catalog: &Catalog) -> LogIndex {
    started(catalog).map_or(LogIndex::ZERO, |(_, entry)| entry)
}

/// The last purge entry that each worker has applied to its disk cache; `None`: it has no cache.
#[derive(Default)]
struct PurgedDiskCaches(Mutex<BTreeMap<NodeId, Option<LogIndex>>>);

/// Records the purge entry that a worker has applied to its disk cache.
pub(super) fn report_disk_cache(context: &Context, worker: NodeId, purged: Option<LogIndex>) {
    context
        .state::<PurgedDiskCaches>()
        .0
        .lock()
        .insert(worker, purged);
}

/// Whether all disk caches are purged up to `entry`. Only live workers count: a cache ends with its
/// process, and an isolated worker empties its own.
fn are_disk_caches_purged(context: &Context, entry: LogIndex) -> bool {
    let live = context.served.live_workers();
    let state = context.state::<PurgedDiskCaches>();
    let reports = state.0.lock();
    let mut purged = live.iter().filter_map(|worker| *reports.get(worker)?);
    purged.all(|purged| purged >= entry)
}

/// Starts the purge of the Raft log for the erasures up to `through`, or reports its progress. The
/// catalog must already be free of the erased people's data.
///
/// # Errors
/// Unavailable while a coordinator is unreachable; any error of the Raft proposal or of the store.
#[tagma_macros::boxed]
pub(crate) async fn purge(context: &Context, through: LogIndex) -> Result<PurgeProgress> {
    let started = started(&context.catalog()).filter(|(covered, _)| *covered >= through);
    let Some((_, entry)) = started else {
        let body = serde_json::to_string(&LogPurge { through });
        let body = body.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
        let change = RecordChange::put(RECORD, Expected::Any, body);
        propose_accepted(&context.raft, Command::ChangeRecords(vec![change]), None).await?;
        return Ok(PurgeProgress::default());
    };
    let mut members = context.raft.members();
    members.retain(|member| member.introduction.is_none_or(|own| own.scrubbed < entry));
    for member in &members {
        if context.raft.unreachable_for(member.node).is_some() {
            let message = message!(
                "purge_awaits_coordinator",
                "coordinator {node} is unreachable, and its files may still hold erased data: \
                 start it, or remove it from the cluster and delete its data directory",
                node = member.node
            );
            return Err(Error::new(ErrorKind::Unavailable, message));
        }
    }
    let done = members.is_empty() && are_disk_caches_purged(context, entry);
    if done {
        archive::rewrite(context).await?;
        archive::sync_mirror(context).await?;
        delete_restored_catalog(&context.store, context.catalog().cluster_id()).await?;
    }
    Ok(PurgeProgress {
        done,
        bytes_rewritten: 0,
    })
}

/// Takes the next step of scrubbing this coordinator's files, if a purge has asked for it.
///
/// # Errors
/// Any error of removing or rewriting the files.
pub(crate) async fn scrub_own_files(context: &Context) -> Result<()> {
    let Some((through, entry)) = started(&context.catalog()) else {
        return Ok(());
    };
    if context.raft.scrubbed() >= entry {
        return Ok(());
    }
    if context.directory.is_purged(through) && context.uploads.purge(entry.0) {
        context.sql.sql().clear_caches();
        let keys = &context.sequencer.keys;
        keys.remove_unused(&context.catalog()).await?;
        let scrubbed = context.raft.scrub(entry).await;
        scrubbed.map_err(|error| Error::wrap(error.kind(), &error))?;
    }
    Ok(())
}
