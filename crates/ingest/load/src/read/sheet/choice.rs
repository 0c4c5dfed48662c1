//! Which sheet holds the data, and where its table starts.

use std::path::Path;

use calamine::{DataRef, Reader, Sheet, SheetType, SheetVisible};
use tagma_core::{Message, message};

use super::{
    convert::Book,
    limits::COLUMNS_MAX,
    rows::{Layout, SheetCells},
    value,
};
use crate::{
    Format, LoadError, TextOptions,
    read::{layout, source::Source},
};

/// Non-blank rows that are examined.
const SAMPLE_ROWS: usize = 100;
const SAMPLE_BYTES_MAX: usize = 8 << 20;

/// A workbook of any format.
pub(super) trait Sheets {
    fn list(&self) -> Vec<Sheet>;

    /// Errors are ignored here: the conversion reports those of the sheet that is chosen.
    fn sample(&mut self, name: &str) -> Sample;
}

impl Sheets for Book<'_> {
    fn list(&self) -> Vec<Sheet> {
        self.sheets_metadata().to_vec()
    }

    fn sample(&mut self, name: &str) -> Sample {
        let mut sample = Sample::default();
        let Ok(mut cells) = self.worksheet_cells_reader(name) else {
            return sample;
        };
        loop {
            let cell = match cells.next_cell() {
                Ok(Some(cell)) => cell,
                Err(calamine::XlsxError::CellError(_)) => continue,
                Ok(None) | Err(_) => break,
            };
            if !sample.add(cell.get_position(), cell.get_value()) {
                break;
            }
        }
        sample.aligned()
    }
}

/// The sheet that was read.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Chosen {
    pub(crate) name: String,
    /// The names of all sheets.
    pub(crate) sheets: Vec<String>,
    /// The others, where nobody said which one to take.
    pub(crate) left_out: Vec<String>,
    /// What was detected, as sentences.
    pub(crate) decisions: Vec<Message>,
    /// The digests of the texts that earlier versions made of the same rows, if they differ.
    pub(crate) released_content: Vec<String>,
    pub(crate) cells: SheetCells,
    /// The size of the workbook.
    pub(crate) file_bytes: u64,
}

impl Chosen {
    /// The workbook `path` as a source, whose text was written to `copy`.
    ///
    /// # Errors
    /// A sheet without cells, or a copy that cannot be read.
    pub(crate) fn source(&self, path: &Path, copy: &Path) -> Result<Source, LoadError> {
        let mut source = Source::look_at_copy(path, copy, Some(Format::Workbook))?;
        source.file_bytes = self.file_bytes;
        source.decisions.clone_from(&self.decisions);
        source.released_content.clone_from(&self.released_content);
        source.cells.clone_from(&self.cells);
        Ok(source)
    }

    /// What people should know about the workbook `path`.
    pub(crate) fn note(&self, path: &Path) -> Option<String> {
        let others = self.left_out.join("`, `");
        (!others.is_empty()).then(|| {
            format!(
                "`{}`: reading sheet `{}`; use --sheet to select another: `{others}`",
                path.display(),
                self.name,
            )
        })
    }
}

/// The sheet `wanted`, or else the first visible sheet. If it `detects`, a sheet with a table is
/// preferred, and then one with rows.
pub(super) fn choose(
    book: &mut impl Sheets,
    wanted: Option<&str>,
    detects: bool,
) -> Result<Chosen, Message> {
    let mut sheets = book.list();
    sheets.retain(|sheet| sheet.typ == SheetType::WorkSheet);
    let mut names: Vec<String> = sheets.iter().map(|sheet| sheet.name.clone()).collect();
    if let Some(wanted) = wanted {
        if !names.iter().any(|name| name == wanted) {
            let known = names.join("`, `");
            return Err(message!(
                "unknown_sheet",
                "has no sheet `{sheet}`; its sheets are `{known}`",
                sheet = wanted,
                known
            ));
        }
        return Ok(Chosen {
            name: wanted.to_owned(),
            sheets: names,
            ..Chosen::default()
        });
    }
    sheets.retain(|sheet| sheet.visible == SheetVisible::Visible);
    let mut best = (0, sheets.first().map(|sheet| &sheet.name).or(names.first()));
    for sheet in sheets.iter().filter(|_| detects && sheets.len() > 1) {
        let rows = book.sample(&sheet.name).rows;
        if layout::is_table(&sheet.name, &rows) {
            best.1 = Some(&sheet.name);
            break;
        }
        if rows.len().min(2) > best.0 {
            best = (rows.len().min(2), Some(&sheet.name));
        }
    }
    let name = best
        .1
        .ok_or_else(|| message!("empty_file", "has no sheet with cells"))?
        .clone();
    let all = names.clone();
    names.retain(|other| *other != name);
    Ok(Chosen {
        name,
        sheets: all,
        left_out: names,
        ..Chosen::default()
    })
}

