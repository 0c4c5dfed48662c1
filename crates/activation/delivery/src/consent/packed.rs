//! The histories of the record in memory, at about 40 bytes for each statement.
//!
//! The first two bytes of a key select a bucket, whose blocks have these entries in no order:
//!
//! | Bytes | Content |
//! | --- | --- |
//! | 6 | The rest of the key |
//! | varint | The length of what follows |
//! | rest | For each statement, a [`Numbers`] as varints |
//!
//! What many statements have in common, such as their place and source, is stored once.

use std::{collections::HashMap, ops::Range};

use indexmap::IndexSet;
use serde::{Deserialize, Serialize};
use tagma_core::{OneId, time::MICROS_PER_SECOND};

use super::{History, Statement, statement::Rank};
use crate::storage::{AddressHash, KeyMap};

/// Statements share the higher bits of their arrival time, which change every 51 days.
const TIME_BITS: u32 = 42;
const KEY_BYTES: usize = 6;
/// Blocks have one size and stay where they are. Buckets that grew as one allocation would leave
/// the allocator with partly used pages of every smaller size, at twice the size of the record.
const BLOCK_BYTES: usize = 256;

type BucketId = [u8; 2];

#[derive(Default)]
pub(crate) struct PackedHistories {
    buckets: HashMap<BucketId, Vec<Vec<u8>>>,
    /// Statements without their [`Numbers`].
    shared: IndexSet<Statement>,
    /// By the last two bytes of a OneID: the OneID, followed by a bucket that has named it.
    people: HashMap<u16, Vec<u64>>,
    count: usize,
    /// The greatest arrival time.
    pub(super) latest: i64,
}

/// What differs between the statements of one request or load.
#[derive(Serialize, Deserialize)]
struct Numbers {
    shared: usize,
    person: u64,
    recorded: u64,
    /// The history's last change, in seconds after `recorded`.
    changed_s: i64,
    seq: u64,
    key: u64,
    rank: i64,
    /// Relative to `rank`.
    occurred: i64,
}

impl Numbers {
    fn person(&self) -> Option<OneId> {
        OneId::from_i64(self.person.cast_signed())
    }
}

/// The number that a rank has, if it has one.
fn number_in(rank: &mut Rank) -> Option<&mut i64> {
    match rank {
        Rank::Number(number) | Rank::Time(number) => Some(number),
        Rank::Unknown | Rank::Text(_) => None,
    }
}

/// One entry of a block.
struct Entry<'a> {
    key: AddressHash,
    range: Range<usize>,
    content: &'a [u8],
}

impl Entry<'_> {
    fn numbers(&self) -> impl Iterator<Item = Numbers> {
        let mut rest = self.content;
        std::iter::from_fn(move || {
            let (numbers, remaining) = postcard::take_from_bytes(rest).ok()?;
            rest = remaining;
            Some(numbers)
        })
    }
}

fn bucket_id(key: AddressHash) -> BucketId {
    [key.0[0], key.0[1]]
}

fn append(mut bytes: Vec<u8>, value: &impl Serialize) -> Vec<u8> {
    postcard::to_extend(value, &mut bytes).expect("numbers and bytes can be encoded");
    bytes
}

fn entries_in(id: BucketId, block: &[u8]) -> impl Iterator<Item = Entry<'_>> {
    let mut start = 0;
    std::iter::from_fn(move || {
        let (key, rest) = block[start..].split_first_chunk::<KEY_BYTES>()?;
        let (content, rest): (&[u8], _) = postcard::take_from_bytes(rest).ok()?;
        let range = start..block.len() - rest.len();
        start = range.end;
        let [c, d, e, f, g, h] = *key;
        Some(Entry {
            key: AddressHash([id[0], id[1], c, d, e, f, g, h]),
            range,
            content,
        })
    })
}

