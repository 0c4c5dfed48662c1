//! Removes rows that repeat the person, cell and key of the row before them.
//!
//! The lines of an order are usually adjacent, so only one of them has to be stored and sorted.
//! This is a shortcut: a duplicate that stays is still counted once. The loops have no branch that
//! depends on whether rows are equal, which would be unpredictable.

use arrow::array::{Array, ArrayRef, AsArray};
use arrow::datatypes::{Date32Type, Int32Type, Int64Type, TimestampMicrosecondType};

/// Removes duplicates from `rows` and their `cells`. `key` has the columns of the key, if any.
pub(super) fn remove_adjacent(
    rows: &mut Vec<u32>,
    cells: &mut Vec<u32>,
    position: impl Fn(usize) -> u16,
    key: &[&ArrayRef],
) {
    // No position has more than 16 bits, so the first row differs from this.
    let mut previous = u64::MAX;
    let repeats = rows.iter().zip(cells.iter()).map(|(row, cell)| {
        let own = (u64::from(position(*row as usize)) << 32) | u64::from(*cell);
        std::mem::replace(&mut previous, own) == own
    });
    let mut repeats = Vec::from_iter(repeats);
    for column in key {
        require_equal_values(&mut repeats, rows, column);
    }
    let mut kept = 0;
    for (at, is_repeated) in repeats.into_iter().enumerate() {
        rows[kept] = rows[at];
        cells[kept] = cells[at];
        kept += usize::from(!is_repeated);
    }
    rows.truncate(kept);
    cells.truncate(kept);
}

/// Clears `repeats` for each of `rows` whose value is not known to equal that of the row before.
fn require_equal_values(repeats: &mut [bool], rows: &[u32], column: &ArrayRef) {
    if let Some(strings) = column.as_string_opt::<i32>() {
        let offsets = strings.value_offsets();
        let bytes = strings.value_data();
        let text = |row: usize| &bytes[offsets[row] as usize..offsets[row + 1] as usize];
        require_equal(repeats, rows, text, is_same);
    } else if let Some(coded) = column.as_dictionary_opt::<Int32Type>() {
        require_equal_numbers::<i32>(repeats, rows, coded.keys().values());
    } else if let Some(numbers) = column.as_primitive_opt::<Int64Type>() {
        require_equal_numbers::<i64>(repeats, rows, numbers.values());
    } else if let Some(times) = column.as_primitive_opt::<TimestampMicrosecondType>() {
        require_equal_numbers::<i64>(repeats, rows, times.values());
    } else if let Some(days) = column.as_primitive_opt::<Date32Type>() {
        require_equal_numbers::<i32>(repeats, rows, days.values());
    } else {
        repeats.fill(false);
    }
    // A row without a key is an occurrence of its own.
    if let Some(nulls) = column.logical_nulls().filter(|own| own.null_count() > 0) {
        require_equal(repeats, rows, |row| nulls.is_valid(row), |a, b| a & b);
    }
}

fn require_equal_numbers<T: Copy + Eq>(repeats: &mut [bool], rows: &[u32], numbers: &[T]) {
    require_equal(repeats, rows, |row| numbers[row], |a, b| a == b);
}

fn require_equal<T: Copy>(
    repeats: &mut [bool],
    rows: &[u32],
    value: impl Fn(usize) -> T,
    is_equal: impl Fn(T, T) -> bool,
) {
    let Some(first) = rows.first() else {
        return;
    };
    let mut previous = value(*first as usize);
    for (is_repeated, row) in repeats.iter_mut().zip(rows) {
        let own = value(*row as usize);
        *is_repeated &= is_equal(previous, own);
        previous = own;
    }
}

/// `a == b`, without a call for the usual lengths of order numbers.
#[inline]
pub(crate) fn is_same(a: &[u8], b: &[u8]) -> bool {
    match a.len() {
        length if length != b.len() => false,
        8..=16 => has_same_ends::<8>(a, b),
        17..=32 => has_same_ends::<16>(a, b),
        _ => a == b,
    }
}

#[inline]
fn has_same_ends<const N: usize>(a: &[u8], b: &[u8]) -> bool {
    (a.first_chunk::<N>() == b.first_chunk::<N>()) & (a.last_chunk::<N>() == b.last_chunk::<N>())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{DictionaryArray, Int64Array, StringArray};

    use super::*;

    #[test]
    fn keys_of_any_length_differ_in_any_byte() {
        for length in 0..40 {
            let key = vec![b'0'; length];
            assert!(is_same(&key, &vec![b'0'; length]));
            assert!(!is_same(&key, &vec![b'0'; length + 1]));
            for at in 0..length {
                let mut other = key.clone();
                other[at] = b'1';
                assert!(!is_same(&key, &other), "{at} of {length}");
            }
        }
    }

    #[test]
    fn a_row_is_removed_only_if_its_person_cell_and_key_repeat() {
        let keys = [9_i64, 1, 1, 1, 1, 2, 0, 0, 2].map(|key| (key > 0).then_some(key));
        let strings = keys.map(|key| key.map(|key| format!("order {key:07}")));
        let strings = || strings.iter().map(|key| key.as_deref());
        let columns: [ArrayRef; 3] = [
            Arc::new(Int64Array::from(keys.to_vec())),
            Arc::new(strings().collect::<StringArray>()),
            Arc::new(strings().collect::<DictionaryArray<Int32Type>>()),
        ];
        for column in columns {
            let mut rows = Vec::from_iter(0..8);
            let mut cells = vec![0, 0, 5, 5, 5, 5, 5, 5];
            let position = |row: usize| u16::from(row >= 3);
            remove_adjacent(&mut rows, &mut cells, position, &[&column.slice(1, 8)]);
            assert_eq!(rows, [0, 2, 3, 4, 5, 6, 7], "{column:?}");
            assert_eq!(cells, [0, 5, 5, 5, 5, 5, 5], "{column:?}");
        }
    }
}
