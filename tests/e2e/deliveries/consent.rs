//! A bound column decides who gets marketing, and an opt-out holds in every spelling.

use anyhow::{Context, Result};
use serde_json::json;
use tagma_tests::harness::{wait_for_ok, wait_until};

use super::shop::{Shop, people, phone};

const PREFERENCES: &str = "
table: preferences
kind: attributes
identifiers: {member_no: member_no}
columns: {marketing_consent: text}
";
const SEND: &str = "deliver TRUE --wait --channel hook --content text=Hi";

#[test]
fn a_bound_column_stops_marketing_and_an_old_file_does_not_undo_a_withdrawal() -> Result<()> {
    let (_server, shop) = Shop::on_server(4)?;
    shop.channel("hook", "webhook", "")?;
    shop.apply(PREFERENCES)?;
    let load = |rows: &str| {
        shop.load(
            "preferences",
            &format!("member_no,marketing_consent\n{rows}"),
        )
    };
    let reached = |flags: &[&str]| shop.run(SEND, flags).map(|_| shop.take_addresses());
    load("M0,Yes\nM1,yes\nM2,no\n")?;
    let proposed = shop.run("consent columns", &[])?["columns"][0].take();
    assert_eq!(proposed["state"], "bound");
    assert_eq!(proposed["agrees"], json!(["yes"]));

    let typo = "consent bind preferences.marketing_consent --blank refuses --agrees yse";
    shop.fails(typo, &[], "values from yes, no")?;
    // Only a new binding is checked for typos: a changed one may add a held file's spelling.
    shop.run("consent unbind preferences.marketing_consent", &[])?;
    let bound = shop.run(typo, &["--agrees", "yes"])?;
    assert!(bound["warnings"].to_string().contains("`yse`"), "{bound}");

    let bind = "consent bind preferences.marketing_consent --agrees YES --blank";
    shop.run(bind, &["refuses"])?;
    assert_eq!(people(&shop.run(SEND, &[])?["outcomes"], "no_consent"), 2);
    assert_eq!(shop.take_addresses(), [0, 1].map(phone));
    check_exports(&shop)?;

    load("M1,no\n")?;
    assert_eq!(reached(&[])?, [phone(0)]);
    load("M1,yes\nM0,Yes\nM2,no\n")?;
    assert_eq!(reached(&[])?, [phone(0)]);
    assert_eq!(reached(&["--service"])?, [0, 1, 2, 3].map(phone));

    let shown = shop.run("consent show --person member_no:M1", &[])?;
    assert_eq!(shown["history"][2]["unordered"], true, "{shown}");
    let planned = shop.run(
        "deliver TRUE --dry-run --channel hook --content text=Hi",
        &[],
    )?;
    assert!(planned.to_string().contains("(accounts: 1)"), "{planned}");

    load("M0,no\n")?;
    let wrong = shop.run("load list", &[])?["loads"][0]["id"].to_string();
    assert_eq!(shop.run("load undo", &[&wrong])?["refusals_kept"], 1);
    assert!(reached(&[])?.is_empty());
    let lifted = shop.run("consent lift --reason mistake --load", &[&wrong])?;
    assert!(lifted["without_consent"].is_null(), "{lifted}");
    assert_eq!(reached(&[])?, [phone(0)]);
    wait_until("audiences show the two refusals", || {
        let refusing = "EXISTS (SELECT 1 FROM consent_history WHERE refuses)";
        let count = shop.client.count(refusing).unwrap_or_default();
        Ok((count == 2).then_some(()).ok_or(count.to_string()))
    })?;

    shop.run(bind, &["agrees", "--latest-row"])?;
    assert_eq!(reached(&[])?, [0, 1, 3].map(phone));
    let lift = "consent lift --column preferences.marketing_consent --reason mistake";
    shop.fails(lift, &[], "is still bound")?;
    let unbound = shop.run("consent unbind preferences.marketing_consent", &[])?;
    assert!(unbound.to_string().contains("(accounts: 1)"), "{unbound}");
    shop.fails(SEND, &[], "may record consent")?;
    shop.run("consent unbind preferences.marketing_consent --ignore", &[])?;
    assert_eq!(reached(&[])?, [0, 1, 3].map(phone));
    assert_eq!(shop.run(lift, &[])?["lifted"], 1);
    assert_eq!(reached(&[])?.len(), 4);
    shop.fails(
        "consent bind preferences.other --blank agrees",
        &[],
        "preferences.other",
    )
}

