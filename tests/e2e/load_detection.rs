//! Exported files, from the command line to the answers of a real server.

use anyhow::Result;
use serde_json::{Value, json};
use tagma_tests::harness::Server;

/// Writes a file and loads it into `table`: the load's report.
fn load(server: &Server, table: &str, text: &str, flags: &[&str]) -> Result<Value> {
    let path = server.file(&format!("{table}.csv"), text)?;
    let command = ["load", &path, "--table", table, "--id", "user", "--create"];
    let answer = server.client().ask(&[&command[..], flags].concat())?;
    Ok(answer["loads"][0].clone())
}

#[test]
fn a_payment_statement_loads_once_and_without_its_totals() -> Result<()> {
    let server = Server::start()?;
    let statement = "交易时间,user,商品 名称,金额(元)\n\
                     `2026-03-01 10:00:00,`u1,`面膜,`99.00\n\
                     `2026-03-02 11:00:00,`u2,`面膜,`N/A\n\
                     总交易单数,总金额\n`2,`99.00\n";
    let flags = ["--time", "交易时间"];
    let report = load(&server, "bill", statement, &flags)?;
    assert_eq!(report["rows"], 2, "{report}");
    assert_eq!(report["rejected"], 0, "{report}");
    assert_eq!(report["null_markers"], json!({"金额_元": 1}));
    let sql = "SELECT count(*) AS n FROM bill WHERE 商品_名称 = '面膜' AND 金额_元 = 99";
    assert_eq!(server.client().rows(sql)?, json!([{"n": 1}]));

    let other_flags = ["--null-value", "N/A", "--skip-footer", "2"];
    let again = load(&server, "bill", statement, &other_flags)?;
    let advice = again["advice"].as_str().unwrap_or_default();
    assert!(advice.contains("tagma load undo"), "{again}");
    let all = server.client().rows("SELECT count(*) AS n FROM bill")?;
    assert_eq!(all, json!([{"n": 2}]));

    // A table without columns of its own.
    load(&server, "members", "user\nu1\nu3\n", &[])?;
    assert_eq!(server.client().count("TRUE")?, 3);
    Ok(())
}

#[test]
fn a_table_that_adds_columns_takes_those_of_later_files() -> Result<()> {
    let server = Server::start()?;
    load(
        &server,
        "events",
        "user,n,page_depth\nu1,1,\n",
        &["--add-columns"],
    )?;
    load(&server, "events", "user,Page Depth\nu2,3\n", &[])?;
    let sql = "SELECT n, page_depth FROM events ORDER BY n";
    let expected = json!([{"n": 1, "page_depth": null}, {"n": null, "page_depth": 3}]);
    assert_eq!(server.client().rows(sql)?, expected);
    Ok(())
}

#[test]
fn a_table_remembers_the_notation_of_its_first_file() -> Result<()> {
    let server = Server::start()?;
    let january = "user;day;amount\nu1;15.01.2026;1.250,50\nu2;20.01.2026;89,90\n";
    let february = "user;day;amount\n;;EUR\nu1;03.02.2026;3.000\nu2;04.02.2026;1.200\n\
                    u3;05.02.2026;850\n";
    load(&server, "sales", january, &["--time", "day"])?;
    load(&server, "sales", february, &[])?;
    let sql = "SELECT CAST(sum(amount) AS BIGINT) AS total FROM sales WHERE month(day) = 2";
    assert_eq!(server.client().rows(sql)?, json!([{"total": 5050}]));

    // Like a table of an earlier version, which remembers nothing and has misread a file.
    let misread = "user;amount\nu1;3.000\nu2;850\n";
    let flags = ["--no-detect", "--type", "amount=decimal(18,2)"];
    load(&server, "earlier", misread, &flags)?;
    let again = load(&server, "earlier", misread, &[])?;
    assert_eq!(again["already_loaded"], true, "{again}");
    let next = "user;amount\nu1;4.000\n";
    let error = load(&server, "earlier", next, &[]).expect_err("ambiguous");
    assert!(format!("{error:#}").contains("is ambiguous"), "{error:#}");
    let text = "table: earlier\nkind: events\ndecimal_mark: comma\nidentifiers: {user: user}\n\
                columns: {amount: \"decimal(18,2)\"}\n";
    server.apply(text)?;
    load(&server, "earlier", next, &[])?;
    let sql = "SELECT CAST(sum(amount) AS BIGINT) AS total FROM earlier";
    assert_eq!(server.client().rows(sql)?, json!([{"total": 4853}]));
    Ok(())
}
