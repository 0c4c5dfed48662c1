//! Appended rows that correct rejected ones, in a till without a key.

use anyhow::Result;
use serde_json::json;
use tagma_tests::harness::{Server, has_crash_points};

use super::{
    check_later_purchase, import,
    layouts::{till, till_export, totals},
    rows,
};

#[test]
fn the_corrected_rows_of_a_till_complete_their_receipts() -> Result<()> {
    let server = Server::start()?;
    let good = till(1..21, "");
    let mut bad = good.clone();
    bad[1] = bad[1].replace("2.50", "two");
    bad[4] = bad[4].replace("2026-05-01", "");
    bad[7] = bad[7].replace("2.50", "");
    import(&server, &till_export(&server, "bad", "", &bad)?)?;
    let stored = || rows(&server, "SELECT count(*) AS n FROM sales");
    assert_eq!(stored()?, json!([{"n": 237}]));

    // Each of the three equals a stored line of its receipt.
    let fixed = [1, 4, 7].map(|line| good[line].clone());
    let fixed = till_export(&server, "fixed", "", &fixed)?;
    server
        .client()
        .ask(&["load", &fixed, "--table=sales", "--append"])?;
    assert_eq!(stored()?, json!([{"n": 240}]));
    let whole = import(&server, &till_export(&server, "whole", "", &good)?)?;
    assert_eq!(stored()?, json!([{"n": 240}]));
    check_later_purchase(&server, &whole, &totals(80, 3))
}

#[test]
fn later_corrections_are_added_unless_they_could_be_repeats() -> Result<()> {
    let server = Server::start()?;
    let good = till(1..21, "");
    let mut bad = good.clone();
    for line in [1, 4, 7] {
        bad[line] = bad[line].replace("2.50", "two");
    }
    import(&server, &till_export(&server, "bad", "", &bad)?)?;
    let append = |name: &str, lines: &[String]| -> Result<[String; 4]> {
        let files = till_export(&server, name, "", lines)?;
        Ok(["load", &files, "--table=sales", "--append"].map(str::to_owned))
    };
    let load = |name: &str, lines: &[String]| {
        let arguments = append(name, lines)?;
        server
            .client()
            .ask(&arguments.each_ref().map(String::as_str))?;
        rows(&server, "SELECT count(*) AS n FROM sales")
    };
    assert_eq!(load("first", &good[1..2])?, json!([{"n": 238}]));
    let dearer = [good[4].replace("2.50", "3.50")];
    assert_eq!(load("second", &dearer)?, json!([{"n": 239}]));
    let unclear = append("third", &[1, 7].map(|line| good[line].clone()))?;
    let refusal = server
        .client()
        .refused(&unclear.each_ref().map(String::as_str))?;
    assert!(refusal.message.contains("may repeat"), "{refusal:?}");
    // The whole receipt repeats the first correction.
    assert_eq!(load("receipt", &good[..4])?, json!([{"n": 239}]));

    // A later export has a rejected row too, and the correction is that line's whole receipt.
    let mut later = till(21..24, "");
    let receipt = later[..2].to_vec();
    later[1] = later[1].replace("2.50", "two");
    import(&server, &till_export(&server, "later", "", &later)?)?;
    let earlier = append("earlier", &good[7..8])?;
    let refusal = server
        .client()
        .refused(&earlier.each_ref().map(String::as_str))?;
    assert!(refusal.message.contains("may repeat"), "{refusal:?}");
    assert_eq!(load("both", &receipt)?, json!([{"n": 275}]));
    Ok(())
}

#[test]
fn a_correction_can_come_with_late_sales_and_a_raw_row_makes_it_unclear() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    let good = till(1..21, "");
    let mut bad = good.clone();
    bad[1] = bad[1].replace("2.50", "two");
    import(&server, &till_export(&server, "bad", "", &bad)?)?;
    let mixed = [&good[1..2], &till(21..22, "")[..]].concat();
    let mixed = till_export(&server, "mixed", "", &mixed)?;
    client.ask(&["load", &mixed, "--table=sales", "--append"])?;
    let stored = rows(&server, "SELECT count(*) AS n FROM sales")?;
    assert_eq!(stored, json!([{"n": 252}]));

    let mut later = till(22..25, "");
    let fixed = till_export(&server, "fixed", "", &later[4..5])?;
    later[4].push_str(",a field too many");
    import(&server, &till_export(&server, "later", "", &later)?)?;
    client.fails_with(&["load", &fixed, "--table=sales", "--append"], "may repeat")
}

#[test]
fn a_failed_correction_and_a_deletion_add_no_row() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    let mut bad = till(1..21, "");
    bad[1] = bad[1].replace("2.50", "two");
    import(&server, &till_export(&server, "bad", "", &bad)?)?;
    let again = till_export(&server, "again", "", &bad[..2])?;
    client.fails_with(&["load", &again, "--table=sales", "--append"], "may repeat")?;
    let deleted = till_export(&server, "deleted", ",_deleted", &[format!("{},1", bad[0])])?;
    client.ask(&["load", &deleted, "--table=sales", "--append"])?;
    let stored = || rows(&server, "SELECT count(*) AS n FROM sales");
    assert_eq!(stored()?, json!([{"n": 238}]));
    client.ask(&[
        "load",
        &again,
        "--table=sales",
        "--append",
        "--no-duplicate-check",
    ])?;
    assert_eq!(stored()?, json!([{"n": 239}]));
    Ok(())
}

#[test]
fn a_correction_is_found_at_the_end_of_a_long_file_also_after_a_kill() -> Result<()> {
    let mut server = Server::start()?;
    let good = till(1..21, "");
    let mut bad = good.clone();
    bad[1] = bad[1].replace("2.50", "two");
    import(&server, &till_export(&server, "bad", "", &bad)?)?;
    let renumbered = |copy: u32| good[0].replacen(',', &format!("{copy:05},"), 1);
    let mut late = Vec::from_iter((0..20_000).map(renumbered));
    late.push(good[1].clone());
    let late = till_export(&server, "late", "", &late)?;
    let load = ["load", &late, "--table=sales", "--append", "--yes"];
    if has_crash_points()? {
        server.crash_during("commit.after_propose", &load)?;
    }
    server.client().ask(&load)?;
    let stored = rows(&server, "SELECT count(*) AS n FROM sales")?;
    assert_eq!(stored, json!([{"n": 20_240}]));
    Ok(())
}
