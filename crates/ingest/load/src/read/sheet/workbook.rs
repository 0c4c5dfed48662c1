//! From a workbook to the text of one of its sheets.

use std::{
    fs::File,
    io::{self, Read, Write},
    path::Path,
};

use calamine::{Reader, Xlsx};
use memchr::memmem;

use super::{
    binary,
    choice::{Chosen, choose, find_table},
    convert::{ConvertError, Corrections, convert},
    grid::Grid,
    html,
    limits::{ADVICE, Limited, check},
    package::SharedFile,
    rows::Layout,
};
use crate::{
    LoadError, TextOptions,
    error::PROTECTED_WORKBOOK,
    read::source::{START_BYTES, is_html},
};

/// Writes a sheet of the workbook `path`, whose bytes are in `content`, as text that starts with
/// one header row: the sheet with this name, or else the one that holds the data.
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
    let file = path.to_owned();
    write(&content, sheet, options, output).map_err(|error| match error {
        ConvertError::Workbook(reason) => LoadError::Foreign { file, reason },
        ConvertError::Write(reason) => LoadError::Copy { file, reason },
    })
}

fn write(
    content: &File,
    sheet: Option<&str>,
    options: &TextOptions,
    output: impl Write,
) -> Result<Chosen, ConvertError> {
    let (limits, output) = (&options.limits, Limited::new(output, &options.limits));
    let rejected = |reason: String| ConvertError::Workbook(reason.into());
    let file_bytes = content.metadata().map_or(0, |metadata| metadata.len());
    if let Some(mut grid) = read_grid(content, file_bytes, options).map_err(rejected)? {
        let mut chosen =
            choose(&mut grid, sheet, options.detects).map_err(ConvertError::Workbook)?;
        chosen.file_bytes = file_bytes;
        let layout = find_table(&mut grid, &mut chosen, options);
        chosen.cells = grid.convert(&chosen.name, layout, output)?;
        return Ok(chosen);
    }
    // Before anything of it is in memory.
    check(content, limits).map_err(rejected)?;
    let mut book = Xlsx::new(limits.stoppable(SharedFile::buffered(content)))?;
    let mut chosen = choose(&mut book, sheet, options.detects).map_err(ConvertError::Workbook)?;
    chosen.file_bytes = file_bytes;
    let layout = find_table(&mut book, &mut chosen, options);
    let (name, all) = (&chosen.name, Corrections::Digits);
    let converted = convert(&mut book, content, name, layout.clone(), all, output)?;
    let mut earlier = Vec::new();
    if converted.has_formats || converted.has_digits || layout.headers.is_some() {
        // Version 0.1 needed --sheet and --skip-rows for what is detected here, so its text of the
        // same rows is the one that may have been loaded.
        let plain = Layout {
            headers: None,
            ..layout
        };
        earlier.push((plain, Corrections::None));
    }
    earlier.extend(
        converted
            .has_digits
            .then_some((layout, Corrections::Formats)),
    );
    for (layout, corrections) in earlier {
        let mut hasher = blake3::Hasher::new();
        let output = Limited::new(&mut hasher, limits);
        if convert(&mut book, content, name, layout, corrections, output).is_ok() {
            let digest = hasher.finalize().to_hex().to_string();
            chosen.released_content.push(digest);
        }
    }
    chosen.released_content.dedup();
    chosen.cells = converted.cells;
    Ok(chosen)
}

/// First bytes of what is no ZIP archive: an old workbook, or one with a password.
const COMPOUND: &[u8] = b"\xd0\xcf\x11\xe0";

/// What such a file calls the workbook that has a password.
const LOCKED: &str = "EncryptedPackage";

/// Maximum size of a file that is read into memory as a whole.
const GRID_FILE_BYTES_MAX: u64 = 256 << 20;

/// The cells of a binary workbook or an HTML page; `None` for any other file.
fn read_grid(
    content: &File,
    file_bytes: u64,
    options: &TextOptions,
) -> Result<Option<Grid>, String> {
    let unreadable = |error: io::Error| format!("cannot be read: {error}");
    let mut bytes = Vec::new();
    let mut start = SharedFile::buffered(content).take(START_BYTES);
    start.read_to_end(&mut bytes).map_err(unreadable)?;
    let is_compound = bytes.starts_with(COMPOUND);
    if !is_compound && !is_html(&bytes) {
        return Ok(None);
    }
    if file_bytes > GRID_FILE_BYTES_MAX {
        let limit = GRID_FILE_BYTES_MAX >> 20;
        return Err(format!(
            "is larger than {limit} MiB, the limit for .xls: {ADVICE}"
        ));
    }
    let mut rest = start.into_inner().take(GRID_FILE_BYTES_MAX);
    rest.read_to_end(&mut bytes).map_err(unreadable)?;
    if !is_compound {
        return html::read(&bytes, options).map(Some);
    }
    if is_locked(&bytes) {
        return Err(PROTECTED_WORKBOOK.to_owned());
    }
    binary::read(&bytes).map(Some)
}

fn is_locked(content: &[u8]) -> bool {
    let name: Vec<u8> = LOCKED.encode_utf16().flat_map(u16::to_le_bytes).collect();
    memmem::find(content, &name).is_some()
}
