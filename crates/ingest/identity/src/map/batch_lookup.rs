//! Looks up identifiers in blocks, so that their cache misses overlap.
//!
//! A random lookup misses the cache twice (directory, bucket), and the branch on its result stalls
//! the processor. So a block of lookups runs in three steps: locate all buckets, touch them all,
//! and only then search them. Before that, each table's filter and each generation's bucket index
//! rule out most absent identifiers, and recent duplicates are skipped.

use std::hint::black_box;

use super::{Error, Origin};
use crate::file::Generation;
use crate::key::IdentifierHash;
use crate::table::{BLOCK, Entry, LINE_ENTRIES, Table};

/// Number of recent identifiers to remember. Rows of one person are often close together.
const RECENT: usize = 256;

/// One identifier of a batched lookup, until it is found.
#[derive(Debug, Clone, Copy)]
pub(super) struct Wanted {
    high: u64,
    low: u64,
    /// Position of its result in the output.
    at: usize,
    is_found: bool,
}

/// A direct-mapped cache of the most recently looked-up identifiers, which detects duplicates.
#[derive(Debug)]
pub(super) struct Recent {
    slots: [Option<Wanted>; RECENT],
    /// (position of a duplicate, position of the result to copy to it).
    repeated: Vec<(usize, usize)>,
}

impl Recent {
    pub(super) fn new() -> Self {
        Self {
            slots: [None; RECENT],
            repeated: Vec::new(),
        }
    }

    /// Whether an identifier must be looked up. If not, [`Recent::answer`] fills in its result.
    #[inline]
    pub(super) fn is_new(&mut self, one: &Wanted) -> bool {
        let slot = &mut self.slots[one.low as usize % RECENT];
        match slot {
            Some(last) if (last.high, last.low) == (one.high, one.low) => {
                self.repeated.push((one.at, last.at));
                false
            }
            _ => {
                *slot = Some(*one);
                true
            }
        }
    }

    /// Copies the results to the duplicates. Call it after the new identifiers have been looked up.
    pub(super) fn answer(&mut self, found: &mut [Option<Origin>]) {
        for (at, same) in self.repeated.drain(..) {
            found[at] = found[same];
        }
    }
}

impl Wanted {
    pub(super) fn new(hash: IdentifierHash, at: usize) -> Self {
        Self {
            high: hash.high(),
            low: hash.low(),
            at,
            is_found: false,
        }
    }
}

/// Looks up `wanted` in one table, and removes the identifiers that it finds.
pub(super) fn in_table(table: &Table, wanted: &mut Vec<Wanted>, found: &mut [Option<Origin>]) {
    let mut places = [0; BLOCK];
    let places = sift(wanted, |high| table.may_have(high), &mut places);
    if places.is_empty() {
        return;
    }
    let mut buckets: [&[Entry]; BLOCK] = [&[]; BLOCK];
    for (bucket, place) in buckets.iter_mut().zip(places) {
        *bucket = table.bucket(wanted[*place].high);
    }
    let mut touched = 0;
    for bucket in &buckets[..places.len()] {
        for entry in bucket.iter().step_by(LINE_ENTRIES) {
            touched ^= entry.high;
        }
    }
    black_box(touched);
    for (bucket, place) in buckets.iter().zip(places) {
        let one = &mut wanted[*place];
        let (high, low) = (one.high, one.low);
        let same = |entry: &&Entry| entry.high == high && entry.low == low;
        if let Some(entry) = bucket.iter().find(same) {
            found[one.at] = Origin::of(entry);
            one.is_found = true;
        }
    }
    wanted.retain(|one| !one.is_found);
}

/// Looks up `wanted` in one generation of the checkpoint, and removes the identifiers that it
/// finds.
pub(super) fn in_generation(
    generation: &Generation,
    wanted: &mut Vec<Wanted>,
    found: &mut [Option<Origin>],
) -> Result<(), Error> {
    if wanted.is_empty() {
        return Ok(());
    }
    let starts = generation.starts(wanted.iter().map(|one| one.high))?;
    for (one, start) in wanted.iter_mut().zip(starts) {
        if let Some(start) = start
            && let Some(entry) = generation.find_from(start, one.high, one.low)?
        {
            found[one.at] = Origin::of(&entry);
            one.is_found = true;
        }
    }
    wanted.retain(|one| !one.is_found);
    Ok(())
}

/// The positions in `wanted` that pass `may_have`. Branchless, because the outcome is
/// unpredictable.
#[inline]
fn sift<'a>(
    wanted: &[Wanted],
    may_have: impl Fn(u64) -> bool,
    places: &'a mut [usize; BLOCK],
) -> &'a [usize] {
    let mut count = 0;
    for (place, one) in wanted.iter().enumerate().take(BLOCK) {
        places[count] = place;
        count += usize::from(may_have(one.high));
    }
    &places[..count]
}
