//! Excel workbooks: a sheet as the text that it would be if somebody saved it as CSV.
//!
//! Owns what cells say, which cells are a row, and what a workbook may take: memory and disk are
//! bounded however small the file is. What becomes of the text is the business of `text`. A load is
//! identified by the digest of that text, so a correction that changes it must keep the earlier
//! conversion available, as [`convert`] does.

mod binary;
mod choice;
mod compound;
mod convert;
#[cfg(test)]
mod format_tests;
mod grid;
mod html;
mod limits;
mod markup;
mod merged;
mod number_format;
mod package;
mod rows;
#[cfg(test)]
mod tests;
mod value;
mod workbook;
#[cfg(test)]
mod xls_tests;

pub(crate) use self::choice::Chosen;
pub(crate) use self::merged::MergedRange;
pub(crate) use self::rows::SheetCells;
pub(crate) use self::workbook::write_sheet;
