//! One dictionary for a text column in all cached row groups of a table.
//!
//! A query evaluates conditions and lookups once per dictionary. With a dictionary for each month
//! of each shard, that would cost more than the rows do.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, DictionaryArray, StringArray};
use arrow::datatypes::Int32Type;
use datafusion::common::HashMap;

/// The maximum number of strings, and of their bytes.
const STRINGS_MAX: usize = 32_768;
const TEXT_BYTES_MAX: usize = 1 << 20;

/// A column joins the dictionary if it has this many rows for each string that it adds.
const ROWS_PER_NEW_STRING: usize = 4;

/// Any column joins a dictionary that stays this small. A product may occur only once or twice in a
/// month of a shard, and still be in every month.
pub(super) const SMALL_STRINGS_MAX: usize = 8_192;

/// Approximate bytes of an entry of the map, without its text.
const ENTRY_BYTES: usize = 48;

/// Strings are only appended, so a code keeps its meaning.
pub(super) struct SharedDictionary {
    codes: HashMap<Box<str>, i32>,
    values: ArrayRef,
}

impl Default for SharedDictionary {
    fn default() -> Self {
        Self {
            codes: HashMap::default(),
            values: Arc::new(StringArray::new_null(0)),
        }
    }
}

impl SharedDictionary {
    pub(super) fn values(&self) -> &ArrayRef {
        &self.values
    }

    /// Whether a cached column or a query refers to its current strings.
    pub(super) fn is_used(&self) -> bool {
        Arc::strong_count(&self.values) > 1
    }

    pub(super) fn bytes(&self) -> usize {
        2 * self.values.get_buffer_memory_size() + self.codes.len() * ENTRY_BYTES
    }

    /// The same texts with the codes of this dictionary, or `None` if they would add too many.
    pub(super) fn recode(
        &mut self,
        column: &DictionaryArray<Int32Type>,
    ) -> Option<DictionaryArray<Int32Type>> {
        let own = column.values().as_string_opt::<i32>()?;
        let own: Vec<&str> = own.iter().collect::<Option<_>>()?;
        let is_new = |text: &&str| !self.codes.contains_key(*text);
        let added = Vec::from_iter(own.iter().copied().filter(is_new));
        if !added.is_empty() {
            self.append(&added, column.len())?;
        }
        let codes = Vec::from_iter(own.iter().map(|text| self.codes[*text]));
        // The key of a NULL is arbitrary.
        let code = |key: i32| codes.get(key as usize).copied().unwrap_or(0);
        DictionaryArray::try_new(column.keys().unary(code), Arc::clone(&self.values)).ok()
    }

    fn append(&mut self, added: &[&str], rows: usize) -> Option<()> {
        let known = self.values.as_string::<i32>();
        let bytes = known.values().len() + added.iter().map(|text| text.len()).sum::<usize>();
        let strings = known.len() + added.len();
        let fits = strings <= STRINGS_MAX && bytes <= TEXT_BYTES_MAX;
        let repeats = added.len() * ROWS_PER_NEW_STRING <= rows;
        if !fits || (!repeats && strings > SMALL_STRINGS_MAX) {
            return None;
        }
        let mut texts = Vec::from_iter(known.iter().flatten());
        for text in added {
            if self
                .codes
                .try_insert((*text).into(), texts.len() as i32)
                .is_ok()
            {
                texts.push(text);
            }
        }
        self.values = Arc::new(StringArray::from_iter_values(texts));
        Some(())
    }
}
