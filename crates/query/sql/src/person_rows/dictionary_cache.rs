//! Results that are computed once per dictionary of strings, instead of once per row.

use std::collections::BTreeMap;

use arrow::array::{Array, AsArray, DictionaryArray, Int32Array, StringArray};
use arrow::buffer::BooleanBuffer;
use arrow::datatypes::Int32Type;
use tagma_core::segment::Node;

use super::error::Error;

/// What a query has computed from the current dictionaries of one section.
#[derive(Default)]
pub(super) struct CodeResults<'p> {
    /// By test, whether each code passes it, and then whether NULL does.
    pub(super) passes: BTreeMap<&'p Node, DictionaryCache<BooleanBuffer>>,
    /// By reference table, the matching row of each code.
    pub(super) partners: BTreeMap<usize, DictionaryCache<Int32Array>>,
}

/// The result for the dictionary that a column has had last.
pub(super) struct DictionaryCache<T> {
    /// It is kept so that no other can have its address.
    dictionary: Option<StringArray>,
    /// The rows that have had it so far.
    rows: usize,
    result: Option<T>,
}

impl<T> Default for DictionaryCache<T> {
    fn default() -> Self {
        Self {
            dictionary: None,
            rows: 0,
            result: None,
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
        self.add_rows(column)?;
        self.computed(compute)
    }

    /// As [`Self::get`], but `None` while the dictionary has more strings than it has had rows. A
    /// query about a few people thus does not pay for a large dictionary.
    pub(super) fn get_if_worthwhile(
        &mut self,
        column: &DictionaryArray<Int32Type>,
        compute: &dyn Fn() -> Result<T, Error>,
    ) -> Result<Option<&T>, Error> {
        self.add_rows(column)?;
        if self.rows < column.values().len() {
            return Ok(None);
        }
        Ok(Some(&*self.computed(compute)?))
    }

    /// Drops the result if `column` has another dictionary.
    fn add_rows(&mut self, column: &DictionaryArray<Int32Type>) -> Result<(), Error> {
        let dictionary = strings(column)?;
        let is_known = self.dictionary.as_ref().is_some_and(|known| {
            known.offsets().ptr_eq(dictionary.offsets())
                && known.values().ptr_eq(dictionary.values())
        });
        if !is_known {
            *self = Self::default();
            self.dictionary = Some(dictionary.clone());
        }
        self.rows += column.len();
        Ok(())
    }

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

    use super::*;

    #[test]
    fn a_dictionary_is_evaluated_once_and_only_for_enough_rows() {
        let first = DictionaryArray::<Int32Type>::from_iter(["a", "b", "c", "a"]);
        let second = DictionaryArray::<Int32Type>::from_iter(["c", "b", "a", "a"]);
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
        ] {
            let found = cache.get_if_worthwhile(&column, &compute).expect("strings");
            assert_eq!(found.copied(), expected);
        }
    }
}
