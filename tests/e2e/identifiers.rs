//! Junk identifiers do not link unrelated people, and spellings of one identifier are equal.

use std::process::Command;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Server, binary};

/// A value that is on no list of blocked values.
const JUNK: &str = "sdk-default";

const EVENTS: [&str; 7] = [
    "--table", "events", "--id", "user", "--id", "device", "--create",
];

/// Under these types, users who share a device are one person.
const NOT_UNIQUE: &str = "{identifier: user, priority: 1}\n---\n{identifier: device, priority: 2}";

fn load(server: &Server, name: &str, text: &str, flags: &[&str]) -> Result<Value> {
    let path = server.file(name, text)?;
    server.client().ask(&[&["load", &path], flags].concat())
}

/// A file with one row for each pair of a user and a device.
fn events(pairs: impl Iterator<Item = (String, String)>) -> String {
    let rows = pairs.map(|(user, device)| format!("{user},{device},1\n"));
    format!("user,device,n\n{}", rows.collect::<String>())
}

/// A file in which the users `PREFIX0`, `PREFIX1`, … have the same device.
fn users_of(device: &str, prefix: &str, users: std::ops::Range<u32>) -> String {
    events(users.map(|n| (format!("{prefix}{n}"), device.to_owned())))
}

fn oneid(server: &Server, identifier: &str) -> Result<Value> {
    Ok(server.client().ask(&["identity", "resolve", identifier])?["oneid"].clone())
}

#[test]
fn a_value_that_many_users_share_is_quarantined_and_links_none_of_them() -> Result<()> {
    let flags = ["--shards", "3", "--checkpoint-identifiers", "100"];
    let mut server = Server::start_with(&flags)?;
    server.apply(NOT_UNIQUE)?;
    let done = load(&server, "a.csv", &users_of(JUNK, "u", 0..5_000), &EVENTS)?;
    let value = json!({"identifier_type": "device", "value": JUNK, "stronger_type": "user"});
    let report = json!({"count": 1, "unsplit": 0, "values": [value]});
    assert_eq!(done["quarantined"], report, "{done}");
    assert_eq!(server.client().count("TRUE")?, 5_000);
    let one_row = "(SELECT count(*) FROM events) = 1";
    assert_eq!(server.client().count(one_row)?, 5_000);

    let devices = events((0..500).map(|n| ("collector".to_owned(), format!("d{n}"))));
    let done = load(&server, "b.csv", &devices, &EVENTS)?;
    ensure!(done.get("quarantined").is_none(), "{done}");
    load(&server, "c.csv", &users_of("till", "t", 0..20), &EVENTS)?;
    assert_eq!(server.client().count("TRUE")?, 5_002);

    // The quarantine and the till's count of 20 survive a crash.
    server.process().kill()?;
    server.restart()?;
    let done = load(&server, "d.csv", &users_of(JUNK, "v", 0..2), &EVENTS)?;
    ensure!(done.get("quarantined").is_none(), "{done}");
    let path = server.file("e.csv", &users_of("till", "t", 20..21))?;
    let output = Command::new(binary()?)
        .args(["load", &path, "--table", "events"])
        .args(["--endpoint", server.client().endpoint()])
        .output()?;
    let printed = String::from_utf8_lossy(&output.stderr);
    let warning = "`device:till` was quarantined: it is shared by too many `user` values";
    ensure!(output.status.success(), "{printed}");
    ensure!(printed.contains(warning), "{printed}");
    assert_eq!(server.client().count("TRUE")?, 5_000 + 1 + 2 + 21);
    Ok(())
}

