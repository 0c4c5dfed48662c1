//! The built-in outcomes table: who can read it, and how its rows follow people.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_fake_channels::webhook::SECRET;
use tagma_tests::harness::{Client, Server, wait_until};

use super::shop::{Shop, items, people, phone, text};

const PEOPLE: usize = 40;

/// The segment is applied together with the channel that creates its table.
const FIRST_CHANNEL: &str = "
channel: box
kind: sandbox
---
segment: reached
expr: (SELECT last(outcome) FROM delivery_outcomes) = 'delivered'
---
tag: messages
kind: int
sql: SELECT oneid, count(*) AS value FROM delivery_outcomes GROUP BY oneid
";

/// `mail` is an identifier that the table does not store.
const VISITS: &str = "
identifier: mail
normalize: lower
priority: 2
---
table: visits
kind: events
identifiers: {member_no: member_no, mail: mail}
columns: {page: text}
";

const HEADER: &str = "member_no,mail,page\n";

#[test]
fn outcome_rows_follow_people_and_never_change_them() -> Result<()> {
    let (mut server, shop) = Shop::on_server(PEOPLE)?;
    let outcome = (|| {
        the_first_channel_creates_the_table(&shop)?;
        merge_and_unmerge(&shop)?;
        undo(&shop)?;
        re_resolution_and_table_deletion(&shop)?;
        let before = rows(&shop.client)?;
        server.restart()?;
        deliver(&shop, "n = 0", 1)?;
        assert_eq!(rows(&shop.client)?, before + 1, "no row is repeated");
        backup_and_restore(&server, &shop)
    })();
    outcome.map_err(|error| server.process().failure(&format!("{error:#}")))
}

fn sql(client: &Client, query: &str) -> Result<Value> {
    Ok(client.until_done(&["sql", query, "--linearizable"])?["rows"].take())
}

fn rows(client: &Client) -> Result<u64> {
    let counted = sql(client, "SELECT count(*) AS n FROM delivery_outcomes")?;
    counted[0]["n"].as_u64().context("no count")
}

fn count(shop: &Shop, expr: &str) -> Result<Value> {
    Ok(shop.run("count --linearizable", &[expr])?["count"].take())
}

/// The number of outcome rows of one person.
fn rows_of(shop: &Shop, person: &str) -> Result<Value> {
    let oneid = shop.run("identity resolve", &[person])?["oneid"].take();
    let query = format!("SELECT count(*) AS n FROM delivery_outcomes WHERE oneid = {oneid}");
    Ok(sql(&shop.client, &query)?[0]["n"].take())
}

/// Sends to the sandbox, and waits for the rows of the expected audience.
fn deliver(shop: &Shop, audience: &str, expected: u64) -> Result<()> {
    let before = rows(&shop.client)?;
    let command = "deliver --wait --channel box --content text=Hi";
    let delivery = shop.run(command, &[audience])?;
    ensure!(delivery["audience"] == expected, "{delivery}");
    wait_for_rows(&shop.client, before + expected)
}

fn wait_for_rows(client: &Client, expected: u64) -> Result<()> {
    wait_until("the outcome rows are written", || {
        let found = rows(client)?;
        ensure!(found <= expected, "{found} rows instead of {expected}");
        Ok((found == expected).then_some(()).ok_or(found.to_string()))
    })
}

fn visited(page: &str) -> String {
    format!("EXISTS (SELECT 1 FROM visits WHERE page = '{page}')")
}

