//! The leader's work on the erasure log: making erasures durable in it and in its mirror, and
//! replaying it after a restore.

use std::collections::BTreeSet;

use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Catalog, Command, RequestId},
    message,
};
use tagma_identity::IdentifierHash;
use tagma_journal::{Erasure, ErasureTarget, PEOPLE_PER_ERASURE};
use tagma_store::{Store, crash_point};
use tokio::sync::Mutex;
use tracing::{info, warn};

use super::{
    added_shards::grow,
    mixed_people::{replay_conflict, spare_other_people},
};
use crate::{
    backup::{
        ErasureLog,
        erasure_log::{LoggedErasure, append, recent_entries},
        replay::{entries_to_replay, finish_replay, oneids_to_skip},
    },
    error::{Error, Result},
    proposal::propose_accepted,
    service::{
        Context, archive,
        identity::erase::{erase, lift_suppression, skip_oneids},
        ingest::erasure::find_dead_letters,
    },
};

/// How far this process has written the erasure log.
#[derive(Default)]
struct LogState {
    /// The log index up to which the erasure log and its mirror are complete; `None` before the
    /// first [`sync`].
    synced: Mutex<Option<LogIndex>>,
    /// The log index up to which the erasure log is complete, whatever the state of its mirror.
    written: parking_lot::Mutex<LogIndex>,
}

/// The object keys of the erasure log's entries that the catalog still lists, except those that may
/// not be written yet.
pub(super) fn written_keys(context: &Context) -> Result<Vec<String>> {
    let written = *context.state::<LogState>().written.lock();
    let catalog = context.catalog();
    let log = ErasureLog::new(&context.store, &catalog);
    let mut entries = recent_entries(&catalog)?;
    entries.retain(|index| *index <= written);
    Ok(entries
        .iter()
        .map(|index| log.key(&catalog, *index))
        .collect())
}

/// Makes the next [`sync`] copy the whole erasure log to the mirror. A promoted cluster needs this,
/// because it did not write the mirror while it was a restored copy.
pub(super) async fn mirror_again(context: &Context) {
    let state = context.state::<LogState>();
    *state.synced.lock().await = None;
}

/// Makes every erasure and lifted suppression that this node has applied durable in the erasure log
/// and in its mirror. It reads nothing from the store if there is no new one.
///
/// # Errors
/// Unavailable if the mirror cannot be written; those of the store.
#[tagma_macros::boxed]
pub(crate) async fn sync(context: &Context) -> Result<()> {
    let state = context.state::<LogState>();
    let mut synced = state.synced.lock().await;
    let catalog = context.catalog();
    let recent = recent_entries(&catalog)?;
    let last = recent.last().copied().unwrap_or_default();
    if catalog.cluster.is_none() {
        return Ok(());
    }
    if *synced >= Some(last) {
        *synced = Some(catalog.applied);
        return Ok(());
    }
    append(&context.store, &catalog).await?;
    *state.written.lock() = catalog.applied;
    if let Some(mirror) = archive::mirror(context) {
        let copied =
            update_mirror(&context.store, mirror.store(), &catalog, &recent, *synced).await;
        copied.map_err(|error| {
            let message = message!(
                "erasure_log_mirror_failed",
                "the erasure log cannot be copied to its mirror, so a restore could miss recent \
                 erasures; the copy is retried: {problem}",
                problem = error
            );
            Error::new(ErrorKind::Unavailable, message)
        })?;
    }
    *synced = Some(catalog.applied);
    Ok(())
}

async fn update_mirror(
    store: &Store,
    mirror: &Store,
    catalog: &Catalog,
    recent: &[LogIndex],
    synced: Option<LogIndex>,
) -> Result<()> {
    let log = ErasureLog::new(store, catalog);
    let mirror = ErasureLog::new(mirror, catalog);
    // `recent` lacks entries that have left the journal. If the mirror may lack some of those too,
    // compare the listings of both stores.
    let Some(synced) = synced.filter(|synced| *synced >= catalog.trimmed) else {
        log.copy_to(&mirror).await?;
        return mirror.mark_as_mirror().await;
    };
    for index in recent.iter().filter(|index| **index > synced) {
        log.copy_entry(log.key(catalog, *index), &mirror).await?;
    }
    Ok(())
}

