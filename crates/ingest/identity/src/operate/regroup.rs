//! Regroups a person's remaining rows into people after a load is undone.
//!
//! The remaining rows form groups that are connected by shared identifiers. Each group becomes a
//! person, with the oldest OneID among its origins, or a new one if other groups have taken those.
//! This revives a person who was merged away only by deleted rows. Identifiers that no group names
//! are unbound. Manual merges are preserved.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::OneId;
use tagma_core::catalog::SettledPeople;
use tagma_core::groups::{Groups, Mark, marks_of};

use super::Error;
use crate::forest::{Evidence, Forest, ForestChange};
use crate::key::IdentifierHash;
use crate::layer::{LayerBuilder, NewIdentifier};
use crate::map::{self, Attached, IdentityMap};
use crate::resolve::Placement;

/// The maximum number of OneIDs in a person for which a linear search beats a forest lookup.
const SMALL_TREE: usize = 32;

/// The rows that a person has left after an undo, grouped by their shared identifiers.
#[derive(Debug, Clone, Default)]
pub struct RowsLeft {
    groups: Groups,
    /// The origin OneID of each row, with the [`Mark`] by which its group is found.
    members: BTreeSet<(OneId, Mark)>,
    /// The origins of rows that do not record their identifiers.
    untold: BTreeSet<OneId>,
    /// The origin and `_ids` of the last row that had them. Most rows repeat these.
    last: (Option<OneId>, Vec<u8>),
    /// Plain identifiers, each with one of its digests.
    digests: Vec<(IdentifierHash, IdentifierHash)>,
}

impl RowsLeft {
    /// Makes the rows that name `plain` name `digest` too. Rows from before the hashed form was
    /// declared do not record it.
    pub fn add_digest(&mut self, plain: IdentifierHash, digest: IdentifierHash) {
        self.digests.push((plain, digest));
    }

    /// Adds a row, given its origin and its `_ids` column. A row without `_ids` counts as naming
    /// all identifiers of its origin. A row with an empty `_ids` is grouped with the other rows of
    /// its origin.
    pub fn add(&mut self, origin: OneId, ids: Option<&[u8]>) {
        if let Some(ids) = ids {
            if self.last.0 == Some(origin) && self.last.1 == ids {
                return;
            }
            self.last.0 = Some(origin);
            ids.clone_into(&mut self.last.1);
        }
        let mark = mark_of_row(origin, ids);
        let others = marks_of(ids.unwrap_or_default()).skip(1);
        self.groups.row(std::iter::once(mark).chain(others));
        self.members.insert((origin, mark));
        if ids.is_none() {
            self.untold.insert(origin);
        }
    }
}

/// The key by which a row's group is found: its first identifier, or else its origin.
fn mark_of_row(origin: OneId, ids: Option<&[u8]>) -> Mark {
    let named = ids.and_then(|ids| marks_of(ids).next());
    named.unwrap_or(Mark::Origin(origin))
}

/// The result of regrouping a person's rows. The layer that was built with it applies the change.
#[derive(Debug)]
pub struct Regrouped {
    /// The person who had the rows.
    pub person: OneId,
    /// People who were merged away and are alive again.
    pub revived: Vec<OneId>,
    /// Newly created people.
    pub created: Vec<OneId>,
    /// (loser, survivor) of the new merges that put each origin under the owner of its group.
    pub joined: Vec<(OneId, OneId)>,
    /// The identifiers that are unbound.
    pub unbound: Vec<NewIdentifier>,
    groups: Groups,
    /// The person who gets each group of connected rows, by group number.
    owners: BTreeMap<usize, OneId>,
    /// Whether the person's OneID gets no group of rows, and so ceases to exist.
    is_gone: bool,
    /// The forest before the change. It shares its memory with the map, whereas a changed copy
    /// would take kilobytes for each regrouped person.
    before: Forest,
    /// The new roots of those merged OneIDs that no longer resolve to the person.
    roots: BTreeMap<OneId, OneId>,
}

