//! Results that are computed once per dictionary of strings, instead of once per row.

use std::collections::BTreeMap;

use arrow::array::{Array, ArrayRef, AsArray, DictionaryArray, Int32Array, StringArray};
use arrow::datatypes::Int32Type;

use super::error::Error;
use super::filter::KnownTests;

/// A cache drops its least recently used results while it has more dictionaries, or more strings in
/// all of them, than this. It always keeps one.
const DICTIONARIES_MAX: usize = 64;
const STRINGS_MAX: usize = 65_536;

/// What a query has computed from the dictionaries of one source.
#[derive(Default)]
pub(super) struct CodeResults<'p> {
    pub(super) tests: KnownTests<'p>,
    /// By reference table, the matching row of each code.
    pub(super) partners: BTreeMap<usize, DictionaryCache<Int32Array>>,
    /// By place of a reference table's column, its value for each code.
    pub(super) columns: BTreeMap<usize, DictionaryCache<ArrayRef>>,
}

/// The results for the dictionaries that a column has had last. Most sections share one.
pub(super) struct DictionaryCache<T> {
    /// The most recently used one is first.
    entries: Vec<DictionaryEntry<T>>,
}

struct DictionaryEntry<T> {
    /// It is kept so that no other can have its address.
    dictionary: StringArray,
    /// The rows that have had it so far.
    rows: usize,
    result: Option<T>,
}

impl<T> Default for DictionaryCache<T> {
    fn default() -> Self {
        Self {
            entries: Vec::new(),
        }
    }
}

impl<T> DictionaryCache<T> {
    /// The result for the dictionary of `column`, which `compute` returns if it is a new one.
    pub(super) fn get(
        &mut self,
        column: &DictionaryArray<Int32Type>,
        compute: &dyn Fn() -> Result<T, Error>,
    ) -> Result<&mut T, Error> {
        self.add_rows(column)?.computed(compute)
    }

    /// As [`Self::get`], but `None` while the dictionary has more strings than it has had rows. A
    /// query about a few people thus does not pay for a large dictionary.
    pub(super) fn get_if_worthwhile(
        &mut self,
        column: &DictionaryArray<Int32Type>,
        compute: &dyn Fn() -> Result<T, Error>,
    ) -> Result<Option<&T>, Error> {
        let entry = self.add_rows(column)?;
        if entry.rows < entry.dictionary.len() {
            return Ok(None);
        }
        Ok(Some(&*entry.computed(compute)?))
    }

    fn add_rows(
        &mut self,
        column: &DictionaryArray<Int32Type>,
    ) -> Result<&mut DictionaryEntry<T>, Error> {
        let dictionary = strings(column)?;
        let known = self.entries.iter().position(|entry| {
            entry.dictionary.offsets().ptr_eq(dictionary.offsets())
                && entry.dictionary.values().ptr_eq(dictionary.values())
        });
        if let Some(known) = known {
            self.entries[..=known].rotate_right(1);
        } else {
            let mut total = dictionary.len();
            self.entries.truncate(DICTIONARIES_MAX - 1);
            self.entries.retain(|entry| {
                total += entry.dictionary.len();
                total <= STRINGS_MAX
            });
            let entry = DictionaryEntry {
                dictionary: dictionary.clone(),
                rows: 0,
                result: None,
            };
            self.entries.insert(0, entry);
        }
        let entry = &mut self.entries[0];
        entry.rows += column.len();
        Ok(entry)
    }
}

impl<T> DictionaryEntry<T> {
    fn computed(&mut self, compute: &dyn Fn() -> Result<T, Error>) -> Result<&mut T, Error> {
        let result = match self.result.take() {
            Some(result) => result,
            None => compute()?,
        };
        Ok(self.result.insert(result))
    }
}

/// The dictionary of a column.
pub(super) fn strings(column: &DictionaryArray<Int32Type>) -> Result<&StringArray, Error> {
    let dictionary = column.values().as_string_opt::<i32>();
    dictionary.ok_or(Error::Shape("a dictionary has no strings"))
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::sync::Arc;

    use super::*;

    #[test]
    fn a_dictionary_is_evaluated_once_and_only_for_enough_rows() {
        let first = DictionaryArray::<Int32Type>::from_iter(["a", "b", "c", "a"]);
        let second = DictionaryArray::<Int32Type>::from_iter(["c", "b", "a", "a"]);
        let strings = StringArray::new_repeated("a", STRINGS_MAX);
        let large = DictionaryArray::new(Int32Array::from(vec![0; STRINGS_MAX]), Arc::new(strings));
        let calls = Cell::new(0);
        let compute = || -> Result<u32, Error> {
            calls.set(calls.get() + 1);
            Ok(calls.get())
        };
        let mut cache = DictionaryCache::<u32>::default();
        for (column, expected) in [
            (first.slice(0, 2), None),
            (first.slice(2, 2), Some(1)),
            (first.slice(0, 1), Some(1)),
            (second.slice(0, 1), None),
            (second.slice(0, 4), Some(2)),
            (first.slice(0, 1), Some(1)),
            (large, Some(3)),
            (first.slice(0, 4), Some(4)),
        ] {
            let found = cache.get_if_worthwhile(&column, &compute).expect("strings");
            assert_eq!(found.copied(), expected);
        }
    }
}
