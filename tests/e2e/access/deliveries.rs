//! Channel and campaign documents in `apply` and `plan`, and who sees and changes deliveries.

use anyhow::{Context, Result};
use serde_json::json;

use super::store::{Session, Store};

const DENIED: &str = "permission_denied";

/// Its rate keeps a delivery to more than one person active.
const CHANNEL: &str = "
channel: slow
kind: sandbox
address: members.mobile
rate: [{people: 1, per: 1d}]
";

const CAMPAIGN: &str = "
campaign: later
audience: segment('fans')
start: {at: '2099-01-01 00:00:00'}
goal: {table: orders, where: amount > 0, value: amount}
steps:
  - send: {channel: slow, content: {text: 'Hi {{ pastime }}'}}
";

const INPUTS: &str = "
tag: pastime
kind: text
source: members.hobby
---
segment: fans
expr: segment('north') AND list('golfers')
";

/// The arguments that apply or plan these documents.
fn with_file(store: &Store, verb: &str, documents: &[&str]) -> Result<Vec<String>> {
    let file = store.file("documents.yaml", &documents.join("---"))?;
    let words = verb.split(' ').chain(["-f", file.as_str()]);
    Ok(words.map(str::to_owned).collect())
}

/// Submits documents, and returns the output. `error` is the expected kind of error.
fn submit(
    store: &Store,
    session: &Session,
    verb: &str,
    documents: &[&str],
    error: Option<&str>,
) -> Result<String> {
    let arguments = with_file(store, verb, documents)?;
    let output = session.run(&Vec::from_iter(arguments.iter().map(String::as_str)))?;
    assert_eq!(output.error.as_deref(), error, "{verb}: {}", output.text);
    Ok(output.text)
}

fn documents_are_checked_and_applied_together(store: &Store) -> Result<()> {
    let apply = |documents: &[&str], error| submit(store, &store.admin, "apply", documents, error);
    for (right, wrong, problem) in [
        ("segment('fans')", "segment('fanz')", "fanz"),
        ("{{ pastime }}", "{{ pasttime }}", "pasttime"),
        ("channel: slow", "channel: fast", "no channel `fast`"),
        ("text:", "txet:", "txet"),
        ("value: amount", "value: amonut", "amonut"),
        ("steps:", "layer: rawid_copy\nsteps:", "cannot be a `layer`"),
        ("steps:", "stesp:", "stesp"),
    ] {
        let campaign = CAMPAIGN.replace(right, wrong);
        let text = apply(&[INPUTS, CHANNEL, &campaign], Some("invalid"))?;
        assert!(text.contains(problem), "{text}");
    }
    assert!(!store.admin.run(&["channel", "list"])?.text.contains("slow"));
    let typo = CHANNEL.replace("mobile", "mobil");
    let text = submit(store, &store.admin, "plan", &[&typo], None)?;
    assert!(
        text.contains("`members.mobil`, which does not exist"),
        "{text}"
    );
    let text = apply(&[CAMPAIGN, CHANNEL, INPUTS], None)?;
    assert!(!text.contains("does not exist"), "{text}");
    store.admin.ask(&["tag", "run", "pastime"]).map(drop)
}

fn only_changes_need_a_permission(store: &Store, marketer: &Session) -> Result<()> {
    let engineer = store.session(&["--role", "engineer"])?;
    let text = submit(store, &engineer, "apply", &[CHANNEL, CAMPAIGN], None)?;
    assert!(
        text.contains("unchanged") && !text.contains("\"changed"),
        "{text}"
    );
    let [channel, campaign] = [CHANNEL, CAMPAIGN].map(|text| format!("{text}title: New\n"));
    for verb in ["plan", "apply"] {
        let text = submit(store, marketer, verb, &[&channel], Some(DENIED))?;
        assert!(text.contains("manage_channels"), "{text}");
        submit(store, &engineer, verb, &[&campaign], Some(DENIED))?;
    }
    let text = submit(store, marketer, "plan", &[&campaign], None)?;
    assert!(text.contains("New"), "{text}");
    submit(store, marketer, "apply", &[&campaign], None)?;
    let scoped = store.session(&["--role", "marketer", "--scope", "store = 'north'"])?;
    submit(store, &scoped, "apply", &[CAMPAIGN], Some(DENIED))?;
    scoped.fails(DENIED, &["campaign", "start", "later"])?;
    scoped.fails(DENIED, &["delete", "campaign", "later"])?;
    let address = |session: &Session| {
        let listed = session.run(&["channel", "list"])?.text;
        anyhow::Ok(listed.contains("members.mobile"))
    };
    assert_eq!((address(&store.admin)?, address(marketer)?), (true, false));
    let receipts = "{table: receipts, kind: events, time: at, sensitivity: {voucher: restricted}, \
                    identifiers: {phone: mobile}, columns: {at: timestamp, voucher: text}}";
    submit(store, &store.admin, "apply", &[receipts], None)?;
    for words in [
        "coupon create gifts",
        "coupon value gifts 5 --table receipts --column voucher",
    ] {
        store.admin.ask(&Vec::from_iter(words.split(' ')))?;
    }
    for (session, sees) in [(&store.admin, true), (marketer, false)] {
        let listed = session.ask(&["coupon", "list"])?.to_string();
        assert_eq!(listed.contains("voucher"), sees, "{listed}");
    }
    Ok(())
}

