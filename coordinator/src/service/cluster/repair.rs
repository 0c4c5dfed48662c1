//! Repairs a corrupt or missing object: from a copy, from the state of running nodes, or by giving
//! up its data.

use std::time::Duration;

use bytes::Bytes;
use tagma_core::{
    ErrorKind, LogIndex, ShardEpoch, ShardId,
    catalog::{
        Command, CommitManifest, Entry, KEYS_PREFIX, ManifestRef, Names, ObjectRef,
        ObjectReplacement,
    },
};
use tagma_integrity::{Damage, Kind};
use tagma_store::Nonce;
use tokio::time::timeout;

use super::{
    integrity::{Integrity, Objects, examine},
    status::ClusterService,
};
use crate::{
    backup::{ErasureLog, erasure_log::LoggedErasure},
    error::{Error, Result},
    node_identity::mark_founded,
    proposal::propose_accepted,
    service::{Context, archive, identity::erase::MapPurge},
};

/// How long a repair waits for the shards. Two such waits must fit in a request's timeout.
const SHARDS_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum size of an uploaded copy, which is held in memory.
const COPY_BYTES_MAX: usize = 1 << 30;

/// The result of a repair, with advice for the operator.
pub(crate) enum Repair {
    Rebuilt,
    GivenUp(String),
    Unrepaired(String),
}

/// Receives one part of an uploaded copy of the object `key`. After the last part, the copy
/// replaces the object, if that is corrupt or missing.
///
/// # Errors
/// Conflict if earlier parts are missing, Corrupt if the copy is not intact; those of the store.
pub(crate) async fn restore(
    context: &Context,
    key: &str,
    offset: u64,
    part: &[u8],
    is_last: bool,
) -> Result<()> {
    context.leads().await;
    let state = Integrity::shared(context);
    let appended = append(&mut state.upload.lock(), key, offset, part);
    if !is_last {
        return appended;
    }
    let copy = appended.map(|()| Bytes::from(std::mem::take(&mut *state.upload.lock()).1));
    context.caller.note("object", key);
    if let Some(damage) = tagma_integrity::examine(&Objects(context), key).await? {
        tagma_integrity::restore(&Objects(context), &damage, copy?).await?;
        state.damaged.lock().remove(key);
    }
    reopen_stalled_shards(context).await
}

fn append(upload: &mut (String, Vec<u8>), key: &str, offset: u64, part: &[u8]) -> Result<()> {
    if offset == 0 {
        *upload = (key.to_owned(), Vec::new());
    }
    if upload.0 != key || offset > upload.1.len() as u64 {
        let message = "the upload was interrupted by a new leader or another repair: repeat it";
        return Err(Error::new(ErrorKind::Conflict, message));
    }
    upload.1.truncate(offset as usize);
    if upload.1.len() + part.len() > COPY_BYTES_MAX {
        *upload = Default::default();
        return Err(Error::new(
            ErrorKind::Invalid,
            "a copy can have at most 1 GiB",
        ));
    }
    upload.1.extend_from_slice(part);
    Ok(())
}

/// Raises the epoch of each stalled shard by two. A shard that has missed an epoch is reopened, and
/// reads the journal again.
async fn reopen_stalled_shards(context: &Context) -> Result<()> {
    let mut owners = Vec::new();
    for (shard, now) in &context.catalog().shards {
        let mut reports = now
            .holders()
            .filter_map(|one| context.served.progress(*shard, one));
        if let Some(owner) = now.owner
            && reports.any(|report| report.stopped.is_some())
        {
            owners.extend([0, 1].map(|step| (*shard, owner, ShardEpoch(now.epoch.0 + step))));
        }
    }
    if !owners.is_empty() {
        propose_accepted(&context.raft, Command::AssignShards { owners }, None).await?;
    }
    Ok(())
}

