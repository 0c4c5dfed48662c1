//! The launch summary, what stops a launch, and the default purpose of exports.

use anyhow::Result;
use serde_json::{Value, json};
use tagma_tests::harness::wait_for_value;

use super::shop::{Shop, phone};

const DOCUMENTS: &str = "
table: preferences
kind: attributes
identifiers: {member_no: member_no}
columns: {marketing_consent: text}
---
{tag: reach, kind: text, sql: 'SELECT oneid, trim(phone) AS value FROM customers'}
---
{tag: has_phone, kind: bool, sql: 'SELECT oneid, phone IS NOT NULL AS value FROM customers'}
";

/// Customer 1 refuses all marketing.
fn refuse(shop: &Shop) -> Result<()> {
    shop.apply(DOCUMENTS)?;
    shop.load(
        "preferences",
        "member_no,marketing_consent\nM0,yes\nM1,no\n",
    )?;
    let bind = "consent bind preferences.marketing_consent --agrees yes --blank agrees";
    shop.run(bind, &[])?;
    shop.run("tag run", &[]).map(drop)
}

fn campaign(shop: &Shop, start: &Value, step: &Value) -> Result<()> {
    let keys = json!({"campaign": "c", "audience": "TRUE", "start": start, "steps": [step]});
    shop.apply(&keys.to_string()).map(drop)
}

#[test]
fn an_export_is_marketing_only_if_it_has_contact_details() -> Result<()> {
    let (_server, shop) = Shop::on_server(4)?;
    refuse(&shop)?;
    shop.run("privacy refuse sharing member_no:M2", &[])?;
    let file = shop.file("people.csv", "")?;
    for (flags, omitted) in [
        ("--with tier,has_phone --identifiers member_no", None),
        ("--with mobile", Some(2)),
        ("--with reach", Some(2)),
        ("--with mobile --internal", Some(1)),
        ("--with mobile --purpose operations", Some(0)),
    ] {
        let written = shop.run(&format!("members TRUE --overwrite {flags} --out"), &[&file])?;
        assert_eq!(written["omitted"].as_u64(), omitted, "{flags}");
        assert_eq!(written["count"], 4 - omitted.unwrap_or(0), "{flags}");
    }
    shop.run("members n<2 --overwrite --with mobile --out", &[&file])?;
    let rows = std::fs::read_to_string(&file)?;
    assert!(rows.contains(&phone(0)) && !rows.contains(&phone(1)));
    Ok(())
}

#[test]
fn contact_details_under_any_name_are_recognized_by_their_values() -> Result<()> {
    let (_server, shop) = Shop::on_server(4)?;
    shop.apply(
        "{table: cards, kind: attributes, identifiers: {member_no: member_no}, \
         columns: {cell: text, inbox: text, city: text, home: text, card_no: text}}\n---\n\
         {tag: home, kind: text, source: cards.home}\n---\n\
         {tag: card_no, kind: text, source: cards.card_no}\n---\n\
         {tag: cell, kind: text, source: cards.cell}\n---\n\
         {tag: inbox, kind: text, source: cards.inbox}\n---\n\
         {tag: city, kind: text, source: cards.city}",
    )?;
    let rows = "member_no,cell,inbox,city,home,card_no\n\
                M0,none,a@example.com,Oslo,020 7946 0958,0001-2345-67\n\
                M1,+1 (415) 555-0100,b@example.com,Rome,(415) 555-0101,0001-2345-68\n";
    shop.load("cards", rows)?;
    refuse(&shop)?;
    let file = shop.file("people.csv", "")?;
    for (tag, omitted) in [
        ("cell", Some(1)),
        ("inbox", Some(1)),
        ("home", Some(1)),
        ("city", None),
        ("card_no", None),
    ] {
        let command = format!("members TRUE --overwrite --with {tag} --out");
        let written = shop.run(&command, &[&file])?;
        assert_eq!(written["omitted"].as_u64(), omitted, "{tag}");
    }
    Ok(())
}

