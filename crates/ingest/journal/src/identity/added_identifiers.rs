//! Values that were stored in a column before it became an identifier.
//!
//! A re-resolution reads them as rows of `left_out_identifiers`, as if a rule had dropped them. So
//! they are previewed and linked under the same rules as any other identifier.

use std::collections::BTreeMap;

use arrow::{
    array::{AsArray, RecordBatch, UInt32Array},
    compute::{cast, take},
    datatypes::DataType,
};
use bytes::Bytes;
use tagma_cells::{columns::Ids, convert_column};
use tagma_core::{
    catalog::Catalog,
    groups::MARK_BYTES,
    journal::LEFT_OUT,
    schema::{HIDDEN_COLUMNS, Name},
};
use tagma_identity::{IdentityMap, Normalized};

use super::{
    history::ReresolveContext,
    moved_rows::{self, unreadable},
    operations,
    people_rows::ArrowResult,
};
use crate::{Result, write::built_in_rows::IdentifierEvidence};

/// By table, the stored columns that have become identifiers, each with the number of its type.
pub(super) type AddedColumns = BTreeMap<Name, Vec<(u16, Name)>>;

pub(super) fn added_columns(catalog: &Catalog) -> AddedColumns {
    let mut found = AddedColumns::new();
    for table in catalog.tables.values().filter_map(|table| table.current()) {
        for (kind, column) in catalog.added_identifiers(&table.name) {
            if let Some(declared) = catalog.identifiers.get(kind)
                && table.column(column.as_str()).is_some()
            {
                found
                    .entry(table.name.clone())
                    .or_default()
                    .push((declared.number, column.clone()));
            }
        }
    }
    found
}

impl ReresolveContext {
    /// The tables in which a stored column has become an identifier.
    pub fn tables_with_added_identifiers(&self) -> Vec<String> {
        self.added.keys().map(Name::to_string).collect()
    }

    /// For whole rows of those tables, a row of `left_out_identifiers` for each value that its row
    /// does not name yet.
    ///
    /// # Errors
    /// Corrupt if the rows are not as workers send them.
    pub fn unlinked_values(
        &self,
        tables: &[(Name, Bytes)],
        map: &IdentityMap,
    ) -> Result<Vec<(Name, Bytes)>> {
        let mut found = Vec::new();
        for (table, stream) in tables {
            let corrupt = |error| unreadable(table, &error);
            for batch in moved_rows::read(stream).map_err(corrupt)? {
                found.extend(self.unlinked_in(table, &batch, map).map_err(corrupt)?);
            }
        }
        Ok(found)
    }

    fn unlinked_in(
        &self,
        table: &Name,
        batch: &RecordBatch,
        map: &IdentityMap,
    ) -> ArrowResult<Option<(Name, Bytes)>> {
        let ids = Ids::of(batch);
        let mut rows = Vec::new();
        let mut evidence = Vec::new();
        for (number, column) in self.added.get(table).into_iter().flatten() {
            let stored = batch.column_by_name(column.as_str());
            let Some((stored, rule)) = stored.zip(self.types.get(number)) else {
                continue;
            };
            // The column may have been widened to text.
            let texts = convert_column(stored, &DataType::Utf8)?;
            for (row, text) in texts.as_string::<i32>().iter().enumerate() {
                let Some(Normalized::Value(value)) = text.map(|text| rule.normalize(text)) else {
                    continue;
                };
                let hash = self.ground.key.hash(*number, value.as_bytes());
                let (marks, _) = ids.row(row).unwrap_or_default().as_chunks::<MARK_BYTES>();
                if marks.contains(&hash.start()) || map.suppression(hash).is_some() {
                    continue;
                }
                rows.push(row as u32);
                evidence.push(IdentifierEvidence {
                    kind: self.name(*number),
                    value: value.into_owned(),
                    source: table.to_string(),
                    source_row: 0,
                });
            }
        }
        if rows.is_empty() {
            return Ok(None);
        }
        let rows = UInt32Array::from(rows);
        let mut columns = Vec::new();
        for name in HIDDEN_COLUMNS {
            if let Some(column) = batch.column_by_name(name) {
                columns.push((name, take(column, &rows, None)?));
            }
        }
        let [kinds, values, sources, (name, numbers)] = IdentifierEvidence::columns(evidence);
        // The journal has unsigned row numbers, but workers return signed ones.
        let numbers = cast(&numbers, &DataType::Int64)?;
        columns.extend([kinds, values, sources, (name, numbers)]);
        let (name, stream) = operations::table(LEFT_OUT, &RecordBatch::try_from_iter(columns)?)?;
        Ok(Some((name, stream.into())))
    }
}
