//! Number formats, date systems, layouts and the choice of the sheet.

use std::io::{Cursor, Read, Write};

use rust_xlsxwriter::{Format, Formula, Workbook, Worksheet};
use zip::{ZipArchive, ZipWriter, write::SimpleFileOptions};

use super::{choice::Chosen, tests::read};
use crate::TextOptions;

/// Adds a sheet. Rows are separated by `|`; numbers become number cells.
fn sheet<'w>(book: &'w mut Workbook, name: &str, rows: &str) -> &'w mut Worksheet {
    let sheet = book.add_worksheet().set_name(name).expect("a name");
    for (row, cells) in (0..).zip(rows.split('|')) {
        for (column, cell) in (0..).zip(cells.split(',')) {
            let written = match cell.parse::<f64>() {
                Ok(number) => sheet.write(row, column, number),
                Err(_) => sheet.write(row, column, cell),
            };
            written.expect("written");
        }
    }
    sheet
}

/// A workbook with the header `v` and one number per row.
fn numbers(cells: &[(f64, Format)]) -> Vec<u8> {
    let mut book = Workbook::new();
    let sheet = sheet(&mut book, "s", "v");
    for (row, (number, format)) in (1..).zip(cells) {
        let written = sheet.write_with_format(row, 0, *number, format);
        written.expect("written");
    }
    book.save_to_buffer().expect("saved")
}

/// The workbook with a replacement in its XML.
fn edited(book: &[u8], old: &str, new: &str) -> Vec<u8> {
    let mut input = ZipArchive::new(Cursor::new(book)).expect("an archive");
    let mut output = ZipWriter::new(Cursor::new(Vec::new()));
    let mut matches = 0;
    for index in 0..input.len() {
        let (mut part, mut xml) = (input.by_index(index).expect("a part"), String::new());
        part.read_to_string(&mut xml).expect("text");
        matches += xml.matches(old).count();
        let started = output.start_file(part.name(), SimpleFileOptions::default());
        started.expect("started");
        let xml = xml.replace(old, new);
        output.write_all(xml.as_bytes()).expect("written");
    }
    assert_eq!(matches, 1, "{old}");
    output.finish().expect("finished").into_inner()
}

fn convert(book: &[u8]) -> (Chosen, String) {
    read(book, None, &TextOptions::default()).expect("a workbook")
}

fn convert_rows(rows: &str) -> (Chosen, String) {
    let mut book = Workbook::new();
    sheet(&mut book, "s", rows);
    convert(&book.save_to_buffer().expect("saved"))
}

fn digest(text: &str) -> Vec<String> {
    vec![blake3::hash(text.as_bytes()).to_hex().to_string()]
}

fn custom(code: &str) -> Format {
    Format::new().set_num_format(code)
}

#[test]
fn numbers_are_read_as_their_format_shows_them() {
    let built_in = |id| Format::new().set_num_format_index(id);
    let (chosen, text) = convert(&numbers(&[
        (45_943.0, built_in(31)),
        (45_943.5, built_in(58)),
        (0.5, built_in(32)),
        (45_943.0, Format::new()),
        (123.0, custom("000000")),
        (1.5, custom("000000")),
        (7.0, custom("\"C\"0000")),
        (45_943.999_999_999_9, custom("yyyy-mm-dd hh:mm:ss")),
    ]));
    let expected = "v\n2025-10-13\n2025-10-13 12:00:00\n12:00:00\n45943\n000123\n1.5\nC0007\n\
                    2025-10-14\n";
    assert_eq!(text, expected);
    let released = "v\n45943\n45943.5\n0.5\n45943\n123\n1.5\n7\n2025-10-13 24:00:00\n";
    assert_eq!(chosen.released_content, digest(released));
}

#[test]
fn the_1904_date_system_is_found_in_every_spelling() {
    let book = numbers(&[(44_481.0, custom("yyyy-mm-dd"))]);
    let flagged = |flag| {
        edited(
            &book,
            "<workbookPr ",
            &format!("<workbookPr date1904={flag} "),
        )
    };
    for flag in ["'1'", "\"true\"", "\"True\"", "\"on\""] {
        assert_eq!(convert(&flagged(flag)).1, "v\n2025-10-13\n", "{flag}");
    }
    assert_eq!(convert(&flagged("'false'")).1, "v\n2021-10-12\n");
    assert_eq!(convert(&flagged("'1'")).0.released_content, [""; 0]);
    let extension = "<extLst><ext><x15:workbookPr a=\"1\"/></ext></extLst></workbook>";
    let (chosen, text) = convert(&edited(&flagged("'1'"), "</workbook>", extension));
    assert_eq!(text, "v\n2025-10-13\n");
    assert_eq!(chosen.released_content, digest("v\n2021-10-12\n"));
}

