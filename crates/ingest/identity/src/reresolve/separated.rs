//! Regroups two separated people by their rows.
//!
//! While two people are merged, a third one who matches either is merged with their common root,
//! and an unmerge leaves it there. The rows show whom it really matched.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{LogIndex, OneId};

use super::{Error, Joined, Outcome, Past, RowAfter};
use crate::forest::{Edge, Evidence, Forest, ForestChange};
use crate::key::IdentifierHash;
use crate::layer::{LayerBuilder, NewIdentifier};
use crate::map::{Attached, IdentityMap};
use crate::resolve::RecordIdentifier;

/// The identifiers of both people.
type Identifiers = BTreeMap<IdentifierHash, Attached>;

/// The undone merge behind a separation.
fn undone_merge(forest: &Forest, loser: OneId, survivor: OneId) -> Option<Edge> {
    let mut edges = forest.edges_of(loser).copied();
    edges.rfind(|edge| edge.survivor == survivor && edge.cut.is_some())
}

/// Whether a record, and not an operator, caused the merge `edge`, at index `since` or later.
fn is_doubtful(edge: &Edge, since: LogIndex) -> bool {
    edge.evidence != Evidence::default() && edge.decided >= since
}

/// Whether a record merged a third person with two separated people while those were merged. If
/// not, only a digest can be with the wrong person.
pub fn grew_while_merged(forest: &Forest, loser: OneId, survivor: OneId) -> bool {
    let Some(Edge {
        decided,
        cut: Some(cut),
        ..
    }) = undone_merge(forest, loser, survivor)
    else {
        return true;
    };
    let root_then = |origin| forest.root_at(origin, LogIndex(cut.0.saturating_sub(1)));
    let origins = [loser, survivor].map(|one| forest.subtree(forest.root(one)));
    let mut edges = origins
        .iter()
        .flatten()
        .filter_map(|one| forest.open_edge(*one));
    edges.any(|edge| {
        is_doubtful(&edge, decided)
            && edge.decided < cut
            && root_then(edge.loser) == root_then(loser)
    })
}

/// Sets of origins, some of which are known to belong to one of the two people.
#[derive(Default)]
struct Sides {
    parents: BTreeMap<OneId, OneId>,
    /// The person of a set, by its representative.
    people: BTreeMap<OneId, OneId>,
}

impl Sides {
    fn representative(&self, mut origin: OneId) -> OneId {
        while let Some(parent) = self.parents.get(&origin) {
            origin = *parent;
        }
        origin
    }

    fn person(&self, origin: OneId) -> Option<OneId> {
        self.people.get(&self.representative(origin)).copied()
    }

    /// Unites the sets of two origins, unless both sets are already assigned to a person.
    fn link(&mut self, one: OneId, other: OneId) {
        let one = self.representative(one);
        let other = self.representative(other);
        if one != other && !self.people.contains_key(&one) {
            self.parents.insert(one, other);
        } else if one != other && !self.people.contains_key(&other) {
            self.parents.insert(other, one);
        }
    }
}

/// Gives every origin of the two people in `past` to the one with whom a row first linked it, and
/// every digest to the owner of its plain value. Their rows must list the identifiers of both.
///
/// `priority` is that of an identifier type. No merge of either person may be pending.
///
/// # Errors
/// If the map cannot be read.
pub fn regroup_separated(
    map: &IdentityMap,
    past: &Past,
    priority: &dyn Fn(u16) -> u16,
    layer: &mut LayerBuilder,
) -> Result<Outcome, Error> {
    let mut identifiers = Identifiers::new();
    for person in &past.people {
        let own = map.identifiers_of(*person)?.into_iter();
        identifiers.extend(own.map(|one| (one.hash, one)));
    }
    let Some(sides) = choose_sides(map.forest(), past, &identifiers, priority) else {
        return Ok(Outcome::default());
    };
    let mut regrouping = Regrouping {
        map,
        past,
        identifiers,
        layer,
        outcome: Outcome {
            forest: map.forest().clone(),
            ..Outcome::default()
        },
    };
    regrouping.move_origins(&sides)?;
    Ok(regrouping.finish())
}

