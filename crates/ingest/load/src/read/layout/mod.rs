//! Where the table is in a text file or a sheet: title rows, header rows, units and footer rows.
//!
//! A wrong decision loses a data row, so every rule needs positive evidence. Without it, the first
//! row is the header and all other rows are data.

mod cell;
mod descriptions;
mod footer;
mod header;
mod table;
#[cfg(test)]
mod tests;
mod units;

pub(crate) use self::descriptions::is_description_row;
pub(crate) use self::footer::{footer_rows, is_total_label};
pub(crate) use self::header::{Layout, detect};
pub(crate) use self::table::is_table;
pub(crate) use self::units::is_units_row;
