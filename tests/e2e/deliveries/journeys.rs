//! One journey on a server, from its rejected drafts and its test to its edits and its counts.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use reqwest::{header::LOCATION, redirect::Policy};
use serde_json::{Value, json};
use tagma_core::time::print_timestamp;
use tagma_tests::harness::{wait_for_value, wait_until};

use super::shop::{Shop, items, phone, text};

const TABLES: &str = "
table: bookings
kind: events
time: at
identifiers: {member_no: member_no}
columns: {id: int, at: timestamp, store: text}
---
table: visits
kind: events
time: at
identifiers: {member_no: member_no}
columns: {id: int, at: timestamp}
";

const JOURNEY: &str = r#"
campaign: no_show
start: {event: {table: bookings, key: id}}
steps:
  - id: came
    wait_for: {table: visits, key: id, timeout: 1s, then: end}
  - id: offer
    send:
      channel: sms
      content:
        text: "Missed {{ event.store }} {{ coupon('spring') }} {{ link('https://shop.example/b') }}"
  - id: clicked
    wait_for: {click: offer, timeout: 2d, then: end}
  - id: tier
    branch: [{name: gold, if: "tier = 'gold'", then: call}]
    next: end
  - id: call
    task: {assignee: tier, reason: "Booking {{ event.id }}"}
"#;

#[test]
fn a_journey_is_tested_started_edited_and_counted() -> Result<()> {
    let (mut server, shop) = Shop::on_server(10)?;
    shop.channel("sms", "webhook", "")?;
    shop.apply(TABLES)?;
    shop.run("coupon create spring", &[])?;
    let parts = [
        wrong_journeys_are_rejected_by_step,
        a_draft_is_tested_with_a_customer,
        an_empty_pool_holds_the_offer_until_codes_are_added,
        people_finish_the_version_that_they_entered,
    ];
    let outcome = parts.iter().try_for_each(|part| part(&shop));
    outcome.map_err(|error| server.process().failure(&format!("{error:#}")))
}

fn wrong_journeys_are_rejected_by_step(shop: &Shop) -> Result<()> {
    for (right, wrong, step, problem) in [
        ("2d, then: end", "2d, then: came", "clicked", "cycle"),
        ("then: call}", "then: end}", "call", "unreachable"),
        ("next: end", "next: bye", "tier", "bye"),
        ("channel: sms", "channel: fax", "offer", "fax"),
        ("coupon('spring')", "coupon('fall')", "offer", "fall"),
        ("table: visits", "table: trips", "came", "trips"),
    ] {
        let file = shop.file("wrong.yaml", &JOURNEY.replace(right, wrong))?;
        for command in [["apply", "-f"].as_slice(), &["campaign", "test", "-f"]] {
            let refused = shop.client.refused(&[command, &[&file]].concat())?;
            let names_step = refused.message.contains(&format!("step {step}: "));
            ensure!(
                names_step && refused.message.contains(problem),
                "{refused:?}"
            );
        }
    }
    assert_eq!(shop.run("campaign list", &[])?["campaigns"], json!([]));
    Ok(())
}

/// Loads rows of `(customer, booking)`.
fn load(shop: &Shop, table: &str, rows: &[(usize, u32)]) -> Result<()> {
    let now = i64::try_from(std::time::UNIX_EPOCH.elapsed()?.as_micros())?;
    // A visit is timed after its booking, also if it is loaded first.
    let (time, header, store) = match table {
        "visits" => (now + 3_600_000_000, "", ""),
        _ => (now, ",store", ",north"),
    };
    let at = print_timestamp(time);
    let rows = rows
        .iter()
        .map(|(n, id)| format!("M{n},{id},{at}{store}\n"));
    let csv = format!("member_no,id,at{header}\n{}", String::from_iter(rows));
    shop.load(table, &csv).map(drop)
}

/// `STEP EDGE CAUSE` for each step of a tested path.
fn path(tested: &Value) -> Vec<String> {
    let describe = |step: &Value| {
        let words = ["id", "edge", "cause"].map(|key| step[key].as_str().unwrap_or_default());
        words.join(" ")
    };
    items(&tested["steps"]).iter().map(describe).collect()
}

fn a_draft_is_tested_with_a_customer(shop: &Shop) -> Result<()> {
    load(shop, "bookings", &[(8, 80)])?;
    let file = shop.file("draft.yaml", JOURNEY)?;
    let tested = shop.run("campaign test -f", &[&file])?;
    let expected = [
        "came next assumed",
        "offer next done",
        "clicked next assumed",
        "tier gold matched",
        "call next done",
    ];
    assert_eq!(path(&tested), expected);
    assert_eq!(tested["entry_problem"], Value::Null);
    assert_eq!(tested["event"], json!({"id": "80", "store": "north"}));
    let message = text(&tested["steps"][1]["messages"][0]["content"]["text"])?;
    ensure!(message.starts_with("Missed north "), "{message}");
    let task = &tested["steps"][4]["task"];
    assert_eq!([&task["assignee"], &task["reason"]], ["gold", "Booking 80"]);

    shop.apply(JOURNEY)?;
    let test = "campaign test no_show --person member_no:M1";
    let tested = shop.run(test, &[])?;
    assert_eq!(tested["entry_problem"], "no_event");
    assert_eq!(path(&tested)[3..], ["tier next no_match"]);
    let tested = shop.run(
        test,
        &["--event", "store=south", "--choose", "clicked=then"],
    )?;
    assert_eq!(path(&tested)[2..], ["clicked then chosen"]);
    let message = text(&tested["steps"][1]["messages"][0]["content"]["text"])?;
    ensure!(message.starts_with("Missed south "), "{message}");
    shop.fails(test, &["--choose", "came=soon"], "choose one of then, next")?;
    shop.fails(test, &["--event", "id=one"], "type int")?;
    shop.fails(test, &["--event", "stor=south"], "`store`")?;
    assert_eq!(shop.hook.state().message_count, 0);
    Ok(())
}

