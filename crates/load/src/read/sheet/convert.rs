//! The cells of one sheet, written as text.
//!
//! The released version misread some dates and dropped leading zeros. Its loads are identified by
//! the digest of that text, so the same conversion can also run without the corrections.

use std::{
    borrow::Cow,
    io::{self, BufReader, BufWriter, Write},
};

use calamine::{DataRef, Xlsx, XlsxError};

use super::{
    limits::{COLUMNS_MAX, Limited},
    merged::Merged,
    package::{CellCursor, Package, SharedFile, Styles},
    rows::{Layout, Rows},
    value,
};
use crate::read::layout::is_total_label;

pub(super) type Book<'f> = Xlsx<BufReader<SharedFile<'f>>>;

/// A total row is followed by at most this many rows.
const FOOTER_ROWS: u32 = 12;

/// Why a sheet was not converted.
#[derive(Debug)]
pub(super) enum ConvertError {
    /// What is wrong with the workbook, as the end of a sentence.
    Workbook(String),
    Write(io::Error),
}

impl From<XlsxError> for ConvertError {
    fn from(error: XlsxError) -> Self {
        Self::Workbook(format!("cannot be read as a workbook: {error}"))
    }
}

impl From<csv::Error> for ConvertError {
    fn from(error: csv::Error) -> Self {
        Self::Write(match error.into_kind() {
            csv::ErrorKind::Io(reason) => reason,
            other => io::Error::other(format!("{other:?}")),
        })
    }
}

/// Writes the sheet `name`, corrected with what `package` adds, or without a package as the
/// released version did. Returns whether a correction changed a cell.
pub(super) fn convert(
    book: &mut Book<'_>,
    package: Option<&mut Package<'_>>,
    name: &str,
    layout: Layout,
    output: impl Write,
) -> Result<bool, ConvertError> {
    let mut corrections = match package {
        Some(package) => Some((package.styles()?, package.cells(name)?)),
        None => None,
    };
    let merged = Merged::new(book.merge_cells_by_sheet_name(name)?);
    let skip = layout.skip;
    let mut rows = Rows::new(Limited::new(BufWriter::new(output)), merged, layout);
    let mut cells = book.worksheet_cells_reader(name)?;
    let mut is_changed = false;
    // The first formula without a value in what appears to be a total row.
    let mut in_total: Option<(u32, u32)> = None;
    for index in 0.. {
        let cell = match (cells.next_cell_with_formula_metadata(), &mut corrections) {
            // An error value that calamine does not know, such as `#SPILL!`.
            (Err(XlsxError::CellError(text)), Some((_, cursor))) => {
                let place = place_of(&cursor.attribute(index, "r")?);
                let place = place.ok_or_else(|| XlsxError::CellError(text.clone()))?;
                rows.cell(place, &text)?;
                continue;
            }
            (cell, _) => cell?,
        };
        let Some(cell) = cell else { break };
        let Some(mut text) = value::text(&cell.value) else {
            if cell.formula.is_none() || u64::from(cell.pos.0) < skip {
                continue;
            }
            if !rows.first_cell(cell.pos.0).is_some_and(is_total_label) {
                return Err(uncomputed(cell.pos));
            }
            in_total.get_or_insert(cell.pos);
            continue;
        };
        if let Some(place) = in_total.filter(|(row, _)| cell.pos.0.abs_diff(*row) > FOOTER_ROWS) {
            return Err(uncomputed(place));
        }
        if cell.pos.1 as usize >= COLUMNS_MAX {
            return Err(ConvertError::Workbook(format!(
                "has a cell {}, which is beyond the limit of {COLUMNS_MAX} columns per sheet",
                shown(cell.pos)
            )));
        }
        if let Some((styles, cursor)) = &mut corrections
            && let Some(corrected) = correct(&cell.value, index, styles, cursor)?
        {
            is_changed |= corrected != text;
            text = Cow::Owned(corrected);
        }
        rows.cell(cell.pos, &text)?;
    }
    rows.finish()?;
    Ok(is_changed)
}

/// The text of the cell with this index, where calamine's reading of it may be wrong.
fn correct(
    cell: &DataRef<'_>,
    index: u64,
    styles: &Styles,
    cursor: &mut CellCursor<'_, '_>,
) -> Result<Option<String>, XlsxError> {
    Ok(match cell {
        DataRef::DateTime(date) if !date.is_duration() => {
            Some(value::date(date.as_f64(), styles.is_1904))
        }
        DataRef::Float(number) if !styles.formats.is_empty() => {
            let style = cursor.attribute(index, "s")?.parse().ok();
            let format = style.and_then(|style: usize| styles.formats.get(&style));
            format.and_then(|format| value::formatted(*number, format, styles.is_1904))
        }
        _ => None,
    })
}

/// A cell as people call it.
fn shown((row, column): (u32, u32)) -> String {
    let mut letters = String::new();
    let mut rest = column + 1;
    while rest > 0 {
        rest -= 1;
        letters.insert(0, char::from(b'A' + (rest % 26) as u8));
        rest /= 26;
    }
    format!("{letters}{}", u64::from(row) + 1)
}

/// The row and column of a cell such as `B7`, from 0.
fn place_of(name: &str) -> Option<(u32, u32)> {
    let (letters, row) = name.split_at(name.find(|c: char| !c.is_ascii_uppercase())?);
    let add = |column: u32, letter: u8| column * 26 + u32::from(letter - b'A') + 1;
    let column = letters.bytes().take(4).fold(0, add).checked_sub(1)?;
    let row = row.parse::<u32>().ok()?.checked_sub(1)?;
    ((column as usize) < COLUMNS_MAX).then_some((row, column))
}

fn uncomputed(place: (u32, u32)) -> ConvertError {
    ConvertError::Workbook(format!(
        "has a formula without a computed value in cell {}: open and save the file in a \
         spreadsheet application to compute it",
        shown(place)
    ))
}
