//! A clinic's weekly exports: a complete list of members, and a till without line numbers.

use std::{fmt::Write, ops::RangeInclusive};

use anyhow::{Context, Result};
use serde_json::json;
use tagma_tests::harness::Server;

use super::{cents, export, import, rows, table, table_count};

/// The lines of each day, two of which are identical.
const LINES: [&str; 3] = ["面膜,100.00", "面膜,100.00", "清洁,50.00"];
const DAY_CENTS: u64 = 25_000;

/// An export of these days in March. Each member's balance is the number of the last day.
fn clinic(
    server: &Server,
    members: u64,
    days: RangeInclusive<u64>,
    lines: &[&str],
) -> Result<String> {
    let last = *days.end();
    let mut list = String::from("会员号,姓名,手机号,余额\n");
    for member in 0..members {
        writeln!(
            list,
            "M{member:03},顾客{member},199000000{member:02},{last}"
        )?;
    }
    let mut till = String::from("会员号,消费日期,项目,实收金额\n");
    for day in days {
        for line in lines {
            writeln!(till, "M{:03},2026-03-{day:02},{line}", day % 6)?;
        }
    }
    let list_name = format!("会员_202603{last:02}.csv");
    let till_name = format!("收银明细_202603{last:02}.csv");
    let files = [
        (list_name.as_str(), list.as_str()),
        (till_name.as_str(), till.as_str()),
    ];
    export(server, &format!("until-{last}"), &files)
}

#[test]
fn the_next_export_finds_its_tables_and_repeats_no_week() -> Result<()> {
    let server = Server::start()?;
    let first = import(&server, &clinic(&server, 6, 1..=14, &LINES)?)?;
    assert_eq!(table(&first, "会员")?["next_file"], "complete");
    assert_eq!(table(&first, "收银明细")?["next_file"], "range");
    assert_eq!(cents(&first["purchase"]["net_amount"])?, 14 * DAY_CENTS);

    assert_eq!(server.client().count("余额 = 14")?, 6);

    let next = clinic(&server, 7, 8..=21, &LINES)?;
    let estimate = server.client().ask(&["import", &next, "--dry-run"])?;
    assert_eq!(server.client().count("TRUE")?, 6);
    let second = import(&server, &next)?;
    assert_eq!(table_count(&server)?, 2);
    assert_eq!(second["people"], 7);
    let current = rows(&server, "SELECT count(*) AS n FROM 会员 WHERE 余额 = 21")?;
    assert_eq!(current, json!([{"n": 7}]));
    assert_eq!(first["concepts"][0]["concept"], "balance");
    assert_eq!(second["concepts"], json!([]));
    assert_eq!(second["purchase"], json!(null));
    let shown = server.client().ask(&["event", "show", "purchase"])?;
    assert_eq!(cents(&shown["net_amount"])?, 21 * DAY_CENTS);
    for report in [&estimate, &second] {
        let effect = &table(report, "收银明细")?["effect"];
        let mut figures = effect.as_array().into_iter().flatten();
        let sales = figures.find(|one| one["name"] == "sales");
        let sales = sales.context("no effect on sales")?;
        assert_eq!(cents(&sales["before"])?, 14 * DAY_CENTS);
        assert_eq!(cents(&sales["after"])?, 21 * DAY_CENTS);
    }
    Ok(())
}

#[test]
fn an_import_into_a_server_that_is_still_starting_knows_its_next_file() -> Result<()> {
    let server = Server::launch(None)?;
    let files = clinic(&server, 6, 1..=14, &LINES)?;
    let first = server.client().until_done(&["import", &files, "--yes"])?;
    assert_eq!(table(&first, "收银明细")?["next_file"], "range");
    Ok(())
}

#[test]
fn a_product_that_an_order_repeats_after_the_sampled_rows_holds_its_file() -> Result<()> {
    let server = Server::start()?;
    let sales = |name: &str, orders: RangeInclusive<u64>, last_line: &str| {
        let mut text = String::from("order_id,member_id,product,amount,status,ordered_at\n");
        for order in orders {
            for product in ["tea", "cup"] {
                let (member, day) = (order % 7, order % 28 + 1);
                let time = format!("2026-03-{day:02} 10:00:00");
                writeln!(text, "A{order},M{member},{product},5.00,paid,{time}")?;
            }
        }
        export(&server, name, &[("sales.csv", &(text + last_line))])
    };
    let client = server.client();
    import(&server, &sales("first", 1..=100, "")?)?;

    let reason = "at least 1 of its rows would replace a different row of the same file";
    let line = "A3100,M6,tea,7.00,paid,2026-03-21 10:00:00\n";
    let second = client.refused(&["import", &sales("second", 101..=3100, line)?, "--yes"])?;
    assert!(second.message.contains(reason), "{}", second.message);

    let equal = line.replace("7.00", "5.00");
    let file = format!("{}/sales.csv", sales("third", 3100..=3100, &equal)?);
    let third = client.refused(&["load", &file, "--table", "sales"])?;
    assert!(third.message.contains(reason), "{}", third.message);

    let changes = "order_id,member_id,product,amount,status,ordered_at,_deleted\n\
                   A1,M1,tea,5.00,paid,2026-03-02 10:00:00,true\n\
                   A1,M1,tea,6.00,paid,2026-03-02 10:00:00,false\n";
    let file = export(&server, "fourth", &[("sales.csv", changes)])? + "/sales.csv";
    client.ask(&["load", &file, "--table", "sales"])?;
    let total = rows(&server, "SELECT count(*) AS n FROM sales")?;
    assert_eq!(total, json!([{"n": 200}]));
    Ok(())
}