fn the_first_channel_creates_the_table(shop: &Shop) -> Result<()> {
    assert!(!shop.run("table list", &[])?.to_string().contains("outcome"));
    shop.apply(FIRST_CHANNEL)?;
    deliver(shop, "tier = 'gold'", 20)?;
    let columns = "SELECT DISTINCT outcome, channel, simulated FROM delivery_outcomes";
    let expected = json!([{"outcome": "delivered", "channel": "box", "simulated": true}]);
    assert_eq!(sql(&shop.client, columns)?, expected);
    shop.run("tag run", &[])?;
    shop.order(&[0, 1], 5)?;
    for (expr, expected) in [
        ("segment('reached') AND tier = 'gold'", 20),
        ("messages = 1", 20),
        (
            "segment('reached') AND NOT EXISTS (SELECT 1 FROM orders)",
            19,
        ),
        (
            "funnel_step(60, delivery_outcomes, event = 'delivered') = 1",
            20,
        ),
        ("TRUE", PEOPLE),
    ] {
        assert_eq!(count(shop, expr)?, expected, "{expr}");
    }
    let profile = shop.run("profile member_no:M0", &[])?.to_string();
    assert!(profile.contains("delivery_outcomes"), "{profile}");

    let forged = shop.file("forged.csv", "ts,event\n2026-01-01,delivered\n")?;
    let own = "table: delivery_outcomes\nkind: events\nidentifiers: {member_no: member_no}";
    let own = shop.file("own.yaml", own)?;
    shop.fails("load --table delivery_outcomes", &[&forged], "read-only")?;
    shop.fails("apply -f", &[&own], "read-only")?;
    shop.fails("table delete delivery_outcomes", &[], "read-only")
}

fn merge_and_unmerge(shop: &Shop) -> Result<()> {
    let pair = ["member_no:M0", "member_no:M2"];
    shop.run("identity merge", &pair)?;
    assert_eq!(rows_of(shop, pair[1])?, 2);
    deliver(shop, "EXISTS (SELECT 1 FROM orders) AND tier = 'gold'", 1)?;
    shop.run("identity unmerge", &pair[1..])?;
    assert_eq!(rows_of(shop, pair[0])?, 2, "sent after the merge");
    assert_eq!(rows_of(shop, pair[1])?, 1);
    assert_eq!(count(shop, "TRUE")?, PEOPLE);
    Ok(())
}

/// The wrong load creates one person, and links two customers through a mail address.
fn undo(shop: &Shop) -> Result<()> {
    shop.apply(VISITS)?;
    let before = rows(&shop.client)?;
    let wrong = format!("{HEADER}M4,a@x,wrong\nM6,a@x,wrong\n,new@x,wrong\n");
    shop.load("visits", &wrong)?;
    let load = shop.run("load list", &[])?["loads"][0]["id"].to_string();
    assert_eq!(rows_of(shop, "member_no:M6")?, 2);
    deliver(shop, &visited("wrong"), 2)?;

    shop.run("load undo", &[&load])?;
    assert_eq!(count(shop, "TRUE")?, PEOPLE, "no row keeps a person alive");
    assert_eq!(rows_of(shop, "member_no:M4")?, 2);
    assert_eq!(rows_of(shop, "member_no:M6")?, 1);
    assert_eq!(rows(&shop.client)?, before + 1);
    Ok(())
}

fn re_resolution_and_table_deletion(shop: &Shop) -> Result<()> {
    let shared = format!("{HEADER}M8,b@x,shared\nM10,b@x,shared\n,only@x,shared\n");
    shop.load("visits", &shared)?;
    deliver(shop, &visited("shared"), 2)?;
    let before = rows(&shop.client)?;
    shop.apply("identifier: member_no\nnormalize: none\npriority: 1\nunique: true")?;
    let done = shop.run("identity re-resolve", &[])?;
    assert_eq!(done["people_split"], 1, "{done}");
    assert_eq!(count(shop, "TRUE")?, PEOPLE + 1);
    assert_eq!(rows_of(shop, "member_no:M8")?, 2);
    assert_eq!(rows_of(shop, "member_no:M10")?, 1);
    assert_eq!(rows(&shop.client)?, before);

    shop.run("table delete visits --purge", &[])?;
    assert_eq!(count(shop, "TRUE")?, PEOPLE);
    assert_eq!(rows_of(shop, "member_no:M8")?, 2);
    assert_eq!(rows(&shop.client)?, before - 1);
    Ok(())
}

