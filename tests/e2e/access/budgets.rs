//! Daily budgets of people and of partner results, across tokens and a restart.

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_tests::harness::{wait_for_ok, wait_until, words};

use super::{
    ownership::{ask, denied, partner_file, user},
    store::{Customer, PEOPLE, Session, Store},
};
use crate::documents::editor::Editor;

const SPENT: &str = "may see 10 people a day";

const DOCUMENTS: &str = "
{channel: box, kind: sandbox}
---
campaign: calls
audience: spent = 500
start: {once: true}
steps: [{task: {assignee: store, reason: 'Spent {{ spent }}'}}]
";

/// The phone of the customer who spent this amount, as a person reference.
fn phone(spent: u64) -> Result<String> {
    let customer = Customer::all().find(|one| one.spent() == spent);
    Ok(format!(
        "phone:{}",
        customer.context("no customer")?.phone()
    ))
}

fn members(store: &Store, audience: &str) -> Result<String> {
    let out = store.file("out.csv", "")?;
    Ok(format!("members {audience} --out {out} --overwrite"))
}

/// The details of an actor's audit records with this action and outcome, newest first.
fn audited(store: &Store, actor: &str, action: &str, outcome: &str) -> Result<Vec<Value>> {
    let list = format!("audit list --actor {actor} --action Budget/{action}");
    let listed = ask(&store.admin, &list)?;
    let records = listed["records"].as_array().context("no records")?.iter();
    let records = records.filter(|one| one["outcome"] == outcome);
    Ok(records.map(|one| one["details"].clone()).collect())
}

/// Spends all of the budget on the people who spent less than 10.
fn people_count_once(store: &Store, ann: &Session) -> Result<()> {
    ask(ann, &members(store, "spent<6")?)?;
    denied(ann, &members(store, "spent<11")?, "needs 5 and 4 are left")?;
    let secret = ask(ann, "token create script")?["secret"].clone();
    let script = Session {
        token: secret.as_str().context("no secret")?.to_owned(),
        ..ann.clone()
    };
    ask(&script, &members(store, "spent<9")?)?;
    ask(ann, &format!("profile {}", phone(9)?))?;
    ask(ann, &members(store, "spent<10")?)?;
    denied(
        &script,
        &members(store, "spent<11")?,
        "needs 1 and 0 are left",
    )?;

    let details = |cost: &str, used: &str| json!({"cost": cost, "used": used, "limit": "10"});
    let granted = [details("1", "10"), details("3", "9"), details("6", "6")];
    let rejected = [details("1", "10"), details("5", "6")];
    wait_until("the budget is audited", || {
        let found = audited(store, "ann", "People", "permission_denied")?;
        Ok(if found == rejected {
            Ok(())
        } else {
            Err(format!("{found:?}"))
        })
    })?;
    assert_eq!(audited(store, "ann", "People", "ok")?, granted);
    Ok(())
}

async fn no_call_shows_another_person(store: &Store, ann: &Session) -> Result<()> {
    let (admin, other) = (&store.admin, phone(500)?);
    store.apply(DOCUMENTS)?;
    ask(admin, "campaign start calls")?;
    ask(
        admin,
        "deliver spent=500 --wait --channel=box --content=text=Hi",
    )?;
    let task = wait_until("the task exists", || {
        let listed = ask(admin, "task list")?;
        let id = listed["tasks"][0]["id"].as_str().map(str::to_owned);
        Ok(id.ok_or(listed.to_string()))
    })?;
    let oneid = ask(admin, &format!("profile {other}"))?["oneid"].to_string();
    for command in [
        format!("profile {other}"),
        format!("profile oneid:{oneid}"),
        format!("contains TRUE --person {other}"),
        format!(
            "contains TRUE --person {} --person oneid:{oneid}",
            phone(0)?
        ),
        format!("explain TRUE --person {other}"),
        format!("identity explain {other}"),
        format!("lookalike spent>600 --person {other}"),
        "deliver spent=500 --channel=box --content=text=Hi --preview".to_owned(),
        "deliver spent=500 --channel=box --content=text=Hi --test-to 13900000000".to_owned(),
        "channel inbox box".to_owned(),
        "task list".to_owned(),
    ] {
        denied(ann, &command, SPENT)?;
    }
    let completed = ask(ann, &format!("task complete {task} reached"))?.to_string();
    assert!(completed.contains("reached"), "{completed}");
    assert!(
        !completed.contains(&oneid) && !completed.contains("Spent"),
        "{completed}"
    );

    let file = store.file("plan.yaml", "{segment: one, expr: spent = 500}")?;
    let plan = |session| ask(session, &format!("plan -f {file}")).map(|plan| plan.to_string());
    assert!(plan(admin)?.contains(&oneid));
    assert!(plan(ann)?.contains(SPENT) && !plan(ann)?.contains(&oneid));
    let editor = Editor::new(&ann.endpoint, Some(&ann.token))?;
    let preview = editor
        .preview(&json!({"source": "members.store"}), 20)
        .await?;
    assert_eq!((preview.with_value, preview.people.len()), (PEOPLE, 0));
    assert!(preview.warnings.concat().contains(SPENT), "{preview:?}");
    Ok(())
}

