//! The dictionary of a text tag: sorted, front-coded strings. A string's code is its rank.
//!
//! So a range of strings, or all strings with a prefix, is a range of codes. Strings are stored in
//! blocks of 16. Layout: the end of each block (u32, counted from the end of this table), then the
//! blocks. Each string is the length of the prefix that it shares with the previous one in its
//! block, the length of the rest (both LEB128), and the rest.
//!
//! Strings that updates have added in memory follow the sorted ones, with codes in no order.

use std::{collections::BTreeMap, ops::Range, sync::Arc};

use bytes::Bytes;

use super::Dictionary;

/// Strings per block. A block is decoded sequentially.
const BLOCK_TEXTS: usize = 16;

/// The maximum bytes of a section's strings, duplicates included. It keeps the encoded dictionary
/// below 4 GiB.
pub(super) const COLLECTED_BYTES_MAX: u64 = 1 << 31;

/// Collects each person's string while the section of a text tag is written.
#[derive(Debug, Default)]
pub(super) struct TextCollector {
    ordinals: Vec<u32>,
    /// The end offset of each string in `bytes`.
    ends: Vec<u32>,
    bytes: Vec<u8>,
}

/// The result of sorting the collected strings.
pub(super) struct Ranked {
    /// The ordinals in the order in which they were collected, each with the code of its string.
    pub(super) codes: Vec<(u32, u32)>,
    /// The number of distinct strings.
    pub(super) texts: u32,
    /// The encoded dictionary.
    pub(super) block: Vec<u8>,
}

impl TextCollector {
    pub(super) fn memory_bytes(&self) -> usize {
        8 * self.ordinals.len() + self.bytes.len()
    }

    /// Adds a person's string; `None` if the size limit would be exceeded.
    pub(super) fn push(&mut self, ordinal: u32, text: &str) -> Option<()> {
        let end = self.bytes.len() as u64 + text.len() as u64;
        if end > COLLECTED_BYTES_MAX {
            return None;
        }
        self.bytes.extend_from_slice(text.as_bytes());
        self.ends.push(end as u32);
        self.ordinals.push(ordinal);
        Some(())
    }

    fn text(&self, index: u32) -> &[u8] {
        let index = index as usize;
        let start = index.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.bytes[start as usize..self.ends[index] as usize]
    }

    /// Sorts the strings, assigns their codes and encodes the dictionary.
    pub(super) fn ranked(self) -> Ranked {
        let mut order: Vec<u32> = (0..self.ends.len() as u32).collect();
        order.sort_unstable_by(|a, b| self.text(*a).cmp(self.text(*b)));
        let mut codes = vec![0; order.len()];
        let mut writer = Writer::default();
        for index in order {
            codes[index as usize] = writer.code(self.text(index));
        }
        let texts = writer.texts;
        let block = writer.finish();
        Ranked {
            codes: self.ordinals.into_iter().zip(codes).collect(),
            texts,
            block,
        }
    }
}

/// Encodes sorted strings as front-coded blocks.
#[derive(Default)]
struct Writer<'a> {
    texts: u32,
    last: &'a [u8],
    ends: Vec<u8>,
    blocks: Vec<u8>,
}

impl<'a> Writer<'a> {
    /// Adds a string unless it equals the previous one, and returns its code. Strings must ascend.
    fn code(&mut self, text: &'a [u8]) -> u32 {
        if self.texts > 0 && self.last == text {
            return self.texts - 1;
        }
        let mut shared = 0;
        if (self.texts as usize).is_multiple_of(BLOCK_TEXTS) {
            self.end_block();
        } else {
            let same = self.last.iter().zip(text).take_while(|(a, b)| a == b);
            shared = same.count();
        }
        put_number(shared as u32, &mut self.blocks);
        put_number((text.len() - shared) as u32, &mut self.blocks);
        self.blocks.extend_from_slice(&text[shared..]);
        self.last = text;
        self.texts += 1;
        self.texts - 1
    }

    fn end_block(&mut self) {
        if !self.blocks.is_empty() {
            let end = self.blocks.len() as u32;
            self.ends.extend_from_slice(&end.to_le_bytes());
        }
    }

    fn finish(mut self) -> Vec<u8> {
        self.end_block();
        self.ends.append(&mut self.blocks);
        self.ends
    }
}

/// LEB128: seven bits a byte, lowest first.
fn put_number(mut number: u32, out: &mut Vec<u8>) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

fn take_number(bytes: &mut &[u8]) -> Option<usize> {
    let mut number = 0_u64;
    for shift in (0..35).step_by(7) {
        let (byte, rest) = bytes.split_first()?;
        *bytes = rest;
        number |= u64::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return usize::try_from(number).ok();
        }
    }
    None
}

