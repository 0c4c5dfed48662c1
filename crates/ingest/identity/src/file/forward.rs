//! Forward files: entries in hash order and a bucket directory; one file per hash prefix.
//!
//! Body: entries of 32 bytes, zeros to the end of the page, then u32 positions of the buckets.

use std::cmp::Ordering;
use std::ops::Range;
use std::path::Path;
use std::sync::OnceLock;

use tagma_core::LogIndex;

use super::bucket_index::BucketIndex;
use super::footer::{Footer, Kind, PAGE_BYTES};
use super::pages::Pages;
use super::writer::Writer;
use super::{CheckpointFile, Error};
use crate::key::KeyFingerprint;
use crate::table::{Entry, bucket_bits, bucket_of};

/// The maximum bits of a bucket number. The writer counts entries at this resolution, because their
/// total is not known until the end.
const COUNTED_BITS: u32 = 18;

/// Entries decoded at a time when a file is read from end to end.
const PAGE_ENTRIES: usize = PAGE_BYTES / Entry::BYTES;

/// The encoded entries that share a hash prefix.
pub(crate) type Bucket<'a> = &'a [[u8; Entry::BYTES]];

/// One forward file: the entries of one hash partition of a generation.
#[derive(Debug)]
pub(super) struct Forward {
    pages: Pages,
    entries: usize,
    directory_at: usize,
    /// The in-memory bucket index. Unset until [`Forward::mark`] has built it.
    marks: OnceLock<BucketIndex>,
}

/// The bits of a hash below those that choose the partition.
#[inline]
fn below_partition(high: u64, partition_bits: u32) -> u64 {
    high << partition_bits
}

impl Forward {
    pub(super) fn open(pages: Pages) -> Result<Self, Error> {
        let footer = pages.footer();
        let entries = usize::try_from(footer.records).ok();
        let directory_at = entries
            .and_then(|entries| entries.checked_mul(Entry::BYTES))
            .and_then(|bytes| bytes.checked_next_multiple_of(PAGE_BYTES));
        let directory_bytes = 1usize
            .checked_shl(footer.bucket_bits)
            .filter(|_| footer.bucket_bits <= COUNTED_BITS)
            .map(|buckets| (buckets + 1) * 4);
        match (entries, directory_at, directory_bytes) {
            (Some(entries), Some(at), Some(bytes))
                if at.checked_add(bytes) == Some(pages.body_bytes()) =>
            {
                Ok(Self {
                    pages,
                    entries,
                    directory_at: at,
                    marks: OnceLock::new(),
                })
            }
            _ => Err(pages.corrupt("its counts do not match its size")),
        }
    }

    pub(super) fn pages(&self) -> &Pages {
        &self.pages
    }

    /// Heap bytes of the bucket index.
    pub(super) fn marks_bytes(&self) -> usize {
        self.marks.get().map_or(0, BucketIndex::memory_bytes)
    }

    /// Whether the file may contain a hash of its partition. Always true without a bucket index.
    #[inline]
    pub(super) fn may_have(&self, high: u64) -> bool {
        let below = below_partition(high, self.pages.footer().partition_bits);
        let marks = self.marks.get();
        marks.is_none_or(|marks| marks.start(below).is_some())
    }

    /// A byte of the memory that [`Forward::start`] reads, for bringing it into the CPU cache.
    #[inline]
    pub(super) fn start_byte(&self, high: u64) -> &u8 {
        match self.marks.get() {
            Some(marks) => marks.byte(below_partition(high, self.pages.footer().partition_bits)),
            None => self.pages.byte(self.bounds_at(high)),
        }
    }

    /// The position from which a hash of this partition is searched; `None` if it is not here.
    #[inline]
    pub(super) fn start(&self, high: u64) -> Result<Option<usize>, Error> {
        if let Some(marks) = self.marks.get() {
            return Ok(marks.start(below_partition(high, self.pages.footer().partition_bits)));
        }
        let bounds = self.bounds(high)?;
        Ok((!bounds.is_empty()).then_some(bounds.start))
    }

    /// A byte of the entry at `position`, for bringing it into the CPU cache.
    #[inline]
    pub(super) fn entry_byte(&self, position: usize) -> &u8 {
        self.pages.byte(position * Entry::BYTES)
    }

