//! Erases people: which OneIDs and identifiers an erasure covers, and when it must wait.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::catalog::{Catalog, Erase, PeopleList};
use tagma_core::{LogIndex, OneId};

use super::Error;
use super::former_holders::HolderSearch;
use crate::forest::{ForestChange, Suppression};
use crate::key::IdentifierHash;
use crate::layer::{Layer, LayerBuilder, NewIdentifier};
use crate::map::IdentityMap;
use crate::table::Entry;

/// Maximum number of people and identifiers that one erasure may name.
pub const PEOPLE_PER_ERASURE: usize = 100_000;

/// A request to erase people.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Erasure {
    /// The people. OneIDs that are already erased or were never created are skipped.
    pub people: Vec<ErasureTarget>,
    /// Identifiers whose people are erased too. They are suppressed even if no person has them.
    pub owners_of: Vec<IdentifierHash>,
    /// More identifiers to suppress. No person who is not being erased may have them.
    pub blocked: Vec<IdentifierHash>,
    /// The hashes of the people's rows that are dated in the future. They are suppressed like
    /// identifiers.
    pub planned_rows: Vec<IdentifierHash>,
    /// How all these identifiers are suppressed; `None`: later rows may bring them back.
    pub suppression: Option<Suppression>,
    /// The `_seq` of dead letters to hide.
    pub dead_letters: Vec<i64>,
    /// Whether this is the expiry of anonymous people, and not a requested erasure.
    pub is_expiry: bool,
}

/// One person to erase.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ErasureTarget {
    /// The person, or one of their aliases.
    pub person: OneId,
    /// The identifiers that the caller has seen. The erasure is rejected if the person has since
    /// been merged with another one or split. `None`: no check.
    pub previewed: Option<Vec<IdentifierHash>>,
}

/// An erasure that is ready to be logged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlannedErasure {
    /// The changes to the identity map.
    pub layer: Layer,
    /// The changes to the catalog.
    pub operation: Erase,
}

/// Plans an erasure. `map` and `catalog` must include all earlier entries, with none staged. The
/// people of shared values that were quarantined up to `split_through` have been split.
///
/// # Errors
/// [`Error::TooManyToErase`], [`Error::PreviewOutdated`], [`Error::IdentifierInUse`];
/// [`Error::SplitPending`] while one of the people could still turn out to be several.
pub fn erase(
    map: &IdentityMap,
    catalog: &Catalog,
    erasure: &Erasure,
    split_through: LogIndex,
) -> Result<PlannedErasure, Error> {
    let named = erasure.people.len() + erasure.owners_of.len() + erasure.blocked.len();
    if named > PEOPLE_PER_ERASURE {
        return Err(Error::TooManyToErase(named));
    }
    let forest = map.forest();
    let roots = roots(map, erasure)?;
    let trees = roots.iter().flat_map(|root| forest.subtree(*root));
    let people: BTreeSet<OneId> = trees.collect();
    let mut holders = HolderSearch::new(forest, &catalog.erasures, &people);
    let mut identifiers = Vec::new();
    let entries = map.entries_of(&Vec::from_iter(people.iter().copied()))?;
    for hash in BTreeSet::from_iter(entries.iter().map(Entry::hash)) {
        let history = map.history_of(hash)?;
        holders.add_identifier(&history);
        let is_theirs = |entry: &&Entry| !entry.is_unbound() && people.contains(&entry.origin);
        identifiers.extend(history.first().filter(is_theirs).map(NewIdentifier::from));
    }
    check_no_split_pending(map, catalog, &people, &identifiers, split_through)?;
    check_previews(map, erasure, &people, &identifiers)?;
    let holders = holders.finish();
    let mut layer = LayerBuilder::default();
    for person in &people {
        layer.change(ForestChange::Erased { person: *person });
    }
    erase_identifiers(map, erasure, (&people, &identifiers), &mut layer)?;
    list_former_holders(map, catalog, &holders, &mut layer);
    let floors = holders.values().copied();
    let is_pending = |person: &OneId| catalog.pending_merges.contains_key(person);
    let operation = Erase {
        people: roots.len() as u64,
        ended_merges: PeopleList::new(people.iter().copied().filter(is_pending)),
        floor: floors.fold(reresolution_floor(catalog, &entries), LogIndex::max),
        is_expiry: erasure.is_expiry,
    };
    let layer = layer.finish()?;
    Ok(PlannedErasure { layer, operation })
}

/// Ends the suppression of identifiers; those that are not suppressed stay as they are.
///
/// # Errors
/// If the layer cannot be built.
pub fn lift_suppression(identifiers: &[IdentifierHash]) -> Result<Layer, Error> {
    let mut layer = LayerBuilder::default();
    for identifier in BTreeSet::from_iter(identifiers.iter().copied()) {
        layer.change(ForestChange::SuppressionLifted { identifier });
    }
    Ok(layer.finish()?)
}

/// The people to erase, without their aliases.
fn roots(map: &IdentityMap, erasure: &Erasure) -> Result<BTreeSet<OneId>, Error> {
    let forest = map.forest();
    let mut named = Vec::from_iter(erasure.people.iter().map(|target| target.person));
    for hash in &erasure.owners_of {
        if !forest.is_quarantined(*hash) {
            named.extend(map.lookup(*hash)?.map(|origin| origin.oneid));
        }
    }
    named.retain(|one| map.creation_order().number_of(*one).is_some() && !map.is_erased(*one));
    Ok(named.into_iter().map(|one| forest.root(one)).collect())
}

