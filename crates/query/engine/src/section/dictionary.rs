//! The dictionary of a category or set tag: sorted strings, each with its code and number of
//! people.
//!
//! Codes are assigned in order of first appearance, so that a section can be written in one pass;
//! the sorted order is stored separately. Layout: codes, counts and end offsets (one u32 per string
//! each, in sorted order), then the concatenated strings.

use std::collections::BTreeMap;

use bytes::Bytes;

/// Collects the distinct strings of a category or set tag, and their counts, while a section is
/// written.
#[derive(Debug, Default)]
pub(super) struct DictionaryBuilder {
    codes: BTreeMap<String, u32>,
    counts: Vec<u64>,
    bytes: u64,
    /// A direct-mapped cache of `codes`, allocated on first use.
    recent: Vec<Option<(String, u32)>>,
}

/// The cache of recent strings has 2 to this power slots.
const RECENT_BITS: u32 = 11;

/// Longer strings are not cached, which bounds the memory of the cache.
const RECENT_BYTES_MAX: usize = 128;

/// The slot of a string in the cache.
fn recent_slot(text: &str) -> usize {
    let mix =
        |hash: u64, word: u64| (hash.rotate_left(26) ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let (words, rest) = text.as_bytes().as_chunks::<8>();
    let last = rest
        .iter()
        .fold(1, |word, byte| word << 8 | u64::from(*byte));
    let words = words.iter().map(|word| u64::from_le_bytes(*word));
    (mix(words.fold(0, mix), last) >> (64 - RECENT_BITS)) as usize
}

/// The maximum total bytes of the strings in a dictionary.
pub(super) const TEXT_BYTES_MAX: u64 = u32::MAX as u64;

impl DictionaryBuilder {
    /// The approximate memory, assuming 64 bytes of bookkeeping per string.
    pub(super) fn memory_bytes(&self) -> usize {
        self.bytes as usize + 64 * self.counts.len()
    }

    /// Number of strings.
    pub(super) fn len(&self) -> usize {
        self.counts.len()
    }

    /// Adds `people` to the count of the string with `code`, which is below [`Self::len`].
    pub(super) fn count(&mut self, code: u32, people: u32) {
        self.counts[code as usize] += u64::from(people);
    }

    /// The code of a string, which is added if it is new; `None` if the dictionary is full.
    pub(super) fn code(&mut self, text: &str) -> Option<u32> {
        if text.len() > RECENT_BYTES_MAX {
            return self.find_or_add(text);
        }
        if self.recent.is_empty() {
            self.recent.resize(1 << RECENT_BITS, None);
        }
        let slot = recent_slot(text);
        if let Some((cached, code)) = &self.recent[slot]
            && cached == text
        {
            return Some(*code);
        }
        let code = self.find_or_add(text)?;
        let cached = self.recent[slot].get_or_insert_default();
        text.clone_into(&mut cached.0);
        cached.1 = code;
        Some(code)
    }

    fn find_or_add(&mut self, text: &str) -> Option<u32> {
        if let Some(code) = self.codes.get(text) {
            return Some(*code);
        }
        self.bytes += text.len() as u64;
        if self.bytes > TEXT_BYTES_MAX {
            return None;
        }
        let code = self.counts.len() as u32;
        self.counts.push(0);
        self.codes.insert(text.to_owned(), code);
        Some(code)
    }

    /// (text, code, count), sorted by text.
    pub(super) fn into_sorted(self) -> Vec<(String, u32, u64)> {
        let counts = self.counts;
        let mut entries: Vec<_> = self
            .codes
            .into_iter()
            .map(|(text, code)| (text, code, counts[code as usize]))
            .collect();
        entries.sort_unstable();
        entries
    }
}

/// Appends the encoded dictionary of `entries`, which are (string, code, count), sorted by string.
pub(super) fn encode(entries: &[(String, u32, u64)], out: &mut Vec<u8>) {
    for (_, code, _) in entries {
        out.extend_from_slice(&code.to_le_bytes());
    }
    for (_, _, count) in entries {
        // A shard has fewer than 2³² people.
        out.extend_from_slice(&(*count as u32).to_le_bytes());
    }
    let mut end = 0_u32;
    for (text, _, _) in entries {
        end += text.len() as u32;
        out.extend_from_slice(&end.to_le_bytes());
    }
    for (text, _, _) in entries {
        out.extend_from_slice(text.as_bytes());
    }
}

/// The decoded dictionary of a category or set tag.
#[derive(Debug, Default)]
pub struct Dictionary {
    texts: Bytes,
    /// Each string's end offset in `texts`. Like `codes` and `counts`, it is in sorted order.
    ends: Vec<u32>,
    codes: Vec<u32>,
    counts: Vec<u32>,
    /// Each string's rank in sorted order, by code.
    ranks: Vec<u32>,
}

impl Dictionary {
    /// Decodes a dictionary of `len` strings, and validates everything that later reads rely on.
    pub(super) fn decode(block: &Bytes, len: u32) -> Result<Self, &'static str> {
        let len = len as usize;
        let table = len.checked_mul(12).filter(|table| *table <= block.len());
        let table = table.ok_or("too short for its strings")?;
        let column = |index: usize| -> Vec<u32> {
            let (words, _) = block[index * len * 4..(index + 1) * len * 4].as_chunks::<4>();
            words.iter().map(|word| u32::from_le_bytes(*word)).collect()
        };
        let (codes, counts, ends) = (column(0), column(1), column(2));
        let mut ranks = vec![u32::MAX; len];
        for (rank, code) in codes.iter().enumerate() {
            match ranks.get_mut(*code as usize) {
                Some(slot) if *slot == u32::MAX => *slot = rank as u32,
                _ => return Err("codes are not a permutation"),
            }
        }
        let dictionary = Self {
            texts: block.slice(table..),
            ends,
            codes,
            counts,
            ranks,
        };
        dictionary.check_texts()?;
        Ok(dictionary)
    }

    /// A copy with the `added` strings, each of which gets the code [`Self::len`] plus its number.
    /// The caller has checked that they are new and fit [`TEXT_BYTES_MAX`].
    pub(super) fn with(&self, added: &BTreeMap<String, u32>) -> Self {
        let len = self.len() + added.len();
        let mut copy = Self {
            ranks: vec![0; len],
            ..Self::default()
        };
        let mut texts = Vec::with_capacity(self.texts.len());
        let mut push = |text: &[u8], code: u32, count: u32| {
            texts.extend_from_slice(text);
            copy.ranks[code as usize] = copy.ends.len() as u32;
            copy.ends.push(texts.len() as u32);
            copy.codes.push(code);
            copy.counts.push(count);
        };
        let first = self.len() as u32;
        let added = added.iter().map(|(text, n)| (text.as_bytes(), first + n));
        let mut added = added.peekable();
        for rank in 0..self.len() {
            let (start, end) = self.bounds(rank);
            let own = &self.texts[start..end];
            while let Some((text, code)) = added.next_if(|(text, _)| *text < own) {
                push(text, code, 1);
            }
            push(own, self.codes[rank], self.counts[rank]);
        }
        added.for_each(|(text, code)| push(text, code, 1));
        copy.texts = texts.into();
        copy
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.texts.len() + 16 * self.len()
    }

    fn check_texts(&self) -> Result<(), &'static str> {
        if self.ends.last().map_or(0, |end| *end as usize) != self.texts.len() {
            return Err("wrong total string length");
        }
        let mut before: Option<&str> = None;
        for rank in 0..self.ends.len() {
            let (start, end) = self.bounds(rank);
            let bytes = self
                .texts
                .get(start..end)
                .ok_or("string offsets out of order")?;
            let text = std::str::from_utf8(bytes).map_err(|_| "a string is not valid UTF-8")?;
            if before.is_some_and(|before| before >= text) {
                return Err("strings are not sorted");
            }
            before = Some(text);
        }
        Ok(())
    }

    fn bounds(&self, rank: usize) -> (usize, usize) {
        let start = rank.checked_sub(1).map_or(0, |before| self.ends[before]);
        (start as usize, self.ends[rank] as usize)
    }

    /// The number of strings.
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// Whether it has no strings.
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// The string at a rank in sorted order. Panics unless `rank` is below [`Self::len`].
    fn text_at(&self, rank: usize) -> &str {
        let (start, end) = self.bounds(rank);
        std::str::from_utf8(&self.texts[start..end]).expect("checked when it was read")
    }

    /// The string that has this code, if any.
    pub fn text(&self, code: u32) -> Option<&str> {
        let rank = *self.ranks.get(code as usize)?;
        Some(self.text_at(rank as usize))
    }

    /// The code of a string, if it is in the dictionary.
    pub fn code(&self, text: &str) -> Option<u32> {
        let mut range = 0..self.len();
        while !range.is_empty() {
            let middle = range.start + range.len() / 2;
            match self.text_at(middle).cmp(text) {
                std::cmp::Ordering::Equal => return Some(self.codes[middle]),
                std::cmp::Ordering::Less => range.start = middle + 1,
                std::cmp::Ordering::Greater => range.end = middle,
            }
        }
        None
    }

    /// The number of people in the section who have the string with this code. Updates do not
    /// maintain it, so it is only for estimates.
    pub fn people(&self, code: u32) -> u32 {
        self.ranks
            .get(code as usize)
            .map_or(0, |rank| self.counts[*rank as usize])
    }

    /// The (string, code) pairs, sorted by string.
    pub fn iter(&self) -> impl Iterator<Item = (&str, u32)> {
        (0..self.len()).map(|rank| (self.text_at(rank), self.codes[rank]))
    }
}
