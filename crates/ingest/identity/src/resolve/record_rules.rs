//! Applies the rules to one record: which identifiers it keeps, and which people they merge.
//!
//! The record's identifiers are ordered by strength. While linking them would violate a rule, some
//! are dropped, usually the weakest one, and the rest is tried again. A single identifier never
//! violates a rule, so the loop always ends.

use tagma_core::OneId;

use super::batch::Batch;
use super::candidates::{Candidate, Candidates, Known};
use super::objection::Objection;
use super::{DropReason, Error, Merge, RecordIdentifier, Rejection, Resolution};
use crate::forest::{Evidence, ForestChange};
use crate::key::IdentifierHash;

impl Batch<'_> {
    /// Resolves a record with the full rules.
    pub(super) fn settle(&mut self, record: &[RecordIdentifier]) -> Result<Resolution, Error> {
        let mut candidates = self.candidates(record);
        self.leave_out_quarantined(&mut candidates);
        loop {
            candidates.find_people();
            if candidates.list.is_empty() {
                return Ok(Resolution::Rejected(Rejection::Quarantined));
            }
            let objection = self.objection(&candidates)?;
            if self.enforce_sharing_limits(objection.as_ref(), &mut candidates)? {
                continue;
            }
            match objection {
                None => return self.accept(&candidates),
                Some(objection) => self.resolve_violation(objection, &mut candidates)?,
            }
        }
    }

    fn candidates(&self, record: &[RecordIdentifier]) -> Candidates {
        let known = |origin: OneId| Known {
            origin,
            person: self.forest.root(origin),
        };
        let identifiers = record.iter().zip(&self.origins).enumerate();
        let list = identifiers.map(|(at, (identifier, origin))| Candidate {
            identifier: *identifier,
            at: at as u32,
            known: origin.map(known),
            value: identifier.hash,
        });
        Candidates::new(list.collect(), self.rules)
    }

    pub(super) fn leave_out_quarantined(&mut self, candidates: &mut Candidates) {
        let list = &mut candidates.list;
        while let Some(found) = list
            .iter()
            .find(|one| self.forest.is_quarantined(one.identifier.hash))
        {
            let value = found.value;
            let why = if self.forest.sharing().is_shared(found.identifier.hash) {
                DropReason::Shared
            } else {
                DropReason::Quarantined
            };
            self.drop_value(list, value, why);
        }
    }

    /// Drops all forms of a value.
    fn drop_value(&mut self, list: &mut Vec<Candidate>, value: IdentifierHash, why: DropReason) {
        for form in list.iter().filter(|one| one.value == value) {
            self.note_dropped(form.at, why);
        }
        list.retain(|one| one.value != value);
    }

    fn drop_weakest(&mut self, list: &mut Vec<Candidate>, why: DropReason) {
        let Some(weakest) = list.last().map(|one| one.value) else {
            return;
        };
        if list[0].value != weakest {
            return self.drop_value(list, weakest, why);
        }
        // Only one value is left, and its forms belong to people who must not merge: drop one form.
        let known = list.iter().rposition(|one| one.known.is_some());
        let form = list.remove(known.unwrap_or_default());
        self.note_dropped(form.at, why);
    }

    fn resolve_violation(
        &mut self,
        objection: Objection,
        candidates: &mut Candidates,
    ) -> Result<(), Error> {
        match objection {
            Objection::Weakest(reason) => self.drop_weakest(&mut candidates.list, reason),
            Objection::Person(person) => {
                self.counts.barred += 1;
                let is_barred = |one: &&Candidate| {
                    let known = one.known.or_else(|| candidates.known_value(one));
                    known.is_some_and(|known| known.person == person)
                };
                let (barred, kept): (Vec<Candidate>, _) =
                    candidates.list.iter().partition(is_barred);
                for candidate in barred {
                    self.note_dropped(candidate.at, DropReason::Barred);
                }
                candidates.list = kept;
            }
            Objection::Quarantine(at) => {
                for form in candidates.forms_of(&candidates.list[at]) {
                    let identifier = form.identifier.hash;
                    self.change(ForestChange::Quarantined { identifier })?;
                }
                self.leave_out_quarantined(candidates);
            }
        }
        Ok(())
    }

    /// Applies a record that violates no rule: merges its people and attaches its new identifiers.
    fn accept(&mut self, candidates: &Candidates) -> Result<Resolution, Error> {
        let known = candidates.list.iter().find_map(|candidate| candidate.known);
        let resolution = match (known, self.oldest(&candidates.people)) {
            (Some(known), Some(survivor)) => {
                self.merge(candidates, survivor)?;
                Resolution::Existing {
                    oneid: survivor,
                    origin: known.origin,
                }
            }
            _ => {
                let origin = self.create()?;
                Resolution::Created {
                    oneid: origin,
                    origin,
                }
            }
        };
        if let Resolution::Existing { origin, .. } | Resolution::Created { origin, .. } = resolution
        {
            for new in candidates.list.iter().filter(|one| one.known.is_none()) {
                // The forms of a value have one origin, so that an unmerge does not separate them.
                let own = candidates.known_value(new).map_or(origin, |one| one.origin);
                self.attach(&new.identifier, own);
                if own != origin {
                    self.other_origins.insert(new.identifier.hash, own);
                }
            }
        }
        Ok(resolution)
    }

    /// Merges the record's other people into `survivor`, older people first.
    fn merge(&mut self, candidates: &Candidates, survivor: OneId) -> Result<(), Error> {
        let mut losers = candidates.people.clone();
        losers.retain(|person| *person != survivor);
        losers.sort_by_key(|person| self.created_at(*person));
        for loser in losers {
            let strongest = |person| {
                let at = candidates.strongest_of(person)?;
                Some(candidates.list[at])
            };
            let (Some(by), Some(to)) = (strongest(loser), strongest(survivor)) else {
                continue;
            };
            self.change(ForestChange::Decided {
                loser,
                survivor,
                evidence: Evidence::of(by.identifier.hash, to.identifier.hash),
            })?;
            let landed = self.is_new(loser);
            if landed {
                self.change(ForestChange::Landed { loser })?;
            }
            if self.separated.contains(&loser) {
                self.separated.insert(survivor);
            }
            self.counts.merged += 1;
            self.merges.push(Merge {
                loser,
                survivor,
                record: self.place.record,
                identifier: self.place.start + by.at,
                landed,
            });
        }
        Ok(())
    }

    /// Applies a change to the batch's forest, and records it in the layer.
    pub(super) fn change(&mut self, change: ForestChange) -> Result<(), Error> {
        self.forest.apply(change, self.index)?;
        self.layer.change(change);
        Ok(())
    }
}
