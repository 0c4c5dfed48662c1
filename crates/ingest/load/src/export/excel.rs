//! Members as an Excel workbook: one sheet with a header row.
//!
//! | value | cell |
//! | --- | --- |
//! | null | empty |
//! | bool | a logical value |
//! | finite float; int or decimal of up to 15 digits, which is what Excel keeps | a number |
//! | date or timestamp from March 1900 to the end of 9999 | a date; timestamps in a named zone |
//! | anything else | a string, which is never evaluated and keeps every digit |

use std::{
    ops::RangeInclusive,
    panic::{AssertUnwindSafe, catch_unwind},
};

use arrow::{
    array::{Array, AsArray, RecordBatch},
    datatypes::{DataType, Date32Type, SchemaRef, TimeUnit, TimestampMicrosecondType},
};
use rust_xlsxwriter::{Format, Workbook, Worksheet, XlsxError};
use tagma_client::Failure;
use tagma_core::{
    Diagnostic, ErrorKind,
    time::{MICROS_PER_DAY, Zone, utc_to_local},
};

use super::{MemberWriter, NewFile, batch_texts, text_or_empty};

/// Rows of a sheet, including the header row.
const ROWS_MAX: u32 = 1_048_576;
const TOO_MANY: &str = "the export exceeds Excel's limit of 1,048,576 rows per sheet, including \
                        the header row: export to a .csv, .parquet or .jsonl file, or select fewer \
                        people";
/// Digits of a number that Excel does not round.
const DIGITS_MAX: usize = 15;
/// Decimal places that a number format can show.
const PLACES_MAX: u8 = 30;
/// Excel's serial number of 1970-01-01.
const UNIX_EPOCH_SERIAL: i64 = 25_569;
/// 1900-03-01 to 9999-12-31. Spreadsheets disagree about earlier serial numbers.
const SERIALS: RangeInclusive<i64> = 61..=2_958_465;
/// An upper bound for the markup around one cell, in bytes.
const CELL_MARKUP_BYTES: u64 = 100;
/// A larger sheet needs ZIP64, which LibreOffice 7.4 cannot open.
const SHEET_BYTES_MAX: u64 = 4_000_000_000;

/// Writes batches of one schema as a sheet. Rows go to a temporary file beside the output.
pub(crate) struct ExcelMembers {
    file: NewFile,
    workbook: Workbook,
    zone: Zone,
    /// The number format of each column.
    formats: Vec<Format>,
    /// Rows written, including the header row.
    rows: u32,
    /// The estimated size of the uncompressed sheet.
    bytes: u64,
}

impl ExcelMembers {
    /// Starts the workbook and writes the header row.
    ///
    /// # Errors
    /// The output cannot be written.
    pub(crate) fn new(file: NewFile, schema: &SchemaRef, zone: Zone) -> Result<Self, Failure> {
        let mut workbook = Workbook::new();
        let mut formats = Vec::new();
        guarded(|| {
            workbook.set_tempdir(file.directory())?;
            let sheet = workbook.add_worksheet_with_constant_memory()?;
            sheet.set_name("people")?;
            for (column, field) in (0..=u16::MAX).zip(schema.fields()) {
                let (format, width) = appearance(field.data_type(), zone);
                formats.push(Format::new().set_num_format(format));
                sheet.set_column_width(column, width)?;
                sheet.write_string(0, column, field.name())?;
            }
            Ok(())
        })?;
        Ok(Self {
            file,
            workbook,
            zone,
            formats,
            rows: 1,
            bytes: 0,
        })
    }
}

impl MemberWriter for ExcelMembers {
    fn check_room(&self, people: u64) -> Result<(), Failure> {
        if people < u64::from(ROWS_MAX) {
            Ok(())
        } else {
            Err(too_many_rows())
        }
    }

    fn write(&mut self, batch: &RecordBatch) -> Result<(), Failure> {
        let sheet = self.workbook.worksheet_from_index(0).map_err(failure)?;
        let texts = batch_texts(batch)?;
        for row in 0..batch.num_rows() {
            if self.rows == ROWS_MAX {
                return Err(too_many_rows());
            }
            let columns = batch.columns().iter().zip(&self.formats);
            for (column, (values, format)) in (0..=u16::MAX).zip(columns) {
                let text = text_or_empty(&texts[usize::from(column)], row);
                if text.is_empty() {
                    continue;
                }
                self.bytes += text.len() as u64 + CELL_MARKUP_BYTES;
                let cell = Cell::of(values.as_ref(), row, text, self.zone);
                guarded(|| cell.write(sheet, self.rows, column, format))?;
            }
            self.rows += 1;
        }
        Ok(())
    }

    fn finish(mut self: Box<Self>) -> Result<(), Failure> {
        let is_large = self.bytes > SHEET_BYTES_MAX;
        let (workbook, file) = (&mut self.workbook, &mut self.file);
        guarded(|| workbook.use_zip_large_file(is_large).save_to_writer(file))?;
        self.file.publish()
    }
}