/// Assigns each origin to one of the two people; `None` if they are no longer separated.
fn choose_sides(
    forest: &Forest,
    past: &Past,
    identifiers: &Identifiers,
    priority: &dyn Fn(u16) -> u16,
) -> Option<Sides> {
    let separations = Vec::from_iter(forest.separations().filter(|(loser, survivor)| {
        BTreeSet::from([forest.root(*loser), forest.root(*survivor)]) == past.people
    }));
    let merges = separations
        .iter()
        .map(|(loser, survivor)| undone_merge(forest, *loser, *survivor));
    let since = merges
        .map(|edge| edge.map_or(LogIndex::ZERO, |edge| edge.decided))
        .min()?;
    let mut sides = Sides::default();
    for end in separations.into_iter().flat_map(<[OneId; 2]>::from) {
        sides.people.insert(end, forest.root(end));
        // The operator has separated the two, so neither may get the other's values of its
        // strongest type.
        let own = identifiers.values().filter(|one| one.origin == end);
        let strongest = own
            .map(|one| one.type_number)
            .min_by_key(|number| (priority(*number), *number));
        for rival in identifiers.values() {
            let person = forest.root(rival.origin);
            if Some(rival.type_number) == strongest && person != forest.root(end) {
                sides.people.insert(rival.origin, person);
            }
        }
    }
    let origins = past.people.iter().flat_map(|one| forest.subtree(*one));
    let mut edges = Vec::from_iter(origins.filter_map(|origin| forest.open_edge(origin)));
    edges.sort_by_key(|edge| (edge.decided, edge.loser));
    for edge in edges.iter().filter(|edge| !is_doubtful(edge, since)) {
        sides.link(edge.loser, edge.survivor);
    }
    for (plain, digest) in forms(past, identifiers) {
        sides.link(digest.origin, plain.origin);
    }
    for (weaker, strongest) in row_links(past, identifiers) {
        sides.link(weaker, strongest);
    }
    // An origin that no remaining row links stays with the survivor of its merge.
    for edge in edges {
        sides.link(edge.loser, edge.survivor);
    }
    Some(sides)
}

/// The pairs of origins that rows link, in order of arrival. A link comes last if an identifier was
/// attached again after the row: it may have been unbound, and now belong to another person.
fn row_links(past: &Past, identifiers: &Identifiers) -> Vec<(OneId, OneId)> {
    let mut links = Vec::new();
    let mut outdated = Vec::new();
    for row in &past.rows {
        let mut named = row.kept.clone();
        named.sort_unstable_by_key(RecordIdentifier::rank);
        let named = Vec::from_iter(named.iter().filter_map(|one| identifiers.get(&one.hash)));
        let is_later = |one: &Attached| one.index.is_none_or(|index| index > row.seq.index());
        for weaker in named.iter().skip(1) {
            let link = (weaker.origin, named[0].origin);
            if is_later(weaker) || is_later(named[0]) {
                outdated.push(link);
            } else {
                links.push(link);
            }
        }
    }
    links.extend(outdated);
    links
}

/// Each plain identifier with each of its digests, if the two people have both.
fn forms<'a>(past: &Past, identifiers: &'a Identifiers) -> Vec<(&'a Attached, &'a Attached)> {
    let mut pairs = Vec::new();
    for (plain, digests) in &past.digests {
        for digest in digests {
            pairs.extend(identifiers.get(plain).zip(identifiers.get(&digest.hash)));
        }
    }
    pairs
}

struct Regrouping<'a> {
    map: &'a IdentityMap,
    past: &'a Past,
    identifiers: Identifiers,
    layer: &'a mut LayerBuilder,
    outcome: Outcome,
}

