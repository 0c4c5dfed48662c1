//! Keeps a repeated erasure from taking along people whom a backup links to the erased person.
//!
//! The erasure log has all OneIDs and identifiers that a person had when they were erased. Whatever
//! else they have in the backup was taken from them in between. A merge with another OneID is
//! undone again. Another identifier may be a mistake that was removed, or a second person whom an
//! undo or a re-resolution split off; the rows do not tell which, so the operator decides.

use std::{
    collections::{BTreeSet, HashSet},
    sync::OnceLock,
};

use tagma_core::{ErrorKind, OneId, message};
use tagma_identity::IdentityMap;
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
    /// The operator's decision whether they are erased.
    are_erased: OnceLock<bool>,
    /// Their number, once the replay has stopped for lack of that decision.
    undecided: OnceLock<usize>,
}

/// Sets whether a replay erases the people with identifiers that were not erased, or keeps them.
pub(crate) fn set_erases_mixed_people(context: &Context, are_erased: bool) {
    let state = context.state::<MixedPeople>();
    state.are_erased.get_or_init(|| are_erased);
}

/// The error for clients, if this node has stopped its replay until the operator decides.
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
    let (mixed, state) = (mixed_people(&map, entries)?, context.state::<MixedPeople>());
    let oneids = Vec::from_iter(mixed.iter().map(|person| person.get()));
    match state.are_erased.get() {
        _ if mixed.is_empty() => {}
        Some(true) => warn!(
            ?oneids,
            "erasing people whose identifiers were not all erased"
        ),
        Some(false) => {
            warn!(
                ?oneids,
                "keeping erased people with other identifiers: review them"
            );
            let is_erased = |person: &OneId| !mixed.contains(&map.forest().root(*person));
            for (_, entry) in entries {
                entry.people.retain(is_erased);
            }
        }
        None => {
            state.undecided.get_or_init(|| mixed.len());
            let conflict = replay_conflict(context).map(|error| error.to_string());
            error!(?oneids, "{}", conflict.unwrap_or_default());
            return Ok(false);
        }
    }
    Ok(true)
}

async fn current_map(context: &Context) -> Result<IdentityMap> {
    let applied = context.catalog().applied;
    context.directory.reached_soon(applied).await?;
    Ok(context.directory.snapshot())
}

/// The losers of the merges between a OneID that `entry` erases and one that it does not.
fn wrong_merges(map: &IdentityMap, entry: &LoggedErasure) -> Vec<OneId> {
    let (forest, logged) = (map.forest(), BTreeSet::from_iter(&entry.people));
    let roots = BTreeSet::from_iter(entry.people.iter().map(|person| forest.root(*person)));
    let members = roots.into_iter().flat_map(|root| forest.subtree(root));
    let edges = members.filter_map(|member| forest.open_edge(member));
    let wrong =
        edges.filter(|edge| logged.contains(&edge.loser) != logged.contains(&edge.survivor));
    wrong.map(|edge| edge.loser).collect()
}

/// The logged people who have an identifier that no entry erases.
fn mixed_people(map: &IdentityMap, entries: &[(String, LoggedErasure)]) -> Result<BTreeSet<OneId>> {
    let logged = entries.iter().flat_map(|(_, entry)| &entry.identifiers);
    let (forest, logged) = (map.forest(), HashSet::<&[u8; 16]>::from_iter(logged));
    let people = entries.iter().flat_map(|(_, entry)| &entry.people);
    let people = people.filter(|person| !map.is_erased(**person));
    let mut mixed = BTreeSet::new();
    for person in BTreeSet::from_iter(people.map(|person| forest.root(*person))) {
        let own = map.identifiers_of(person);
        let own = own.map_err(|error| Error::wrap(error.kind(), &error))?;
        let mut own = own.iter().map(|one| one.hash);
        if own.any(|hash| !logged.contains(&hash.0) && !forest.is_quarantined(hash)) {
            mixed.insert(person);
        }
    }
    Ok(mixed)
}