#[test]
fn the_summary_has_the_owners_of_tasks_and_says_what_is_not_set() -> Result<()> {
    let (_server, shop) = Shop::on_server(4)?;
    let task = json!({"task": {"assignee": "tier", "reason": "Call"}});
    campaign(&shop, &json!({"once": true}), &task)?;
    let summary = shop.run("campaign start c --dry-run", &[])?;
    assert_eq!(summary["unset"], json!(["goal", "consent"]));
    assert_eq!(summary["actions"][0]["recipients"], 4);

    refuse(&shop)?;
    let summary = shop.run("campaign start c --dry-run", &[])?;
    let action = &summary["actions"][0];
    assert_eq!(summary["unset"], json!(["goal"]));
    assert_eq!(action["removed"][0]["reason"], "no_consent");
    assert_eq!(action["removed"][0]["people"], 1);
    let facts = ["reason: Call", "tasks of gold: 2", "tasks of silver: 1"];
    assert_eq!(action["facts"], json!(facts));
    assert_eq!(shop.run("campaign show c", &[])?["state"], "draft");
    Ok(())
}

#[test]
fn a_key_or_an_owner_that_is_always_empty_stops_the_launch() -> Result<()> {
    let (_server, shop) = Shop::on_server(2)?;
    shop.apply("{tag: owner, kind: category, manual: true}")?;
    shop.load("orders", "member_no,amount,at\nM0,,2026-03-02T10:00:00Z\n")?;
    let start = json!({"event": {"table": "orders", "key": "amount"}});
    let task = json!({"task": {"assignee": "owner", "reason": "Call"}});
    campaign(&shop, &start, &task)?;
    for command in ["campaign start c --dry-run", "campaign start c"] {
        shop.fails(command, &[], "has a value in the key `amount`")?;
    }
    shop.order(&[1], 7)?;
    shop.fails("campaign start c", &[], "has a value in tag `owner`")?;
    shop.run("tag set owner ann --person member_no:M0", &[])?;
    wait_for_value("the owner is served", 1, || {
        Ok(shop.run("count", &["owner IS NOT NULL"])?["count"].take())
    })?;
    shop.run("campaign start c", &[]).map(drop)
}

#[test]
fn drawing_a_control_group_names_the_sets_that_lose_people() -> Result<()> {
    let (_server, shop) = Shop::on_server(10)?;
    shop.channel("ads", "webhook_sync", "")?;
    let sync = "deliver TRUE --wait --channel ads --every 1h --set";
    shop.run(sync, &["offers"])?;
    shop.run(sync, &["crm", "--purpose", "operations"])?;
    let drawn = shop.run("delivery control-group 20", &[])?;
    let expected = "the control group gets no marketing, so about 2 people will be deleted from \
                    set `offers` on channel `ads`";
    assert_eq!(drawn["warnings"], json!([expected]));
    let repeated = shop.run("delivery control-group 20", &[])?;
    assert_eq!(repeated["warnings"], Value::Null);
    Ok(())
}

#[test]
fn an_export_obeys_the_media_of_its_contact_details() -> Result<()> {
    let (_server, shop) = Shop::on_server(4)?;
    shop.apply(
        "{table: cards, kind: attributes, identifiers: {member_no: member_no}, \
         columns: {email: text, accepts_email_marketing: text, accepts_sms_marketing: text}}\n\
         ---\n{tag: email, kind: text, source: cards.email}",
    )?;
    let rows = "member_no,email,accepts_email_marketing,accepts_sms_marketing\n\
                M0,a@example.com,yes,no\nM1,b@example.com,yes,no\n\
                M2,c@example.com,no,yes\nM3,d@example.com,yes,yes\n";
    shop.load("cards", rows)?;
    shop.run("tag run", &[])?;
    let file = shop.file("people.csv", "")?;
    for (tags, omitted) in [("email", 1), ("mobile", 2), ("email,mobile", 3)] {
        let command = format!("members TRUE --overwrite --with {tags} --out");
        assert_eq!(shop.run(&command, &[&file])?["omitted"], omitted, "{tags}");
    }
    // A number that is also the address of another medium can reach anyone there.
    shop.apply("{channel: app, kind: sandbox, medium: push, address: customers.phone}")?;
    let written = shop.run("members TRUE --overwrite --with mobile --out", &[&file])?;
    assert_eq!(written["omitted"], 3);
    // A STOP blocks only the service messages of its medium.
    shop.apply("{channel: texts, kind: sandbox, medium: sms, address: customers.phone}")?;
    super::replies::forward_reply(&shop.client, "texts", &phone(3), "STOP")?;
    for (tags, omitted) in [("email", 0), ("mobile", 1)] {
        let command = format!("members TRUE --overwrite --purpose service --with {tags} --out");
        assert_eq!(shop.run(&command, &[&file])?["omitted"], omitted, "{tags}");
    }
    Ok(())
}
