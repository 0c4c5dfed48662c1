//! Open and ended tag runs.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::JobId;
use crate::{
    catalog::tag_days::PastDay,
    id::{AsOf, LogIndex},
    schema::{Name, TagDefinition},
};

/// An open tag run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Job {
    /// The index of the snapshot that it reads, which is pinned while the job is open.
    pub index: LogIndex,
    /// What `now()` means in it.
    pub as_of: AsOf,
    /// The definitions of its tags at that index.
    pub tags: Vec<TagDefinition>,
    /// Whether a schedule started it.
    #[serde(default)]
    pub is_due: bool,
    /// When it was opened, UTC microseconds.
    #[serde(default)]
    pub opened: i64,
    /// Whether people were erased while it was open. Its error texts are then redacted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub spans_erasure: bool,
    /// The jobs whose objects were replaced while it was open. It may still read them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub replaced_jobs: BTreeSet<JobId>,
    /// The day of `as_of`, if the run was requested for a past day.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub past_day: Option<PastDay>,
}

impl Job {
    /// Whether it rewrites stored values instead of computing tags. Users do not see such a job.
    pub fn is_rewrite(&self) -> bool {
        self.tags.is_empty()
    }

    /// Whether it may read rows or replaced tag values from `index` or earlier. A purge through
    /// that index waits for such a job.
    pub fn reads_up_to(&self, index: LogIndex) -> bool {
        let oldest = self.replaced_jobs.first();
        self.index <= index || oldest.is_some_and(|job| job.0 <= index.0)
    }
}

/// A tag run that is over.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndedRun {
    /// The run.
    pub job: JobId,
    /// The names of its tags. A long list is truncated.
    pub tags: Vec<Name>,
    /// The total number of its tags.
    pub tag_count: u32,
    /// The value of `now()` in the run.
    pub as_of: AsOf,
    /// Whether a schedule started it.
    pub is_due: bool,
    /// When it was opened, UTC microseconds.
    pub opened: i64,
    /// When it ended, UTC microseconds.
    pub ended: i64,
    /// Index of the entry that ended it.
    pub index: LogIndex,
    /// How it ended.
    pub end: RunEnd,
}

/// How a tag run ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RunEnd {
    /// It finished, and its result was committed.
    Published {
        /// The number of tags whose values were not published.
        not_taken: u32,
    },
    /// It failed with this error.
    Failed(String),
    /// It was cancelled.
    Cancelled,
}