/// Rebuilds a corrupt or missing object. If that fails and `accepts_loss`, gives up its data.
///
/// # Errors
/// Any error of the store or of a Raft proposal.
#[tagma_macros::boxed]
pub(crate) async fn repair(context: &Context, key: &str, accepts_loss: bool) -> Result<Repair> {
    context.leads().await;
    context.caller.note("object", key);
    if let Some(damage) = examine(context, key).await? {
        rebuild(context, &damage).await?;
    }
    let Some(damage) = examine(context, key).await? else {
        return Ok(Repair::Rebuilt);
    };
    if !accepts_loss {
        return Ok(Repair::Unrepaired(advice(damage.kind).to_owned()));
    }
    context.caller.note("accept_loss", "true");
    let next_step = match give_up(context, &damage).await {
        Err(error) if matches!(error.kind(), ErrorKind::Conflict | ErrorKind::Corrupt) => {
            return Ok(Repair::Unrepaired(error.to_string()));
        }
        other => other?,
    };
    Ok(match examine(context, key).await? {
        None => Repair::GivenUp(next_step),
        Some(_) => Repair::Unrepaired("it is still in use: repeat the repair later".to_owned()),
    })
}

fn advice(kind: Kind) -> &'static str {
    match kind {
        Kind::Journal(_) | Kind::Run(_) | Kind::ErasureLog => {
            "pass --from with a backup that has it, or --accept-loss to continue without it"
        }
        Kind::Tags | Kind::List => {
            "pass --from with a backup that has it; or, once the tags or the list have a newer \
             version, pass --accept-loss, which makes the log indexes before it unreadable"
        }
        Kind::Archive | Kind::Marker => {
            "the leader could not rewrite it: see `tagma cluster status`"
        }
        Kind::Record => {
            "pass --from with a backup that has it, or delete what it belongs to: continuing \
             without it could repeat messages or ignore a refusal"
        }
        Kind::ShardManifest(_) | Kind::Identity => {
            "pass --from with a backup that has it, or restore an earlier backup: people cannot \
             be identified without it"
        }
    }
}

async fn rebuild(context: &Context, damage: &Damage) -> Result<()> {
    let state = Integrity::shared(context);
    if let Names::MapFiles(published) = &damage.root.names
        && let Some(checkpoints) = state.checkpoints.get()
        && let Ok(copy) = checkpoints.local_copy(published, &damage.key).await
    {
        return tagma_integrity::restore(&Objects(context), damage, copy).await;
    }
    if damage.key.starts_with(KEYS_PREFIX) {
        return context.key_publisher().repair(&damage.key).await;
    }
    if damage.kind == Kind::Marker {
        tagma_archive::repair_fences(&context.store, &context.catalog()).await?;
        return mark_founded(&context.store, &context.cluster()?.cluster_id).await;
    }
    if damage.kind == Kind::ErasureLog {
        let catalog = context.catalog();
        let log = ErasureLog::new(&context.store, &catalog);
        return log.rebuild(&catalog, &damage.key).await;
    }
    if damage.kind == Kind::Archive {
        return archive::rewrite(context).await;
    }
    if matches!(damage.kind, Kind::Journal(_) | Kind::ShardManifest(_)) {
        flush(context, damage).await;
    }
    Ok(())
}

/// Has the nodes store what they hold in memory, which replaces the manifests and the journal.
async fn flush(context: &Context, damage: &Damage) {
    *Integrity::shared(context).flush_through.lock() = context.catalog().applied;
    // This wakes the job that writes checkpoints.
    MapPurge::shared(context).requested.send_modify(|_| {});
    let mut applied = context.raft.applied();
    let replaced = applied.wait_for(|_| !context.catalog().named_objects().contains(&damage.root));
    let _elapsed = timeout(SHARDS_TIMEOUT, replaced).await;
}

