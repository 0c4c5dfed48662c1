//! The steps of a purge that remove erased data from shards and from the object store (ADR 99).
//!
//! Their progress is soft state. A new leader starts a step again, and shards that are done report
//! that from their manifests.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures::{StreamExt, TryStreamExt, future::join_all, stream};
use tagma_core::{
    ErrorKind, LogIndex, ShardId,
    catalog::{Catalog, Needed, PurgeProgress, RequestId},
    message,
};
use tagma_journal::ErasedKeys;
use tagma_store::{Store, crash_point};
use tokio::{sync::Mutex, time::Instant};

use crate::{
    error::{Error, Result},
    query::PurgeCall,
    sequencer::Erasure,
    service::{
        Context, archive,
        identity::erase::erase,
        ingest::erased_children::{erase_children, erase_trashed_children},
        read::child_placement::{children_placed, related_tables},
    },
};

/// The prefixes whose objects are checked with [`Needed`]. Shards delete their own.
const PREFIXES: [&str; 7] = [
    "journal", "identity", "keys", "tag", "list", "delivery", "backup",
];

/// The maximum number of concurrent requests that delete objects.
const CONCURRENT_DELETIONS: usize = 16;

/// The state of the purge steps that are in progress on this leader.
#[derive(Default)]
struct StoragePurges {
    shards: Mutex<Option<ShardPurge>>,
    garbage: Mutex<Option<DeadObjects>>,
}

struct ShardPurge {
    call: PurgeCall,
    /// The shards that have not completed the step of `call`.
    waiting: BTreeSet<ShardId>,
    bytes: BTreeMap<ShardId, u64>,
}

/// The objects that were unreferenced when the garbage collection of a purge began.
struct DeadObjects {
    through: LogIndex,
    listed: Instant,
    keys: Vec<String>,
}

/// Continues to remove the data erased up to `through` from all shards: they rewrite their runs,
/// and then delete the replaced objects. No index below `through` may be readable or pinned.
///
/// # Errors
/// Unavailable while a shard has no owner or a backup is in progress, and those of the workers.
pub(in crate::service) async fn purge_shards(
    context: &Context,
    through: LogIndex,
) -> Result<PurgeProgress> {
    let state = context.state::<StoragePurges>();
    let mut current = state.shards.lock().await;
    current.take_if(|purge| purge.call.through != through);
    let purge = match &mut *current {
        Some(purge) => purge,
        empty => empty.insert(start(context, through).await?),
    };
    if purge.call.delete_objects {
        check_no_backup(&context.catalog())?;
    }
    let shards = Vec::from_iter(purge.waiting.iter().copied());
    let mut requests = Vec::with_capacity(shards.len());
    for shard in &shards {
        requests.push(context.router.purge_shard(*shard, &purge.call));
    }
    let results = join_all(requests).await;
    let mut failure = None;
    for (shard, result) in shards.into_iter().zip(results) {
        match result {
            Ok(progress) if progress.done => {
                purge.waiting.remove(&shard);
                purge.bytes.insert(shard, progress.bytes_rewritten);
            }
            Ok(_) => {}
            Err(error) => failure = failure.or(Some(error)),
        }
    }
    if !purge.waiting.is_empty() {
        return failure.map_or(Ok(PurgeProgress::default()), Err);
    }
    if !purge.call.delete_objects {
        purge.call.delete_objects = true;
        purge.waiting = purge.bytes.keys().copied().collect();
        return Ok(PurgeProgress::default());
    }
    context.key_publisher().purge().await?;
    let bytes_rewritten = purge.bytes.values().sum();
    *current = None;
    Ok(PurgeProgress {
        done: true,
        bytes_rewritten,
    })
}

