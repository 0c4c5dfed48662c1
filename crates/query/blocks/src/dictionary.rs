//! `Dictionary`: the distinct strings of a text column, and `Encoder`, which builds one.

use std::hash::BuildHasher;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, Mutex, OnceLock, PoisonError};

use arrow::array::{Array, ArrayBuilder, StringArray, StringBuilder};
use arrow::buffer::ScalarBuffer;
use arrow::error::ArrowError;
use hashbrown::{DefaultHashBuilder, HashTable};

use crate::{NONE, Result};

/// The number of other dictionaries to which one remembers its translation.
const TRANSLATIONS_MAX: usize = 3;

/// The memory of a string's rank, its entry in the index and its translations, at most.
const DERIVED_BYTES: usize = 24;

static HASHER: LazyLock<DefaultHashBuilder> = LazyLock::new(DefaultHashBuilder::default);

/// At least one string. None is repeated or NULL, so equal codes mean equal text.
#[derive(Debug)]
pub struct Dictionary {
    id: u64,
    strings: StringArray,
    ranks: OnceLock<Vec<u32>>,
    index: OnceLock<HashTable<u32>>,
    /// By the ID of the other dictionary, newest last.
    translations: Mutex<Vec<(u64, ScalarBuffer<u32>)>>,
}

impl Dictionary {
    /// `strings` must be distinct.
    pub(crate) fn new(strings: StringArray) -> Arc<Self> {
        static NEXT_ID: AtomicU64 = AtomicU64::new(0);
        let mut strings = strings;
        if strings.is_empty() {
            // The code of a NULL is valid too.
            strings = StringArray::from(vec![""]);
        }
        Arc::new(Self {
            id: NEXT_ID.fetch_add(1, Ordering::Relaxed),
            strings,
            ranks: OnceLock::new(),
            index: OnceLock::new(),
            translations: Mutex::default(),
        })
    }

    /// By code.
    pub fn strings(&self) -> &StringArray {
        &self.strings
    }

    /// The number of strings.
    pub fn size(&self) -> usize {
        self.strings.len()
    }

    /// Its memory, including what it may derive from its strings later.
    pub fn bytes(&self) -> usize {
        self.strings.get_buffer_memory_size() + self.size() * DERIVED_BYTES
    }

    pub(crate) fn id(&self) -> u64 {
        self.id
    }

    /// For each code, the position of its string in the order of their bytes.
    pub(crate) fn ranks(&self) -> &[u32] {
        self.ranks.get_or_init(|| {
            let mut sorted = Vec::from_iter(self.texts().zip(0_usize..));
            sorted.sort_unstable();
            let mut ranks = vec![0; sorted.len()];
            for ((_, code), rank) in sorted.into_iter().zip(0..) {
                ranks[code] = rank;
            }
            ranks
        })
    }

    fn texts(&self) -> impl Iterator<Item = &str> {
        (0..self.size()).map(|code| self.strings.value(code))
    }

    /// The code of `text`, or [`NONE`].
    fn find(&self, text: &str) -> u32 {
        let text_of = |code: &u32| self.strings.value(*code as usize);
        let hash_of = |code: &u32| HASHER.hash_one(text_of(code).as_bytes());
        let index = self.index.get_or_init(|| {
            let mut index = HashTable::with_capacity(self.size());
            for code in 0..self.size() as u32 {
                index.insert_unique(hash_of(&code), code, hash_of);
            }
            index
        });
        let hash = HASHER.hash_one(text.as_bytes());
        let found = index.find(hash, |code| text_of(code) == text);
        found.copied().unwrap_or(NONE)
    }

