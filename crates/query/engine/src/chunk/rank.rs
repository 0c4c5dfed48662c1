//! The rank of a position in a stored set: the number of the set's positions before it.

use super::{Container, apply::run_bounds};

/// The number of bitmap bytes that share one entry of a [`RankIndex`].
const BLOCK_BYTES: usize = 32;

/// The number of positions before each block of a bitmap, or before each run.
#[derive(Debug)]
pub(crate) struct RankIndex(Box<[u16]>);

impl RankIndex {
    /// Indexes a container that has passed [`Container::check`].
    pub(crate) fn new(container: &Container<'_>) -> Self {
        let mut total = 0_u16;
        let before = |count: u32| {
            let start = total;
            // Only the total after the last entry can wrap, and it is not stored.
            total = total.wrapping_add(count as u16);
            start
        };
        Self(match container {
            Container::Prefix(_) | Container::Array(_) => Box::default(),
            Container::Bitmap(bytes) => bytes.chunks(BLOCK_BYTES).map(ones).map(before).collect(),
            Container::Runs(runs) => {
                let bounds = runs.iter().map(|run| run_bounds(*run));
                bounds.map(|(start, end)| end - start).map(before).collect()
            }
        })
    }

    /// The rank of `position` in the indexed container; `None` if it is not in it.
    pub(crate) fn rank(&self, container: &Container<'_>, position: u16) -> Option<usize> {
        let at = usize::from(position);
        match container {
            Container::Prefix(len) => (u32::from(position) < *len).then_some(at),
            Container::Array(_) => container.rank(position),
            Container::Bitmap(bytes) => {
                let word = u64::from_le_bytes(bytes.as_chunks().0[at / 64]);
                (word >> (at % 64) & 1 == 1).then(|| {
                    let block = at / 8 / BLOCK_BYTES;
                    let words = ones(&bytes[block * BLOCK_BYTES..at / 64 * 8]);
                    let bits = (word & !(u64::MAX << (at % 64))).count_ones();
                    usize::from(self.0[block]) + (words + bits) as usize
                })
            }
            Container::Runs(runs) => {
                let after = runs.partition_point(|run| run_bounds(*run).0 as usize <= at);
                let run = after.checked_sub(1)?;
                let (start, end) = run_bounds(runs[run]);
                (at < end as usize).then(|| usize::from(self.0[run]) + at - start as usize)
            }
        }
    }
}

/// The number of one bits in `bytes`, whose length must be a multiple of eight.
pub(super) fn ones(bytes: &[u8]) -> u32 {
    let words = bytes.as_chunks().0.iter();
    let counts = words.map(|word| u64::from_le_bytes(*word).count_ones());
    counts.fold(0, u32::wrapping_add)
}
