//! Rows that delete: the `_deleted` column of a request, and deletions for unknown people.

use std::collections::HashSet;

use arrow::array::{Array, AsArray, RecordBatch};
use tagma_core::{
    ErrorKind, Message,
    catalog::Catalog,
    message,
    quality::Reason,
    schema::{DELETED_COLUMN, TableKind, TableSchema},
};
use tagma_identity::IdentityMap;

use super::{request::PreparedWrite, stored_columns::with_nulls};
use crate::{Error, Result};

/// The error for `_deleted` in a request for an `events` table.
pub(super) fn not_deletable(table: &TableSchema) -> Error {
    let message = format!(
        "table `{}` is of kind events, whose rows cannot be deleted: omit the column \
         `{DELETED_COLUMN}`, or first convert the table to keyed or attributes \
         (`tagma table convert`)",
        table.name
    );
    Error::new(ErrorKind::Invalid, message)
}

/// Whether each of `rows` is a deletion; empty if none is.
///
/// # Errors
/// Invalid if the column is not boolean.
pub(super) fn flags(table: &TableSchema, rows: &RecordBatch) -> Result<Vec<bool>> {
    let column = rows.column_by_name(DELETED_COLUMN);
    let Some(column) = column.filter(|_| table.accepts_deletions()) else {
        return Ok(Vec::new());
    };
    let Some(flags) = column.as_boolean_opt() else {
        let found = column.data_type();
        let message = format!("column `{DELETED_COLUMN}` must be boolean, but has type {found}");
        return Err(Error::new(ErrorKind::Invalid, message));
    };
    if flags.true_count() == 0 {
        return Ok(Vec::new());
    }
    Ok(flags.iter().map(|flag| flag == Some(true)).collect())
}

/// The strongest identifier type of an `attributes` table, whose values are its accounts. One that
/// the table has gained does not count, because earlier rows do not name it.
pub(super) fn account_type(table: &TableSchema, catalog: &Catalog) -> Option<u16> {
    if table.kind != TableKind::Attributes {
        return None;
    }
    let added = catalog.added_identifiers(&table.name);
    let types = table.identifiers.iter().filter(|one| !added.contains(one));
    let types = types.filter_map(|(name, _)| catalog.identifiers.get(name));
    let strongest = types.min_by_key(|one| (one.priority, one.hash_of.is_some()));
    strongest.map(|one| one.number)
}

/// Checks a deletion of a table-wide key. A replayed one keeps its place in the order of arrival.
/// Without a version, it could let a later row win that the key map has already discarded.
pub(super) fn check_table_wide(
    write: &PreparedWrite,
    columns: &RecordBatch,
    row: usize,
) -> Result<(), (Reason, Message)> {
    if write.letters().is_some() && has_rank(&write.table, columns, row) == Some(false) {
        let reason = message!(
            "row_unversioned_deletion",
            "a deletion without a version cannot be replayed: send it again"
        );
        return Err((Reason::Value, reason));
    }
    Ok(())
}

/// Reduces the deletions of table-wide keys to their key, version and time. They are stored as rows
/// of no person, so an erasure could not find their other values.
///
/// # Errors
/// Internal for those of Arrow.
pub(super) fn clear_marker_values(write: &mut PreparedWrite) -> Result<()> {
    if !write.table.has_table_keys() || !write.has_deletions() {
        return Ok(());
    }
    let needed = Vec::from_iter(write.table.structural_columns());
    let columns = write.table.columns.iter().map(|column| &column.name);
    for column in columns.filter(|name| !needed.contains(name)) {
        write.columns = with_nulls(&write.columns, column, write.deleted.clone())?;
    }
    Ok(())
}

/// Whether a row has a version or time to compete by; `None` if the table has no such column.
fn has_rank(table: &TableSchema, columns: &RecordBatch, row: usize) -> Option<bool> {
    let column = columns.column_by_name(table.rank_column()?.as_str())?;
    Some(column.is_valid(row))
}

/// Removes the identifiers of deletions that have no version and name no known person. They delete
/// nothing, and must not create a person.
///
/// # Errors
/// Corrupt if the identity map is.
pub(super) fn skip_unknown_people(writes: &mut [PreparedWrite], map: &IdentityMap) -> Result<()> {
    let is_unversioned = |write: &PreparedWrite, row: usize| {
        write.is_deletion(row) && has_rank(&write.table, &write.columns, row) != Some(true)
    };
    let mut unknown = HashSet::new();
    for write in writes.iter().filter(|write| !write.deleted.is_empty()) {
        for row in (0..write.ends.len()).filter(|row| is_unversioned(write, *row)) {
            for named in write.identifiers_of(row) {
                let found = map.lookup(named.identifier.hash);
                if found.map_err(|e| Error::wrap(e.kind(), &e))?.is_none() {
                    unknown.insert(named.identifier.hash.0);
                }
            }
        }
    }
    for write in writes {
        if unknown.is_empty() {
            break;
        }
        let (mut identifiers, mut ends) = (Vec::new(), Vec::new());
        for row in 0..write.ends.len() {
            let named = write.identifiers_of(row);
            let mut hashes = named.iter().map(|one| one.identifier.hash.0);
            if !is_unversioned(write, row) || hashes.any(|hash| !unknown.contains(&hash)) {
                for one in named {
                    unknown.remove(&one.identifier.hash.0);
                }
                identifiers.extend_from_slice(named);
            }
            ends.push(identifiers.len());
        }
        (write.identifiers, write.ends) = (identifiers, ends);
    }
    Ok(())
}
