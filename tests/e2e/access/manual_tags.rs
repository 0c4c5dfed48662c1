//! Manual tags: values of every kind, lists, expiry, merges, and who may do what.

use std::time::SystemTime;

use anyhow::{Context, Result, ensure};
use tagma_core::time::print_timestamp;
use tagma_tests::harness::{wait_for_value, wait_until, words};

use super::store::{Session, Store};

const DOCUMENTS: &str = "
identifier: card
---
table: members
kind: attributes
identifiers: {card: card}
columns: {store: text}
---
{tag: store, source: members.store}
---
{tag: skin, manual: {values: [dry, oily], days: 30}}
---
{tag: fairs, kind: set, manual: true}
---
{tag: allergy, kind: text, manual: true, sensitivity: restricted}
---
{tag: vip, kind: bool, manual: true}
---
{tag: budget, kind: 'decimal(8,2)', manual: true}
---
{tag: recall, kind: date, manual: true}
";

fn count(session: &Session, expr: &str) -> Result<u64> {
    let found = session.ask(&["count", expr])?;
    found["count"].as_u64().context("no count")
}

fn wait_for_count(session: &Session, expr: &str, expected: u64) -> Result<()> {
    wait_for_value(&format!("{expr} has {expected} people"), expected, || {
        count(session, expr)
    })
}

#[test]
fn manual_values_have_authors_expire_and_follow_merges() -> Result<()> {
    let store = Store::empty(&[])?;
    let admin = &store.admin;
    store.apply(DOCUMENTS)?;
    let members = "card,store\na,north\nb,north\nc,south\nd,south\n";
    store.load("members", "m.csv", members)?;
    for (tag, is_overdue) in [("store", true), ("vip", false)] {
        let health = admin.ask(&["tag", "health", tag])?.to_string();
        assert_eq!(health.contains("never_run"), is_overdue, "{health}");
    }
    admin.ask(&words("tag run store"))?;
    check_values(admin)?;
    check_access(&store)?;

    // The newer value wins in a merge, sets are united, and an unmerge restores both people.
    admin.ask(&words("tag set skin oily --person card:d"))?;
    admin.ask(&words("tag set fairs winter --person card:d"))?;
    admin.ask(&words("identity merge card:a card:d"))?;
    wait_for_count(
        admin,
        "skin = 'oily' AND has_all(fairs, 'autumn', 'winter')",
        1,
    )?;
    admin.ask(&words("identity unmerge card:d"))?;
    wait_for_count(admin, "skin = 'dry' AND has_any(fairs, 'autumn')", 1)?;
    wait_for_count(admin, "skin = 'oily' AND has_any(fairs, 'winter')", 1)?;

    // An expired value does not bring back the one that it replaced.
    wait_until("an expiry is still ahead when it arrives", || {
        let soon = i64::try_from(SystemTime::UNIX_EPOCH.elapsed()?.as_micros())? + 2_000_000;
        let line = format!(
            "tag set skin dry --person card:d --expires {}",
            print_timestamp(soon)
        );
        Ok(admin.ask(&words(&line)).map_err(|error| error.to_string()))
    })?;
    wait_for_count(admin, "skin IS NOT NULL", 1)?;
    let changes = admin.ask(&words("tag changes card:d"))?;
    let states = [0, 1, 2].map(|number| &changes["changes"][number]["state"]);
    assert_eq!(states, ["current", "expired", "replaced"]);
    check_deletion(&store)
}

fn check_values(admin: &Session) -> Result<()> {
    admin.ask(&words("list create fair card:a card:b card:c card:unknown"))?;
    for (line, expr, expected) in [
        ("set vip true --list fair", "vip", 3),
        ("unset vip --person card:b", "vip IS NOT NULL", 2),
        ("set budget -9.5 --audience vip", "budget = -9.5", 2),
        (
            "set recall 2031-02-03 --person card:a",
            "recall = DATE '2031-02-03'",
            1,
        ),
        (
            "set allergy 青霉素 --person card:a",
            "allergy = '青霉素'",
            1,
        ),
        (
            "set fairs spring autumn --list fair",
            "has_all(fairs, 'spring', 'autumn')",
            3,
        ),
        (
            "unset fairs spring --person card:a",
            "has_any(fairs, 'spring')",
            2,
        ),
    ] {
        admin.ask(&words(&format!("tag {line}")))?;
        assert_eq!(count(admin, expr)?, expected, "{line}");
    }
    for (line, expected) in [
        ("skin wet --list fair", "one of dry, oily"),
        ("skin dry oily --list fair", "exactly one value"),
        ("budget 0.001 --list fair", "decimal(8,2)"),
        ("skin dry --list fair --expires 2001-01-01", "in the future"),
        ("store east --list fair", "is computed"),
        ("vip true --audience allergy='x'", "use a restricted tag"),
    ] {
        let error = admin.fails("invalid", &words(&format!("tag set {line}")))?;
        ensure!(error.contains(expected), "{error}");
    }
    Ok(())
}

