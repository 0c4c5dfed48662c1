//! `Resolved`: replays past rows through the ordinary resolver, on an empty scratch map.
//!
//! A *group* is a person of the replay. Group numbers are unrelated to real OneIDs.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use tagma_core::{LogIndex, OneId};

use super::{Error, Past, PastRow};
use crate::forest::Sharing;
use crate::key::IdentifierHash;
use crate::map::IdentityMap;
use crate::resolve::{
    DropReason, Placement, RecordIdentifier, Records, Resolution, Resolver, Rules,
};

/// The result of a replay: the group (future person) of each row and identifier.
pub(super) struct Resolved {
    /// The group of each row, in the order of [`Past::rows`]; `None` if the row is now rejected.
    pub(super) rows: Vec<Option<usize>>,
    /// For each row, the identifiers that resolution used.
    pub(super) kept: Vec<Vec<RecordIdentifier>>,
    /// For each row, the identifiers that a limit, uniqueness or a sharing limit dropped.
    pub(super) left_out: Vec<Vec<RecordIdentifier>>,
    /// The group of each attached identifier.
    pub(super) identifiers: BTreeMap<IdentifierHash, usize>,
    /// The identifiers that the replay has quarantined for linking too many people or values.
    pub(super) quarantined: Vec<IdentifierHash>,
    /// Link counts, and identifiers that exceed their sharing limit.
    pub(super) sharing: Sharing,
    /// A union-find of the groups that are one person: the parent of each, or itself for a root.
    persons: Vec<usize>,
}

impl Resolved {
    /// Replays the rows in order of arrival, each on its original day.
    pub(super) fn of(map: &IdentityMap, rules: &Rules, past: &Past) -> Result<Self, Error> {
        let foreign = past.with_forms(&foreign(map, past)?);
        let unbound = unbound_as_said(map, past)?;
        let counts = |row: &PastRow, one: &RecordIdentifier| {
            let is_known = row.kept.iter().any(|kept| kept.hash == one.hash);
            let unbound = unbound.get(&one.hash);
            let may_return = !past.alone.contains(&row.person)
                && !foreign.contains(&one.hash)
                && unbound.is_none_or(|unbound| row.seq.index() > *unbound);
            !past.blocked.contains(&one.hash) && (is_known || may_return)
        };
        let mut run = Run::new(map, rules, past.rows.len());
        let day = |row: &PastRow| map.day_at(row.seq.index());
        for rows in past.rows.chunk_by(|a, b| day(a) == day(b)) {
            run.records.clear();
            for row in rows {
                let named = row.named().filter(|one| counts(row, one));
                if rules.has_hashed_forms() {
                    let named = Vec::from_iter(named.copied());
                    run.records.push(past.in_record_order(&named, rules));
                } else {
                    run.records.push(named.copied());
                }
            }
            run.resolve(day(&rows[0]))?;
        }
        run.finish()
    }

    /// Makes the two groups one person.
    pub(super) fn join(&mut self, a: usize, b: usize) {
        let (a, b) = (self.person(a), self.person(b));
        self.persons[a.max(b)] = a.min(b);
    }

    /// The representative of a group: the lowest group of the same person.
    pub(super) fn person(&self, mut group: usize) -> usize {
        while self.persons[group] != group {
            group = self.persons[group];
        }
        group
    }
}

/// The dropped identifiers that belong to people outside `past`, or are quarantined. They stay
/// dropped.
fn foreign(map: &IdentityMap, past: &Past) -> Result<BTreeSet<IdentifierHash>, Error> {
    let mut foreign = BTreeSet::new();
    for lost in past.rows.iter().flat_map(|row| &row.left_out) {
        let owner = map.lookup(lost.hash)?;
        let owner = owner.map(|owner| map.forest().root(owner.oneid));
        let is_others = owner.is_some_and(|owner| !past.people.contains(&owner));
        if is_others || map.forest().is_quarantined(lost.hash) {
            foreign.insert(lost.hash);
        }
    }
    Ok(foreign)
}