/// Replays the erasures that are newer than the restored backup, and then lets the cluster serve
/// requests. After a failure or a change of leader, it is called again.
///
/// # Errors
/// Unavailable while shards are missing; any error of the store or of a Raft proposal.
#[tagma_macros::boxed]
pub(crate) async fn replay(context: &Context) -> Result<()> {
    if replay_conflict(context).is_some() {
        return Ok(());
    }
    let catalog = context.catalog();
    let log = ErasureLog::new(&context.store, &catalog);
    let mut entries = entries_to_replay(&catalog, &log).await?;
    if !spare_other_people(context, &mut entries).await? {
        return Ok(());
    }
    // One scan of the dead letters serves all entries.
    let identifiers = entries.iter().flat_map(|(_, entry)| &entry.identifiers);
    let identifiers: Vec<_> = identifiers.copied().map(IdentifierHash).collect();
    let letters = find_dead_letters(context, &identifiers).await?;
    let request = |name: &str| RequestId(format!("replay/{}/{name}", catalog.cluster_id()));
    if !letters.is_empty() {
        let erasure = Erasure {
            dead_letters: letters.iter().map(|letter| letter.letter.0).collect(),
            ..Erasure::default()
        };
        erase(context, erasure, request("dead-letters")).await?;
    }
    for (key, entry) in &entries {
        let entry = &without_reassigned(context, entry).await?;
        for (part, erasure) in erasures_of(entry).into_iter().enumerate() {
            erase(context, erasure, request(&format!("{key}/{part}"))).await?;
        }
        if !entry.lifted.is_empty() {
            lift_suppression(context, hashes(&entry.lifted), request(key)).await?;
        }
        crash_point("erasure_log.after_replay");
    }
    let assigned = oneids_to_skip(&catalog)?;
    // Skip the OneIDs that the original cluster assigned after the backup. They are the same ones
    // only if shards are added after the same numbers of people.
    for (shard_count, people) in assigned.shard_counts {
        skip_oneids(context, people).await?;
        grow(context, shard_count).await?;
    }
    skip_oneids(context, assigned.count).await?;
    let changes = finish_replay(&context.catalog(), &entries)?;
    propose_accepted(&context.raft, Command::ChangeRecords(changes), None).await?;
    info!(entries = entries.len(), "replayed the erasure log");
    Ok(())
}

/// A copy of `entry` without the identifiers that belong to another person in the backup, such as a
/// reassigned phone number. That is a person who has none of the entry's OneIDs, and has an
/// identifier that the entry does not list.
async fn without_reassigned(context: &Context, entry: &LoggedErasure) -> Result<LoggedErasure> {
    let applied = context.catalog().applied;
    context.directory.reached_soon(applied).await?;
    let map = context.directory.snapshot();
    let unreadable = |error: tagma_identity::map::Error| Error::wrap(error.kind(), &error);
    let (forest, people) = (map.forest(), BTreeSet::from_iter(&entry.people));
    let logged = BTreeSet::from_iter(&entry.identifiers);
    let is_foreign =
        |hash: IdentifierHash| !logged.contains(&hash.0) && !forest.is_quarantined(hash);
    let mut kept = entry.clone();
    kept.identifiers.clear();
    for hash in &entry.identifiers {
        if let Some(origin) = map.lookup(IdentifierHash(*hash)).map_err(unreadable)? {
            let owner = forest.root(origin.oneid);
            let is_logged = forest.subtree(owner).iter().any(|one| people.contains(one));
            let own = map.identifiers_of(owner).map_err(unreadable)?;
            if !is_logged && own.iter().any(|one| is_foreign(one.hash)) {
                warn!(
                    oneid = owner.get(),
                    "an erased identifier belongs to another person in this backup, who is kept"
                );
                continue;
            }
        }
        kept.identifiers.push(*hash);
    }
    Ok(kept)
}

/// The erasures that repeat an entry of the erasure log. One is enough unless the entry is very
/// large.
fn erasures_of(entry: &LoggedErasure) -> Vec<Erasure> {
    let mut people = entry.people.chunks(PEOPLE_PER_ERASURE / 2);
    let mut identifiers = entry.identifiers.chunks(PEOPLE_PER_ERASURE / 2);
    let calls = people.len().max(identifiers.len());
    let target = |person: &_| ErasureTarget {
        person: *person,
        previewed: None,
    };
    let erasures = (0..calls).map(|_| Erasure {
        people: people.next().into_iter().flatten().map(target).collect(),
        owners_of: hashes(identifiers.next().unwrap_or_default()),
        suppression: entry.suppression,
        ..Erasure::default()
    });
    erasures.collect()
}

fn hashes(logged: &[[u8; 16]]) -> Vec<IdentifierHash> {
    logged.iter().copied().map(IdentifierHash).collect()
}
