//! Narrows the rows of a range of people to those close in time to a row of every [`Anchor`], a
//! condition that a match must include.
//!
//! Each person has one word, whose bits are time buckets. Anchors are applied one after the other:
//! the anchor's rows that are in a marked bucket mark the buckets around them, and only buckets
//! that were marked before stay marked. Bucket numbers wrap around at 64, which only keeps more
//! rows. A block is scanned once; later passes read only its remaining rows.

use std::ops::Range;

use tagma_core::segment::Anchor;

use super::block::Block;

/// The marked time buckets of a range of people, and the rows that are still in them. The buffers
/// are reused for every range.
#[derive(Debug, Default)]
pub(super) struct Candidates {
    positions: Range<u32>,
    /// Log2 of a bucket's width in microseconds.
    shift: u32,
    /// The marked buckets of each person of the range, one bit per bucket.
    buckets: Vec<u64>,
    /// The buckets that the current anchor has marked so far, per person.
    next: Vec<u64>,
    /// The numbers of the remaining rows, block after block. Only the first `used` entries are
    /// valid.
    rows: Vec<u32>,
    used: usize,
    /// By block: its part of `rows`, once it has been scanned.
    parts: Vec<Option<Range<usize>>>,
}

impl Candidates {
    /// Starts a new range of people, at `positions`, with all rows of `blocks` blocks as
    /// candidates.
    pub(super) fn reset(&mut self, positions: Range<u32>, anchors: &[Anchor], blocks: usize) {
        let reach = |anchor: &Anchor| anchor.before.saturating_add(anchor.after);
        // Buckets are so wide that an anchor row marks at most nine. With the largest shift, it may
        // mark all 16 that exist.
        self.shift = anchors.iter().map(reach).fold(4, i64::max).ilog2() - 2;
        self.buckets.clear();
        self.buckets.resize(positions.len(), u64::MAX);
        self.parts.clear();
        self.parts.resize(blocks, None);
        (self.positions, self.used) = (positions, 0);
    }

    /// Starts to collect the time buckets that the rows of the next anchor mark.
    pub(super) fn start_anchor(&mut self) {
        self.next.clear();
        self.next.resize(self.buckets.len(), 0);
    }

    /// Drops the buckets that were not marked since [`Self::start_anchor`].
    pub(super) fn finish_anchor(&mut self) {
        std::mem::swap(&mut self.buckets, &mut self.next);
    }

    /// Marks the buckets around a row of `anchor`.
    #[inline]
    pub(super) fn mark(&mut self, anchor: Anchor, position: u16, time: i64) {
        let place = usize::from(position) - self.positions.start as usize;
        self.next[place] |= self.buckets[place] & reached(anchor, time, self.shift);
    }

    /// [`Self::mark`] for the remaining rows of a block whose event code passes `is_anchor`.
    pub(super) fn mark_block(
        &mut self,
        anchor: Anchor,
        number: usize,
        block: Block<'_>,
        is_anchor: impl Fn(usize) -> bool,
    ) {
        let part = self.narrow(number, block);
        let (first, shift) = (self.positions.start as usize, self.shift);
        let (buckets, next) = (self.buckets.as_slice(), self.next.as_mut_slice());
        for row in self.rows[part].iter().map(|row| *row as usize) {
            if is_anchor(block.code(row)) {
                let place = usize::from(block.position(row)) - first;
                next[place] |= buckets[place] & reached(anchor, block.time(row), shift);
            }
        }
    }

    /// Whether a row is in a marked bucket of its person.
    #[inline]
    pub(super) fn contains(&self, position: u16, time: i64) -> bool {
        let place = usize::from(position) - self.positions.start as usize;
        has_bucket(self.buckets[place], time, self.shift)
    }

    /// The rows of block number `number` that are in a marked bucket, ascending.
    pub(super) fn rows_of(&mut self, number: usize, block: Block<'_>) -> &[u32] {
        let part = self.narrow(number, block);
        &self.rows[part]
    }

    /// Drops a block's rows outside the marked buckets, and returns its part of `rows`. The loops
    /// are branchless, because their tests cannot be predicted.
    fn narrow(&mut self, number: usize, block: Block<'_>) -> Range<usize> {
        let (buckets, first, shift) = (&self.buckets[..], self.positions.start as u16, self.shift);
        let marks = |position: u16| buckets[usize::from(position.wrapping_sub(first))];
        let part = self.parts[number].get_or_insert_with(|| {
            let (all, start) = (block.rows_of(self.positions.clone()), self.used);
            self.rows.resize(self.rows.len().max(start + all.len()), 0);
            let (slots, mut count) = (&mut self.rows[start..], 0_usize);
            // Most people have no marked bucket, so their rows' times need not be unpacked.
            for (row, position) in all.clone().zip(&block.positions[all]) {
                slots[count] = row as u32;
                count = count.wrapping_add(usize::from(marks(u16::from_le_bytes(*position)) != 0));
            }
            self.used += count;
            start..self.used
        });
        let (slots, mut count) = (&mut self.rows[part.clone()], 0_usize);
        for index in 0..slots.len() {
            let row = slots[index] as usize;
            slots[count] = row as u32;
            let is_kept = has_bucket(marks(block.position(row)), block.time(row), shift);
            count = count.wrapping_add(usize::from(is_kept));
        }
        part.end = part.start + count;
        part.clone()
    }
}

#[inline]
fn has_bucket(marks: u64, time: i64, shift: u32) -> bool {
    marks.wrapping_shr(time.wrapping_shr(shift) as u32) & 1 == 1
}

/// The buckets within the reach of an anchor row at `time`.
#[inline]
fn reached(anchor: Anchor, time: i64, shift: u32) -> u64 {
    let first = time.saturating_sub(anchor.before) >> shift;
    let last = time.saturating_add(anchor.after) >> shift;
    ((2_u64 << (last - first)) - 1).rotate_left(first as u32 % 64)
}
