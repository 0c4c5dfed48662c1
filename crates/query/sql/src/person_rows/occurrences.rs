//! Divides the rows of people into the occurrences of a business event.

use arrow::buffer::NullBuffer;
use tagma_blocks::{Column, Groups, Numbers};
use tagma_core::schema::TableKind;
use tagma_core::segment::{OccurrenceKey, RowSource};

use crate::tables::Error;

/// Whether `key` includes that of the source's table, so that each row is an occurrence.
pub(super) fn is_row_key(source: &RowSource, key: &OccurrenceKey) -> bool {
    let table = &source.table;
    let columns = key
        .columns
        .iter()
        .filter_map(|place| source.columns.get(*place));
    let stored = columns.filter(|own| !own.joined).map(|own| &own.name);
    let has_all = table
        .key
        .iter()
        .all(|name| stored.clone().any(|own| own == name));
    has_all && table.kind == TableKind::Keyed && table.derivation.is_none()
}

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

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use arrow::array::{ArrayRef, Int64Array, StringArray};
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn occurrences_are_numbered_in_the_order_of_their_first_rows() {
        let mut random = StdRng::seed_from_u64(1);
        let people = Vec::from_iter((0..4_000_i64).map(|row| row / 200));
        let orders = Vec::from_iter(people.iter().map(|person| {
            let order = random.random_range(0..=person * 3);
            random.random_bool(0.9).then_some(order)
        }));
        let mut known = BTreeMap::new();
        let mut count = 0_u32;
        let expected = Vec::from_iter(people.iter().zip(&orders).map(|(person, order)| {
            let number = order.map_or(count, |own| *known.entry((person, own)).or_insert(count));
            count += u32::from(number == count);
            number
        }));
        let text = |order: i64| format!("{order:0width$}", width = order as usize % 21);
        let texts = StringArray::from_iter(orders.iter().map(|order| order.map(text)));
        let arrays: [ArrayRef; 2] = [Arc::new(texts), Arc::new(Int64Array::from(orders))];
        let columns = arrays.map(|array| Column::from_arrow(&array).expect("a column"));
        for key in [&columns[..1], &columns[1..], &columns[..]] {
            let found = occurrences(&Numbers::new(people.clone()), key.to_vec());
            assert_eq!(found.expect("keys").of_row, expected);
        }
    }
}
