//! `PeopleList`: a compact list of OneIDs for log entries, plans and objects. A OneID typically
//! needs one to three bytes.
//!
//! Owns only the encoding: ascending OneIDs as LEB128 deltas, the first one relative to 0.

use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::OneId;

/// Ascending, distinct OneIDs. Clones share the allocation.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PeopleList(Arc<[OneId]>);

impl PeopleList {
    /// The list of `people`, in any order.
    pub fn new(people: impl IntoIterator<Item = OneId>) -> Self {
        Self::sorted(people.into_iter().collect())
    }

    /// Not generic, so that the sort is compiled once and optimized.
    fn sorted(mut people: Vec<OneId>) -> Self {
        people.sort_unstable();
        people.dedup();
        Self(people.into())
    }

    /// The OneIDs in ascending order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = OneId> + '_ {
        self.0.iter().copied()
    }

    /// The OneIDs as an ascending slice.
    pub fn as_slice(&self) -> &[OneId] {
        &self.0
    }

    /// Whether the list contains `person`.
    pub fn contains(&self, person: OneId) -> bool {
        self.0.binary_search(&person).is_ok()
    }

    /// The number of people.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether the list has no people.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The list as bytes.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(self.0.len() * 3);
        let mut last = 0;
        for person in self.0.iter() {
            let mut rest = person.get().cast_unsigned() - last;
            last = person.get().cast_unsigned();
            while rest >= 0x80 {
                bytes.push((rest & 0x7f) as u8 | 0x80);
                rest >>= 7;
            }
            bytes.push(rest as u8);
        }
        bytes
    }

    /// Decodes a list; `None` if the bytes are not a valid encoding.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let mut people = Vec::new();
        let (mut last, mut rest, mut shift) = (0u64, 0u64, 0);
        for byte in bytes {
            let part = u64::from(byte & 0x7f);
            if shift > 56 {
                return None;
            }
            rest |= part << shift;
            shift += 7;
            if byte & 0x80 == 0 {
                last = last.checked_add(rest).filter(|_| rest > 0)?;
                people.push(OneId::from_i64(i64::try_from(last).ok()?)?);
                (rest, shift) = (0, 0);
            }
        }
        (shift == 0).then(|| Self(people.into()))
    }
}

impl Serialize for PeopleList {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.encode())
    }
}

impl<'de> Deserialize<'de> for PeopleList {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Bytes;
        impl de::Visitor<'_> for Bytes {
            type Value = PeopleList;
            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("a list of people")
            }
            fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<PeopleList, E> {
                PeopleList::decode(bytes).ok_or_else(|| E::custom("not a list of people"))
            }
        }
        deserializer.deserialize_bytes(Bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{catalog::codec, id::ShardId};

    #[test]
    fn lists_round_trip_in_few_bytes() {
        let person = |n: u32| {
            let shard = ShardId::new((n % 4) as u16 + 1).expect("a shard");
            OneId::new(shard, n * 7)
        };
        let list = PeopleList::new((0..1_000).rev().map(person));
        assert_eq!(list.len(), 1_000);
        let bytes = codec::encode(&list);
        assert!(bytes.len() < 1_100, "{} bytes", bytes.len());
        let read: PeopleList = codec::decode(&bytes, "list").expect("just encoded");
        assert_eq!(read, list);
        assert!(read.iter().is_sorted());
        let empty: PeopleList =
            codec::decode(&codec::encode(&PeopleList::default()), "list").expect("just encoded");
        assert!(empty.is_empty());
    }

    #[test]
    fn damage_is_an_error_or_another_list() {
        let shard = ShardId::new(2).expect("a shard");
        let list = PeopleList::new((0..50).map(|n| OneId::new(shard, n * n)));
        let bytes = codec::encode(&list);
        for bit in 0..bytes.len() * 8 {
            let mut damaged = bytes.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            let _ = codec::decode::<PeopleList>(&damaged, "list");
        }
        for cut in 0..bytes.len() {
            let _ = codec::decode::<PeopleList>(&bytes[..cut], "list");
        }
    }
}
