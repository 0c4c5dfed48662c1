//! Erased and expired values in earlier versions and statistics, and unusual lists of people.

use std::{collections::BTreeSet, fmt::Write};

use anyhow::{Context, Result, ensure};
use chrono::{Duration, Utc};
use serde_json::{Value, json};
use tagma_tests::harness::wait_for_value;

use super::{
    decode::{find_markers, marker},
    max_age::{VISITS, load, start, start_with_grace, visit, wait_for_removal},
};

#[test]
fn a_purge_leaves_nothing_in_kept_values_and_earlier_definitions() -> Result<()> {
    let server = start()?;
    let (client, gone) = (server.client(), marker("member"));
    let rows = [
        "stays,,2024-01-01T00:00:00Z,buy,1,".to_owned(),
        format!("{gone},,2024-01-02T00:00:00Z,buy,2,{}", marker("note")),
        "other,,2024-01-03T00:00:00Z,buy,4,fine".to_owned(),
    ];
    load(&server, "visits", VISITS, &rows)?;
    let segment = |name: &str, text: &str| {
        let expr = format!("EXISTS (SELECT 1 FROM visits WHERE note = '{text}' OR amount = 4)");
        format!("---\nsegment: {name}\nexpr: {expr}\n")
    };
    let tag = "tag: last_note\nkind: text\nrefresh: manual\non_missing: keep_last\n\
               sql: SELECT oneid, max(note) AS value FROM visits GROUP BY oneid\n";
    let quoting = ["edited", "deleted", "current"].map(|name| segment(name, &gone));
    server.apply(&format!("{tag}{}", quoting.concat()))?;
    server.apply(&segment("edited", "x"))?;
    client.run("delete segment deleted")?;
    client.run(&format!("identity merge member:stays member:{gone}"))?;
    client.run("tag run last_note")?;
    client.run(&format!("identity unmerge member:{gone}"))?;
    client.run("tag run last_note")?;
    let has_note = format!("last_note = '{}'", marker("note"));
    assert_eq!(client.count(&has_note)?, 2, "the survivor has kept it");

    let erased = client.run(&format!("privacy erase member:{gone} --yes"))?;
    let copies = erased["erasure"]["copies"].as_array().context("copies")?;
    let listed = copies.iter().filter(|copy| copy["kind"] == "definition");
    let listed = Value::from_iter(listed.map(|copy| copy["name"].clone()));
    assert_eq!(listed, json!(["segment current"]));
    // This run must not copy the value again.
    client.run("tag run last_note")?;
    assert_eq!(client.count(&has_note)?, 0);
    client.wait_for_count("previous(last_note) IS NOT NULL", 1)?;

    // The user follows the receipt, and the next purge removes that version too.
    server.apply(&segment("current", "x"))?;
    client.run("privacy erase member:nobody --block-unknown --yes --purge")?;
    assert_eq!(find_markers(&server.data())?, Default::default());
    assert_eq!(client.count("segment('edited') AND last_note = 'fine'")?, 1);
    Ok(())
}

#[test]
fn expired_values_leave_load_statistics_and_earlier_tag_versions() -> Result<()> {
    let server = start()?;
    let client = server.client();
    let tags = "{tag: card, refresh: manual, kind: text, source: cards.note}\n---\n\
                {tag: pinned, refresh: manual, kind: bool, \
                sql: 'SELECT oneid, true AS value FROM cards'}";
    server.apply(tags)?;
    let describes = |table: &str, label: &str| {
        let shown = client.run(&format!("table show {table}"))?.to_string();
        anyhow::Ok(shown.contains(&marker(label)))
    };
    load(&server, "visits", VISITS, &[visit("m", "d", 400, 1)])?;
    assert!(describes("visits", "old")?);
    client.run("max-age table visits 90d --yes")?;
    assert!(!describes("visits", "old")?);
    load(&server, "visits", VISITS, &[visit("m", "d", 300, 2)])?;
    assert!(
        !describes("visits", "old")?,
        "it had expired when it arrived"
    );
    load(&server, "visits", VISITS, &[visit("m", "d", 3, 4)])?;
    assert!(describes("visits", "new")?);

    load(
        &server,
        "cards",
        "device,note",
        &[format!("d,{}", marker("card"))],
    )?;
    client.run("tag run")?;
    server.apply("{segment: earlier, expr: 'at_version(pinned, 1)'}")?;
    assert!(describes("cards", "card")?);
    client.run("max-age table cards 1s --yes")?;
    client.wait_for_count("EXISTS (SELECT 1 FROM cards)", 0)?;
    assert!(!describes("cards", "card")?);
    client.run("tag run")?;
    // A purge moves the floor past both runs, which otherwise takes `--keep-history`.
    client.run("privacy erase member:nobody --block-unknown --yes --purge")?;
    let versions = |tag: &str| {
        let history = client.run(&format!("tag history {tag}"))?;
        let versions = history["versions"].as_array().context("no versions")?;
        anyhow::Ok(versions.len())
    };
    wait_for_value("the first version is dropped", 1, || versions("card"))?;
    wait_for_removal(&server, "card", "new")?;
    assert_eq!((versions("pinned")?, versions("spent")?), (2, 2));
    assert_eq!(
        client.count("segment('earlier') AND previous(spent) = 4")?,
        1
    );
    Ok(())
}

