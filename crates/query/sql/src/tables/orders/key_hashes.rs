//! The hashes by which a business event lists orders of other owners.

use arrow::array::{ArrayRef, AsArray};
use arrow::compute::cast;
use arrow::datatypes::DataType;
use arrow::error::ArrowError;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// For each row of the key `columns`, the hash of their text; `None` if one of them is NULL. So
/// keys of different types are equal if their text is. Business events store these hashes.
///
/// # Errors
/// A column has no text form.
pub fn order_hashes(columns: &[ArrayRef]) -> Result<Vec<Option<u64>>, ArrowError> {
    let mut hashes = vec![Some(0); columns.first().map_or(0, |column| column.len())];
    for column in columns {
        let texts = match column.data_type() {
            // The text of a timestamp depends on the zone that labels it.
            DataType::Timestamp(..) => cast(&cast(column, &DataType::Int64)?, &DataType::Utf8)?,
            _ => cast(column, &DataType::Utf8)?,
        };
        for (hash, text) in hashes.iter_mut().zip(texts.as_string::<i32>()) {
            *hash = hash
                .zip(text)
                .map(|(seed, text)| xxh3_64_with_seed(text.as_bytes(), seed));
        }
    }
    Ok(hashes)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{Int64Array, StringArray};

    use super::*;

    #[test]
    fn a_key_has_the_hash_of_its_text() {
        let numbers: ArrayRef = Arc::new(Int64Array::from(vec![Some(12), None]));
        let texts: ArrayRef = Arc::new(StringArray::from(vec![Some("12"), None]));
        let stored = [Some(xxhash_rust::xxh3::xxh3_64(b"12")), None];
        assert_eq!(order_hashes(&[numbers]).unwrap(), stored);
        assert_eq!(order_hashes(&[texts]).unwrap(), stored);
    }
}
