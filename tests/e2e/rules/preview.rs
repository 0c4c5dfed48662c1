//! Identifier types with one rule or another, what a plan says of them, and the job that does it.

use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Client, Server, write_file};

use crate::undo::files::{DEFINITIONS, TYPES};

/// No rule for any type.
pub(super) const FREE: Said = ["", "", ""];

/// A line of YAML for each of [`TYPES`]; none where it is empty.
pub(super) type Said = [&'static str; 3];

/// A server that knows people by these rules.
pub(super) fn start(flags: &[&str], said: Said) -> Result<Server> {
    let server = Server::start_with(flags)?;
    let path = write(server.folder(), said)?;
    server.client().ask(&["apply", "-f", &path])?;
    Ok(server)
}

/// The definitions of the undone loads' tests with these rules, as a file.
fn write(folder: &Path, said: Said) -> Result<String> {
    let mut text = DEFINITIONS.to_owned();
    for (name, line) in TYPES.iter().zip(said) {
        let head = format!("identifier: {name}\n");
        // A document without `unique` keeps the stored value.
        let unique = if line.contains("unique") {
            ""
        } else {
            "unique: false\n"
        };
        text = text.replace(&head, &format!("{head}{unique}{line}\n"));
    }
    write_file(folder, "rules.yaml", &text)
}

/// Lets other rules hold, and everybody be as they say; checks that a plan has foretold it, and
/// that there is nothing to do then. Answers what was done.
pub(super) fn change(client: &Client, folder: &Path, said: Said) -> Result<Value> {
    let foretold = foretell(client, folder, said)?;
    let done = client.ask(&["identity", "re-resolve"])?;
    compare(&foretold, &done)?;
    let again = client.ask(&["identity", "re-resolve"])?;
    ensure!(again["people_changed"] == 0, "{again} after {done}");
    Ok(done)
}

/// Lets other rules hold; answers what a plan says that these make of people.
pub(super) fn foretell(client: &Client, folder: &Path, said: Said) -> Result<Value> {
    let path = write(folder, said)?;
    let planned = client.ask(&["plan", "-f", &path, "--sample", "5"])?;
    let before = client.count("TRUE")?;
    client.ask(&["apply", "-f", &path])?;
    ensure!(client.count("TRUE")? == before, "rules alone change nobody");
    Ok(planned["people"].clone())
}

/// Checks that what was done is what was foretold; nothing is foretold where no rule changes.
pub(super) fn compare(foretold: &Value, done: &Value) -> Result<()> {
    for name in ["merged", "split", "created", "changed", "unchanged", "kept"] {
        let counted = &done[format!("people_{name}")];
        let same = foretold.is_null() || foretold[name] == *counted;
        ensure!(same, "{name}: {foretold} and then {done}");
    }
    Ok(())
}
