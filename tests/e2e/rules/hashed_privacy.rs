//! Lookups, lists, blocked values, quarantine, erasure and deliveries cover both a phone number and
//! its digest.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::Server;

use super::hashed::{ask, load, sha256};

const DEFINITIONS: &str = "
{identifier: card, priority: 1}
---
{identifier: phone, normalize: phone, region: CN, priority: 2, sharing_limit: 3,
 blocked: ['13800138000']}
---
{table: members, kind: events, time: at, identifiers: {card: card, phone: mobile},
 columns: {at: timestamp}}
";

const FORMS: &str = "
{identifier: phone_sha, normalize: sha256, hash_of: phone, spelling: national}
---
{identifier: phone_md5, normalize: md5, hash_of: phone, spelling: e164}
";

const MARKETPLACE: &str = "
{table: orders, kind: events, time: at, identifiers: {card: card, phone_sha: mobile},
 columns: {at: timestamp}}
---
{channel: texts, kind: sandbox, address: orders.mobile}
";

fn number(value: u32) -> String {
    format!("139123400{value:02}")
}

fn digest(value: u32) -> String {
    sha256(&number(value))
}

/// Loads rows of a card and a phone number, and returns the numbers of stored, rejected and
/// suppressed rows, and of new people.
fn add(server: &Server, table: &str, rows: &[(&str, String)]) -> Result<Value> {
    let name = &sha256(&format!("{rows:?}"))[..8];
    let rows = rows
        .iter()
        .map(|(card, phone)| format!("{card},{phone},2020-01-01\n"));
    let text = format!("card,mobile,at\n{}", String::from_iter(rows));
    let done = load(server, table, name, &text)?;
    let keys = ["rows", "rejected", "suppressed", "created"];
    Ok(json!(keys.map(|key| done[key].as_u64().unwrap_or(0))))
}

fn owner(server: &Server, name: &str) -> Result<Option<Value>> {
    let found = server.client().attempt(&["identity", "resolve", name])?;
    Ok(found.ok().map(|found| found["oneid"].clone()))
}

/// The person of a number, who must be the same by both forms.
fn person(server: &Server, value: u32) -> Result<Option<Value>> {
    let plain = owner(server, &format!("phone:{}", number(value)))?;
    let hashed = owner(server, &format!("phone_sha:{}", digest(value)))?;
    ensure!(plain == hashed, "{value}: {plain:?} and {hashed:?}");
    Ok(plain)
}

#[test]
fn a_phone_number_and_its_digest_are_treated_alike() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    server.apply(DEFINITIONS)?;
    let mut members = Vec::from_iter((1..=5).map(|value| ("", number(value))));
    members.extend(["s1", "s2", "s3", "s4"].map(|card| (card, number(90))));
    add(&server, "members", &members)?;
    ask(&server, &format!("privacy erase --yes phone:{}", number(5)))?;
    ask(
        &server,
        &format!("privacy refuse sharing phone:{}", number(1)),
    )?;
    digests_wait_for_a_confirmation(&server)?;
    let orders = [1, 2, 11, 12].map(|value| ("", digest(value)));
    assert_eq!(add(&server, "orders", &orders)?, json!([4, 0, 0, 2]));

    junk_links_nobody(&server)?;
    either_form_finds_a_person(&server)?;
    either_form_erases_both(&server)?;
    // The person who refused before the declaration was erased, and has returned by the digest.
    let purposes = ask(&server, "privacy purposes")?;
    ensure!(purposes["purposes"][1]["people"] == 1, "{purposes}");
    server.client().fails_with(
        &[
            "deliver",
            "TRUE",
            "--channel=texts",
            "--content=text=Hi",
            "--dry-run",
        ],
        "digests",
    )?;
    let plain = server.file("a.yaml", "{identifier: phone_sha, normalize: sha256}")?;
    server
        .client()
        .fails_as(&["apply", "-f", &plain], "conflict")?;
    Ok(())
}