/// Decodes the strings of one block in order.
#[derive(Default)]
struct Walk<'a> {
    rest: &'a [u8],
    text: Vec<u8>,
}

impl Walk<'_> {
    /// The next string; `None` at the end of the block, or if the bytes are invalid.
    fn step(&mut self) -> Option<&[u8]> {
        let shared = take_number(&mut self.rest)?;
        let own = take_number(&mut self.rest)?;
        let (own, rest) = self.rest.split_at_checked(own)?;
        if shared > self.text.len() {
            return None;
        }
        self.rest = rest;
        self.text.truncate(shared);
        self.text.extend_from_slice(own);
        Some(&self.text)
    }
}

/// The decoded dictionary of a text tag.
#[derive(Debug)]
pub struct TextDictionary {
    /// The number of sorted strings.
    len: u32,
    ends: Arc<[u32]>,
    blocks: Bytes,
    /// Strings added by updates. The code of each is `len` plus its code in this dictionary.
    added: Dictionary,
}

impl TextDictionary {
    /// Decodes a dictionary of `len` strings, and validates everything that later reads rely on.
    pub(super) fn decode(block: &Bytes, len: u32) -> Result<Self, &'static str> {
        let table = (len as usize).div_ceil(BLOCK_TEXTS) * 4;
        let ends = block.get(..table).ok_or("too short for its strings")?;
        let (ends, _) = ends.as_chunks::<4>();
        let dictionary = Self {
            len,
            ends: ends.iter().map(|end| u32::from_le_bytes(*end)).collect(),
            blocks: block.slice(table..),
            added: Dictionary::default(),
        };
        dictionary.check()?;
        Ok(dictionary)
    }

    /// A copy that also has the `added` strings, numbered as in [`Dictionary::with`].
    pub(super) fn with(&self, added: &BTreeMap<String, u32>) -> Self {
        Self {
            len: self.len,
            ends: Arc::clone(&self.ends),
            blocks: self.blocks.clone(),
            added: self.added.with(added),
        }
    }

    /// Copies the strings, so that they no longer keep the bytes of their section in memory.
    pub(super) fn detach(&mut self) {
        self.blocks = Bytes::copy_from_slice(&self.blocks);
    }

    pub(super) fn memory_bytes(&self) -> usize {
        size_of_val(&*self.ends) + self.blocks.len() + self.added.memory_bytes()
    }

    /// The code of the first string that an update has added, and those strings, numbered from 0.
    pub(crate) fn added(&self) -> (u32, &Dictionary) {
        (self.len, &self.added)
    }

    /// The code of a string.
    pub(super) fn code(&self, text: &str) -> Option<u32> {
        match self.place(text) {
            (code, true) => Some(code),
            (_, false) => self.added.code(text).map(|code| self.len + code),
        }
    }

    fn check(&self) -> Result<(), &'static str> {
        if self.ends.last().map_or(0, |end| *end as usize) != self.blocks.len() {
            return Err("wrong total string length");
        }
        let mut before: Option<Vec<u8>> = None;
        for block in 0..self.ends.len() {
            let bytes = self.block(block).ok_or("string blocks out of order")?;
            let mut walk = Walk {
                rest: bytes,
                text: Vec::new(),
            };
            for _ in self.codes(block) {
                let text = walk.step().ok_or("a string is truncated")?;
                std::str::from_utf8(text).map_err(|_| "a string is not valid UTF-8")?;
                if before.as_deref().is_some_and(|before| before >= text) {
                    return Err("strings are not sorted");
                }
                let last = before.get_or_insert_default();
                last.clear();
                last.extend_from_slice(text);
            }
            if !walk.rest.is_empty() {
                return Err("trailing bytes after the strings");
            }
        }
        Ok(())
    }

    fn block(&self, block: usize) -> Option<&[u8]> {
        let start = block.checked_sub(1).map_or(0, |before| self.ends[before]);
        self.blocks
            .get(start as usize..*self.ends.get(block)? as usize)
    }

    /// The codes of the strings in a block.
    fn codes(&self, block: usize) -> Range<u32> {
        let first = (block * BLOCK_TEXTS) as u32;
        first..self.len.min(first.saturating_add(BLOCK_TEXTS as u32))
    }

    fn walk(&self, block: usize) -> Walk<'_> {
        Walk {
            rest: self.block(block).unwrap_or_default(),
            text: Vec::new(),
        }
    }

    /// The number of strings, including those that updates added.
    pub fn len(&self) -> u32 {
        self.len + self.added.len() as u32
    }

    /// Whether it has no strings.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The string that has this code, if any.
    pub fn text(&self, code: u32) -> Option<String> {
        if code >= self.len {
            return self.added.text(code - self.len).map(str::to_owned);
        }
        let mut walk = self.walk(code as usize / BLOCK_TEXTS);
        for _ in 0..=code as usize % BLOCK_TEXTS {
            walk.step()?;
        }
        String::from_utf8(walk.text).ok()
    }

    /// Calls `visit` for every string with its code: the sorted ones in order, then the added ones.
    pub fn each(&self, visit: &mut dyn FnMut(&str, u32)) {
        for block in 0..self.ends.len() {
            let mut walk = self.walk(block);
            for code in self.codes(block) {
                let text = walk.step().unwrap_or_default();
                visit(
                    std::str::from_utf8(text).expect("checked when it was read"),
                    code,
                );
            }
        }
        for (text, code) in self.added.iter() {
            visit(text, self.len + code);
        }
    }

    /// The number of sorted strings that are smaller than `text` as UTF-8 bytes, and whether `text`
    /// is itself a sorted string. If so, that number is its code.
    pub(crate) fn place(&self, text: &str) -> (u32, bool) {
        let wanted = text.as_bytes();
        let place = self.first_beyond(|text| text < wanted);
        let after = self.first_beyond(|text| text <= wanted);
        (place, after > place)
    }

    /// The codes of the sorted strings that have this prefix.
    pub(crate) fn starting_with(&self, start: &str) -> Range<u32> {
        let start = start.as_bytes();
        let first = self.first_beyond(|text| text < start);
        first..self.first_beyond(|text| text < start || text.starts_with(start))
    }

    /// The code of the first string for which `before` is false, like `partition_point`.
    fn first_beyond(&self, before: impl Fn(&[u8]) -> bool) -> u32 {
        // Find the last block whose first string is `before`; the boundary is in it or at its end.
        let (mut low, mut high) = (0, self.ends.len());
        while low < high {
            let middle = low + (high - low) / 2;
            match self.walk(middle).step().is_some_and(&before) {
                true => low = middle + 1,
                false => high = middle,
            }
        }
        let Some(block) = low.checked_sub(1) else {
            return 0;
        };
        let mut walk = self.walk(block);
        let mut codes = self.codes(block);
        let beyond = codes.find(|_| !walk.step().is_some_and(&before));
        beyond.unwrap_or(codes.end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::for_seeds;

    fn dictionary(texts: &[String]) -> (TextDictionary, Ranked) {
        let mut collector = TextCollector::default();
        for (ordinal, text) in (0..).zip(texts) {
            collector.push(ordinal, text).expect("few bytes");
        }
        let ranked = collector.ranked();
        let block = Bytes::from(ranked.block.clone());
        let read = TextDictionary::decode(&block, ranked.texts).expect("own bytes");
        (read, ranked)
    }

    #[test]
    fn texts_are_found_by_place_and_start() {
        for_seeds(60, |random| {
            let count = *random.pick(&[0, 1, 15, 16, 17, 33, 400]);
            let letters = ["", "a", "b", "ab", "上", "上海", "é"];
            let word = |random: &mut crate::testing::Random| -> String {
                (0..random.below(5))
                    .map(|_| *random.pick(&letters))
                    .collect()
            };
            let texts: Vec<String> = (0..count).map(|_| word(random)).collect();
            let mut sorted = texts.clone();
            sorted.sort();
            sorted.dedup();
            let (read, ranked) = dictionary(&texts);
            assert_eq!(read.len() as usize, sorted.len());
            for ((ordinal, code), text) in ranked.codes.iter().zip(&texts) {
                assert_eq!(&texts[*ordinal as usize], text);
                assert_eq!(read.text(*code).as_ref(), Some(text));
            }
            let mut seen = Vec::new();
            read.each(&mut |text, code| seen.push((text.to_owned(), code)));
            assert!(seen.into_iter().eq(sorted.iter().cloned().zip(0..)));
            for _ in 0..40 {
                let wanted = word(random);
                let place = sorted.partition_point(|text| *text < wanted);
                let found = sorted.get(place) == Some(&wanted);
                assert_eq!(read.place(&wanted), (place as u32, found), "{wanted}");
                let starting = read.starting_with(&wanted);
                let codes = (0..).zip(&sorted);
                let expected = codes.filter(|(_, text)| text.starts_with(&wanted));
                assert!(starting.eq(expected.map(|(code, _)| code)), "{wanted}");
            }
            assert_eq!(read.text(read.len()), None);
        });
    }

    #[test]
    fn shared_starts_are_stored_once() {
        let texts: Vec<String> = (0..1_600)
            .map(|n| format!("https://example.com/people/{n:06}"))
            .collect();
        let (_, ranked) = dictionary(&texts);
        // Each string has 33 bytes, but only one in sixteen is stored in full.
        assert!(ranked.block.len() < 1_600 * 7, "{}", ranked.block.len());
    }
}
