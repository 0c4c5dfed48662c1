//! Members as an Excel workbook: one sheet with a heading.
//!
//! | value | cell |
//! | --- | --- |
//! | null | empty |
//! | int or decimal of up to 15 digits, which is what Excel keeps | a number |
//! | anything else | text as in CSV: telephone numbers and codes keep every digit |

use std::{fmt::Write as _, io::Write};

use arrow::{
    array::{Array, RecordBatch},
    datatypes::{DataType, SchemaRef},
};
use tagma_client::Failure;
use zip::{ZipWriter, result::ZipError, write::SimpleFileOptions};

use super::{MemberWriter, NewFile, text_of};

/// Rows of a sheet, the heading among them.
const ROWS_MAX: u32 = 1_048_576;
/// What to do about more people.
const TOO_MANY: &str = "the export exceeds Excel's limit of 1,048,576 rows per sheet, including \
                        the header row: export to a .csv, .parquet or .jsonl file, or select fewer \
                        people";
/// UTF-16 units of a cell's text.
const TEXT_MAX: usize = 32_767;
/// Digits of a number that Excel does not round.
const DIGITS_MAX: usize = 15;

const SHEET: &str = "xl/worksheets/sheet1.xml";

/// What every workbook of one sheet consists of, besides the sheet.
const PARTS: [(&str, &str); 4] = [
    (
        "[Content_Types].xml",
        r#"<?xml version="1.0" encoding="UTF-8" standalone="yes"?>
<Types xmlns="http://schemas.openxmlformats.org/package/2006/content-types">
<Default Extension="rels"
 ContentType="application/vnd.openxmlformats-package.relationships+xml"/>
<Default Extension="xml" ContentType="application/xml"/>
<Override PartName="/xl/workbook.xml"
 ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.sheet.main+xml"/>
<Override PartName="/xl/worksheets/sheet1.xml"
 ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.worksheet+xml"/>
</Types>"#,
    ),
    (
        "_rels/.rels",
        r#"<?xml version="1.0" encoding="UTF-8" standalone="yes"?>
<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">
<Relationship Id="rId1" Target="xl/workbook.xml"
 Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/officeDocument"/>
</Relationships>"#,
    ),
    (
        "xl/workbook.xml",
        r#"<?xml version="1.0" encoding="UTF-8" standalone="yes"?>
<workbook xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"
 xmlns:r="http://schemas.openxmlformats.org/officeDocument/2006/relationships">
<sheets><sheet name="people" sheetId="1" r:id="rId1"/></sheets>
</workbook>"#,
    ),
    (
        "xl/_rels/workbook.xml.rels",
        r#"<?xml version="1.0" encoding="UTF-8" standalone="yes"?>
<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">
<Relationship Id="rId1" Target="worksheets/sheet1.xml"
 Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/worksheet"/>
</Relationships>"#,
    ),
];

const SHEET_BEGIN: &str = r#"<?xml version="1.0" encoding="UTF-8" standalone="yes"?>
<worksheet xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"><sheetData>"#;
const SHEET_END: &str = "</sheetData></worksheet>";

/// Writes batches of one schema as a sheet.
pub(crate) struct ExcelMembers {
    archive: ZipWriter<NewFile>,
    /// `A`, `B` and so on.
    columns: Vec<String>,
    /// Those written, the heading among them.
    rows: u32,
}

impl ExcelMembers {
    /// Starts the workbook and writes the heading.
    ///
    /// # Errors
    /// Where the output cannot be written.
    pub(crate) fn new(file: NewFile, schema: &SchemaRef) -> Result<Self, Failure> {
        let mut archive = ZipWriter::new(file);
        for (name, content) in PARTS.into_iter().chain([(SHEET, SHEET_BEGIN)]) {
            // A sheet may grow beyond 4 GiB, which has to be said before it does.
            let options = SimpleFileOptions::default().large_file(name == SHEET);
            archive.start_file(name, options).map_err(failure)?;
            write(&mut archive, content)?;
        }
        let mut sheet = Self {
            archive,
            columns: (0..schema.fields().len()).map(letters).collect(),
            rows: 0,
        };
        let names = schema.fields().iter();
        let names: Vec<(String, bool)> = names.map(|f| (f.name().clone(), false)).collect();
        sheet.row(&names)?;
        Ok(sheet)
    }

