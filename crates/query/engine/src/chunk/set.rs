//! The mutable form of a set within a chunk: a bitmap, or just a length for the first n positions.
//!
//! Small sets have no sorted-list form: an operation on the cached 8 KiB bitmap takes about 0.1 µs,
//! less than choosing between forms would.

use super::CHUNK_ORDINALS;
use crate::kernel::{self, LISTED_WORDS, PositionList, Words};

/// A set of positions 0 to 65,535 of one chunk.
///
/// The empty set and a full chunk are represented by a length alone.
#[derive(Clone)]
pub struct ChunkSet {
    pub(super) words: Box<Words>,
    /// `Some(n)`: the set is exactly the positions below `n`, and `words` is ignored.
    pub(super) prefix: Option<u32>,
}

impl Default for ChunkSet {
    fn default() -> Self {
        Self {
            words: Box::new([0; super::CHUNK_WORDS]),
            prefix: Some(0),
        }
    }
}

impl std::fmt::Debug for ChunkSet {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}

impl PartialEq for ChunkSet {
    fn eq(&self, other: &Self) -> bool {
        self.word_values().eq(other.word_values())
    }
}

impl Eq for ChunkSet {}

impl ChunkSet {
    /// Empties the set.
    pub fn clear(&mut self) {
        self.prefix = Some(0);
    }

    /// Replaces the set with the positions below `len` (at most 65,536).
    pub fn fill(&mut self, len: u32) {
        self.prefix = Some(len.min(CHUNK_ORDINALS));
    }

    /// Replaces the set with a copy of `other`, without allocating.
    pub fn assign(&mut self, other: &Self) {
        self.prefix = other.prefix;
        if other.prefix.is_none() {
            self.words.copy_from_slice(&other.words[..]);
        }
    }

    /// `self ∩ other`.
    pub fn and(&mut self, other: &Self) {
        match (self.prefix, other.prefix) {
            (Some(a), Some(b)) => self.prefix = Some(a.min(b)),
            (None, Some(len)) => self.truncate(len),
            (Some(len), None) => {
                if len > 0 {
                    self.assign(other);
                    self.truncate(len);
                }
            }
            (None, None) => kernel::and_words(&mut self.words, &other.words),
        }
    }

    /// `self ∪ other`.
    pub fn or(&mut self, other: &Self) {
        match (self.prefix, other.prefix) {
            (Some(a), Some(b)) => self.prefix = Some(a.max(b)),
            (Some(0), None) => self.assign(other),
            (_, Some(len)) => self.insert_range(0, len),
            (_, None) => kernel::or_words(self.words_mut(), &other.words),
        }
    }

    /// `self ∖ other`.
    pub fn and_not(&mut self, other: &Self) {
        match (self.prefix, other.prefix) {
            (Some(0), _) | (_, Some(0)) => {}
            (Some(a), Some(b)) if b >= a => self.clear(),
            (_, Some(len)) => self.remove_range(0, len),
            (_, None) => kernel::and_not_words(self.words_mut(), &other.words),
        }
    }

    /// Replaces the set with its complement within the positions below `len`.
    pub fn not_within(&mut self, len: u32) {
        match self.prefix {
            Some(0) => self.fill(len),
            Some(own) if own >= len => self.clear(),
            _ => {
                for word in self.words_mut() {
                    *word = !*word;
                }
                self.truncate(len);
            }
        }
    }

    /// Replaces the set with the ranks, within it, of its positions that are also in `other`.
    pub(crate) fn rank_common(&mut self, other: &Self) {
        match (self.prefix, other.prefix) {
            (Some(_), _) => self.and(other),
            (None, Some(len)) => {
                self.truncate(len);
                self.fill(self.count());
            }
            (None, None) => kernel::extract(&mut self.words, &other.words),
        }
    }

    /// Removes the positions from `len` on.
    pub fn truncate(&mut self, len: u32) {
        match &mut self.prefix {
            Some(own) => *own = (*own).min(len),
            None if len == 0 => self.clear(),
            None => clear_range(&mut self.words, len, CHUNK_ORDINALS),
        }
    }

