//! The purge of static lists and partner audiences: every retained version is rewritten without
//! the OneIDs and identifier hashes of erased people.

use std::{collections::BTreeSet, sync::Arc};

use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Command, History, KeptList, ObjectReplacement, Outcome, PurgeProgress},
};
use tagma_identity::{Entries, IdentifierHash, IdentityMap, Suppression};

use crate::{
    error::{Error, Result},
    proposal::propose,
    service::Context,
};

/// Rewrites the lists that name a person who was erased up to `through`.
///
/// # Errors
/// Any error of the store or of a Raft proposal.
#[tagma_macros::boxed]
pub(in crate::service) async fn purge(
    context: &Context,
    through: LogIndex,
) -> Result<PurgeProgress> {
    context.directory.reached_soon(through).await?;
    let (mut clean, mut bytes_rewritten) = (BTreeSet::new(), 0);
    // Repeat until no unchecked version is left, because a list that changes meanwhile may be based
    // on entries that were not yet rewritten.
    loop {
        let catalog = context.catalog();
        let lists = catalog.lists.values().flat_map(History::values);
        let lists = lists.filter(|list| !clean.contains(&list.entries.key));
        let lists: Vec<KeptList> = lists.cloned().collect();
        if lists.is_empty() {
            return Ok(PurgeProgress {
                done: true,
                bytes_rewritten,
            });
        }
        for list in lists {
            if let Some((key, bytes)) = purge_version(context, &list).await? {
                clean.insert(key);
                bytes_rewritten += bytes;
            }
            clean.insert(list.entries.key);
        }
    }
}

/// Rewrites one version of a list without erased people. Returns the key and size of the new
/// object, if one was needed.
async fn purge_version(context: &Context, list: &KeptList) -> Result<Option<(String, u64)>> {
    let term = context.raft.leadership().borrow().term;
    let before = context.lists.read_uncached(list).await?;
    let (map, changed) = (context.directory.snapshot(), list.changed);
    let entries = Arc::clone(&before);
    let remaining = tokio::task::spawn_blocking(move || without_erased(&entries, &map, changed));
    let remaining = remaining.await;
    let remaining = remaining.map_err(|error| Error::wrap(ErrorKind::Internal, &error))??;
    if remaining == *before {
        return Ok(None);
    }
    let new = context.lists.put(&remaining, term).await?;
    let command = Command::ReplaceObjects(Box::new(ObjectReplacement::ListEntries {
        old: list.entries.key.clone(),
        new: new.clone(),
        identifiers: remaining.identifiers().len() as u64,
        people: remaining.people().len() as u64,
    }));
    let applied = propose(&context.raft, command, None, Some(term)).await?;
    // The catalog rejects the replacement if the version has expired meanwhile.
    if matches!(applied.outcome, Outcome::Refused(_)) {
        context.store.delete(&new.key).await?;
        return Ok(None);
    }
    Ok(Some((new.key, new.bytes)))
}

/// Removes the entries of erased people. `changed` is when they were written, in UTC microseconds.
fn without_erased(entries: &Entries, map: &IdentityMap, changed: i64) -> Result<Entries> {
    let remaining = |hashes: &[IdentifierHash]| -> Result<Vec<IdentifierHash>> {
        let mut remaining = Vec::with_capacity(hashes.len());
        for hash in hashes {
            if !is_of_erased_person(map, *hash, changed)? {
                remaining.push(*hash);
            }
        }
        Ok(remaining)
    };
    let people = entries.people().iter();
    let people = people.filter(|person| !map.is_erased(*person));
    let kept = Entries::new(remaining(entries.identifiers())?, people);
    Ok(kept.with_digests(remaining(entries.digests())?))
}

fn is_of_erased_person(map: &IdentityMap, hash: IdentifierHash, changed: i64) -> Result<bool> {
    // If an erased identifier has arrived again, it stays only in lists written after the erasure.
    if matches!(map.suppression(hash), Some(Suppression::Before(cutoff)) if changed <= cutoff) {
        return Ok(true);
    }
    let is_erased = map.is_erased_identifier(hash);
    is_erased.map_err(|error| Error::wrap(error.kind(), &error))
}
