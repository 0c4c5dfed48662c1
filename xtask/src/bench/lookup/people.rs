//! The people who are looked up. Their values are a function of the seed and their number.

use std::fmt::Write as _;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::Path;

use anyhow::Result;

use crate::demo::client::Client;
use crate::random::Random;

pub(super) const FILE: &str = "lookup.csv";
pub(super) const TABLE: &str = "members";

/// The saved segment, and its condition, which is also valid in PostgreSQL.
pub(super) const SEGMENT: &str = "audience";
pub(super) const CONDITION: &str = "t00 AND t02 >= 30 AND NOT t04";

const TAGS: usize = 20;

/// The tag kind, the column type and PostgreSQL's type. The tags have them in rotation.
const TYPES: [(&str, &str, &str); 4] = [
    ("bool", "bool", "boolean"),
    ("category", "text", "text"),
    ("int", "int", "integer"),
    ("decimal(12,2)", "decimal(12,2)", "numeric(12,2)"),
];

/// The names of the tags, which are also those of the columns.
pub(super) fn tags() -> Vec<String> {
    (0..TAGS).map(|tag| format!("t{tag:02}")).collect()
}

/// The identifier of a person. All have the same length.
pub(super) fn key(number: u64) -> String {
    format!("C{number:09}")
}

/// The value of each tag, as text.
pub(super) fn values(seed: u64, number: u64) -> Vec<String> {
    let mut random = Random::of_item(seed, number);
    let values = (0..TAGS).map(|tag| match tag % TYPES.len() {
        0 => random.percent(50).to_string(),
        1 => format!("value_{}", random.below(300)),
        2 => random.below(100).to_string(),
        _ => format!("{}.{:02}", random.below(10_000), random.below(100)),
    });
    values.collect()
}

/// Whether a person with these values meets [`CONDITION`].
pub(super) fn is_member(values: &[String]) -> bool {
    let is_old_enough = values[2].parse().is_ok_and(|age: u32| age >= 30);
    values[0] == "true" && is_old_enough && values[4] == "false"
}

/// Writes the people as CSV.
pub(super) fn write(path: &Path, people: u64, seed: u64) -> Result<()> {
    let mut out = BufWriter::with_capacity(1 << 20, File::create(path)?);
    writeln!(out, "crm_id,{}", tags().join(","))?;
    for number in 0..people {
        writeln!(out, "{},{}", key(number), values(seed, number).join(","))?;
    }
    Ok(out.flush()?)
}

/// Loads [`FILE`] into Tagma, and computes the tags.
pub(super) fn load(client: &Client) -> Result<()> {
    client.apply(&documents())?;
    client.load(Path::new(FILE), &["--table", TABLE])?;
    client.ask_quietly(&["tag", "run"]).map(drop)
}

/// Tagma's definitions of the table, the tags and the segment.
fn documents() -> String {
    let (mut columns, mut documents) = (String::new(), String::new());
    for (tag, (kind, column, _)) in tags().iter().zip(TYPES.iter().cycle()) {
        let _infallible = writeln!(columns, "  {tag}: {column}");
        let _infallible = writeln!(
            documents,
            "---\ntag: {tag}\nrefresh: manual\nkind: {kind}\nsource: {TABLE}.{tag}"
        );
    }
    format!(
        "identifier: crm_id\nnormalize: none\npriority: 1\n---\n\
         table: {TABLE}\nkind: attributes\nidentifiers: {{crm_id: crm_id}}\ncolumns:\n{columns}\
         {documents}---\nsegment: {SEGMENT}\nexpr: {CONDITION}\n"
    )
}

/// PostgreSQL's definition of the table, without its primary key.
pub(super) fn create_table() -> String {
    let columns = tags().into_iter().zip(TYPES.iter().cycle());
    let columns = Vec::from_iter(columns.map(|(tag, (_, _, kind))| format!("{tag} {kind}")));
    format!("CREATE TABLE {TABLE} (crm_id text, {})", columns.join(", "))
}
