//! Files whose numbers are easy to misread, from their bytes to typed rows.

use rust_xlsxwriter::{Format, Workbook};
use tagma_core::schema::{DateOrder, DecimalMark, Name, TableKind, TableSchema};

use super::{
    notation::warning_in,
    test_file::{Loaded, load, load_into, options},
};
use crate::LoadOptions;

const WHOLE: &str = "id;m\na;3.000\nb;1.200\nc;850\n";
const AMBIGUOUS: &str = "column `m` is ambiguous, because the point of `3.000` in row 1";

fn create(name: &str, text: &str) -> Loaded {
    load(name, text.as_bytes(), &options()).expect("loaded")
}

fn table_of(text: &str) -> TableSchema {
    create("a.csv", text).table.expect("a table")
}

fn add(table: &TableSchema, name: &str, bytes: impl AsRef<[u8]>) -> Result<Loaded, String> {
    let loaded = load_into(name, bytes.as_ref(), &options(), Some(table));
    loaded.map_err(|error| error.to_string())
}

fn rows(table: &TableSchema, text: &str) -> Vec<String> {
    add(table, "b.csv", text).expect("loaded").rows
}

/// A workbook. Rows are separated by `|` and cells by `;`, and `'` starts a text cell. `merged`
/// lists the column, the first row and the last row of merged cells.
fn workbook(rows: &str, merged: &[(u16, u32, u32)]) -> Vec<u8> {
    let mut book = Workbook::new();
    let sheet = book.add_worksheet();
    for (column, first, last) in merged.iter().copied() {
        let merged = sheet.merge_range(first, column, last, column, "", &Format::new());
        merged.expect("merged");
    }
    for (row, cells) in (0..).zip(rows.split('|')) {
        for (column, cell) in (0..).zip(cells.split(';')) {
            let written = match cell.parse::<f64>() {
                Ok(number) => sheet.write(row, column, number),
                Err(_) => sheet.write(row, column, cell.trim_start_matches('\'')),
            };
            written.expect("written");
        }
    }
    book.save_to_buffer().expect("saved")
}

#[test]
fn ambiguous_numbers_follow_the_table() {
    let comma = table_of("id;m\na;1.250,50\n");
    assert_eq!(comma.decimal_mark, Some(DecimalMark::Comma));
    assert_eq!(rows(&comma, WHOLE), ["a|3000.00", "b|1200.00", "c|850.00"]);
    assert_eq!(rows(&comma, "id;m\na;1,200\n"), ["a|1.20"]);
    let late = format!("id;m\n{}b;1.200\n", "a;5\n".repeat(1_500));
    assert_eq!(rows(&comma, &late)[1_500], "b|1200.00");
    let dirty = format!("id;m\n{}", "a;1.200\nb;k.A.\n".repeat(20));
    assert_eq!(rows(&comma, &dirty), ["a|1200.00"; 20]);
    let sheet = add(&comma, "b.xlsx", workbook("id;m|a;'3.000|b;850", &[]));
    assert_eq!(sheet.expect("loaded").rows, ["a|3000.00", "b|850.00"]);

    let point = table_of("id;m\na;12.50\n");
    assert_eq!(point.decimal_mark, Some(DecimalMark::Point));
    assert_eq!(rows(&point, "id;m\na;1,200\n"), ["a|1200.00"]);
    let loaded = add(&point, "b.csv", "id;m\na;1.200\n").expect("loaded");
    assert_eq!(loaded.rows, ["a|1.20"]);
    assert!(loaded.decisions.is_empty(), "{loaded:?}");
    let loaded = add(&point, "b.csv", WHOLE).expect("loaded");
    assert_eq!(loaded.rows, ["a|3.00", "b|1.20", "c|850.00"]);
    assert!(loaded.decisions.is_empty(), "{loaded:?}");
}

