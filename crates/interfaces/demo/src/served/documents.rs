//! The definitions of a served demo. Audiences, slots, analyses and dashboards are saved as the
//! console saves them, so that a visitor can edit them. The others come from files.

use tagma_client::{Connection, Failure, request_id};
use tagma_core::{document::yaml_to_json, time::print_date};
use tagma_proto::pb::{
    catalog::v1::{ApplyRequest, Document, DocumentEdit, GetDocumentsRequest, SourceFile},
    slot::v1::{ListSlotsRequest, SaveSlotRequest},
};

use crate::install::{DEFINITIONS, apply, with_refresh};

const NAMES: &str = include_str!("../../templates/clinic/names.yaml");
const NEGLECTED_TAGS: &str = include_str!("../../served/neglected_tags.yaml");
const SLOTS: &str = include_str!("../../served/slots.yaml");

/// Saved analyses and dashboards.
pub(super) const VIEWS: [&str; 2] = [
    include_str!("../../templates/clinic/dashboards.yaml"),
    include_str!("../../served/analyses.yaml"),
];

/// The neglected tag that is computed only once.
pub(super) const OUTDATED_TAG: &str = "recent_consultation";

/// The lifecycle and its inputs, which are live once the history is loaded.
pub(super) const LIVE_TAGS: [&str; 4] = [
    "lifecycle",
    "recency",
    "first_visit_on",
    "online_actions_14d",
];

/// Applies everything that the history needs. `today` dates the promotion of a neglected tag.
pub(crate) async fn define(connection: &Connection, today: i32) -> Result<(), Failure> {
    let mut files =
        example(|name| matches!(name, "identifiers.yaml" | "tables.yaml" | "events.yaml"));
    // A refresh would put a version for today between those of the past weeks.
    files.extend(tag_files("manual"));
    files.push(neglected_tags(today));
    apply(connection, files).await?;
    for file in example(|name| name == "segments.yaml") {
        create_editable(connection, "segment", &file.text).await?;
    }
    apply(connection, vec![templates()]).await
}

/// The example's profile templates.
pub(super) fn templates() -> SourceFile {
    example(|name| name == "templates.yaml").remove(0)
}

/// Whether the example's profile templates all exist, and were last changed together.
pub(crate) async fn are_templates_unchanged(connection: &Connection) -> Result<bool, Failure> {
    let existing = list(connection, "template").await?;
    let mut revisions = Vec::new();
    for json in json_documents(&templates().text)? {
        let keys: serde_json::Value = serde_json::from_str(&json).unwrap_or_default();
        let Some(known) = existing.iter().find(|known| keys["template"] == known.name) else {
            return Ok(false);
        };
        revisions.push(known.revision);
    }
    Ok(revisions.windows(2).all(|pair| pair[0] == pair[1]))
}

/// Saves the analyses and dashboards.
pub(crate) async fn save_views(
    connection: &Connection,
    has_campaigns: bool,
) -> Result<(), Failure> {
    for text in VIEWS {
        let lines = text.lines();
        let lines = lines.filter(|line| has_campaigns || !line.contains("- {campaign: "));
        create_editable(connection, "view", &Vec::from_iter(lines).join("\n")).await?;
    }
    Ok(())
}

/// Saves the slots that do not exist yet.
pub(crate) async fn save_slots(connection: &Connection) -> Result<(), Failure> {
    let known = connection.list_slots(ListSlotsRequest {}).await?.slots;
    for json in json_documents(SLOTS)? {
        let keys: serde_json::Value = serde_json::from_str(&json).unwrap_or_default();
        if known.iter().all(|one| keys["slot"] != one.name) {
            let request = SaveSlotRequest { json, revision: 0 };
            connection.save_slot(request).await?;
        }
    }
    Ok(())
}

/// Lets the tags follow their data from now on.
pub(crate) async fn start_refreshing(connection: &Connection) -> Result<(), Failure> {
    apply(connection, refreshing_tag_files()).await
}

/// The documents of [`LIVE_TAGS`].
pub(super) fn live_tag_files() -> Vec<SourceFile> {
    let mut files = refreshing_tag_files();
    for file in &mut files {
        let documents = file.text.split("\n---\n");
        let live = documents.filter(|text| text.contains("\nlive: true\n"));
        file.text = Vec::from_iter(live).join("\n---\n");
    }
    files.retain(|file| !file.text.is_empty());
    files
}

/// The tags with `refresh: on_load` or `live: true`.
pub(super) fn refreshing_tag_files() -> Vec<SourceFile> {
    let mut files = tag_files("on_load");
    for file in &mut files {
        for tag in LIVE_TAGS {
            let refreshing = format!("tag: {tag}\nrefresh: on_load");
            let live = format!("tag: {tag}\nlive: true");
            file.text = file.text.replace(&refreshing, &live);
        }
    }
    files
}

pub(super) fn neglected_tags(today: i32) -> SourceFile {
    SourceFile {
        name: "clinic/tags/neglected.yaml".to_owned(),
        text: NEGLECTED_TAGS
            .replace("PROMOTION_START", &print_date(today - 100))
            .replace("PROMOTION_END", &print_date(today - 70)),
    }
}

/// Each document of a YAML text, as JSON.
pub(crate) fn json_documents(text: &str) -> Result<Vec<String>, Failure> {
    let json = text.split("\n---\n").map(|one| yaml_to_json(one, "demo"));
    let json: Result<_, _> = json.collect();
    json.map_err(|error| Failure::internal("cannot read a document of the demo", error))
}

fn tag_files(refresh: &str) -> Vec<SourceFile> {
    let mut files = example(|name| name.starts_with("tags/"));
    files.push(SourceFile {
        name: "clinic/tags/names.yaml".to_owned(),
        text: NAMES.to_owned(),
    });
    for file in &mut files {
        file.text = with_refresh(&file.text, refresh);
    }
    files
}

fn example(is_wanted: fn(&str) -> bool) -> Vec<SourceFile> {
    let files = DEFINITIONS.iter().filter(|(name, _)| is_wanted(name));
    Vec::from_iter(files.map(|(name, text)| SourceFile {
        name: format!("clinic/{name}"),
        text: (*text).to_owned(),
    }))
}

async fn list(connection: &Connection, kind: &str) -> Result<Vec<Document>, Failure> {
    let request = GetDocumentsRequest {
        kind: kind.to_owned(),
        metadata_only: true,
        ..GetDocumentsRequest::default()
    };
    Ok(connection.get_documents(request).await?.documents)
}

/// Creates those documents of one kind that an interrupted installation has not created.
async fn create_editable(connection: &Connection, kind: &str, text: &str) -> Result<(), Failure> {
    let existing = list(connection, kind).await?;
    let mut edits = Vec::new();
    for json in json_documents(text)? {
        let keys: serde_json::Value = serde_json::from_str(&json).unwrap_or_default();
        if !existing.iter().any(|known| keys[kind] == known.name) {
            edits.push(DocumentEdit { json, revision: 0 });
        }
    }
    if !edits.is_empty() {
        let request = ApplyRequest {
            edits,
            request_id: request_id(),
            ..ApplyRequest::default()
        };
        let log_index = connection.apply(request).await?.log_index;
        connection.wait_served(log_index).await?;
    }
    Ok(())
}