impl PackedHistories {
    fn entries(&self, id: BucketId) -> impl Iterator<Item = Entry<'_>> {
        let blocks = self.buckets.get(&id).into_iter().flatten();
        blocks.flat_map(move |block| entries_in(id, block))
    }

    pub(super) fn get(&self, key: AddressHash) -> Option<History> {
        let mut history = History::default();
        let entry = self.entries(bucket_id(key)).find(|one| one.key == key)?;
        for numbers in entry.numbers() {
            let mut one = self.shared[numbers.shared].clone();
            one.person = numbers.person();
            one.recorded += numbers.recorded.cast_signed();
            one.seq = numbers.seq.cast_signed();
            one.key = numbers.key;
            if let Some(number) = number_in(&mut one.rank) {
                *number = numbers.rank;
            }
            if one.day_end != 0 {
                one.day_end += numbers.rank;
            }
            if one.occurred != 0 {
                one.occurred = numbers.occurred.wrapping_add(numbers.rank);
            }
            history.changed_s = numbers.changed_s + one.recorded / MICROS_PER_SECOND;
            history.statements.push(one);
        }
        Some(history)
    }

    fn pack(&mut self, mut one: Statement, changed_s: i64) -> Numbers {
        self.latest = self.latest.max(one.recorded);
        let changed_s = changed_s - one.recorded / MICROS_PER_SECOND;
        let recorded = one.recorded & ((1 << TIME_BITS) - 1);
        one.recorded -= recorded;
        let rank = number_in(&mut one.rank).map_or(0, std::mem::take);
        if one.day_end != 0 {
            one.day_end -= rank;
        }
        let mut occurred = 0;
        if one.occurred != 0 {
            occurred = std::mem::replace(&mut one.occurred, 1).wrapping_sub(rank);
        }
        Numbers {
            person: one.person.take().map_or(0, OneId::get).cast_unsigned(),
            recorded: recorded.cast_unsigned(),
            changed_s,
            seq: std::mem::take(&mut one.seq).cast_unsigned(),
            key: std::mem::take(&mut one.key),
            rank,
            occurred,
            shared: self.shared.insert_full(one).0,
        }
    }

    fn index(&mut self, person: u64, id: BucketId) {
        let item = person << 16 | u64::from(u16::from_be_bytes(id));
        let items = self.people.entry(person as u16).or_default();
        if !items.contains(&item) {
            items.push(item);
        }
    }

    /// The keys that have a statement of a OneID.
    pub(super) fn keys_of(&self, person: OneId) -> Vec<AddressHash> {
        let person = person.get().cast_unsigned();
        let items = self.people.get(&(person as u16)).into_iter().flatten();
        let items = items.filter(|item| **item >> 16 == person);
        let entries = items.flat_map(|item| self.entries((*item as u16).to_be_bytes()));
        let entries = entries.filter(|one| one.numbers().any(|it| it.person == person));
        entries.map(|one| one.key).collect()
    }

    /// The kinds of statements that there have been: without a person, times and numbers.
    pub(super) fn kinds(&self) -> impl Iterator<Item = &Statement> {
        self.shared.iter()
    }

    /// The OneIDs that statements have ever named. Some are repeated.
    pub(super) fn people(&self) -> impl Iterator<Item = OneId> {
        let items = self.people.values().flatten();
        items.filter_map(|item| OneId::from_i64((item >> 16).cast_signed()))
    }

    /// The keys that have a statement of a wanted [kind](Self::kinds) and person.
    pub(super) fn keys_with(
        &self,
        is_kind: impl Fn(&Statement) -> bool,
        is_person: impl Fn(Option<OneId>) -> bool,
    ) -> impl Iterator<Item = AddressHash> {
        let kinds = Vec::from_iter(self.kinds().map(is_kind));
        let buckets = kinds.contains(&true).then(|| self.buckets.keys());
        let is_wanted = move |one: Numbers| kinds[one.shared] && is_person(one.person());
        let entries = buckets
            .into_iter()
            .flatten()
            .flat_map(|id| self.entries(*id));
        let entries = entries.filter(move |one| one.numbers().any(&is_wanted));
        entries.map(|one| one.key)
    }
}

impl KeyMap for PackedHistories {
    type Value = History;

