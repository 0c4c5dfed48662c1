//! A result that is computed once per dictionary of strings, instead of once per row.

use arrow::array::{AsArray, DictionaryArray, StringArray};
use arrow::datatypes::Int32Type;

use crate::person_rows::error::Error;

/// The result for the dictionary that a column has had last.
pub(super) struct DictionaryCache<T> {
    /// The dictionary is kept so that no other can have its address.
    entry: Option<(StringArray, T)>,
}

impl<T> DictionaryCache<T> {
    pub(super) fn new() -> Self {
        Self { entry: None }
    }

    /// The result for the dictionary of `column`, which `compute` returns if it is a new one.
    pub(super) fn get(
        &mut self,
        column: &DictionaryArray<Int32Type>,
        compute: &dyn Fn() -> Result<T, Error>,
    ) -> Result<&mut T, Error> {
        let dictionary = strings(column)?;
        let known = self.entry.take().filter(|(known, _)| {
            known.offsets().ptr_eq(dictionary.offsets())
                && known.values().ptr_eq(dictionary.values())
        });
        let entry = match known {
            Some(entry) => entry,
            None => (dictionary.clone(), compute()?),
        };
        Ok(&mut self.entry.insert(entry).1)
    }
}

/// The dictionary of a column.
pub(super) fn strings(column: &DictionaryArray<Int32Type>) -> Result<&StringArray, Error> {
    let dictionary = column.values().as_string_opt::<i32>();
    dictionary.ok_or(Error::Shape("a dictionary has no strings"))
}
