//! The expression of every count on a step or an edge selects that many people, in each version.

use anyhow::Result;
use serde_json::{Value, json};
use tagma_tests::harness::wait_until;

use super::super::shop::{Shop, items};

const JOURNEY: &str = "
channel: box
kind: sandbox
---
tag: greeted
kind: bool
manual: true
---
campaign: counted
start: {event: {table: orders}}
exit: n = 7
steps:
  - {id: who, branch: [{name: \"it's gold\", if: \"tier = 'gold'\", then: mark}], next: rest}
  - {id: mark, set_tag: {tag: greeted, value: true}}
  - {id: hello, if: greeted, send: {channel: box, content: {text: Hi}}}
  - {id: rest, wait: 1d}
";

#[test]
fn every_count_opens_its_people() -> Result<()> {
    let (mut server, shop) = Shop::on_server(20)?;
    let outcome = run(&shop);
    outcome.map_err(|error| server.process().failure(&format!("{error:#}")))
}

fn run(shop: &Shop) -> Result<()> {
    shop.apply(JOURNEY)?;
    shop.run("campaign start counted", &[])?;
    shop.order(&Vec::from_iter(0..10), 1)?;
    await_waiting(shop, 9)?;
    let applied = shop.apply(&JOURNEY.replace("next: rest", "next: hello"))?;
    assert!(applied.to_string().contains("version 2"), "{applied}");
    shop.order(&Vec::from_iter(10..14), 1)?;
    let campaign = await_waiting(shop, 13)?;
    let reached = items(&campaign["steps"]).iter().map(|one| &one["reached"]);
    assert_eq!(Vec::from_iter(reached), [14, 7, 9, 13]);
    check_counts(shop)?;
    shop.run("campaign end counted", &[])?;
    check_counts(shop)
}

fn await_waiting(shop: &Shop, people: u64) -> Result<Value> {
    wait_until("everyone is at the last step", || {
        let campaign = shop.run("campaign show counted", &[])?;
        let (is_done, found) = (
            campaign["steps"][3]["waiting"] == people,
            campaign.to_string(),
        );
        Ok(is_done.then_some(campaign).ok_or(found))
    })
}

fn check_counts(shop: &Shop) -> Result<()> {
    for version in [&[][..], &["--of-version=1"], &["--of-version=2"]] {
        let campaign = shop.run("campaign show counted", version)?;
        for step in items(&campaign["steps"]) {
            for key in ["waiting", "reached", "exited"] {
                check_count(shop, &step[key], &step[format!("{key}_expr")])?;
            }
            for edge in items(&step["edges"]) {
                check_count(shop, &edge["people"], &edge["expr"])?;
            }
        }
    }
    Ok(())
}

fn check_count(shop: &Shop, expected: &Value, expr: &Value) -> Result<()> {
    let number = json!({"people": expected, "expr": expr.as_str().unwrap_or("FALSE")});
    shop.open(&number).map(drop)
}