    /// The newest entry of a hash, given its [`Forward::start`].
    #[inline]
    pub(super) fn find_from(&self, start: usize, wanted: u128) -> Result<Option<Entry>, Error> {
        for position in start..self.entries {
            let bytes = self.pages.read(position * Entry::BYTES, Entry::BYTES)?;
            let (Some(entry), Some(hash)) = (bytes.first_chunk(), bytes.first_chunk()) else {
                break;
            };
            match u128::from_be_bytes(*hash).cmp(&wanted) {
                Ordering::Less => {}
                Ordering::Equal => return self.decode(entry).map(Some),
                Ordering::Greater => break,
            }
        }
        Ok(None)
    }

    /// Builds the bucket index, unless it exists. Reads all entries.
    pub(super) fn mark(&self) -> Result<(), Error> {
        if self.marks.get().is_some() {
            return Ok(());
        }
        let bytes = self.pages.read(0, self.entries * Entry::BYTES)?;
        let (entries, _) = bytes.as_chunks::<{ Entry::BYTES }>();
        let bits = self.pages.footer().partition_bits;
        let marks = BucketIndex::new(entries.iter().map(|entry| {
            let high = entry.first_chunk().copied().map_or(0, u64::from_be_bytes);
            below_partition(high, bits)
        }));
        self.marks.get_or_init(|| marks);
        Ok(())
    }

    /// The offset of the directory slot that has the bounds of a hash's bucket.
    #[inline]
    fn bounds_at(&self, high: u64) -> usize {
        let footer = self.pages.footer();
        let below = below_partition(high, footer.partition_bits);
        self.directory_at + bucket_of(below, footer.bucket_bits) * 4
    }

    /// Brings the directory slot that [`Forward::bucket`] reads into the CPU cache.
    #[inline]
    pub(super) fn touch_bounds(&self, high: u64) -> u8 {
        *self.pages.byte(self.bounds_at(high))
    }

    /// Bytes of the entries in the bucket of a hash of this partition.
    #[inline]
    pub(super) fn bucket(&self, high: u64) -> Result<Bucket<'_>, Error> {
        let bounds = self.bounds(high)?;
        let (offset, length) = (bounds.start * Entry::BYTES, bounds.len() * Entry::BYTES);
        Ok(self.pages.read(offset, length)?.as_chunks().0)
    }

    /// The positions of the entries in the bucket of a hash.
    #[inline]
    fn bounds(&self, high: u64) -> Result<Range<usize>, Error> {
        let bounds = self.pages.read(self.bounds_at(high), 8)?;
        let (words, _) = bounds.as_chunks::<4>();
        let (from, to) = match words {
            [from, to] => (u32::from_le_bytes(*from), u32::from_le_bytes(*to)),
            _ => (0, 0),
        };
        if from > to || to as usize > self.entries {
            return Err(self.pages.corrupt("a bucket points outside the entries"));
        }
        Ok(from as usize..to as usize)
    }

    fn decode(&self, bytes: &[u8; Entry::BYTES]) -> Result<Entry, Error> {
        Entry::from_bytes(bytes).ok_or_else(|| self.pages.corrupt("an entry has no valid OneID"))
    }

    /// The newest entry of a hash with an index at or below `at`, in the hash's bucket.
    #[inline]
    pub(super) fn find_in(
        &self,
        bucket: Bucket<'_>,
        wanted: &[u8; 16],
        at: u64,
    ) -> Result<Option<Entry>, Error> {
        for bytes in bucket {
            if bytes[..16] == *wanted {
                let entry = self.decode(bytes)?;
                if entry.index() <= at {
                    return Ok(Some(entry));
                }
            }
        }
        Ok(None)
    }

    /// The entries of a bucket whose hash starts with `prefix`.
    pub(super) fn with_prefix<'a>(
        &'a self,
        bucket: Bucket<'a>,
        prefix: u64,
    ) -> impl Iterator<Item = Result<Entry, Error>> + 'a {
        let same = bucket.iter();
        same.filter(move |bytes| bytes[..8] == prefix.to_be_bytes())
            .map(|bytes| self.decode(bytes))
    }

    /// All entries in hash order.
    pub(super) fn entries(&self) -> impl Iterator<Item = Result<Entry, Error>> + '_ {
        let starts = (0..self.entries).step_by(PAGE_ENTRIES);
        starts.flat_map(move |start| {
            let count = PAGE_ENTRIES.min(self.entries - start);
            let page = self.pages.read(start * Entry::BYTES, count * Entry::BYTES);
            let (bytes, failed) = match page {
                Ok(bytes) => (bytes, None),
                Err(error) => (&[][..], Some(Err(error))),
            };
            let (entries, _) = bytes.as_chunks::<{ Entry::BYTES }>();
            let decoded = entries.iter().map(|bytes| self.decode(bytes));
            failed.into_iter().chain(decoded)
        })
    }
}

