//! Rejects the files of Delta Lake, Iceberg and Hudi tables.
//!
//! Such a table keeps the files of deleted and replaced rows, and only its log says which files are
//! current. Owns how a table is recognized, on disk and in a bucket. Must not read the log.

use std::{
    collections::BTreeSet,
    fs,
    path::{self, Path, PathBuf},
};

use tagma_store::Store;

use super::format::Format;
use crate::LoadError;

/// A table format, which is recognized by the log in a table's directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum LakeFormat {
    Delta,
    Iceberg,
    Hudi,
}

impl LakeFormat {
    const ALL: [Self; 3] = [Self::Delta, Self::Iceberg, Self::Hudi];

    fn log_directory(self) -> &'static str {
        match self {
            Self::Delta => "_delta_log",
            Self::Iceberg => "metadata",
            Self::Hudi => ".hoodie",
        }
    }

    /// Whether the entry `name` of the log directory proves the format.
    fn is_log_entry(self, name: &str) -> bool {
        self != Self::Iceberg || is_iceberg_metadata(name)
    }

    fn rejection(self, table: PathBuf) -> LoadError {
        let name = match self {
            Self::Delta => "a Delta Lake",
            Self::Iceberg => "an Apache Iceberg",
            Self::Hudi => "an Apache Hudi",
        };
        let reason = format!(
            "is {name} table, whose files also contain deleted and replaced rows: export its \
             current rows as Parquet or CSV to another directory, for example with Spark or Trino, \
             and load that"
        );
        LoadError::Foreign {
            file: table,
            reason: reason.into(),
        }
    }
}

fn is_iceberg_metadata(name: &str) -> bool {
    name.trim_end_matches(".gz").ends_with(".metadata.json")
}

/// Whether a table may have written the file. Trino's data files have no extension.
fn may_be_table_file(file: &Path) -> bool {
    matches!(Format::by_name(file), None | Some(Format::Parquet))
        || is_iceberg_metadata(&file.to_string_lossy())
}

/// Checks that none of the local `files` belongs to a table, at any depth.
///
/// # Errors
/// Names the first such table.
pub(crate) fn reject_lake_files(files: &[PathBuf]) -> Result<(), LoadError> {
    let candidates = files.iter().filter(|file| may_be_table_file(file));
    let directories: BTreeSet<PathBuf> = candidates.filter_map(|file| parent(file)).collect();
    let ancestors: BTreeSet<&Path> = directories.iter().flat_map(|own| own.ancestors()).collect();
    for directory in ancestors {
        for format in LakeFormat::ALL {
            let entries = fs::read_dir(directory.join(format.log_directory()));
            let mut entries = entries.into_iter().flatten().flatten();
            if entries.any(|entry| format.is_log_entry(&entry.file_name().to_string_lossy())) {
                return Err(format.rejection(directory.to_owned()));
            }
        }
    }
    Ok(())
}

/// The canonical directory of a file, whose ancestors do not depend on the working directory.
fn parent(file: &Path) -> Option<PathBuf> {
    path::absolute(file).ok()?.parent()?.canonicalize().ok()
}

/// The tables that a listing of a bucket shows.
#[derive(Debug, Default)]
pub(super) struct LakePrefixes {
    /// The listed key, prefix or pattern, up to its first wildcard.
    source: String,
    /// Each prefix is empty or ends with `/`.
    tables: BTreeSet<(String, LakeFormat)>,
}

impl LakePrefixes {
    pub(super) fn new(source: &str) -> Self {
        Self {
            source: source.to_owned(),
            tables: BTreeSet::new(),
        }
    }

    /// Records the table whose log contains `key`, if there is one.
    pub(super) fn observe(&mut self, key: &str) {
        let Some((directory, name)) = key.rsplit_once('/') else {
            return;
        };
        for format in LakeFormat::ALL {
            if let Some(prefix) = directory.strip_suffix(format.log_directory())
                && (prefix.is_empty() || prefix.ends_with('/'))
                && format.is_log_entry(name)
            {
                self.tables.insert((prefix.to_owned(), format));
            }
        }
    }

    /// Checks that none of the `objects` belongs to a table. `root` is `s3://bucket`.
    pub(super) async fn reject(
        &self,
        store: &Store,
        root: &str,
        objects: &[(String, u64)],
    ) -> Result<(), LoadError> {
        let mut candidates = Vec::from_iter(objects.iter().map(|(key, _)| key.as_str()));
        candidates.retain(|key| may_be_table_file(Path::new(key)));
        if candidates.is_empty() {
            return Ok(());
        }
        let mut tables = self.tables.iter();
        let listed = tables.find(|(prefix, _)| candidates.iter().any(|k| k.starts_with(prefix)));
        let table = match listed.cloned() {
            Some(table) => Some(table),
            None => self.enclosing_table(store).await,
        };
        match table {
            Some((prefix, format)) => Err(format.rejection(format!("{root}/{prefix}").into())),
            None => Ok(()),
        }
    }

    /// The table above the source, if the source is a part of one, such as a partition.
    async fn enclosing_table(&self, store: &Store) -> Option<(String, LakeFormat)> {
        let mut prefixes = vec![""];
        for (slash, _) in self.source.match_indices('/') {
            prefixes.push(&self.source[..=slash]);
        }
        for prefix in prefixes {
            for format in LakeFormat::ALL {
                let log = format!("{prefix}{}", format.log_directory());
                // Credentials are often limited to the source's own prefix.
                let names = store.list_children(&log).await.unwrap_or_default();
                if names.iter().any(|name| format.is_log_entry(name)) {
                    return Some((prefix.to_owned(), format));
                }
            }
        }
        None
    }
}

#[cfg(test)]
#[path = "lake_tests.rs"]
mod tests;
