//! `Generation`: the forward and reverse files with the identifiers of one range of the log.
//!
//! A checkpoint has few generations, and the older ones are larger. A new generation absorbs those
//! of similar size, so each identifier is rewritten only a logarithmic number of times (O'Neil et
//! al., "The log-structured merge-tree", 1996).

use std::hint::black_box;

use tagma_core::{LogIndex, OneId};

use super::Error;
use super::footer::{Footer, Kind};
use super::forward::{Bucket, Forward};
use super::mapping::prefetch;
use super::pages::Pages;
use super::reverse::Reverse;
use crate::key::IdentifierHash;
use crate::table::{BLOCK, Entry, LINE_ENTRIES, Link, bucket_of};

/// Cache lines of a bucket that are prefetched. Few buckets are longer.
const BUCKET_LINES: usize = 5;

/// Reads the bytes in a loop that does nothing else, so that their cache and TLB misses overlap.
#[inline(never)]
fn touch(bytes: &[&u8; BLOCK]) {
    black_box(bytes.iter().fold(0_u8, |all, byte| all ^ **byte));
}

/// Forward and reverse files that were written together.
#[derive(Debug)]
pub(crate) struct Generation {
    /// Log index of the checkpoint for which the generation was written.
    index: LogIndex,
    partition_bits: u32,
    forward: Vec<Forward>,
    reverse: Vec<Reverse>,
}

impl Generation {
    /// An empty generation with the index and partitioning of `footer`, that of its first file.
    pub(super) fn starting(footer: &Footer) -> Self {
        Self {
            index: footer.index,
            partition_bits: footer.partition_bits,
            forward: Vec::new(),
            reverse: Vec::new(),
        }
    }

    pub(super) fn index(&self) -> LogIndex {
        self.index
    }

    /// Adds the next file. Fails if it belongs to another generation or is out of order.
    pub(super) fn add(&mut self, pages: Pages) -> Result<(), Error> {
        let footer = *pages.footer();
        let (next, fits) = match footer.kind {
            Kind::Forward => {
                let is_first = self.reverse.is_empty();
                let same = is_first && footer.partition_bits == self.partition_bits;
                (self.forward.len(), same)
            }
            Kind::Reverse => (self.reverse.len(), true),
            Kind::State | Kind::Standalone => (0, false),
        };
        if !fits || footer.index != self.index || footer.partition as usize != next {
            return Err(
                pages.corrupt("it belongs to a different checkpoint or position in the file list")
            );
        }
        match footer.kind {
            Kind::Reverse => self.reverse.push(Reverse::open(pages)?),
            _ => self.forward.push(Forward::open(pages)?),
        }
        Ok(())
    }

    /// Whether no forward partition is missing, and the reverse files have one link per entry.
    pub(super) fn is_complete(&self) -> bool {
        let links = self
            .reverse
            .iter()
            .map(|file| file.pages().footer().records);
        1usize.checked_shl(self.partition_bits) == Some(self.forward.len())
            && links.sum::<u64>() == self.identifiers()
    }

    /// Number of identifier entries.
    pub(super) fn identifiers(&self) -> u64 {
        let entries = self
            .forward
            .iter()
            .map(|file| file.pages().footer().records);
        entries.sum()
    }

    pub(super) fn pages(&self) -> impl Iterator<Item = &Pages> {
        let forward = self.forward.iter().map(Forward::pages);
        forward.chain(self.reverse.iter().map(Reverse::pages))
    }

    /// Whether both generations map the same files (by inode).
    pub(super) fn is_same(&self, other: &Self) -> bool {
        let mut both = self.pages().zip(other.pages());
        self.pages().count() == other.pages().count() && both.all(|(a, b)| a.is_same_file(b))
    }

    /// Builds the bucket index of each forward file that has none.
    pub(super) fn mark(&self) -> Result<(), Error> {
        self.forward.iter().try_for_each(Forward::mark)
    }

    /// Heap bytes of the bucket indexes of its files.
    pub(super) fn marks_bytes(&self) -> usize {
        self.forward.iter().map(Forward::marks_bytes).sum()
    }

    /// Whether the generation may contain a hash that begins with `high`. If not, its bucket need
    /// not be read.
    #[inline]
    pub(crate) fn may_have(&self, high: u64) -> bool {
        self.file_of(high).is_some_and(|file| file.may_have(high))
    }

    /// The newest entry of a hash with an index at or below `at`.
    pub(super) fn find(&self, high: u64, low: u64, at: u64) -> Result<Option<Entry>, Error> {
        let wanted = IdentifierHash::from_parts(high, low).0;
        match self.file_of(high) {
            Some(file) => file.find_in(file.bucket(high)?, &wanted, at),
            None => Ok(None),
        }
    }

    /// The forward file that covers a hash.
    #[inline]
    fn file_of(&self, high: u64) -> Option<&Forward> {
        self.forward.get(bucket_of(high, self.partition_bits))
    }

