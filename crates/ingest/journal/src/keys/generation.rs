//! `Generation`: sorted entries, in files that each cover an equal range of hashes.
//!
//! A file's range is divided into one bucket per four entries, plus one. Its body has:
//!
//! | bytes | field |
//! | --- | --- |
//! | 12 per bucket | a Bloom filter of its keys (u64 LE), and the end of its entries (u32 LE) |
//! | the rest | the entries |
//!
//! The filters let about 99 of 100 lookups of a new key avoid the entries.

use std::{hint::black_box, sync::Arc};

use tagma_identity::file::{Error, MapDirectory, MapFile};

use super::{
    entry::{Entry, SortedEntries, field},
    row_keys::KeyHash,
};

const BUCKET_BYTES: usize = 12;

/// At least one file.
#[derive(Clone, Copy)]
pub(super) struct Generation<'a>(pub(super) &'a [Arc<MapFile>]);

fn bucket_count(entries: u64) -> usize {
    (entries / 4 + 1) as usize
}

/// Which of `parts` equal ranges contains `position`, and the position within that range.
fn divide(position: u32, parts: usize) -> (usize, u32) {
    let scaled = u64::from(position) * parts as u64;
    ((scaled >> 32) as usize, scaled as u32)
}

fn filter_bits(key: KeyHash) -> u64 {
    let bit = |shift: u32| 1_u64 << ((key.0[2] >> shift) & 63);
    bit(0) | bit(6) | bit(12) | bit(18)
}

fn entry_bytes(file: &MapFile) -> &[u8] {
    &file.body()[bucket_count(file.records()) * BUCKET_BYTES..]
}

impl<'a> Generation<'a> {
    /// The length of all entries.
    pub(super) fn bytes(self) -> usize {
        self.0.iter().map(|file| entry_bytes(file).len()).sum()
    }

    /// The file of a key, and the offset of its bucket there.
    #[inline]
    fn bucket(self, key: KeyHash) -> (&'a MapFile, usize) {
        let (number, position) = divide(key.0[0], self.0.len());
        let file: &MapFile = &self.0[number];
        let bucket = divide(position, bucket_count(file.records())).0;
        (file, bucket * BUCKET_BYTES)
    }

    /// The entries of a key's bucket; none if its filter rules the key out.
    #[inline]
    fn candidates(self, key: KeyHash) -> &'a [u8] {
        let (file, bucket) = self.bucket(key);
        let body = file.body();
        if filter_bits(key) & !u64::from_le_bytes(field(body, bucket)) != 0 {
            return &[];
        }
        let offset = |at| u32::from_le_bytes(field(body, at)) as usize;
        let start = bucket.checked_sub(4).map_or(0, offset);
        &entry_bytes(file)[start..offset(bucket + 8)]
    }

    pub(super) fn get(self, key: KeyHash) -> Option<Entry<'a>> {
        Entry::all(self.candidates(key)).find(|entry| entry.key == key)
    }

    /// Brings the buckets and entries of `keys` into the processor's cache, and removes the keys
    /// that it probably has.
    pub(super) fn touch(self, keys: &mut Vec<KeyHash>) {
        for key in &*keys {
            let (file, bucket) = self.bucket(*key);
            black_box(file.body()[bucket]);
        }
        keys.retain(|key| {
            let bytes = self.candidates(*key);
            let Some(last) = bytes.len().checked_sub(1) else {
                return true;
            };
            black_box(bytes[0] ^ bytes[last / 2] ^ bytes[last]);
            false
        });
    }

    pub(super) fn entries(self) -> SortedEntries<'a> {
        Box::new(self.0.iter().flat_map(|file| Entry::all(entry_bytes(file))))
    }
}

/// Writes a generation of `count` files.
pub(super) fn write(
    directory: &MapDirectory,
    entries: SortedEntries<'_>,
    count: usize,
) -> Result<Vec<Arc<MapFile>>, Error> {
    let mut entries = entries.peekable();
    let mut files = Vec::with_capacity(count);
    let mut own: Vec<Entry<'_>> = Vec::new();
    let mut body: Vec<u8> = Vec::new();
    for number in 0..count {
        own.clear();
        while let Some(entry) = entries.next_if(|one| divide(one.key.0[0], count).0 == number) {
            own.push(entry);
        }
        let buckets = bucket_count(own.len() as u64);
        let bucket_of = |key: KeyHash| divide(divide(key.0[0], count).1, buckets).0;
        body.clear();
        body.resize(buckets * BUCKET_BYTES, 0);
        let mut rest = own.iter().peekable();
        for bucket in 0..buckets {
            let mut filter = 0_u64;
            while let Some(entry) = rest.next_if(|one| bucket_of(one.key) == bucket) {
                filter |= filter_bits(entry.key);
                body.extend_from_slice(entry.bytes);
            }
            let end = (body.len() - buckets * BUCKET_BYTES) as u32;
            let slot = &mut body[bucket * BUCKET_BYTES..];
            slot[..8].copy_from_slice(&filter.to_le_bytes());
            slot[8..BUCKET_BYTES].copy_from_slice(&end.to_le_bytes());
        }
        files.push(directory.write(&body, own.len() as u64)?);
    }
    Ok(files)
}
