//! Campaigns on one server: a shared frequency cap, entry through a standing segment, held waves,
//! a goal that is timed by date, and reports after merges.

mod counts;

use std::{collections::BTreeSet, ops::Range};

use anyhow::Result;
use serde_json::Value;
use tagma_core::time::print_date;
use tagma_tests::harness::wait_until;

use super::shop::{Shop, items, people, phone, text};

const TRIGGERED: &str = "
channel: box
kind: sandbox
---
segment: big_spenders
expr: EXISTS (SELECT 1 FROM orders WHERE amount >= 500)
standing: true
---
campaign: thanks
start: {enters: big_spenders}
steps:
  - send: {channel: box, content: {text: 'Thanks, {{ n }}'}}
  - task: {assignee: tier, reason: A large order}
";

#[test]
fn campaigns_share_a_cap_and_start_on_entry() -> Result<()> {
    let (mut server, shop) = Shop::on_server(600)?;
    let parts = [
        two_campaigns_respect_one_cap,
        entering_triggers,
        waves_are_held,
        a_dated_goal_counts_later_rows_of_the_same_day,
        merged_people_count_once,
    ];
    let outcome = parts.iter().try_for_each(|part| part(&shop));
    outcome.map_err(|error| server.process().failure(&format!("{error:#}")))
}

fn two_campaigns_respect_one_cap(shop: &Shop) -> Result<()> {
    let keys = "batch_size: 20\ncaps: [{messages: 1, per: 7d}]";
    shop.channel("hook", "webhook", keys)?;
    shop.hook.set_delay(std::time::Duration::from_millis(100));
    for (name, audience) in [("a", "n < 400"), ("b", "n >= 200")] {
        shop.apply(&format!(
            "campaign: {name}\naudience: {audience}\nstart: {{once: true}}\n\
             steps: [{{send: {{channel: hook, content: {{text: Hi}}}}}}]"
        ))?;
    }
    shop.run("campaign start a", &[])?;
    shop.run("campaign start b", &[])?;
    wait_until("both campaigns have decided on everyone", || {
        let (mut accepted, mut capped) = (0, 0);
        for name in ["a", "b"] {
            let report = shop.run("campaign report", &[name])?;
            accepted += people(&report["outcomes"], "accepted");
            capped += people(&report["outcomes"], "frequency_cap");
        }
        let found = format!("{accepted} accepted, {capped} capped");
        Ok(((accepted, capped) == (600, 200))
            .then_some(())
            .ok_or(found))
    })?;
    assert_eq!(shop.take_addresses(), Vec::from_iter((0..600).map(phone)));
    Ok(())
}

fn entering_triggers(shop: &Shop) -> Result<()> {
    shop.order(&[1], 900)?;
    shop.apply(TRIGGERED)?;
    shop.run("campaign start thanks", &[])?;
    shop.fails("delete campaign thanks", &[], "thanks")?;
    shop.order(&[2], 900)?;
    let tasks = wait_until("the task is assigned", || {
        let tasks = shop.run("task list --assignee gold", &[])?;
        Ok((tasks["total"] == 1)
            .then_some(tasks)
            .ok_or("no task".to_owned()))
    })?;
    let inbox = wait_until("the message is sent", || {
        let inbox = shop.run("channel inbox box", &[])?["messages"].take();
        Ok(inbox[0]
            .is_object()
            .then_some(inbox)
            .ok_or("no message".to_owned()))
    })?;
    assert_eq!(items(&inbox).len(), 1, "an initial member entered: {inbox}");
    assert_eq!(inbox[0]["content"]["text"], "Thanks, 2");
    shop.run(
        "task complete",
        &[text(&tasks["tasks"][0]["id"])?, "booked"],
    )?;
    assert_eq!(shop.run("task list", &[])?["total"], 0);
    assert_eq!(shop.run("campaign pause thanks", &[])?["state"], "paused");
    assert_eq!(shop.run("campaign resume thanks", &[])?["entered"], 1);
    assert_eq!(shop.run("campaign end thanks", &[])?["state"], "ended");
    shop.run("delete campaign thanks", &[])?;
    shop.fails("campaign show thanks", &[], "thanks")
}

/// Waits until a campaign has this many entries, and this many held people.
pub(super) fn progress(shop: &Shop, name: &str, entered: u64, held: u64) -> Result<Value> {
    wait_until("the campaign has seen the change", || {
        let campaign = shop.run("campaign show", &[name])?;
        let found = campaign["held_entries"]["people"].as_u64().unwrap_or(0);
        let problem = campaign.to_string();
        Ok((campaign["entered"] == entered && found == held)
            .then_some(campaign)
            .ok_or(problem))
    })
}

pub(super) fn rows(header: &str, customers: Range<usize>, rest: &str) -> String {
    let rows = customers.map(|n| format!("M{n},{rest}\n"));
    rows.fold(format!("member_no,{header}\n"), |all, row| all + &row)
}

