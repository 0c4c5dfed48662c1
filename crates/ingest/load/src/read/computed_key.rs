//! The `_row_key` of rows that have no key of their own.
//!
//! It is a digest of a row's values and of the number of identical rows before it in its file. The
//! same row has the same key in every export, whatever the order of the rows and columns, and
//! identical rows of one file stay distinct. The table's `row_key_omits` are ignored. Stored keys
//! depend on every detail of this:
//!
//! | Digest | The first 16 bytes of BLAKE3 over |
//! | --- | --- |
//! | values | By name, the name and [`value_text`] of each non-null column, each after its length |
//! | key | The cluster's secret, the digest of the values, and the number of earlier rows with it |
//!
//! Numbers are 8 bytes, little-endian. The key is written in hex digits. Without the secret, a
//! reader could find a row's identifier or another hidden value by trying all possible ones.

use std::{collections::HashMap, fmt, sync::Arc};

use arrow::{
    array::{Array, AsArray, StringArray},
    datatypes::{DataType, Date32Type, TimestampMicrosecondType},
    util::display::array_value_to_string,
};
use serde_json::Value;
use tagma_cells::{ROW_KEYS_PER_REQUEST_MAX, RowKeyInput, row_key};
use tagma_client::{Connection, Failure};
use tagma_core::{
    schema::{DELETED_COLUMN, ROW_KEY_COLUMN},
    time::{print_date, print_timestamp},
};
use tagma_proto::pb::ingest::v1::ComputeRowKeysRequest;
use tokio::{runtime::Handle, task::block_in_place};

use super::{
    chunk::{Chunks, Read},
    clears::with_member,
    corrections::failed,
};
use crate::{
    LoadError,
    send::deletions::parse_flag,
    table::plan::{FilePlan, PlannedColumn},
};

/// A digest of some values of a row.
pub(crate) type RowDigest = [u8; 16];

/// How a load applies the cluster's secret.
#[derive(Clone)]
pub(crate) enum RowKeySecret {
    /// The caller may know it. Empty if the rows are only examined.
    Known(String),
    /// A coordinator applies it.
    Remote(Arc<Connection>, Handle),
}

impl Default for RowKeySecret {
    fn default() -> Self {
        Self::Known(String::new())
    }
}

impl fmt::Debug for RowKeySecret {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("RowKeySecret")
    }
}

impl RowKeySecret {
    /// `secret` is what `ListTables` has returned.
    pub(crate) fn new(secret: String, connection: &Connection) -> Self {
        if secret.is_empty() {
            return Self::Remote(Arc::new(connection.clone()), Handle::current());
        }
        Self::Known(secret)
    }

    /// One key for each row. Blocks.
    fn keys(&self, rows: &[RowKeyInput]) -> Result<Vec<String>, Failure> {
        let (connection, runtime) = match self {
            Self::Known(secret) => {
                return Ok(rows.iter().map(|row| row_key(secret, row)).collect());
            }
            Self::Remote(connection, runtime) => (connection, runtime),
        };
        let mut keys = Vec::with_capacity(rows.len());
        for rows in rows.chunks(ROW_KEYS_PER_REQUEST_MAX) {
            let request = ComputeRowKeysRequest {
                rows: rows.concat().into(),
                table: String::new(),
            };
            let response =
                block_in_place(|| runtime.block_on(connection.compute_row_keys(request)));
            keys.extend(response?.keys);
        }
        if keys.len() != rows.len() {
            let problem = "the response lacks one key for each row";
            return Err(Failure::internal("ComputeRowKeys", problem));
        }
        Ok(keys)
    }
}

/// A file's chunks with `_row_key` as their last column.
pub(crate) struct ComputedKeyChunks {
    file: Box<dyn Chunks>,
    /// The names of the columns that form the key, in order, with their positions in `file`.
    columns: Vec<(String, usize)>,
    occurrences: HashMap<RowDigest, u32>,
    plan: FilePlan,
}

/// A chunk before its keys are computed.
pub(super) struct KeyInputs {
    pub(super) read: Read,
    /// One for each row.
    pub(super) inputs: Vec<RowKeyInput>,
    /// The positions of the rejected rows, ascending.
    pub(super) rejected: Vec<usize>,
}

