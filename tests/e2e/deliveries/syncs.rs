//! A sync follows its segment with as few calls as possible, and WeCom's contacts become a table.

use anyhow::Result;
use serde_json::json;
use tagma_fake_channels::gateway::Gateway;
use tagma_fake_channels::wecom::{CORP_ID, SECRET, Wecom};

use super::shop::{Shop, items, text};

#[test]
fn outside_sets_follow_their_audiences() -> Result<()> {
    let (mut server, shop) = Shop::on_server(1_000)?;
    let outcome = only_the_difference_is_sent(&shop).and_then(|()| contacts_are_tagged(&shop));
    outcome.map_err(|error| server.process().failure(&format!("{error:#}")))
}

fn only_the_difference_is_sent(shop: &Shop) -> Result<()> {
    shop.channel("sets", "webhook_sync", "")?;
    let gold = "tier = 'gold'";
    let is_equal = || anyhow::Ok(shop.phones(gold)? == shop.hook.state().sets["vip"]);
    let sync = shop.run(
        "deliver --wait --channel sets --set vip --every 1d",
        &[gold],
    )?;
    let id = text(&sync["id"])?;
    assert!(is_equal()? && sync["sync"]["members"] == 500, "{sync}");

    let calls = shop.hook.calls().len();
    shop.run("delivery sync --wait", &[id])?;
    assert_eq!(shop.hook.calls().len(), calls, "calls without a change");

    // One customer leaves, one enters, and one gets a new number.
    let changes = "member_no,phone,tier\nM0,,silver\nM1,,gold\nM2,13900000002,\n";
    shop.load("customers", changes)?;
    shop.run("tag run", &[])?;
    let sync = shop.run("delivery sync --wait", &[id])?["sync"].take();
    assert!(
        is_equal()? && sync["added"] == 2 && sync["removed"] == 2,
        "{sync}"
    );

    let tag = "tag: tier\nkind: category\nsql: SELECT oneid, 'silver' AS value FROM customers";
    let plan = shop.run("plan -f", &[&shop.file("tier.yaml", tag)?])?;
    assert_eq!(items(&plan["deliveries"]).len(), 1, "{plan}");
    assert_eq!(plan["deliveries"][0]["name"], id);
    shop.apply(tag)?;
    shop.run("tag run", &[])?;
    shop.fails("delivery sync --wait", &[id], "is held")?;
    assert_eq!(shop.hook.state().sets["vip"].len(), 500);
    let sync = shop.run("delivery confirm-removals --wait", &[id])?;
    assert!(is_equal()? && sync["sync"]["members"] == 0, "{sync}");
    Ok(())
}

fn contacts_are_tagged(shop: &Shop) -> Result<()> {
    let wecom = tagma_fake_channels::Server::start(Wecom::default());
    let customers: Vec<String> = (0..150).map(|n| format!("wm{n}")).collect();
    let customers: Vec<&str> = customers.iter().map(String::as_str).collect();
    wecom.state().add_contacts("007", &customers);
    let (url, secret) = (wecom.url(), shop.file("wecom", SECRET)?);
    let settings = format!("{{corp_id: {CORP_ID}, secret: 'file:{secret}', endpoint: '{url}'}}");
    wecom.state().add_contacts("li", &["wm1"]);
    shop.apply(&format!(
        "connector: wecom\ntable: wecom_contacts\nschedule: '@daily'\nwecom: {settings}"
    ))?;
    shop.run("connector run wecom", &[])?;
    shop.apply(&format!(
        "channel: wecom\nkind: wecom_tags\nsettings: {settings}\n\
         address: wecom_contacts.external_userid\nstaff: wecom_contacts.staff"
    ))?;

    let audience = "EXISTS (SELECT 1 FROM wecom_contacts WHERE staff = 'li')";
    shop.run("deliver --wait --channel wecom --set vip", &[audience])?;
    let state = wecom.state();
    let tagged: Vec<String> = state.tags.keys().flat_map(|id| state.tagged(id)).collect();
    assert_eq!(tagged, ["007/wm1", "li/wm1"]);
    Ok(())
}

#[test]
fn a_crm_gets_the_tags_that_its_request_names() -> Result<()> {
    let (_server, shop) = Shop::on_server(2)?;
    let crm = tagma_fake_channels::Server::start(Gateway::default());
    let url = crm.url() + "/contacts/{{ address }}";
    let body = r#"{"level": "{{ tags.tier }}", "rank": {{ tags.n }}}"#;
    let settings = json!({"url": url, "method": "PUT", "body": body, "remove_url": url});
    let keys =
        json!({"channel": "crm", "kind": "http_sync", "address": "mobile", "settings": settings});
    shop.apply(&keys.to_string())?;
    shop.run("channel test crm", &[])?;
    let sync = "deliver TRUE --channel crm --set all --tags";
    shop.fails(sync, &["tier"], "`tags.n`")?;
    shop.fails(sync, &["tier,n,nosuch"], "nosuch")?;
    let preview = shop.run(sync, &["tier,n", "--preview"])?;
    assert!(
        text(&preview["request"])?.contains("/contacts/ADDRESS\n"),
        "{preview}"
    );
    shop.run(sync, &["tier,n", "--wait"])?;
    let expected = json!({
        "13800000000": {"level": "gold", "rank": 0},
        "13800000001": {"level": "silver", "rank": 1},
    });
    assert_eq!(json!(crm.state().contacts), expected);
    Ok(())
}
