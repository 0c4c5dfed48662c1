//! Divides the rows of people into the occurrences of a business event.

use arrow::buffer::NullBuffer;
use tagma_blocks::{Column, Groups, Numbers};

use super::error::Error;

/// A group for each key of each of the ascending `people`. A row with a NULL in its key is an
/// occurrence of its own.
pub(super) fn occurrences(people: &Numbers, mut keys: Vec<Column>) -> Result<Groups, Error> {
    if let Some(nulls) = NullBuffer::union_many(keys.iter().map(|key| key.nulls.as_ref())) {
        let mut numbers = vec![0; people.rows()];
        let mut count = 1;
        for row in (!nulls.inner()).set_indices() {
            numbers[row] = count;
            count += 1;
        }
        let numbers = Numbers::of_codes(numbers, count as usize);
        keys.push(Column::of_integers(numbers));
    }
    Ok(Groups::by_person(people).divided(&keys)?)
}
