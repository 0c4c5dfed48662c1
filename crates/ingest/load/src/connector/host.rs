//! What a connector needs from its server besides the public API.

use arrow::array::{RecordBatch, StringArray};
use futures::future::BoxFuture;
use tagma_client::Failure;
use tagma_core::{
    LogIndex, Message,
    schema::{Name, TableSchema},
};

use super::ConnectorDocument;

/// The result of a complete listing of contacts.
#[derive(Debug, Default)]
pub struct ContactRun {
    /// The rows that the source lacks, and whose deletion needs a confirmation.
    pub held_deletions: u64,
    /// Why the table may differ from the source.
    pub warnings: Vec<Message>,
}

/// What one value of an identifier column means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IdentifierMatch {
    /// It is empty or blocked, as the values of a guest are.
    Absent,
    /// It is invalid or quarantined.
    Unusable,
    /// No person has it.
    Unknown,
    /// The OneID of the person who has it.
    Person(i64),
}

/// The server that runs a connector.
pub trait ConnectorHost: tagma_host::Node {
    /// Fails with NotLeader unless this server leads. A former leader must not open a producer: the
    /// call would be forwarded, and would fence the writes of its successor.
    fn check_leadership(&self) -> Result<(), Failure>;

    /// Runs a `wecom` or `official_account` connector once.
    fn sync_contacts<'a>(
        &'a self,
        document: &'a ConnectorDocument,
        allows_deletions: bool,
    ) -> BoxFuture<'a, Result<ContactRun, Failure>>;

    /// Waits until [`Self::look_up`] can read at `index`.
    fn wait_for_identities(&self, index: LogIndex) -> BoxFuture<'_, Result<(), Failure>>;

    /// `rows` without the identifiers of erased people, as a write to `table` would store them, and
    /// whether each row would be dropped instead.
    fn without_suppressed(
        &self,
        table: &TableSchema,
        rows: &RecordBatch,
    ) -> Result<(RecordBatch, Vec<bool>), Failure>;

    /// What each of `values` means at `index`, as an identifier of the type `kind`.
    fn look_up(
        &self,
        kind: &Name,
        values: &StringArray,
        index: LogIndex,
    ) -> Result<Vec<IdentifierMatch>, Failure>;
}