#[test]
fn an_empty_or_overlong_list_erases_nobody() -> Result<()> {
    let server = start()?;
    let client = server.client();
    let rows = [visit("m0", "", 1, 1), visit("m100000", "", 1, 1)];
    load(&server, "visits", VISITS, &rows)?;
    let mut long = "member\n".to_owned();
    (0..=100_000).try_for_each(|number| writeln!(long, "m{number}"))?;
    let erase = |text: &str| {
        let path = server.file("people.csv", text)?;
        client.attempt(&[
            "privacy", "erase", "--yes", "--id", "member", "--file", &path,
        ])
    };
    for (text, problem) in [
        ("", "empty"),
        ("member\n", "no data rows"),
        ("member,note\n,a\n", "has no identifiers"),
        (&long, "at most 100000 entries"),
    ] {
        let refused = erase(text)?.err().context(problem)?;
        let is_clear = refused.kind == "invalid" && refused.message.contains(problem);
        ensure!(is_clear, "{problem}: {refused:?}");
    }
    assert_eq!(client.count("TRUE")?, 2);
    assert_eq!(client.run("privacy list")?["erasures"], json!([]));
    let erased = erase(long.trim_end_matches("m100000\n"))?;
    let erased = erased.map_err(|refused| anyhow::anyhow!("{refused:?}"))?;
    assert_eq!(erased["entries"].as_array().map(Vec::len), Some(100_000));
    assert_eq!(
        (&erased["erasure"]["people"], client.count("TRUE")?),
        (&json!(1), 1)
    );
    Ok(())
}

#[test]
fn a_receipt_lists_saved_queries_and_mentions_in_other_rows() -> Result<()> {
    let server = start()?;
    let documents = "{table: staff, kind: reference, key: [id], columns: {id: int, note: text}}
---
view: complaint
sql: SELECT count(*) FROM visits WHERE note LIKE '%AB-12345%'
";
    server.apply(documents)?;
    let visits = [
        "AB-12345,,2024-01-01T00:00:00Z,buy,1,own row of AB-12345".to_owned(),
        "other,,2024-01-01T00:00:00Z,buy,1,knows AB-123456".to_owned(),
    ];
    load(&server, "visits", VISITS, &visits)?;
    load(
        &server,
        "cards",
        "device,note",
        &["d1,推荐人ab-12345。".to_owned()],
    )?;
    load(&server, "staff", "id,note", &["1,AB-12345".to_owned()])?;
    let erased = server.client().run("privacy erase member:AB-12345 --yes")?;
    let copies = erased["erasure"]["copies"].as_array().context("copies")?;
    let names = |kind: &str| {
        let listed = copies.iter().filter(|copy| copy["kind"] == kind);
        Value::from_iter(listed.map(|copy| copy["name"].clone()))
    };
    assert_eq!(names("mention"), json!(["cards", "staff"]), "{erased}");
    assert_eq!(names("unsearched_table"), json!([]));
    assert_eq!(names("names"), json!([null]));
    assert_eq!(names("definition"), json!(["view complaint"]));
    Ok(())
}

