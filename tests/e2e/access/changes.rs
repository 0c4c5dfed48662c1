//! Changes cannot be used to read hidden data or to widen a row scope, and each is audited.

use anyhow::Result;

use super::store::{Customer, PEOPLE, RAW_PHONE, Session, Store};

const DENIED: &str = "permission_denied";

fn hidden_definitions_stay_hidden(store: &Store, engineer: &Session) -> Result<()> {
    for (kind, document) in [
        (
            DENIED,
            "tag: illness\nkind: category\nsource: members.store\n",
        ),
        (DENIED, "segment: illness_nested\nexpr: 'TRUE'\n"),
        (
            DENIED,
            "table: orders\nkind: events\nidentifiers: {phone: mobile}\ncolumns: {a: int}\n",
        ),
        (
            "invalid",
            "tag: copy\nkind: text\nsource: members.illness_column\n",
        ),
        (
            "invalid",
            "tag: copy\nkind: text\nsql: SELECT oneid, illness AS value FROM people\n",
        ),
        (
            "invalid",
            "segment: copy\nexpr: segment('illness_nested')\n",
        ),
    ] {
        let file = store.file("change.yaml", document)?;
        engineer.fails(kind, &["plan", "-f", &file])?;
        engineer.fails(kind, &["apply", "-f", &file])?;
    }
    let file = store.file("change.yaml", "segment: only\nexpr: 'TRUE'\n")?;
    engineer.fails(DENIED, &["apply", "--prune", "-f", &file])?;
    for command in [
        &["tag", "delete", "illness_by_tag"][..],
        &["tag", "rollback", "illness", "--version", "1"],
        &["tag", "run", "illness"],
        &["delete", "segment", "illness_by_rows"],
        &["list", "delete", "illness_frozen"],
        &["delete", "template", "illness_card"],
    ] {
        engineer.fails("not_found", command)?;
    }
    let marketer = store.session(&["--role", "marketer"])?;
    let used = marketer.fails("conflict", &["delete", "segment", "spenders"])?;
    assert!(!used.contains("wealth"), "{used}");
    Ok(())
}

/// A label applies to old snapshots at once, and stays while values derived from it are readable.
fn labels_outlast_definitions(store: &Store, engineer: &Session) -> Result<()> {
    let count = ["count", "spent > 5", "--at", &store.index];
    engineer.ask(&count)?;
    let spent = "tag: spent\nkind: int\nsensitivity: restricted\n\
                 sql: SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid\n";
    let harmless =
        "tag: illness_by_tag\nkind: bool\nsql: SELECT oneid, true AS value FROM people\n";
    store.apply(&format!("{spent}---\n{harmless}"))?;
    engineer.fails("invalid", &count)?;
    engineer.fails("invalid", &["count", "segment('spenders')"])?;
    engineer.fails("invalid", &["count", "illness_by_tag"])?;
    Ok(())
}

fn scopes_are_protected(store: &Store, engineer: &Session) -> Result<()> {
    store.admin.fails(
        "invalid",
        &["token", "create", "x", "--role", "staff", "--scope", "nope"],
    )?;
    let scoped = store.session(&["--role", "marketer", "--scope", "segment('north')"])?;
    let widen = ["segment", "save", "north", "store <> 'south'"];
    scoped.fails(DENIED, &widen)?;
    engineer.fails(DENIED, &widen)?;
    engineer.fails(DENIED, &["delete", "segment", "north"])?;
    engineer.fails(DENIED, &["tag", "rollback", "store", "--version", "1"])?;
    let file = store.file(
        "change.yaml",
        "tag: store\nkind: category\nsource: members.hobby\n",
    )?;
    engineer.fails(DENIED, &["apply", "-f", &file])?;
    let file = store.file(
        "change.yaml",
        "tag: store\nkind: category\nsource: members.store\n",
    )?;
    engineer.ask(&["apply", "-f", &file])?;
    // A narrowed scope also applies to older snapshots.
    store.admin.ask(&[
        "segment",
        "save",
        "north",
        "store = 'north' AND hobby = 'golf'",
    ])?;
    let golfers = Customer::all().filter(|one| one.store() == "north" && one.hobby() == "golf");
    assert_eq!(
        scoped.ask(&["count", "TRUE", "--at", &store.index])?["count"],
        golfers.count()
    );
    Ok(())
}

/// A service loads columns that it cannot read.
fn writers_need_no_clearance(store: &Store) -> Result<()> {
    let service = store.session(&["--role", "service"])?;
    let rows = format!("mobile,illness_column\n{RAW_PHONE}5000,illness9\n");
    let loaded = service.ask(&["load", &store.file("new.csv", &rows)?, "--table", "members"])?;
    assert!(!loaded.to_string().contains("illness"), "{loaded}");
    assert_eq!(service.ask(&["count", "TRUE"])?["count"], PEOPLE + 1);
    let table = store.admin.ask(&["table", "show", "members"])?.to_string();
    assert!(table.contains(r#""sensitivity":"restricted""#), "{table}");
    Ok(())
}

fn changes_and_exports_are_audited(store: &Store) -> Result<()> {
    let lister = store.session(&["--role", "marketer", "--deny", "export"])?;
    let out = store.file("out.csv", "")?;
    lister.fails(DENIED, &["members", "TRUE", "--out", &out, "--overwrite"])?;
    lister.ask(&[
        "members",
        "store = 'east'",
        "--identifiers",
        "phone",
        "--out",
        &out,
        "--overwrite",
    ])?;
    store
        .admin
        .ask(&["identity", "resolve", &format!("phone:{RAW_PHONE}0000")])?;
    // No waiting: these records are durable before the responses are sent.
    for (category, words) in [
        (
            "change",
            &[
                "CatalogService/Apply",
                "changed segment north",
                "started",
                "new.csv",
                "IngestService/Write",
            ][..],
        ),
        (
            "export",
            &["SegmentService/Members", "store = ?", r#""people":"400""#],
        ),
        (
            "reveal",
            &["IdentityService/Resolve", r#""oneid":"4294967296""#],
        ),
    ] {
        let records = store
            .admin
            .ask(&["audit", "list", "--category", category])?
            .to_string();
        for word in words {
            assert!(records.contains(word), "{category} lacks {word}: {records}");
        }
        assert!(!records.contains(RAW_PHONE), "{records}");
    }
    Ok(())
}

#[test]
fn changes_cannot_circumvent_labels_or_scopes() -> Result<()> {
    let store = Store::open(&[])?;
    let engineer = store.session(&["--role", "engineer"])?;
    hidden_definitions_stay_hidden(&store, &engineer)?;
    labels_outlast_definitions(&store, &engineer)?;
    scopes_are_protected(&store, &engineer)?;
    writers_need_no_clearance(&store)?;
    changes_and_exports_are_audited(&store)
}
