//! Finds the people whom changed rules could affect, in groups that must be re-resolved together.
//!
//! A limit or uniqueness rule matters only if a person has more values than it allows, or if it has
//! dropped an identifier from a row. All other people would be unchanged, and are skipped.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use tagma_core::{LogIndex, OneId};

use crate::key::IdentifierHash;
use crate::map::{Error, IdentityMap};
use crate::resolve::Rules;

/// People who must be re-resolved together, because rules could merge or split them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Concerned {
    /// The people, in ascending order of OneID.
    pub people: Vec<OneId>,
    /// Whether the person's group contains a separation. Each person of such a group is re-resolved
    /// on their own.
    pub alone: bool,
    /// Whether `people` are two separated people, whose rows are redistributed between them instead
    /// of being resolved again. Such a pair is never read together with other groups.
    pub separated: bool,
}

/// The groups to re-resolve under `rules`, ordered by their first person.
///
/// `left_out`: each person with the identifiers that rules dropped from their rows. `blocked`:
/// identifiers that are now blocked. If types have limits, this scans the map, with two bytes per
/// person and limited type. Each dropped identifier needs some memory too.
///
/// # Errors
/// [`Error::File`] where the checkpoint is damaged.
pub fn concerned(
    map: &IdentityMap,
    rules: &Rules,
    left_out: &BTreeSet<(OneId, IdentifierHash)>,
    blocked: &BTreeSet<IdentifierHash>,
) -> Result<Vec<Concerned>, Error> {
    let forest = map.forest();
    let mut ties = Ties::default();
    for (person, identifier) in left_out {
        if forest.is_quarantined(*identifier) {
            continue;
        }
        let person = ties.person(forest.root(*person));
        let tie = ties.identifier(*identifier);
        ties.join(person, tie);
        if let Some(owner) = map.lookup(*identifier)? {
            let owner = ties.person(forest.root(owner.oneid));
            ties.join(owner, tie);
        }
    }
    let shared = forest.sharing().shared_after(LogIndex::ZERO);
    let shared = shared.map(|(_, value)| value.identifier);
    for identifier in blocked.iter().copied().chain(shared) {
        if let Some(owner) = map.lookup(identifier)? {
            ties.person(forest.root(owner.oneid));
        }
    }
    for person in map.overfull(rules)? {
        ties.person(person);
    }
    let apart = forest.separations();
    let apart: Vec<_> = apart
        .map(|(a, b)| (forest.root(a), forest.root(b)))
        .collect();
    Ok(ties.groups(&apart))
}

/// A union-find over people and the identifiers that were dropped from their rows.
#[derive(Default)]
struct Ties {
    people: BTreeMap<OneId, usize>,
    identifiers: HashMap<IdentifierHash, usize>,
    /// The parent of each element; a root is its own parent.
    parents: Vec<usize>,
}

impl Ties {
    fn person(&mut self, person: OneId) -> usize {
        let parents = &mut self.parents;
        *self.people.entry(person).or_insert_with(|| next(parents))
    }

    fn identifier(&mut self, hash: IdentifierHash) -> usize {
        let parents = &mut self.parents;
        *self
            .identifiers
            .entry(hash)
            .or_insert_with(|| next(parents))
    }

    fn join(&mut self, a: usize, b: usize) {
        let (a, b) = (self.first(a), self.first(b));
        self.parents[a.max(b)] = a.min(b);
    }

    fn first(&mut self, mut place: usize) -> usize {
        while self.parents[place] != place {
            self.parents[place] = self.parents[self.parents[place]];
            place = self.parents[place];
        }
        place
    }

    /// The connected groups of people. One with both people of a pair in `apart` is split into
    /// single people.
    fn groups(mut self, apart: &[(OneId, OneId)]) -> Vec<Concerned> {
        let mut groups: BTreeMap<usize, Vec<OneId>> = BTreeMap::new();
        let mut of: HashMap<OneId, usize> = HashMap::with_capacity(self.people.len());
        for (person, place) in std::mem::take(&mut self.people) {
            let group = self.first(place);
            of.insert(person, group);
            groups.entry(group).or_default().push(person);
        }
        let meet =
            |(a, b): &&(OneId, OneId)| a != b && of.contains_key(a) && of.get(a) == of.get(b);
        let broken: BTreeSet<usize> = apart.iter().filter(meet).map(|(a, _)| of[a]).collect();
        let mut concerned = Vec::with_capacity(groups.len());
        for (group, people) in groups {
            let alone = broken.contains(&group);
            let size = if alone { 1 } else { people.len() };
            let parts = people.chunks(size).map(<[OneId]>::to_vec);
            concerned.extend(parts.map(|people| Concerned {
                people,
                alone,
                separated: false,
            }));
        }
        concerned.sort_unstable_by(|a, b| a.people.cmp(&b.people));
        concerned
    }
}

fn next(parents: &mut Vec<usize>) -> usize {
    parents.push(parents.len());
    parents.len() - 1
}
