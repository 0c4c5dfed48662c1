//! `Owners`: the OneID that each re-resolved person keeps or gets, and the resulting merges.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::OneId;

use super::resolved::Resolved;
use super::{Error, Past};
use crate::forest::{Evidence, Forest, ForestChange};
use crate::key::IdentifierHash;
use crate::layer::LayerBuilder;
use crate::map::{Attached, IdentityMap};
use crate::resolve::Placement;

/// The assignment of OneIDs after a re-resolution.
pub(super) struct Owners {
    /// The OneID of each group of rows that the replay has found to be one person.
    owners: BTreeMap<usize, OneId>,
    /// The forest after the change.
    pub(super) forest: Forest,
    /// The OneIDs of newly created people.
    pub(super) created: Vec<OneId>,
    /// People who were merged away and are alive again.
    pub(super) revived: Vec<OneId>,
    /// The new merges.
    pub(super) joined: Vec<Joined>,
}

/// A merge that results from a re-resolution.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Joined {
    /// The person who is merged away.
    pub loser: OneId,
    /// The person who remains.
    pub survivor: OneId,
    /// An identifier by which the loser was known.
    pub by: Option<IdentifierHash>,
}

/// A OneID that a group may keep: ((whether it is an alias, creation number), OneID).
type Candidate = ((bool, u64), OneId);

/// The input for assigning OneIDs to the groups of rows that the replay has found.
pub(super) struct Found<'a> {
    pub(super) map: &'a IdentityMap,
    pub(super) past: &'a Past,
    /// All identifiers of the people, oldest first.
    pub(super) identifiers: &'a [Attached],
    pub(super) resolved: Resolved,
}