impl Regrouped {
    /// Whether nothing changes.
    pub fn is_as_before(&self) -> bool {
        self.owners.values().eq([&self.person]) && self.unbound.is_empty()
    }

    /// Whether the person no longer exists.
    pub fn is_gone(&self) -> bool {
        self.is_gone
    }

    /// The counts for the undo's report.
    pub fn counts(&self) -> SettledPeople {
        SettledPeople {
            gone: u64::from(self.owners.is_empty()),
            parted: self.owners.len().saturating_sub(1) as u64,
            identifiers: self.unbound.len() as u64,
            kept: 0,
        }
    }

    /// The new person and origin of a row.
    pub fn row(&self, origin: OneId, ids: Option<&[u8]>) -> Option<(OneId, OneId)> {
        self.marked(origin, mark_of_row(origin, ids))
    }

    /// The new person and origin of an item with `mark`, such as a row about an identifier; `None`
    /// if no remaining row has that mark.
    pub fn marked(&self, origin: OneId, mark: Mark) -> Option<(OneId, OneId)> {
        let owner = *self.owners.get(&self.groups.of(mark)?)?;
        let is_its = self.root(origin) == owner;
        Some((owner, if is_its { origin } else { owner }))
    }

    /// The OneID to which one of the person's origins resolves after the change; `None` if that
    /// OneID has no rows left.
    pub fn meaning(&self, origin: OneId) -> Option<OneId> {
        let person = self.root(origin);
        let mut owners = self.owners.values();
        owners.any(|owner| *owner == person).then_some(person)
    }

    /// Gives each of the person's identifiers to the owner of its group, or else unbinds it.
    fn attach(&mut self, identifiers: &[Attached], layer: &mut LayerBuilder) {
        for known in identifiers {
            let identifier = NewIdentifier {
                hash: known.hash,
                type_number: known.type_number,
                origin: known.origin,
            };
            // An origin that is not in `roots` still resolves to the person.
            let root = self.roots.get(&known.origin).unwrap_or(&self.person);
            let group = self.groups.of(known.hash.mark());
            match group.and_then(|group| self.owners.get(&group)) {
                None => {
                    layer.unbind(identifier);
                    self.unbound.push(identifier);
                }
                Some(owner) if owner != root => layer.attach(NewIdentifier {
                    origin: *owner,
                    ..identifier
                }),
                Some(_) => {}
            }
        }
    }

    /// The root of a OneID after the change.
    fn root(&self, origin: OneId) -> OneId {
        match self.roots.get(&origin) {
            Some(changed) => *changed,
            None if origin == self.person => origin,
            None => self.before.root(origin),
        }
    }
}

/// Assigns the remaining rows of `person` to people. Adds the identity changes to `layer`, and
/// advances `placement` for each new person.
///
/// The person must not be merged into another, and no merge into them may be pending.
///
/// # Errors
/// If the map cannot be read; Exhausted if a shard is full.
pub fn regroup(
    map: &IdentityMap,
    person: OneId,
    left: RowsLeft,
    (placement, layer): (&mut Placement, &mut LayerBuilder),
) -> Result<Regrouped, Error> {
    let person = Person::new(map, person, left)?;
    let groups = person.candidates();
    assign_groups(person, &groups, (placement, layer))
}

/// Like [`regroup`], but only if all rows in `left` keep their person and origin. Otherwise it
/// returns `None`, and changes neither `placement` nor `layer`.
///
/// # Errors
/// If the map cannot be read.
pub fn regroup_in_place(
    map: &IdentityMap,
    person: OneId,
    left: RowsLeft,
    (placement, layer): (&mut Placement, &mut LayerBuilder),
) -> Result<Option<Regrouped>, Error> {
    let person = Person::new(map, person, left)?;
    let groups = person.candidates();
    if !person.keeps_rows(&groups) {
        return Ok(None);
    }
    assign_groups(person, &groups, (placement, layer)).map(Some)
}