async fn start(context: &Context, through: LogIndex) -> Result<ShardPurge> {
    // The rows of an erased person may include children of a parent that is now another person's.
    let catalog = context.catalog();
    children_placed(context, catalog.applied).await?;
    for tables in related_tables(&catalog) {
        erase_children(context, &tables.child.name).await?;
    }
    erase_trashed_children(context).await?;
    let erased = erase_older_versions(context).await?;
    let catalog = context.catalog();
    Ok(ShardPurge {
        call: PurgeCall {
            cluster_id: catalog.cluster_id().to_owned(),
            through,
            rows_through: through.max(erased).max(catalog.erasures.last),
            delete_objects: false,
        },
        waiting: catalog.shards.keys().copied().collect(),
        bytes: BTreeMap::new(),
    })
}

/// Erases the other versions of the table-wide keys that are gone with an erased person. They
/// would take effect again once that person's rows are deleted. Returns the entry's index, or 0.
async fn erase_older_versions(context: &Context) -> Result<LogIndex> {
    let catalog = context.catalog();
    let shards = Vec::from_iter(catalog.shards.keys().copied());
    let mut rows = Vec::new();
    let tables = catalog.tables_with_trash();
    let keyed = Vec::from_iter(tables.filter(|table| table.has_table_keys()));
    for table in keyed {
        let reader = ErasedKeys::new(table, catalog.replaced_before(&table.name, None));
        let reader = context.router.read_keys(&catalog, &shards, reader).await?;
        rows.extend(reader.finish());
    }
    if rows.is_empty() {
        return Ok(LogIndex::ZERO);
    }
    let erasure = Erasure {
        dead_letters: rows,
        ..Erasure::default()
    };
    let request = RequestId(format!("erase-versions-{}", catalog.applied));
    Ok(erase(context, erasure, request).await?.index)
}

/// Deletes the unreferenced objects under [`PREFIXES`], once the journal is truncated through
/// `through`. They stay for `grace` after they were found, so that running queries can finish.
///
/// # Errors
/// Unavailable while a backup is in progress, and those of the store.
pub(in crate::service) async fn collect_garbage(
    context: &Context,
    through: LogIndex,
    grace: Duration,
) -> Result<PurgeProgress> {
    let state = context.state::<StoragePurges>();
    let mut current = state.garbage.lock().await;
    current.take_if(|dead| dead.through != through);
    let leadership = context.raft.leadership().borrow().clone();
    let catalog = context.catalog();
    if leadership.first_index_of_term.is_none() || catalog.trimmed < through {
        return Ok(PurgeProgress::default());
    }
    check_no_backup(&catalog)?;
    let dead = match &mut *current {
        Some(dead) => dead,
        empty => {
            let needed = Needed::new(&catalog, leadership.term);
            empty.insert(DeadObjects {
                through,
                keys: dead_objects(&context.store, &needed).await?,
                listed: Instant::now(),
            })
        }
    };
    if dead.listed.elapsed() < grace {
        return Ok(PurgeProgress::default());
    }
    archive::sync(context).await?;
    let mut deletions = Vec::with_capacity(dead.keys.len());
    for key in &dead.keys {
        deletions.push(delete(context.store.clone(), key.clone()));
    }
    let deletions = stream::iter(deletions).buffer_unordered(CONCURRENT_DELETIONS);
    deletions.try_collect::<()>().await?;
    *current = None;
    Ok(PurgeProgress {
        done: true,
        bytes_rewritten: 0,
    })
}

async fn dead_objects(store: &Store, needed: &Needed<'_>) -> Result<Vec<String>> {
    let mut dead = Vec::new();
    for prefix in PREFIXES {
        let listed = store.list(prefix).await?.into_iter().map(|(key, _)| key);
        dead.extend(listed.filter(|key| !needed.is_needed(key)));
    }
    Ok(dead)
}

async fn delete(store: Store, key: String) -> Result<()> {
    crash_point("clean.before_delete");
    match store.delete(&key).await {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error.into()),
        _ => Ok(()),
    }
}

/// Fails while a backup is in progress, because it reads the objects that were referenced when it
/// began.
fn check_no_backup(catalog: &Catalog) -> Result<()> {
    if catalog.backups.is_empty() {
        return Ok(());
    }
    let message = message!(
        "purge_waits_for_backup",
        "a backup is in progress: the purge continues when it has ended"
    );
    Err(Error::new(ErrorKind::Unavailable, message))
}
