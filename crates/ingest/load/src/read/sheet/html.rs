//! The tables of an HTML page, which many back offices export under the name `.xls`.
//!
//! Each table is a sheet, and each cell is its text. End tags of rows and cells are optional.

use calamine::Dimensions;
use encoding_rs::{Encoding, UTF_8};
use memchr::memmem;

use super::{
    grid::{CellValue, Grid, check_column},
    markup::{Tag, next_tag, unescape},
};
use crate::{TextOptions, read::source::detect_encoding};

/// The maximum of `colspan` in HTML.
const COLUMN_SPAN_MAX: u32 = 1_000;
/// Of a page, searched for the encoding that it declares.
const HEAD_BYTES: usize = 4_096;

const NO_TABLE: &str = "is HTML or XML without an HTML table: save it as .xlsx or CSV";
const UNCLOSED: &str = "ends inside an HTML table, so rows may be missing: export it again";
const UNDECODABLE: &str = "is HTML in an unknown encoding: name the encoding with --encoding";

/// Reads all tables of `page`.
///
/// # Errors
/// Why it cannot be read, as the end of a sentence.
pub(super) fn read(page: &[u8], options: &TextOptions) -> Result<Grid, String> {
    let page = decode(page, options.encoding).ok_or(UNDECODABLE)?;
    let mut grid = Grid::default();
    // The innermost table is last.
    let mut open: Vec<Table> = Vec::new();
    let mut rest = page.as_str();
    while let Some((text, tag)) = next_tag(&mut rest) {
        let running = options.limits.check_stop();
        running.map_err(|error| error.to_string())?;
        if let Some(table) = open.last_mut() {
            table.add_text(text);
            table.add_tag(&tag, &mut grid)?;
        }
        match tag.name.as_str() {
            "table" => {
                let name = format!("Table {}", grid.sheet_count() + 1);
                open.push(Table {
                    sheet: grid.add_sheet(name, true)?,
                    ..Table::default()
                });
            }
            "/table" | "/body" | "/html" => drop(open.pop()),
            _ => {}
        }
    }
    if !open.is_empty() {
        return Err(UNCLOSED.to_owned());
    }
    if !grid.has_cells() {
        return Err(NO_TABLE.to_owned());
    }
    Ok(grid)
}

/// The page in the first encoding that fits. Pages often declare another one than they have.
fn decode(page: &[u8], given: Option<&'static Encoding>) -> Option<String> {
    let decoded = |encoding: &'static Encoding| {
        // A byte order mark overrides `encoding`.
        let (text, _, has_errors) = encoding.decode(page);
        (!has_errors && !text.contains("<\0")).then(|| text.into_owned())
    };
    if let Some(given) = given {
        return decoded(given);
    }
    let declared = declared_encoding(page);
    let multi_byte = declared.filter(|encoding| !encoding.is_single_byte());
    let detected = || {
        // Detection works on lines, and a page may have only one.
        let line_end = |byte: &u8| if *byte == b'<' { b'\n' } else { *byte };
        let lines: Vec<u8> = page.iter().map(line_end).collect();
        detect_encoding(lines.as_slice())
    };
    decoded(UTF_8)
        .or_else(|| decoded(multi_byte?))
        .or_else(|| decoded(detected()?))
        .or_else(|| decoded(declared?))
}

fn declared_encoding(page: &[u8]) -> Option<&'static Encoding> {
    const KEY: &[u8] = b"charset=";
    let head = page[..page.len().min(HEAD_BYTES)].to_ascii_lowercase();
    let value = &head[memmem::find(&head, KEY)? + KEY.len()..];
    let mut words = value.split(|byte| b"\"' ;/>".contains(byte));
    let label = words.find(|word| !word.is_empty())?;
    // A declaration that is readable as ASCII is not in UTF-16.
    Encoding::for_label(label).map(Encoding::output_encoding)
}

/// A table that is being read.
#[derive(Default)]
struct Table {
    sheet: usize,
    row: u32,
    /// The first column after the cells of this row; 0 if it has none yet.
    column: u32,
    /// For each column, the first row that no cell so far covers.
    free_rows: Vec<u32>,
    /// The column and the text of the open cell.
    cell: Option<(u32, String)>,
}

impl Table {
    /// Adds text to the open cell. As in a browser, a run of white space is one space.
    fn add_text(&mut self, text: &str) {
        let Some((_, cell)) = &mut self.cell else {
            return;
        };
        for c in unescape(text).chars() {
            if !c.is_ascii_whitespace() {
                cell.push(c);
            } else if !cell.ends_with([' ', '\n']) {
                cell.push(' ');
            }
        }
    }

    fn add_tag(&mut self, tag: &Tag<'_>, grid: &mut Grid) -> Result<(), String> {
        match tag.name.as_str() {
            "td" | "th" => {
                self.end_cell(grid)?;
                self.start_cell(tag, grid)?;
            }
            "/td" | "/th" => self.end_cell(grid)?,
            "tr" | "/tr" | "/table" | "/body" | "/html" => {
                self.end_cell(grid)?;
                // A row without cells counts only where a cell from above covers it.
                let is_covered = || self.free_rows.iter().any(|free| *free > self.row);
                let has_row = self.column > 0 || (tag.name == "/tr" && is_covered());
                self.row += u32::from(has_row);
                self.column = 0;
            }
            "br" | "/p" | "/div" | "/li" => {
                if let Some((_, cell)) = &mut self.cell {
                    cell.push('\n');
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn start_cell(&mut self, tag: &Tag<'_>, grid: &mut Grid) -> Result<(), String> {
        let later = self.free_rows.iter().skip(self.column as usize);
        let covered = later.take_while(|free| **free > self.row).count();
        let first = self.column + covered as u32;
        let rows = tag.number("rowspan").unwrap_or(1).max(1);
        let columns = tag.number("colspan").unwrap_or(1).clamp(1, COLUMN_SPAN_MAX);
        self.column = first + columns;
        check_column(self.column - 1)?;
        let free_row = self.row.saturating_add(rows);
        let end = self.column as usize;
        if self.free_rows.len() < end {
            self.free_rows.resize(end, 0);
        }
        self.free_rows[first as usize..end].fill(free_row);
        if rows > 1 || columns > 1 {
            let range = Dimensions {
                start: (self.row, first),
                end: (free_row - 1, self.column - 1),
            };
            grid.merge(self.sheet, range)?;
        }
        self.cell = Some((first, String::new()));
        Ok(())
    }

    fn end_cell(&mut self, grid: &mut Grid) -> Result<(), String> {
        match self.cell.take() {
            Some((column, text)) if !text.trim().is_empty() => {
                let value = CellValue::Text(text.trim().into());
                grid.set(self.sheet, (self.row, column), value)
            }
            _ => Ok(()),
        }
    }
}