/// The dropped identifiers that an operator has unbound, each with the index of the unbinding.
/// Earlier rows do not get them back, regardless of their current owner.
fn unbound_as_said(
    map: &IdentityMap,
    past: &Past,
) -> Result<BTreeMap<IdentifierHash, LogIndex>, Error> {
    let lost = past.rows.iter().flat_map(|row| &row.left_out);
    let lost: BTreeSet<IdentifierHash> = lost.map(|lost| lost.hash).collect();
    let mut unbound = BTreeMap::new();
    for hash in lost {
        if let Some(index) = map.unbound_as_said(hash)? {
            unbound.insert(hash, index);
        }
    }
    Ok(unbound)
}

/// The state of a replay.
struct Run<'a> {
    rules: &'a Rules,
    resolver: Resolver,
    placement: Placement,
    map: IdentityMap,
    /// The records of the current day.
    records: Records,
    /// The origin of each row that has been resolved so far.
    origins: Vec<Option<OneId>>,
    kept: Vec<Vec<RecordIdentifier>>,
    left_out: Vec<Vec<RecordIdentifier>>,
}

impl<'a> Run<'a> {
    fn new(map: &IdentityMap, rules: &'a Rules, rows: usize) -> Self {
        Self {
            rules,
            resolver: Resolver::new(),
            placement: Placement::new(1),
            map: IdentityMap::empty(map.fingerprint()),
            records: Records::new(),
            origins: Vec::with_capacity(rows),
            kept: Vec::with_capacity(rows),
            left_out: Vec::with_capacity(rows),
        }
    }

    /// Resolves the records of a day.
    fn resolve(&mut self, day: i32) -> Result<(), Error> {
        let (rules, records) = (self.rules, &self.records);
        let resolved =
            self.resolver
                .resolve(&self.map, &mut self.placement, rules, day, records)?;
        let mut dropped = resolved.dropped.iter().peekable();
        for (number, resolution) in resolved.resolutions.iter().enumerate() {
            let mut lost: HashMap<IdentifierHash, DropReason> = HashMap::new();
            while let Some(one) = dropped.next_if(|one| one.record as usize == number) {
                let hash = records.identifiers()[one.identifier as usize].hash;
                lost.insert(hash, one.why);
            }
            let (mut kept, mut left_out) = (Vec::new(), Vec::new());
            for one in &records.identifiers()[records.range(number)] {
                match lost.get(&one.hash) {
                    None => kept.push(*one),
                    Some(why) if why.is_of_type() => left_out.push(*one),
                    Some(_) => {}
                }
            }
            self.kept.push(kept);
            self.left_out.push(left_out);
            self.origins.push(match resolution {
                Resolution::Existing { origin, .. } | Resolution::Created { origin, .. } => {
                    Some(*origin)
                }
                Resolution::Rejected(_) => None,
            });
        }
        let next = self.map.index().next();
        self.map.push(next, Arc::new(resolved.layer), day)?;
        Ok(())
    }

    fn finish(self) -> Result<Resolved, Error> {
        let forest = self.map.forest();
        let mut numbers: BTreeMap<OneId, usize> = BTreeMap::new();
        let mut number = |origin: OneId| {
            let next = numbers.len();
            *numbers.entry(forest.root(origin)).or_insert(next)
        };
        let rows: Vec<Option<usize>> = self.origins.iter().map(|o| o.map(&mut number)).collect();
        let mut identifiers = BTreeMap::new();
        for one in self.kept.iter().flatten() {
            if !identifiers.contains_key(&one.hash)
                && let Some(owner) = self.map.lookup(one.hash)?
            {
                identifiers.insert(one.hash, number(owner.oneid));
            }
        }
        Ok(Resolved {
            rows,
            kept: self.kept,
            left_out: self.left_out,
            identifiers,
            quarantined: forest.quarantined().collect(),
            sharing: forest.sharing().clone(),
            persons: (0..numbers.len()).collect(),
        })
    }
}