/// The campaign, once its steps have these numbers of people.
fn await_steps(shop: &Shop, active: u64, waiting: [u64; 5]) -> Result<Value> {
    wait_until("the people have advanced", || {
        let campaign = shop.run("campaign show no_show", &[])?;
        let found = items(&campaign["steps"]).iter().map(|one| &one["waiting"]);
        let has_advanced = campaign["active"] == active && found.eq(&waiting);
        let state = campaign.to_string();
        Ok(has_advanced.then_some(campaign).ok_or(state))
    })
}

/// The words of the messages since the last call, by address.
fn take_messages(shop: &Shop) -> Result<BTreeMap<String, Vec<String>>> {
    let (received, mut messages) = (std::mem::take(&mut shop.hook.state().received), Vec::new());
    for message in received {
        let words = text(&message.content["text"])?.split(' ');
        messages.push((message.address, words.map(str::to_owned).collect()));
    }
    Ok(messages.into_iter().collect())
}

/// Requests a link as a browser does, and returns its target without going there.
#[tokio::main(flavor = "current_thread")]
async fn click(link: &str) -> Result<String> {
    let client = crate::http_client::builder()
        .no_proxy()
        .redirect(Policy::none());
    let client = client.user_agent("Mozilla/5.0 (iPhone) AppleWebKit/605.1.15 Safari/604.1");
    let response = client.build()?.get(link).send().await?;
    let target = response.headers().get(LOCATION).context("no redirect")?;
    Ok(target.to_str()?.to_owned())
}

fn an_empty_pool_holds_the_offer_until_codes_are_added(shop: &Shop) -> Result<()> {
    shop.run("campaign start no_show", &[])?;
    // Customer 0 comes. The visit of customer 1 belongs to another booking.
    load(shop, "visits", &[(0, 1), (1, 99)])?;
    load(shop, "bookings", &[(0, 1), (1, 2), (2, 3)])?;
    await_steps(shop, 2, [0, 0, 2, 0, 0])?;
    wait_until("the step says why it waits", || {
        let problem = shop.run("campaign show no_show", &[])?["steps"][1]["problem"].to_string();
        Ok(problem.contains("`spring`").then_some(()).ok_or(problem))
    })?;
    assert_eq!(shop.hook.state().message_count, 0);

    shop.apply(&JOURNEY.replace("Missed", "Sorry"))?;
    let codes = shop.file("codes.txt", "A1\nB2\nC3\nD4\n")?;
    shop.run("coupon add spring", &[&codes])?;
    shop.wait_for_messages(2)?;
    let messages = take_messages(shop)?;
    assert!(messages.keys().eq(&[1, 2].map(phone)), "{messages:?}");
    for words in messages.values() {
        assert_eq!(words[..2], ["Sorry", "north"]);
    }
    let codes = BTreeSet::from_iter(messages.values().map(|words| words[2].as_str()));
    assert_eq!(codes, ["A1", "B2"].into());

    // A click counts only some seconds after the message, when scanners are done.
    let campaign = wait_until("the click ends the wait", || {
        assert_eq!(click(&messages[&phone(1)][3])?, "https://shop.example/b");
        let campaign = shop.run("campaign show no_show", &[])?;
        let has_left = campaign["active"] == 1;
        Ok(has_left.then_some(campaign).ok_or("no click".to_owned()))
    })?;
    assert_eq!(campaign["version"], 1);
    assert_eq!(campaign["steps"][1]["problem"], Value::Null);
    Ok(())
}

fn people_finish_the_version_that_they_entered(shop: &Shop) -> Result<()> {
    shop.apply(&JOURNEY.replace("timeout: 2d", "timeout: 1s"))?;
    wait_for_value("the edit is a new version", 2, || {
        Ok(shop.run("campaign show no_show", &[])?["version"].take())
    })?;
    load(shop, "bookings", &[(3, 4), (4, 5)])?;
    shop.wait_for_messages(4)?;
    let campaign = await_steps(shop, 1, [0, 0, 1, 0, 0])?;
    let versions = items(&campaign["versions"]).iter();
    let versions = versions.map(|version| json!([version["entered"], version["active"]]));
    assert_eq!(Value::from_iter(versions), json!([[3, 1], [2, 0]]));
    let tasks = shop.run("task list --assignee gold", &[])?;
    assert_eq!(tasks["total"], 1);
    assert_eq!(tasks["tasks"][0]["reason"], "Booking 5");

    for (step, edge, customers) in [
        (0, "then", &[0][..]),
        (0, "next", &[1, 2, 3, 4]),
        (2, "then", &[1]),
        (2, "next", &[3, 4]),
        (3, "gold", &[4]),
        (3, "next", &[3]),
    ] {
        let mut edges = items(&campaign["steps"][step]["edges"]).iter();
        let edge = edges.find(|one| one["name"] == edge).context("no edge")?;
        let expected = BTreeSet::from_iter(customers.iter().copied().map(phone));
        assert_eq!(shop.open(edge)?, expected, "{edge}");
    }
    let waiting = json!({"people": 1, "expr": campaign["steps"][2]["waiting_expr"]});
    assert_eq!(shop.open(&waiting)?, [phone(2)].into());
    Ok(())
}
