//! `Candidates`: the identifiers of a record that have not been left out, strongest first.
//!
//! A plain identifier and its digests are *forms* of one *value*. Rules keep or drop them together,
//! and a value is new only if none of its forms is known (ADR 120).

use tagma_core::OneId;

use super::{RecordIdentifier, Rules};
use crate::key::IdentifierHash;

/// An identifier of the record that has not been left out.
#[derive(Debug, Clone, Copy)]
pub(super) struct Candidate {
    pub(super) identifier: RecordIdentifier,
    /// Position within the record.
    pub(super) at: u32,
    pub(super) known: Option<Known>,
    /// The hash of the plain identifier of which this is a digest; otherwise its own.
    pub(super) value: IdentifierHash,
}

impl Candidate {
    /// Whether it is an identifier of `person`.
    pub(super) fn means(&self, person: OneId) -> bool {
        self.known.is_some_and(|known| known.person == person)
    }
}

/// The origin and current person of a known identifier.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Known {
    pub(super) origin: OneId,
    pub(super) person: OneId,
}

/// The record's identifiers, strongest first, and the people to whom they belong.
pub(super) struct Candidates {
    pub(super) list: Vec<Candidate>,
    /// The people who have any of the identifiers, ordered by their strongest identifier.
    pub(super) people: Vec<OneId>,
}

impl Candidates {
    /// Orders identifiers, which are given in the order of their record, and removes repeated ones.
    pub(super) fn new(mut list: Vec<Candidate>, rules: &Rules) -> Self {
        if rules.has_hashed_forms() {
            pair_digests(&mut list, rules);
            // A digest is as strong as its plain value. Known forms precede new ones.
            list.sort_by_key(|one| {
                let (priority, number) = (one.identifier.priority, one.identifier.type_number);
                let form = (one.known.is_none(), rules.is_hashed_form(number), number);
                (priority, rules.plain_type(number), one.value, form)
            });
        } else {
            list.sort_by_key(|candidate| candidate.identifier.rank());
        }
        list.dedup_by_key(|candidate| candidate.identifier.hash);
        Self {
            list,
            people: Vec::new(),
        }
    }

    /// The forms of a candidate's value, itself included.
    pub(super) fn forms_of(&self, candidate: &Candidate) -> impl Iterator<Item = &Candidate> {
        let value = candidate.value;
        self.list.iter().filter(move |one| one.value == value)
    }

    /// The owner of a candidate's value, through any of its forms.
    pub(super) fn known_value(&self, candidate: &Candidate) -> Option<Known> {
        self.forms_of(candidate).find_map(|form| form.known)
    }

    /// Fills `people` from the known identifiers.
    pub(super) fn find_people(&mut self) {
        self.people.clear();
        for known in self.list.iter().filter_map(|candidate| candidate.known) {
            if !self.people.contains(&known.person) {
                self.people.push(known.person);
            }
        }
    }

    /// Position in the list of the strongest identifier of a person.
    pub(super) fn strongest_of(&self, person: OneId) -> Option<usize> {
        self.list.iter().position(|one| one.means(person))
    }

    /// Whether the identifiers belong to several people.
    pub(super) fn joins(&self) -> bool {
        self.people.len() > 1
    }

    /// The identifiers of the values that no person has in any form, strongest first.
    pub(super) fn new_values(&self) -> impl Iterator<Item = &RecordIdentifier> {
        let is_new = |one: &&Candidate| one.known.is_none() && self.known_value(one).is_none();
        self.list.iter().filter(is_new).map(|one| &one.identifier)
    }
}

/// Sets each digest's `value` to the plain identifier before it. Removes a digest that the record
/// also supplies on its own.
fn pair_digests(list: &mut Vec<Candidate>, rules: &Rules) {
    let mut plain: Option<RecordIdentifier> = None;
    let mut paired = Vec::new();
    for one in list.iter_mut() {
        let number = one.identifier.type_number;
        if !rules.is_hashed_form(number) {
            plain = Some(one.identifier);
        } else if let Some(plain) = plain.filter(|it| it.type_number == rules.plain_type(number)) {
            one.value = plain.hash;
            paired.push(one.identifier.hash);
        }
    }
    list.retain(|one| !paired.contains(&one.value));
}