#[test]
fn error_cells_keep_their_text() {
    let book = numbers(&[(7.0, Format::new()), (8.0, custom("000"))]);
    for error in ["#DIV/0!", "#SPILL!"] {
        let book = edited(&book, "><v>7</v>", &format!(" t=\"e\"><v>{error}</v>"));
        assert_eq!(convert(&book).1, format!("v\n{error}\n008\n"));
    }
}

#[test]
fn the_text_starts_with_one_header_row() {
    let (chosen, text) = convert_rows("Orders in May||,id,n|,a,1|,b,2");
    assert_eq!(text, "id,n\na,1\nb,2\n");
    assert!(chosen.decisions[0].contains("above the header in row 3"));
    // The released version gave the same text with --skip-rows.
    assert_eq!(chosen.released_content, [""; 0]);
    let (chosen, text) = convert_rows("Report|id,Order|,amount,qty|a,1,2");
    assert_eq!(text, "id,Order amount,Order qty\na,1,2\n");
    assert!(chosen.decisions[0].starts_with("joined rows 2 and 3"));
    assert_eq!(convert_rows(",id,n|0,a,1|1,b,2").1, ",id,n\n0,a,1\n1,b,2\n");
}

#[test]
fn a_total_row_needs_no_computed_formulas() {
    let book = |label: &str| {
        let mut book = Workbook::new();
        let sheet = sheet(&mut book, "s", &format!("id,n|a,1|{label}"));
        let sum = Formula::new("=SUM(B2:B2)").set_result("77");
        sheet.write(2, 1, sum).expect("written");
        edited(&book.save_to_buffer().expect("saved"), "<v>77</v>", "")
    };
    assert_eq!(convert(&book("Total")).1, "id,n\na,1\nTotal,\n");
    let error = read(&book("b"), None, &TextOptions::default()).expect_err("no value");
    assert!(error.to_string().contains("computed value in cell B3"));
}

#[test]
fn the_first_visible_sheet_with_a_table_is_chosen() {
    let mut book = Workbook::new();
    sheet(&mut book, "empty", "");
    sheet(&mut book, "front", "Order report|Exported by Li");
    sheet(&mut book, "lookup", "id,n|x,1|y,2").set_hidden(true);
    sheet(&mut book, "may", "id,n|a,1");
    sheet(&mut book, "june", "id,n|b,2|c,3");
    let bytes = book.save_to_buffer().expect("saved");
    let (chosen, text) = convert(&bytes);
    assert_eq!((&*chosen.name, &*text), ("may", "id,n\na,1\n"));
    assert_eq!(chosen.left_out, ["empty", "front", "lookup", "june"]);
    let plain = TextOptions {
        detects: false,
        ..TextOptions::default()
    };
    assert_eq!(read(&bytes, None, &plain).expect("a sheet").0.name, "empty");
    let named = read(&bytes, Some("lookup"), &TextOptions::default());
    assert_eq!(named.expect("a sheet").1, "id,n\nx,1\ny,2\n");
}

#[test]
fn long_integers_keep_the_digits_that_the_workbook_stores() {
    let book = numbers(&[7.0, 8.0, 9.0].map(|number| (number, custom("000"))));
    let stored = |first: &str| {
        let book = edited(&book, "<v>7</v>", "<v>1234567890123456800</v>");
        convert(&edited(&book, "<v>8</v>", &format!("<v>{first}</v>")))
    };
    let (chosen, text) = stored("1234567890123456789");
    assert_eq!(text, "v\n1234567890123456800\n1234567890123456789\n009\n");
    let rounded = "v\n1.23456789012346E+18\n1.23456789012346E+18\n";
    let earlier = ["9\n", "009\n"].map(|last| digest(&format!("{rounded}{last}")));
    assert_eq!(chosen.released_content, earlier.concat());
    // These are ways to print a float, which has already lost the last digits.
    for float in ["1234567890123456768", "1.2345678901234568E+18"] {
        assert_eq!(stored(float).1, format!("{rounded}009\n"), "{float}");
    }
}