/// Assigns each group of connected rows to a person, and adds the identity changes to `layer`.
fn assign_groups(
    person: Person<'_>,
    groups: &[Candidate],
    (placement, layer): (&mut Placement, &mut LayerBuilder),
) -> Result<Regrouped, Error> {
    let map = person.map;
    let mut created = Vec::new();
    let mut owners = BTreeMap::new();
    for group in groups {
        let taken = |one: &OneId| owners.values().any(|owner| owner == one);
        let free = group.origins.iter().map(|(_, origin)| *origin);
        let owner = match { free }.find(|origin| !taken(origin)) {
            Some(oldest) => oldest,
            None => {
                let new = placement.create().map_err(full)?;
                layer.create(new);
                created.push(new);
                new
            }
        };
        owners.insert(group.number, owner);
    }
    let is_gone = !owners.values().any(|owner| *owner == person.tree[0]);
    let mut regrouped = Regrouped {
        person: person.tree[0],
        revived: Vec::new(),
        created,
        joined: Vec::new(),
        unbound: Vec::new(),
        groups: Groups::new(),
        owners,
        is_gone,
        before: map.forest().clone(),
        roots: BTreeMap::new(),
    };
    // The forest stays as it is for a person without merges who keeps their OneID or has no rows.
    if person.tree.len() > 1 || (is_gone && !regrouped.owners.is_empty()) {
        let mut change = Change {
            forest: map.forest().clone(),
            map,
            layer: &mut *layer,
        };
        let owners = &regrouped.owners;
        let meanings = person.meanings(owners);
        regrouped.revived = change.part(&person.tree, owners)?;
        regrouped.joined = change.join(&person.tree, owners, &meanings)?;
        change.forget(&person.tree, &meanings)?;
        let parts = person.tree.iter();
        let roots = parts.map(|one| (*one, change.forest.root(*one)));
        regrouped.roots = roots.filter(|(_, root)| *root != person.tree[0]).collect();
    }
    regrouped.groups = person.groups;
    regrouped.attach(&person.identifiers, layer);
    Ok(regrouped)
}

fn full(error: crate::resolve::Error) -> Error {
    Error::Map(map::Error::Order(Box::new(error)))
}

/// A person's state before regrouping.
struct Person<'a> {
    map: &'a IdentityMap,
    /// The person's OneID, then all that were merged into it.
    tree: Vec<OneId>,
    /// The person's identifiers, oldest first.
    identifiers: Vec<Attached>,
    groups: Groups,
    members: BTreeSet<(OneId, Mark)>,
    untold: BTreeSet<OneId>,
}

/// A group of connected rows that has to become a person.
struct Candidate {
    number: usize,
    /// (creation number, OneID) of the group's origins.
    origins: BTreeSet<(u64, OneId)>,
    /// Position of its oldest identifier in `Person::identifiers`.
    oldest: usize,
}

impl<'a> Person<'a> {
    fn new(map: &'a IdentityMap, person: OneId, left: RowsLeft) -> Result<Self, Error> {
        let mut person = Self {
            map,
            tree: map.forest().subtree(person),
            identifiers: map.identifiers_of(person)?,
            groups: left.groups,
            members: left.members,
            untold: left.untold,
        };
        person.join_rows_without_ids();
        person.join_digests(&left.digests);
        person.join_nameless();
        person.join_manual_merges();
        Ok(person)
    }

    /// Whether a OneID is the person or one of their aliases. Small trees are searched linearly.
    fn has_part(&self, origin: OneId) -> bool {
        if self.tree.len() <= SMALL_TREE {
            return self.tree.contains(&origin);
        }
        self.map.forest().root(origin) == self.tree[0]
    }

    /// Whether no row moves: there are none, or they form one group that keeps the OneID. The only
    /// change of the forest is then to cut off origins without rows.
    fn keeps_rows(&self, groups: &[Candidate]) -> bool {
        let person = self.tree[0];
        let is_part = |(origin, _): &(OneId, Mark)| self.has_part(*origin);
        match groups {
            [] => true,
            [only] => {
                let oldest = only.origins.first().map(|(_, origin)| *origin);
                oldest == Some(person) && self.members.iter().all(is_part)
            }
            _ => false,
        }
    }

