//! Erasure requests and the export of one person: who may make them, their answers, and receipts.

use std::fs;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_tests::harness::words;

use super::store::{Customer, PEOPLE, RAW_PHONE, Session, Store};

/// Has a row in each table, and a rejected one.
const PHONE: &str = "phone:13800130001";

fn privacy(session: &Session, command: &str) -> Result<Value> {
    session.ask(&words(&format!("privacy {command}")))
}

fn fails(session: &Session, kind: &str, command: &str) -> Result<String> {
    session.fails(kind, &words(&format!("privacy {command}")))
}

fn population(store: &Store) -> Result<u64> {
    let counted = store.admin.ask(&words("count TRUE --linearizable"))?;
    counted["count"].as_u64().context("no count")
}

/// One field of each object of an array.
fn each(objects: &Value, key: &str) -> Value {
    let objects = objects.as_array().into_iter().flatten();
    Value::from_iter(objects.map(|object| object[key].clone()))
}

fn check_export(store: &Store, officer: &Session) -> Result<()> {
    let export = format!("export {PHONE}");
    assert!(fails(officer, "permission_denied", &export)?.contains("`reveal`"));
    let uncleared = store.session(&["--role", "engineer", "--permit", "privacy"])?;
    assert!(fails(&uncleared, "permission_denied", &export)?.contains("clearance"));
    fails(&store.admin, "not_found", "export phone:13900000000")?;

    let data = privacy(&store.admin, &export)?;
    let identifiers = each(&data["identifiers"], "value");
    assert_eq!(identifiers, json!(["+8613800130001"]));
    let order = json!({"illness_drug": "illness1", "at": "2026-01-02", "amount": "7"});
    assert_eq!(data["tables"]["orders"], json!([order]));
    assert_eq!(each(&data["tables"]["members"], "store"), json!(["south"]));
    let mut tags = data["tags"].as_array().context("no tags")?.iter();
    let spent = tags.find(|tag| tag["name"] == "spent");
    assert_eq!(spent.context("no tag")?["value"], "7");
    let segments = json!(["illness_by_rows", "illness_nested"]);
    assert_eq!(each(&data["segments"], "name"), segments);
    assert_eq!(each(&data["lists"], "name"), json!(["leavers"]));
    assert_eq!(each(&data["purposes"], "refused"), json!([false, false]));
    assert!(data["dead_letters"].to_string().contains("not a number"));
    assert_eq!(data["messages"], json!([]));

    let page = store.file("person.html", "")?;
    let write = format!("{export} --out {page} --language zh");
    fails(&store.admin, "already_exists", &write)?;
    privacy(&store.admin, &format!("{write} --overwrite"))?;
    assert!(fs::read_to_string(page)?.contains("<td>诊断</td><td>illness</td><td>illness1</td>"));
    Ok(())
}

fn check_rejected_requests(store: &Store, officer: &Session) -> Result<()> {
    let erase = format!("erase {PHONE} --yes");
    for flags in ["--role engineer", "--role admin --scope TRUE"] {
        let denied = fails(&store.session(&words(flags))?, "permission_denied", &erase)?;
        assert!(denied.contains("lacks the `privacy` permission"));
    }
    let unasked = officer.command(&["privacy", "erase", PHONE])?.output()?;
    assert_eq!(unasked.status.code(), Some(2));
    for (kind, arguments) in [
        ("not_found", "phone:13900000000 oneid:4295967296 --yes"),
        ("not_found", "phone:13800130001 fax:1 --yes"),
        ("not_found", "--list illness_frozen --yes"),
        ("invalid", "phone:13800139999 --yes"),
        ("invalid", "phone:13800130001 --yes --reference 13800130001"),
    ] {
        fails(officer, kind, &format!("erase {arguments}"))?;
    }
    let shown = privacy(officer, "preview phone:13800130005")?;
    (store.admin).ask(&words("identity merge phone:13800130005 phone:13800130006"))?;
    let confirmation = shown["confirmation"].as_str().context("none")?;
    let stale = format!("erase phone:13800130005 --confirm {confirmation}");
    fails(officer, "conflict", &stale)?;
    assert_eq!(population(store)?, PEOPLE - 1);
    assert_eq!(privacy(officer, "list")?["erasures"], json!([]));
    Ok(())
}

