//! The `_row_key` of rows that have no key of their own.
//!
//! It is a digest of a row's values and of the number of identical rows before it in its file. The
//! same row has the same key in every export, whatever the order of the rows and columns, and
//! identical rows of one file stay distinct. Stored keys depend on every detail of this:
//!
//! | Digest | The first 16 bytes of BLAKE3 over |
//! | --- | --- |
//! | values | By name, the name and [`value_text`] of each non-null column, each after its length |
//! | key | The cluster's secret, the digest of the values, and the number of earlier rows with it |
//!
//! Numbers are 8 bytes, little-endian. The key is written in hex digits. Without the secret, a
//! reader could find a row's identifier or another hidden value by trying all possible ones.

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{Array, AsArray, StringArray},
    datatypes::{DataType, Date32Type, TimestampMicrosecondType},
    util::display::array_value_to_string,
};
use serde_json::Value;
use tagma_core::{
    schema::{DELETED_COLUMN, ROW_KEY_COLUMN},
    time::{print_date, print_timestamp},
};

use super::{
    chunk::{Chunks, Read},
    clears::with_member,
};
use crate::{LoadError, table::plan::FilePlan};

/// A digest of some values of a row.
pub(crate) type RowDigest = [u8; 16];

/// A file's chunks with `_row_key` as their last column.
pub(crate) struct ComputedKeyChunks {
    file: Box<dyn Chunks>,
    /// The names of the columns that form the key, in order, with their positions in `file`.
    columns: Vec<(String, usize)>,
    occurrences: HashMap<RowDigest, u32>,
    secret: String,
}

impl ComputedKeyChunks {
    /// `plan` has the columns of `file`.
    pub(crate) fn new(file: Box<dyn Chunks>, plan: &FilePlan) -> Self {
        let names = plan.columns.iter().map(|column| column.name.to_string());
        let mut columns: Vec<(String, usize)> = names.zip(0..).collect();
        columns.retain(|(name, _)| name != DELETED_COLUMN);
        columns.sort();
        Self {
            file,
            columns,
            occurrences: HashMap::new(),
            secret: plan.row_key_secret.clone(),
        }
    }

    fn values_digest(&self, read: &Read, row: usize) -> RowDigest {
        let mut texts = Vec::new();
        for (name, position) in &self.columns {
            if let Some(value) = value_text(read.columns[*position].as_ref(), row) {
                texts.extend([name.clone(), value]);
            }
        }
        digest(&texts)
    }

    fn next_key(&mut self, values: RowDigest) -> String {
        let earlier = self.occurrences.entry(values).or_default();
        let mut hasher = blake3::Hasher::new();
        hasher.update(self.secret.as_bytes());
        hasher.update(&values);
        hasher.update(&u64::from(*earlier).to_le_bytes());
        *earlier += 1;
        hex::encode(shortened(&hasher))
    }
}

impl Chunks for ComputedKeyChunks {
    fn next(&mut self) -> Result<Option<Read>, LoadError> {
        let Some(mut read) = self.file.next()? else {
            return Ok(None);
        };
        let mut keys = Vec::with_capacity(read.rows);
        let mut rejected = 0;
        for row in 0..read.rows {
            let source_row = read.first_row + row as u64;
            let next_letter = read.rejected.get(rejected);
            if next_letter.is_none_or(|letter| letter.source_row != source_row) {
                let values = self.values_digest(&read, row);
                keys.push(self.next_key(values));
                continue;
            }
            // The columns of a rejected row hold anything, but its replay needs a key.
            let original = &mut read.rejected[rejected].original;
            let key = self.next_key(digest(std::slice::from_ref(&*original)));
            if let Some(whole) = with_member(original, ROW_KEY_COLUMN, &Value::from(key.as_str())) {
                *original = whole;
            }
            keys.push(key);
            rejected += 1;
        }
        read.columns.push(Arc::new(StringArray::from(keys)));
        Ok(Some(read))
    }
}