    /// Writes a row of texts, each with whether it is a number.
    fn row(&mut self, cells: &[(String, bool)]) -> Result<(), Failure> {
        if self.rows == ROWS_MAX {
            return Err(Failure::invalid(TOO_MANY));
        }
        self.rows += 1;
        let number = self.rows;
        let mut row = format!("<row r=\"{number}\">");
        for (column, (text, is_number)) in self.columns.iter().zip(cells) {
            if text.is_empty() {
                continue;
            }
            if text.encode_utf16().count() > TEXT_MAX {
                let message = "a string exceeds Excel's limit of 32,767 characters per cell: \
                               export to a .csv file";
                return Err(Failure::invalid(message));
            }
            let place = format!("{column}{number}");
            let written = match is_number {
                true => write!(row, "<c r=\"{place}\"><v>{text}</v></c>"),
                false => {
                    let text = escaped(text);
                    let text = format!("<is><t xml:space=\"preserve\">{text}</t></is>");
                    write!(row, "<c r=\"{place}\" t=\"inlineStr\">{text}</c>")
                }
            };
            written.map_err(|error| Failure::internal("cannot write a cell", error))?;
        }
        row.push_str("</row>");
        write(&mut self.archive, &row)
    }
}

impl MemberWriter for ExcelMembers {
    fn check_room(&self, people: u64) -> Result<(), Failure> {
        match people < u64::from(ROWS_MAX) {
            true => Ok(()),
            false => Err(Failure::invalid(TOO_MANY)),
        }
    }

    fn write(&mut self, batch: &RecordBatch) -> Result<(), Failure> {
        for row in 0..batch.num_rows() {
            let cells = batch.columns().iter().map(|column| {
                let text = text_of(column.as_ref(), row)?;
                let is_number = is_number(column.data_type(), &text);
                Ok((text, is_number))
            });
            let cells = cells.collect::<Result<Vec<_>, Failure>>()?;
            self.row(&cells)?;
        }
        Ok(())
    }

    fn finish(self: Box<Self>) -> Result<(), Failure> {
        let mut archive = self.archive;
        write(&mut archive, SHEET_END)?;
        archive.finish().map_err(failure)?.publish()
    }
}

fn write(archive: &mut ZipWriter<NewFile>, text: &str) -> Result<(), Failure> {
    let written = archive.write_all(text.as_bytes());
    written.map_err(|error| Failure::output(&error))
}

fn is_number(data_type: &DataType, text: &str) -> bool {
    let digits = text.bytes().filter(u8::is_ascii_digit).count();
    matches!(data_type, DataType::Int64 | DataType::Decimal128(..)) && digits <= DIGITS_MAX
}

/// The name of a column by its place: `A` to `Z`, `AA` and so on.
fn letters(mut place: usize) -> String {
    let mut letters = Vec::new();
    loop {
        letters.push(char::from(b'A' + (place % 26) as u8));
        match (place / 26).checked_sub(1) {
            Some(rest) => place = rest,
            None => return letters.into_iter().rev().collect(),
        }
    }
}

/// Text as XML has it; signs that it cannot have are blanks.
fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '\t' | '\n' => escaped.push(letter),
            '\u{0}'..='\u{1f}' | '\u{fffe}' | '\u{ffff}' => escaped.push(' '),
            _ => escaped.push(letter),
        }
    }
    escaped
}

fn failure(error: ZipError) -> Failure {
    match error {
        ZipError::Io(error) => Failure::output(&error),
        other => Failure::internal("cannot write the workbook", other),
    }
}