/// Rejects the erasure while the people may still be split: it is final, so it must not remove rows
/// that are about to become another person's. Any undo or re-resolution blocks it, because the
/// catalog does not know whom those affect.
fn check_no_split_pending(
    map: &IdentityMap,
    catalog: &Catalog,
    people: &BTreeSet<OneId>,
    identifiers: &[NewIdentifier],
    split_through: LogIndex,
) -> Result<(), Error> {
    let forest = map.forest();
    let is_repairing =
        !catalog.pending_undos.is_empty() || catalog.running_reresolution().is_some();
    let mut unmerges = catalog.pending_unmerges.iter();
    let is_unmerging = unmerges
        .any(|(person, unmerge)| people.contains(person) || people.contains(&unmerge.holder));
    let mut shared = identifiers
        .iter()
        .filter_map(|one| forest.sharing().shared_since(one.hash));
    let is_splitting = shared.any(|index| index > split_through);
    if (is_repairing && !people.is_empty()) || is_unmerging || is_splitting {
        return Err(Error::SplitPending);
    }
    Ok(())
}

/// Rejects a person who has gained a whole other person since the preview, or has lost a previewed
/// identifier to another one. An identifier that was merely added is accepted.
fn check_previews(
    map: &IdentityMap,
    erasure: &Erasure,
    people: &BTreeSet<OneId>,
    identifiers: &[NewIdentifier],
) -> Result<(), Error> {
    let forest = map.forest();
    let targets = erasure.people.iter();
    let targets = targets.filter(|target| people.contains(&target.person));
    let previews: Vec<(OneId, &Vec<IdentifierHash>)> = targets
        .filter_map(|target| Some((target.person, target.previewed.as_ref()?)))
        .collect();
    let hashes = previews.iter().flat_map(|(_, hashes)| hashes.iter());
    let previewed: BTreeSet<IdentifierHash> = hashes.copied().collect();
    let mut is_seen: BTreeMap<OneId, bool> = BTreeMap::new();
    for one in identifiers {
        *is_seen.entry(one.origin).or_default() |= previewed.contains(&one.hash);
    }
    for (person, hashes) in previews {
        let tree = forest.subtree(forest.root(person));
        let mut is_outdated = tree.iter().any(|one| is_seen.get(one) == Some(&false));
        for hash in hashes {
            // `identifiers` is in hash order.
            if identifiers
                .binary_search_by_key(hash, |one| one.hash)
                .is_err()
            {
                is_outdated |= map.lookup(*hash)?.is_some();
            }
        }
        if is_outdated {
            return Err(Error::PreviewOutdated(person));
        }
    }
    Ok(())
}

/// Unbinds the people's identifiers, and suppresses them and the other ones of the request. An
/// identifier in quarantine is shared with other people, so it is not suppressed.
fn erase_identifiers(
    map: &IdentityMap,
    erasure: &Erasure,
    (people, identifiers): (&BTreeSet<OneId>, &[NewIdentifier]),
    layer: &mut LayerBuilder,
) -> Result<(), Error> {
    let forest = map.forest();
    let mut hashes = BTreeSet::from_iter(erasure.owners_of.iter().copied());
    hashes.extend(&erasure.planned_rows);
    for hash in &erasure.blocked {
        let owner = map.lookup(*hash)?.map(|origin| forest.root(origin.oneid));
        let owner = owner.filter(|owner| !people.contains(owner) && !forest.is_quarantined(*hash));
        if let Some(owner) = owner {
            return Err(Error::IdentifierInUse(owner));
        }
        hashes.insert(*hash);
    }
    for identifier in identifiers {
        // Unbind as an operator would, so that a re-resolution does not attach it by an earlier
        // row.
        layer.unbind_as_said(*identifier);
        hashes.insert(identifier.hash);
    }
    hashes.retain(|hash| !forest.is_quarantined(*hash));
    for identifier in hashes {
        layer.change(ForestChange::IdentifierErased {
            identifier,
            suppression: erasure.suppression,
        });
    }
    Ok(())
}

/// Records the former holders, whose tags and deliveries may have data of the erased people.
/// Removes the former holders of erasures that have been purged.
fn list_former_holders(
    map: &IdentityMap,
    catalog: &Catalog,
    holders: &BTreeMap<OneId, LogIndex>,
    layer: &mut LayerBuilder,
) {
    for listed in map.forest().erased().former_holders() {
        if listed.erased_at <= catalog.erasures.purged_through {
            let (person, until) = (listed.person, LogIndex::ZERO);
            layer.change(ForestChange::FormerHolder { person, until });
        }
    }
    for (&person, &until) in holders {
        layer.change(ForestChange::FormerHolder { person, until });
    }
}

/// The minimum floor (oldest readable index) after erasing the identifier `entries`. A
/// re-resolution can create a person from identifiers that rules had dropped, which leaves no trace
/// of who had the rows before. So no index below an entry that it wrote may stay readable.
fn reresolution_floor(catalog: &Catalog, entries: &[Entry]) -> LogIndex {
    let last = catalog.reresolution.filter(|last| last.people.created > 0);
    let is_within = |index: &LogIndex| {
        last.is_some_and(|last| last.begun < *index && Some(*index) < last.finished)
    };
    let indexes = entries.iter().map(Entry::log_index);
    indexes.filter(is_within).max().unwrap_or_default()
}
