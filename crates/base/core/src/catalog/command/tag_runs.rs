//! The payloads of the commands that start and end tag runs.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::{
    catalog::{
        live_tags::LiveDependencies,
        objects::ObjectRef,
        state::{FailureReason, JobId},
        tag_days::PastDay,
    },
    id::AsOf,
    schema::{Name, TagSource},
};

/// A tag run for a past day. It replaces no version of a later day.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OpenPastJob {
    /// The tags of the run.
    pub tags: Vec<Name>,
    /// What `now()` means in it.
    pub as_of: AsOf,
    /// The day of `as_of`.
    pub day: PastDay,
}

/// The result of a tag run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PublishTags {
    /// The open job.
    pub job: JobId,
    /// The manifest object, which lists every shard's sections.
    pub manifest: ObjectRef,
    /// The tags whose values the run computed and stored in the manifest.
    pub tags: Vec<PublishedTag>,
    /// Tags of the run whose new values are not published. Their last version stays current.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failed: Vec<FailedTag>,
    /// For each tag, the other tags of the run that it read. Tags that read none are omitted.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub reads: BTreeMap<Name, BTreeSet<Name>>,
    /// Unchanged tags. Their new versions share the values that were current at the job's index.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub skipped: BTreeSet<Name>,
    /// What each live tag of the run depends on.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub live: BTreeMap<Name, LiveDependencies>,
    /// The columns that the model of each predicted tag has chosen to read.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub model_inputs: BTreeMap<Name, Vec<TagSource>>,
}

impl PublishTags {
    /// The result of a job that has computed no tag.
    pub fn new(job: JobId, manifest: ObjectRef) -> Self {
        Self {
            job,
            manifest,
            tags: Vec::new(),
            failed: Vec::new(),
            reads: BTreeMap::new(),
            skipped: BTreeSet::new(),
            live: BTreeMap::new(),
            model_inputs: BTreeMap::new(),
        }
    }
}

/// A tag whose scheduled run is due.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DueTag {
    /// The tag.
    pub name: Name,
    /// How many earlier scheduled times passed without a run.
    pub missed: u32,
}

/// How a run without a result ended.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum JobEnd {
    /// The run was interrupted for a reason unrelated to its tags, so it may be retried.
    #[default]
    Lost,
    /// The tags cannot be computed.
    Failed,
    /// The run was cancelled.
    Cancelled,
}

/// A tag of a run that is not published, and why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedTag {
    /// The tag.
    pub name: Name,
    /// Why it is not published.
    pub reason: FailureReason,
}

/// One tag of a run's result.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishedTag {
    /// The tag.
    pub name: Name,
    /// The number of people with a value.
    pub rows: u64,
}
