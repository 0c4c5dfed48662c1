//! Campaigns on one server: a shared frequency cap, and entry through a standing segment.

use anyhow::Result;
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
    let outcome = two_campaigns_respect_one_cap(&shop).and_then(|()| entering_triggers(&shop));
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
    shop.fails("campaign delete thanks", &[], "thanks")?;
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
    shop.run("campaign delete thanks", &[])?;
    shop.fails("campaign show thanks", &[], "thanks")
}
