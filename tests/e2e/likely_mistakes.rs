//! Warnings about documents and loads that are valid, but would give wrong numbers.

use anyhow::{Result, ensure};
use serde_json::Value;
use tagma_tests::harness::Server;

#[test]
fn likely_mistakes_get_one_warning_and_correct_input_gets_none() -> Result<()> {
    let server = Server::start_with(&[])?;
    identifier_rules(&server)?;
    mistyped_event(&server)?;
    omitted_columns(&server)?;
    list_before_hashed_form(&server)
}

fn identifier_rules(server: &Server) -> Result<()> {
    let types = "identifier: member\n---\nidentifier: device\n";
    let table = "table: visits\nkind: events\nidentifiers: {member: member, device: device}\n\
                 event: event\ncolumns: {event: text}\n";
    let documents = format!("{types}---\n{table}");
    warns(&server.apply(&documents)?, &[])?;
    let changed = "until you run `tagma identity re-resolve`";
    let weaker = "identifier: device\npriority: 2\n";
    warns(&server.apply(weaker)?, &[changed])?;
    // A document that omits the priority keeps it.
    let blocking = "identifier: device\nblocked: [till]\n";
    warns(&server.apply(blocking)?, &[changed])?;
    let stronger = format!("{blocking}priority: 1\n");
    warns(&server.apply(&stronger)?, &[changed])
}

fn mistyped_event(server: &Server) -> Result<()> {
    let tag = |name: &str, event: &str| {
        let form = format!("{{table: visits, event: {event}, function: count}}");
        server.apply(&format!("tag: {name}\naggregate: {form}\n"))
    };
    warns(&tag("before_any_row", "view")?, &[])?;
    server.load("visits", "rows.csv", "member,event\na,purchase\nb,view\n")?;
    warns(&tag("purchases", "purchase")?, &[])?;
    let expected = "event `purchse`, so it selects nothing for `typo`; did you mean `purchase`?";
    warns(&tag("typo", "[view, purchse]")?, &[expected])?;
    warns(&tag("typo", "[view, purchse]")?, &[])
}

fn omitted_columns(server: &Server) -> Result<()> {
    let table = "table: orders\nkind: keyed\nkey: [id]\nkey_scope: table\n\
                 identifiers: {member: member}\n\
                 columns: {id: int, status: text, amount: int, unused: text}\n";
    warns(&server.apply(table)?, &[])?;
    let complete = "member,id,status,amount\na,1,paid,10\na,2,paid,20\nb,3,paid,30\n";
    warns(&server.load("orders", "rows.csv", complete)?, &[])?;
    warns(
        &server.load("orders", "rows.csv", "member,id,status\nb,4,new\n")?,
        &[],
    )?;
    let corrections = "member,id,status\na,1,shipped\nb,3,shipped\nb,4,paid\n";
    let held = format!(
        "{:#?}",
        server.load("orders", "rows.csv", corrections).err()
    );
    ensure!(
        held.contains("it lacks `amount`, and its rows would replace"),
        "{held}"
    );
    assert_eq!(
        server
            .client()
            .count("(SELECT sum(amount) FROM orders) = 30")?,
        2
    );
    warns(
        &server.load("orders", "rows.csv", "id,_deleted\n2,true\n")?,
        &[],
    )
}

/// A list lacks the digests of a later hashed form, and writing it again adds them.
fn list_before_hashed_form(server: &Server) -> Result<()> {
    let client = server.client();
    client.ask(&["list", "create", "excluded", "member:abc"])?;
    let form = "{identifier: hashed, normalize: md5, hash_of: member}\n---\n\
                {table: market, kind: events, identifiers: {hashed: h}, columns: {n: int}}";
    let held = server.apply(form).err().map(|error| format!("{error:#}"));
    ensure!(held.is_some_and(|error| error.contains("static lists")));
    let form = form.replace("hash_of: member", "hash_of: member, confirmed: true");
    warns(&server.apply(&form)?, &["starts a re-resolution"])?;
    warns(&server.apply(&form)?, &[])?;
    // The MD5 of `abc`.
    server.load(
        "market",
        "rows.csv",
        "h,n\n900150983cd24fb0d6963f7d28e17f72,1\n",
    )?;
    assert_eq!(client.count("list('excluded')")?, 0);
    client.ask(&["list", "replace", "excluded", "member:abc"])?;
    assert_eq!(client.count("list('excluded')")?, 1);
    Ok(())
}

/// Checks that a command's warnings are exactly those with these parts.
fn warns(output: &Value, parts: &[&str]) -> Result<()> {
    let warnings = &output["warnings"];
    ensure!(warnings[parts.len()].is_null(), "{output}");
    for (position, part) in parts.iter().enumerate() {
        let warning = warnings[position].as_str().unwrap_or_default();
        ensure!(warning.contains(part), "expected {part} in {output}");
    }
    Ok(())
}