/// Removes the references to an object, and returns what the operator should do next.
async fn give_up(context: &Context, damage: &Damage) -> Result<String> {
    let cluster = ClusterService::new(context.clone());
    let needed = || Error::new(ErrorKind::Conflict, advice(damage.kind));
    let entry = match damage.kind {
        Kind::Journal(entry) => {
            cluster.skip(entry).await?;
            flush(context, damage).await;
            entry
        }
        Kind::Run(shard) => drop_runs(&cluster, shard, damage).await?,
        Kind::Tags | Kind::List => {
            let replaced = damage.replaced_at(&context.catalog()).ok_or_else(needed)?;
            let to = drop_history(&cluster, damage, replaced).await?;
            return Ok(format!("log indexes before {to} are no longer readable"));
        }
        Kind::ErasureLog => {
            let log = ErasureLog::new(&context.store, &context.catalog());
            log.replace(&damage.key, &LoggedErasure::default()).await?;
            return Ok("create a backup, and delete the earlier ones".to_owned());
        }
        Kind::Marker | Kind::Archive | Kind::Record | Kind::ShardManifest(_) | Kind::Identity => {
            return Err(needed());
        }
    };
    Ok(format!(
        "undo the affected loads and load their files again, then clear the warning with \
         `tagma cluster skip {entry} --settled`"
    ))
}

/// Makes the tag or list versions in `damage` unreadable, by raising the floor to the index at
/// which they were `replaced`. Returns the new floor.
async fn drop_history(
    cluster: &ClusterService,
    damage: &Damage,
    replaced: LogIndex,
) -> Result<LogIndex> {
    let mut trial = cluster.context.catalog().as_ref().clone();
    let to = replaced.max(trial.floor);
    let versions = damage.versions(&trial).into_iter();
    let versions = versions.map(|one| (one.definition.name.clone(), one.version));
    let expired = ObjectReplacement::ExpiredVersions(versions.collect());
    let commands = [
        Command::AdvanceFloor { to },
        Command::ReplaceObjects(Box::new(expired)),
    ];
    // Try the commands on a copy of the catalog, so that history is dropped only if that frees the
    // object.
    for command in commands.clone() {
        let entry = Entry {
            stamp: trial.stamp,
            request: None,
            command,
        };
        trial.apply(trial.applied.next(), trial.term, &entry);
    }
    if trial.named_objects().contains(&damage.root) {
        let message = "a running job or a definition still reads this version: wait for the job, \
                       or change the definition";
        return Err(Error::new(ErrorKind::Conflict, message));
    }
    cluster.context.served_at(to, SHARDS_TIMEOUT).await?;
    for command in commands {
        cluster.take(command).await?;
    }
    Ok(to)
}

/// Commits a shard manifest without the corrupt or missing object, and returns the first log entry
/// whose rows are lost.
async fn drop_runs(cluster: &ClusterService, shard: ShardId, damage: &Damage) -> Result<LogIndex> {
    let context = &cluster.context;
    let assignment = context
        .catalog()
        .shards
        .get(&shard)
        .cloned()
        .unwrap_or_default();
    let changed = || {
        Error::new(
            ErrorKind::Conflict,
            "the shard has changed: repeat the repair",
        )
    };
    let ManifestRef {
        object: base,
        flushed,
    } = assignment.manifest.ok_or_else(changed)?;
    let manifests = Integrity::shared(context).shard_manifests()?;
    let content = context.store.read(&base.key).await?;
    let mut runs = manifests.runs(shard, &base.key, content.clone())?;
    runs.retain(|run| run.key == damage.key);
    let entry = runs.iter().map(|run| run.first).min().ok_or_else(changed)?;
    let nonce = Nonce::random();
    let epoch = assignment.epoch;
    let (key, content) = manifests.without(shard, &base.key, content, &damage.key, epoch, nonce)?;
    let object = ObjectRef {
        key,
        bytes: content.len() as u64,
    };
    context.store.create(&object.key, content, nonce).await?;
    let commit = CommitManifest {
        shard,
        epoch,
        base: Some(base.key),
        manifest: ManifestRef { object, flushed },
    };
    cluster.take(Command::DropRuns { commit, entry }).await?;
    Ok(entry)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_can_be_repeated_but_not_skipped_or_mixed_with_another_upload() {
        let mut upload = Default::default();
        for (offset, part) in [(0, b"ab"), (2, b"cd"), (2, b"cd")] {
            append(&mut upload, "a", offset, part).expect("in order");
        }
        assert!(append(&mut upload, "a", 5, b"e").is_err());
        assert!(append(&mut upload, "b", 4, b"e").is_err());
        assert_eq!(upload.1, b"abcd");
    }
}
