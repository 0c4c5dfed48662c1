//! The people that a request names, and the preview of their erasure.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use tagma_core::{ErrorKind, Message, OneId, message};
use tagma_identity::{IdentifierHash, Suppression};

use crate::{Error, Host, Lookup, Person, Result};

/// Maximum number of entries of a request.
const ENTRIES_MAX: usize = 100_000;

/// Maximum number of people whose identifiers a preview shows.
const PREVIEWED_MAX: usize = 100;

/// The people to erase.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Target {
    /// Each is `type:value` or `oneid:N`.
    pub people: Vec<String>,
    /// A static list, whose members follow as further entries; empty: none.
    pub list: String,
}

/// What happens to one entry of a [`Target`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Outcome {
    /// In a preview: it refers to a person.
    Found,
    /// Its person was erased.
    Erased,
    /// It is an identifier of no person, and was suppressed.
    Blocked,
    /// An earlier request erased it.
    AlreadyErased,
    /// It refers to no person.
    Unknown,
    /// It cannot identify one person.
    Invalid,
}

impl Outcome {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The result for one entry of a [`Target`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// What happens to it.
    pub outcome: Outcome,
    /// Its person, if it has one.
    pub oneid: Option<OneId>,
    /// Why it is invalid.
    pub problem: Option<Message>,
}

/// A person who would be erased.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PreviewedPerson {
    /// The person.
    pub oneid: OneId,
    /// The identifiers as `type:value`.
    pub identifiers: Vec<String>,
    /// Number of people who were merged into this one.
    pub merged: usize,
}

/// What an erasure would erase.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Preview {
    /// All entries, in order.
    pub entries: Vec<Entry>,
    /// The people with the most identifiers, among whom a wrong merge is most likely.
    pub people: Vec<PreviewedPerson>,
    /// Number of distinct people.
    pub people_count: usize,
    /// Number of their identifiers.
    pub identifier_count: usize,
    /// Number of dead letters that contain one of those.
    pub dead_letters: usize,
    /// Number of further dead letters that contain an unknown identifier of the target.
    pub unknown_dead_letters: usize,
    /// Changes when an entry refers to another person, or a person is merged or split.
    pub confirmation: String,
}

/// The entries of a target, looked up at one moment.
pub(crate) struct ResolvedTarget {
    /// For each entry, one for each form of its identifier.
    lookups: Vec<Vec<Lookup>>,
}