    /// Adds the positions `start..end` (at most 65,536).
    pub fn insert_range(&mut self, start: u32, end: u32) {
        let end = end.min(CHUNK_ORDINALS);
        match &mut self.prefix {
            _ if start >= end => {}
            Some(own) if start <= *own => *own = (*own).max(end),
            _ => set_range(self.words_mut(), start, end),
        }
    }

    /// Removes the positions `start..end` (at most 65,536).
    pub fn remove_range(&mut self, start: u32, end: u32) {
        let end = end.min(CHUNK_ORDINALS);
        match &mut self.prefix {
            _ if start >= end => {}
            Some(own) if start >= *own => {}
            Some(own) if end >= *own => *own = start,
            _ => clear_range(self.words_mut(), start, end),
        }
    }

    /// Adds one position.
    #[inline]
    pub fn insert(&mut self, position: u16) {
        match self.prefix {
            None => self.words[usize::from(position) / 64] |= 1 << (position % 64),
            Some(_) => self.insert_range(u32::from(position), u32::from(position) + 1),
        }
    }

    /// Adds `positions`, which must be in ascending order. They may repeat.
    #[inline]
    pub fn insert_ascending(&mut self, positions: impl ExactSizeIterator<Item = u16>) {
        if positions.len() < 256 {
            positions.for_each(|position| self.insert(position));
            return;
        }
        // Each word is built in a register. Rereading it from memory after every write would stall.
        let words = self.words_mut();
        let before = *words;
        let mut current = 0;
        let mut bits = 0_u64;
        for position in positions {
            let word = usize::from(position) / 64;
            debug_assert!(current <= word);
            bits &= u64::from(word == current).wrapping_neg();
            bits |= 1_u64 << (position % 64);
            words[word] = before[word] | bits;
            current = word;
        }
    }

    /// Whether the position is in it.
    #[inline]
    pub fn contains(&self, position: u16) -> bool {
        match self.prefix {
            Some(len) => u32::from(position) < len,
            None => self.words[usize::from(position) / 64] >> (position % 64) & 1 == 1,
        }
    }

    /// Number of positions in it.
    pub fn count(&self) -> u32 {
        self.prefix
            .unwrap_or_else(|| kernel::count_words(&self.words))
    }

    /// Whether nothing is in it.
    pub fn is_empty(&self) -> bool {
        self.next_word(0).is_none()
    }

    /// `Some(n)` if the set is represented as the positions below `n`. The bitmap is not inspected.
    pub fn prefix(&self) -> Option<u32> {
        self.prefix
    }

