//! The cells of a binary workbook of Excel 97 to 2003 (BIFF8, [MS-XLS]).
//!
//! calamine's reader is not used for these: it hides number formats, so that Chinese dates and
//! padded codes become plain numbers, and a corrupt file makes it panic or allocate without bound.
//!
//! | Bytes | A record of the `Workbook` stream |
//! | --- | --- |
//! | 2 | type |
//! | 2 | length of the data |
//! | length | data, which for a cell starts with row, column and style, 2 bytes each |

use std::{collections::HashMap, rc::Rc};

use calamine::Dimensions;

use super::{
    compound::{stream, u16_at, u32_at},
    grid::{CellValue, Grid},
    number_format::{NumberFormat, TimeFormat},
    value,
};
use crate::error::{OLD_WORKBOOK, PROTECTED_WORKBOOK};

// Record types, named as in the specification.
const FORMULA: u16 = 0x0006;
const EOF: u16 = 0x000a;
const DATE_1904: u16 = 0x0022;
const FILE_PASS: u16 = 0x002f;
const CONTINUE: u16 = 0x003c;
const BOUND_SHEET: u16 = 0x0085;
const MUL_RK: u16 = 0x00bd;
const R_STRING: u16 = 0x00d6;
const XF: u16 = 0x00e0;
const MERGE_CELLS: u16 = 0x00e5;
const SST: u16 = 0x00fc;
const LABEL_SST: u16 = 0x00fd;
const NUMBER: u16 = 0x0203;
const LABEL: u16 = 0x0204;
const BOOL_ERR: u16 = 0x0205;
const STRING: u16 = 0x0207;
const RK: u16 = 0x027e;
const FORMAT: u16 = 0x041e;
const BOF: u16 = 0x0809;

const BIFF8: u16 = 0x0600;

/// Reads all worksheets of `file`.
///
/// # Errors
/// Why it cannot be read, as the end of a sentence.
pub(super) fn read(file: &[u8]) -> Result<Grid, String> {
    let stream = stream(file, "Workbook").ok_or(OLD_WORKBOOK)?;
    let mut book = BinaryBook::default();
    let mut offset = 0;
    // The first substream describes the workbook. Charts are substreams inside their sheets.
    let mut depth = 0_usize;
    let mut sheet = None;
    while offset == 0 || depth > 0 || !book.unread.is_empty() {
        let start = offset;
        let mut record = Record::read(&stream, &mut offset).ok_or(OLD_WORKBOOK)?;
        match (record.kind, sheet) {
            (BOF, _) if start == 0 && record.u16() != Some(BIFF8) => {
                return Err(OLD_WORKBOOK.to_owned());
            }
            (BOF, _) => {
                if depth == 0 {
                    sheet = book.unread.remove(&start);
                }
                depth += 1;
            }
            (EOF, _) => depth = depth.saturating_sub(1),
            _ if depth != 1 => {}
            (FILE_PASS, _) => return Err(PROTECTED_WORKBOOK.to_owned()),
            (BOUND_SHEET, None) => book.add_sheet(&mut record)?,
            (_, None) => book.read_global(&mut record).ok_or(OLD_WORKBOOK)?,
            (MERGE_CELLS, Some(sheet)) => {
                for range in merged_ranges(&mut record).ok_or(OLD_WORKBOOK)? {
                    book.grid.merge(sheet, range)?;
                }
            }
            (_, Some(sheet)) => {
                let values = book.read_cells(&mut record).ok_or(OLD_WORKBOOK)?;
                for (column, value) in (book.column..).zip(values) {
                    book.grid.set(sheet, (book.row, column), value)?;
                }
            }
        }
    }
    Ok(book.grid)
}

/// What a number format does to a number.
enum Style {
    Time(TimeFormat),
    Other(Option<NumberFormat>),
}

#[derive(Default)]
struct BinaryBook {
    grid: Grid,
    /// The worksheets that are still to come, by their offset in the stream.
    unread: HashMap<usize, usize>,
    strings: Vec<Rc<str>>,
    /// The formats that the workbook defines, by their ID.
    formats: HashMap<u16, Style>,
    /// The format ID of each style.
    format_ids: Vec<u16>,
    is_1904: bool,
    /// The place of the latest cell record.
    row: u32,
    column: u32,
}