#[cfg(test)]
mod tests {
    use std::{
        fs::{self, File},
        io::BufReader,
        sync::Arc,
    };

    use arrow::array::{ArrayRef, Decimal128Array, Int64Array, StringArray};
    use calamine::{Data, Reader, Xlsx, open_workbook};
    use zip::ZipArchive;

    use super::*;
    use crate::export::Existing;

    #[test]
    fn text_stays_text_and_numbers_are_numbers() {
        let folder = tempfile::tempdir().expect("folder");
        let path = folder.path().join("a.xlsx");
        let spent = Decimal128Array::from(vec![Some(1_250), None]);
        let spent = spent.with_precision_and_scale(18, 2).expect("fits");
        let columns: [(&str, ArrayRef); 4] = [
            ("oneid", Arc::new(Int64Array::from(vec![4_294_967_296, 2]))),
            ("spent", Arc::new(spent)),
            (
                "编号",
                Arc::new(StringArray::from(vec![
                    "00123456789012345",
                    "a < b\u{1}& 上海",
                ])),
            ),
            (
                "long",
                Arc::new(Int64Array::from(vec![1_234_567_890_123_456, 7])),
            ),
        ];
        let columns = columns.map(|(name, array)| (name, array, true));
        let batch = RecordBatch::try_from_iter_with_nullable(columns).expect("fits");
        let file = NewFile::create(&path, Existing::REPLACED).expect("created");
        let mut writer = ExcelMembers::new(file, &batch.schema()).expect("started");
        writer.write(&batch).expect("written");
        Box::new(writer).finish().expect("published");

        let mut book: Xlsx<BufReader<File>> = open_workbook(&path).expect("a workbook");
        let sheet = book.worksheet_range("people").expect("a sheet");
        let rows = sheet
            .rows()
            .map(|row| row.iter().map(ToString::to_string).collect());
        let rows: Vec<Vec<String>> = rows.collect();
        let expected = [
            ["oneid", "spent", "编号", "long"],
            [
                "4294967296",
                "12.5",
                "00123456789012345",
                "1234567890123456",
            ],
            ["2", "", "a < b & 上海", "7"],
        ];
        assert_eq!(rows, expected);
        let is_text = |column| matches!(sheet.get((1, column)), Some(Data::String(_)));
        assert_eq!([0, 1, 2, 3].map(is_text), [false, false, true, true]);
    }

    #[test]
    fn a_sheet_may_be_larger_than_4_gib_and_ends_where_excel_does() {
        let folder = tempfile::tempdir().expect("folder");
        let path = folder.path().join("a.xlsx");
        let oneids: ArrayRef = Arc::new(Int64Array::from(vec![7]));
        let batch = RecordBatch::try_from_iter([("oneid", oneids)]).expect("fits");
        let file = NewFile::create(&path, Existing::REPLACED).expect("created");
        let mut writer = ExcelMembers::new(file, &batch.schema()).expect("started");
        assert_eq!(writer.check_room(1_048_575), Ok(()));
        assert!(writer.check_room(1_048_576).is_err());
        writer.rows = ROWS_MAX - 1;
        writer.write(&batch).expect("the last row");
        let refused = writer.write(&batch).expect_err("one too many").to_string();
        assert!(refused.contains("export to a .csv"), "{refused}");
        Box::new(writer).finish().expect("published");

        let mut archive = ZipArchive::new(File::open(&path).expect("there")).expect("an archive");
        let start = archive.by_name(SHEET).expect("a sheet").header_start();
        let start = usize::try_from(start).expect("a small file");
        let header = &fs::read(&path).expect("read")[start..];
        // Version 4.5 of the format: sizes have 64 bits.
        assert_eq!(header[4..6], [45, 0]);
    }

    #[test]
    fn columns_go_on_behind_z() {
        let names = [0, 25, 26, 51, 52, 701, 702].map(letters);
        assert_eq!(names, ["A", "Z", "AA", "AZ", "BA", "ZZ", "AAA"]);
    }
}