    /// The bucket that a hash falls into.
    #[inline]
    fn bucket(&self, high: u64) -> Result<Bucket<'_>, Error> {
        self.file_of(high).map_or(Ok(&[]), |file| file.bucket(high))
    }

    /// Locates and prefetches the buckets of the first [`BLOCK`] hashes.
    ///
    /// Each bucket costs two cache misses. Tight loops over all hashes let these misses overlap.
    fn buckets(
        &self,
        highs: impl Iterator<Item = u64> + Clone,
    ) -> Result<[Bucket<'_>; BLOCK], Error> {
        let mut touched = 0;
        for high in highs.clone() {
            touched ^= self.file_of(high).map_or(0, |file| file.touch_bounds(high));
        }
        let mut buckets: [Bucket<'_>; BLOCK] = [&[]; BLOCK];
        let mut count = 0;
        for (bucket, high) in buckets.iter_mut().zip(highs) {
            *bucket = self.bucket(high)?;
            count += 1;
        }
        // Prefetch a fixed number of lines per bucket: a variable loop count would be mispredicted.
        for bucket in &buckets[..count] {
            let Some(last) = bucket.len().checked_sub(1) else {
                continue;
            };
            for line in 0..BUCKET_LINES {
                prefetch(&bucket[last.min(line * LINE_ENTRIES)][0]);
            }
        }
        black_box(touched);
        Ok(buckets)
    }

    /// For each of the first [`BLOCK`] hashes, the position in its forward file at which its search
    /// starts; `None` if it is known to be absent. Brings those entries into the CPU cache.
    pub(crate) fn starts(
        &self,
        highs: impl Iterator<Item = u64> + Clone,
    ) -> Result<[Option<usize>; BLOCK], Error> {
        let mut bytes: [&u8; BLOCK] = [&0; BLOCK];
        for (byte, high) in bytes.iter_mut().zip(highs.clone()) {
            *byte = self.file_of(high).map_or(&0, |file| file.start_byte(high));
        }
        touch(&bytes);
        let mut starts = [None; BLOCK];
        for ((start, byte), high) in starts.iter_mut().zip(&mut bytes).zip(highs) {
            if let Some(file) = self.file_of(high) {
                *start = file.start(high)?;
                *byte = start.map_or(*byte, |position| file.entry_byte(position));
            }
        }
        touch(&bytes);
        Ok(starts)
    }

    /// The newest entry of a hash, given its position from [`Generation::starts`].
    #[inline]
    pub(crate) fn find_from(
        &self,
        start: usize,
        high: u64,
        low: u64,
    ) -> Result<Option<Entry>, Error> {
        match self.file_of(high) {
            Some(file) => file.find_from(start, (u128::from(high) << 64) | u128::from(low)),
            None => Ok(None),
        }
    }

    /// All entries whose hash starts with `prefix`, those of one hash newest first.
    pub(crate) fn with_prefix(&self, prefix: u64) -> Result<Vec<Entry>, Error> {
        match self.file_of(prefix) {
            Some(file) => file.with_prefix(file.bucket(prefix)?, prefix).collect(),
            None => Ok(Vec::new()),
        }
    }

    /// Adds to `entries` all identifier entries of the OneIDs `origins`, which must be ascending.
    pub(super) fn entries_of(
        &self,
        origins: &[OneId],
        entries: &mut Vec<Entry>,
    ) -> Result<(), Error> {
        // The files cover disjoint, ascending ranges of OneIDs.
        for file in &self.reverse {
            let mut links = file.links_of(origins)?;
            links.dedup();
            for block in links.chunks(BLOCK) {
                self.follow(file, block, entries)?;
            }
        }
        Ok(())
    }

    /// Adds the entries to which `links`, a block of links from the file `of`, refer.
    fn follow(&self, of: &Reverse, links: &[Link], entries: &mut Vec<Entry>) -> Result<(), Error> {
        let buckets = self.buckets(links.iter().map(|link| link.prefix))?;
        for (link, bucket) in links.iter().zip(buckets) {
            let before = entries.len();
            let file = self.file_of(link.prefix).into_iter();
            for entry in file.flat_map(|file| file.with_prefix(bucket, link.prefix)) {
                entries.extend(Some(entry?).filter(|entry| entry.origin == link.origin));
            }
            if entries.len() == before {
                let reason = "a link refers to a missing identifier";
                return Err(of.pages().corrupt(reason));
            }
        }
        Ok(())
    }

    /// All entries in hash order, which is the concatenation of the partitions.
    pub(crate) fn entries(&self) -> impl Iterator<Item = Result<Entry, Error>> + '_ {
        self.forward.iter().flat_map(Forward::entries)
    }

    /// All links in OneID order.
    pub(super) fn links(&self) -> impl Iterator<Item = Result<Link, Error>> + '_ {
        self.reverse.iter().flat_map(Reverse::links)
    }
}