fn programs_look_up_known_customers_freely(store: &Store) -> Result<()> {
    let program = store.session(&words("--role service --deny export"))?;
    ask(&program, &members(store, "spent<10")?)?;
    let (first, second) = (phone(500)?, phone(501)?);
    ask(
        &program,
        &format!("contains TRUE --person {first} --person {second}"),
    )?;
    let oneid = ask(&program, &format!("profile {first}"))?["oneid"].to_string();
    denied(&program, &format!("profile oneid:{oneid}"), SPENT)?;
    let marketer = store.session(&words("--role marketer"))?;
    ask(&marketer, &members(store, "TRUE")?).map(drop)
}

fn partner_results_are_limited(store: &Store, ann: &Session) -> Result<()> {
    let import = |name| {
        anyhow::Ok(format!(
            "partner import {name} {} --id phone",
            partner_file(store)?
        ))
    };
    ask(ann, &import("gym")?)?;
    let overlaps = "partner show gym --overlap spent<600 --overlap spent<601";
    ask(ann, overlaps)?;
    denied(ann, overlaps, "needs 3 and 1 are left")?;
    ask(ann, "lookalike --partner gym")?;
    for command in [
        "partner show gym",
        "lookalike --partner gym --size 60 --save like",
        &import("again")?,
    ] {
        denied(ann, command, "may see 5 partner results a day")?;
    }
    ask(ann, "partner list")?;
    for _ in 0..2 {
        ask(&store.admin, overlaps)?;
    }
    let expected = json!({"cost": "1", "used": "5", "limit": "5", "partner": "gym"});
    wait_until("the budget is audited", || {
        let found = audited(store, "ann", "PartnerResults", "ok")?;
        Ok(if found.first() == Some(&expected) {
            Ok(())
        } else {
            Err(format!("{found:?}"))
        })
    })
}

/// A time zone in which it is about noon, so that the day does not end during the test.
pub(super) fn zone_at_noon() -> Result<String> {
    let hour = std::time::UNIX_EPOCH.elapsed()?.as_secs() / 3_600 % 24;
    Ok(format!("Etc/GMT{:+}", hour.cast_signed() - 12))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_caller_without_export_sees_a_limited_number_of_people_a_day() -> Result<()> {
    let zone = zone_at_noon()?;
    let flags = format!("--daily-people 10 --daily-partner-results 5 --timezone {zone}");
    let mut store = Store::open(&words(&flags))?;
    let ann = user(
        &store,
        "ann",
        "--role marketer --deny export --permit deliver",
    )
    .await?;
    people_count_once(&store, &ann)?;
    no_call_shows_another_person(&store, &ann).await?;
    programs_look_up_known_customers_freely(&store)?;
    partner_results_are_limited(&store, &ann)?;

    store.server.relaunch(None)?;
    wait_for_ok("the server responds", || ask(&ann, "count TRUE"))?;
    ask(&ann, &members(&store, "spent<10")?)?;
    denied(&ann, &members(&store, "spent<11")?, SPENT)?;
    denied(&ann, "partner show gym", "5 partner results")
}
