//! `Batch`: the state of a batch while its records are resolved one by one.
//!
//! This file has the fast path, for records whose known identifiers agree and that attach no
//! limited type. It needs no reverse lookup, and no rule if the map knows all their identifiers.
//! All other records go to [`super::record_rules`].

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{LogIndex, OneId, catalog::RuleCounts};

use super::created::Created;
use super::limit_cache::IdentifierLimitCache;
use super::{
    CreationOrder, DropReason, Dropped, Error, Merge, Placement, RecordIdentifier, Records,
    Rejection, Resolution, Resolved, Rules,
};
use crate::forest::{Forest, ForestChange, SharedValue};
use crate::key::IdentifierHash;
use crate::layer::{LayerBuilder, NewIdentifier};
use crate::map::{IdentityMap, Origin};

/// The state of a batch of records while it is resolved against an identity map.
pub(super) struct Batch<'a> {
    pub(super) rules: &'a Rules,
    pub(super) has_limits: bool,
    pub(super) has_sharing_limits: bool,
    /// Identifiers that exceeded their sharing limit, each with the number of the record.
    pub(super) shared: Vec<(u32, SharedValue)>,
    /// The batch's date, in UTC days since 1970.
    pub(super) day: i32,
    /// The provisional index of the batch in `forest`.
    pub(super) index: LogIndex,
    /// The merge forest, including the merges of this batch so far.
    pub(super) forest: Forest,
    /// The creation order of people, including those whom this batch creates.
    order: CreationOrder,
    /// Creation number of the first person that the batch creates.
    first_new: u64,
    placement: Placement,
    pub(super) created: &'a mut Created,
    pub(super) held: IdentifierLimitCache<'a>,
    /// The people who are part of a separation.
    pub(super) separated: BTreeSet<OneId>,
    pub(super) layer: LayerBuilder,
    pub(super) merges: Vec<Merge>,
    dropped: Vec<Dropped>,
    attached: Vec<(u32, IdentifierHash)>,
    pub(super) other_origins: BTreeMap<IdentifierHash, OneId>,
    pub(super) counts: RuleCounts,
    /// For each identifier of the current record, the OneID to which it is attached, if any.
    pub(super) origins: Vec<Option<OneId>>,
    pub(super) place: Place,
}

/// The position of the current record.
#[derive(Clone, Copy, Default)]
pub(super) struct Place {
    /// Its number within the batch.
    pub(super) record: u32,
    /// Position of its first identifier in [`Records::identifiers`].
    pub(super) start: u32,
}

/// The result of the fast path for a record.
enum Quick {
    /// All known identifiers belong to one person; the origin is that of the strongest.
    Known { origin: OneId, person: OneId },
    /// No identifier is known, so the record creates a person.
    Nobody,
    /// The record needs the full rules.
    Rules,
}

impl<'a> Batch<'a> {
    pub(super) fn begin(
        map: &'a IdentityMap,
        rules: &'a Rules,
        day: i32,
        placement: Placement,
        created: &'a mut Created,
    ) -> Result<Self, Error> {
        let attached = Vec::with_capacity(created.capacity());
        let forest = map.forest().clone();
        let apart = forest.separations().flat_map(|(a, b)| [a, b]);
        let separated = apart.map(|person| forest.root(person)).collect();
        Ok(Self {
            rules,
            has_limits: rules.has_limits(),
            has_sharing_limits: rules.has_sharing_limits(),
            shared: Vec::new(),
            day,
            index: map.next_provisional(),
            order: map.creation_order().open_ended(placement.shard_count)?,
            first_new: placement.creation_count,
            layer: LayerBuilder::new(placement.shard_count, placement.creation_count),
            placement,
            created,
            held: IdentifierLimitCache::new(map, rules),
            separated,
            forest,
            merges: Vec::new(),
            dropped: Vec::new(),
            attached,
            other_origins: BTreeMap::new(),
            counts: RuleCounts::default(),
            origins: Vec::new(),
            place: Place::default(),
        })
    }

