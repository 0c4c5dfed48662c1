//! What a table's later files contain: the proposal, its effect on a new table, and finding the
//! table of a later file.

use tagma_core::schema::{
    ColumnType, KeyScope, Name, NextFile, ROW_KEY_COLUMN, TableKind, TableSchema, similar_tables,
};
use tagma_proto::pb::catalog::v1::Table;

use super::target::from_wire;
use crate::LoadOptions;

/// Parts of the names of numbers that describe a current state.
const STATE_WORDS: [&str; 6] = ["余额", "剩余", "库存", "balance", "remaining", "stock"];
/// Endings that make such a name an identifier, as in `stock_id`.
const CODE_ENDINGS: [&str; 5] = ["id", "code", "no", "number", "号"];
const CHINESE_STORE_WORDS: [&str; 3] = ["门店", "店铺", "分院"];
const STORE_WORDS: [&str; 3] = ["store", "shop", "branch"];
/// The maximum number of values of a proposed scope.
const STORES_MAX: u64 = 200;

/// What is known about the first file of a table.
#[derive(Debug, Clone, Copy)]
pub struct FileShape<'a> {
    /// The kind that its rows suggest.
    pub kind: TableKind,
    /// Whether its rows belong to those of another table.
    pub is_child: bool,
    /// The columns that identify a row. Empty: there are none.
    pub key: &'a [Name],
    /// Whether a column orders the rows with the same key.
    pub has_version: bool,
    /// Whether nearly every row has a time.
    pub has_time: bool,
    /// Its columns.
    pub columns: &'a [ColumnShape],
}

/// A column of a [`FileShape`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ColumnShape {
    /// Its name in the table.
    pub name: Name,
    /// Its type.
    pub column_type: ColumnType,
    /// The number of distinct values.
    pub distinct: u64,
    /// The number of rows without a value.
    pub nulls: u64,
}

impl ColumnShape {
    /// Whether at least nine in ten of `rows` rows have a value. A few blank times are mistakes,
    /// which must not make each later file replace the whole table.
    pub fn is_mostly_filled(&self, rows: u64) -> bool {
        self.nulls <= rows / 10
    }
}

/// How to declare a table so that its later files are loaded correctly.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NextFileProposal {
    /// What later files contain.
    pub next_file: NextFile,
    /// The kind that this requires.
    pub kind: TableKind,
    /// The key. If it is empty for a keyed table, loads compute one.
    pub key: Vec<Name>,
}

/// Proposes what the later files of a table contain.
pub fn propose_next_file(shape: &FileShape<'_>) -> NextFileProposal {
    let proposal = |next_file, kind| NextFileProposal {
        next_file,
        kind,
        key: shape.key.to_vec(),
    };
    let has_key = !shape.key.is_empty();
    if shape.is_child || shape.has_version {
        let needs_key = shape.kind == TableKind::Events && has_key;
        let kind = if needs_key {
            TableKind::Keyed
        } else {
            shape.kind
        };
        return proposal(NextFile::Changes, kind);
    }
    if matches!(shape.kind, TableKind::Attributes | TableKind::Reference) {
        return proposal(NextFile::Complete, shape.kind);
    }
    if !shape.has_time || (has_key && shape.columns.iter().any(is_state)) {
        return proposal(NextFile::Complete, TableKind::Keyed);
    }
    if has_key {
        return proposal(NextFile::Changes, TableKind::Keyed);
    }
    let store = shape.columns.iter().find(|column| is_store(column));
    let scope = Vec::from_iter(store.map(|column| column.name.clone()));
    proposal(NextFile::Range { scope }, TableKind::Keyed)
}

fn is_state(column: &ColumnShape) -> bool {
    use ColumnType::{Decimal, Float, Int};
    let name = column.name.as_str();
    matches!(column.column_type, Int | Decimal { .. } | Float)
        && STATE_WORDS.iter().any(|word| name.contains(word))
        && !CODE_ENDINGS.iter().any(|ending| name.ends_with(ending))
}

/// Whether a column is named like a store.
pub(crate) fn names_a_store(name: &Name) -> bool {
    let name = name.as_str();
    let is_store_word = |word: &str| {
        let mut rests = STORE_WORDS.iter().filter_map(|one| word.strip_prefix(one));
        rests.any(|rest| matches!(rest, "" | "name") || CODE_ENDINGS.contains(&rest))
    };
    CHINESE_STORE_WORDS.iter().any(|word| name.contains(word)) || name.split('_').any(is_store_word)
}

fn is_store(column: &ColumnShape) -> bool {
    names_a_store(&column.name)
        && column.column_type == ColumnType::Text
        && column.nulls == 0
        && column.distinct <= STORES_MAX
}

/// The names of the tables that a file with these `columns` could be a later file of, best first.
pub fn matching_tables(columns: &[Name], tables: &[Table]) -> Vec<String> {
    let tables = Vec::from_iter(tables.iter().filter_map(|table| from_wire(table).ok()));
    let found = similar_tables(columns, &tables).into_iter();
    found.map(|table| table.name.to_string()).collect()
}

/// Whether each file replaces some of the table's rows: those of its dates or, in a child table
/// without a key of its own, those of its parents. A table without `next_file` only adds rows.
pub(crate) fn replaces_part(table: &TableSchema) -> bool {
    match table.next_file {
        Some(NextFile::Range { .. }) => true,
        Some(NextFile::Complete) | None => false,
        Some(NextFile::Changes) => table.parent_key().is_some() && table.has_computed_key(),
    }
}

/// The name of the computed key.
pub(crate) fn row_key_name() -> Name {
    Name::new(ROW_KEY_COLUMN).expect("it is a name")
}

/// The options of a new table, with the kind and the key that its `next_file` implies.
pub(super) fn completed(options: &LoadOptions) -> LoadOptions {
    let mut options = options.clone();
    let replaces = options.next_file != Some(NextFile::Changes);
    if options.next_file.is_some() && (replaces || !options.key.is_empty()) {
        options.kind.get_or_insert(TableKind::Keyed);
    }
    let needs_key = options.kind == Some(TableKind::Keyed) && options.parent.is_none();
    if options.next_file.is_some() && replaces && needs_key && options.key.is_empty() {
        options.key.push(row_key_name());
    }
    options
}

/// The key scope of a new table, if its `next_file`, its computed key or its guests decide that.
pub(super) fn implied_key_scope(options: &LoadOptions) -> Option<KeyScope> {
    let is_range = matches!(options.next_file, Some(NextFile::Range { .. }));
    // Without table-wide keys, an order that a guest claims would count twice.
    let is_implied = is_range || options.key == [row_key_name()] || !options.guests_by.is_empty();
    let applies = is_implied && options.kind == Some(TableKind::Keyed);
    applies.then(|| options.key_scope.unwrap_or(KeyScope::Table))
}

#[cfg(test)]
#[path = "next_file_tests.rs"]
mod tests;
