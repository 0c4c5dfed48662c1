//! What two files held, how the second differs, and that no identifier is ever part of it.

use std::{fs, process::Command};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Server, binary, files_below};

const DOCUMENTS: &str = "identifier: phone
normalize: phone
region: CN
priority: 1
---
identifier: crm
normalize: trim
priority: 2
---
table: orders
kind: events
identifiers: {phone: mobile, crm: member}
columns: {city: text, amount: 'decimal(12,2)', day: date, channel: text}
";

/// What is flagged in the second file, in order.
const FLAGGED: [&str; 6] = [
    "rejected rows: 0.0% before, 2.4% now",
    "column `city`: nulls 0.0% before, 14.9% now",
    "column `amount`: value range 1.00 to 200.00 before, 5.00 to 20000.00 now",
    "column `channel` is new",
    "column `day` is missing",
    "identifier `phone`: coverage 100.0% before, 84.2% now",
];

/// Parts of identifiers of the files.
const SECRETS: [&str; 3] = ["1380000", "member-key", "x7y"];

#[test]
fn a_second_file_that_differs_is_flagged_and_no_identifier_is_kept() -> Result<()> {
    let mut server = Server::start()?;
    server.apply(DOCUMENTS)?;
    server.file("a.csv", &first())?;
    let (told, said) = load(&server, "a.csv")?;
    ensure!(
        told.get("drift").is_none() && !said.contains("differs"),
        "{told} {said}"
    );
    server.file("b.csv", &second())?;
    warned(&server)?;

    let shown = server.client().ask(&["table", "show", "orders"])?;
    loads(&shown)?;
    columns(&shown["loads"][0]);
    identifiers(&shown["loads"][0]);
    let listed = server.client().ask(&["table", "list"])?;
    assert_eq!(listed["tables"][0]["last_load"]["flagged"], 6, "{listed}");

    let text = text_of(&server, &["table", "show", "orders"])?;
    let flagged = FLAGGED.map(|line| format!("  {line}\n")).concat();
    let end = format!("load 2 differs from load 1 (a.csv):\n{flagged}");
    ensure!(text.ends_with(&end), "{text}");
    for answer in [shown.to_string(), listed.to_string(), text] {
        no_secrets(answer.as_bytes(), "an answer")?;
    }
    log_without_secrets(&server)?;

    // What is loaded again is no new load, and what is kept stays.
    let (again, _) = load(&server, "b.csv")?;
    assert_eq!(again["already_loaded"], true, "{again}");
    server.restart()?;
    assert_eq!(server.client().ask(&["table", "show", "orders"])?, shown);
    Ok(())
}

/// 200 rows without a fault.
fn first() -> String {
    let row = |row: usize| {
        let city = ["Wuhan", "Beijing", "Xian"][row % 3];
        let day = row % 28 + 1;
        format!("138{row:08},member-key-{row},{city},{row},2026-01-{day:02}\n")
    };
    let rows: String = (1..=200).map(row).collect();
    format!("mobile,member,city,amount,day\n{rows}")
}

/// 200 rows of which 30 have no city, 20 a masked phone, 10 none that can be one; 3 whose amount is
/// none; 2 of nobody.
fn second() -> String {
    let row = |row: usize| {
        let city = match row {
            1..=30 => "",
            row => ["Wuhan", "Beijing", "Xian"][row % 3],
        };
        let mobile = match row {
            31..=50 => "138****1234".to_owned(),
            51..=60 => "x7y".to_owned(),
            row => format!("138{row:08}"),
        };
        format!("{mobile},member-key-{row},{city},{},app\n", row * 100)
    };
    let rows: String = (1..=200).map(row).collect();
    let wrong = "13800000999,member-key-999,Wuhan,lots,app\n".repeat(3);
    let nobody = ",,Wuhan,5,app\n".repeat(2);
    format!("mobile,member,city,amount,channel\n{rows}{wrong}{nobody}")
}

/// The second load says what differs: on standard error shortly, in JSON all of it.
fn warned(server: &Server) -> Result<()> {
    let (told, said) = load(server, "b.csv")?;
    let drift = &told["drift"];
    assert_eq!(
        (&drift["since"], &drift["file"]),
        (&json!(1), &json!("a.csv"))
    );
    let flagged = drift["flagged"].as_array().context("nothing flagged")?;
    let lines: Vec<&str> = flagged
        .iter()
        .filter_map(|f| f["message"].as_str())
        .collect();
    assert_eq!(lines, FLAGGED);
    let first = json!({
        "rule": "rejected", "subject": null, "before": "0.0%", "now": "2.4%",
        "message": FLAGGED[0],
    });
    assert_eq!(flagged[0], first);
    let rules: Vec<&str> = flagged.iter().filter_map(|f| f["rule"].as_str()).collect();
    let expected = [
        "rejected", "nulls", "range", "appeared", "vanished", "coverage",
    ];
    assert_eq!(rules, expected);
    ensure!(said.is_empty(), "beside JSON nothing is said: {said}");
    Ok(())
}