    /// Fetches, in one batched lookup, the identifiers of the people whose limits will probably be
    /// checked: those whom a record merges or gives a limited value. Does not affect the result.
    pub(super) fn foresee(
        &mut self,
        records: &Records,
        known: &[Option<Origin>],
    ) -> Result<(), Error> {
        if !self.has_limits && !self.has_sharing_limits {
            return Ok(());
        }
        let mut people = Vec::new();
        let mut last: &[Option<Origin>] = &[];
        for range in records.ranges() {
            let (record, known) = (&records.identifiers()[range.clone()], &known[range]);
            if self.known_origin(known).is_some() || std::mem::replace(&mut last, known) == known {
                continue;
            }
            let start = people.len();
            let origins = known.iter().flatten();
            people.extend(origins.map(|origin| self.forest.root(origin.oneid)));
            let joins = people[start..].windows(2).any(|two| two[0] != two[1]);
            let identifiers = || record.iter().zip(known);
            let links = identifiers().filter(|(_, known)| known.is_some());
            let link = links.map(|(identifier, _)| identifier.priority).min();
            let grows = identifiers().any(|(identifier, known)| {
                let is_stronger = link.is_some_and(|link| identifier.priority < link);
                let is_linked = self.has_sharing_limits && is_stronger;
                known.is_none() && (is_linked || self.rules.is_limited(identifier.type_number))
            });
            if !joins && !grows {
                people.truncate(start);
            }
        }
        people.sort_unstable();
        people.dedup();
        let trees = people.iter().map(|person| self.forest.subtree(*person));
        let mut origins: Vec<OneId> = trees.flatten().collect();
        origins.sort_unstable();
        self.held.ask(&origins)
    }

    /// Resolves the next record; `known` has the map's origin for each of its identifiers. Later
    /// records may merge its person, so [`Batch::finish`] sets the final OneID.
    pub(super) fn resolve(
        &mut self,
        record: &[RecordIdentifier],
        known: &[Option<Origin>],
    ) -> Result<Resolution, Error> {
        let resolution = match self.known_origin(known) {
            Some(origin) => Resolution::Existing {
                oneid: origin,
                origin,
            },
            None => self.decide(record, known)?,
        };
        self.place.record += 1;
        self.place.start += record.len() as u32;
        Ok(resolution)
    }

    /// The origin of a record whose identifiers are all in the map with the same origin, so that no
    /// rule applies. Most records are like that.
    fn known_origin(&self, known: &[Option<Origin>]) -> Option<OneId> {
        let (first, others) = known.split_first()?;
        let origin = (*first)?.oneid;
        let is_same = |other: &Option<Origin>| other.is_some_and(|other| other.oneid == origin);
        (others.iter().all(is_same) && !self.forest.has_quarantined()).then_some(origin)
    }

    fn decide(
        &mut self,
        record: &[RecordIdentifier],
        known: &[Option<Origin>],
    ) -> Result<Resolution, Error> {
        self.find_origins(record, known);
        let resolution = match self.quick(record) {
            _ if record.is_empty() => Resolution::Rejected(Rejection::NoIdentifier),
            Quick::Known { origin, person } => {
                self.attach_all(record, origin);
                Resolution::Existing {
                    oneid: person,
                    origin,
                }
            }
            Quick::Nobody => {
                let origin = self.create()?;
                self.attach_all(record, origin);
                Resolution::Created {
                    oneid: origin,
                    origin,
                }
            }
            Quick::Rules => self.settle(record)?,
        };
        Ok(resolution)
    }

    /// Returns the result of the batch, and the placement after its new people.
    pub(super) fn finish(
        mut self,
        records: &Records,
        mut resolutions: Vec<Resolution>,
    ) -> Result<(Resolved, Placement), Error> {
        for (record, value) in std::mem::take(&mut self.shared) {
            let producer = records.producer_of(record as usize);
            let value = SharedValue { producer, ..value };
            self.layer.change(ForestChange::Shared(value));
        }
        self.find_people(&mut resolutions);
        self.layer.reserve(self.created.identifiers().len());
        for identifier in self.created.identifiers() {
            self.layer.attach(*identifier);
        }
        let resolved = Resolved {
            resolutions,
            layer: self.layer.finish()?,
            attached: self.attached,
            other_origins: self.other_origins,
            merges: self.merges,
            dropped: self.dropped,
            counts: self.counts,
        };
        Ok((resolved, self.placement))
    }

