//! The decimal places that the columns of a table's `widen` lack for some values.

use std::collections::BTreeMap;

use tagma_core::schema::{Name, TableSchema};

use crate::{exact_number, without_float_noise};

/// The decimal places that each column needs, if it has fewer.
#[derive(Debug, Default)]
pub struct MissingScales(pub BTreeMap<Name, u8>);

impl MissingScales {
    /// Considers a value for a column of `table`. Text that is no number is ignored.
    pub fn add(&mut self, table: &TableSchema, column: &str, value: &str) {
        if let Some((name, scale)) = needed(table, column, value) {
            let known = self.0.entry(name.clone()).or_insert(scale);
            *known = scale.max(*known);
        }
    }
}

fn needed<'t>(table: &'t TableSchema, column: &str, value: &str) -> Option<(&'t Name, u8)> {
    let name = table.widen.get(column)?;
    let number = exact_number(value.trim())?;
    let digits = without_float_noise(number).unwrap_or(number).to_string();
    let scale = u8::try_from(digits.split_once('.')?.1.trim_end_matches('0').len()).ok()?;
    let own = table.column(column)?.column_type;
    (own.with_scale(scale)? != own).then_some((name, scale))
}
