//! A later file gives the same rows in an existing table as in a new one.

use anyhow::Result;
use rust_xlsxwriter::Workbook;
use serde_json::Value;
use tagma_tests::harness::Server;

use crate::streams::kafka_double::{KafkaDouble, KafkaRecord};

/// Loads rows with fields between semicolons, as text or as a workbook.
fn load(server: &Server, file: &str, rows: &str, flags: &str) -> Result<Value> {
    let path = server.folder().join(file).display().to_string();
    if file.ends_with(".csv") {
        std::fs::write(&path, rows)?;
    } else {
        let mut workbook = Workbook::new();
        let sheet = workbook.add_worksheet();
        for (row, line) in (0..).zip(rows.lines()) {
            for (column, cell) in (0..).zip(line.split(';')) {
                match cell.parse::<f64>() {
                    Ok(number) => sheet.write_number(row, column, number)?,
                    Err(_) => sheet.write_string(row, column, cell)?,
                };
            }
        }
        workbook.save(&path)?;
    }
    let arguments = ["load", &path, "--create", "--id=customer"].into_iter();
    server
        .client()
        .ask(&Vec::from_iter(arguments.chain(flags.split(' '))))
}

#[test]
fn respelled_numbers_fit_or_widen_inferred_columns() -> Result<()> {
    let server = Server::start_with(&["--shards=1"])?;
    let header = "customer;at;price;quantity;amount;total;fee\n";
    let first = format!("{header}a;2026-01-01;19.9;1;199;199.25;5\n");
    // The telling row comes after those from which notations are detected.
    let plain = "b;2026-01-02;1.5;1;1;1;1\n".repeat(1_100);
    let second = format!(
        "{header}{plain}c;2026/1/8;16.92;2.0;89.90;1.25E+03;¥1,200.50\nd;2026-01-09;1;1;1;1;1\n"
    );
    for format in ["csv", "xlsx"] {
        let file = format!("orders.{format}");
        load(
            &server,
            &file,
            &first,
            &format!("--time=at --table=old_{format}"),
        )?;
        for table in [format!("old_{format}"), format!("new_{format}")] {
            let flags = format!("--time=at --table={table}");
            let loaded = load(&server, &file, &second, &flags)?;
            assert_eq!(loaded["loads"][0]["rejected"], 0, "{loaded}");
            let expr = format!(
                "EXISTS (SELECT 1 FROM {table} WHERE price = 16.92 AND quantity = 2 \
                 AND amount = 89.9 AND total = 1250 AND fee = 1200.5)"
            );
            assert_eq!(server.client().count(&expr)?, 1, "{table}");
        }
        let again = load(&server, &file, &first, &format!("--table=old_{format}"))?;
        assert_eq!(again["loads"][0]["already_loaded"], true);
    }
    load(&server, "a.csv", &first, "--table=typed --type=amount=int")?;
    let declared = load(&server, "a.csv", &second, "--table=typed")?;
    assert_eq!(declared["loads"][0]["rejected"], 1);
    let early = format!("{header}a;2026-01-03;1;1;16.92;1;1\nb;2026-01-03;1;1;17;1;1\n");
    let warned = load(&server, "b.csv", &early, "--table=typed")?.to_string();
    assert!(warned.contains("add `amount` to `widen`"), "{warned}");

    let tag = server.folder().join("tag.yaml").display().to_string();
    let units = "{tag: units, aggregate: {table: typed, function: sum, column: quantity}}";
    std::fs::write(&tag, units)?;
    server.client().ask(&["apply", "-f", &tag])?;
    let weighed = format!("{header}a;2026-01-04;1;1.5;1;1;1\n");
    let warned = load(&server, "c.csv", &weighed, "--table=typed")?.to_string();
    assert!(
        warned.contains("tag `units` is int, so it may round"),
        "{warned}"
    );
    let run = server.client().ask(&["tag", "run"])?.to_string();
    assert!(run.contains("tag `units` is int, so it may round"), "{run}");
    let again = server.client().ask(&["apply", "-f", &tag]).unwrap_err();
    assert!(
        format!("{again:#}").contains("set `kind: int`"),
        "{again:#}"
    );

    server
        .client()
        .ask(&["table", "widen", "typed", "amount"])?;
    let allowed = load(
        &server,
        "d.csv",
        &early.replace("-03", "-05"),
        "--table=typed",
    )?;
    assert_eq!(allowed["loads"][0]["rejected"], 0);
    assert!(
        server
            .client()
            .ask(&["table", "widen", "typed", "at"])
            .is_err()
    );
    Ok(())
}