#[test]
fn typed_numbers_ignore_the_notation_of_the_table() {
    let table = table_of("id;m\na;1.250,125\n");
    let json = add(&table, "b.json", r#"{"id":"a","m":1.234}"#);
    assert_eq!(json.expect("loaded").rows, ["a|1.234"]);
    let sheet = add(&table, "b.xlsx", workbook("id;m|a;1.234|b;'1.000,5", &[]));
    assert_eq!(sheet.expect("loaded").rows, ["a|1.234", "b|1000.500"]);
    // An exported dead letter has a decimal point, but another program's string may not.
    let error = add(&table, "b.json", r#"{"id":"a","m":"3.000"}"#).expect_err("ambiguous");
    assert!(error.contains(AMBIGUOUS), "{error}");
}

#[test]
fn an_ambiguous_file_is_rejected() {
    for text in [WHOLE, "id;m\na;3.000\nb;1.255\n", "id,m\na,3.000\nb,850\n"] {
        let error = load("a.csv", text.as_bytes(), &options()).expect_err("ambiguous");
        assert!(error.to_string().contains(AMBIGUOUS), "{error}");
    }
    let weights = create("a.csv", "id,m\na,3.000\nb,1.255\n");
    assert_eq!(weights.rows, ["a|3.000", "b|1.255"]);
    assert!(weights.decisions.is_empty(), "{weights:?}");
    let weights = weights.table.expect("a table");
    assert_eq!(weights.decimal_mark, None);
    assert_eq!(
        rows(&weights, "id,m\na,1.250\nb,2\n"),
        ["a|1.250", "b|2.000"]
    );
    assert!(
        create("a.csv", "id;m\na;3.000\nb;0.500\n")
            .decisions
            .is_empty()
    );

    let released = TableSchema {
        decimal_mark: None,
        ..table_of("id;m\na;1.250,50\n")
    };
    let error = add(&released, "b.csv", "id,m\na,3.000\n").expect_err("ambiguous");
    assert!(error.contains("set `decimal_mark: comma`"), "{error}");
    for (decimal_comma, thousands, expected) in
        [(true, None, "a|3000.00"), (false, Some(','), "a|3.00")]
    {
        let mut options = options();
        options.text.spelling.decimal_comma = decimal_comma;
        options.text.spelling.thousands = thousands;
        let sheet = workbook("id;m|a;'3.000", &[]);
        for (name, bytes) in [("b.csv", WHOLE.as_bytes()), ("b.xlsx", &sheet)] {
            let loaded = load_into(name, bytes, &options, Some(&released)).expect("loaded");
            assert_eq!(loaded.rows[0], expected, "{name}");
            assert!(loaded.decisions.is_empty(), "{loaded:?}");
        }
    }
}

#[test]
fn a_file_that_contradicts_its_table_is_read_by_its_own_evidence() {
    let table = table_of("id;m;n\na;1.250,50;7,25\n");
    let loaded = add(&table, "b.csv", "id;m\na;1.200\nb;12.50\n").expect("loaded");
    assert_eq!(loaded.rows, ["a|1.20", "b|12.50"]);
    let note = "read with `decimal_mark: point`, although the table has `decimal_mark: comma`";
    assert!(loaded.decisions[0].starts_with(note), "{loaded:?}");
    assert!(warning_in(&loaded.decisions[0]).is_some());
    let error = add(&table, "b.csv", "id;m;n\na;3.000;7.25\n").expect_err("ambiguous");
    assert!(error.contains(AMBIGUOUS), "{error}");
    let point = table_of("id,m\na,12.50\n");
    assert_eq!(rows(&point, "id,m\na,\"12,50\"\n"), ["a|12.50"]);
}

#[test]
fn ambiguous_dates_follow_the_table() {
    let table = table_of("id;day\na;31.01.2026\n");
    assert_eq!(table.date_order, Some(DateOrder::DayFirst));
    assert_eq!(rows(&table, "id;day\na;01.02.2026\n"), ["a|2026-02-01"]);
    let other = add(&table, "b.csv", "id;day\na;01/02/2026\nb;01/13/2026\n").expect("loaded");
    assert_eq!(other.rows, ["a|2026-01-02", "b|2026-01-13"]);
    assert!(other.decisions[0].contains("table has `date_order: dmy`"));
}

#[test]
fn a_merged_amount_counts_once_and_everything_else_fills_down() {
    let cells = "Orders|id;Order No.;day;total;Unit Price;qty|;;;(EUR);(EUR);pcs|\
                 a;1001;2026-01-31;99;9.5;1|;;;;;2||;;;;;3|b;1002;2026-02-01;20;4;5";
    let book = workbook(cells, &[0, 1, 2, 3, 4].map(|column| (column, 3, 6)));
    let loaded = load("a.xlsx", &book, &options()).expect("loaded");
    let expected = [
        "a|1001|2026-01-31|99|9.5|1",
        "a|1001|2026-01-31|~|9.5|2",
        "a|1001|2026-01-31|~|9.5|3",
        "b|1002|2026-02-01|20|4.0|5",
    ];
    assert_eq!(loaded.rows, expected);
    let decisions = loaded.decisions.join("\n");
    for part in [
        "column `total` has merged cells: each counts once",
        "column `order_no` has merged cells: each is repeated",
    ] {
        assert!(decisions.contains(part), "{decisions}");
    }

    // The last row of a key replaces the others, so it needs the amount.
    let totals = |kind, key: &[&str]| {
        let options = LoadOptions {
            kind: Some(kind),
            key: key.iter().map(|k| Name::new(k).expect("a name")).collect(),
            ..options()
        };
        let rows = load("a.xlsx", &book, &options).expect("loaded").rows;
        let totals = rows.iter().filter_map(|row| row.split('|').nth(3));
        totals.collect::<Vec<_>>().join(" ")
    };
    assert_eq!(totals(TableKind::Keyed, &["order_no"]), "99 99 99 20");
    assert_eq!(totals(TableKind::Keyed, &["order_no", "qty"]), "99 ~ ~ 20");
    assert_eq!(totals(TableKind::Attributes, &[]), "99 99 99 20");
}

#[test]
fn a_row_of_units_is_skipped_and_a_record_is_not() {
    for units in [",EUR,kg", "-,(元),[t]", "text,in EUR,Gramm", ",金额,数量"] {
        let loaded = create("a.csv", &format!("id,m,n\n{units}\na,1.5,2\nb,2.5,3\n"));
        assert_eq!(loaded.rows, ["a|1.5|2", "b|2.5|3"], "{units}");
        assert!(loaded.rejected.is_empty(), "{units}");
        assert!(loaded.decisions[0].starts_with("skipped a row of units"));
    }
    for record in ["x,EUR,kg", ",EUR,7", "x,,", ",pending,"] {
        let loaded = create("a.csv", &format!("id,m,n\n{record}\na,1.5,2\nb,2.5,3\n"));
        assert_eq!(loaded.rows.len(), 3, "{record}");
    }
}

#[test]
fn a_row_of_descriptions_is_skipped_and_a_record_is_not() {
    let file = |second: &str| {
        let rows = "C1,Ann,2026-01-31,1.5\nC2,Bo,2026-02-01,2.5";
        create("a.csv", &format!("id,name,joined,m\n{second}\n{rows}\n"))
    };
    for labels in [
        "会员编号,称呼,入会日期,近30天消费",
        "Unique member number,What we call them,Date of joining,Total spent",
    ] {
        let loaded = file(labels);
        let expected = ["C1|Ann|2026-01-31|1.5", "C2|Bo|2026-02-01|2.5"];
        assert_eq!(loaded.rows, expected, "{labels}");
        assert!(loaded.rejected.is_empty(), "{labels}");
        let decision = &loaded.decisions[0];
        assert!(decision.starts_with("skipped a row of descriptions"));
    }
    for record in [
        "C0,会员姓名,入会日期,金额",
        "散客,张三,未知,未付款",
        "guest,Walk-in customer,no date,no amount",
        "会员编号,称呼,入会日期,7",
        "会员编号,Ann,入会日期,余额",
    ] {
        let loaded = file(record);
        assert_eq!(loaded.rows.len() + loaded.rejected.len(), 3, "{record}");
    }
    let words = create("a.csv", "id,city\n姓名,城市\nAnn,上海\nBo,北京\n");
    assert_eq!(words.rows.len(), 3);
}

/// A file whose column `day` has these values, separated by `|`.
fn days(values: &str) -> String {
    let rows: String = values.split('|').map(|v| format!("a,{v}\n")).collect();
    format!("id,day\n{rows}")
}

#[test]
fn two_digit_years_are_read_where_the_column_settles_their_order() {
    let month = |day_of: fn(u32) -> String| {
        let dates: Vec<String> = (1..=31).rev().map(day_of).collect();
        dates.join("|")
    };
    let day_first = month(|day| format!("{day:02}.01.26"));
    let year_first = month(|day| format!("26-01-{day:02}"));
    for (values, first) in [
        ("02/01/26|31/01/98", "2026-01-02"),
        ("2/1/55|1/31/26", "1955-02-01"),
        ("26/01/02|98/01/31", "2026-01-02"),
        ("26/1/13|26/1/5", "2026-01-13"),
        ("13-Jan-26", "2026-01-13"),
        ("26年1月13日", "2026-01-13"),
        (day_first.as_str(), "2026-01-31"),
        (year_first.as_str(), "2026-01-31"),
    ] {
        let loaded = create("a.csv", &days(values));
        assert_eq!(loaded.columns, ["day date"], "{values}");
        assert_eq!(loaded.rows[0], format!("a|{first}"), "{values}");
        assert!(loaded.rejected.is_empty(), "{values}");
    }
    let table = table_of(&days("31/01/98"));
    assert_eq!(rows(&table, &days("01/02/26")), ["a|2026-02-01"]);
}

#[test]
fn one_invalid_date_does_not_put_the_year_first() {
    let february: Vec<String> = (1..=25).map(|day| format!("{day:02}/02/26")).collect();
    let loaded = create("a.csv", &days(&format!("{}|30/02/26", february.join("|"))));
    assert_eq!(loaded.columns, ["day text"]);
    assert_eq!(loaded.rows[0], "a|01/02/26");
}

#[test]
fn two_digit_years_in_an_open_order_need_a_flag() {
    let file = days("31/01/26|01/02/26");
    let loaded = create("a.csv", &file);
    assert_eq!(loaded.columns, ["day text"]);
    assert!(loaded.doubts[0].contains("--date-order dmy"), "{loaded:?}");
    let mut options = options();
    options.text.spelling.date_order = Some(DateOrder::DayFirst);
    let loaded = load("a.csv", file.as_bytes(), &options).expect("loaded");
    assert_eq!(loaded.rows, ["a|2026-01-31", "a|2026-02-01"]);
    assert_eq!(csv_type("n", "1.2.33|1.13.40"), "text");
    assert_eq!(csv_type("sort_code", "10-25-45"), "text");
}

/// The type of the column `header` with these values, separated by `|`, in a text file.
fn csv_type(header: &str, values: &str) -> String {
    let rows: String = values.split('|').map(|v| format!("a;{v}\n")).collect();
    let loaded = create("a.csv", &format!("id;{header}\n{rows}"));
    loaded.table.expect("a table").columns[0]
        .column_type
        .to_string()
}

#[test]
fn a_dirty_cell_rejects_its_row_unless_the_column_may_hold_codes() {
    let loaded = create("a.csv", "id;m\na;1,50\nb;k.A.\nc;2\nd;1.000,25\n");
    assert_eq!(loaded.rows, ["a|1.50", "c|2.00", "d|1000.25"]);
    assert!(loaded.rejected[0].starts_with("2: column `m`: `k.A.`"));
    let note = "is inferred as decimal(18,2), although it contains `k.A.` in row 2: such rows are \
                stored as dead letters; use --type m=text";
    assert!(loaded.doubts[0].contains(note), "{loaded:?}");
    for (header, values, expected) in [
        ("n", "1|20|3|many", "int"),
        ("amount", "1000|2000|3000|ca. 12", "int"),
        ("day", "2026-01-01|2026-01-02|soon|2026-01-03", "date"),
        ("n", "1|20|many", "text"),
        ("n", "1|20|3|few|many", "text"),
        ("n", "1|20|3|14a", "text"),
        ("n", "1|20|3|007", "text"),
        ("n", "1|20|3|1,200", "text"),
        ("n", "10115|80331|20095|abroad", "text"),
        ("n", "13800138000|4001234|95588|unknown", "text"),
        ("size", "38|40|42|XL", "text"),
    ] {
        assert_eq!(csv_type(header, values), expected, "{header}: {values}");
    }
}

#[test]
fn numbers_in_strings_are_numbers_and_codes_are_not() {
    for (key, values, expected) in [
        ("m", r#""12.50"|"7"|"""#, "decimal(18,2)"),
        ("m", r#"12.5|"1.234,50""#, "decimal(18,2)"),
        ("m", r#"1|20|3|"many""#, "int"),
        ("n", r#""12"|7"#, "int"),
        ("amount", r#""1200"|"3400""#, "int"),
        ("n", r#""007"|"12""#, "text"),
        ("n", r#""10115"|"80331""#, "text"),
        ("n", r#""13800138000"|"95588""#, "text"),
        ("n", r#""+4930123""#, "text"),
        ("n", r#""true""#, "text"),
        ("storeId", r#""7"|"12""#, "text"),
        ("os_version", r#""17.10""#, "text"),
    ] {
        let line = |value| format!("{{\"id\":\"a\",\"{key}\":{value}}}\n");
        let loaded = create("a.json", &values.split('|').map(line).collect::<String>());
        let column = format!("{} {expected}", key.to_lowercase());
        assert_eq!(loaded.columns, [column], "{values}");
    }
    let book = workbook("id;m|a;12.5|b;'1.234,50|c;'7,5|d;'8", &[]);
    let loaded = load("a.xlsx", &book, &options()).expect("loaded");
    assert_eq!(loaded.rows, ["a|12.50", "b|1234.50", "c|7.50", "d|8.00"]);
}

#[test]
fn long_integers_are_never_rounded() {
    const LONG: &str = "1234567890123456789";
    for (other, expected) in [
        ("7", "int"),
        ("0.123456", "decimal(38,6)"),
        ("1.5e-7", "text"),
        ("12345678901234567890", "text"),
    ] {
        assert_eq!(csv_type("n", &format!("{LONG}|{other}")), expected);
    }
    let floats = table_of("id,n\na,0.123456\n");
    let text = format!("id,n\na,{LONG}\nb,{LONG}.0\nc,100000000000000000000\n");
    let loaded = add(&floats, "b.csv", text).expect("loaded");
    assert_eq!((loaded.rows.len(), loaded.rejected.len()), (1, 2));
    assert!(loaded.rejected[0].ends_with("a float column, which would round it"));
    let json = add(&floats, "b.json", format!(r#"{{"id":"a","n":-{LONG}}}"#));
    assert_eq!(json.expect("loaded").rejected.len(), 1);
    let rounded = create("a.csv", "id,n\na,1.23457E+18\n");
    assert!(rounded.decisions[0].contains("may have lost digits"));
    assert!(warning_in(&rounded.decisions[0]).is_some());
}

#[test]
fn a_file_that_fills_a_sheet_may_have_lost_rows() {
    let text = format!("id\n{}", "a\n".repeat(1_048_575));
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("a.csv");
    std::fs::write(&path, text).expect("written");
    let source = super::source::Source::look_at(&path, None).expect("a file");
    let (rules, progress) = (Default::default(), tagma_client::Progress::hidden());
    let scan = super::detect::scan_file(&source, &options().text, &rules, &progress);
    let decisions = scan.expect("scanned").decisions;
    assert!(decisions[0].contains("as many rows as a sheet can hold"));
    assert!(warning_in(&decisions[0]).is_some());
}

#[test]
fn serial_dates_are_pointed_out_only_under_the_header_of_a_date() {
    let doubts = create(
        "a.csv",
        "id,birthday,points\na,32874,32874\nb,36526,36526\n",
    )
    .doubts;
    assert_eq!(doubts.len(), 1, "{doubts:?}");
    assert!(doubts[0].contains("--type birthday=date"), "{doubts:?}");
}