impl ComputedKeyChunks {
    /// `plan` has the columns of `file`.
    pub(crate) fn new(file: Box<dyn Chunks>, plan: &FilePlan) -> Self {
        let names = plan.columns.iter().map(|column| column.name.to_string());
        let mut columns: Vec<(String, usize)> = names.zip(0..).collect();
        let is_omitted = |name: &str| plan.row_key_omits.iter().any(|one| one.as_str() == name);
        columns.retain(|(name, _)| name != DELETED_COLUMN && !is_omitted(name));
        columns.sort();
        Self {
            file,
            columns,
            occurrences: HashMap::new(),
            plan: plan.clone(),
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

    fn next_input(&mut self, values: RowDigest) -> RowKeyInput {
        let earlier = self.occurrences.entry(values).or_default();
        let mut input = RowKeyInput::default();
        input[..16].copy_from_slice(&values);
        input[16..].copy_from_slice(&u64::from(*earlier).to_le_bytes());
        *earlier += 1;
        input
    }

    pub(super) fn columns(&self) -> &[PlannedColumn] {
        &self.plan.columns
    }

    /// The positions of the rows of `chunk` that are neither rejected nor deletions.
    pub(super) fn added_rows(&self, chunk: &KeyInputs) -> impl Iterator<Item = usize> {
        let mut columns = self.plan.columns.iter();
        let flags = columns.position(|one| one.name.as_str() == DELETED_COLUMN);
        let flag = move |row| {
            let text = value_text(chunk.read.columns[flags?].as_ref(), row)?;
            parse_flag(text.trim())
        };
        let valid = (0..chunk.read.rows).filter(|row| chunk.rejected.binary_search(row).is_err());
        valid.filter(move |row| flag(*row) != Some(true))
    }

    pub(super) fn next_inputs(&mut self) -> Result<Option<KeyInputs>, LoadError> {
        let Some(read) = self.file.next()? else {
            return Ok(None);
        };
        let mut inputs = Vec::with_capacity(read.rows);
        let mut rejected = Vec::new();
        for row in 0..read.rows {
            let letter = read.rejected.get(rejected.len());
            let values = match letter.filter(|one| one.source_row == read.first_row + row as u64) {
                // The columns of a rejected row hold anything, but its replay needs a key.
                Some(letter) => {
                    rejected.push(row);
                    digest(std::slice::from_ref(&letter.original))
                }
                None => self.values_digest(&read, row),
            };
            inputs.push(self.next_input(values));
        }
        Ok(Some(KeyInputs {
            read,
            inputs,
            rejected,
        }))
    }

    /// Gives each row that corrects a rejected one a key that no stored row has.
    fn separate_corrections(&mut self, chunk: &mut KeyInputs) -> Result<(), LoadError> {
        let Some(corrections) = self.plan.corrections.clone() else {
            return Ok(());
        };
        let KeyInputs { read, inputs, .. } = chunk;
        let is_correction =
            |row: &usize| corrections.rows.contains(&(read.first_row + *row as u64));
        let mut rows = Vec::from_iter((0..read.rows).filter(is_correction));
        while !rows.is_empty() {
            for &row in &rows {
                inputs[row] = self.next_input(self.values_digest(read, row));
            }
            let tried = Vec::from_iter(rows.iter().map(|row| inputs[*row]));
            let mut stored = corrections.are_stored(&tried)?.into_iter();
            rows.retain(|_| stored.next() == Some(true));
        }
        Ok(())
    }
}

impl Chunks for ComputedKeyChunks {
    fn next(&mut self) -> Result<Option<Read>, LoadError> {
        let Some(mut chunk) = self.next_inputs()? else {
            return Ok(None);
        };
        self.separate_corrections(&mut chunk)?;
        let keys = self
            .plan
            .row_key_secret
            .keys(&chunk.inputs)
            .map_err(failed)?;
        let mut read = chunk.read;
        for (letter, row) in read.rejected.iter_mut().zip(chunk.rejected) {
            let key = Value::from(keys[row].as_str());
            if let Some(whole) = with_member(&letter.original, ROW_KEY_COLUMN, &key) {
                letter.original = whole;
            }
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
    let mut bytes = [0; 16];
    hasher.finalize_xof().fill(&mut bytes);
    bytes
}

#[cfg(test)]
mod tests {
    use tagma_core::schema::NextFile;

    use super::RowKeySecret;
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

    #[test]
    fn a_key_cannot_be_computed_without_the_secret() {
        let key = |secret: &str| {
            let keys = RowKeySecret::Known(secret.to_owned()).keys(&[[7; 24]]);
            keys.expect("a key")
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
