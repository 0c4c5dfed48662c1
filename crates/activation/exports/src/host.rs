//! What an export needs from the cluster and from its destination.

use arrow::array::RecordBatch;
use async_trait::async_trait;
use futures::stream::BoxStream;
use tagma_core::{
    ErrorKind, OneId,
    document::{ExportDefinition, ExportDestination},
    id::PeopleList,
    schema::Name,
};
use tagma_host::Node;

use crate::{Contents, Result, StoredDocument};

/// People in OneID order, in at least one batch. The first column is `oneid`.
pub type Batches = BoxStream<'static, Result<RecordBatch>>;

/// The leader, in one term.
#[async_trait]
pub trait Host: Node {
    /// The files of a destination.
    ///
    /// # Errors
    /// Invalid if the operator does not allow it, or a secret is missing.
    fn open(&self, destination: &ExportDestination) -> Result<Box<dyn Files>>;

    /// Whether a tag of the export is running or due, and has not run since `time`.
    async fn awaits_refresh(&self, definition: &ExportDefinition, time: i64) -> bool;

    /// Starts to read the latest state with the current grant of the export's author, and records
    /// that in the audit log.
    ///
    /// # Errors
    /// PermissionDenied if the author could not export the same data by hand.
    async fn read(&self, document: &StoredDocument) -> Result<Box<dyn Source>>;
}

/// The data at one log index and `as_of`, as the export's author may see it.
#[async_trait]
pub trait Source: Send + Sync {
    /// What is read.
    fn contents(&self) -> &Contents;

    /// The names of the segments to export.
    fn segments(&self) -> &[Name];

    /// All people, with a column for each tag of [`Source::contents`].
    async fn people(&self) -> Result<Batches>;

    /// The members of a segment.
    async fn members(&self, segment: &Name) -> Result<Batches>;

    /// All people, with a list of strings for each identifier type.
    async fn identifiers(&self, types: &[Name]) -> Result<Batches>;

    /// (person, alias) for all aliases, ascending. It includes people whom the author may not see.
    async fn aliases(&self) -> Result<Vec<(OneId, OneId)>>;

    /// The people whom the export omits for a refusal or the control group.
    async fn omitted(&self) -> Result<PeopleList>;

    /// Checks that the author still has the grant with which the reading began.
    fn check_access(&self) -> Result<()>;

    /// Records in the audit log how many people were exported, or the kind of the failure.
    async fn finish(&self, outcome: std::result::Result<u64, ErrorKind>) -> Result<()>;
}

/// The files under a destination, by their `/`-separated keys.
#[async_trait]
pub trait Files: Send + Sync {
    /// Writes a whole file atomically and durably.
    async fn write(&self, key: &str, content: Vec<u8>) -> Result<()>;

    /// The keys and sizes of all files under a directory.
    async fn list(&self, directory: &str) -> Result<Vec<(String, u64)>>;

    /// The names of the files and directories directly under a directory.
    async fn children(&self, directory: &str) -> Result<Vec<String>>;

    /// Deletes a file, if it exists.
    async fn delete(&self, key: &str) -> Result<()>;

    /// Removes a directory if it is empty.
    async fn remove_empty(&self, directory: &str) -> Result<()>;
}