#[test]
fn merged_users_get_their_oneids_back_and_a_quarantine_can_be_reverted() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let client = server.client();
    server.apply(NOT_UNIQUE)?;
    // Users 0 and 1 really share a device; the 28 others have their own.
    let own = events((0..30).map(|n| (format!("u{n}"), format!("d{}", n.max(1)))));
    load(&server, "own.csv", &own, &EVENTS)?;
    let before = oneid(&server, "user:u7")?;
    let junk = users_of(JUNK, "u", 0..30);
    let done = load(&server, "junk.csv", &junk, &EVENTS)?;
    assert_eq!(done["quarantined"]["values"][0]["value"], JUNK, "{done}");
    assert_eq!(client.count("TRUE")?, 29);
    assert_eq!(client.count("(SELECT count(*) FROM events) = 2")?, 28);
    assert_eq!(oneid(&server, "user:u7")?, before);
    assert_eq!(oneid(&server, "user:u0")?, oneid(&server, "user:u1")?);

    // The undo releases the value, so the same file quarantines it again.
    client.ask(&["load", "undo", "2"])?;
    assert_eq!(client.count("TRUE")?, 29);
    let done = load(&server, "junk.csv", &junk, &EVENTS)?;
    assert_eq!(done["quarantined"]["count"], 1, "{done}");
    assert_eq!(client.count("TRUE")?, 29);

    server.apply("identifier: device\npriority: 2\nsharing_limit: off\n")?;
    client.ask(&["identity", "release", &format!("device:{JUNK}")])?;
    client.ask(&["identity", "re-resolve"])?;
    assert_eq!(client.count("TRUE")?, 1);
    Ok(())
}

#[test]
fn a_type_keeps_its_version_until_its_document_names_another() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let client = server.client();
    let types = |keys: &str| {
        let user = "identifier: user\nunique: false\nallowed: ['0']";
        format!("{user}\n---\nidentifier: device\npriority: 2\n{keys}")
    };
    let version_and_limit = || -> Result<Value> {
        let device = &client.ask(&["identity", "types"])?["types"][1];
        Ok(json!([
            device["normalize_version"],
            device["sharing_limit"]
        ]))
    };
    server.apply(&types("normalize_version: 1\n"))?;
    let again = server.apply(&types(""))?;
    assert_eq!(again["changes"][1]["change"], "unchanged", "{again}");
    assert_eq!(version_and_limit()?, json!([1, null]));
    load(&server, "a.csv", &users_of("undefined", "", 0..3), &EVENTS)?;
    load(&server, "b.csv", &users_of(JUNK, "u", 0..100), &EVENTS)?;
    assert_eq!(client.count("TRUE")?, 2);

    let moved = types("normalize_version: 2\nblocked: [undefined]\n");
    server.apply(&moved)?;
    assert_eq!(version_and_limit()?, json!([2, 20]));
    client.ask(&["identity", "re-resolve"])?;
    assert_eq!(client.count("TRUE")?, 103);
    assert_ne!(oneid(&server, "user:0")?, oneid(&server, "user:1")?);
    Ok(())
}

#[test]
fn spellings_are_equal_in_loads_lists_and_lookups() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let client = server.client();
    let flags = "--table members --id member --id phone --id email --normalize phone=phone:ID \
                 --normalize email=email --create";
    let flags: Vec<&str> = flags.split(' ').collect();
    let members = "member,phone,email,n\n\
                   m1,08123456789,one@example.com,1\n\
                   m2,08123456780,two@example.com,1\n\
                   m3,11111111111,undefined,1\n\
                   m4,11111111111,noemail@example.com,1\n\
                   m5,,noemail@example.com,1\n\
                   ,628123456789,,1\n\
                   ,,<ONE@example。com>;,1\n\
                   m2\u{200b},,,1\n";
    let done = load(&server, "members.csv", members, &flags)?;
    assert_eq!(done["loads"][0]["rejected"], 0, "{done}");
    assert_eq!(client.count("TRUE")?, 5);
    assert_eq!(
        oneid(&server, "email:mailto:two@example.com")?,
        oneid(&server, "member:m2")?
    );

    let pasted = "phone,email\n\u{2068}+62 812-3456-789\u{2069},\n,two@example.com\u{200b}\n";
    let path = server.file("opt_out.csv", pasted)?;
    let columns = ["--id", "phone", "--id", "email"];
    client.ask(
        &[
            &["list", "create", "opt_out", "--file", &path][..],
            &columns,
        ]
        .concat(),
    )?;
    assert_eq!(client.count("list('opt_out')")?, 2);
    Ok(())
}
