//! Stored tag values and lists that are rewritten without some people, after an erasure or a
//! refusal of personalization. Versions keep their numbers and indexes; only their objects change.
//! The same command removes erased and expired data from versions that are no longer current.

use serde::{Deserialize, Serialize};

use super::{
    command::PublishedTag,
    objects::ObjectRef,
    state::{JobId, Published},
};
use crate::{
    id::{LogIndex, TagVersion},
    schema::{Name, TemplateDefinition},
    segment::SegmentDefinition,
};

/// The prefix of the file name of a tag manifest that replaces another one.
const REWRITTEN_NAME: &str = "rewritten-";

/// Replaces an object in every retained version that references it, or replaces or drops old
/// versions.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ObjectReplacement {
    /// Replaces a tag manifest, and closes the job that wrote the new one.
    TagManifest {
        /// The open job without tags that wrote the new objects.
        job: JobId,
        /// The key of the old manifest.
        old: String,
        /// The new manifest, with a key from [`rewritten_manifest_key`].
        new: ObjectRef,
        /// The tags in the new manifest. Other tags keep the old one.
        tags: Vec<PublishedTag>,
    },
    /// Replaces the object with the entries of a static list.
    ListEntries {
        /// The key of the old entries.
        old: String,
        /// The new entries.
        new: ObjectRef,
        /// The number of identifiers in the new entries.
        identifiers: u64,
        /// The number of OneIDs in the new entries.
        people: u64,
    },
    /// Earlier versions of definitions, without the erased identifiers that they quoted. Each has
    /// the index at which it began. A version that is still readable stays as it is.
    Definitions {
        /// Versions of segments.
        segments: Vec<(LogIndex, SegmentDefinition)>,
        /// Versions of profile templates.
        templates: Vec<(LogIndex, TemplateDefinition)>,
    },
    /// Drops these tag versions, unless a readable index or a definition needs them by now.
    ExpiredVersions(Vec<(Name, TagVersion)>),
}

/// The key of a manifest that `job` writes in place of an older one.
pub fn rewritten_manifest_key(job: JobId, nonce: &str) -> String {
    format!("tag/{:020}/{REWRITTEN_NAME}{nonce}", job.0)
}

impl Published {
    /// The job that wrote the version's objects: the last rewrite, or else the run that computed
    /// the values. They contain no person who was erased before that job.
    pub fn stored_by(&self) -> JobId {
        let rewritten = || {
            let (job, name) = self.manifest.key.strip_prefix("tag/")?.split_once('/')?;
            name.strip_prefix(REWRITTEN_NAME)?;
            job.parse().ok().map(JobId)
        };
        rewritten().unwrap_or_else(|| self.computed_by())
    }
}
