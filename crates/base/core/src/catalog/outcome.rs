//! The outcomes of applying log entries.

use serde::{Deserialize, Serialize};

use super::state::{JobId, ProducerId, Recorded};
use crate::{
    Message, ToMessage,
    diagnostic::Diagnostic,
    error::ErrorKind,
    id::{LogIndex, NodeId, OneId, TagVersion},
    schema::Name,
};

/// Outcome of one entry.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Outcome {
    /// The entry was applied, and has no result.
    Done,
    /// The entry was rejected, and the state is unchanged.
    Refused(Refusal),
    /// The worker's node ID.
    Worker(NodeId),
    /// The batch was committed. This has the outcome of each request, in the batch's order.
    Batch(Vec<Recorded>),
    /// The change of each definition in document order, followed by the removals.
    Applied(Vec<Change>),
    /// A producer was opened.
    Producer {
        /// Its ID.
        id: ProducerId,
        /// Its new epoch. Writes from older epochs are rejected.
        epoch: u64,
        /// The sequence number of its last committed request; 0 if there is none.
        last_sequence: u64,
        /// The last source position that it has committed; empty if there is none.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        position: String,
    },
    /// The state of a load that was opened or closed.
    Load(LoadState),
    /// A tag run was opened. Its ID is the entry's index.
    Job(JobId),
    /// The tag versions that became readable.
    Published(Vec<(Name, TagVersion)>),
    /// The ID of the new pin.
    Pinned(u64),
    /// The people affected by an operator's identity change.
    People(PeopleChanged),
    /// A coordinator's node ID.
    Coordinator(u64),
}

/// The people affected by an operator's identity change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeopleChanged {
    /// The entry's index.
    pub index: LogIndex,
    /// The survivor of a merge, the person restored by an unmerge, the person whose identifier was
    /// unbound, or the first person of a lifted separation.
    pub person: Option<OneId>,
    /// The loser of a merge, the person who holds the rows of an unmerge, or the second person of a
    /// lifted separation.
    pub other: Option<OneId>,
}

/// The reason why an entry was rejected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct Refusal {
    /// The kind of error, from which the caller decides what to do.
    pub kind: ErrorKind,
    /// A human-readable explanation.
    pub message: String,
    /// The message's ID and arguments, for translation. Only the proposer needs them, so they are
    /// never encoded.
    #[serde(skip)]
    pub diagnostic: Option<Box<Diagnostic>>,
}

impl Refusal {
    /// A rejection with this error kind and message.
    pub fn new(kind: ErrorKind, message: impl Into<Message>) -> Self {
        let Message { text, diagnostic } = message.into();
        Self {
            kind,
            message: text,
            diagnostic: (!diagnostic.is_empty()).then_some(diagnostic),
        }
    }

    /// Adds the message's ID and arguments, for translation.
    #[must_use]
    pub fn with_diagnostic(mut self, diagnostic: Diagnostic) -> Self {
        self.diagnostic = Some(Box::new(diagnostic));
        self
    }
}

impl ToMessage for Refusal {
    fn to_message(&self) -> Message {
        Message {
            text: self.message.clone(),
            diagnostic: self.diagnostic.clone().unwrap_or_default(),
        }
    }
}

/// The progress of a load.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadState {
    /// The load's producer.
    pub producer: ProducerId,
    /// Its epoch.
    pub epoch: u64,
    /// The sequence of the last committed request; 0 if there is none.
    pub last_sequence: u64,
    /// Whether every row has been committed.
    pub finished: bool,
    /// Index of the first batch with rows of the file; 0: none yet.
    pub first_index: LogIndex,
    /// Index of the last batch with rows of the file; 0: none yet.
    pub last_index: LogIndex,
    /// The number of rows stored in tables so far.
    pub rows: u64,
    /// The number of dead letters so far.
    pub rejected: u64,
    /// The number of people created so far.
    pub created: u64,
    /// Rows of erased people that were dropped so far.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub suppressed: u64,
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// What `apply` did with one document, or with a removed definition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The kind of document, such as `identifier`, `table`, `tag`, `segment` or `template`.
    pub document: String,
    /// Its name.
    pub name: Name,
    /// What happened.
    pub change: ChangeKind,
}

/// What happened to a definition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ChangeKind {
    /// It is new.
    Added,
    /// It replaces a different definition of the same name.
    Changed,
    /// It is as before.
    Unchanged,
    /// It was removed.
    Removed,
}

impl Outcome {
    /// Whether the entry was rejected.
    pub fn is_refusal(&self) -> bool {
        matches!(self, Self::Refused(_))
    }

    /// An outcome that rejects the deletion of a definition because `readers` read it.
    pub(crate) fn in_use(kind: &str, name: &Name, readers: &[String]) -> Self {
        let message = format!("{kind} `{name}` is used by {}", readers.join(", "));
        let refusal = Refusal::new(ErrorKind::Conflict, message);
        Self::Refused(refusal.with_diagnostic(Diagnostic::in_use(kind, name, readers)))
    }

    /// An outcome that rejects the entry.
    pub(crate) fn refused(kind: ErrorKind, message: impl Into<Message>) -> Self {
        Self::Refused(Refusal::new(kind, message))
    }
}
