//! Sends on one server: trying out, hold-out and report, consent, control, and bad input.

use anyhow::{Context, Result};
use serde_json::json;
use tagma_fake_channels::{Fault, Response};

use super::shop::{Shop, items, people, phone, text};

const OFFER: &str = "
title: Offer
audience: n < 400
channel: hook
layer: tier
content: {text: 'Hi {{ n }}'}
variants: [{name: plain}, {name: golden, layer: gold, content: {text: 'Dear {{ n }}'}}]
holdout: 20
goal: {table: orders, where: amount > 0, value: amount, within: 7d}
";

#[test]
fn an_audience_is_reached_and_measured() -> Result<()> {
    let (mut server, shop) = Shop::on_server(1_000)?;
    shop.channel("hook", "webhook", "batch_size: 50")?;
    let checks = [
        trying_out_sends_nothing_to_the_audience,
        the_report_agrees_with_the_double,
        a_fatal_error_pauses_and_only_failures_are_retried,
        the_unsubscribe_page_opts_out_on_post,
        // Its opt-outs cover the addresses on every channel, so no later check can send.
        an_opt_out_stops_the_messages_that_have_not_left,
        bad_input_is_rejected,
    ];
    let outcome = checks.iter().try_for_each(|check| check(&shop));
    outcome.map_err(|error| server.process().failure(&format!("{error:#}")))
}

fn trying_out_sends_nothing_to_the_audience(shop: &Shop) -> Result<()> {
    let offer = shop.file("offer.yaml", OFFER)?;
    shop.run("channel test hook", &[])?;
    shop.run(
        "consent set hook opted_out --person member_no:M1",
        &[&phone(0)],
    )?;
    let plan = shop.run("deliver --dry-run --holdout 0 -f", &[&offer])?;
    assert_eq!(people(&plan["removed"], "opted_out"), 2, "{plan}");
    assert_eq!(plan["recipients"], 398, "{plan}");
    let preview = shop.run("deliver --preview --person member_no:M4 -f", &[&offer])?;
    assert_eq!(preview["content"], json!({"text": "Dear 4"}));
    shop.run("deliver --test-to 555 -f", &[&offer])?;
    assert_eq!(shop.take_addresses(), ["555"]);
    assert_eq!(shop.run("delivery list", &[])?["deliveries"], json!([]));
    Ok(())
}

fn the_report_agrees_with_the_double(shop: &Shop) -> Result<()> {
    let offer = shop.file("offer.yaml", OFFER)?;
    let done = shop.run("deliver --wait --request-id one -f", &[&offer])?;
    let again = shop.run("deliver --wait --request-id one -f", &[&offer])?;
    assert_eq!(done["id"], again["id"]);
    let sent = shop.take_addresses();
    let counts = json!({"accepted": sent.len(), "held_out": 398 - sent.len(), "skipped": 2});
    assert_eq!(done["counts"], counts);

    // Every recipient buys, and of the others only an opted-out customer does.
    let buyers = (0..400).filter(|&n| n == 0 || sent.contains(&phone(n)));
    shop.order(&buyers.collect::<Vec<_>>(), 5)?;
    let report = shop.run("delivery report", &[text(&done["id"])?])?;
    let (total, holdout) = (&report["total"], &report["holdout"]);
    assert!(shop.open(&total["sent"])?.iter().eq(&sent), "{report}");
    assert!(shop.open(&total["converted"])?.iter().eq(&sent), "{report}");
    let held_out = shop.open(&holdout["people"])?;
    assert!((40..=120).contains(&held_out.len()), "{report}");
    assert!(sent.iter().all(|phone| !held_out.contains(phone)));
    assert_eq!(total["revenue"], 5.0 * sent.len() as f64);
    assert_eq!(holdout["converted"]["count"], 0);
    assert!(total["uplift"]["low"].as_f64() > Some(0.8), "{report}");
    assert_eq!(items(&report["variants"]).len(), 2, "{report}");
    Ok(())
}

fn an_opt_out_stops_the_messages_that_have_not_left(shop: &Shop) -> Result<()> {
    let keys = "  concurrency: 1\nbatch_size: 10\nrate: [{people: 10, per: 1s}]";
    shop.channel("slow", "webhook", keys)?;
    let phones: Vec<String> = (0..1_000).map(phone).collect();
    let file = shop.file("stop.csv", &format!("mobile\n{}", phones.join("\n")))?;
    let before = shop.hook.state().message_count;
    let started = shop.run("deliver TRUE --channel slow --content text=Hi", &[])?;
    shop.wait_for_messages(before + 1)?;
    shop.run("consent load slow opted_out --column mobile", &[&file])?;
    let early = shop.take_addresses().len();
    let done = shop.run("delivery show --wait", &[text(&started["id"])?])?;
    let late = shop.take_addresses().len();
    assert!(late <= 10, "{late} messages, more than one batch in flight");
    let opted_out = 1_000 - (early + late) as u64;
    assert_eq!(people(&done["outcomes"], "opted_out"), opted_out, "{done}");
    Ok(())
}