/// Erases two people, and returns the erasure's ID.
fn erase_list(store: &Store, officer: &Session) -> Result<String> {
    let file = format!("mobile\n{}\n13900000000\n", Customer(6).phone());
    let file = store.file("requests.csv", &file)?;
    let target = format!("--file {file} --id phone=mobile --list leavers");
    let shown = privacy(officer, &format!("preview {target}"))?;
    let outcomes = each(&shown["entries"], "outcome");
    assert_eq!(outcomes, json!(["found", "unknown", "found"]));
    assert_eq!(each(&shown["people"], "merged"), json!([1, 0]));
    let masked = json!(["phone:+86138****0001"]);
    assert_eq!(shown["people"][1]["identifiers"], masked);
    assert_eq!(shown["dead_letters"], 1);

    let confirmation = shown["confirmation"].as_str().context("none")?;
    let erase = format!("erase {target} --confirm {confirmation} --reference T-1");
    let erasure = privacy(officer, &erase)?["erasure"].take();
    let facts = ["state", "people", "identifiers", "dead_letters"].map(|key| &erasure[key]);
    assert_eq!(json!(facts), json!(["hidden", 2, 3, 1]));
    assert_eq!(population(store)?, PEOPLE - 3);
    let earlier = (store.admin).ask(&["count", "TRUE", "--at", &store.index])?;
    assert_eq!(earlier["count"], PEOPLE - 3);

    let again = privacy(officer, &format!("erase {PHONE} --yes"))?;
    let outcomes = each(&again["entries"], "outcome");
    assert_eq!(outcomes, json!(["already_erased"]));
    assert_eq!(again["erasure"], Value::Null);
    fails(&store.admin, "not_found", &format!("export {PHONE}"))?;
    Ok(erasure["id"].as_str().context("no ID")?.to_owned())
}

/// An undone load's people are still readable at older indexes, so they must be erasable.
fn check_undone_person(store: &Store, officer: &Session) -> Result<()> {
    let (admin, count) = (&store.admin, population(store)?);
    let file = store.file("wrong.csv", "mobile,store\n13900000077,west\n")?;
    admin.ask(&["load", &file, "--table", "members"])?;
    let ids = each(&admin.ask(&words("load list"))?["loads"], "id");
    let ids = ids.as_array().into_iter().flatten();
    let newest = ids.filter_map(Value::as_u64).max().context("no load")?;
    let index = admin.ask(&words("count TRUE --linearizable"))?["index"].to_string();
    admin.ask(&["load", "undo", &newest.to_string()])?;
    let earlier = ["count", "TRUE", "--at", &index];
    assert_eq!(admin.ask(&earlier)?["count"], count + 1);
    for outcome in ["erased", "already_erased"] {
        let erased = privacy(officer, "erase phone:13900000077 --yes")?;
        assert_eq!(erased["entries"][0]["outcome"], outcome);
        assert_eq!(admin.ask(&earlier)?["count"], count);
    }
    Ok(())
}

#[test]
fn an_officer_exports_and_erases_people_and_gets_a_receipt() -> Result<()> {
    let store = Store::open(&[])?;
    let admin = &store.admin;
    admin.ask(&["list", "create", "leavers", PHONE])?;
    let quoting = "segment: complainer\nexpr: rawid_copy = '13800130005'";
    store.apply(quoting)?;
    let officer = store.session(&["--role", "staff", "--permit", "privacy"])?;
    check_export(&store, &officer)?;
    check_rejected_requests(&store, &officer)?;
    let id = erase_list(&store, &officer)?;

    assert_eq!(privacy(&officer, "purge --wait")?["done"], true);
    let receipt = privacy(&officer, &format!("show {id}"))?;
    let facts = ["state", "overdue", "reference"].map(|key| &receipt[key]);
    assert_eq!(json!(facts), json!(["completed", false, "T-1"]));
    assert!(receipt["bytes_rewritten"].as_u64() > Some(0));
    let mut copies = vec![
        json!("segment complainer"),
        json!("members"),
        json!("orders"),
    ];
    copies.resize(7, json!(null));
    assert_eq!(each(&receipt["copies"], "name"), json!(copies));
    assert_eq!(privacy(&officer, "list")?["erasures"], json!([receipt]));
    assert_eq!(privacy(&officer, "list --open")?["erasures"], json!([]));
    fails(&officer, "not_found", "show 0123")?;
    admin.fails("expired", &["count", "TRUE", "--at", &store.index])?;

    for (name, people) in [("suppressed", PEOPLE - 3), ("unblocked", PEOPLE - 2)] {
        let dump = format!("mobile,store\n13800130001,{name}\n");
        store.load("members", "dump.csv", &dump)?;
        assert_eq!(population(&store)?, people, "{name}");
        let unblocked = officer.run(&["privacy", "unblock", PHONE])?.error;
        assert_eq!(unblocked.is_none(), name == "suppressed");
    }
    check_undone_person(&store, &officer)?;
    let audited = admin.run(&words("audit list --limit 1000"))?.stdout;
    assert!(audited.contains(&id) && audited.contains("PrivacyService/ExportPerson"));
    assert!(!audited.contains(RAW_PHONE) && !receipt.to_string().contains(RAW_PHONE));
    Ok(())
}
