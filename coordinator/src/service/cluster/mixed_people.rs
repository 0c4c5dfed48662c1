//! Keeps a replayed erasure from also erasing people whom a backup links to the erased person.
//!
//! The erasure log has all OneIDs and identifiers that a person had when they were erased. Whatever
//! else they have in the backup was taken from them in between. A merge with another OneID is
//! undone again. Another identifier may be a mistake that was removed, or a second person whom an
//! undo or a re-resolution split off; the rows do not tell which, so the operator decides.
//! The erased person can also be the one who was split off, and so have no OneID in the backup. The
//! person who has their rows there was never erased, and is kept whatever the decision.

use std::{
    collections::{BTreeMap, BTreeSet, HashSet},
    sync::OnceLock,
};

use tagma_core::{ErrorKind, OneId, message};
use tagma_identity::{IdentifierHash, IdentityMap};
use tracing::{error, info, warn};

use crate::{
    backup::erasure_log::LoggedErasure,
    error::{Error, Result},
    service::{
        Context,
        identity::{
            lookup::{IdentityService, PersonName},
            operations::Operation,
        },
    },
};

#[derive(Default)]
struct MixedPeople {
    /// The operator's decision whether to erase the people who, in the backup, also have
    /// identifiers that were not erased.
    are_erased: OnceLock<bool>,
    /// The number of such people, once the replay has stopped for lack of that decision.
    undecided: OnceLock<usize>,
}

/// Sets whether the replay of the erasure log erases or keeps the people who also have identifiers
/// that were not erased.
pub(crate) fn set_erases_mixed_people(context: &Context, are_erased: bool) {
    let state = context.state::<MixedPeople>();
    state.are_erased.get_or_init(|| are_erased);
}

/// The error for clients, if this node has stopped replaying the erasure log until the operator
/// decides.
pub(crate) fn replay_conflict(context: &Context) -> Option<Error> {
    let people = *context.state::<MixedPeople>().undecided.get()?;
    let message = message!(
        "restore_conflict",
        "this restored cluster cannot repeat the erasure of {people} people, who also have \
         identifiers in the backup that were not erased and may be another customer's: restore a \
         later backup, or restart the coordinators with `--restore-conflicts keep` or \
         `--restore-conflicts erase`; the leader's log has the OneIDs",
        people
    );
    Some(Error::new(ErrorKind::Conflict, message))
}

/// Unmerges other people from those of `entries`, and removes the people who are kept from the
/// entries. Returns false if the operator must decide first.
pub(super) async fn spare_other_people(
    context: &Context,
    entries: &mut [(String, LoggedErasure)],
) -> Result<bool> {
    let map = current_map(context).await?;
    let erased = entries.iter().map(|(_, entry)| entry);
    for loser in BTreeSet::from_iter(erased.flat_map(|entry| wrong_merges(&map, entry))) {
        let unmerge = Operation::Unmerge(PersonName::OneId(loser));
        let identity = IdentityService::new(context.clone());
        identity.operate(unmerge, None).await?;
        info!(oneid = loser.get(), "repeated an unmerge before an erasure");
    }
    let map = current_map(context).await?;
    let (mixed, holders) = mixed_people(&map, entries)?;
    let state = context.state::<MixedPeople>();
    let numbers = |people: &BTreeSet<OneId>| Vec::from_iter(people.iter().map(|one| one.get()));
    let (oneids, always_kept) = (numbers(&mixed), numbers(&holders));
    match state.are_erased.get() {
        None if !mixed.is_empty() || !holders.is_empty() => {
            state.undecided.get_or_init(|| mixed.len() + holders.len());
            let conflict = replay_conflict(context).map(|error| error.to_string());
            error!(?oneids, ?always_kept, "{}", conflict.unwrap_or_default());
            return Ok(false);
        }
        Some(true) if !mixed.is_empty() => warn!(
            ?oneids,
            "erasing people whose identifiers were not all erased"
        ),
        Some(false) if !mixed.is_empty() => {
            warn!(
                ?oneids,
                "keeping erased people with other identifiers: review them"
            );
            let is_erased = |person: &OneId| !mixed.contains(&map.forest().root(*person));
            for (_, entry) in entries {
                entry.people.retain(is_erased);
            }
        }
        _ => {}
    }
    Ok(true)
}