#[test]
fn an_export_through_a_follower_is_judged_by_the_record_of_the_leader() -> Result<()> {
    let (cluster, mut shop) = Shop::on_cluster(4)?;
    shop.apply(PREFERENCES)?;
    shop.load(
        "preferences",
        "member_no,marketing_consent\nM0,yes\nM1,yes\nM2,no\n",
    )?;
    let bind = "consent bind preferences.marketing_consent --agrees yes --blank refuses";
    shop.run(bind, &[])?;
    let leader = cluster.client().status()?["leader"].as_u64();
    shop.client = cluster.client_of(leader.context("no leader")? % 3 + 1)?;
    wait_for_ok("the follower has the binding", || check_exports(&shop))
}

#[test]
fn a_send_warns_of_a_computed_address_that_is_no_identifier() -> Result<()> {
    let (_server, shop) = Shop::on_server(1)?;
    shop.apply(
        "tag: computed_phone\nkind: text\nsql: SELECT oneid, trim(phone) AS value FROM customers",
    )?;
    shop.run("tag run", &[])?;
    for (address, warns) in [("computed_phone", true), ("mobile", false)] {
        shop.apply(&format!(
            "channel: {address}\nkind: sandbox\naddress: {address}"
        ))?;
        let planned = shop.run(
            "deliver TRUE --dry-run --content text=Hi --channel",
            &[address],
        )?;
        let has_warning = planned.to_string().contains("is a computed tag");
        assert_eq!(has_warning, warns, "{planned}");
    }
    Ok(())
}

/// Of four people, one has said no and one nothing.
fn check_exports(shop: &Shop) -> Result<()> {
    let directory = tempfile::tempdir()?;
    let file = directory.path().join("people.csv").display().to_string();
    let export = "members TRUE --strict --overwrite --out";
    assert_eq!(shop.run(export, &[&file])?["count"], 4);
    assert_eq!(shop.run(export, &[&file, "--with=mobile"])?["omitted"], 2);
    for (purpose, omitted) in [("marketing", 2), ("service", 0), ("operations", 0)] {
        let written = shop.run(export, &[&file, "--purpose", purpose])?;
        assert_eq!(written["omitted"], omitted, "{purpose}");
        assert_eq!(written["count"], 4 - omitted, "{purpose}");
    }
    Ok(())
}

#[test]
fn an_opt_out_in_international_form_stops_messages_to_the_national_form() -> Result<()> {
    let (_server, shop) = Shop::on_server(2)?;
    shop.apply("identifier: phone\nnormalize: phone\nregion: GB\npriority: 2")?;
    shop.load("customers", "member_no,phone\nM0,07911 123456\n")?;
    shop.channel("hook", "webhook", "")?;
    shop.run("consent set hook opted_out +447911123456", &[])?;
    shop.run(SEND, &[])?;
    assert_eq!(shop.take_addresses(), [phone(1)]);

    // An export also omits a person who is loaded after the opt-out.
    shop.run("consent set hook opted_out +447911123457", &[])?;
    shop.load("customers", "member_no,phone\nM7,07911 123457\n")?;
    let directory = tempfile::tempdir()?;
    let file = directory.path().join("people.csv").display().to_string();
    let written = shop.run("members TRUE --purpose marketing --out", &[&file])?;
    assert_eq!(written["omitted"], 2);
    assert_eq!(written["count"], 1);
    Ok(())
}
