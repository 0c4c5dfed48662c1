//! `Sharing`: the state of sharing limits.
//!
//! Owns how many values of a stronger type each identifier has linked, and which identifiers were
//! quarantined for exceeding their limit. Most identifiers link one value and are not stored here.

use std::ops::Bound;

use imbl::{OrdMap, OrdSet};
use tagma_core::LogIndex;

use super::erased::MARKER;
use super::{CHANGE_BYTES, Error, ForestChange};
use crate::codec::Reader;
use crate::key::IdentifierHash;

/// An identifier that exceeded the sharing limit of its type.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct SharedValue {
    /// The identifier.
    pub identifier: IdentifierHash,
    /// Number of its type.
    pub type_number: u16,
    /// Number of the stronger type of which it linked too many values.
    pub stronger_type: u16,
    /// The producer of the record that exceeded the limit; 0: found by a re-resolution.
    pub producer: u64,
}

/// The state of sharing limits: how many stronger values each identifier has linked, and which
/// identifiers exceeded their limit. A clone is O(1).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sharing {
    /// The number of linked values, by identifier and stronger type.
    links: OrdMap<(IdentifierHash, u16), u32>,
    /// The identifiers that exceeded their limit, each with the log index of its quarantine.
    shared: OrdMap<IdentifierHash, (LogIndex, SharedValue)>,
    /// The keys of `shared` in log order.
    order: OrdSet<(LogIndex, IdentifierHash)>,
}

impl Sharing {
    /// The number of values of a stronger type that an identifier has linked; 0 if at most one.
    pub fn links(&self, identifier: IdentifierHash, stronger_type: u16) -> u32 {
        let links = self.links.get(&(identifier, stronger_type));
        links.copied().unwrap_or(0)
    }

    /// Whether an identifier is in quarantine for exceeding its sharing limit.
    pub fn is_shared(&self, identifier: IdentifierHash) -> bool {
        self.shared.contains_key(&identifier)
    }

    /// How an identifier exceeded its sharing limit, if it did.
    pub(crate) fn shared_value(&self, identifier: IdentifierHash) -> Option<SharedValue> {
        self.shared.get(&identifier).map(|(_, value)| *value)
    }

    /// The index at which an identifier was quarantined for exceeding its sharing limit.
    pub(crate) fn shared_since(&self, identifier: IdentifierHash) -> Option<LogIndex> {
        self.shared.get(&identifier).map(|(index, _)| *index)
    }

    /// The identifiers that were quarantined for exceeding their sharing limit after `index`, with
    /// the indexes of their quarantines, in log order.
    pub fn shared_after(&self, index: LogIndex) -> impl Iterator<Item = (LogIndex, SharedValue)> {
        let start = Bound::Excluded((index, IdentifierHash([u8::MAX; 16])));
        let keys = self.order.range((start, Bound::Unbounded));
        keys.filter_map(|(_, identifier)| self.shared.get(identifier).copied())
    }

    /// All link counts: identifier, stronger type and count.
    pub(crate) fn all_links(&self) -> impl Iterator<Item = (IdentifierHash, u16, u32)> {
        let links = self.links.iter();
        links.map(|((identifier, stronger_type), count)| (*identifier, *stronger_type, *count))
    }

    pub(super) fn set_links(&mut self, identifier: IdentifierHash, stronger_type: u16, count: u32) {
        self.links.insert((identifier, stronger_type), count);
    }

    pub(super) fn remove_links(&mut self, identifier: IdentifierHash) {
        let links = self.links.range((identifier, 0)..=(identifier, u16::MAX));
        for key in Vec::from_iter(links.map(|(key, _)| *key)) {
            self.links.remove(&key);
        }
    }

    /// Records a quarantine. The link counts stay, so that they still apply after a release.
    pub(super) fn add(&mut self, value: SharedValue, index: LogIndex) {
        self.shared.insert(value.identifier, (index, value));
        self.order.insert((index, value.identifier));
    }

    pub(super) fn remove(&mut self, identifier: IdentifierHash) {
        if let Some((index, _)) = self.shared.remove(&identifier) {
            self.order.remove(&(index, identifier));
        }
    }

    /// One record per link count and shared value: the index (u64 LE; 0 for a link count), then
    /// the change that sets it. No bytes if there is no state.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let links = self.all_links().map(|(identifier, stronger_type, count)| {
            let change = ForestChange::Linked {
                identifier,
                stronger_type,
                count,
            };
            (LogIndex::ZERO, change)
        });
        let shared = self.shared.values();
        let shared = shared.map(|(index, value)| (*index, ForestChange::Shared(*value)));
        let mut bytes = Vec::new();
        for (index, change) in links.chain(shared) {
            bytes.extend_from_slice(&index.0.to_le_bytes());
            bytes.extend_from_slice(&change.to_bytes());
        }
        bytes
    }

    /// The inverse of [`Sharing::encode`]; reads to the end, or to the state of erasures.
    pub(super) fn read(reader: &mut Reader<'_>) -> Result<Self, Error> {
        let short = |_| Error::Damaged("unexpected end of data");
        let mut sharing = Self::default();
        while reader.remaining() > 0 && { *reader }.u64() != Ok(MARKER) {
            let index = LogIndex(reader.u64().map_err(short)?);
            match ForestChange::from_bytes(&reader.array::<CHANGE_BYTES>().map_err(short)?) {
                Some(ForestChange::Linked {
                    identifier,
                    stronger_type,
                    count,
                }) => sharing.set_links(identifier, stronger_type, count),
                Some(ForestChange::Shared(value)) => sharing.add(value, index),
                _ => return Err(Error::Damaged("invalid sharing record")),
            }
        }
        Ok(sharing)
    }
}