fn check_access(store: &Store) -> Result<()> {
    let staff = store.session(&["--role", "staff", "--scope", "store = 'north'"])?;
    staff.ask(&words("tag set skin dry --person card:a --note visit"))?;
    staff.fails("not_found", &words("tag set skin dry --person card:c"))?;
    staff.fails("not_found", &words("tag changes card:c"))?;
    staff.fails("not_found", &words("tag set allergy x --person card:a"))?;
    staff.fails("permission_denied", &words("tag set skin dry --list fair"))?;
    let seen = staff.ask(&words("tag changes card:a"))?;
    ensure!(!seen.to_string().contains("allergy"), "{seen}");
    let mut changes = seen["changes"].as_array().into_iter().flatten();
    let own = changes
        .find(|one| one["tag"] == "skin")
        .context("no change")?;
    ensure!(own["author"].to_string().contains("token:test-"), "{own}");
    ensure!(
        own["note"] == "visit" && own["expires"].is_string(),
        "{own}"
    );

    let marketer = store.session(&["--role", "marketer", "--scope", "vip"])?;
    assert_eq!(
        marketer.ask(&words("tag set budget 1 --list fair"))?["people"],
        2
    );
    marketer.fails("permission_denied", &words("tag unset vip --list fair"))?;
    let hidden = marketer.run(&["count", "EXISTS (SELECT 1 FROM manual_allergy)"])?;
    ensure!(hidden.error.is_some(), "{}", hidden.text);
    let connector = "{connector: c, table: members, kafka: {brokers: ['127.0.0.1:1'], topic: t}}";
    let (engineer, file) = (
        store.session(&["--role", "engineer"])?,
        store.file("c.yaml", connector)?,
    );
    engineer.fails("permission_denied", &["apply", "-f", &file])?;
    Ok(())
}

/// Values outlive their tag, but never become less sensitive.
fn check_deletion(store: &Store) -> Result<()> {
    let admin = &store.admin;
    admin.fails("conflict", &words("table delete manual_allergy"))?;
    admin.ask(&words("tag delete allergy"))?;
    let open = store.file("b.yaml", "{tag: allergy, kind: text, manual: true}")?;
    admin.fails("conflict", &["apply", "-f", &open])?;
    admin.ask(&words("table delete manual_allergy"))?;
    admin.ask(&["apply", "-f", &open])?;
    admin.ask(&words("tag set allergy pollen --person card:b"))?;
    assert_eq!(count(admin, "allergy IS NOT NULL")?, 1);
    assert_eq!(count(admin, "TRUE")?, 4);
    Ok(())
}

#[test]
fn a_journey_cannot_copy_restricted_data_into_an_ordinary_tag() -> Result<()> {
    let store = Store::open(&[])?;
    let tags = "{tag: called, kind: bool, manual: true}\n---\n\
                {tag: due, sensitivity: restricted, last: {table: orders, value: date}}";
    store.apply(tags)?;
    for keys in [
        "start: {enters: illness_by_display_name}, steps: [",
        "audience: 'TRUE', start: {once: true}, steps: [{wait_until: {tag: due}},",
        "start: {event: {table: orders, where: illness_drug = 'a'}}, steps: [",
    ] {
        let text = format!("{{campaign: c, {keys} {{set_tag: {{tag: called, value: true}}}}]}}");
        store.apply(&text)?;
        let error = store.admin.fails("invalid", &words("campaign start c"))?;
        ensure!(error.contains("use a restricted tag"), "{error}");
    }
    Ok(())
}
