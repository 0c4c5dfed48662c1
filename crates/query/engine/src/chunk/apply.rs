//! Set operations between a [`ChunkSet`] and a stored [`Container`], which is read in place.

use super::{
    ChunkSet, Container,
    set::{clear_range, set_range},
};
use crate::kernel::{self, BITMAP_BYTES, Words};

/// Start and end of a stored run.
pub(super) fn run_bounds(run: [u8; 4]) -> (u32, u32) {
    let start = u32::from(u16::from_le_bytes([run[0], run[1]]));
    let more = u32::from(u16::from_le_bytes([run[2], run[3]]));
    // A corrupt run could extend past the chunk. Clamp it, so that it cannot cause a panic.
    (start, (start + more + 1).min(super::CHUNK_ORDINALS))
}

/// Calls `visit(start, end)` for each run of ones in a word whose first bit is position `base`.
pub(super) fn runs_of_word(word: u64, base: u32, visit: &mut impl FnMut(u32, u32)) {
    let mut rest = word;
    while rest != 0 {
        let start = rest.trailing_zeros();
        let length = (rest >> start).trailing_ones();
        visit(base + start, base + start + length);
        if start + length == 64 {
            return;
        }
        rest &= u64::MAX << (start + length);
    }
}

impl ChunkSet {
    /// `self ∩ other`.
    pub fn and_container(&mut self, other: &Container<'_>) {
        match other {
            Container::Prefix(len) => self.truncate(*len),
            _ if self.prefix == Some(0) => {}
            Container::Array(values) => {
                let mut listed: Words = [0; super::CHUNK_WORDS];
                kernel::or_array(&mut listed, values);
                kernel::and_words(self.words_mut(), &listed);
            }
            Container::Bitmap(bytes) => match self.prefix {
                Some(len) => {
                    self.load(bytes);
                    self.truncate(len);
                }
                None => kernel::and_bytes(&mut self.words, bytes),
            },
            Container::Runs(runs) => {
                let words = self.words_mut();
                let mut done = 0;
                for run in *runs {
                    let (start, end) = run_bounds(*run);
                    clear_range(words, done, start);
                    done = end;
                }
                clear_range(words, done, super::CHUNK_ORDINALS);
            }
        }
    }

    /// `self ∪ other`.
    pub fn or_container(&mut self, other: &Container<'_>) {
        match other {
            Container::Prefix(len) => self.insert_range(0, *len),
            Container::Array(values) => kernel::or_array(self.words_mut(), values),
            Container::Bitmap(bytes) => match self.prefix {
                Some(0) => self.load(bytes),
                _ => kernel::or_bytes(self.words_mut(), bytes),
            },
            Container::Runs(runs) => {
                let words = self.words_mut();
                for run in *runs {
                    let (start, end) = run_bounds(*run);
                    set_range(words, start, end);
                }
            }
        }
    }

    /// `self ∖ other`.
    pub fn and_not_container(&mut self, other: &Container<'_>) {
        match other {
            _ if self.prefix == Some(0) => {}
            Container::Prefix(len) => self.remove_range(0, *len),
            Container::Array(values) => kernel::and_not_array(self.words_mut(), values),
            Container::Bitmap(bytes) => kernel::and_not_bytes(self.words_mut(), bytes),
            Container::Runs(runs) => {
                let words = self.words_mut();
                for run in *runs {
                    let (start, end) = run_bounds(*run);
                    clear_range(words, start, end);
                }
            }
        }
    }

    /// Replaces the set with the indexes, within the array `positions`, of the entries in `people`.
    pub(crate) fn assign_ranks(&mut self, positions: &[[u8; 2]], people: &Self) {
        let position = |stored: &[u8; 2]| usize::from(u16::from_le_bytes(*stored));
        if let Some(len) = people.prefix {
            return self.fill(positions.partition_point(|own| position(own) < len as usize) as u32);
        }
        self.clear();
        let (ranks, people) = (self.words_mut(), &*people.words);
        kernel::vectorized(
            #[inline(always)]
            move || {
                for (word, block) in ranks.iter_mut().zip(positions.chunks(64)) {
                    let bits = block.iter().map(position).rev();
                    *word = bits.fold(0, |word, at| word << 1 | (people[at / 64] >> (at % 64) & 1));
                }
            },
        );
    }

    /// Replaces the set with a copy of a stored bitmap.
    fn load(&mut self, bytes: &[u8; BITMAP_BYTES]) {
        self.prefix = None;
        for (word, stored) in self.words.iter_mut().zip(bytes.as_chunks::<8>().0) {
            *word = u64::from_le_bytes(*stored);
        }
    }

    /// Replaces the set with a copy of a stored set.
    pub fn assign_container(&mut self, other: &Container<'_>) {
        self.clear();
        self.or_container(other);
    }
}
