//! `Journal`: a growing array that is stored in the objects of one record.
//!
//! An object is a MessagePack array of `[index, item]` pairs, and a later pair replaces an earlier
//! one with the same index. Items are arrays of their fields, without names, because a campaign can
//! have millions: only add fields at the end, with a default.

use std::{collections::BTreeMap, ops::Range, sync::Arc};

use serde::{Serialize, de::DeserializeOwned};
use tagma_core::{
    ErrorKind,
    catalog::{Expected, ObjectRef, Record, RecordChange},
};

use super::items::Items;
use crate::{Error, Host, Result, codec::put_record};

/// Maximum number of items in one object.
const OBJECT_ITEMS_MAX: usize = 20_000;
/// Number of objects that are not full at which they are compacted.
const SMALL_OBJECTS_MAX: usize = 24;
/// Decoding an item costs at least as much as visiting this many in memory.
const DECODE_COST: usize = 8;

/// What a journal can hold.
pub(crate) trait JournalItem: Clone + DeserializeOwned + Send + Sync {
    /// Lets the items that were read from one object share their equal parts.
    fn share_memory(_items: &mut [(usize, Self)]) {}
}

/// The items of a record, and the objects that they were read from. Clones share their memory.
#[derive(Debug, Clone)]
pub(crate) struct Journal<T> {
    items: Items<T>,
    /// Each object, with the indexes that it sets.
    objects: Vec<(ObjectRef, IndexRuns)>,
}

/// A list of indexes as runs of consecutive ones. Items that are added or advance together form
/// one run.
#[derive(Debug, Clone)]
struct IndexRuns {
    runs: Arc<[Range<u32>]>,
    count: usize,
}

impl IndexRuns {
    fn new(indexes: impl Iterator<Item = usize>) -> Self {
        let mut runs: Vec<Range<u32>> = Vec::new();
        let mut count = 0;
        for index in indexes {
            let start = index as u32;
            let end = start.saturating_add(1);
            match runs.last_mut() {
                Some(run) if run.end == start => run.end = end,
                _ => runs.push(start..end),
            }
            count += 1;
        }
        Self {
            runs: runs.into(),
            count,
        }
    }

    fn to_vec(&self) -> Vec<usize> {
        let indexes = self.runs.iter().cloned().flatten();
        indexes.map(|index| index as usize).collect()
    }
}

impl<T> Default for Journal<T> {
    fn default() -> Self {
        Self {
            items: Items::default(),
            objects: Vec::new(),
        }
    }
}

/// The expectation that a record is still as it was read.
pub(crate) fn unchanged(record: Option<&Record>) -> Expected {
    record.map_or(Expected::Absent, |record| {
        Expected::Revision(record.revision)
    })
}

fn corrupt(object: &ObjectRef, problem: &str) -> Error {
    Error::corrupt(format!("cannot decode `{}`: {problem}", object.key))
}

/// The indexes and items in one object of a journal.
pub(super) async fn read_object<T: DeserializeOwned>(
    host: &dyn Host,
    object: &ObjectRef,
) -> Result<Vec<(usize, T)>> {
    let bytes = host.get(object).await.map_err(|error| match error.kind() {
        // A concurrent compaction has dropped the object: the next attempt succeeds.
        ErrorKind::NotFound => Error::new(ErrorKind::Unavailable, error.to_string()),
        _ => error,
    })?;
    // Structs are stored as arrays here, which `tagma_core::msgpack` does not decode.
    rmp_serde::from_slice(&bytes).map_err(|error| corrupt(object, &error.to_string()))
}

/// Stores indexes and items as one object of a journal.
pub(super) async fn write_object<T: Serialize + Sync>(
    host: &dyn Host,
    pairs: &[(usize, T)],
) -> Result<ObjectRef> {
    let bytes = rmp_serde::to_vec(pairs).expect("stored types have no fallible fields");
    host.put(bytes.into()).await
}

impl<T: JournalItem> Journal<T> {
    pub(crate) fn items(&self) -> &Items<T> {
        &self.items
    }

    /// For a reader who has decoded the first `read` of a record's `objects`: how many leading
    /// objects the items can replace, if visiting all items is cheaper than decoding those. The
    /// record must not be older than the items.
    pub(super) fn replaceable_objects(&self, objects: &[ObjectRef], read: usize) -> Option<usize> {
        let pairs = self.objects.iter().zip(objects);
        let common = pairs.take_while(|(known, now)| known.0 == **now).count();
        let unread = self.objects.iter().take(common).skip(read);
        let saved: usize = unread.map(|(_, indexes)| indexes.count).sum();
        (saved * DECODE_COST > self.items.len()).then_some(common)
    }

    /// Catches up with `record`, which is the only way in which the items change.
    pub(crate) async fn load(&mut self, host: &dyn Host, record: Option<&Record>) -> Result<()> {
        self.load_with(host, record, |_, _, _| {}).await
    }