/// The value of a cell. A date is a number with a date format.
enum Cell<'a> {
    Bool(bool),
    Number(f64),
    Text(&'a str),
}

impl<'a> Cell<'a> {
    /// The cell for a value that is not null, whose text in CSV is `text`.
    fn of(values: &dyn Array, row: usize, text: &'a str, zone: Zone) -> Self {
        let number = match values.data_type() {
            DataType::Boolean => return Self::Bool(values.as_boolean().value(row)),
            DataType::Float64 => text.parse().ok().filter(|number: &f64| number.is_finite()),
            DataType::Int64 | DataType::Decimal128(..) if digits(text) <= DIGITS_MAX => {
                text.parse().ok()
            }
            DataType::Date32 => serial(values.as_primitive::<Date32Type>().value(row).into(), 0),
            DataType::Timestamp(TimeUnit::Microsecond, label) => {
                let zone = if label.is_some() { zone } else { Zone::UTC };
                let micros = values.as_primitive::<TimestampMicrosecondType>().value(row);
                utc_to_local(micros, zone).ok().and_then(|local| {
                    serial(
                        local.div_euclid(MICROS_PER_DAY),
                        local.rem_euclid(MICROS_PER_DAY),
                    )
                })
            }
            _ => None,
        };
        number.map_or(Self::Text(text), Self::Number)
    }

    fn write(
        self,
        sheet: &mut Worksheet,
        row: u32,
        column: u16,
        format: &Format,
    ) -> Result<(), XlsxError> {
        let written = match self {
            Self::Bool(value) => sheet.write_boolean(row, column, value),
            Self::Number(value) => sheet.write_number_with_format(row, column, value, format),
            Self::Text(value) => sheet.write_string(row, column, value),
        };
        written.map(drop)
    }
}

/// The digits of a number, without leading zeros and without zeros at the end of its fraction.
fn digits(number: &str) -> usize {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let all = whole.bytes().chain(fraction.trim_end_matches('0').bytes());
    all.skip_while(|byte| matches!(byte, b'-' | b'0')).count()
}

/// Excel's serial number for days since 1970 and microseconds since midnight.
fn serial(days: i64, micros: i64) -> Option<f64> {
    let day = days + UNIX_EPOCH_SERIAL;
    // The last half second of 9999 would be displayed as a day that does not exist.
    let shown_day = day + (micros + 500_000) / MICROS_PER_DAY;
    let fits = SERIALS.contains(&day) && SERIALS.contains(&shown_day);
    fits.then(|| day as f64 + micros as f64 / MICROS_PER_DAY as f64)
}

/// The number format and width of a column. A number that is too wide is displayed as `###`.
fn appearance(data_type: &DataType, zone: Zone) -> (String, u8) {
    match data_type {
        DataType::Int64 | DataType::Decimal128(_, 0) => ("0".to_owned(), 18),
        DataType::Decimal128(_, scale) => {
            let places = scale.unsigned_abs().min(PLACES_MAX);
            (format!("0.{}", "0".repeat(places.into())), 18 + places)
        }
        DataType::Date32 => ("yyyy-mm-dd".to_owned(), 12),
        DataType::Timestamp(..) => (
            format!("yyyy-mm-dd hh:mm:ss \"{zone}\""),
            22 + zone.name().len() as u8,
        ),
        _ => ("General".to_owned(), 18),
    }
}

/// Calls the library, which panics if it cannot write its temporary file.
fn guarded(call: impl FnOnce() -> Result<(), XlsxError>) -> Result<(), Failure> {
    let Ok(result) = catch_unwind(AssertUnwindSafe(call)) else {
        let message = "cannot write the workbook: check that its disk has enough free space for \
                       the uncompressed sheet";
        return Err(Failure::local(ErrorKind::Exhausted, message));
    };
    result.map_err(failure)
}

fn too_many_rows() -> Failure {
    Failure::invalid(TOO_MANY).with_diagnostic(Diagnostic::new("too_many_rows_for_excel"))
}

fn failure(error: XlsxError) -> Failure {
    match error {
        XlsxError::IoError(error) => Failure::output(&error),
        XlsxError::MaxStringLengthExceeded => Failure::invalid(
            "a string exceeds Excel's limit of 32,767 characters per cell: export to a .csv file",
        )
        .with_diagnostic(Diagnostic::new("too_long_for_excel")),
        other => Failure::internal("cannot write the workbook", other),
    }
}

#[cfg(test)]
mod tests {
    use std::{
        fs::{self, File},
        io::BufReader,
        path::Path,
        sync::Arc,
    };

    use arrow::array::{
        ArrayRef, BooleanArray, Date32Array, Decimal128Array, Float64Array, Int64Array,
        StringArray, TimestampMicrosecondArray,
    };
    use calamine::{Data, Reader, Xlsx, open_workbook};
    use zip::ZipArchive;