impl BinaryBook {
    fn add_sheet(&mut self, record: &mut Record<'_>) -> Result<(), String> {
        let offset = record.u32().ok_or(OLD_WORKBOOK)?;
        let [state, kind, length] = record.bytes::<3>().ok_or(OLD_WORKBOOK)?;
        let name = record.characters(length.into()).ok_or(OLD_WORKBOOK)?;
        // Other kinds are charts and macros.
        if kind == 0 {
            let sheet = self.grid.add_sheet(name, state & 3 == 0)?;
            self.unread.insert(offset as usize, sheet);
        }
        Ok(())
    }

    /// Notes what a record says about all sheets. `None` if it is corrupt.
    fn read_global(&mut self, record: &mut Record<'_>) -> Option<()> {
        match record.kind {
            DATE_1904 => self.is_1904 = record.u16()? == 1,
            XF => {
                record.skip(2)?;
                self.format_ids.push(record.u16()?);
            }
            FORMAT => {
                let id = record.u16()?;
                let code = record.string()?;
                let other = || Style::Other(NumberFormat::custom(&code));
                let style = TimeFormat::custom(&code).map_or_else(other, Style::Time);
                self.formats.insert(id, style);
            }
            SST => {
                record.skip(4)?;
                let count = record.u32()? as usize;
                // Some writers declare more strings than they store.
                while self.strings.len() < count && record.has_more() {
                    self.strings.push(record.string()?.into());
                }
            }
            _ => {}
        }
        Some(())
    }

    /// The values of a record, from `self.row` and `self.column` on. `None` if it is corrupt.
    fn read_cells(&mut self, record: &mut Record<'_>) -> Option<Vec<CellValue>> {
        match record.kind {
            // The result of the formula before it.
            STRING => return Some(vec![text(&record.string()?)]),
            FORMULA | MUL_RK | R_STRING | LABEL_SST | NUMBER | LABEL | BOOL_ERR | RK => {}
            _ => return Some(Vec::new()),
        }
        self.row = record.u16()?.into();
        self.column = record.u16()?.into();
        if matches!(record.kind, RK | MUL_RK) {
            let (cells, _) = record.data.as_chunks::<6>();
            let cell =
                |cell: &[u8; 6]| Some(self.number(unpack(u32_at(cell, 2)?), u16_at(cell, 0)?));
            return cells.iter().map(cell).collect();
        }
        let style = record.u16()?;
        let value = match record.kind {
            LABEL_SST => CellValue::Text(Rc::clone(self.strings.get(record.u32()? as usize)?)),
            LABEL | R_STRING => text(&record.string()?),
            BOOL_ERR => match record.bytes::<2>()? {
                [value, 0] => boolean(value),
                [code, _] => error(code),
            },
            _ => match record.bytes::<8>()? {
                [1, _, value, .., 0xff, 0xff] => boolean(value),
                [2, _, code, .., 0xff, 0xff] => error(code),
                // A string, which is empty or in the next record.
                [.., 0xff, 0xff] => return Some(Vec::new()),
                bytes => self.number(f64::from_le_bytes(bytes), style),
            },
        };
        Some(vec![value])
    }

    fn number(&self, number: f64, style: u16) -> CellValue {
        let id = self
            .format_ids
            .get(usize::from(style))
            .copied()
            .unwrap_or(0);
        let other = || Style::Other(NumberFormat::built_in(id.into()));
        let built_in = TimeFormat::built_in(id).map_or_else(other, Style::Time);
        let shown = match self.formats.get(&id).unwrap_or(&built_in) {
            Style::Time(TimeFormat::Date) => Some(value::date(number, self.is_1904)),
            Style::Time(TimeFormat::Duration) => Some(value::duration(number)),
            Style::Other(Some(format)) => value::formatted(number, format, self.is_1904),
            Style::Other(None) => None,
        };
        shown.map_or(CellValue::Number(number), |shown| text(&shown))
    }
}

fn text(text: &str) -> CellValue {
    CellValue::Text(text.into())
}