fn waves_are_held(shop: &Shop) -> Result<()> {
    let define = |below: u32| {
        shop.apply(&format!(
            "tag: member\nkind: bool\nrefresh: manual\n\
             sql: SELECT oneid, n < {below} AS value FROM customers"
        ))?;
        shop.run("tag run member", &[])
    };
    define(100)?;
    shop.apply(
        "table: blocks\nkind: attributes\nidentifiers: {member_no: member_no}\n\
         columns: {why: text}\n---\nsegment: members\nstanding: true\n\
         expr: member AND NOT EXISTS (SELECT 1 FROM blocks)\n---\n\
         campaign: welcome\nstart: {enters: members}\n\
         steps: [{send: {channel: box, content: {text: Welcome}}}]",
    )?;
    shop.load("blocks", &rows("why", 0..30, "fraud"))?;
    let blocked = shop.run("load list", &[])?["loads"][0]["id"].to_string();
    shop.run("campaign start welcome", &[])?;

    define(300)?;
    let held = &progress(shop, "welcome", 0, 200)?["held_entries"];
    assert_eq!(held["cause"], "redefinition");
    assert!(shop.open(held)?.into_iter().eq((100..300).map(phone)));
    shop.fails("campaign admit welcome --people 150", &[], "holds 200")?;
    shop.run("campaign discard welcome", &[])?;

    // An ordinary run is not held. It also shows that the campaign has seen the others leave.
    shop.load("customers", &rows("n", 50..300, "999"))?;
    shop.load("customers", &rows("n", 500..520, "1"))?;
    shop.run("tag run member", &[])?;
    progress(shop, "welcome", 20, 0)?;
    shop.run("tag rollback member", &[])?;
    let held = &progress(shop, "welcome", 20, 250)?["held_entries"];
    assert_eq!(held["cause"], "rollback");
    shop.run("campaign discard welcome", &[])?;

    shop.run("load undo", &[&blocked])?;
    let held = &progress(shop, "welcome", 20, 30)?["held_entries"];
    assert_eq!(held["cause"], "undo");
    shop.run("campaign admit welcome --people 30", &[])?;
    progress(shop, "welcome", 50, 0)?;
    shop.run("campaign end welcome", &[])?;
    // The next parts select people by their original numbers.
    let numbers = Vec::from_iter((50..520).map(|n| format!("M{n},{n}\n")));
    shop.load("customers", &format!("member_no,n\n{}", numbers.concat()))?;
    Ok(())
}

fn a_dated_goal_counts_later_rows_of_the_same_day(shop: &Shop) -> Result<()> {
    // A zone in which it is about noon, so that the day does not end during the test.
    let seconds = i64::try_from(std::time::UNIX_EPOCH.elapsed()?.as_secs())?;
    let offset = 12 - seconds / 3_600 % 24;
    let today = print_date(i32::try_from(seconds / 86_400)?);
    shop.apply(&format!(
        "table: visits\nkind: events\ntime: day\ntimezone: Etc/GMT{:+}\n\
         identifiers: {{member_no: member_no}}\ncolumns: {{day: date, spent: int}}\n---\n\
         campaign: visit\naudience: n < 10\nstart: {{once: true}}\n\
         goal: {{table: visits, value: spent}}\nsteps: [{{wait: 1d}}]",
        -offset
    ))?;
    shop.load("visits", &rows("day,spent", 0..4, &format!("{today},100")))?;
    shop.run("campaign start visit", &[])?;
    progress(shop, "visit", 10, 0)?;
    shop.load("visits", &rows("day,spent", 3..6, &format!("{today},7")))?;
    shop.load("visits", &rows("day,spent", 6..9, "2020-01-01,100"))?;
    let total = &shop.run("campaign report visit", &[])?["total"];
    assert_eq!(total["revenue"], 21.0, "{total}");
    let converted = shop.open(&total["converted"])?;
    assert!(converted.into_iter().eq((3..6).map(phone)));
    Ok(())
}

fn merged_people_count_once(shop: &Shop) -> Result<()> {
    shop.apply(
        "campaign: split\naudience: n >= 300 AND n < 400\nstart: {once: true}\nholdout: 40\n\
         layer: tier\nsteps: [{send: {channel: box, content: {text: Hi}, \
         variants: [{name: x}, {name: y}]}}]",
    )?;
    shop.run("campaign start split", &[])?;
    let before = wait_until("the messages are sent", || {
        let report = shop.run("campaign report split", &[])?;
        let (people, sent) = (&report["total"]["people"], &report["total"]["sent"]);
        let is_done = people["count"] != 0 && people["count"] == sent["count"];
        Ok(is_done.then_some(report).ok_or("unsent".to_owned()))
    })?;
    let [x, y] = [0, 1].map(|index| shop.open(&before["variants"][index]["people"]));
    let (x, y, held_out) = (x?, y?, shop.open(&before["holdout"]["people"])?);
    let across_variants = x.iter().zip(&y).take(4);
    let across_groups = x.iter().skip(4).zip(&held_out).take(3);
    for pair in across_variants.chain(across_groups) {
        let [one, other] = [pair.0, pair.1].map(|phone| format!("member_no:M{}", &phone[8..]));
        shop.run("identity merge", &[&one, &other])?;
    }
    let after = shop.run("campaign report split", &[])?;
    let affected = [&after["merged_people"], &after["removed_from_holdout"]];
    assert_eq!(affected, [7, 3], "{after}");
    // Each expression selects as many people as were counted.
    let treated = shop.open(&after["total"]["people"])?;
    let still_held_out = shop.open(&after["holdout"]["people"])?;
    assert!(treated.is_disjoint(&still_held_out) && treated.len() + still_held_out.len() == 93);
    let [x, y] = [0, 1].map(|index| shop.open(&after["variants"][index]["people"]));
    let (x, y) = (x?, y?);
    assert!(x.is_disjoint(&y) && &x | &y == treated);
    let mut in_layers = BTreeSet::new();
    for layer in items(&after["layers"]) {
        in_layers.extend(shop.open(&layer["people"])?);
    }
    assert_eq!(in_layers, treated);
    Ok(())
}
