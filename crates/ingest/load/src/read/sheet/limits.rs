//! What a workbook may take, checked before it is opened.
//!
//! A workbook is a ZIP archive: a small one can hold anything. Every part is unpacked once and
//! counted, whatever the archive says of it: those that are read into memory as a whole, and all
//! others together, since of a sheet one cell at a time is in memory, however long it is. What is
//! written of a sheet has a limit of its own.

use std::{
    fs::File,
    io::{self, BufReader, Read, Write},
};

use zip::ZipArchive;

use crate::{ReadLimits, error::ZIP_ARCHIVE};

/// Bytes of all parts that are read into memory: texts, styles, names of sheets.
const PARTS_BYTES_MAX: u64 = 256 * 1024 * 1024;

/// Those parts, in whichever folder they lie.
const PARTS: [&str; 5] = [
    ".rels",
    "workbook.xml",
    "workbook.xml.rels",
    "sharedstrings.xml",
    "styles.xml",
];

/// Bytes of all other parts for one of the file, where they are more than those above: ten are
/// usual, thirty are many, and a thousand can be had.
const UNPACKED_MAX: u64 = 100;

/// Shared texts that room is made for before they are read: of one letter each, no more have room
/// in those parts.
const TEXTS_MAX: u64 = PARTS_BYTES_MAX / 16;

/// Columns of a sheet, as Excel has them.
pub(super) const COLUMNS_MAX: usize = 16_384;

/// Bytes of a row's text: 64 times what a row may have when it is loaded.
pub(super) const ROW_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Bytes of a sheet's text: more than a million rows of a few KB each.
const TEXT_BYTES_MAX: u64 = 4 * 1024 * 1024 * 1024;

/// What to do about a workbook that takes too much.
pub(super) const ADVICE: &str = "save the sheet as CSV";

/// Why a file is no workbook that can be read, as the end of a sentence.
///
/// # Errors
/// The reason.
pub(super) fn check(file: &File, limits: &ReadLimits) -> Result<(), String> {
    let file = file.try_clone().map_err(|error| error.to_string())?;
    let bytes = file.metadata().map_err(|error| error.to_string())?.len();
    let damaged = |error: &dyn std::fmt::Display| format!("is a corrupt ZIP archive: {error}");
    let mut archive = ZipArchive::new(BufReader::new(file)).map_err(|error| damaged(&error))?;
    if !archive
        .file_names()
        .any(|name| name == "[Content_Types].xml")
    {
        return Err(ZIP_ARCHIVE.to_owned());
    }
    let mut whole = PARTS_BYTES_MAX;
    let mut others = PARTS_BYTES_MAX.max(bytes * UNPACKED_MAX);
    let (mut texts, mut total) = (PromisedTexts::default(), 0);
    for number in 0..archive.len() {
        let part = archive.by_index(number).map_err(|error| damaged(&error))?;
        let is_whole = is_read_whole(part.name());
        let left = if is_whole { &mut whole } else { &mut others };
        let allowed = limits.expanded_bytes.map_or(*left, |limit| limit - total);
        let mut part = limits.stoppable(part.take(allowed.min(*left) + 1));
        let unpacked = match is_whole {
            true => io::copy(&mut part, &mut texts),
            false => io::copy(&mut part, &mut io::sink()),
        };
        let unpacked = unpacked.map_err(|error| damaged(&error))?;
        total += unpacked;
        limits.check_size(total)?;
        *left = left.checked_sub(unpacked).ok_or_else(|| {
            let limit = PARTS_BYTES_MAX >> 20;
            match is_whole {
                true => format!(
                    "decompresses to more than {limit} MiB of shared strings, styles and metadata: \
                     {ADVICE}"
                ),
                false => {
                    format!("decompresses to more than {UNPACKED_MAX} times its size: {ADVICE}")
                }
            }
        })?;
    }
    match texts.most {
        0..=TEXTS_MAX => Ok(()),
        most => Err(format!(
            "declares {most} shared strings, which exceeds the limit: {ADVICE}"
        )),
    }
}

/// Whether a part is read into memory as a whole: names of folders and upper case do not count.
fn is_read_whole(part: &str) -> bool {
    let name = part.rsplit(['/', '\\']).next().unwrap_or(part);
    PARTS.iter().any(|known| name.eq_ignore_ascii_case(known))
}

/// Looks for `uniqueCount="…"` in what is written: room is made for that many texts.
#[derive(Default)]
struct PromisedTexts {
    place: Place,
    most: u64,
}

const COUNT: &[u8] = b"uniqueCount";

/// What was just seen.
enum Place {
    /// So many characters of the name.
    Name(usize),
    /// The name, and blanks.
    Sign,
    /// The sign, and this number.
    Number(u64),
}

impl Default for Place {
    fn default() -> Self {
        Self::Name(0)
    }
}

impl PromisedTexts {
    fn take(&mut self, byte: u8) {
        let is_blank = byte.is_ascii_whitespace();
        self.place = match self.place {
            Place::Name(seen) if byte == COUNT[seen] && seen + 1 == COUNT.len() => Place::Sign,
            Place::Name(seen) if byte == COUNT[seen] => Place::Name(seen + 1),
            Place::Sign if is_blank => Place::Sign,
            Place::Sign if byte == b'=' => Place::Number(0),
            Place::Number(0) if is_blank || matches!(byte, b'"' | b'\'') => Place::Number(0),
            Place::Number(number) if byte.is_ascii_digit() => {
                let number = number
                    .saturating_mul(10)
                    .saturating_add((byte - b'0').into());
                self.most = self.most.max(number);
                Place::Number(number)
            }
            _ => Place::Name(usize::from(byte == COUNT[0])),
        };
    }
}

impl Write for PromisedTexts {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        bytes.iter().for_each(|byte| self.take(*byte));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Why a row is not read.
pub(super) fn too_long(row: u32) -> io::Error {
    let limit = ROW_BYTES_MAX >> 20;
    io::Error::other(format!(
        "row {} of the sheet has more than {limit} MiB of text",
        u64::from(row) + 1
    ))
}

/// Passes text on until it is too much.
pub(super) struct Limited<W> {
    output: W,
    left: u64,
    limits: ReadLimits,
}

impl<W> Limited<W> {
    pub(super) fn new(output: W, limits: &ReadLimits) -> Self {
        Self {
            output,
            left: TEXT_BYTES_MAX,
            limits: limits.clone(),
        }
    }
}

impl<W: Write> Write for Limited<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let left = self.left.checked_sub(bytes.len() as u64);
        self.left = left.ok_or_else(|| {
            let limit = TEXT_BYTES_MAX >> 30;
            io::Error::other(format!("the sheet has more than {limit} GiB of text"))
        })?;
        self.limits.check_stop()?;
        let checked = self.limits.check_size(TEXT_BYTES_MAX - self.left);
        checked.map_err(|reason| io::Error::other(format!("the sheet {reason}")))?;
        self.output.write_all(bytes)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.output.flush()
    }
}