    /// Sets each record's OneID to the final root of its origin.
    fn find_people(&self, resolutions: &mut [Resolution]) {
        // Consecutive rows often have the same origin.
        let mut last: Option<(OneId, OneId)> = None;
        for resolution in resolutions {
            if let Resolution::Existing { oneid, origin } | Resolution::Created { oneid, origin } =
                resolution
            {
                *oneid = match last {
                    Some((known, person)) if known == *origin => person,
                    _ => self.forest.root(*origin),
                };
                last = Some((*origin, *oneid));
            }
        }
    }

    /// Fills `origins` for the record's identifiers, from the map or from earlier records.
    fn find_origins(&mut self, record: &[RecordIdentifier], known: &[Option<Origin>]) {
        self.origins.clear();
        for (identifier, known) in record.iter().zip(known) {
            let origin = match known {
                Some(origin) => Some(origin.oneid),
                None => self.created.origin(identifier.hash),
            };
            self.origins.push(origin);
        }
    }

    fn quick(&self, record: &[RecordIdentifier]) -> Quick {
        let has_quarantine = self.forest.has_quarantined();
        let mut strongest: Option<(&RecordIdentifier, OneId, OneId)> = None;
        let mut new_priority = u16::MAX;
        for (identifier, origin) in record.iter().zip(&self.origins) {
            if has_quarantine && self.forest.is_quarantined(identifier.hash) {
                return Quick::Rules;
            }
            let Some(origin) = *origin else {
                if self.has_limits && self.rules.is_limited(identifier.type_number) {
                    return Quick::Rules;
                }
                new_priority = new_priority.min(identifier.priority);
                continue;
            };
            // The identifiers of a record usually share an origin, so reuse its root.
            let person = match strongest {
                Some((_, known, person)) if known == origin => person,
                _ => self.forest.root(origin),
            };
            strongest = match strongest {
                Some((_, _, other)) if other != person => return Quick::Rules,
                Some(best) if best.0.rank() <= identifier.rank() => Some(best),
                _ => Some((identifier, origin, person)),
            };
        }
        match strongest {
            // A new value is stronger than the identifier that links it to the person.
            Some((link, ..)) if self.has_sharing_limits && new_priority < link.priority => {
                Quick::Rules
            }
            Some(_) if self.rules.has_hashed_forms() && self.has_forms(record) => Quick::Rules,
            Some((_, origin, person)) => Quick::Known { origin, person },
            None => Quick::Nobody,
        }
    }

    /// Whether the record has a type that is, or has, a hashed form. Only the full rules handle it.
    fn has_forms(&self, record: &[RecordIdentifier]) -> bool {
        let mut types = record.iter().map(|one| one.type_number);
        types.any(|number| self.rules.has_other_forms(number))
    }

    /// Creates the next person.
    pub(super) fn create(&mut self) -> Result<OneId, Error> {
        let person = self.placement.create()?;
        self.layer.create(person);
        Ok(person)
    }

    fn attach_all(&mut self, record: &[RecordIdentifier], origin: OneId) {
        for (at, identifier) in record.iter().enumerate() {
            if self.origins[at].is_none() {
                self.attach(identifier, origin);
            }
        }
    }

    pub(super) fn attach(&mut self, identifier: &RecordIdentifier, origin: OneId) {
        let is_limited = self.has_limits && self.rules.is_limited(identifier.type_number);
        let new = NewIdentifier {
            hash: identifier.hash,
            type_number: identifier.type_number,
            origin,
        };
        if self.created.insert(new, is_limited) {
            self.attached.push((self.place.record, identifier.hash));
        }
    }

    /// Records that an identifier is dropped from the current record.
    pub(super) fn note_dropped(&mut self, at: u32, why: DropReason) {
        match why {
            DropReason::Limit { .. } => self.counts.limit += 1,
            DropReason::Unique { .. } => self.counts.unique += 1,
            DropReason::Guard => self.counts.guard += 1,
            DropReason::Quarantined | DropReason::Shared => self.counts.quarantined += 1,
            // Counted elsewhere, once per record, however many identifiers name the other person.
            DropReason::Barred => {}
        }
        self.dropped.push(Dropped {
            record: self.place.record,
            identifier: self.place.start + at,
            why,
        });
    }

    /// Creation number of a person, the batch's own included.
    pub(super) fn created_at(&self, person: OneId) -> u64 {
        self.order.number_of(person).unwrap_or(u64::MAX)
    }

    /// Whether the batch creates a person.
    pub(super) fn is_new(&self, person: OneId) -> bool {
        self.created_at(person) >= self.first_new
    }
}
