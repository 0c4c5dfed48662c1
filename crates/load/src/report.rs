//! What loading says: while it goes on, and at its end.

use std::collections::BTreeMap;

use serde::Serialize;
use tagma_client::Failure;
use tagma_proto::pb::ingest::v1::{Drift, LoadQuality};

/// What a load did. Field names are a promise to scripts.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct LoadReport {
    /// The file as it was named.
    pub file: String,
    /// The table.
    pub table: String,
    /// Number of the load; 0: none was opened.
    #[serde(skip)]
    pub producer: u64,
    /// Rows in the table.
    pub rows: u64,
    /// Rows in the dead letters.
    pub rejected: u64,
    /// People created.
    pub created: u64,
    /// Index from which all rows are readable; 0: the source has none.
    pub index: u64,
    /// Whether the file had been loaded before: nothing was changed.
    pub already_loaded: bool,
    /// Reading it twice and sending it.
    pub seconds: f64,
    /// What is flagged against the load before; left out: nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drift: Option<LoadDrift>,
    /// What was detected about the file, as sentences. Omitted: nothing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub detected: Vec<String>,
    /// By column, the number of values such as `N/A` that were read as null. Omitted: none.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub null_markers: BTreeMap<String, u64>,
    /// How to replace an earlier load that read the same content differently. Omitted: none did.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub advice: Option<String>,
}

/// How a load differs from the one before it. Field names are a promise to scripts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct LoadDrift {
    /// Number of the load that it is compared with.
    pub since: u64,
    /// That load's file.
    pub file: String,
    /// What is flagged, at least one.
    pub flagged: Vec<FlaggedDrift>,
}

/// A difference that a rule flags. Field names are a promise to scripts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FlaggedDrift {
    /// The rule.
    pub rule: String,
    /// The column, for `coverage` the identifier type; null: the whole load.
    pub subject: Option<String>,
    /// How it was; null: it was not there.
    pub before: Option<String>,
    /// How it is; null: it is not there.
    pub now: Option<String>,
    /// The same as a line for people.
    pub message: String,
}

impl LoadDrift {
    /// `None` where nothing is flagged.
    pub fn of(quality: &LoadQuality) -> Option<Self> {
        let flagged: Vec<FlaggedDrift> = quality.drift.iter().map(FlaggedDrift::from).collect();
        (!flagged.is_empty()).then(|| Self {
            since: quality.previous_producer,
            file: quality.previous_file.clone(),
            flagged,
        })
    }
}

impl From<&Drift> for FlaggedDrift {
    fn from(drift: &Drift) -> Self {
        Self {
            rule: drift.rule.clone(),
            subject: non_empty(&drift.subject),
            before: non_empty(&drift.before),
            now: non_empty(&drift.now),
            message: drift.message.clone(),
        }
    }
}

/// A file that was not loaded. Field names are a promise to scripts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FailedFile {
    /// The file as it was named.
    pub file: String,
    /// Kind of the error.
    pub kind: &'static str,
    /// What, where, and what to do.
    pub message: String,
    /// The error itself.
    #[serde(skip)]
    pub failure: Failure,
}

impl FailedFile {
    pub(crate) fn new(file: String, failure: Failure) -> Self {
        Self {
            file,
            kind: failure.kind().name(),
            message: failure.to_string(),
            failure,
        }
    }
}

/// What became of all files, in their order.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct LoadOutcome {
    /// Those that are in the table.
    pub loads: Vec<LoadReport>,
    /// Those that are not.
    pub failed: Vec<FailedFile>,
    /// Identifiers that the files took beyond their sharing limit.
    pub quarantined: Option<crate::Quarantined>,
}

/// What is told while files are loaded.
#[derive(Debug, Clone, Copy)]
pub enum LoadEvent<'a> {
    /// A remark about a file.
    Note(&'a str),
    /// A file is loaded; others may follow.
    Loaded(&'a LoadReport),
    /// A file is not loaded, and others go on.
    Failed(&'a FailedFile),
}

/// The wire's empty string is JSON's null.
fn non_empty(text: &str) -> Option<String> {
    Some(text.to_owned()).filter(|text| !text.is_empty())
}