fn boolean(value: u8) -> CellValue {
    text(if value == 0 { "false" } else { "true" })
}

fn error(code: u8) -> CellValue {
    text(match code {
        0x00 => "#NULL!",
        0x07 => "#DIV/0!",
        0x0f => "#VALUE!",
        0x17 => "#REF!",
        0x1d => "#NAME?",
        0x24 => "#NUM!",
        _ => "#N/A",
    })
}

/// An RK number: bit 0 divides by 100, and bit 1 says whether the other 30 bits are an integer or
/// the start of a float.
fn unpack(packed: u32) -> f64 {
    let number = if packed & 2 == 0 {
        f64::from_bits(u64::from(packed & !3) << 32)
    } else {
        f64::from(packed.cast_signed() >> 2)
    };
    if packed & 1 == 0 {
        number
    } else {
        number / 100.0
    }
}

fn merged_ranges(record: &mut Record<'_>) -> Option<Vec<Dimensions>> {
    let mut ranges = Vec::new();
    for _ in 0..record.u16()? {
        let first_row = u32::from(record.u16()?);
        let last_row = u32::from(record.u16()?);
        ranges.push(Dimensions {
            start: (first_row, u32::from(record.u16()?)),
            end: (last_row, u32::from(record.u16()?)),
        });
    }
    Some(ranges)
}

/// A cursor over a record and the `Continue` records that extend it.
struct Record<'s> {
    kind: u16,
    /// What is left of the current part.
    data: &'s [u8],
    /// The stream after the current part.
    rest: &'s [u8],
}

impl<'s> Record<'s> {
    /// The record at `offset`, which moves past its first part.
    fn read(stream: &'s [u8], offset: &mut usize) -> Option<Self> {
        let kind = u16_at(stream, *offset)?;
        let length = usize::from(u16_at(stream, *offset + 2)?);
        let (data, rest) = stream.get(*offset + 4..)?.split_at_checked(length)?;
        *offset += 4 + length;
        Some(Self { kind, data, rest })
    }

    /// Whether there is another byte. Moves to the next part if the current one is used up.
    fn has_more(&mut self) -> bool {
        while self.data.is_empty() {
            let next = Self::read(self.rest, &mut 0);
            let Some(next) = next.filter(|next| next.kind == CONTINUE) else {
                return false;
            };
            self.data = next.data;
            self.rest = next.rest;
        }
        true
    }

    fn u8(&mut self) -> Option<u8> {
        self.has_more().then_some(())?;
        let (byte, data) = self.data.split_first()?;
        self.data = data;
        Some(*byte)
    }

    fn bytes<const N: usize>(&mut self) -> Option<[u8; N]> {
        let mut bytes = [0; N];
        for byte in &mut bytes {
            *byte = self.u8()?;
        }
        Some(bytes)
    }

    fn u16(&mut self) -> Option<u16> {
        self.bytes().map(u16::from_le_bytes)
    }

    fn u32(&mut self) -> Option<u32> {
        self.bytes().map(u32::from_le_bytes)
    }

    fn skip(&mut self, count: usize) -> Option<()> {
        (0..count).try_for_each(|_| self.u8().map(drop))
    }

    fn string(&mut self) -> Option<String> {
        let length = self.u16()?;
        if length == 0 && !self.has_more() {
            return Some(String::new());
        }
        self.characters(length.into())
    }

    /// A string after its length. Its flags say whether characters have two bytes (bit 0), and
    /// whether phonetic data (bit 2) and formatting runs (bit 3) follow them.
    fn characters(&mut self, length: usize) -> Option<String> {
        let mut flags = self.u8()?;
        let runs = if flags & 8 == 0 { 0 } else { self.u16()? };
        let phonetic = if flags & 4 == 0 { 0 } else { self.u32()? };
        let mut units = Vec::new();
        while units.len() < length {
            // Each part has flags of its own.
            if self.data.is_empty() {
                flags = self.u8()?;
            } else if flags & 1 == 0 {
                units.push(u16::from(self.u8()?));
            } else {
                units.push(self.u16()?);
            }
        }
        self.skip(usize::from(runs) * 4 + phonetic as usize)?;
        Some(String::from_utf16_lossy(&units))
    }
}
