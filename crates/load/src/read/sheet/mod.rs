//! Excel workbooks: a sheet as the text that it would be if somebody saved it as CSV.
//!
//! Owns what cells say, which cells are a row, and what a workbook may take: memory and disk are
//! bounded however small the file is. What becomes of the text is the business of `text`. A load is
//! known by it, so that **it must never change** for a sheet.

mod limits;
mod merged;
mod rows;
#[cfg(test)]
mod tests;
mod value;
mod workbook;

pub(crate) use self::workbook::write_sheet;