    /// For each code, that of the same string in `other`, or [`NONE`].
    pub(crate) fn codes_in(&self, other: &Self) -> ScalarBuffer<u32> {
        let known = self.translations.lock();
        let mut known = known.unwrap_or_else(PoisonError::into_inner);
        let translation = match known.iter().position(|(id, _)| *id == other.id) {
            Some(position) => known.remove(position).1,
            None => self.texts().map(|text| other.find(text)).collect(),
        };
        if known.len() == TRANSLATIONS_MAX {
            known.remove(0);
        }
        known.push((other.id, translation.clone()));
        translation
    }

    /// A dictionary in which its codes keep their meaning, and that has the strings of `other`.
    ///
    /// # Errors
    /// The text exceeds 2 GiB.
    pub fn extended(self: &Arc<Self>, other: &Self) -> Result<Arc<Self>> {
        let added = Vec::from_iter(other.texts().filter(|text| self.find(text) == NONE));
        if added.is_empty() {
            return Ok(Arc::clone(self));
        }
        check_length(self.strings.values().len() + other.strings.values().len())?;
        let all = Vec::from_iter(self.texts().chain(added));
        Ok(Self::new(StringArray::from(all)))
    }
}

/// Gives each distinct string the next code.
#[derive(Default)]
pub(crate) struct Encoder {
    strings: StringBuilder,
    /// Each code with a part of its hash, from which the table can grow without reading strings.
    index: HashTable<(u32, u32)>,
}

impl Encoder {
    /// Appends the codes of `strings`, in which a NULL is 0.
    pub(crate) fn add(&mut self, strings: &StringArray, codes: &mut Vec<u32>) -> Result<()> {
        self.check(strings)?;
        let mut last = None;
        for text in strings {
            // Neighbours are often equal, such as the order numbers of lines.
            let code = match (text, last) {
                (None, _) => 0,
                (Some(text), Some((known, code))) if text == known => code,
                (Some(text), _) => last.insert((text, self.code(text))).1,
            };
            codes.push(code);
        }
        Ok(())
    }

    /// Appends the codes of the `strings` at `positions`. `known` has the codes that earlier calls
    /// have found for the same strings, or is empty.
    pub(crate) fn add_coded(
        &mut self,
        strings: &StringArray,
        positions: &[u32],
        known: &mut Vec<u32>,
        codes: &mut Vec<u32>,
    ) -> Result<()> {
        self.check(strings)?;
        known.resize(strings.len(), NONE);
        codes.extend(positions.iter().map(|position| {
            // The position of a NULL is arbitrary.
            let Some(code) = known.get_mut(*position as usize) else {
                return 0;
            };
            if *code == NONE {
                *code = self.code(strings.value(*position as usize));
            }
            *code
        }));
        Ok(())
    }

    fn check(&self, added: &StringArray) -> Result<()> {
        let offsets = added.value_offsets();
        let bytes = offsets[offsets.len() - 1] - offsets[0];
        check_length(self.strings.values_slice().len() + bytes as usize)
    }

    fn code(&mut self, text: &str) -> u32 {
        let spread = |part: u32| u64::from(part) << 32 | u64::from(part);
        let part = HASHER.hash_one(text.as_bytes()) as u32;
        let offsets = self.strings.offsets_slice();
        let bytes = self.strings.values_slice();
        let is_same = |(code, own): &(u32, u32)| {
            let code = *code as usize;
            *own == part
                && bytes[offsets[code] as usize..offsets[code + 1] as usize] == *text.as_bytes()
        };
        if let Some((code, _)) = self.index.find(spread(part), is_same) {
            return *code;
        }
        let code = self.strings.len() as u32;
        self.strings.append_value(text);
        self.index
            .insert_unique(spread(part), (code, part), |(_, own)| spread(*own));
        code
    }

    pub(crate) fn finish(mut self) -> Arc<Dictionary> {
        Dictionary::new(self.strings.finish())
    }
}

fn check_length(bytes: usize) -> Result<()> {
    if i32::try_from(bytes).is_err() {
        let reason = "the distinct text of a block exceeds 2 GiB";
        return Err(ArrowError::MemoryError(reason.into()));
    }
    Ok(())
}