fn loads(shown: &Value) -> Result<()> {
    let loads = shown["loads"].as_array().context("no loads")?;
    let figures = |load: &Value| {
        ["id", "file", "rows", "rejected", "profiled_rows", "refused"].map(|key| load[key].clone())
    };
    let figures: Vec<_> = loads.iter().map(figures).collect();
    let refused = json!([
        {"reason": "value", "rows": 3},
        {"reason": "no_identifier", "rows": 2},
    ]);
    let second = [
        json!(2),
        json!("b.csv"),
        json!(200),
        json!(5),
        json!(202),
        refused,
    ];
    let first = [
        json!(1),
        json!("a.csv"),
        json!(200),
        json!(0),
        json!(200),
        json!([]),
    ];
    assert_eq!(figures, [second, first]);
    assert_eq!(loads[1]["drift"], Value::Null);
    Ok(())
}

fn columns(load: &Value) {
    let column = |name: &str| {
        let columns = load["columns"].as_array().into_iter().flatten();
        let mut found = columns.filter(|column| column["name"] == name);
        found.next().cloned().unwrap_or_default()
    };
    let identifier = |name: &str, distinct: u64| {
        json!({
            "name": name, "type": "text", "is_identifier": true, "nulls": 2, "refused": 0,
            "distinct": distinct, "is_exact": true, "min": null, "max": null, "top": [],
        })
    };
    assert_eq!(column("mobile"), identifier("mobile", 172));
    assert_eq!(column("member"), identifier("member", 200));
    let city = json!({
        "name": "city", "type": "text", "is_identifier": false, "nulls": 30, "refused": 0,
        "distinct": 3, "is_exact": true, "min": "Beijing", "max": "Xian",
        "top": [
            {"value": "Wuhan", "rows": 58},
            {"value": "Beijing", "rows": 57},
            {"value": "Xian", "rows": 57},
        ],
    });
    assert_eq!(column("city"), city);
    let amount = json!({
        "name": "amount", "type": "decimal(12,2)", "is_identifier": false, "nulls": 0,
        "refused": 3, "distinct": 201, "is_exact": true, "min": "5.00", "max": "20000.00",
        "top": [{"value": "5.00", "rows": 2}],
    });
    assert_eq!(column("amount"), amount);
}

fn identifiers(load: &Value) {
    let expected = json!([
        {"type": "crm", "rows": 202, "usable": 200, "blocked": 0, "invalid": 0, "empty": 2},
        {"type": "phone", "rows": 202, "usable": 170, "blocked": 20, "invalid": 10, "empty": 2},
    ]);
    assert_eq!(load["identifiers"], expected);
}

/// The log of the catalog has the profiles in it, and nothing of an identifier.
fn log_without_secrets(server: &Server) -> Result<()> {
    let mut held = Vec::new();
    for path in files_below(&server.data())? {
        let is_log = path.components().any(|part| part.as_os_str() == "raft");
        if is_log {
            held.extend(fs::read(&path)?);
        }
    }
    ensure!(
        find(&held, b"Beijing"),
        "profiles are not where they are looked for"
    );
    no_secrets(&held, "the log")
}

fn no_secrets(bytes: &[u8], place: &str) -> Result<()> {
    for secret in SECRETS {
        ensure!(!find(bytes, secret.as_bytes()), "{place} holds {secret}");
    }
    Ok(())
}

fn find(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}

/// The answer about the one file, and what is said beside it.
fn load(server: &Server, file: &str) -> Result<(Value, String)> {
    let arguments = ["load", file, "--table", "orders", "--output", "json"];
    let (data, said) = run(server, &arguments)?;
    let answer: Value = serde_json::from_str(&data)?;
    Ok((answer["loads"][0].clone(), said))
}

pub(crate) fn text_of(server: &Server, arguments: &[&str]) -> Result<String> {
    Ok(run(server, arguments)?.0)
}

/// Runs a command in the test's folder, so that files have short names.
fn run(server: &Server, arguments: &[&str]) -> Result<(String, String)> {
    let output = Command::new(binary()?)
        .current_dir(server.folder())
        .args(arguments)
        .args(["--endpoint", server.client().endpoint()])
        .output()?;
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let (data, said) = (text(&output.stdout), text(&output.stderr));
    ensure!(output.status.success(), "{arguments:?}: {said}");
    Ok((data, said))
}
