//! Sharing limits: how many values of a stronger type one identifier may link.
//!
//! A record *links* a value if it adds the value to a person, by attachment or merge, whom it
//! matches only through weaker identifiers. Each of those identifiers counts the value. Records
//! that add nothing are not counted, so a count is a number of distinct values.

use tagma_core::OneId;

use super::batch::Batch;
use super::candidates::{Candidate, Candidates};
use super::objection::Objection;
use super::{DropReason, Error, RecordIdentifier};
use crate::forest::{ForestChange, SharedValue};

/// An identifier through which a record would add stronger values to a person.
struct Link {
    identifier: RecordIdentifier,
    stronger_type: u16,
    /// The number of values of the stronger type that it had linked before the record.
    before: u32,
    /// The number of such values if the record is accepted.
    after: u32,
    limit: u32,
}

impl Batch<'_> {
    /// Quarantines and drops the identifiers that the record takes beyond their sharing limit, and
    /// returns whether there were any. Otherwise, counts the links of a record that is accepted.
    pub(super) fn enforce_sharing_limits(
        &mut self,
        objection: Option<&Objection>,
        candidates: &mut Candidates,
    ) -> Result<bool, Error> {
        let is_guarded = matches!(objection, Some(Objection::Weakest(DropReason::Guard)));
        if !self.has_sharing_limits || (objection.is_some() && !is_guarded) {
            return Ok(false);
        }
        let links = self.links(candidates)?;
        // The maximum merge size would stop a shared identifier from ever reaching its limit, and
        // leave its people merged. So also quarantine it then, if it has linked several values.
        let exceeds = |link: &&Link| link.after > link.limit || (is_guarded && link.before > 1);
        let mut is_exceeded = false;
        for link in links.iter().filter(exceeds) {
            self.quarantine_shared(link)?;
            is_exceeded = true;
        }
        if is_exceeded {
            self.leave_out_quarantined(candidates);
        } else if !is_guarded {
            for link in links.iter().filter(|link| link.after > 1) {
                self.change(ForestChange::Linked {
                    identifier: link.identifier.hash,
                    stronger_type: link.stronger_type,
                    count: link.after,
                })?;
            }
        }
        Ok(is_exceeded)
    }

    fn quarantine_shared(&mut self, link: &Link) -> Result<(), Error> {
        // One record can exceed the limit for two stronger types.
        if self.forest.is_quarantined(link.identifier.hash) {
            return Ok(());
        }
        let value = SharedValue {
            identifier: link.identifier.hash,
            type_number: link.identifier.type_number,
            stronger_type: link.stronger_type,
            producer: 0,
        };
        // `Batch::finish` adds the change to the layer, with the record's producer.
        self.shared.push((self.place.record, value));
        Ok(self.forest.apply(ForestChange::Shared(value), self.index)?)
    }

    fn links(&mut self, candidates: &Candidates) -> Result<Vec<Link>, Error> {
        let mut links = Vec::new();
        for person in candidates.people.iter().copied() {
            let Some(first) = candidates.strongest_of(person) else {
                continue;
            };
            let strongest = candidates.list[first].identifier;
            // A type without a limit is trusted, whatever weaker identifiers come with it.
            if self.rules.sharing_limit(strongest.type_number).is_none() {
                continue;
            }
            let is_stronger = |one: &Candidate| one.identifier.priority < strongest.priority;
            let stronger = &candidates.list[..candidates.list.partition_point(is_stronger)];
            for values in count_by_type(stronger) {
                for own in candidates.list.iter().filter(|one| one.means(person)) {
                    links.extend(self.link(own.identifier, person, values)?);
                }
            }
        }
        Ok(links)
    }

    /// The link counts if `identifier` of `person` links `values` more values of `stronger_type`;
    /// `None` if the identifier's type has no sharing limit.
    fn link(
        &mut self,
        identifier: RecordIdentifier,
        person: OneId,
        (stronger_type, values): (u16, u32),
    ) -> Result<Option<Link>, Error> {
        let Some(limit) = self.rules.sharing_limit(identifier.type_number) else {
            return Ok(None);
        };
        // The first link is not stored. A stored count is too high after an undo or a split, but
        // the values that the person still has are an upper bound.
        let stored = self.forest.sharing().links(identifier.hash, stronger_type);
        let before = self.count_of(person, stronger_type, stored.max(1))?;
        Ok(Some(Link {
            identifier,
            stronger_type,
            before,
            after: before.saturating_add(values),
            limit,
        }))
    }

    /// How many values of a type a person has, up to `most`.
    fn count_of(&mut self, person: OneId, type_number: u16, most: u32) -> Result<u32, Error> {
        let mut count = 0;
        for origin in self.forest.subtree(person) {
            count += self.created.count_of(origin, type_number);
            if count >= most || self.is_new(origin) {
                continue;
            }
            let held = self.held.of(origin)?;
            let held = held.filter(|(_, number)| *number == type_number);
            for (at, _) in held.collect::<Vec<_>>() {
                count += u32::from(count < most && self.held.attached_on(at)?.is_some());
            }
        }
        Ok(count.min(most))
    }
}

/// Each type among the candidates, with its number of candidates, in order of first occurrence.
fn count_by_type(candidates: &[Candidate]) -> impl Iterator<Item = (u16, u32)> + '_ {
    let types = move || candidates.iter().map(|one| one.identifier.type_number);
    let is_first = move |(at, number): &(usize, u16)| !types().take(*at).any(|one| one == *number);
    let count = move |number| types().filter(|one| *one == number).count() as u32;
    let firsts = types().enumerate().filter(is_first);
    firsts.map(move |(_, number)| (number, count(number)))
}