    /// Like `load`, and calls `on_change` with each index, its previous item and its new one.
    pub(crate) async fn load_with(
        &mut self,
        host: &dyn Host,
        record: Option<&Record>,
        mut on_change: impl FnMut(usize, Option<&T>, &T) + Send,
    ) -> Result<()> {
        let mut objects: Vec<ObjectRef> = Vec::new();
        objects.extend(
            record
                .iter()
                .flat_map(|record| record.objects.iter().cloned()),
        );
        let pairs = self.objects.iter().zip(&objects);
        let common = pairs
            .take_while(|(known, object)| known.0 == **object)
            .count();
        // A compacted object has the newest items of those that it replaces.
        self.objects.truncate(common);
        for object in objects.split_off(common) {
            let mut pairs = read_object::<T>(host, &object).await?;
            T::share_memory(&mut pairs);
            let indexes = IndexRuns::new(pairs.iter().map(|pair| pair.0));
            for (index, item) in pairs {
                if index > self.items.len() {
                    let problem = format!("the items before {index} are missing");
                    return Err(corrupt(&object, &problem));
                }
                on_change(index, self.items.get(index), &item);
                self.items.set(index, item);
            }
            self.objects.push((object, indexes));
        }
        Ok(())
    }
}

impl<T: Serialize + Send + Sync> Journal<T> {
    /// Stores `changes`, and returns all objects that the record must name for them to apply. New
    /// items must have the next indexes.
    pub(crate) async fn stage(
        &self,
        host: &dyn Host,
        changes: &[(usize, T)],
    ) -> Result<Vec<ObjectRef>> {
        let (kept, compacted) = self.objects.split_at(self.objects_to_keep());
        let mut pairs = Vec::from_iter(changes.iter().rev().map(|(index, item)| (*index, item)));
        let mut is_listed = vec![false; self.items.len() * usize::from(!compacted.is_empty())];
        for index in compacted.iter().flat_map(|(_, indexes)| indexes.to_vec()) {
            if !std::mem::replace(&mut is_listed[index], true) {
                pairs.push((index, &self.items[index]));
            }
        }
        // The sort is stable, so the newest item of each index remains.
        pairs.sort_by_key(|pair| pair.0);
        pairs.dedup_by_key(|pair| pair.0);
        let mut objects = Vec::from_iter(kept.iter().map(|(object, _)| object.clone()));
        for chunk in pairs.chunks(OBJECT_ITEMS_MAX) {
            objects.push(write_object(host, chunk).await?);
        }
        Ok(objects)
    }

    /// Replaces items in every object that has a version of them, so that no older one remains.
    /// Returns all objects that the record must name.
    pub(crate) async fn rewrite(
        &self,
        host: &dyn Host,
        replaced: &BTreeMap<usize, T>,
    ) -> Result<Vec<ObjectRef>> {
        let mut objects = Vec::new();
        for (object, indexes) in &self.objects {
            let indexes = indexes.to_vec();
            if !indexes.iter().any(|index| replaced.contains_key(index)) {
                objects.push(object.clone());
                continue;
            }
            let pair = |&index: &usize| (index, replaced.get(&index).unwrap_or(&self.items[index]));
            objects.push(write_object(host, &Vec::from_iter(indexes.iter().map(pair))).await?);
        }
        Ok(objects)
    }

    /// The change that applies `changes` to a record whose body is empty.
    pub(crate) async fn stage_record(
        &self,
        host: &dyn Host,
        key: String,
        record: Option<&Record>,
        changes: &[(usize, T)],
    ) -> Result<RecordChange> {
        let objects = self.stage(host, changes).await?;
        Ok(put_record(
            key,
            unchanged(record),
            &serde_json::Map::new(),
            objects,
        ))
    }

    /// How many leading objects the next change does not rewrite.
    fn objects_to_keep(&self) -> usize {
        let sizes = self.objects.iter().map(|(_, indexes)| indexes.count);
        if sizes.clone().sum::<usize>() > 3 * self.items.len() + OBJECT_ITEMS_MAX {
            return 0;
        }
        // Counting only small objects keeps a large advance from rewriting its own full ones.
        let small = sizes
            .clone()
            .filter(|&size| size < OBJECT_ITEMS_MAX)
            .count();
        if small < SMALL_OBJECTS_MAX {
            return self.objects.len();
        }
        sizes.take_while(|&size| size == OBJECT_ITEMS_MAX).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_indexes_form_one_run_and_keep_their_order() {
        let listed = [0, 1, 2, 7, 9, 10, 3];
        let indexes = IndexRuns::new(listed.into_iter());
        assert_eq!(indexes.runs.to_vec(), [0..3, 7..8, 9..11, 3..4]);
        assert_eq!(indexes.count, listed.len());
        assert_eq!(indexes.to_vec(), listed);
    }

    impl JournalItem for u8 {}

    #[test]
    fn items_replace_only_objects_that_the_record_still_has_and_that_are_worth_it() {
        let object = |key: &str| ObjectRef {
            key: key.to_owned(),
            bytes: 1,
        };
        let mut journal = Journal::<u8>::default();
        for (key, indexes) in [("a", 0..50), ("b", 50..100), ("c", 3..4)] {
            for index in indexes.clone() {
                journal.items.set(index, 0);
            }
            journal.objects.push((object(key), IndexRuns::new(indexes)));
        }
        let appended = ["a", "b", "c", "d"].map(object);
        let found = [0, 1, 2, 4].map(|read| journal.replaceable_objects(&appended, read));
        assert_eq!(found, [Some(3), Some(3), None, None]);
        let rewritten = ["a", "x", "c"].map(object);
        let found = [0, 1].map(|read| journal.replaceable_objects(&rewritten, read));
        assert_eq!(found, [Some(1), None]);
        let empty = Journal::<u8>::default();
        assert_eq!(empty.replaceable_objects(&appended, 0), None);
    }
}
