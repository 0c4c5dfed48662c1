//! Every type, every wrong value, every unknown column.

use arrow::util::display::{ArrayFormatter, FormatOptions};
use serde_json::{Value, json};
use tagma_core::schema::{Column, Name, TableKind};

use super::*;

fn name(text: &str) -> Name {
    Name::new(text).expect("a name")
}

fn table() -> TableSchema {
    let column = |text: &str, column_type| Column::new(name(text), column_type);
    let money = ColumnType::Decimal {
        precision: 5,
        scale: 2,
    };
    TableSchema {
        columns: vec![
            column("ok", ColumnType::Bool),
            column("n", ColumnType::Int),
            column("x", ColumnType::Float),
            column("money", money),
            column("day", ColumnType::Date),
            column("at", ColumnType::Timestamp),
            column("note", ColumnType::Text),
        ],
        identifiers: vec![(name("crm_id"), name("who"))],
        ..TableSchema::new(name("t"), TableKind::Events)
    }
}

fn text(value: &str) -> RowValue {
    RowValue::Text(value.to_owned())
}

fn row<const N: usize>(values: [(&str, RowValue); N]) -> SingleRow {
    let values = values.into_iter();
    SingleRow(
        values
            .map(|(name, given)| (name.to_owned(), given))
            .collect(),
    )
}

fn read(rows: &[SingleRow]) -> SingleRows {
    let zone = time::zone("Asia/Shanghai").expect("a zone");
    let numbers: Vec<u64> = (10..).take(rows.len()).collect();
    columns(&table(), zone, rows, &numbers).expect("known columns")
}

fn shown(rows: &RecordBatch) -> Vec<String> {
    let options = FormatOptions::new().with_null("~");
    let columns: Vec<_> = rows.columns().iter().collect();
    let formatters = columns
        .iter()
        .map(|c| ArrayFormatter::try_new(*c, &options));
    let formatters: Vec<_> = formatters.collect::<Result<_, _>>().expect("shown");
    let line = |row| {
        let cells = formatters.iter().map(|f| f.value(row).to_string());
        cells.collect::<Vec<_>>().join("|")
    };
    (0..rows.num_rows()).map(line).collect()
}

#[test]
fn every_type_takes_its_values() {
    let rows = [
        row([
            ("ok", RowValue::Bool(true)),
            ("n", RowValue::Int(-7)),
            ("x", RowValue::Float(1.5)),
            ("money", text("123.40")),
            ("day", text("2026-01-31")),
            ("at", text("2026-01-31 08:00:00")),
            ("note", text("上")),
            ("who", RowValue::Int(42)),
        ]),
        row([
            ("x", RowValue::Int(2)),
            ("money", RowValue::Int(5)),
            ("at", RowValue::Timestamp(1_500_000)),
            ("who", text("C1")),
        ]),
        row([("at", text("2026-01-31T08:00:00Z"))]),
    ];
    let read = read(&rows);
    assert_eq!(
        shown(&read.rows),
        [
            "true|-7|1.5|123.40|2026-01-31|2026-01-31T00:00:00Z|上|42",
            "~|~|2.0|5.00|~|1970-01-01T00:00:01.500Z|~|C1",
            "~|~|~|~|~|2026-01-31T08:00:00Z|~|~",
        ]
    );
    assert_eq!((read.numbers, read.dead), (vec![10, 11, 12], Vec::new()));
}

#[test]
fn a_row_with_a_wrong_value_is_set_aside_and_the_others_are_kept() {
    let rows = [
        row([("who", text("C1"))]),
        row([("n", text("1"))]),
        row([("money", text("1.234")), ("who", text("C2"))]),
        row([("money", RowValue::Int(1_000))]),
        row([("day", text("31.01.2026"))]),
        row([("ok", RowValue::Int(1))]),
        row([("who", RowValue::Bool(true))]),
        row([("who", text("C3"))]),
    ];
    let read = read(&rows);
    assert_eq!((read.numbers, read.places), (vec![10, 17], vec![0, 7]));
    assert_eq!(read.rows.num_rows(), 2);
    let dead: Vec<_> = read
        .dead
        .iter()
        .map(|d| format!("{}: {}", d.source_row, d.reason))
        .collect();
    assert_eq!(
        dead,
        [
            "11: column `n`: `1` is not valid for the column's type",
            "12: column `money`: `1.234` is not valid for the column's type",
            "13: column `money`: `1000` is not valid for the column's type",
            "14: column `day`: `31.01.2026` is not valid for the column's type",
            "15: column `ok`: `1` is not valid for the column's type",
            "16: column `who`: `true` is not valid for the column's type",
        ]
    );
    let original: Value = serde_json::from_str(&read.dead[1].original).expect("an object");
    let whole = json!({
        "ok": null, "n": null, "x": null, "money": "1.234", "day": null, "at": null, "note": null,
        "who": "C2",
    });
    assert_eq!(original, whole);
}

#[test]
fn an_unknown_column_refuses_the_request() {
    let zone = time::zone("UTC").expect("a zone");
    let refused = columns(&table(), zone, &[row([("whom", text("C1"))])], &[1]);
    let error = refused.err().expect("unknown");
    assert_eq!(error.kind(), ErrorKind::Invalid);
    assert_eq!(
        error.to_string(),
        "table `t` has no column `whom`; its columns are ok, n, x, money, day, at, note, who"
    );
}
