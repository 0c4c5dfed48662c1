//! Backfills and corrected files send nothing, while nightly loads and live events do.

use std::ops::Range;

use anyhow::Result;
use serde_json::json;
use tagma_core::time::{MICROS_PER_DAY, print_timestamp};
use tagma_tests::harness::wait_until;

use super::{
    campaigns::{progress, rows},
    events::{now, undo_last_load},
    shop::Shop,
};
use crate::streams::kafka_double::{KafkaDouble, KafkaRecord};

const DOCUMENTS: &str = "
table: sales
kind: keyed
key: [id]
version: updated
time: paid
identifiers: {member_no: member_no}
columns: {id: int, updated: timestamp, paid: timestamp}
---
{tag: live_tier, live: true, source: customers.tier}
---
{segment: live_top, standing: true, expr: live_tier = 'top'}
---
{segment: top, standing: true, expr: tier = 'top'}
";

#[test]
fn accidents_send_nothing_and_usual_traffic_passes() -> Result<()> {
    let (mut server, shop) = Shop::on_server(2_000)?;
    shop.channel("hook", "webhook", "")?;
    shop.apply(DOCUMENTS)?;
    let parts = [backfills, corrected_files];
    let outcome = parts.iter().try_for_each(|part| part(&shop));
    outcome.map_err(|error| server.process().failure(&format!("{error:#}")))
}

fn start(shop: &Shop, name: &str, start: &str) -> Result<()> {
    shop.apply(&format!(
        "campaign: {name}\nstart: {start}\n\
         steps: [{{send: {{channel: hook, content: {{text: Coupon}}}}}}]"
    ))?;
    shop.run("campaign start", &[name]).map(drop)
}

fn backfills(shop: &Shop) -> Result<()> {
    start(shop, "unpaid", "{event: {table: sales}}")?;
    let at = print_timestamp(now()?);
    let old = print_timestamp(now()? - 400 * MICROS_PER_DAY);
    let history = rows("id,updated,paid", 0..200, &format!("1,{old},"));
    shop.load("sales", &format!("{history}M200,1,{at},\n"))?;
    progress(shop, "unpaid", 1, 0)?;

    // Without a version, only its size gives a backfill away.
    start(shop, "ordered", "{event: {table: orders}}")?;
    let loaded = shop.load("orders", &rows("amount,at", 0..200, "1,"))?;
    let warning = "campaign `ordered` holds the entries of 200 people";
    assert!(loaded.to_string().contains(warning), "{loaded}");
    let held = progress(shop, "ordered", 0, 200)?;
    assert_eq!(held["held_entries"]["cause"], "bulk");
    shop.run("campaign discard ordered", &[])?;

    shop.order(&Vec::from_iter(200..280), 1)?;
    progress(shop, "ordered", 80, 0)?;
    let broker = KafkaDouble::start("orders", 1)?;
    for n in 300..700 {
        let order = json!({"member_no": format!("M{n}"), "amount": 1, "at": at});
        broker.publish(KafkaRecord::new(order));
    }
    assert_eq!(broker.stream(&shop.client, "--table=orders")?["rows"], 400);
    progress(shop, "ordered", 480, 0)?;
    shop.wait_for_messages(481)?;
    assert_eq!(shop.take_addresses().len(), 481);

    // A new campaign has no traffic yet, but its table has had 300 rows a day.
    shop.run("campaign end ordered", &[])?;
    for days in [2, 3] {
        let day = print_timestamp(now()? - days * MICROS_PER_DAY);
        shop.load("orders", &rows("amount,at", 0..300, &format!("1,{day}")))?;
    }
    start(shop, "weekly", "{event: {table: orders}}")?;
    shop.order(&Vec::from_iter(700..820), 1)?;
    progress(shop, "weekly", 120, 0)?;
    shop.order(&Vec::from_iter(1_000..1_950), 1)?;
    progress(shop, "weekly", 120, 950).map(drop)
}

fn corrected_files(shop: &Shop) -> Result<()> {
    let refresh = |members: u64| {
        shop.run("tag run tier", &[])?;
        wait_until("the live tag has followed", || {
            let found = shop.run("count", &["live_tier = 'top'"]).ok();
            let found = found.and_then(|counted| counted["count"].as_u64());
            let is_done = found == Some(members);
            Ok(is_done.then_some(()).ok_or(format!("{found:?} members")))
        })
    };
    let promote = |customers: Range<usize>, members: u64| {
        shop.load("customers", &rows("tier", customers, "top"))?;
        refresh(members)
    };
    let undo = |members: u64| {
        undo_last_load(shop)?;
        refresh(members)
    };
    let expect = |entered: u64, held: u64| {
        progress(shop, "live", entered, held)?;
        progress(shop, "nightly", entered, held).map(drop)
    };
    // Only this file names the last 200, so an undo removes them.
    promote(1_900..2_200, 300)?;
    start(shop, "live", "{enters: live_top}")?;
    start(shop, "nightly", "{enters: top}")?;
    undo(0)?;
    promote(1_900..2_201, 301)?;
    expect(1, 0)?;
    undo(0)?;
    promote(1_899..2_201, 302)?;
    expect(2, 0)?;

    // The discarded entries of a wrong file do not keep out those of the right one.
    promote(0..300, 602)?;
    expect(2, 300)?;
    shop.run("campaign discard live", &[])?;
    shop.run("campaign discard nightly", &[])?;
    undo(302)?;
    promote(0..3, 305)?;
    expect(5, 0)
}

#[test]
fn a_usual_night_of_a_member_list_is_not_held() -> Result<()> {
    let (_server, shop) = Shop::on_server(2)?;
    shop.channel("hook", "webhook", "")?;
    shop.apply(
        "{table: club, kind: attributes, identifiers: {member_no: member_no}, \
         columns: {joined: timestamp}}\n---\n\
         {segment: joined, standing: true, expr: EXISTS (SELECT 1 FROM club)}",
    )?;
    // Each export repeats the earlier members.
    let mut members = "member_no,joined\n".to_owned();
    let mut export = |new: Range<usize>, days_ago: i64| {
        let joined = print_timestamp(now()? - days_ago * MICROS_PER_DAY);
        members.extend(new.map(|n| format!("M{n},{joined}\n")));
        shop.load("club", &members)
    };
    export(0..70, 5)?;
    export(70..140, 3)?;
    start(&shop, "welcome", "{enters: joined}")?;
    export(140..210, 1)?;
    progress(&shop, "welcome", 70, 0)?;
    export(210..610, 400)?;
    progress(&shop, "welcome", 70, 400).map(drop)
}
