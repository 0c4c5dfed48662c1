//! `ErasedPeople`: all that the identity map retains about erasures, and its bytes in a checkpoint.

use imbl::OrdMap;
use tagma_core::{LogIndex, OneId};

use super::people_set::PeopleSet;
use super::suppression::Suppressions;
use super::{CHANGE_BYTES, Error, ForestChange, Suppression};
use crate::codec::{Reader, Short};
use crate::key::IdentifierHash;

/// The first word of the encoded erasure state. It distinguishes that state from the sharing
/// records before it, which start with a log index.
pub(super) const MARKER: u64 = u64::MAX;

/// A person under whom data of a now erased person was stored, before a split or an undo.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FormerHolder {
    /// The holder, who is not erased.
    pub person: OneId,
    /// Tag values that were computed below this index may be derived from the erased data.
    pub until: LogIndex,
    /// The index of the erasure.
    pub erased_at: LogIndex,
}

/// Erased OneIDs, suppressed identifiers and former holders. A clone is O(1).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ErasedPeople {
    people: PeopleSet,
    suppressions: Suppressions,
    former_holders: OrdMap<OneId, FormerHolder>,
}

impl ErasedPeople {
    /// Whether a OneID was erased, as a person or as an alias.
    #[inline]
    pub fn contains(&self, person: OneId) -> bool {
        self.people.contains(person)
    }

    /// Whether any OneID was erased.
    pub fn has_people(&self) -> bool {
        !self.people.is_empty()
    }

    /// Number of erased OneIDs.
    pub fn count(&self) -> u64 {
        let words = self.people.words();
        words.map(|(_, bits)| u64::from(bits.count_ones())).sum()
    }

    /// The erased OneIDs, ascending.
    pub fn people(&self) -> impl Iterator<Item = OneId> + '_ {
        let words = self.people.words();
        words.flat_map(|(word, bits)| people_of(word, bits).flatten())
    }

    /// Whether any identifier is suppressed.
    pub fn has_suppressions(&self) -> bool {
        !self.suppressions.is_empty()
    }

    /// The suppression of an identifier, with the index of its last erasure.
    #[inline]
    pub fn suppression(&self, hash: IdentifierHash) -> Option<(LogIndex, Suppression)> {
        self.suppressions.get(hash)
    }

    /// The former holders in OneID order. Each is listed at least until its erasure is purged.
    pub fn former_holders(&self) -> impl Iterator<Item = FormerHolder> + '_ {
        self.former_holders.values().copied()
    }

    pub(super) fn add(&mut self, person: OneId) {
        self.people.insert(person);
        self.former_holders.remove(&person);
    }

    pub(super) fn suppress(&mut self, hash: IdentifierHash, how: Suppression, index: LogIndex) {
        self.suppressions.add(hash, how, index);
    }

    pub(super) fn lift_suppression(&mut self, hash: IdentifierHash) {
        self.suppressions.remove(hash);
    }

    /// Lists a former holder, or removes it if `until` is 0.
    pub(super) fn set_former_holder(&mut self, person: OneId, until: LogIndex, index: LogIndex) {
        let earlier = self.former_holders.remove(&person);
        if until > LogIndex::ZERO {
            let holder = FormerHolder {
                person,
                until: earlier.map_or(until, |earlier| earlier.until.max(until)),
                erased_at: index,
            };
            self.former_holders.insert(person, holder);
        }
    }

    /// Encodes the state, as no bytes if it is empty. The layout is in
    /// `docs/internals/formats/identity-map.md`.
    pub(crate) fn encode(&self) -> Vec<u8> {
        if *self == Self::default() {
            return Vec::new();
        }
        let mut bytes = MARKER.to_le_bytes().to_vec();
        bytes.extend_from_slice(&(self.people.words().count() as u64).to_le_bytes());
        for (word, bits) in self.people.words() {
            bytes.extend_from_slice(&word.to_le_bytes());
            bytes.extend_from_slice(&bits.to_le_bytes());
        }
        let mut push = |index: LogIndex, change: ForestChange| {
            bytes.extend_from_slice(&index.0.to_le_bytes());
            bytes.extend_from_slice(&change.to_bytes());
        };
        for (identifier, index, suppression) in self.suppressions.iter() {
            let change = ForestChange::IdentifierErased {
                identifier,
                suppression: Some(suppression),
            };
            push(index, change);
        }
        for holder in self.former_holders() {
            let FormerHolder { person, until, .. } = holder;
            push(
                holder.erased_at,
                ForestChange::FormerHolder { person, until },
            );
        }
        bytes
    }

    /// The inverse of [`ErasedPeople::encode`]; consumes all that `reader` has left.
    pub(super) fn read(reader: &mut Reader<'_>) -> Result<Self, Error> {
        let short = |Short| Error::Damaged("unexpected end of data");
        let mut erased = Self::default();
        if reader.remaining() == 0 {
            return Ok(erased);
        }
        if reader.u64().map_err(short)? != MARKER {
            return Err(Error::Damaged("invalid start of the erasures"));
        }
        for _ in 0..reader.u64().map_err(short)? {
            let (word, bits) = (reader.u64().map_err(short)?, reader.u64().map_err(short)?);
            for person in people_of(word, bits) {
                erased.add(person.ok_or(Error::Damaged("invalid erased OneID"))?);
            }
        }
        while reader.remaining() > 0 {
            let index = LogIndex(reader.u64().map_err(short)?);
            match ForestChange::from_bytes(&reader.array::<CHANGE_BYTES>().map_err(short)?) {
                Some(ForestChange::IdentifierErased {
                    identifier,
                    suppression: Some(suppression),
                }) => erased.suppress(identifier, suppression, index),
                Some(ForestChange::FormerHolder { person, until }) => {
                    erased.set_former_holder(person, until, index);
                }
                _ => return Err(Error::Damaged("invalid erasure record")),
            }
        }
        Ok(erased)
    }
}

/// The OneIDs of the set bits of a word; `None` for a bit that is no valid OneID.
fn people_of(word: u64, bits: u64) -> impl Iterator<Item = Option<OneId>> {
    let set = (0..64u64).filter(move |bit| (bits >> bit) & 1 == 1);
    set.map(move |bit| OneId::from_i64(i64::try_from(word.checked_mul(64)? + bit).ok()?))
}
