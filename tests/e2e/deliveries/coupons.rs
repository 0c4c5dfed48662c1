//! Coupon pools and the caps across channels, from the command line to a webhook.

use anyhow::Result;
use serde_json::{Value, json};
use tagma_tests::harness::wait_until;

use super::shop::{Shop, items, people, text};

const GIFT: &str = "--content=text={{ coupon('gifts') }}";

#[test]
fn each_code_goes_to_one_customer_and_caps_span_channels() -> Result<()> {
    let (mut server, shop) = Shop::on_server(10)?;
    shop.channel("sms", "webhook", "batch_size: 2")?;
    shop.channel("push", "webhook", "")?;
    let checks = [
        a_send_waits_for_codes,
        holders_are_found_until_they_are_erased,
        a_cap_counts_all_channels,
        a_deleted_pool_keeps_its_issued_codes,
    ];
    let outcome = checks.iter().try_for_each(|check| check(&shop));
    outcome.map_err(|error| server.process().failure(&format!("{error:#}")))
}

/// The values of `key` in a list, sorted.
fn column<'a>(list: &'a Value, key: &str) -> Vec<&'a str> {
    let mut values = Vec::from_iter(items(list).iter().filter_map(|one| one[key].as_str()));
    values.sort_unstable();
    values
}

fn a_send_waits_for_codes(shop: &Shop) -> Result<()> {
    shop.fails(
        "deliver TRUE --channel sms",
        &[GIFT],
        "`gifts` does not exist",
    )?;
    shop.run("coupon create gifts --title Gifts", &[])?;
    let table = shop.file("codes.csv", "amount,code\n10,0042\n10,B\n10,C\n")?;
    shop.fails("coupon add gifts", &[&table], "add --column")?;
    shop.run(
        "coupon add gifts --column code --expires 2999-01-31",
        &[&table],
    )?;
    let plan = shop.run("deliver n<5 --channel sms --dry-run", &[GIFT])?;
    assert_eq!(
        plan["coupons"],
        json!([{"pool": "gifts", "needed": 5, "available": 3}])
    );
    shop.run("deliver n<5 --channel sms --test-to 555", &[GIFT])?;
    let started = shop.run("deliver n<5 --channel sms", &[GIFT])?;
    let id = text(&started["id"])?;
    let waiting = wait_until("the send waits for codes", || {
        let shown = shop.run("delivery show", &[id])?;
        let waits = shown["problem"]
            .as_str()
            .is_some_and(|one| one.contains("no codes left"));
        Ok(waits.then_some(shown.clone()).ok_or(shown.to_string()))
    })?;
    assert_eq!(people(&waiting["outcomes"], "pending"), 2, "{waiting}");
    shop.fails("coupon delete gifts", &[], "has not ended")?;
    let lines = shop.file("codes.txt", "\u{feff}C\r\nD\r\n\r\nE\r\nF\r\n")?;
    let added = shop.run("coupon add gifts", &[&lines])?;
    assert_eq!([&added["added"], &added["duplicates"]], [3, 1]);
    shop.run("delivery show --wait", &[id])?;
    let received = std::mem::take(&mut shop.hook.state().received);
    let texts = Value::from_iter(received.into_iter().map(|one| one.content));
    assert_eq!(column(&texts, "text"), ["0042", "B", "C", "D", "E", "SAMP"]);
    let pool = shop.run("coupon expire gifts 2020-01-01 --upload 2", &[])?;
    assert_eq!(
        [&pool["available"], &pool["issued"], &pool["expired"]],
        [0, 5, 1]
    );
    assert_eq!(
        column(&pool["uploads"], "expires"),
        ["2020-01-01", "2999-01-31"]
    );
    Ok(())
}

fn holders_are_found_until_they_are_erased(shop: &Shop) -> Result<()> {
    let all = shop.run("coupon holders gifts", &[])?;
    assert_eq!(
        column(&all["holders"], "code"),
        ["0042", "B", "C", "D", "E"]
    );
    let own = shop.run("coupon holders gifts --person member_no:M1", &[])?;
    let code = text(&own["holders"][0]["code"])?;
    assert_eq!(shop.run("coupon holders gifts --code", &[code])?, own);
    shop.run("privacy erase --yes member_no:M1", &[])?;
    let erased = shop.run("coupon holders gifts --code", &[code])?;
    assert_eq!(erased["holders"], json!([]));
    assert_eq!(shop.run("coupon list", &[])?["pools"][0]["issued"], 5);
    Ok(())
}

fn a_cap_counts_all_channels(shop: &Shop) -> Result<()> {
    let send = || shop.run("deliver TRUE --channel push --wait --content text=Hi", &[]);
    shop.fails("delivery policy --approve-above 5", &[], "--auth")?;
    shop.fails("delivery policy --exempt nope", &[], "nope")?;
    shop.run(
        "delivery policy -f",
        &[&shop.file("policy.yaml", "caps: [{messages: 1, per: 1d}]")?],
    )?;
    let done = send()?;
    assert_eq!(people(&done["outcomes"], "frequency_cap"), 4, "{done}");
    let policy = shop.run("delivery policy --exempt push", &[])?;
    let caps = json!([{"messages": 1, "per": "1d"}]);
    assert_eq!(
        policy,
        json!({"caps": caps, "exempt_channels": ["push"], "approve_above": null})
    );
    assert_eq!(people(&send()?["outcomes"], "accepted"), 9);
    shop.run("delivery policy --caps none --exempt none", &[])?;
    assert_eq!(people(&send()?["outcomes"], "accepted"), 9);
    Ok(())
}

fn a_deleted_pool_keeps_its_issued_codes(shop: &Shop) -> Result<()> {
    shop.run("coupon delete gifts", &[])?;
    shop.fails("coupon show gifts", &[], "does not exist")?;
    shop.run("coupon create again", &[])?;
    let added = shop.run("coupon add again", &[&shop.file("codes.txt", "B\nE\nF\n")?])?;
    assert_eq!([&added["added"], &added["duplicates"]], [1, 2]);
    Ok(())
}