/// Finds the header of the chosen sheet, unless the options say where it is.
pub(super) fn find_table(
    book: &mut impl Sheets,
    chosen: &mut Chosen,
    options: &TextOptions,
) -> Layout {
    let mut table = Layout {
        skip: options.skip_rows,
        width: (!options.has_heading).then_some(options.columns.len()),
        headers: None,
    };
    if !options.detects || !options.has_heading || options.skip_rows > 0 {
        return table;
    }
    let sample = book.sample(&chosen.name);
    let found = layout::detect(&sample.rows);
    let data = found.skip + found.header_rows;
    let Some(last) = sample.numbers.get(data - 1) else {
        return table;
    };
    table.skip = u64::from(*last);
    let first = u64::from(sample.numbers[found.skip]) + 1;
    if found.header_rows > 1 {
        let last = table.skip + 1;
        chosen.decisions.push(message!(
            "joined_header",
            "joined rows {first} and {last} into one header (--skip-rows)",
            first,
            last
        ));
    } else if found.skip > 0 {
        chosen.decisions.push(message!(
            "skipped_to_header",
            "skipped the rows above the header in row {row} (--skip-rows)",
            row = first
        ));
    }
    // pandas writes its index under an empty header.
    let body = &sample.rows[data..];
    let is_used = |column: &usize| {
        let is_full = !body.is_empty() && body.iter().all(|row| !row[*column].is_empty());
        is_full || !found.headers[*column].is_empty()
    };
    let start = (0..found.headers.len()).find(is_used).unwrap_or(0);
    let last_named = found.headers.iter().rposition(|header| !header.is_empty());
    let headers = found.headers.get(start..=last_named.unwrap_or(0));
    let headers = headers.unwrap_or_default();
    if found.header_rows > 1 || headers.first().is_some_and(String::is_empty) {
        table.headers = Some((sample.first_column + start, headers.to_vec()));
    }
    table
}

/// The first non-blank rows of a sheet, all of one length.
#[derive(Default)]
pub(super) struct Sample {
    rows: Vec<Vec<String>>,
    /// The number of each row in the sheet, from 0.
    numbers: Vec<u32>,
    /// The column of the sheet at which the rows start.
    first_column: usize,
    /// Of the text of all cells.
    bytes: usize,
}

impl Sample {
    /// Adds a cell; they come row by row. Returns whether the sample needs more.
    pub(super) fn add(&mut self, (row, column): (u32, u32), cell: &DataRef<'_>) -> bool {
        let text = value::text(cell).unwrap_or_default();
        if text.trim().is_empty() || column as usize >= COLUMNS_MAX {
            return true;
        }
        self.bytes += text.len();
        let is_new = self.numbers.last() != Some(&row);
        if self.bytes > SAMPLE_BYTES_MAX || (is_new && self.rows.len() == SAMPLE_ROWS) {
            return false;
        }
        if is_new {
            self.numbers.push(row);
            self.rows.push(Vec::new());
        }
        if let Some(cells) = self.rows.last_mut() {
            cells.resize(cells.len().max(column as usize + 1), String::new());
            cells[column as usize] = text.into_owned();
        }
        true
    }

    /// The sample without the empty columns at its left, and with rows of one length.
    pub(super) fn aligned(mut self) -> Self {
        let start = |row: &Vec<String>| row.iter().position(|cell| !cell.is_empty());
        self.first_column = self.rows.iter().filter_map(start).min().unwrap_or(0);
        let width = self.rows.iter().map(Vec::len).max().unwrap_or(0);
        for row in &mut self.rows {
            row.resize(width, String::new());
            row.drain(..self.first_column);
        }
        self
    }
}
