//! A scheduled export contains only what its author could export by hand, at the time of each run.

use anyhow::{Result, ensure};
use serde_json::json;
use tagma_tests::harness::words;

use super::{
    ownership::user,
    store::{PEOPLE, RAW_PHONE, Session, Store},
};
use crate::scheduled_exports::Snapshot;

const RUN: [&str; 3] = ["export", "run", "lake"];
const TAKE_OVER: [&str; 3] = ["export", "take-over", "lake"];

/// Creates the admin `ann`, and signs her in.
fn create_ann(store: &Store) -> Result<Session> {
    tokio::runtime::Runtime::new()?.block_on(user(store, "ann", "--role admin"))
}

#[test]
fn a_snapshot_follows_the_current_grant_of_its_author() -> Result<()> {
    let out = tempfile::tempdir()?;
    let out = out.path().display();
    let store = Store::open(&[&format!("--channel-file-roots={out}")])?;
    let document = format!(
        "export: lake\ndestination: {{location: {out}}}\ntags: all\nsegments: all\n\
         identifiers: [phone]\naliases: true\n"
    );
    let apply = ["apply", "-f", &store.file("lake.yaml", &document)?];
    let engineer = store.session(&words("--role engineer"))?;
    for flags in [
        "--role engineer",
        "--role admin --scope TRUE",
        "--role admin --deny export --permit manage_channels",
        "--role admin --deny lookup",
    ] {
        store
            .session(&words(flags))?
            .fails("permission_denied", &apply)?;
    }
    create_ann(&store)?.ask(&apply)?;
    engineer.ask(&apply)?;
    assert_eq!(engineer.ask(&words("export show lake"))?["author"], "ann");
    engineer.fails("permission_denied", &TAKE_OVER)?;
    engineer.fails("permission_denied", &words("delete export lake"))?;

    let whole = Snapshot::reported(&engineer.ask(&RUN)?)?;
    ensure!(whole.tags().contains(&"illness") && whole.tags().contains(&"rawid_copy"));
    let phones = whole.column("identifiers", "value")?;
    ensure!(phones.len() as u64 == PEOPLE && phones.iter().all(|one| one.contains(RAW_PHONE)));
    let audited = store
        .admin
        .ask(&words("audit list --actor ann --category export"))?;
    let [ended, started] = [0, 1].map(|position| &audited["records"][position]);
    assert_eq!([&started["outcome"], &ended["outcome"]], ["started", "ok"]);
    let details = ["name", "people", "identifiers"].map(|key| &ended["details"][key]);
    assert_eq!(details, ["lake", &PEOPLE.to_string(), "raw"]);

    check_purposes(&store, &document)?;
    check_narrowed(&store)?;
    check_hidden(&store, &engineer, &document)
}

/// Any purpose but marketing needs `send_service`, and is audited.
fn check_purposes(store: &Store, document: &str) -> Result<()> {
    let limited = store.session(&words("--role admin --deny send_service"))?;
    let file = store.file("crm.yaml", &format!("{document}purpose: operations\n"))?;
    limited.fails("permission_denied", &["apply", "-f", &file])?;
    let out = store.file("people.csv", "")?;
    let export = |purpose: &'static str| {
        [
            "members",
            "TRUE",
            "--overwrite",
            "--out",
            out.as_str(),
            "--purpose",
            purpose,
        ]
    };
    limited.fails("permission_denied", &export("service"))?;
    limited.ask(&export("marketing"))?;
    store.admin.ask(&export("operations"))?;
    let audited = store.admin.ask(&words("audit list --category export"))?;
    let records = audited["records"].as_array().into_iter().flatten();
    let purposes = Vec::from_iter(records.filter_map(|one| one["details"]["purpose"].as_str()));
    ensure!(purposes.contains(&"operations"), "{audited}");
    Ok(())
}

fn check_narrowed(store: &Store) -> Result<()> {
    let admin = &store.admin;
    let narrow = "user update ann --role marketer --scope store='north'";
    admin.ask(&words(narrow))?;
    let narrowed = Snapshot::reported(&admin.ask(&RUN)?)?;
    let manifest = &narrowed.manifest;
    assert_eq!(narrowed.tags(), ["hobby", "spent", "store"]);
    assert_eq!(
        narrowed.column("people", "store")?,
        ["north"; PEOPLE as usize / 3]
    );
    assert_eq!(manifest["segments"]["north"], PEOPLE / 3);
    assert_eq!(
        manifest["segments"].as_object().map(|all| all.len()),
        Some(2)
    );
    assert_eq!(manifest["skipped_segments"], json!({}));
    ensure!(manifest["row_scope"] == true && manifest["identifiers_masked"] == true);
    let phones = narrowed.column("identifiers", "value")?;
    ensure!(phones.len() as u64 == PEOPLE / 3 && phones.iter().all(|one| one.contains("****")));

    let fails_with = |expected: &str| {
        let error = admin.fails("conflict", &RUN)?;
        ensure!(error.contains(expected), "{error}");
        Ok(())
    };
    admin.ask(&words("user update ann --deny export"))?;
    fails_with("lacks the `export` permission")?;
    admin.ask(&words("user delete ann"))?;
    fails_with("has been deleted")?;
    create_ann(store)?;
    fails_with("replaced by another account")?;
    admin.ask(&TAKE_OVER)?;
    assert_eq!(admin.ask(&RUN)?["people"], PEOPLE);
    Ok(())
}

/// An export that names a restricted tag looks absent below that clearance.
fn check_hidden(store: &Store, engineer: &Session, document: &str) -> Result<()> {
    let listing = document.replace("tags: all", "tags: [illness]");
    let apply = ["apply", "-f", &store.file("listing.yaml", &listing)?];
    let limited = store.session(&words("--role admin --clearance sensitive"))?;
    limited.fails("not_found", &apply)?;
    store.admin.ask(&apply)?;
    assert_eq!(engineer.ask(&words("export list"))?["exports"], json!([]));
    engineer.fails("not_found", &RUN)?;
    limited.fails("not_found", &TAKE_OVER)?;
    let replace = ["apply", "-f", &store.file("lake.yaml", document)?];
    limited.fails("permission_denied", &replace).map(drop)
}
