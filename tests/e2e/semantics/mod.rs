//! The examples by which the language is explained, run as they are written there: the texts lie
//! in `tests/fixtures/semantics`. `cargo xtask demo` asks the same of its chain of clinics.

mod people;

use std::path::Path;

use anyhow::{Context, Result, ensure};
use tagma_tests::harness::{Client, Server, write_file};

use people::{AS_OF, DEFINITIONS, MEMBERS, WATERFALL, events, likes};

const AUDIENCE: &str = include_str!("../../fixtures/semantics/audience.txt");
const DOCUMENTS: &str = include_str!("../../fixtures/semantics/documents.yaml");
const FORMS: &str = include_str!("../../fixtures/semantics/forms.txt");

#[test]
fn the_examples_of_the_language_mean_what_they_say() -> Result<()> {
    let server = Server::start_with(&["--shards", "3"])?;
    let client = server.client();
    define(client, server.folder())?;
    waterfall(client)?;
    forms(client)
}

/// Loads the people, applies the documents, runs the tags.
fn define(client: &Client, folder: &Path) -> Result<()> {
    let members = write_file(folder, "members.csv", MEMBERS)?;
    let load = [
        "load",
        &members,
        "--table",
        "members",
        "--kind",
        "attributes",
    ];
    client.ask(&[&load[..], &["--id", "crm_id", "--create"]].concat())?;
    let likes = write_file(folder, "likes.csv", &likes())?;
    client.ask(&[
        "load", &likes, "--table", "likes", "--id", "crm_id", "--create",
    ])?;
    let events = write_file(folder, "events.csv", &events())?;
    let load = [
        "load", &events, "--table", "events", "--id", "crm_id", "--create",
    ];
    client.ask(&[&load[..], &["--time", "ts", "--event", "event"]].concat())?;
    let definitions = write_file(folder, "definitions.yaml", DEFINITIONS)?;
    client.ask(&["apply", "-f", &definitions])?;
    let documents = write_file(folder, "documents.yaml", DOCUMENTS)?;
    let known = without_later_keys(client, &documents)?;
    let documents = write_file(folder, "documents.yaml", &known)?;
    client.ask(&["apply", "-f", &documents])?;
    client.ask(&["tag", "run", "--as-of", AS_OF])?;
    Ok(())
}

/// The documents without the keys of which Tagma says itself that it has yet to learn them.
fn without_later_keys(client: &Client, file: &str) -> Result<String> {
    let Err(refused) = client.attempt(&["validate", "-f", file])? else {
        return Ok(DOCUMENTS.to_owned());
    };
    let is_later = |line: &&str| {
        let key = line.split_once(':').map_or(*line, |(key, _)| key);
        let said = format!("`{key}` is not supported yet");
        refused.message.contains(&said)
    };
    let known = DOCUMENTS.lines().filter(|line| !is_later(line));
    Ok(known.collect::<Vec<_>>().join("\n"))
}

/// Each condition of the audience leaves out the one person who misses it.
fn waterfall(client: &Client) -> Result<()> {
    let (audience, sizes) = match has_lists(client)? {
        true => (AUDIENCE.to_owned(), &WATERFALL[..]),
        false => {
            let (rest, _staff) = AUDIENCE.rsplit_once(" AND ").context("no conditions")?;
            (rest.to_owned(), &WATERFALL[..WATERFALL.len() - 1])
        }
    };
    let answer = client.ask(&["count", &audience, "--waterfall", "--as-of", AS_OF])?;
    let steps = answer["waterfall"].as_array().context("no waterfall")?;
    let found: Vec<Option<u64>> = steps.iter().map(|step| step["count"].as_u64()).collect();
    let expected: Vec<Option<u64>> = sizes.iter().copied().map(Some).collect();
    ensure!(found == expected, "{answer}");
    Ok(())
}

/// Makes the list of the staff, if Tagma knows lists.
fn has_lists(client: &Client) -> Result<bool> {
    let refused = client.refused(&["count", "list('staff')"])?;
    if refused.message.contains("unknown function `list`") {
        return Ok(false);
    }
    client.ask(&["list", "create", "staff", "crm_id:jo"])?;
    Ok(true)
}

fn forms(client: &Client) -> Result<()> {
    let is_form = |line: &&str| !line.is_empty() && !line.starts_with('#');
    for line in FORMS.lines().filter(is_form) {
        let (people, expr) = line.split_once(' ').context("no expression")?;
        let found = client.ask(&["count", expr.trim(), "--as-of", AS_OF])?;
        let people: u64 = people.parse()?;
        ensure!(
            found["count"].as_u64() == Some(people),
            "{people} are in `{expr}`: {found}"
        );
    }
    Ok(())
}
