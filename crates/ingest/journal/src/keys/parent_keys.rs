//! The keyed hashes under which the keys of erased parents are suppressed (ADR 135).
//!
//! A child names no identifier, so these hashes are the only way to recognize it after an erasure.

use std::collections::BTreeSet;

use arrow::array::{AsArray, RecordBatch};
use bytes::Bytes;
use tagma_cells::columns::numbers;
use tagma_core::{
    ErrorKind,
    row_changes::IS_DELETION,
    schema::{HIDDEN_COLUMNS, Name, TableSchema},
};
use tagma_identity::{HashKey, IdentifierHash, IdentityMap};

use super::{places::scanned_rows, row_keys::RowKeys};
use crate::{Error, Result};

/// Takes the place of an identifier type's number in a hash. No type has it.
const TYPE_NUMBER: u16 = u16::MAX - 1;

/// The parent keys of a batch of parents or children.
pub(crate) struct ParentKeys<'a> {
    parent: &'a Name,
    keys: RowKeys<'a>,
    key: &'a HashKey,
}

/// The parent of a stored child, and the child's columns with the parent's key.
///
/// # Errors
/// Internal for any other table.
pub(super) fn link_of(child: &TableSchema) -> Result<(&Name, &[Name])> {
    let parent = child.parent.as_ref().map(|parent| &parent.table);
    parent.zip(child.parent_key()).ok_or_else(|| {
        let message = format!("table `{}` is not a stored child", child.name);
        Error::new(ErrorKind::Internal, message)
    })
}

impl<'a> ParentKeys<'a> {
    /// # Errors
    /// Internal if a column of the key is missing.
    pub(crate) fn of_parents(
        parent: &'a TableSchema,
        key: &'a HashKey,
        rows: &'a RecordBatch,
    ) -> Result<Self> {
        Ok(Self {
            parent: &parent.name,
            keys: RowKeys::of_columns(rows, &parent.key, 0)?,
            key,
        })
    }

    /// # Errors
    /// Internal if a column of the parent's key is missing.
    pub(crate) fn of_children(
        child: &'a TableSchema,
        key: &'a HashKey,
        rows: &'a RecordBatch,
    ) -> Result<Self> {
        let (parent, columns) = link_of(child)?;
        Ok(Self {
            parent,
            keys: RowKeys::of_columns(rows, columns, 0)?,
            key,
        })
    }

    /// `None` if the key has a null. The identity map stores these hashes.
    pub(crate) fn hash(&mut self, row: usize) -> Option<IdentifierHash> {
        let parent = self.parent.as_str().as_bytes();
        let parts: [&[u8]; 3] = [parent, b"/", self.keys.encoded(row)?];
        Some(self.key.hash(TYPE_NUMBER, &parts.concat()))
    }
}

/// The distinct hashes of the keys in `rows`, an Arrow IPC stream of parents, ascending.
///
/// # Errors
/// Corrupt for an unreadable stream; Internal if a column of the key is missing.
pub fn parent_key_hashes(
    parent: &TableSchema,
    key: &HashKey,
    rows: Bytes,
) -> Result<Vec<IdentifierHash>> {
    let rows = scanned_rows(rows)?;
    let mut keys = ParentKeys::of_parents(parent, key, &rows)?;
    let hashes = BTreeSet::from_iter((0..rows.num_rows()).filter_map(|row| keys.hash(row)));
    Ok(Vec::from_iter(hashes))
}

/// Finds the versions of children whose parent key is erased and has no parent in effect. A key is
/// erased if it is suppressed, or was added with [`ErasedChildren::add_erased_parents`].
pub struct ErasedChildren {
    parent: TableSchema,
    child: TableSchema,
    map: IdentityMap,
    key: HashKey,
    /// The keys of erased people's parents, which need not be suppressed.
    erased: BTreeSet<IdentifierHash>,
    /// The erased keys that have a parent in effect.
    live: BTreeSet<IdentifierHash>,
    children: Vec<SuppressedChild>,
}

struct SuppressedChild {
    parent_key: IdentifierHash,
    seq: i64,
}

impl ErasedChildren {
    /// The scans must be at the same index. After the erased parents, they may come in any order.
    pub fn new(
        parent: &TableSchema,
        child: &TableSchema,
        map: &IdentityMap,
        key: &HashKey,
    ) -> Self {
        Self {
            parent: parent.clone(),
            child: child.clone(),
            map: map.clone(),
            key: key.clone(),
            erased: BTreeSet::new(),
            live: BTreeSet::new(),
            children: Vec::new(),
        }
    }

    /// Adds a stream of a key scan of the parent's rows that belong to erased people.
    ///
    /// # Errors
    /// As [`ErasedChildren::add_live_parents`].
    pub fn add_erased_parents(&mut self, rows: Bytes) -> Result<()> {
        let hashes = parent_key_hashes(&self.parent, &self.key, rows)?;
        self.erased.extend(hashes);
        Ok(())
    }

    /// Whether [`ErasedChildren::add_erased_parents`] has added a key.
    pub fn has_erased_parents(&self) -> bool {
        !self.erased.is_empty()
    }

    fn is_erased(&self, parent_key: IdentifierHash) -> bool {
        self.erased.contains(&parent_key) || self.map.suppression(parent_key).is_some()
    }

    /// Adds a stream of a key scan of the parent's rows that are not outranked.
    ///
    /// # Errors
    /// Corrupt for an unreadable stream; Internal if a column of the key is missing.
    pub fn add_live_parents(&mut self, rows: Bytes) -> Result<()> {
        let rows = scanned_rows(rows)?;
        let deletions = rows.column_by_name(IS_DELETION);
        let deletions = deletions.and_then(|column| column.as_boolean_opt());
        let is_live = |row: &usize| deletions.is_none_or(|flags| !flags.value(*row));
        let mut keys = ParentKeys::of_parents(&self.parent, &self.key, &rows)?;
        for row in (0..rows.num_rows()).filter(is_live) {
            let hash = keys.hash(row);
            let erased = hash.filter(|hash| self.is_erased(*hash));
            self.live.extend(erased);
        }
        Ok(())
    }

    /// Adds a stream of the scan of all the child's versions.
    ///
    /// # Errors
    /// As [`ErasedChildren::add_live_parents`].
    pub fn add_children(&mut self, rows: Bytes) -> Result<()> {
        let rows = scanned_rows(rows)?;
        let [_, seq, ..] = HIDDEN_COLUMNS;
        let seqs = numbers(&rows, seq).map_err(|error| Error::wrap(ErrorKind::Corrupt, &error))?;
        let mut keys = ParentKeys::of_children(&self.child, &self.key, &rows)?;
        for (row, seq) in seqs.values().iter().copied().enumerate() {
            if let Some(parent_key) = keys.hash(row)
                && self.is_erased(parent_key)
            {
                self.children.push(SuppressedChild { parent_key, seq });
            }
        }
        Ok(())
    }

    /// The `_seq` of the rows.
    pub fn finish(self) -> Vec<i64> {
        let children = self.children.iter();
        let erased = children.filter(|child| !self.live.contains(&child.parent_key));
        erased.map(|child| child.seq).collect()
    }
}