impl ResolvedTarget {
    pub(crate) async fn new(host: &dyn Host, target: &Target) -> Result<Self> {
        if target.people.is_empty() && target.list.is_empty() {
            let message = message!("erasure_without_people", "name at least one person or list");
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        let mut names = target.people.clone();
        if !target.list.is_empty() {
            let members = host.list_members(&target.list).await?.into_iter();
            let members = members.take(ENTRIES_MAX + 1);
            names.extend(members.map(|oneid| format!("oneid:{oneid}")));
        }
        if names.len() > ENTRIES_MAX {
            let message = message!(
                "erasure_too_large",
                "an erasure can have at most {limit} entries: split it",
                limit = ENTRIES_MAX
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        let lookups = host.look_up(&names).await?;
        Ok(Self { lookups })
    }

    fn all_lookups(&self) -> impl Iterator<Item = &Lookup> {
        self.lookups.iter().flatten()
    }

    /// The distinct people, ascending.
    pub(crate) fn people(&self) -> Vec<&Person> {
        let people = self.all_lookups().filter_map(|lookup| match lookup {
            Lookup::Person(person) | Lookup::Undone(person, _) => Some((person.oneid, person)),
            _ => None,
        });
        BTreeMap::from_iter(people).into_values().collect()
    }

    /// The distinct identifiers by which undone people were named.
    pub(crate) fn undone(&self) -> Vec<IdentifierHash> {
        let undone = self.all_lookups().filter_map(|lookup| match lookup {
            Lookup::Undone(_, hash) => Some(*hash),
            _ => None,
        });
        BTreeSet::from_iter(undone).into_iter().collect()
    }

    /// The distinct identifiers of no person whose suppression passes `test`.
    pub(crate) fn unowned(
        &self,
        test: &dyn Fn(Option<Suppression>) -> bool,
    ) -> Vec<IdentifierHash> {
        let unowned = self.all_lookups().filter_map(|lookup| match lookup {
            Lookup::Unowned(hash, suppression) if test(*suppression) => Some(*hash),
            _ => None,
        });
        BTreeSet::from_iter(unowned).into_iter().collect()
    }

    /// The unowned and unsuppressed forms of the identifiers that a person has in another form.
    /// `with_erased` adds those of identifiers that are suppressed in another form.
    pub(crate) fn other_forms(&self, with_erased: bool) -> Vec<IdentifierHash> {
        let is_known = |lookup: &Lookup| match lookup {
            Lookup::Person(_) | Lookup::Undone(..) => true,
            Lookup::Unowned(_, Some(_)) => with_erased,
            _ => false,
        };
        let known = self
            .lookups
            .iter()
            .filter(|forms| forms.iter().any(is_known));
        let others = known.flatten().filter_map(|lookup| match lookup {
            Lookup::Unowned(hash, None) => Some(*hash),
            _ => None,
        });
        others.collect()
    }

    /// The result of each entry, given the outcome for people and the ascending `blocked` hashes.
    pub(crate) fn entries(&self, found: Outcome, blocked: &[IdentifierHash]) -> Vec<Entry> {
        let entry = |lookup: &Lookup| {
            let (outcome, oneid, problem) = match lookup {
                Lookup::Person(person) | Lookup::Undone(person, _) => {
                    (found, Some(person.oneid), None)
                }
                Lookup::Unowned(hash, _) if blocked.binary_search(hash).is_ok() => {
                    (Outcome::Blocked, None, None)
                }
                Lookup::Unowned(_, Some(_)) | Lookup::ErasedOneId => {
                    (Outcome::AlreadyErased, None, None)
                }
                Lookup::Unowned(_, None) | Lookup::UnknownOneId => (Outcome::Unknown, None, None),
                Lookup::Invalid(problem) => (Outcome::Invalid, None, Some(problem.clone())),
            };
            Entry {
                outcome,
                oneid,
                problem,
            }
        };
        let order = [found, Outcome::Blocked, Outcome::AlreadyErased];
        let rank =
            |entry: &Entry| Reverse(order.iter().rev().position(|one| *one == entry.outcome));
        let best = |forms: &Vec<Lookup>| forms.iter().map(entry).min_by_key(rank);
        self.lookups.iter().filter_map(best).collect()
    }

    /// A digest of the people and their merges. A new identifier alone does not change it, so that
    /// active people can be erased.
    pub(crate) fn confirmation(&self, host: &dyn Host) -> String {
        let mut bytes = b"confirmation".to_vec();
        for person in self.people() {
            let tree = [&person.oneid].into_iter().chain(&person.merged);
            bytes.extend(tree.flat_map(|oneid| oneid.get().to_le_bytes()));
            bytes.extend([0; 8]);
        }
        hex::encode(&host.keyed_hash(&bytes)[..8])
    }
}

/// The identifiers of all of the people.
pub(crate) fn identifiers_of(people: &[&Person]) -> Vec<IdentifierHash> {
    let identifiers = people.iter().flat_map(|person| &person.identifiers);
    identifiers.copied().collect()
}

/// Shows what erasing the target would erase, and changes nothing.
///
/// # Errors
/// Invalid for an empty or oversized target; those of the host.
#[tagma_macros::boxed]
pub async fn preview(host: &dyn Host, target: &Target) -> Result<Preview> {
    let resolved = ResolvedTarget::new(host, target).await?;
    let mut people = resolved.people();
    let (people_count, mut identifiers) = (people.len(), identifiers_of(&people));
    identifiers.extend(resolved.undone());
    let unknown = resolved.unowned(&|suppression| suppression.is_none());
    let searched = [identifiers.clone(), resolved.other_forms(false)].concat();
    let mut dead_letters = host.dead_letters(&searched).await?;
    dead_letters.sort_unstable();
    let mut unknown_dead_letters = host.dead_letters(&unknown).await?;
    unknown_dead_letters.retain(|letter| dead_letters.binary_search(letter).is_err());
    people.sort_by_key(|person| Reverse(person.identifiers.len()));
    people.truncate(PREVIEWED_MAX);
    let values = host.identifier_values(&people).await?;
    let shown = people.iter().zip(values);
    let shown = shown.map(|(person, identifiers)| PreviewedPerson {
        oneid: person.oneid,
        identifiers,
        merged: person.merged.len(),
    });
    Ok(Preview {
        entries: resolved.entries(Outcome::Found, &[]),
        people: shown.collect(),
        people_count,
        identifier_count: identifiers.len(),
        dead_letters: dead_letters.len(),
        unknown_dead_letters: unknown_dead_letters.len(),
        confirmation: resolved.confirmation(host),
    })
}