impl Found<'_> {
    /// The origin and new group of each identifier and then of each row, both oldest first.
    fn things(&self) -> impl Iterator<Item = (OneId, usize)> + '_ {
        let resolved = &self.resolved;
        let identifiers = self.identifiers.iter().filter_map(|one| {
            let group = resolved.identifiers.get(&one.hash)?;
            Some((one.origin, resolved.person(*group)))
        });
        let rows = self.past.rows.iter().zip(&resolved.rows);
        let rows = rows.filter_map(|(row, group)| Some((row.origin, resolved.person((*group)?))));
        identifiers.chain(rows)
    }

    /// Preserves manual merges, by uniting the two merged OneIDs' groups in `first_groups`.
    fn join_manual_merges(&mut self) {
        let first = self.first_groups();
        for person in &self.past.people {
            for loser in self.map.forest().subtree(*person) {
                let edge = self.map.forest().open_edge(loser);
                let said = edge.filter(|edge| edge.evidence == Evidence::default());
                let groups = said.and_then(|edge| {
                    let survivor = first.get(&edge.survivor)?;
                    Some((*first.get(&loser)?, *survivor))
                });
                if let Some((a, b)) = groups {
                    self.resolved.join(a, b);
                }
            }
        }
    }

    /// For each origin, the group of its oldest identifier, or else of its oldest row.
    fn first_groups(&self) -> BTreeMap<OneId, usize> {
        let mut first = BTreeMap::new();
        for (origin, group) in self.things() {
            first.entry(origin).or_insert(group);
        }
        first
    }

    /// Assigns the OneIDs. Adds forest changes to `layer`, and advances `placement` for new people.
    ///
    /// # Errors
    /// Exhausted where a shard is full.
    pub(super) fn owners(
        &mut self,
        (placement, layer): (&mut Placement, &mut LayerBuilder),
    ) -> Result<Owners, Error> {
        self.join_manual_merges();
        let mut owners = Owners {
            owners: BTreeMap::new(),
            forest: self.map.forest().clone(),
            created: Vec::new(),
            revived: Vec::new(),
            joined: Vec::new(),
        };
        let mut taken = BTreeSet::new();
        for (group, candidates) in self.candidates() {
            let free = candidates.into_iter().find(|(_, one)| !taken.contains(one));
            let owner = match free {
                Some((_, oldest)) => oldest,
                None => {
                    let new = placement.create()?;
                    layer.create(new);
                    owners.created.push(new);
                    new
                }
            };
            taken.insert(owner);
            owners.owners.insert(group, owner);
        }
        let mut change = |forest: &mut Forest, change| -> Result<(), Error> {
            let applied = forest.apply(change, self.map.next_provisional());
            applied.map_err(crate::map::Error::from)?;
            layer.change(change);
            Ok(())
        };
        for loser in taken.iter().copied() {
            if owners.forest.open_edge(loser).is_some() {
                change(&mut owners.forest, ForestChange::Cut { loser })?;
                owners.revived.push(loser);
            }
        }
        self.join(&mut owners, &taken, &mut change)?;
        for identifier in &self.resolved.quarantined {
            let identifier = *identifier;
            if !owners.forest.is_quarantined(identifier) {
                change(&mut owners.forest, ForestChange::Quarantined { identifier })?;
            }
        }
        Ok(owners)
    }

    /// The replay's groups in the order of their oldest people, each with the OneIDs that it may
    /// keep: those that are not aliases first, then by age.
    fn candidates(&self) -> Vec<(usize, Vec<Candidate>)> {
        let forest = self.map.forest();
        let age = |one: OneId| self.map.creation_order().number_of(one);
        let first = self.first_groups();
        let mut found: BTreeMap<usize, BTreeSet<Candidate>> = BTreeMap::new();
        for (origin, group) in self.things() {
            let group = found.entry(group).or_default();
            let person = forest.root(origin);
            // If a root has no identifiers or rows of its own, its aliases' groups may keep it.
            let orphan = (!first.contains_key(&person)).then_some(person);
            for one in [Some(origin), orphan].into_iter().flatten() {
                let is_part = self.past.people.contains(&person);
                if let Some(age) = age(one).filter(|_| is_part) {
                    group.insert(((one != person, age), one));
                }
            }
        }
        let mut groups: Vec<_> = found
            .into_iter()
            .map(|(group, candidates)| (group, Vec::from_iter(candidates)))
            .collect();
        groups.sort_by_key(|(group, candidates)| (candidates.first().copied(), *group));
        groups
    }

    /// Merges each OneID that no group keeps into the person of its group in `first_groups`.
    fn join(
        &self,
        owners: &mut Owners,
        taken: &BTreeSet<OneId>,
        change: &mut impl FnMut(&mut Forest, ForestChange) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let first = self.first_groups();
        let before = self.map.forest();
        let parts = self
            .past
            .people
            .iter()
            .map(|person| before.subtree(*person));
        for loser in parts.flatten().filter(|one| !taken.contains(one)) {
            let survivor = first.get(&loser).and_then(|group| owners.of(*group));
            let survivor = survivor.filter(|one| owners.forest.root(loser) != *one);
            let Some(survivor) = survivor else {
                continue;
            };
            let edge = owners.forest.open_edge(loser);
            if edge.is_some() {
                change(&mut owners.forest, ForestChange::Cut { loser })?;
            }
            let by = [loser, survivor].map(|one| self.known_as(one, first.get(&loser)));
            let found = Evidence {
                loser: by[0].map_or(1, IdentifierHash::high),
                survivor: by[1].map_or(1, IdentifierHash::high),
            };
            let evidence = edge.map_or(found, |edge| edge.evidence);
            let decided = ForestChange::Decided {
                loser,
                survivor,
                evidence,
            };
            change(&mut owners.forest, decided)?;
            change(&mut owners.forest, ForestChange::Landed { loser })?;
            owners.joined.push(Joined {
                loser,
                survivor,
                by: by[0],
            });
        }
        Ok(())
    }

    /// The oldest identifier with origin `person`, or else the first one of the group.
    fn known_as(&self, person: OneId, group: Option<&usize>) -> Option<IdentifierHash> {
        let own = self.identifiers.iter().find(|one| one.origin == person);
        own.map(|one| one.hash).or_else(|| {
            let mut all = self.resolved.identifiers.iter();
            let of_group =
                |(_, of): &(_, &usize)| Some(self.resolved.person(**of)) == group.copied();
            all.find(of_group).map(|(hash, _)| *hash)
        })
    }
}

impl Owners {
    /// The OneID of a group of the replay, given its representative from `Resolved::person`.
    pub(super) fn of(&self, person: usize) -> Option<OneId> {
        self.owners.get(&person).copied()
    }
}
