//! The columns in a table's `widen`, to which loads may add decimal places.

use super::{AddColumnError, ColumnType, Name, NewColumn, TableSchema, evolution::INT_DIGITS};

impl ColumnType {
    /// The maximum scale to which a load widens a column. Further digits are usually float noise.
    pub const WIDENED_SCALE_MAX: u8 = 6;

    /// The narrowest type that holds all values of this one, and has at least `wanted` decimal
    /// places. `None` unless it is an `int` or a `decimal` that can be widened that far.
    pub fn with_scale(self, wanted: u8) -> Option<Self> {
        let (digits, scale) = match self {
            Self::Int => (INT_DIGITS, 0),
            Self::Decimal { precision, scale } => (precision - scale, scale),
            _ => return None,
        };
        if wanted <= scale {
            return Some(self);
        }
        let precision = digits.saturating_add(wanted);
        let fits = precision <= 38 && wanted <= Self::WIDENED_SCALE_MAX;
        fits.then_some(Self::Decimal {
            precision,
            scale: wanted,
        })
    }
}

impl TableSchema {
    /// Whether a column holds exact numbers that neither identify nor order rows.
    pub fn can_widen(&self, name: &Name) -> bool {
        let column = self.column(name.as_str());
        column.is_some_and(|column| column.column_type.with_scale(0).is_some())
            && self.structural_columns().all(|other| other != name)
            && !self.is_placement_column(name)
            && !self.is_inherited_column(name)
    }

    /// Gives a column of `widen` at least `scale` decimal places. Returns whether it has them.
    pub fn widen_to(&mut self, name: &Name, scale: u8) -> bool {
        let column = self.columns.iter_mut().find(|column| column.name == *name);
        if let Some(column) = column
            && self.widen.contains(name)
            && let Some(wider) = column.column_type.with_scale(scale)
        {
            column.column_type = wider;
            return true;
        }
        false
    }

    /// As [`TableSchema::with_columns`], but the new numeric columns join `widen`.
    ///
    /// # Errors
    /// [`AddColumnError`] for the first column that cannot be added.
    pub fn with_inferred_columns(&self, columns: &[NewColumn]) -> Result<Self, AddColumnError> {
        let mut table = self.with_columns(columns)?;
        for NewColumn { name, .. } in columns {
            if !self.accepts(name) && table.can_widen(name) {
                table.widen.insert(name.clone());
            }
        }
        Ok(table)
    }

    /// Keeps the decimal places that loads have added since this definition was written.
    pub(super) fn keep_scales_of(&mut self, current: &Self) {
        for name in self.widen.clone() {
            let stored = current.column(name.as_str()).map(|one| one.column_type);
            if let Some(ColumnType::Decimal { scale, .. }) = stored {
                self.widen_to(&name, scale);
            }
        }
    }
}