fn a_fatal_error_pauses_and_only_failures_are_retried(shop: &Shop) -> Result<()> {
    shop.hook.state().rejected_addresses.insert(phone(501));
    shop.hook.inject("", Fault::Respond(Response::empty(401)));
    let deliver = "deliver --wait --channel hook --content text=Hi";
    shop.fails(deliver, &["n BETWEEN 500 AND 502"], "is paused: ")?;
    let listed = shop.run("delivery list --limit 1", &[])?;
    let id = text(&listed["deliveries"][0]["id"])?;
    let done = shop.run("delivery resume --wait", &[id])?;
    assert_eq!(done["counts"], json!({"accepted": 2, "failed": 1}));
    assert_eq!(shop.take_addresses(), [500, 502].map(phone));
    shop.hook.state().rejected_addresses.clear();
    let done = shop.run("delivery retry --wait", &[id])?;
    assert_eq!(done["counts"], json!({"accepted": 3}));
    assert_eq!(shop.take_addresses(), [phone(501)]);
    Ok(())
}

fn the_unsubscribe_page_opts_out_on_post(shop: &Shop) -> Result<()> {
    let deliver = "deliver n=700 --wait --channel hook --content";
    shop.run(deliver, &["text={{ unsubscribe_url }}"])?;
    let message = shop.hook.state().received.pop().context("no message")?;
    let link = text(&message.content["text"])?;
    let runtime = tokio::runtime::Runtime::new()?;
    let http = crate::http_client::builder().no_proxy().build()?;
    let status = |request: reqwest::RequestBuilder| {
        let response = runtime.block_on(async { request.send().await })?;
        anyhow::Ok(response.status().as_u16())
    };
    let consent = || shop.run("consent show hook", &[&phone(700)]);
    assert_eq!(status(http.get(link))?, 200);
    assert!(status(http.post(format!("{link}0")))? >= 400);
    assert_eq!(consent()?["status"], "none");
    assert_eq!(status(http.post(link))?, 200);
    assert_eq!(consent()?["status"], "opted_out");
    let done = shop.run(deliver, &["text=Again"])?;
    assert_eq!(people(&done["outcomes"], "opted_out"), 1, "{done}");
    Ok(())
}

fn bad_input_is_rejected(shop: &Shop) -> Result<()> {
    let before = shop.run("delivery list", &[])?;
    let send = "deliver --channel hook --content text=Hi";
    for (rest, expected) in [
        (&["tire = 'gold'"][..], "tire"),
        (&["TRUE", "--content", "text={{ nmae }}"], "nmae"),
        (&["TRUE", "--content", "text={{"], "text"),
        (&["TRUE", "--content", "colour=red"], "colour"),
        (&["TRUE", "--content", "Hi"], "FIELD=TEMPLATE"),
        (&["TRUE", "--goal", "odrers"], "odrers"),
        (&["TRUE", "--set", "vip"], "set"),
        (&["TRUE", "--dry-run", "--wait"], "--wait"),
        (&["-f", &shop.file("typo.yaml", "hold_out: 5")?], "hold_out"),
    ] {
        shop.fails(send, rest, expected)?;
    }
    shop.fails("deliver TRUE --channel pigeon", &[], "pigeon")?;
    shop.fails("delivery cancel nothing", &[], "nothing")?;
    let file = shop.file("stop.csv", "mobile\n1\n")?;
    shop.fails(
        "consent load hook opted_out --column tel",
        &[&file],
        "--column tel",
    )?;
    let after = shop.run("delivery list", &[])?;
    assert_eq!(
        items(&after["deliveries"]).len(),
        items(&before["deliveries"]).len()
    );

    // The double's own port, under a name that the operator has not allowed.
    let calls = shop.hook.calls().len();
    let url = shop.hook.url().replace("127.0.0.1", "localhost");
    let secret = shop.file("other", tagma_fake_channels::webhook::SECRET)?;
    let keys = format!("kind: webhook\nsettings: {{url: '{url}', secret: 'file:{secret}'}}");
    let applied = shop.apply(&format!("channel: other\n{keys}"));
    let error = applied.and_then(|_| shop.run("channel test other", &[]));
    let error = error.err().context("the host was accepted")?.to_string();
    assert!(error.contains("not an allowed channel host"), "{error}");
    assert_eq!(shop.hook.calls().len(), calls);
    shop.run("delete channel slow", &[])?;
    shop.fails("channel test slow", &[], "slow")
}