    use super::*;
    use crate::export::Existing;

    fn start(path: &Path, values: ArrayRef) -> (ExcelMembers, RecordBatch) {
        let batch = RecordBatch::try_from_iter([("编号", values)]).expect("fits");
        let file = NewFile::create(path, Existing::REPLACED).expect("created");
        let zone = tagma_core::time::zone("Asia/Shanghai").expect("a zone");
        let writer = ExcelMembers::new(file, &batch.schema(), zone).expect("started");
        (writer, batch)
    }

    /// Exports one column and describes the cells that another library reads.
    fn cells(values: impl Array + 'static) -> Vec<String> {
        let folder = tempfile::tempdir().expect("folder");
        let path = folder.path().join("a.xlsx");
        let (mut writer, batch) = start(&path, Arc::new(values));
        writer.write(&batch).expect("written");
        Box::new(writer).finish().expect("published");
        assert_eq!(fs::read_dir(folder.path()).expect("listed").count(), 1);
        let mut book: Xlsx<BufReader<File>> = open_workbook(&path).expect("a workbook");
        let sheet = book.worksheet_range("people").expect("a sheet");
        assert_eq!(sheet.get((0, 0)), Some(&Data::String("编号".to_owned())));
        let cells = sheet.rows().skip(1).map(|row| match &row[0] {
            Data::String(text) => format!("text {text}"),
            Data::DateTime(time) => format!("date {}", time.as_f64()),
            other => other.to_string(),
        });
        cells.collect()
    }

    #[test]
    fn cells_have_the_types_of_their_values() {
        let texts = StringArray::from(vec![Some("00123"), None, Some("=1+1"), Some(" a<&上 ")]);
        let expected = ["text 00123", "", "text =1+1", "text  a<&上 "];
        assert_eq!(cells(texts), expected);
        let ints = Int64Array::from(vec![-999_999_999_999_999, 0, 1_234_567_890_123_456]);
        let expected = ["-999999999999999", "0", "text 1234567890123456"];
        assert_eq!(cells(ints), expected);
        let decimals = Decimal128Array::from(vec![125 * 10_i128.pow(17), 10_i128.pow(18) + 1]);
        let decimals = decimals.with_precision_and_scale(38, 18).expect("fits");
        assert_eq!(cells(decimals), ["12.5", "text 1.000000000000000001"]);
        let floats = Float64Array::from(vec![0.1, f64::NAN]);
        assert_eq!(cells(floats), ["0.1", "text NaN"]);
        assert_eq!(cells(BooleanArray::from(vec![false])), ["false"]);
        let dates = Date32Array::from(vec![0, -25_508, -25_509]);
        assert_eq!(cells(dates), ["date 25569", "date 61", "text 1900-02-28"]);
        // 22:00 in UTC is 06:00 on the next day.
        let times = TimestampMicrosecondArray::from(vec![-MICROS_PER_DAY / 12]);
        assert_eq!(cells(times.with_timezone("UTC")), ["date 25569.25"]);
    }

    #[test]
    fn only_a_very_large_sheet_uses_zip64() {
        let folder = tempfile::tempdir().expect("folder");
        let path = folder.path().join("a.xlsx");
        for (bytes, is_zip64) in [(0, false), (SHEET_BYTES_MAX, true)] {
            let (mut writer, batch) = start(&path, Arc::new(Int64Array::from(vec![7])));
            writer.bytes = bytes;
            writer.write(&batch).expect("written");
            Box::new(writer).finish().expect("published");
            let mut archive = ZipArchive::new(File::open(&path).expect("there")).expect("a ZIP");
            let sheet = archive.by_name("xl/worksheets/sheet1.xml");
            let start = sheet.expect("a sheet").header_start();
            let start = usize::try_from(start).expect("a small file");
            // The version needed to extract: 4.5 has 64-bit sizes.
            let version = fs::read(&path).expect("read")[start + 4];
            assert_eq!(version == 45, is_zip64);
        }
    }

    #[test]
    fn values_beyond_the_limits_of_excel_are_rejected() {
        let folder = tempfile::tempdir().expect("folder");
        let path = folder.path().join("a.xlsx");
        let (mut writer, batch) = start(&path, Arc::new(Int64Array::from(vec![7])));
        assert_eq!(writer.check_room(1_048_575), Ok(()));
        assert!(writer.check_room(1_048_576).is_err());
        writer.rows = ROWS_MAX - 1;
        writer.write(&batch).expect("the last row");
        assert_eq!(writer.write(&batch), Err(too_many_rows()));
        drop(writer);
        let long = StringArray::from(vec!["a".repeat(32_768)]);
        let (mut writer, batch) = start(&path, Arc::new(long));
        let rejected = writer.write(&batch).expect_err("too long").to_string();
        assert!(rejected.contains("32,767 characters"), "{rejected}");
    }
}