#[test]
fn a_chosen_key_with_a_product_or_a_store_holds_a_file_that_repeats_it() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    for (table, key) in [
        ("lines", ["order_id", "sku"]),
        ("bills", ["store", "receipt"]),
    ] {
        let text = format!("member,{},amount\nM1,A1,B1,5\nM1,A1,B1,7\n", key.join(","));
        let file = export(&server, table, &[("sales.csv", &*text)])? + "/sales.csv";
        let load = ["load", &file, "--table", table];
        let create = ["--create", "--id", "member", "--kind", "keyed"];
        let key = ["--key", key[0], "--key", key[1]];
        let held = client.refused(&[&load[..], &create[..], &key[..]].concat())?;
        let reason = "1 of its rows would replace a different row of the same file";
        assert!(held.message.contains(reason), "{}", held.message);

        let loaded = client.ask(&[&load[..], &["--append"]].concat())?;
        let warning = "repeats a key in at least 1 of its rows";
        assert!(loaded.to_string().contains(warning), "{loaded}");
    }
    Ok(())
}

#[test]
fn a_line_number_and_a_complete_export_restore_a_repeated_product() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    let document = |more_columns: &str| {
        format!(
            "identifier: member\n---\n\
             {{table: sales, kind: keyed, key: [order_id, product], key_scope: table, \
             identifiers: {{member: member_id}}, \
             columns: {{order_id: text, product: text, amount: int{more_columns}}}}}"
        )
    };
    let files = [
        ("table.yaml", &*document("")),
        ("numbered.yaml", &*document(", line_no: int")),
        (
            "sales.csv",
            "member_id,order_id,product,amount\nM1,A1,tea,5\nM1,A1,tea,7\n",
        ),
        (
            "numbered.csv",
            "member_id,order_id,line_no,product,amount\nM1,A1,1,tea,5\nM1,A1,2,tea,7\n",
        ),
    ];
    let directory = export(&server, "files", &files)?;
    let [table, numbered_table, sales, numbered] =
        files.map(|(name, _)| format!("{directory}/{name}"));
    client.ask(&["apply", "-f", &table])?;
    client.ask(&["load", &sales, "--table", "sales", "--append"])?;

    client.ask(&["apply", "-f", &numbered_table])?;
    let convert = "table convert sales --key order_id --key line_no";
    let converted = client.ask(&Vec::from_iter(convert.split(' ')))?;
    let warnings = converted["warnings"].to_string();
    assert!(warnings.contains("counts twice"), "{warnings}");

    let replace = ["--table", "sales", "--replace", "--allow-deletions"];
    client.ask(&[&["load", numbered.as_str()], &replace[..]].concat())?;
    let total = client.ask(&["sql", "SELECT sum(amount) AS total FROM sales"])?;
    assert_eq!(total["rows"], json!([{"total": 12}]));
    Ok(())
}

#[test]
fn an_older_export_is_held_and_its_members_are_rolled_back() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    import(&server, &clinic(&server, 6, 1..=21, &LINES)?)?;
    let older = clinic(&server, 7, 1..=14, &LINES[1..])?;
    let expected = client.refused_after_output(&["import", &older, "--dry-run"])?;
    assert!(expected.message.contains("would be held"), "{expected:?}");
    let held = client.refused(&["import", &older, "--yes"])?;
    assert!(held.message.contains("会员_20260321.csv"), "{held:?}");
    // Without a date in its name, the list is loaded before the till is held.
    let list = format!("{older}/会员_20260314.csv");
    std::fs::rename(list, format!("{older}/会员.csv"))?;
    let held = client.refused(&["import", &older, "--yes"])?;
    for part in [
        "收银明细_20260314.csv",
        "--allow-deletions",
        "nothing was imported",
    ] {
        assert!(held.message.contains(part), "{held:?}");
    }
    assert_eq!(client.count("TRUE")?, 6);
    let current = rows(&server, "SELECT count(*) AS n FROM 会员 WHERE 余额 = 21")?;
    assert_eq!(current, json!([{"n": 6}]));
    let shown = client.ask(&["event", "show", "purchase"])?;
    assert_eq!(cents(&shown["net_amount"])?, 21 * DAY_CENTS);
    Ok(())
}