/// A value as text that stays the same when its column gets more decimal places. `None`: null.
pub(crate) fn value_text(column: &dyn Array, row: usize) -> Option<String> {
    if column.is_null(row) {
        return None;
    }
    let plain = || array_value_to_string(column, row).expect("flat values are printable");
    Some(match column.data_type() {
        DataType::Utf8 => column.as_string::<i32>().value(row).to_owned(),
        DataType::Date32 => print_date(column.as_primitive::<Date32Type>().value(row)),
        DataType::Timestamp(..) => {
            print_timestamp(column.as_primitive::<TimestampMicrosecondType>().value(row))
        }
        DataType::Decimal128(..) | DataType::Float64 => without_trailing_zeros(plain()),
        _ => plain(),
    })
}

fn without_trailing_zeros(number: String) -> String {
    if !number.contains('.') || number.contains('e') {
        return number;
    }
    let trimmed = number.trim_end_matches('0').trim_end_matches('.');
    trimmed.to_owned()
}

/// The digest of a list of strings.
pub(crate) fn digest(texts: &[String]) -> RowDigest {
    let mut hasher = blake3::Hasher::new();
    for text in texts {
        hasher.update(&(text.len() as u64).to_le_bytes());
        hasher.update(text.as_bytes());
    }
    shortened(&hasher)
}

fn shortened(hasher: &blake3::Hasher) -> RowDigest {
    let mut bytes = [0; 16];
    hasher.finalize_xof().fill(&mut bytes);
    bytes
}

#[cfg(test)]
mod tests {
    use tagma_core::schema::NextFile;

    use super::{Chunks, ComputedKeyChunks, FilePlan, LoadError, Read};
    use crate::{
        ROWS_PER_CHUNK,
        read::test_file::{load, options},
    };

    /// The last value of each row.
    fn keys(csv: &str) -> Vec<String> {
        let mut options = options();
        options.next_file = Some(NextFile::Complete);
        let loaded = load("a.csv", csv.as_bytes(), &options).expect("loadable");
        let last = |row: &String| row.rsplit('|').next().expect("a value").to_owned();
        loaded.rows.iter().map(last).collect()
    }

    #[test]
    fn a_key_depends_only_on_the_values() {
        let key = keys("id,item,price\na,tea,1.5\n");
        assert_eq!(key[0].len(), 32);
        assert_eq!(keys("price,id,item\n1.50,a,tea\n"), key);
        assert_eq!(keys("id,item,price,note\na,tea,1.5,\n"), key);
        assert_eq!(keys("id,item,price\nb,pot,2.125\na,tea,1.5\n")[1], key[0]);
        assert_ne!(keys("id,item,price\nb,tea,1.5\n"), key);
        assert_eq!(keys("id,n\na,10\n")[0], keys("id,n\na,10\nb,0.5\n")[0]);
    }

    struct EmptyFile;

    impl Chunks for EmptyFile {
        fn next(&mut self) -> Result<Option<Read>, LoadError> {
            Ok(None)
        }
    }

    #[test]
    fn a_key_cannot_be_computed_without_the_secret() {
        let key = |secret: &str| {
            let plan = FilePlan {
                row_key_secret: secret.to_owned(),
                ..FilePlan::default()
            };
            ComputedKeyChunks::new(Box::new(EmptyFile), &plan).next_key([7; 16])
        };
        let stored = key("ours");
        assert_eq!(key("ours"), stored);
        assert_ne!(key(""), stored);
        assert_ne!(key("guess"), stored);
    }

    #[test]
    fn identical_rows_have_distinct_keys_across_chunks() {
        let many = keys(&format!("id,n\n{}", "a,7\n".repeat(ROWS_PER_CHUNK + 1)));
        assert_eq!(keys("id,n\na,7\na,7\n"), many[..2]);
        let distinct = std::collections::BTreeSet::from_iter(&many);
        assert_eq!(distinct.len(), ROWS_PER_CHUNK + 1);
    }

    #[test]
    fn a_file_that_has_the_column_keeps_its_values() {
        assert_eq!(keys("id,_row_key\na,mine\n"), ["mine"]);
    }
}