fn backup_and_restore(server: &Server, shop: &Shop) -> Result<()> {
    let backups = server.folder().join("backups").display().to_string();
    let key = server.data().join("identity.key").display().to_string();
    shop.run("backup create", &[&backups])?;
    let restored = Server::start_on(|data| {
        let data = data.display().to_string();
        let target = [backups.as_str(), "--data", &data, "--key", &key];
        shop.run("backup restore", &target).map(drop)
    })?;
    let (client, before) = (restored.client(), rows(&shop.client)?);
    let all = "SELECT oneid, delivery, ts FROM delivery_outcomes ORDER BY 1, 2";
    assert_eq!(sql(client, all)?, sql(&shop.client, all)?);
    client.ask(&["backup", "accept-risk"])?;
    let command = "deliver n=1 --wait --channel box --content text=Hi";
    client.until_done(&Vec::from_iter(command.split(' ')))?;
    wait_for_rows(client, before + 1)
}

#[test]
fn neither_a_merge_nor_a_new_definition_counts_as_entering() -> Result<()> {
    let (_server, shop) = Shop::on_server(10)?;
    let segment = |amount: u32| {
        format!(
            "segment: big\nstanding: true\n\
             expr: EXISTS (SELECT 1 FROM orders WHERE amount >= {amount})\n"
        )
    };
    shop.order(&[7], 900)?;
    shop.order(&[2, 3], 100)?;
    shop.channel("hook", "webhook", "")?;
    shop.apply(&format!(
        "{}---\ncampaign: thanks\nstart: {{enters: big}}\n\
         steps: [{{send: {{channel: hook, content: {{text: Hi}}}}}}]",
        segment(500)
    ))?;
    shop.run("campaign start thanks", &[])?;
    shop.run("identity merge member_no:M0 member_no:M7", &[])?;
    shop.order(&[4], 900)?;
    shop.wait_for_messages(1)?;
    shop.apply(&segment(50))?;
    shop.order(&[5], 900)?;
    shop.wait_for_messages(2)?;
    assert_eq!(shop.take_addresses(), [phone(4), phone(5)]);
    Ok(())
}

#[test]
fn addresses_come_from_columns_and_identifiers() -> Result<()> {
    let (_server, shop) = Shop::on_server(4)?;
    let taken = "table: delivery_outcomes\nkind: events\nidentifiers: {member_no: member_no}";
    shop.apply(&format!("{VISITS}---\n{taken}"))?;
    shop.load("visits", &format!("{HEADER}M0,Old@x,a\nM1,one@x,a\n"))?;
    shop.load("visits", &format!("{HEADER}M0,New@x,b\n"))?;
    shop.channel("hook", "webhook", "")?;
    let send = |channel: &str| {
        let command = "deliver TRUE --wait --content text=Hi --channel";
        anyhow::Ok(shop.run(command, &[channel])?["outcomes"].take())
    };

    // A replaced number is no address any more, but its opt-out still counts.
    shop.load(
        "customers",
        "member_no,phone\nM0,13900000000\nM1,13900000001\n",
    )?;
    shop.run("consent set hook opted_out", &[&phone(1)])?;
    let outcomes = send("hook")?;
    assert_eq!(people(&outcomes, "opted_out"), 1, "{outcomes}");
    let expected = [phone(2), phone(3), "13900000000".to_owned()];
    assert_eq!(shop.take_addresses(), expected);
    // A user's table had the preferred name first.
    for number in items(&outcomes) {
        assert!(text(&number["expr"])?.contains("delivery_outcomes_2"));
        shop.open(number)?;
    }

    let (url, secret) = (shop.hook.url(), shop.file("secret", SECRET)?);
    for (address, expected) in [
        ("visits.mail", ["new@x", "one@x"]),
        ("visits.page", ["a", "b"]),
    ] {
        shop.apply(&format!(
            "channel: other\nkind: webhook\naddress: {address}\n\
             settings: {{url: '{url}', secret: 'file:{secret}'}}"
        ))?;
        assert_eq!(people(&send("other")?, "no_address"), 2);
        assert_eq!(shop.take_addresses(), expected);
    }
    Ok(())
}
