//! Which table a later file belongs to, and what it means for the rows that the table has.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{CLEAR_COLUMN, DELETED_COLUMN, Name, TableSchema};

/// The key column that a load computes for rows that have no key of their own.
pub const ROW_KEY_COLUMN: &str = "_row_key";

/// The minimum Jaccard index of the column names of a file and its table.
const SIMILARITY_MIN: f64 = 0.8;

/// The contents of a table's later files. It affects loads of files, and no stored row.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum NextFile {
    /// A file has all rows of the table. Stored rows that it lacks are deleted.
    Complete,
    /// A file has all rows of a date range. Stored rows in that range that it lacks are deleted.
    Range {
        /// A file replaces only rows that have its values in these columns, such as a store.
        scope: Vec<Name>,
    },
    /// A file has only new and changed rows. The other stored rows stay.
    Changes,
}

impl NextFile {
    /// The value of `next_file` in a document.
    pub fn name(&self) -> &'static str {
        self.into()
    }

    /// The inverse of [`Self::name`]. Only a range has a `scope`.
    pub fn named(name: &str, scope: Vec<Name>) -> Option<Self> {
        match name {
            "complete" => Some(Self::Complete),
            "range" => Some(Self::Range { scope }),
            "changes" => Some(Self::Changes),
            _ => None,
        }
    }
}

impl TableSchema {
    /// The columns of `range_scope`: a file for a date range replaces only rows with its values.
    pub fn range_scope(&self) -> &[Name] {
        match &self.next_file {
            Some(NextFile::Range { scope }) => scope,
            _ => &[],
        }
    }

    /// Whether its key is [`ROW_KEY_COLUMN`].
    pub fn has_computed_key(&self) -> bool {
        matches!(self.key.as_slice(), [only] if only.as_str() == ROW_KEY_COLUMN)
    }

    /// The Jaccard index of the table's column names and those of a file. `None` if the table
    /// stores no rows itself, or if the file lacks a key column, the time column or all
    /// identifiers.
    pub fn file_similarity(&self, columns: &[Name]) -> Option<f64> {
        let identifiers = Vec::from_iter(self.identifiers.iter().map(|(_, column)| column));
        let required = self.file_columns(self.key.iter().chain(&self.time));
        let file = self.file_columns(columns.iter());
        let is_identified = identifiers.iter().any(|name| file.contains(name.as_str()));
        let is_loadable = self.derivation.is_none()
            && self.parent_array().is_none()
            && required.is_subset(&file)
            && (is_identified || identifiers.is_empty());
        let stored = self.columns.iter().map(|column| &column.name);
        let own = self.file_columns(stored.chain(identifiers));
        let all = own.union(&file).count().max(1);
        is_loadable.then(|| own.intersection(&file).count() as f64 / all as f64)
    }

    /// `names`, without the columns that a load or the server adds.
    fn file_columns<'n>(&self, names: impl Iterator<Item = &'n Name>) -> BTreeSet<&'n str> {
        let added = [ROW_KEY_COLUMN, CLEAR_COLUMN, DELETED_COLUMN];
        let names = names.map(Name::as_str);
        let own = names.filter(|name| !added.contains(name) && !self.is_internal_column(name));
        own.collect()
    }
}

/// The tables that a file with these `columns` could be a later file of, best first.
pub fn similar_tables<'t>(columns: &[Name], tables: &'t [TableSchema]) -> Vec<&'t TableSchema> {
    let mut found = Vec::new();
    for table in tables {
        let similarity = table.file_similarity(columns).unwrap_or(0.0);
        if similarity >= SIMILARITY_MIN {
            found.push((similarity, table));
        }
    }
    found.sort_by(|a, b| b.0.total_cmp(&a.0).then(a.1.name.cmp(&b.1.name)));
    found.into_iter().map(|(_, table)| table).collect()
}
