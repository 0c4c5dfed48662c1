//! Samples of directories and workbooks, and their size.

use std::fs;

use rust_xlsxwriter::Workbook;
use tempfile::TempDir;

use super::*;

const ORDERS: &str = "order_no,Paid At,amount,store\n\
                      A1,31/01/2026,\"1,200.50\",North\n\
                      A2,01/02/2026,3.25,\n\
                      A3,02/02/2026,4.75,North\n";

fn directory(files: &[(&str, &str)]) -> TempDir {
    let directory = TempDir::new().unwrap();
    for (name, content) in files {
        let path = directory.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
    directory
}

fn samples_of(directory: &TempDir) -> Vec<TableSample> {
    let files = sample_files(&[directory.path().to_owned()]).unwrap();
    files.into_iter().map(|file| file.sample).collect()
}

#[test]
fn a_directory_gives_typed_samples_of_its_data_files() {
    let directory = directory(&[
        ("orders.csv", ORDERS),
        ("README.md", "Our shop"),
        ("README.txt", "Our shop\nand its files\n"),
        ("~$orders.xlsx", "lock"),
    ]);
    let samples = samples_of(&directory);
    assert_eq!(samples.len(), 1, "{samples:?}");
    let orders = &samples[0];
    assert_eq!(orders.problem, "");
    assert_eq!(orders.source, "orders.csv");
    assert_eq!(orders.sheet, "");
    assert_eq!(orders.row_count, 3);
    assert!(orders.complete);
    assert_eq!(orders.key, ["order_no"]);
    let paid = &orders.columns[1];
    assert_eq!(paid.name, "paid_at");
    assert_eq!(paid.header, "Paid At");
    assert_eq!(paid.r#type, "date");
    assert_eq!(paid.values, ["2026-01-31", "2026-02-01", "2026-02-02"]);
    assert_eq!(orders.columns[2].values[0].parse::<f64>(), Ok(1200.5));
    let store = &orders.columns[3];
    assert_eq!(store.values, ["North", "", "North"]);
    assert_eq!((store.value_count, store.distinct_count), (2, 1));
}

#[test]
fn a_directory_gives_the_xls_files_that_have_no_converted_copy() {
    let directory = directory(&[
        ("orders.csv", ORDERS),
        ("orders.xls", ORDERS),
        ("returns.xls", ORDERS),
    ]);
    let sources = Vec::from_iter(samples_of(&directory).into_iter().map(|one| one.source));
    assert_eq!(sources, ["orders.csv", "returns.xls"]);
}

#[test]
fn each_sheet_with_rows_is_a_sample() {
    let directory = directory(&[]);
    let mut book = Workbook::new();
    for (name, header) in [("members", "member_no"), ("orders", "order_no")] {
        let sheet = book.add_worksheet().set_name(name).unwrap();
        for (row, code) in (0_u32..).zip([header, "A1", "A2"]) {
            sheet.write_string(row, 0, code).unwrap();
        }
        sheet.write_string(0, 1, "amount").unwrap();
        sheet.write_number(1, 1, 5.0).unwrap();
        sheet.write_number(2, 1, 7.0).unwrap();
    }
    book.add_worksheet().set_name("unused").unwrap();
    book.save(directory.path().join("shop.xlsx")).unwrap();
    let samples = samples_of(&directory);
    let describe = |sample: &TableSample| {
        assert_eq!(sample.problem, "");
        format!(
            "{} {} {}",
            sample.source, sample.sheet, sample.columns[0].name
        )
    };
    assert_eq!(
        samples.iter().map(describe).collect::<Vec<_>>(),
        ["shop.xlsx members member_no", "shop.xlsx orders order_no"]
    );
    assert_eq!(samples[1].columns[0].values, ["A1", "A2"]);
}

#[test]
fn a_corrupt_file_is_named_and_the_others_are_read() {
    let directory = directory(&[
        ("a.parquet", "PAR1 and nothing else of the format"),
        ("b.csv", "region_id,region\n"),
        ("c.csv", ORDERS),
    ]);
    let samples = samples_of(&directory);
    assert_eq!(samples[0].source, "a.parquet");
    assert!(samples[0].problem.contains("a.parquet"), "{samples:?}");
    assert_eq!((samples[1].problem.as_str(), samples[1].row_count), ("", 0));
    assert_eq!((samples[2].problem.as_str(), samples[2].row_count), ("", 3));
}

#[test]
fn a_delta_table_is_rejected() {
    let directory = directory(&[
        ("sales/_delta_log/00000000000000000000.json", "{}"),
        ("sales/part-0.parquet", "PAR1"),
    ]);
    let failure = sample_files(&[directory.path().to_owned()]).unwrap_err();
    assert!(failure.to_string().contains("Delta Lake"), "{failure}");
}

#[test]
fn a_long_file_is_counted_beyond_its_sample() {
    let mut content = "order_no,quantity,note\n".to_owned();
    for row in 0..6_000 {
        content += &format!("A{row},1,{}\n", "x".repeat(70));
    }
    let samples = samples_of(&directory(&[("orders.csv", content.as_str())]));
    let orders = &samples[0];
    assert_eq!((orders.row_count, orders.complete), (6_000, false));
    assert_eq!(orders.columns[0].values.len(), 5_000);
    assert_eq!(orders.columns[0].distinct_count, 6_000);
    assert_eq!(orders.columns[2].values[0], "x".repeat(64));
}

#[test]
fn only_the_largest_samples_lose_rows() {
    let sample = |rows: usize| {
        let column = ColumnSample {
            values: vec!["x".repeat(61); rows],
            ..ColumnSample::default()
        };
        TableSample {
            complete: true,
            columns: vec![column; 16],
            ..TableSample::default()
        }
    };
    // A row takes 1 KiB, so fewer than 3,072 rows fit.
    let mut samples = [sample(100), sample(4_000), sample(1_500)];
    trim_samples(&mut samples);
    assert_eq!(samples[0], sample(100));
    assert_eq!(samples[2], sample(1_500));
    assert!(!samples[1].complete);
    let mut columns = samples[1].columns.iter();
    assert!(columns.all(|column| column.values.len() == 1_000));
}
