//! Partition directories as Hive and Spark write them: `dt=2026-03-01/part-0.parquet`.
//!
//! Each `key=value` directory in a file's path is a column with one value, and part of the load's
//! identity, because two partitions can have equal content.

use std::{collections::BTreeMap, path::Path};

use serde_json::Value;
use tagma_cells::{ColumnBuilder, column_name};
use tagma_core::schema::Name;

use super::{
    chunk::{Chunks, Read},
    clears::with_member,
    header::ColumnNames,
    scan::{Scan, ScannedColumn},
};
use crate::{
    LoadError,
    table::{
        guess::{ColumnObservations, InferenceRules},
        plan::PlannedColumn,
    },
};

const NULL_VALUE: &str = "__HIVE_DEFAULT_PARTITION__";

/// The partition directories in `path`, joined by `/`. Empty if there are none.
pub(crate) fn partition_path(path: &Path) -> String {
    let directories = path.parent().into_iter().flat_map(Path::iter);
    let directories = directories.filter_map(|directory| directory.to_str());
    let is_partition = |directory: &&str| {
        let key = directory.split_once('=').map(|(key, _)| key);
        key.is_some_and(|key| column_name(key).is_some() && !key.contains([' ', '#', '?']))
    };
    directories
        .filter(is_partition)
        .collect::<Vec<_>>()
        .join("/")
}

/// The directory that names the table of a part file, such as `part-00000.csv` or Hive's
/// `000000_0`, and those below it, joined by `/`. Empty for any other file.
pub(crate) fn part_directory(path: &Path) -> String {
    let path = std::path::absolute(path).unwrap_or_default();
    let mut names = Vec::from_iter(path.iter().map(|name| name.to_string_lossy()));
    let file = names.pop().unwrap_or_default();
    let number = file.strip_prefix("part-").or(file.strip_prefix("part_"));
    let stem = file.split('.').next().unwrap_or_default();
    let is_part = (stem.starts_with("0000") && !stem.contains(char::is_alphabetic))
        || number.is_some_and(|rest| rest.starts_with(|first: char| first.is_ascii_digit()));
    let is_table = |name: &str| name.contains(char::is_alphabetic) && !name.contains('=');
    let table = names.iter().rposition(|name| is_part && is_table(name));
    table.map_or_default(|start| names[start..].join("/"))
}

/// Adds the partition columns that the file does not have itself.
///
/// # Errors
/// A key that is reserved or occurs twice.
pub(crate) fn add_partition_columns(scan: &mut Scan) -> Result<(), LoadError> {
    scan.partition = partition_path(&scan.file);
    let mut names = ColumnNames::new(&scan.file, &scan.rules.names);
    let directories = scan.partition.split('/');
    for (key, value) in directories.filter_map(|directory| directory.split_once('=')) {
        let Some(header) = names.add(key)? else {
            scan.excluded.push(key.to_owned());
            continue;
        };
        if scan.columns.iter().all(|column| column.name != header.name) {
            let value = Some(unescaped(value)).filter(|v| !v.is_empty() && v != NULL_VALUE);
            scan.partition_values.insert(header.name.clone(), value);
            let column = ScannedColumn::declared(header, None, None);
            scan.columns.push(column);
        }
    }
    Ok(())
}

/// Infers each partition column's type from its values in all files.
pub(crate) fn infer_partition_types(scans: &mut [&mut Scan]) {
    let mut all: BTreeMap<Name, ColumnObservations> = BTreeMap::new();
    for scan in scans.iter() {
        for (name, value) in &scan.partition_values {
            let rules = InferenceRules {
                is_time: scan.rules.time.as_ref() == Some(name),
                spelling: scan.spelling.of_dates(),
            };
            let looks = all.entry(name.clone()).or_default();
            // `month=03` is a number, like `month=10`.
            match value.as_deref() {
                Some(value) if value.len() == 2 && value.starts_with('0') => {
                    looks.see(&value[1..], 1, rules);
                }
                Some(value) => looks.see(value, 1, rules),
                None => {}
            }
        }
    }
    for scan in scans {
        for column in &mut scan.columns {
            if scan.partition_values.contains_key(&column.name) {
                column.observe(all[&column.name].clone());
            }
        }
    }
}

/// Hive writes special characters as `%3A`.
fn unescaped(value: &str) -> String {
    let decoded = percent_encoding::percent_decode_str(value).decode_utf8();
    decoded.unwrap_or(value.into()).into_owned()
}

/// A file's chunks with its partition columns appended.
pub(crate) struct PartitionChunks {
    file: Box<dyn Chunks>,
    columns: Vec<(Name, ColumnBuilder, Option<String>)>,
}

impl PartitionChunks {
    /// # Errors
    /// A value that does not fit its column's type.
    pub(crate) fn new(
        file: Box<dyn Chunks>,
        scan: &Scan,
        planned: &[PlannedColumn],
    ) -> Result<Self, LoadError> {
        let mut columns = Vec::new();
        for PlannedColumn { name, rules, .. } in planned {
            let value = scan.partition_values.get(name).cloned().flatten();
            let checked = value
                .as_deref()
                .map(|v| ColumnBuilder::new(*rules).append(v));
            checked.transpose().map_err(|reason| LoadError::Column {
                file: scan.file.clone(),
                name: name.to_string(),
                reason: format!("comes from a directory name, and {reason}"),
            })?;
            columns.push((name.clone(), ColumnBuilder::new(*rules), value));
        }
        Ok(Self { file, columns })
    }
}

impl Chunks for PartitionChunks {
    fn next(&mut self) -> Result<Option<Read>, LoadError> {
        let Some(mut read) = self.file.next()? else {
            return Ok(None);
        };
        for (name, builder, value) in &mut self.columns {
            for _ in 0..read.rows {
                match value {
                    Some(value) => builder.append(value).expect("checked when opened"),
                    None => builder.append_null(),
                }
            }
            read.columns.push(builder.finish());
            // A replayed row must keep its partition.
            let value = Value::from(value.as_deref());
            for letter in &mut read.rejected {
                if let Some(whole) = with_member(&letter.original, name.as_str(), &value) {
                    letter.original = whole;
                }
            }
        }
        Ok(Some(read))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_directories_with_a_key_are_partitions() {
        let path = |text: &str| partition_path(Path::new(text));
        let expected = "dt=2026-03-01/city=上海";
        assert_eq!(path("s3://b/t/dt=2026-03-01/x/city=上海/a=b.csv"), expected);
        assert_eq!(path("/data/=1/part-0.csv"), "");
        assert_eq!(unescaped("08%3A00 100% %E4%B8%8A"), "08:00 100% 上");
    }
}