fn digests_wait_for_a_confirmation(server: &Server) -> Result<()> {
    let is_held = |documents: &str| -> Result<bool> {
        let path = server.file("held.yaml", documents)?;
        let refused = server.client().refused(&["apply", "-f", &path])?;
        Ok(refused.kind == "conflict" && refused.message.contains("`confirmed: true`"))
    };
    ensure!(is_held(&format!("{FORMS}---{MARKETPLACE}"))?);
    let applied = server.apply(FORMS)?;
    ensure!(applied["reresolution"]["people_merged"] == 0, "{applied}");
    ensure!(is_held(MARKETPLACE)?);
    ask(server, &format!("privacy erase --yes phone:{}", number(5)))?;
    let confirmed = FORMS.replace("national", "national, confirmed: true");
    let applied = server.apply(&format!("{confirmed}---{MARKETPLACE}"))?;
    ensure!(!applied.to_string().contains("re-resolve"), "{applied}");
    assert_eq!(
        add(server, "orders", &[("", digest(5))])?,
        json!([0, 0, 1, 0])
    );
    // A document without the key keeps the confirmation.
    let again = server.apply(FORMS)?;
    ensure!(!again.to_string().contains("\"changed\""), "{again}");
    Ok(())
}

fn junk_links_nobody(server: &Server) -> Result<()> {
    // The last number was quarantined before the form was declared.
    let junk = [number(1), sha256(""), sha256("13800138000"), digest(90)];
    let junk = junk.map(|phone| ("", phone));
    assert_eq!(add(server, "orders", &junk)?, json!([0, 4, 0, 0]));
    let letters = ask(server, "dead-letter list")?.to_string();
    ensure!(letters.contains("not a SHA-256 digest"), "{letters}");

    let before = server.client().count("TRUE")?;
    add(server, "members", &[("t1", number(91)), ("t2", number(91))])?;
    add(server, "orders", &[("t3", digest(91)), ("t4", digest(91))])?;
    add(server, "members", &[("t5", number(91))])?;
    assert_eq!(server.client().count("TRUE")?, before + 5);
    ask(server, &format!("identity release phone:{}", number(90)))?;
    let released = add(server, "orders", &[("", digest(90))])?;
    assert_eq!(released, json!([1, 0, 0, 1]));
    Ok(())
}

fn either_form_finds_a_person(server: &Server) -> Result<()> {
    ensure!(person(server, 1)?.is_some() && person(server, 11)?.is_some());
    let numbers = format!("phone\n{}\n{}\n", number(1), number(11));
    let digests = format!("phone_sha\n{}\n{}\n", digest(3), digest(12));
    for (kind, text) in [("phone", numbers), ("phone_sha", digests)] {
        let path = server.file("list.csv", &text)?;
        let create = format!("list create of_{kind} --file {path} --id {kind}");
        let created = ask(server, &create)?.to_string();
        ensure!(created.contains("\"identifiers\":2"), "{created}");
        assert_eq!(server.client().count(&format!("list('of_{kind}')"))?, 2);
    }
    let path = server.folder().join("export.json").display().to_string();
    let export = format!("privacy export phone_sha:{} --out {path}", digest(1));
    ask(server, &export)?;
    let exported = std::fs::read_to_string(path)?;
    ensure!(exported.contains(&number(1)) && exported.contains(&digest(1)));
    ask(server, &format!("identity unbind phone:{}", number(3)))?;
    ask(server, &format!("identity unbind phone_sha:{}", digest(4)))?;
    ask(server, "identity re-resolve")?;
    assert_eq!((person(server, 3)?, person(server, 4)?), (None, None));
    Ok(())
}

fn either_form_erases_both(server: &Server) -> Result<()> {
    // Only the digests of 11 and 12 are known, and 5 was erased before the form was declared.
    let plain = [1, 11, 5].map(|value| format!("phone:{}", number(value)));
    let hashed = [2, 12].map(|value| format!("phone_sha:{}", digest(value)));
    let names = format!("{} {}", plain.join(" "), hashed.join(" "));
    let before = server.client().count("TRUE")?;
    ask(server, &format!("privacy erase --yes --purge {names}"))?;
    assert_eq!(server.client().count("TRUE")?, before - 4);
    let erased = [1, 2, 5, 11, 12];
    for (table, form) in [("members", number as fn(u32) -> String), ("orders", digest)] {
        let rows = erased.map(|value| ("", form(value)));
        assert_eq!(add(server, table, &rows)?, json!([0, 0, 5, 0]), "{table}");
    }
    // A row of another person is kept without the erased number.
    let kept = add(server, "members", &[("t1", number(12))])?;
    assert_eq!((kept, person(server, 12)?), (json!([1, 0, 0, 0]), None));
    ask(server, &format!("privacy unblock phone:{}", number(1)))?;
    assert_eq!(
        add(server, "orders", &[("", digest(1))])?,
        json!([1, 0, 0, 1])
    );
    Ok(())
}
