//! Refusals, an export, an erasure and expiry, as channels and deliveries see them.

use std::fs;

use anyhow::Result;
use serde_json::Value;
use tagma_tests::harness::wait_until;

use super::shop::{Shop, items, people, phone, text};

#[test]
fn deliveries_follow_refusals_erasures_and_expiry() -> Result<()> {
    let (mut server, shop) = Shop::on_server(10)?;
    let outcome = run(&shop);
    outcome.map_err(|error| server.process().failure(&format!("{error:#}")))
}

fn wait_for_removal(shop: &Shop, n: usize, members: usize) -> Result<()> {
    wait_until("the member is removed from the set", || {
        let set = shop.hook.state().sets["all"].clone();
        let is_removed = !set.contains(&phone(n)) && set.len() == members;
        Ok(is_removed.then_some(()).ok_or(format!("{set:?}")))
    })
}

fn column<'a>(objects: &'a Value, key: &str) -> Vec<&'a str> {
    let values = items(objects).iter();
    values.filter_map(|one| one[key].as_str()).collect()
}

fn run(shop: &Shop) -> Result<()> {
    shop.channel("hook", "webhook", "")?;
    shop.channel("partner", "webhook_sync", "third_party: true")?;
    shop.run(
        "deliver --wait --channel partner --set all TRUE",
        &["--purpose=operations"],
    )?;
    shop.run("privacy refuse sharing member_no:M1", &[])?;
    wait_for_removal(shop, 1, 9)?;

    shop.run("privacy refuse personalization member_no:M2", &[])?;
    let content = "text=Your tier: {{ tier }}";
    let send = shop.run("deliver --wait --channel hook TRUE --content", &[content])?;
    let (id, outcomes) = (text(&send["id"])?, &send["outcomes"]);
    assert_eq!(people(outcomes, "personalization_refused"), 1, "{send}");
    assert!(!shop.take_addresses().contains(&phone(2)));
    items(outcomes)
        .iter()
        .try_for_each(|number| shop.open(number).map(drop))?;

    shop.run("consent set hook opted_out --person member_no:M3", &[])?;
    let out = format!("{}.json", shop.file("person", "")?);
    shop.run("privacy export member_no:M3 --out", &[&out])?;
    let export: Value = serde_json::from_str(&fs::read_to_string(out)?)?;
    assert_eq!(column(&export["consent"], "status"), ["opted_out"; 2]);
    assert_eq!(column(&export["messages"], "delivery"), [id]);
    assert_eq!(column(&export["channels"], "channel"), ["hook", "partner"]);

    let erased = shop.run("privacy erase member_no:M3 --yes", &[])?;
    wait_for_removal(shop, 3, 8)?;
    shop.run("privacy purge --wait", &[])?;
    let receipt = shop.run("privacy show --wait", &[text(&erased["erasure"]["id"])?])?;
    let copies = column(&receipt["copies"], "name");
    assert!(
        copies.contains(&"hook") && copies.contains(&"partner"),
        "{receipt}"
    );
    let mut copies = items(&receipt["copies"]).iter();
    let partner = copies.find(|copy| copy["name"] == "partner");
    assert!(partner.is_some_and(|copy| copy["people"] == 1), "{receipt}");
    let shown = shop.run("delivery show", &[id])?;
    assert_eq!(people(&shown["outcomes"], "accepted"), 9, "{shown}");
    let report = shop.run("delivery report", &[id])?;
    assert_eq!(report["total"]["sent"]["count"], 8, "{report}");
    let consent = shop.run("consent show hook", &[&phone(3)])?;
    assert_eq!(consent["status"], "opted_out", "{consent}");

    shop.run("max-age set --deliveries 1s --yes", &[])?;
    wait_until("the deliveries expire", || {
        let list = shop.run("delivery list", &[])?;
        let is_empty = list["deliveries"].as_array().is_some_and(Vec::is_empty);
        Ok(is_empty.then_some(()).ok_or(list.to_string()))
    })?;
    outcome_rows_expire(shop)
}

/// They outlive their delivery, and take no person and no opt-out with them.
fn outcome_rows_expire(shop: &Shop) -> Result<()> {
    let accepted = "EXISTS (SELECT 1 FROM delivery_outcomes WHERE event = 'accepted')";
    let before = shop.run("count --linearizable", &[accepted])?;
    assert_eq!(before["count"], 8);
    shop.run(
        "max-age set --deliveries off --outcomes 1s --grace off --yes",
        &[],
    )?;
    shop.client
        .wait_for_count("EXISTS (SELECT 1 FROM delivery_outcomes)", 0)?;
    let earlier = shop.run("count --at", &[&before["index"].to_string(), accepted])?;
    assert!(
        earlier["count"] == 0 && earlier["population"] == 9,
        "{earlier}"
    );
    let consent = shop.run("consent show hook", &[&phone(3)])?;
    assert_eq!(consent["status"], "opted_out", "{consent}");

    shop.run("max-age set --outcomes off", &[])?;
    shop.run(
        "deliver --wait --channel hook --content text=Hi",
        &["n < 2"],
    )?;
    // Only the new rows appear.
    shop.client.wait_for_count(accepted, 2)
}
