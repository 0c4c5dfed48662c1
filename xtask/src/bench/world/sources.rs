//! The files of the demo's world: how they are made, and how those of a source are loaded.

use anyhow::Result;
use serde_json::Value;

use crate::bench::Scale;
use crate::bench::subject::Subject;
use crate::demo::client::{Client, list};

/// The sources, as folders and as tables, in the order in which a company would connect them. The
/// last one is one file.
pub(super) const SOURCES: [&str; 5] = [
    "crm_members",
    "miniapp_events",
    "appointments",
    "visits",
    "wecom_contacts",
];

/// Folder of the generated files.
pub(super) const WORLD: &str = "world";

/// Loads the files of a source; what became of each.
pub(super) fn load_source(subject: &Subject, client: &Client, source: &str) -> Result<Vec<Value>> {
    let folder = subject.file(WORLD).join(source);
    let answer = client.load(&folder, &["--table", source])?;
    list(&answer, "loads").cloned()
}

/// Writes the sources; answers what was made.
pub(super) fn generate(subject: &Subject, scale: &Scale) -> Result<Value> {
    let (people, seed) = (scale.people.to_string(), scale.seed.to_string());
    // It asks no server.
    let client = Client::new(subject.program(), "http://127.0.0.1:1", subject.folder());
    client.ask_quietly(&[
        "demo", "generate", "--out", WORLD, "--people", &people, "--seed", &seed,
    ])
}