impl Regrouping<'_> {
    fn change(&mut self, change: ForestChange) -> Result<(), Error> {
        let applied = self
            .outcome
            .forest
            .apply(change, self.map.next_provisional());
        applied.map_err(crate::map::Error::from)?;
        self.layer.change(change);
        Ok(())
    }

    /// Undoes the merges between origins of different people, and merges each person's origins into
    /// one tree again.
    fn move_origins(&mut self, sides: &Sides) -> Result<(), Error> {
        let before = self.map.forest();
        let past = self.past;
        let mut roots = Vec::from_iter(past.people.iter().copied());
        let origins = past.people.iter().flat_map(|one| before.subtree(*one));
        for edge in origins.filter_map(|origin| before.open_edge(origin)) {
            if sides.person(edge.loser) != sides.person(edge.survivor) {
                self.change(ForestChange::Cut { loser: edge.loser })?;
                roots.push(edge.loser);
            }
        }
        for person in &past.people {
            let mut own = roots.clone();
            own.retain(|root| sides.person(*root) == Some(*person));
            own.sort_by_key(|root| (root != person, self.map.creation_order().number_of(*root)));
            let Some((survivor, losers)) = own.split_first() else {
                continue;
            };
            if !past.people.contains(survivor) {
                self.outcome.revived.push(*survivor);
            }
            for loser in losers {
                self.merge(*loser, *survivor)?;
            }
        }
        Ok(())
    }

    fn merge(&mut self, loser: OneId, survivor: OneId) -> Result<(), Error> {
        let known_as = |origin| {
            let own = self.identifiers.values().find(|one| one.origin == origin);
            own.map(|one| one.hash)
        };
        let by = known_as(loser);
        // Use 1 for a missing identifier, because all zeros would mean a manual merge.
        let evidence = Evidence {
            loser: by.map_or(1, IdentifierHash::high),
            survivor: known_as(survivor).map_or(1, IdentifierHash::high),
        };
        self.change(ForestChange::Decided {
            loser,
            survivor,
            evidence,
        })?;
        self.change(ForestChange::Landed { loser })?;
        self.outcome.joined.push(Joined {
            loser,
            survivor,
            by,
        });
        if self.past.people.contains(&loser) {
            self.outcome.gone.insert(loser);
        }
        self.note_move(self.map.forest().root(loser), survivor);
        Ok(())
    }

    /// The new origin of each digest whose plain value the other person has. A person who has no
    /// other identifiers keeps such digests, because they are all that the operator separated.
    fn stray_digests(&self) -> BTreeMap<IdentifierHash, OneId> {
        let owner = |one: &Attached| self.outcome.meaning(one.origin);
        let mut strays = forms(self.past, &self.identifiers);
        strays.retain(|(plain, digest)| owner(plain) != owner(digest));
        let hashes = BTreeSet::from_iter(strays.iter().map(|(_, digest)| digest.hash));
        let others = self
            .identifiers
            .values()
            .filter(|one| !hashes.contains(&one.hash));
        let identified = BTreeSet::from_iter(others.map(owner));
        strays.retain(|(_, digest)| identified.contains(&owner(digest)));
        BTreeMap::from_iter(
            strays
                .iter()
                .map(|(plain, digest)| (digest.hash, plain.origin)),
        )
    }

    fn note_move(&mut self, from: OneId, to: OneId) {
        if from != to {
            self.outcome.changed.clone_from(&self.past.people);
            self.outcome.rewritten.insert(from);
        }
    }

    /// Builds the outcome. Identifiers and rows follow their origins, except that a digest from
    /// `stray_digests` moves, together with the rows whose strongest identifier it is.
    fn finish(mut self) -> Outcome {
        let strays = self.stray_digests();
        for (hash, known) in std::mem::take(&mut self.identifiers) {
            let origin = strays.get(&hash).copied().unwrap_or(known.origin);
            if origin != known.origin {
                self.layer.attach(NewIdentifier {
                    hash,
                    type_number: known.type_number,
                    origin,
                });
            }
            let person = self.outcome.meaning(origin);
            self.note_move(self.map.forest().root(known.origin), person);
            self.outcome.identifiers.insert(hash, (person, origin));
        }
        let past = self.past;
        for row in &past.rows {
            let strongest = row.kept.iter().min_by_key(|one| one.rank());
            let moved = strongest.and_then(|one| strays.get(&one.hash));
            let origin = moved.copied().unwrap_or(row.origin);
            let after = RowAfter {
                person: self.outcome.meaning(origin),
                origin,
                kept: row.kept.clone(),
                left_out: row.left_out.clone(),
            };
            self.note_move(row.person, after.person);
            self.outcome.rows.insert(row.seq, (row.person, after));
        }
        self.outcome
    }
}
