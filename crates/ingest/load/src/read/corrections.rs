//! `RejectedRows`: finds the dead letter that a row corrects.
//!
//! A corrected row takes the `_row_key` of its dead letter. With a key from its values, it would
//! replace an equal line of the same receipt, which is another sale.

use arrow::array::ArrayRef;
use serde_json::{Map, Value};
use tagma_cells::ColumnBuilder;
use tagma_core::schema::ROW_KEY_COLUMN;

use super::computed_key::value_text;
use crate::table::plan::{FilePlan, PlannedColumn};

/// The dead letters that no row has corrected yet.
pub(super) struct RejectedRows(Vec<RejectedRow>);

struct RejectedRow {
    key: String,
    /// One per column of the file. `None`: it is empty or invalid, so any value corrects it.
    values: Vec<Option<String>>,
}

impl RejectedRows {
    pub(super) fn new(plan: &FilePlan) -> Self {
        let rows = plan.letters.iter().filter_map(|letter| {
            let mut cells: Map<String, Value> = serde_json::from_str(letter).ok()?;
            let key = cells.remove(ROW_KEY_COLUMN)?.as_str()?.to_owned();
            // A JSON row keeps its source's keys, and what cannot be compared would match any row.
            let is_read = |key: &String| plan.columns.iter().any(|one| one.name.as_str() == key);
            cells.keys().all(is_read).then_some(())?;
            let values = plan.columns.iter().map(|column| parsed(&cells, column));
            Some(RejectedRow {
                key,
                values: values.collect(),
            })
        });
        Self(rows.collect())
    }

    /// Removes the first dead letter that a row completes, and returns its key.
    pub(super) fn take_corrected(&mut self, columns: &[ArrayRef], row: usize) -> Option<String> {
        if self.0.is_empty() {
            return None;
        }
        let values = Vec::from_iter(columns.iter().map(|one| value_text(one.as_ref(), row)));
        let position = self.0.iter().position(|letter| {
            let mut pairs = letter.values.iter().zip(&values);
            pairs.all(|(old, new)| old.is_none() || old == new)
        })?;
        Some(self.0.remove(position).key)
    }
}

/// A dead letter's value in a column, as [`value_text`] writes it.
fn parsed(cells: &Map<String, Value>, column: &PlannedColumn) -> Option<String> {
    let text = match cells.get(column.name.as_str())? {
        Value::Null => return None,
        Value::String(text) => text.clone(),
        other => other.to_string(),
    };
    let mut builder = ColumnBuilder::new(column.rules);
    builder.append(&text).ok()?;
    value_text(builder.finish().as_ref(), 0).filter(|text| !text.is_empty())
}
