//! From a workbook to the text of one of its sheets.

use std::{
    fs::File,
    io::{self, BufReader, BufWriter, Read, Write},
    path::Path,
};

use calamine::{Reader, SheetType, SheetVisible, Xlsx, XlsxError};
use memchr::memmem;

use super::{
    limits::{COLUMNS_MAX, Limited, check},
    merged::Merged,
    rows::{Layout, Rows},
    value,
};
use crate::{LoadError, TextOptions};

/// The sheet that was taken.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Chosen {
    pub(crate) name: String,
    /// The others, where nobody said which one to take.
    pub(crate) left_out: Vec<String>,
}

impl Chosen {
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

/// Writes a sheet of the workbook `path`, whose bytes are in `content`, as text: the first one that
/// is no chart and not hidden, or the one with this name.
///
/// # Errors
/// What is no workbook, has no such sheet, or cannot be written.
pub(crate) fn write_sheet(
    path: &Path,
    content: File,
    sheet: Option<&str>,
    options: &TextOptions,
    output: impl Write,
) -> Result<Chosen, LoadError> {
    let unfit = |reason: String| LoadError::Foreign {
        file: path.to_owned(),
        reason,
    };
    let mut book = open(content).map_err(unfit)?;
    let chosen = choose(&book, sheet).map_err(unfit)?;
    let merged = book.merge_cells_by_sheet_name(&chosen.name);
    let merged = merged.map_err(|error| unfit(damaged(&error)))?;
    let layout = Layout {
        skip: options.skip_rows,
        width: (!options.has_heading).then_some(options.columns.len()),
    };
    let output = Limited::new(BufWriter::new(output));
    let mut rows = Rows::new(output, Merged::new(merged), layout);
    let cells = book.worksheet_cells_reader(&chosen.name);
    let mut cells = cells.map_err(|error| unfit(damaged(&error)))?;
    let unwritten = |error: csv::Error| {
        let reason = match error.into_kind() {
            csv::ErrorKind::Io(reason) => reason,
            other => io::Error::other(format!("{other:?}")),
        };
        LoadError::Copy {
            file: path.to_owned(),
            reason,
        }
    };
    loop {
        let next = cells.next_cell_with_formula_metadata();
        let Some(cell) = next.map_err(|error| unfit(damaged(&error)))? else {
            break;
        };
        match value::text(&cell.value) {
            Some(_) if cell.pos.1 as usize >= COLUMNS_MAX => {
                let cell = shown(cell.pos);
                return Err(unfit(format!(
                    "has a cell {cell}, which is beyond the limit of {COLUMNS_MAX} columns per \
                     sheet"
                )));
            }
            Some(text) => rows.cell(cell.pos, &text).map_err(unwritten)?,
            None if cell.formula.is_some() => return Err(unfit(uncomputed(cell.pos))),
            None => {}
        }
    }
    rows.finish().map_err(unwritten)?;
    Ok(chosen)
}

/// First bytes of what is no ZIP archive: an old workbook, or one with a password.
const COMPOUND: &[u8] = b"\xd0\xcf\x11\xe0";

/// Of such a file, looked at in one go.
const WINDOW_BYTES: u64 = 1 << 18;

/// What such a file calls the workbook that has a password.
const LOCKED: &str = "EncryptedPackage";

fn open(mut content: File) -> Result<Xlsx<BufReader<File>>, String> {
    let unreadable = |error: io::Error| format!("cannot be read: {error}");
    let mut start = Vec::new();
    let mut first = Read::by_ref(&mut content).take(COMPOUND.len() as u64);
    first.read_to_end(&mut start).map_err(unreadable)?;
    if start == COMPOUND {
        // Its sectors may follow each other in a circle, which calamine would hold for ever.
        return Err(match is_locked(content).map_err(unreadable)? {
            true => "is password-protected: save it without a password".to_owned(),
            false => "is an old Excel workbook (.xls): save it as .xlsx or CSV".to_owned(),
        });
    }
    // Before anything of it is in memory.
    check(&content)?;
    Xlsx::new(BufReader::new(content)).map_err(|error| damaged(&error))
}

fn is_locked(mut content: impl Read) -> io::Result<bool> {
    let name: Vec<u8> = LOCKED.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let mut window = Vec::new();
    loop {
        let mut next = Read::by_ref(&mut content).take(WINDOW_BYTES);
        let read = next.read_to_end(&mut window)?;
        if read == 0 || memmem::find(&window, &name).is_some() {
            return Ok(read > 0);
        }
        // It may have begun.
        window.drain(..window.len().saturating_sub(name.len()));
    }
}

fn choose(book: &Xlsx<BufReader<File>>, wanted: Option<&str>) -> Result<Chosen, String> {
    let sheets = book.sheets_metadata().iter();
    let sheets = sheets.filter(|sheet| sheet.typ == SheetType::WorkSheet);
    let sheets: Vec<_> = sheets.collect();
    let is_wanted = |name: &str| wanted.is_none_or(|wanted| wanted == name);
    let found = match wanted {
        Some(_) => sheets.iter().find(|sheet| is_wanted(&sheet.name)),
        None => {
            let mut shown = sheets.iter();
            let shown = shown.find(|sheet| sheet.visible == SheetVisible::Visible);
            shown.or(sheets.first())
        }
    };
    let names = || sheets.iter().map(|sheet| sheet.name.clone());
    let Some(found) = found else {
        let known: Vec<String> = names().map(|name| format!("`{name}`")).collect();
        return Err(match wanted {
            Some(wanted) => format!(
                "has no sheet `{wanted}`; its sheets are {}",
                known.join(", ")
            ),
            None => "has no sheet with cells".to_owned(),
        });
    };
    let is_other = |name: &String| wanted.is_none() && *name != found.name;
    Ok(Chosen {
        name: found.name.clone(),
        left_out: names().filter(is_other).collect(),
    })
}

fn damaged(error: &XlsxError) -> String {
    format!("cannot be read as a workbook: {error}")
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

fn uncomputed(place: (u32, u32)) -> String {
    format!(
        "has a formula without a computed value in cell {}: open and save the file in a \
         spreadsheet application to compute it",
        shown(place)
    )
}