#[test]
fn the_ranges_of_a_load_and_of_its_child_expire_with_their_rows() -> Result<()> {
    let server = start()?;
    let client = server.client();
    let tables = "{table: orders, kind: keyed, identifiers: {member: member}, key: [id], \
                  key_scope: table, time: day, columns: {id: int, day: date, paid: int}}\n---\n\
                  {table: items, key: [id], parent: {table: orders, on: {order_id: id}}, \
                  columns: {id: int, order_id: int, price: int}}";
    server.apply(tables)?;
    let order = ["m,1,2020-02-03,987654".to_owned()];
    load(&server, "orders", "member,id,day,paid", &order)?;
    load(
        &server,
        "items",
        "id,order_id,price",
        &["1,1,876543".into()],
    )?;
    let shown_values = || {
        let orders = client.run("table show orders")?;
        let shown = format!("{orders}{}", client.run("table show items")?);
        anyhow::Ok(["2020-02-03", "987654", "876543"].map(|value| shown.contains(value)))
    };
    assert_eq!(shown_values()?, [true; 3]);
    client.run("max-age table orders 90d --yes")?;
    assert_eq!(shown_values()?, [false; 3]);
    Ok(())
}

#[test]
fn an_erasure_of_many_people_searches_every_table_and_the_trash() -> Result<()> {
    let server = start_with_grace()?;
    let client = server.client();
    let till = "{table: till, kind: keyed, identifiers: {member: member}, key: [id], \
                key_scope: table, guests: {by: id}, columns: {id: int, note: text}}";
    server.apply(till)?;
    let member = |number: u32| format!("{:08x}@example.com", number.wrapping_mul(0x9e37_79b9));
    let row = |number| {
        let note = member(number + 1_000_000);
        format!(
            "{},,2024-01-01T00:00:00Z,buy,1,sent to {note}",
            member(number)
        )
    };
    load(
        &server,
        "visits",
        VISITS,
        &Vec::from_iter((0..20_000).map(row)),
    )?;
    load(
        &server,
        "till",
        "member,id,note",
        &[format!(",1,for {}", member(7))],
    )?;
    load(
        &server,
        "cards",
        "device,note",
        &[format!("d,{}", member(199))],
    )?;
    let deleted = client.run("table delete cards")?;
    let people = Vec::from_iter((0..200).map(|number| format!("member:{}", member(number))));
    let erased = client.run(&format!("privacy erase --yes {}", people.join(" ")))?;
    let copies = erased["erasure"]["copies"].as_array().context("copies")?;
    let names = |kind: &str| {
        let listed = copies.iter().filter(|copy| copy["kind"] == kind);
        BTreeSet::from_iter(listed.filter_map(|copy| copy["name"].as_str()))
    };
    assert_eq!(names("unsearched_table"), BTreeSet::new());
    let cards = format!("cards_deleted_at_{}", deleted["index"]);
    assert_eq!(names("mention"), BTreeSet::from([cards.as_str(), "till"]));
    Ok(())
}

#[test]
fn the_latest_date_of_a_load_holds_an_older_list_until_it_expires() -> Result<()> {
    let server = start()?;
    let client = server.client();
    let table = "{table: members, kind: attributes, identifiers: {member: member}, time: day, \
                 next_file: complete, max_age: 90d, columns: {day: date}}";
    server.apply(table)?;
    let day = |age: i64| (Utc::now() - Duration::days(age)).date_naive().to_string();
    let [expired, older, latest] = [400, 30, 10].map(day);
    let list = |last: &str| [format!("a,{expired}"), format!("b,{last}")];
    load(&server, "members", "member,day", &list(&latest))?;
    let shown_dates = || {
        let shown = client.run("table show members")?.to_string();
        anyhow::Ok([&expired, &latest].map(|date| shown.contains(date.as_str())))
    };
    assert_eq!(shown_dates()?, [false, true]);
    let held = load(&server, "members", "member,day", &list(&older));
    let held = format!("{:#}", held.err().context("it is not held")?);
    assert!(held.contains("looks like an older export"), "{held}");
    client.run("max-age table members 5d --yes")?;
    assert_eq!(shown_dates()?, [false, false]);
    Ok(())
}
