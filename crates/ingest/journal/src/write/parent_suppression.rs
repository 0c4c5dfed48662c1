//! Which parent keys a dropped row or a dead letter names (ADR 135).
//!
//! An erasure suppresses the keys of the parents that are stored. A parent that arrives later and
//! is dropped suppresses its key too, so that its children do not wait for it.

use arrow::array::RecordBatch;
use tagma_cells::{CellRules, ColumnBuilder};
use tagma_core::{schema::TableSchema, time::Zone};
use tagma_identity::{HashKey, IdentifierHash, IdentityMap};

use crate::{Result, keys::parent_keys::ParentKeys};

/// The hash of the key of a parent row, unless it is suppressed already.
///
/// # Errors
/// Internal if a column of the key is missing.
pub(super) fn unsuppressed_key(
    parent: &TableSchema,
    key: &HashKey,
    rows: &RecordBatch,
    row: usize,
    map: &IdentityMap,
) -> Result<Option<IdentifierHash>> {
    let hash = ParentKeys::of_parents(parent, key, rows)?.hash(row);
    Ok(hash.filter(|hash| map.suppression(*hash).is_none()))
}

/// The hash of the parent key in a dead letter; `None` unless `child` is one, and the key can be
/// read. `value_of` returns the text of a column.
pub(super) fn key_of_letter<'v>(
    child: &TableSchema,
    key: &HashKey,
    value_of: impl Fn(&str) -> Option<&'v str>,
) -> Option<IdentifierHash> {
    let mut columns = Vec::new();
    for name in child.parent_key()? {
        let name = name.as_str();
        let mut builder =
            ColumnBuilder::new(CellRules::new(child.column(name)?.column_type, Zone::UTC));
        builder.append(value_of(name)?).ok()?;
        columns.push((name, builder.finish()));
    }
    let rows = RecordBatch::try_from_iter(columns).ok()?;
    let mut keys = ParentKeys::of_children(child, key, &rows).ok()?;
    keys.hash(0)
}