fn inputs_of_an_active_campaign_stay(store: &Store) -> Result<()> {
    let admin = &store.admin;
    admin.ask(&["campaign", "start", "later"])?;
    for deletion in [
        ["tag", "delete", "pastime"],
        ["delete", "segment", "fans"],
        ["delete", "channel", "slow"],
    ] {
        let text = admin.fails("conflict", &deletion)?;
        assert!(text.contains("later"), "{text}");
    }
    let north = "segment: north\nexpr: store = 'east'\n";
    let plan = admin.ask(&["plan", "-f", &store.file("north.yaml", north)?])?;
    let affected = &plan["deliveries"][0];
    assert_eq!(affected["name"], "later", "{plan}");
    assert_eq!(affected["reads"], json!(["segment north"]), "{plan}");
    let other = "segment: spenders\nexpr: spent > 60\n";
    let text = submit(store, admin, "plan", &[other], None)?;
    assert!(!text.contains("later"), "{text}");
    let text = submit(store, admin, "apply --prune", &[CHANNEL], Some("conflict"))?;
    assert!(text.contains("later"), "{text}");
    an_edit_needs_the_editors_own_clearance(store)?;
    admin.ask(&["campaign", "end", "later"])?;
    admin.ask(&["delete", "segment", "fans"]).map(drop)
}

/// The campaign runs with the rights of the administrator who started it.
fn an_edit_needs_the_editors_own_clearance(store: &Store) -> Result<()> {
    let marketer = store.session(&["--role", "marketer"])?;
    for tag in ["illness", "rawid_copy"] {
        let campaign = CAMPAIGN.replace("pastime", tag);
        submit(store, &marketer, "apply", &[&campaign], Some(DENIED))?;
    }
    let campaign = CAMPAIGN.replace("Hi", "Hello");
    let text = submit(store, &marketer, "apply", &[&campaign], None)?;
    assert!(text.contains("the new texts of step 1 apply"), "{text}");
    Ok(())
}

fn deliveries_are_as_confidential_as_their_inputs(store: &Store, marketer: &Session) -> Result<()> {
    let deliver = |session: &Session, audience: &str| {
        let created = session.ask(&["deliver", audience, "--channel=slow", "--content=text=Hi"])?;
        anyhow::Ok(created["id"].as_str().context("no ID")?.to_owned())
    };
    let scoped = store.session(&["--role", "marketer", "--scope", "store = 'north'"])?;
    let ids = [
        deliver(&store.admin, "illness = 'illness1' AND pastime = 'golf'")?,
        deliver(marketer, "hobby = 'golf'")?,
        deliver(&scoped, "hobby = 'golf'")?,
    ];
    for (session, expected) in [
        (&store.admin, [true, true, true]),
        (marketer, [false, true, true]),
        (&scoped, [false, false, true]),
    ] {
        let listed = session.run(&["delivery", "list"])?.text;
        assert_eq!(ids.each_ref().map(|id| listed.contains(id)), expected);
    }
    let layered = "audience: 'TRUE'\nchannel: slow\ncontent: {text: Hi}\nlayer: rawid_copy\n";
    let text = submit(store, &store.admin, "deliver", &[layered], Some("invalid"))?;
    assert!(text.contains("cannot be a `layer`"), "{text}");
    for verb in ["show", "pause", "report"] {
        marketer.fails("not_found", &["delivery", verb, &ids[0]])?;
    }
    let engineer = store.session(&["--role", "engineer"])?;
    let text = engineer.fails("conflict", &["tag", "delete", "pastime"])?;
    assert!(
        text.contains("may not see") && !text.contains(&ids[0]),
        "{text}"
    );
    scoped.fails(
        DENIED,
        &["consent", "set", "slow", "opted_in", "13800130001"],
    )?;
    let lift = ["consent", "lift", "slow", "13800130001"];
    assert!(marketer.fails(DENIED, &lift)?.contains("manage_channels"));
    assert_eq!(store.admin.ask(&lift)?["lifted"], 0);
    let audit = store
        .admin
        .run(&["audit", "list", "--category", "export"])?
        .text;
    assert!(
        audit.contains(&ids[0]) && audit.contains("illness = ?"),
        "{audit}"
    );
    for id in &ids {
        store.admin.ask(&["delivery", "cancel", id])?;
    }
    Ok(())
}

#[test]
fn channels_campaigns_and_deliveries_respect_permissions_and_lineage() -> Result<()> {
    let store = Store::open(&[])?;
    let marketer = store.session(&["--role", "marketer"])?;
    documents_are_checked_and_applied_together(&store)?;
    only_changes_need_a_permission(&store, &marketer)?;
    inputs_of_an_active_campaign_stay(&store)?;
    deliveries_are_as_confidential_as_their_inputs(&store, &marketer)?;

    let kept = "channel: kept\nkind: sandbox\n";
    submit(&store, &store.admin, "apply --prune", &[kept], None)?;
    let channels = store.admin.run(&["channel", "list"])?.text;
    assert!(
        channels.contains("kept") && !channels.contains("slow"),
        "{channels}"
    );
    let campaigns = store.admin.run(&["campaign", "list"])?.text;
    assert!(!campaigns.contains("later"), "{campaigns}");
    Ok(())
}
