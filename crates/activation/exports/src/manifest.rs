//! The files of a snapshot, and the `manifest.json` that lists them. Other programs read both, so
//! names and keys are only ever added.
//!
//! | Key under `NAME/TIME-INDEX-TOKEN/` | Columns |
//! | --- | --- |
//! | `people/part-00000.parquet` | `oneid`, and one for each tag |
//! | `segments/part-00000.parquet` | `segment`, `oneid` |
//! | `identifiers/part-00000.parquet` | `oneid`, `type`, `value` |
//! | `aliases/part-00000.parquet` | `alias`, `oneid` |
//! | `manifest.json` | Written last, and deleted first |

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tagma_core::{
    AsOf, LogIndex,
    outbound::DeliveryPurpose,
    schema::Name,
    time::{MICROS_PER_SECOND, print_timestamp},
};

pub(crate) const MANIFEST: &str = "manifest.json";
pub(crate) const PEOPLE: &str = "people";
pub(crate) const SEGMENTS: &str = "segments";
pub(crate) const IDENTIFIERS: &str = "identifiers";
pub(crate) const ALIASES: &str = "aliases";
pub(crate) const DATASETS: [&str; 4] = [PEOPLE, SEGMENTS, IDENTIFIERS, ALIASES];

/// The state that a snapshot shows, and how its author's grant limits it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Contents {
    /// The log index of all of its data.
    pub index: LogIndex,
    /// The value of `now()` in its segments.
    pub as_of: AsOf,
    /// Its tags, in the order of their columns.
    pub tags: Vec<ExportedTag>,
    /// Whether the author lacks `reveal`.
    pub masks_identifiers: bool,
    /// Whether the author has a row scope.
    pub has_row_scope: bool,
}

/// A tag in a manifest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExportedTag {
    /// The name of the tag and of its column.
    pub name: Name,
    /// Its kind, as its document writes it.
    pub kind: String,
    /// The published version. `None`: there is none, and all values are null.
    pub version: Option<u64>,
    /// The value of `now()` in the run that computed the version, in RFC 3339.
    pub as_of: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Manifest {
    pub(crate) version: u32,
    pub(crate) export: Name,
    pub(crate) log_index: LogIndex,
    /// RFC 3339.
    pub(crate) as_of: String,
    pub(crate) identifiers_masked: bool,
    pub(crate) row_scope: bool,
    pub(crate) third_party: bool,
    #[serde(default)]
    pub(crate) purpose: Option<DeliveryPurpose>,
    #[serde(default)]
    pub(crate) omitted_people: u64,
    pub(crate) tags: Vec<ExportedTag>,
    /// The number of members of each segment.
    pub(crate) segments: BTreeMap<Name, u64>,
    /// Why each of these could not be evaluated.
    pub(crate) skipped_segments: BTreeMap<Name, String>,
    pub(crate) datasets: BTreeMap<String, DatasetFiles>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DatasetFiles {
    pub(crate) rows: u64,
    pub(crate) files: Vec<Part>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Part {
    /// Relative to the manifest.
    pub(crate) path: String,
    pub(crate) rows: u64,
    pub(crate) bytes: u64,
}

impl Manifest {
    pub(crate) fn parts(&self) -> impl Iterator<Item = &Part> {
        self.datasets.values().flat_map(|dataset| &dataset.files)
    }

    pub(crate) fn people(&self) -> u64 {
        self.datasets.get(PEOPLE).map_or(0, |people| people.rows)
    }
}

/// The name of a snapshot's directory. Such names sort by time, and then by index.
pub(crate) fn snapshot_id(contents: &Contents, token: &str) -> String {
    let whole_seconds = contents.as_of.0 - contents.as_of.0.rem_euclid(MICROS_PER_SECOND);
    let time = print_timestamp(whole_seconds).replace(['-', ':'], "");
    format!("{time}-{:012}-{token}", contents.index.0)
}

/// Whether the export with `token` has made this name.
pub(crate) fn is_snapshot_id(name: &str, token: &str) -> bool {
    let is_time = |text: &str| text.len() == "20260101T000000Z".len() && text.ends_with('Z');
    matches!(
        Vec::from_iter(name.split('-')).as_slice(),
        [time, index, end] if is_time(time) && is_number(index) && *end == token
    )
}

pub(crate) fn part_path(dataset: &str, number: usize) -> String {
    format!("{dataset}/part-{number:05}.parquet")
}

/// Whether [`part_path`] can return this path.
pub(crate) fn is_part_path(path: &str) -> bool {
    let parts = path.strip_suffix(".parquet");
    let parts = parts.and_then(|stem| stem.split_once("/part-"));
    parts.is_some_and(|(dataset, number)| DATASETS.contains(&dataset) && is_number(number))
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}