    /// Groups the rows that do not record their identifiers with all identifiers of their origin.
    fn join_rows_without_ids(&mut self) {
        for identifier in &self.identifiers {
            if self.untold.contains(&identifier.origin) {
                let untold = Mark::Origin(identifier.origin);
                self.groups.join(untold, identifier.hash.mark());
            }
        }
    }

    /// A digest stays with the rows that name its plain value, if the person has both.
    fn join_digests(&mut self, digests: &[(IdentifierHash, IdentifierHash)]) {
        for (plain, digest) in digests {
            let has = |hash: &IdentifierHash| self.identifiers.iter().any(|one| one.hash == *hash);
            if has(plain) && has(digest) && self.groups.of(plain.mark()).is_some() {
                self.groups.join(plain.mark(), digest.mark());
            }
        }
    }

    /// Groups rows that have no identifiers left with the oldest identifier that other rows name:
    /// one of their origin if possible, or else any of the person.
    fn join_nameless(&mut self) {
        let members = self.members.iter().copied();
        let nameless = members.filter(|(origin, mark)| {
            *mark == Mark::Origin(*origin) && !self.untold.contains(origin)
        });
        for (origin, mark) in nameless.collect::<Vec<_>>() {
            let own = self.named(|one| one.origin == origin);
            if let Some(named) = own.or_else(|| self.named(|_| true)) {
                self.groups.join(named, mark);
            }
        }
    }

    /// The oldest identifier that satisfies `is_meant` and is named by a remaining row.
    fn named(&self, is_meant: impl Fn(&Attached) -> bool) -> Option<Mark> {
        let meant = self.identifiers.iter().filter(|one| is_meant(one));
        let mut marks = meant.map(|one| one.hash.mark());
        marks.find(|mark| self.groups.of(*mark).is_some())
    }

    /// Unites the groups of OneIDs that an operator has merged.
    fn join_manual_merges(&mut self) {
        for origin in &self.tree[1..] {
            let edge = self.map.forest().open_edge(*origin);
            let Some(edge) = edge.filter(|edge| edge.evidence == Evidence::default()) else {
                continue;
            };
            self.groups
                .join(Mark::Origin(edge.loser), Mark::Origin(edge.survivor));
            for part in [edge.loser, edge.survivor] {
                if let Some(mark) = self.first_mark(part) {
                    self.groups.join(Mark::Origin(part), mark);
                }
            }
        }
    }

    /// The mark of an origin's oldest identifier that rows name, or else of one of its rows.
    fn first_mark(&self, origin: OneId) -> Option<Mark> {
        let own = self.identifiers.iter().filter(|one| one.origin == origin);
        let mut named = own
            .map(|one| one.hash.mark())
            .filter(|mark| self.groups.of(*mark).is_some());
        let of_row = || {
            let mut members = self.members.iter();
            members
                .find(|(own, _)| *own == origin)
                .map(|(_, mark)| *mark)
        };
        named.next().or_else(of_row)
    }

    /// The groups of connected rows, ordered by the creation of their oldest origin.
    fn candidates(&self) -> Vec<Candidate> {
        let mut found: BTreeMap<usize, Candidate> = BTreeMap::new();
        let identifiers = self.identifiers.iter().enumerate();
        let identifiers = identifiers.map(|(place, one)| (one.origin, one.hash.mark(), place));
        let members = self.members.iter();
        let members = members.map(|(origin, mark)| (*origin, *mark, usize::MAX));
        for (origin, mark, place) in identifiers.chain(members) {
            let Some(number) = self.groups.of(mark) else {
                continue;
            };
            let group = found.entry(number).or_insert_with(|| Candidate {
                number,
                origins: BTreeSet::new(),
                oldest: usize::MAX,
            });
            group.oldest = group.oldest.min(place);
            let age = self.map.creation_order().number_of(origin);
            if let Some(age) = age.filter(|_| self.has_part(origin)) {
                group.origins.insert((age, origin));
            }
        }
        let mut groups: Vec<Candidate> = found.into_values().collect();
        groups.sort_by_key(|group| (group.origins.first().copied(), group.oldest, group.number));
        groups
    }