/// Writes the forward files of a checkpoint from one stream in hash order.
pub(super) struct ForwardWriter<'a> {
    dir: &'a Path,
    index: LogIndex,
    fingerprint: KeyFingerprint,
    partition_bits: u32,
    finished: Vec<CheckpointFile>,
    current: Partition,
}

/// The file that is being written.
struct Partition {
    writer: Writer,
    records: u64,
    /// Number of entries in each bucket, shifted by one so that prefix sums give bucket starts.
    counts: Vec<u32>,
}

impl Partition {
    fn create(dir: &Path, index: LogIndex, number: usize) -> Result<Self, Error> {
        let name = format!("identity-{:010x}-forward-{number:05}.tgm", index.0);
        Ok(Self {
            writer: Writer::create(dir, name)?,
            records: 0,
            counts: vec![0; (1 << COUNTED_BITS) + 1],
        })
    }

    /// Writes the bucket directory at a resolution that fits the entries, and returns its bits.
    fn write_directory(&mut self) -> Result<u32, Error> {
        let bits = bucket_bits(self.records as usize).min(COUNTED_BITS);
        self.writer.pad_page()?;
        let mut before = 0u32;
        for (number, count) in self.counts.iter().enumerate() {
            before += count;
            if number % (1 << (COUNTED_BITS - bits)) == 0 {
                self.writer.write(&before.to_le_bytes())?;
            }
        }
        Ok(bits)
    }
}

impl<'a> ForwardWriter<'a> {
    pub(super) fn new(
        dir: &'a Path,
        index: LogIndex,
        fingerprint: KeyFingerprint,
        partition_bits: u32,
    ) -> Result<Self, Error> {
        Ok(Self {
            dir,
            index,
            fingerprint,
            partition_bits,
            finished: Vec::new(),
            current: Partition::create(dir, index, 0)?,
        })
    }

    /// Adds the next entry; a partition holds at most 2³² − 1.
    #[inline]
    pub(super) fn push(&mut self, entry: &Entry) -> Result<(), Error> {
        let number = bucket_of(entry.high, self.partition_bits);
        while self.finished.len() < number {
            let next = Partition::create(self.dir, self.index, self.finished.len() + 1)?;
            let done = std::mem::replace(&mut self.current, next);
            self.seal(done)?;
        }
        let below = below_partition(entry.high, self.partition_bits);
        // Shifted by one, so that the prefix sum at a bucket counts the entries before it.
        self.current.counts[bucket_of(below, COUNTED_BITS) + 1] += 1;
        self.current.records += 1;
        self.current.writer.write(&entry.to_bytes())
    }

    /// Finishes writing, and returns the files of all partitions, empty ones included.
    pub(super) fn finish(mut self) -> Result<Vec<CheckpointFile>, Error> {
        for number in self.finished.len() + 1..1 << self.partition_bits {
            let next = Partition::create(self.dir, self.index, number)?;
            let done = std::mem::replace(&mut self.current, next);
            self.seal(done)?;
        }
        let (partition_bits, index) = (self.partition_bits, self.index);
        let number = self.finished.len();
        let last = seal(
            self.current,
            number,
            partition_bits,
            index,
            self.fingerprint,
        )?;
        self.finished.push(last);
        Ok(self.finished)
    }

    fn seal(&mut self, partition: Partition) -> Result<(), Error> {
        let number = self.finished.len();
        let (bits, index) = (self.partition_bits, self.index);
        let file = seal(partition, number, bits, index, self.fingerprint)?;
        self.finished.push(file);
        Ok(())
    }
}

fn seal(
    mut partition: Partition,
    number: usize,
    partition_bits: u32,
    index: LogIndex,
    fingerprint: KeyFingerprint,
) -> Result<CheckpointFile, Error> {
    let bucket_bits = partition.write_directory()?;
    partition.writer.finish(Footer {
        kind: Kind::Forward,
        partition: number as u32,
        partition_bits,
        bucket_bits,
        index,
        fingerprint,
        records: partition.records,
        first: 0,
        last: 0,
    })
}
