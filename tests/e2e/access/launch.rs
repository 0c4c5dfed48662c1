//! The launch check on every path, its strict forms, and the explanation of a campaign.

use anyhow::{Result, ensure};
use tagma_tests::harness::wait_until;

use super::store::{Customer, Store};

const DOCUMENTS: &str = "
{channel: box, kind: sandbox}
---
{channel: local, kind: sandbox, quiet_hours: {from: '01:00', to: '01:01', timezone: Asia/Tokyo}}
---
{tag: born, first: {table: orders, value: date}}
---
campaign: offer
audience: spent < 10 AND NOT store = 'North'
start: {once: true}
steps: [{send: {channel: box, content: {text: hi}}}]
";

const MISSPELLED: &str = "spent < 10 AND NOT store = 'North'";

fn deliver<'a>(audience: &'a str, channel: &'a str, flag: &'a str) -> [&'a str; 7] {
    [
        "deliver",
        audience,
        "--channel",
        channel,
        "--content",
        "text=hi",
        flag,
    ]
}

#[test]
fn every_launch_reports_its_warnings_and_a_campaign_explains_itself() -> Result<()> {
    let store = Store::open(&[])?;
    let admin = &store.admin;
    store.apply(DOCUMENTS)?;
    admin.ask(&["tag", "run"])?;
    let out = store.file("out", "")? + ".csv";
    let unknown = "no person has the value 'North'";
    for (command, warning) in [
        (&deliver(MISSPELLED, "box", "--wait")[..], unknown),
        (&["members", MISSPELLED, "--out", &out], unknown),
        (&["segment", "freeze", MISSPELLED, "--as", "few"], unknown),
        (&["campaign", "start", "offer"], unknown),
        (
            &deliver("days_until_anniversary(born) = 0", "box", "--dry-run"),
            "1200 people have the date 2026-01-02",
        ),
    ] {
        let error = admin.fails("invalid", &[command, &["--strict"]].concat())?;
        ensure!(error.contains(warning), "{error}");
        let done = admin.ask(command)?;
        ensure!(done["warnings"].to_string().contains(warning), "{done}");
    }
    admin.ask(&["delivery", "policy", "--strict", "true"])?;
    let error = admin.fails("invalid", &deliver(MISSPELLED, "box", "--yes"))?;
    ensure!(error.contains("the delivery policy"), "{error}");
    // With --at, the command line leaves the check to the server.
    for command in [
        &["members", MISSPELLED, "--out", &(out + ".csv")][..],
        &["segment", "freeze", MISSPELLED, "--as", "other"],
    ] {
        let error = admin.fails("invalid", &[command, &["--at", &store.index]].concat())?;
        ensure!(error.contains("allows no launch"), "{error}");
    }
    admin.ask(&deliver("spent < 10", "local", "--yes"))?;

    for (customer, fact) in [
        (1, "a message on `box`"),
        (2, "does not match `spent < 10`"),
    ] {
        let person = format!("phone:{}", Customer(customer).phone());
        wait_until(fact, || {
            let facts = admin
                .ask(&["campaign", "why", "offer", &person])?
                .to_string();
            Ok(facts.contains(fact).then_some(()).ok_or(facts))
        })?;
    }
    Ok(())
}

#[test]
fn a_daily_source_that_stops_is_reported_until_it_resumes() -> Result<()> {
    let store = Store::open(&[])?;
    let admin = &store.admin;
    store.apply(DOCUMENTS)?;
    for (ages, is_late) in [(3..12, true), (0..3, false)] {
        let mut lines = vec!["mobile,illness_drug,at,amount".to_owned()];
        for age in ages {
            let day = chrono::Utc::now().date_naive() - chrono::Days::new(age);
            lines.push(format!("{},,{day},1", Customer(1).phone()));
        }
        store.load("orders", "recent.csv", &lines.join("\n"))?;
        let done = admin.ask(&deliver("spent < 10", "box", "--dry-run"))?;
        let warnings = done["warnings"].to_string();
        ensure!(warnings.contains("has no rows after") == is_late, "{done}");
    }
    Ok(())
}