#[test]
fn a_later_file_may_have_float_noise_and_midnight() -> Result<()> {
    let server = Server::start_with(&["--shards=1"])?;
    let header = "customer;day;price;quantity\n";
    for format in ["csv", "xlsx"] {
        for row in [
            "a;2026-01-01;19.9;1",
            "b;2026-01-02 00:00:00;50.760000000000005;2.9999999999999996",
        ] {
            let flags = format!("--table=t_{format}");
            load(
                &server,
                &format!("a.{format}"),
                &format!("{header}{row}\n"),
                &flags,
            )?;
        }
        let expr =
            format!("EXISTS (SELECT 1 FROM t_{format} WHERE price = 50.76 AND quantity = 3)");
        assert_eq!(server.client().count(&expr)?, 1, "{format}");
    }
    Ok(())
}

#[test]
fn a_dump_without_versions_warns_of_the_changes_since_the_last_dump() -> Result<()> {
    let server = Server::start_with(&["--shards=1"])?;
    for (file, level, mode, warns) in [
        ("dump.csv", "basic", " --replace", false),
        ("change.csv", "gold", "", false),
        ("dump.xlsx", "silver", " --replace", true),
        ("dump.csv", "platinum", " --replace", false),
    ] {
        let rows = format!("customer;level\na;{level}\n");
        let flags = format!("--table=members --kind=attributes{mode}");
        let loaded = load(&server, file, &rows, &flags)?.to_string();
        assert_eq!(loaded.contains("reverts changes"), warns, "{loaded}");
    }

    // A counter orders the changes of one key, but does not show that a missing key is new.
    let flags = "--table=orders --kind=keyed --key=id --version=v --replace";
    for (rows, mode, warns) in [
        ("a;1;1", flags, false),
        ("a;1;2", "--table=orders", false),
        ("a;1;3", flags, false),
        ("a;2;1", "--table=orders", false),
        ("a;1;4", flags, true),
    ] {
        let rows = format!("customer;id;v\n{rows}\n");
        let loaded = load(&server, "orders.csv", &rows, mode)?.to_string();
        assert_eq!(loaded.contains("reverts changes"), warns, "{loaded}");
    }
    Ok(())
}

#[test]
fn members_with_long_values_are_sent_in_batches_that_fit_a_message() -> Result<()> {
    let server = Server::start_with(&["--shards=1"])?;
    let people = Vec::from_iter((0..1_200).map(|n| format!("c{n};1"))).join("\n");
    load(
        &server,
        "a.csv",
        &format!("customer;n\n{people}"),
        "--table=visits",
    )?;
    let [tag, out] =
        ["tag.yaml", "out.csv"].map(|name| server.folder().join(name).display().to_string());
    let sql = "SELECT oneid, repeat('x', 60000) AS value FROM people";
    std::fs::write(&tag, format!("tag: note\nkind: text\nsql: {sql}"))?;
    server.client().ask(&["apply", "-f", &tag])?;
    server.client().ask(&["tag", "run"])?;
    server
        .client()
        .ask(&["members", "TRUE", "--with=note", "--out", &out])?;
    let text = std::fs::read_to_string(out)?;
    let rows = Vec::from_iter(text.lines().skip(1));
    assert_eq!(rows.len(), 1_200);
    assert!(rows.is_sorted_by(|a, b| a < b) && rows.iter().all(|row| row.len() > 60_000));
    Ok(())
}

#[test]
fn an_empty_field_that_keeps_an_earlier_value_is_reported() -> Result<()> {
    let server = Server::start_with(&["--shards=1"])?;
    let flags = "--table=members --kind=attributes";
    load(
        &server,
        "1.csv",
        "customer;consent;city\na;yes;\nb;yes;Rome\n",
        flags,
    )?;
    let loaded = load(
        &server,
        "2.csv",
        "customer;consent;city\na;;\nb;yes;Rome\n",
        flags,
    )?;
    let warning = loaded["warnings"].to_string();
    assert!(
        warning.contains("`consent`") && warning.contains("--null-clears"),
        "{loaded}"
    );
    assert!(!warning.contains("`city`"), "{loaded}");
    Ok(())
}

#[test]
fn a_stream_widens_a_column() -> Result<()> {
    let server = Server::start_with(&["--shards=1"])?;
    load(
        &server,
        "a.csv",
        "customer;at;price\na;2026-01-01;19\n",
        "--time=at --table=orders",
    )?;
    let broker = KafkaDouble::start("orders", 1)?;
    for _ in 0..2 {
        broker.send(
            0,
            KafkaRecord::new(r#"{"customer":"b","at":"2026-01-02","price":16.92}"#),
        );
    }
    let report = broker.stream(server.client(), "--table=orders")?;
    assert_eq!(report["rows"], 2, "{report}");
    let expr = "EXISTS (SELECT 1 FROM orders WHERE price = 16.92)";
    assert_eq!(server.client().count(expr)?, 1);
    Ok(())
}