    fn set(&mut self, key: AddressHash, history: Option<History>) {
        let id = bucket_id(key);
        for block in self.buckets.get_mut(&id).into_iter().flatten() {
            let old = entries_in(id, block).find(|one| one.key == key);
            if let Some(range) = old.map(|one| one.range) {
                block.drain(range);
                self.count -= 1;
            }
        }
        let Some(history) = history else { return };
        let mut content = Vec::new();
        for statement in history.statements {
            let numbers = self.pack(statement, history.changed_s);
            if numbers.person != 0 {
                self.index(numbers.person, id);
            }
            content = append(content, &numbers);
        }
        let entry = append(key.0[id.len()..].to_vec(), &content);
        let blocks = self.buckets.entry(id).or_default();
        let has_room = |block: &Vec<u8>| block.len() + entry.len() <= block.capacity();
        let index = blocks.iter().position(has_room).unwrap_or_else(|| {
            blocks.push(Vec::with_capacity(entry.len().max(BLOCK_BYTES)));
            blocks.len() - 1
        });
        blocks[index].extend(entry);
        blocks.retain(|block| !block.is_empty());
        self.count += 1;
    }

    fn value(&self, key: AddressHash) -> Option<impl Serialize> {
        self.get(key)
    }

    fn count(&self) -> usize {
        self.count
    }

    fn all_keys(&self) -> Vec<AddressHash> {
        self.keys_with(|_| true, |_| true).collect()
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::{ShardId, time::MICROS_PER_DAY};

    use super::*;
    use crate::consent::Source;

    const NOW: i64 = 20_800 * MICROS_PER_DAY;

    fn key(number: u32) -> AddressHash {
        AddressHash(
            *blake3::hash(&number.to_be_bytes())
                .as_bytes()
                .first_chunk()
                .expect("long"),
        )
    }

    fn history(number: u32, is_row: bool) -> History {
        let time = NOW - i64::from(number) * MICROS_PER_SECOND;
        let mut statement = Statement {
            source: Source::Reply,
            place: "sms".into(),
            person: Some(OneId::new(ShardId::FIRST, number)),
            recorded: time + 17,
            ..Statement::default()
        };
        if is_row {
            statement.source = Source::Column;
            statement.seq = (5_000 << 23) + i64::from(number);
            statement.rank = Rank::Time(time);
            statement.day_end = time + MICROS_PER_DAY - 1;
            statement.occurred = time;
        }
        History {
            changed_s: time / MICROS_PER_SECOND + 2,
            statements: vec![statement],
        }
    }

    #[test]
    fn a_refusal_takes_under_48_bytes_and_reads_as_it_was_written() {
        const COUNT: u32 = 20_000;
        for is_row in [false, true] {
            let mut packed = PackedHistories::default();
            for number in (0..COUNT).chain(0..100) {
                packed.set(key(number), Some(history(number, is_row)));
            }
            let blocks = Vec::from_iter(packed.buckets.values().flatten());
            assert!(blocks.iter().all(|one| one.capacity() == BLOCK_BYTES));
            let entries: usize = blocks.iter().map(|one| one.len()).sum();
            let index: usize = packed.people.values().map(|one| size_of_val(&**one)).sum();
            assert!(entries + index < 48 * COUNT as usize, "{entries} + {index}");
            assert!(packed.shared.len() <= 2);
            packed.set(key(0), None);
            assert_eq!(packed.all_keys().len(), COUNT as usize - 1);
            assert_eq!(packed.count(), COUNT as usize - 1);
            assert_eq!(packed.keys_of(OneId::new(ShardId::FIRST, 0)), []);
            for number in 1..COUNT {
                assert_eq!(packed.get(key(number)), Some(history(number, is_row)));
                let person = OneId::new(ShardId::FIRST, number);
                assert_eq!(packed.keys_of(person), [key(number)]);
            }
        }
    }

    #[test]
    fn histories_of_any_length_share_the_blocks_of_a_bucket() {
        let key = |number: u32| AddressHash::from(u64::from(number));
        let long = |number: u32, length: u32| History {
            statements: vec![history(number, true).statements.remove(0); length as usize],
            ..history(number, true)
        };
        let mut packed = PackedHistories::default();
        for round in [0, 7, 3] {
            let length = |number: u32| 1 + (number + round) % 12;
            for number in 0..60 {
                packed.set(key(number), Some(long(number, length(number))));
            }
            for number in 0..60 {
                assert_eq!(packed.get(key(number)), Some(long(number, length(number))));
            }
            assert_eq!([packed.count(), packed.all_keys().len()], [60, 60]);
        }
    }
}