    /// Its positions, ascending.
    pub fn iter(&self) -> Ones<'_> {
        Ones {
            set: self,
            next: 0,
            word: self.word(0),
        }
    }

    /// Calls `visit` for its positions, ascending: faster than [`Self::iter`] where they are many.
    pub(crate) fn for_each(&self, mut visit: impl FnMut(usize)) {
        if self.is_scattered(CHUNK_ORDINALS) {
            return self.for_each_batch(CHUNK_ORDINALS, |batch| {
                batch.iter().for_each(|at| visit(usize::from(*at)));
            });
        }
        for (index, mut word) in self.word_values().enumerate() {
            let first = index * 64;
            if word == u64::MAX {
                (first..first + 64).for_each(&mut visit);
                continue;
            }
            while word != 0 {
                visit(first + word.trailing_zeros() as usize);
                word &= word - 1;
            }
        }
    }

    /// Its positions as a list, ascending.
    pub fn list(&self) -> Vec<u16> {
        let mut list = Vec::with_capacity(self.count() as usize);
        if self.is_scattered(CHUNK_ORDINALS) {
            self.for_each_batch(CHUNK_ORDINALS, |batch| list.extend_from_slice(batch));
        } else {
            self.for_each(|position| list.push(position as u16));
        }
        list
    }

    /// Whether the words below position `len` are mostly neither empty nor full, so that a loop
    /// over the ones of each word would be mispredicted. It is estimated from a few words.
    pub(crate) fn is_scattered(&self, len: u32) -> bool {
        let words = (len as usize).div_ceil(64);
        let sample = (0..16).map(|number| self.words[words * number / 16]);
        let mixed = sample.filter(|word| ![0, u64::MAX].contains(word));
        self.prefix.is_none() && mixed.count() >= 4
    }

    /// Calls `visit` with batches of the positions below `len`, ascending. The set must be in
    /// bitmap form; see [`Self::is_scattered`].
    pub(crate) fn for_each_batch(&self, len: u32, mut visit: impl FnMut(&[u16])) {
        debug_assert!(self.prefix.is_none());
        let mut list: PositionList = [0; _];
        let words = &self.words[..(len as usize).div_ceil(64)];
        for (number, words) in words.chunks(LISTED_WORDS).enumerate() {
            let first = (number * LISTED_WORDS * 64) as u16;
            let mut count = kernel::list_ones(words, first, &mut list);
            while count > 0 && u32::from(list[count - 1]) >= len {
                count -= 1;
            }
            visit(&list[..count]);
        }
    }

    /// The `index`-th word of its bitmap.
    pub(crate) fn word(&self, index: usize) -> u64 {
        match self.prefix {
            None => self.words[index],
            Some(len) => match (len as usize).saturating_sub(index * 64) {
                0 => 0,
                bits @ 1..64 => (1 << bits) - 1,
                _ => u64::MAX,
            },
        }
    }

    /// The index of the first nonzero word of the bitmap, from index `from` on.
    #[inline]
    pub(crate) fn next_word(&self, from: usize) -> Option<usize> {
        if let Some(len) = self.prefix {
            return (from * 64 < len as usize).then_some(from);
        }
        if *self.words.get(from)? != 0 {
            return Some(from);
        }
        let lines = self.words[from..].as_chunks::<8>().0.iter();
        let empty = lines.take_while(|line| line.iter().fold(0, |all, word| all | word) == 0);
        (from + 8 * empty.count()..super::CHUNK_WORDS).find(|index| self.words[*index] != 0)
    }

    /// All words of its bitmap.
    pub(crate) fn word_values(&self) -> impl Iterator<Item = u64> + '_ {
        (0..super::CHUNK_WORDS).map(|index| self.word(index))
    }

    /// Its bitmap, for a kernel to change.
    pub(crate) fn words_mut(&mut self) -> &mut Words {
        if let Some(len) = self.prefix.take() {
            self.words.fill(0);
            set_range(&mut self.words, 0, len);
        }
        &mut self.words
    }
}

/// Positions of a [`ChunkSet`], ascending.
pub struct Ones<'a> {
    set: &'a ChunkSet,
    next: usize,
    word: u64,
}

impl Iterator for Ones<'_> {
    type Item = u16;

    fn next(&mut self) -> Option<u16> {
        if self.word == 0 {
            self.next = self.set.next_word(self.next + 1)?;
            self.word = self.set.word(self.next);
        }
        let bit = self.word.trailing_zeros();
        self.word &= self.word - 1;
        Some((self.next * 64) as u16 + bit as u16)
    }
}

/// Calls `change(word, mask)` for the words that `start..end` touches.
fn for_range(words: &mut Words, start: u32, end: u32, change: impl Fn(&mut u64, u64)) {
    if start >= end {
        return;
    }
    let (first, last) = (start as usize / 64, (end as usize - 1) / 64);
    let (low, high) = (u64::MAX << (start % 64), u64::MAX >> (63 - (end - 1) % 64));
    if first == last {
        return change(&mut words[first], low & high);
    }
    change(&mut words[first], low);
    for word in &mut words[first + 1..last] {
        change(word, u64::MAX);
    }
    change(&mut words[last], high);
}

/// Sets the bits `start..end`.
pub(super) fn set_range(words: &mut Words, start: u32, end: u32) {
    for_range(words, start, end, |word, mask| *word |= mask);
}

/// Clears the bits `start..end`.
pub(super) fn clear_range(words: &mut Words, start: u32, end: u32) {
    for_range(words, start, end, |word, mask| *word &= !mask);
}