async fn current_map(context: &Context) -> Result<IdentityMap> {
    let applied = context.catalog().applied;
    context.directory.reached_soon(applied).await?;
    Ok(context.directory.snapshot())
}

/// The merged-away OneID of each merge between a OneID that `entry` erases and one that it does
/// not.
fn wrong_merges(map: &IdentityMap, entry: &LoggedErasure) -> Vec<OneId> {
    let (forest, logged) = (map.forest(), BTreeSet::from_iter(&entry.people));
    let roots = BTreeSet::from_iter(entry.people.iter().map(|person| forest.root(*person)));
    let members = roots.into_iter().flat_map(|root| forest.subtree(root));
    let edges = members.filter_map(|member| forest.open_edge(member));
    let wrong =
        edges.filter(|edge| logged.contains(&edge.loser) != logged.contains(&edge.survivor));
    wrong.map(|edge| edge.loser).collect()
}

/// Two sets of people who have an identifier that no entry erases: those whose OneID is in an
/// entry, and those who only hold an erased identifier. A holder whose identifiers are all erased
/// is added to an entry instead.
fn mixed_people(
    map: &IdentityMap,
    entries: &mut [(String, LoggedErasure)],
) -> Result<(BTreeSet<OneId>, BTreeSet<OneId>)> {
    let logged = entries.iter().flat_map(|(_, entry)| &entry.identifiers);
    let (forest, logged) = (
        map.forest(),
        HashSet::<[u8; 16]>::from_iter(logged.copied()),
    );
    let is_mixed = |person: OneId| -> Result<bool> {
        let own = map.identifiers_of(person);
        let own = own.map_err(|error| Error::wrap(error.kind(), &error))?;
        let mut own = own.iter().map(|one| one.hash);
        Ok(own.any(|hash| !logged.contains(&hash.0) && !forest.is_quarantined(hash)))
    };
    let people = entries.iter().flat_map(|(_, entry)| &entry.people);
    let people = people.filter(|person| !map.is_erased(**person));
    let people = BTreeSet::from_iter(people.map(|person| forest.root(*person)));
    let (mut mixed, mut holders) = (BTreeSet::new(), BTreeSet::new());
    for &person in &people {
        if is_mixed(person)? {
            mixed.insert(person);
        }
    }
    let mut owners = owners(map, entries)?;
    owners.retain(|owner, _| !people.contains(owner));
    for (owner, position) in owners {
        if is_mixed(owner)? {
            holders.insert(owner);
        } else {
            // Add the OneID, because the person's identifiers may be spread over several entries.
            entries[position].1.people.push(owner);
        }
    }
    Ok((mixed, holders))
}

/// The people who hold an identifier in `entries`, each with the position of the first entry that
/// has one of their identifiers.
fn owners(
    map: &IdentityMap,
    entries: &[(String, LoggedErasure)],
) -> Result<BTreeMap<OneId, usize>> {
    let (forest, mut owners) = (map.forest(), BTreeMap::new());
    for (position, (_, entry)) in entries.iter().enumerate() {
        let hashes = entry.identifiers.iter().copied().map(IdentifierHash);
        for hash in hashes.filter(|hash| !forest.is_quarantined(*hash)) {
            let origin = map.lookup(hash);
            if let Some(origin) = origin.map_err(|error| Error::wrap(error.kind(), &error))? {
                owners.entry(forest.root(origin.oneid)).or_insert(position);
            }
        }
    }
    Ok(owners)
}
