//! What loading says: while it goes on, and at its end.

use std::collections::BTreeMap;

use serde::Serialize;
use tagma_client::{Failure, thousands};
use tagma_core::{
    Message, message,
    schema::{KeyScope, Name, TableSchema},
    time::print_timestamp,
};
use tagma_proto::pb::ingest::v1::{Drift, LoadQuality, RangeChange};

use crate::{read::scan::Scan, table::row_key::convert_command};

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
    /// Rows of erased people that were dropped. Omitted: none.
    #[serde(skip_serializing_if = "is_zero")]
    pub suppressed: u64,
    /// Those of `rows` that belong to guests, not to people. Omitted: none.
    #[serde(skip_serializing_if = "is_zero")]
    pub guests: u64,
    /// People created.
    pub created: u64,
    /// Index from which all rows are readable; 0: the source has none.
    pub index: u64,
    /// Whether the file had been loaded before: nothing was changed.
    pub already_loaded: bool,
    /// Whether that earlier load is part of the table's summary, so that its counts are unknown.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub folded: bool,
    /// Reading it twice and sending it.
    pub seconds: f64,
    /// What is flagged against the load before; left out: nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drift: Option<LoadDrift>,
    /// What was detected about the file, as sentences. Omitted: nothing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub detected: Vec<String>,
    /// The day before which its rows do not appear, because of the table's maximum age. Omitted:
    /// it has no such rows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expired_before: Option<String>,
    /// By column, the number of values such as `N/A` that were read as null. Omitted: none.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub null_markers: BTreeMap<String, u64>,
    /// How to replace an earlier load that read the same content differently. Omitted: none did.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub advice: Option<String>,
    /// The rows that an events table already had. Omitted: none were found.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub duplicates: Option<DuplicateRows>,
    /// Why such rows were not looked for, although there may be some. Omitted: there is no reason.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub duplicates_unchecked: Option<String>,
}

/// Whether a count is omitted from a JSON report.
pub fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// Rows of a load that now count twice. Field names are a promise to scripts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct DuplicateRows {
    /// Their number.
    pub rows: u64,
    /// Whether only a sample of the file was compared, so that there may be more.
    pub estimated: bool,
    /// The columns by which they were recognized. Empty: the rows are identical.
    pub key: Vec<String>,
    /// The command that keeps one row per key; null: there is no key.
    pub convert: Option<String>,
    /// All of this as a warning, with the remedies.
    pub message: String,
}

impl DuplicateRows {
    /// `rows` of a file that were recognized by `key`, or by all their values if that is empty.
    pub(crate) fn new(
        table: &TableSchema,
        scan: &Scan,
        key: &[Name],
        rows: u64,
        estimated: bool,
    ) -> Self {
        let message = format!(
            "`{}`: table `{}` already had {}{} of its rows, and counts them twice",
            scan.file.display(),
            table.name,
            if estimated { "at least " } else { "" },
            thousands(rows)
        );
        Self {
            rows,
            estimated,
            key: names(key),
            convert: (!key.is_empty()).then(|| convert_command(table, key)),
            message,
        }
    }
}

/// The outcome of `--replace`. Field names are a promise to scripts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Replacement {
    /// The table.
    pub table: String,
    /// The loads that form its contents.
    pub loads: Vec<u64>,
    /// Index from which the other rows are gone; 0: the replacement is held.
    pub index: u64,
    /// Why it is held, in which case nothing was deleted; null: it is not.
    pub held: Option<String>,
    /// Rows that were deleted, or would be.
    pub deleted: u64,
    /// Rows that the table had before.
    pub total: u64,
    /// Rejected rows of the loads.
    pub rejected: u64,
    /// Whether these loads had replaced the table before: nothing was changed.
    pub already_replaced: bool,
    /// Rows that stay as they are because the dump is older.
    pub kept: u64,
    /// When the last row since the previous dump arrived that no version protects.
    pub last_change_unix_us: Option<i64>,
}

impl Replacement {
    /// The warning that changes may be reverted. A file's own time cannot rule that out, because
    /// a copy or a download resets it.
    pub(crate) fn warning(&self) -> Option<Message> {
        let time = print_timestamp(self.last_change_unix_us?);
        Some(message!(
            "dump_may_revert",
            "table `{table}` was changed at {time}, and no version shows whether the dump is \
             newer: an older dump reverts changes, so undo such a load or load a newer dump",
            table = self.table,
            time
        ))
    }

    /// What happened, as a sentence.
    pub fn summary(&self) -> String {
        let (table, index) = (&self.table, self.index);
        let share = format!(
            "{} of its {} rows",
            thousands(self.deleted),
            thousands(self.total)
        );
        match &self.held {
            Some(_) => {
                let reason = match self.rejected {
                    0 => "which is an unusual share".to_owned(),
                    rows => format!("and {} rows of the dump were rejected", thousands(rows)),
                };
                format!("table `{table}` was not replaced: that would delete {share}, {reason}")
            }
            None if self.already_replaced => {
                format!("table `{table}` was already replaced at index {index}: nothing changed")
            }
            None if self.kept > 0 => format!(
                "table `{table}` replaced at index {index}: deleted {share}, and kept {} that \
                 were written after the dump was taken",
                thousands(self.kept)
            ),
            None => format!("table `{table}` replaced at index {index}: deleted {share}"),
        }
    }
}

fn names(columns: &[Name]) -> Vec<String> {
    columns.iter().map(Name::to_string).collect()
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
    /// The people whom the files joined although their member numbers differ.
    pub joined: Option<crate::JoinedPeople>,
    /// The identifier type that was created as unique.
    pub unique_type: Option<Name>,
    /// Warnings about the table's rows.
    pub warnings: Vec<String>,
    /// The rows without a parent, in the table or in its children.
    pub waiting: Vec<crate::WaitingChildren>,
    /// The key scope of the table that was created.
    pub key_scope: Option<KeyScope>,
    /// Whether the table was created with a key that was detected in the files.
    pub has_detected_key: bool,
    /// The outcome of [`LoadMode::Replace`](crate::LoadMode::Replace), which may be held.
    pub replacement: Option<Replacement>,
    /// What the files replaced in a table with `next_file: range`. If one is held, this describes
    /// that file, and `loads` has only those before it.
    pub range: Option<RangeChange>,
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
