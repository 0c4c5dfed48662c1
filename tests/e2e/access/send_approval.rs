//! Who may approve a large send or campaign, and the reports in money that follow.

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_tests::harness::wait_until;

use super::store::{Session, Store};
use crate::accounts::shell::{PASSWORD, Shell};

const DENIED: &str = "permission_denied";

const DEFINITIONS: &str = "
identifier: member
---
{table: members, kind: attributes, identifiers: {member: id}, columns: {age: int}}
---
table: orders
kind: events
time: at
identifiers: {member: id}
columns: {at: timestamp, amount: int}
---
{tag: age, kind: int, source: members.age}
---
{channel: sms, kind: sandbox, cost: 0.25}
";

/// Variant `y` skips the people without an age.
const CAMPAIGN: &str = "
campaign: spring
audience: 'TRUE'
start: {once: true}
holdout: 20
goal: {table: orders, value: amount}
steps:
  - {id: test, split: [{name: A, weight: 50, then: offer}, {name: B, weight: 50, then: pause}]}
  - id: offer
    send:
      channel: sms
      content: {text: Hello}
      variants: [{name: x}, {name: y, content: {text: '{{ age }}'}}]
  - {id: pause, wait: 1d}
";

fn shown(session: &Session, noun: &str, name: &str, key: &str, value: Value) -> Result<Value> {
    wait_until(&format!("{key} is {value}"), || {
        let shown = session.ask(&[noun, "show", name])?;
        let is_there = shown.pointer(key) == Some(&value);
        Ok(if is_there {
            Ok(shown)
        } else {
            Err(shown.to_string())
        })
    })
}

/// A user with the permissions `deliver` and `approve`.
fn reviewer(store: &Store) -> Result<Session> {
    let admin = Shell::new(&store.admin.endpoint)?.with_token(&store.admin.token)?;
    admin.ok("user create rita --role marketer --permit approve --password-stdin")?;
    let (_, token) = admin.logged_in("rita", PASSWORD)?.create_token("laptop")?;
    Ok(Session {
        token,
        ..store.admin.clone()
    })
}

fn a_send_is_approved(store: &Store, rita: &Session) -> Result<()> {
    let author = store.session(&["--role", "marketer"])?;
    let deliver = [
        "deliver",
        "TRUE",
        "--channel",
        "sms",
        "--content",
        "text=Hi",
    ];
    let plan = author.ask(&[&deliver[..], &["--dry-run"]].concat())?;
    assert_eq!(
        (&plan["cost"], &plan["needs_approval"]),
        (&json!(50.0), &json!(true))
    );
    author.fails(
        "conflict",
        &[&deliver[..], &["--max-audience", "199"]].concat(),
    )?;
    let later = ["--send-at", "2099-01-01 10:00"];
    let later = author.ask(&[&deliver[..], &later].concat())?;
    let later = later["id"].as_str().context("an ID")?;
    let created = author.ask(&deliver)?;
    assert_eq!(created["state"], "awaiting_approval");
    assert_eq!(created["approval"]["can_review"], false);

    let id = created["id"].as_str().context("an ID")?;
    let approve = |people: &'static str| ["delivery", "approve", id, "--people", people];
    author.fails(DENIED, &approve("200"))?;
    // The admin has created the author's token.
    let text = store.admin.fails(DENIED, &approve("200"))?;
    assert!(text.contains("counts as its creator"), "{text}");
    rita.fails("conflict", &approve("199"))?;
    assert_eq!(rita.ask(&approve("200"))?["approval"]["reviewer"], "rita");
    shown(&author, "delivery", id, "/state", json!("completed"))?;
    let report = author.ask(&["delivery", "report", id])?;
    assert_eq!(report["channels"][0]["cost"], 50.0);

    let rejected = rita.ask(&["delivery", "reject", later, "--note", "Too early"])?;
    assert_eq!(rejected["state"], "cancelled");
    assert_eq!(rejected["approval"]["note"], "Too early");
    wait_until("the approval is audited", || {
        let audit = store.admin.run(&["audit", "list", "--actor", "rita"])?.text;
        let has_it = audit.contains("approve") && audit.contains("requester");
        Ok(if has_it { Ok(()) } else { Err(audit) })
    })
}

fn a_campaign_and_its_edit_are_approved(store: &Store, rita: &Session) -> Result<()> {
    let admin = &store.admin;
    store.apply(CAMPAIGN)?;
    admin.ask(&["campaign", "start", "spring"])?;
    let approve = |cause: &str| -> Result<Value> {
        let pending = shown(rita, "campaign", "spring", "/approval/cause", json!(cause))?;
        let content = pending["approval"]["content_id"]
            .as_str()
            .context("an ID")?;
        let approve = ["campaign", "approve", "spring", "--people", "200"];
        admin.fails(DENIED, &[&approve[..], &["--content-id", content]].concat())?;
        rita.fails(
            "conflict",
            &[&approve[..], &["--content-id", "old"]].concat(),
        )?;
        rita.ask(&[&approve[..], &["--content-id", content]].concat())?;
        Ok(pending)
    };
    assert_eq!(approve("size")?["entered"], 0);
    shown(rita, "campaign", "spring", "/active", json!(200))?;
    let edited = store.file("spring.yaml", &CAMPAIGN.replace("wait: 1d", "wait: 2d"))?;
    let plan = admin.run(&["plan", "-f", &edited])?.text;
    assert!(plan.contains("second user has approved"), "{plan}");
    admin.ask(&["apply", "-f", &edited])?;
    assert_eq!(approve("edit")?["version"], 1);
    shown(rita, "campaign", "spring", "/version", json!(2)).map(drop)
}

/// Every arm's expression selects its people, also after merges.
fn the_arms_open_their_people(store: &Store) -> Result<()> {
    let admin = &store.admin;
    for number in 0..20 {
        let pair = [number, number + 100].map(|one| format!("member:m{one}"));
        admin.ask(&["identity", "merge", &pair[0], &pair[1]])?;
    }
    wait_until("the arms' expressions count their people", || {
        let report = admin.ask(&["campaign", "report", "spring"])?;
        let tests = report["comparisons"].as_array().context("tests")?;
        let mut arms = Vec::new();
        for arm in tests
            .iter()
            .flat_map(|test| test["arms"].as_array())
            .flatten()
        {
            let people = &arm["row"]["people"];
            let counted = admin.ask(&["count", people["expr"].as_str().context("a text")?])?;
            let is_exact = counted["count"] == people["count"];
            arms.push((arm["row"]["name"].clone(), is_exact));
        }
        let expected = ["A", "B", "x", "y"].map(|name| (json!(name), true));
        Ok(if arms == expected {
            Ok(())
        } else {
            Err(format!("{arms:?}"))
        })
    })
}

#[test]
fn large_sends_and_campaigns_need_a_second_user() -> Result<()> {
    let store = Store::empty(&[])?;
    let admin = &store.admin;
    store.apply(DEFINITIONS)?;
    let rows = (0..200).map(|n| format!("m{n},{}\n", if n % 3 == 0 { "" } else { "30" }));
    let members = format!("id,age\n{}", String::from_iter(rows));
    store.load("members", "m.csv", &members)?;
    admin.ask(&["tag", "run"])?;
    admin.ask(&["delivery", "policy", "--approve-above", "100"])?;
    let rita = reviewer(&store)?;
    a_send_is_approved(&store, &rita)?;
    a_campaign_and_its_edit_are_approved(&store, &rita)?;
    the_arms_open_their_people(&store)
}
