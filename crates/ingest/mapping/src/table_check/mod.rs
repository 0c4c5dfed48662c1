//! The rules that decide whether new rows are a problem of their table.
//!
//! The coordinator reads the figures, and stores what these rules find.

mod columns;
mod repeats;
mod spelling;
mod totals;

pub use self::columns::{amount_column, category_columns};
pub use self::repeats::{REPEATS_MIN, is_repeated, repeats_sql, sample_condition};
pub use self::spelling::{FREQUENT_ONE_IN, Respelling, respelling};
pub use self::totals::{Totals, changed_mean, has_fallen};

/// Fewer rows than this show nothing about a column's values or a table's totals.
pub const ROWS_MIN: u64 = 20;

#[cfg(test)]
mod tests;