    /// The person to whom each origin should resolve: the one who gets its oldest identifier that a
    /// row still names, or else one of its rows.
    fn meanings(&self, owners: &BTreeMap<usize, OneId>) -> BTreeMap<OneId, OneId> {
        let identifiers = self.identifiers.iter();
        let identifiers = identifiers.map(|one| (one.origin, one.hash.mark()));
        let mut meanings = BTreeMap::new();
        for (origin, mark) in identifiers.chain(self.members.iter().copied()) {
            let owner = self.groups.of(mark).and_then(|group| owners.get(&group));
            if let Some(owner) = owner {
                meanings.entry(origin).or_insert(*owner);
            }
        }
        meanings
    }
}

/// Applies forest changes to a working copy, and records them in the layer.
struct Change<'a> {
    forest: Forest,
    map: &'a IdentityMap,
    layer: &'a mut LayerBuilder,
}

impl Change<'_> {
    fn forest(&mut self, change: ForestChange) -> Result<(), Error> {
        let index = self.map.next_provisional();
        self.forest
            .apply(change, index)
            .map_err(|error| Error::Map(error.into()))?;
        self.layer.change(change);
        Ok(())
    }

    /// Undoes the merge of each alias that gets a group of rows, and returns these revived people.
    fn part(
        &mut self,
        tree: &[OneId],
        owners: &BTreeMap<usize, OneId>,
    ) -> Result<Vec<OneId>, Error> {
        let is_owner = |one: &&OneId| owners.values().any(|owner| owner == *one);
        let revived: Vec<OneId> = tree[1..].iter().filter(is_owner).copied().collect();
        for loser in &revived {
            self.forest(ForestChange::Cut { loser: *loser })?;
        }
        Ok(revived)
    }

    /// Merges each origin that gets no group of rows into its person in `meanings`. Returns the
    /// merges.
    fn join(
        &mut self,
        tree: &[OneId],
        owners: &BTreeMap<usize, OneId>,
        meanings: &BTreeMap<OneId, OneId>,
    ) -> Result<Vec<(OneId, OneId)>, Error> {
        let mut joined = Vec::new();
        // Top down, because a OneID's subtree moves with it.
        for loser in tree.iter().copied() {
            let Some(survivor) = meanings.get(&loser).copied() else {
                continue;
            };
            let is_owner = owners.values().any(|owner| *owner == loser);
            if is_owner || self.forest.root(loser) == survivor {
                continue;
            }
            let edge = self.forest.open_edge(loser);
            if edge.is_some() {
                self.forest(ForestChange::Cut { loser })?;
            }
            self.forest(ForestChange::Decided {
                loser,
                survivor,
                evidence: edge.map(|edge| edge.evidence).unwrap_or_default(),
            })?;
            self.forest(ForestChange::Landed { loser })?;
            joined.push((loser, survivor));
        }
        Ok(joined)
    }

    /// Cuts the automatic merges of origins that have no rows or identifiers left. Otherwise they
    /// could be unmerged, and would count in rules on the number of OneIDs merged into a person.
    fn forget(&mut self, tree: &[OneId], meanings: &BTreeMap<OneId, OneId>) -> Result<(), Error> {
        let nothing_left = |one: &&OneId| !meanings.contains_key(*one);
        // Bottom up: an origin stays as long as others are merged into it.
        for loser in tree[1..].iter().rev().filter(nothing_left).copied() {
            let edge = self.forest.open_edge(loser);
            let is_said = edge.is_none_or(|edge| edge.evidence == Evidence::default());
            if !is_said && self.forest.subtree(loser).len() == 1 {
                self.forest(ForestChange::Cut { loser })?;
            }
        }
        Ok(())
    }
}
