//! What erasure needs from the cluster.

use std::{pin::Pin, sync::Arc};

use async_trait::async_trait;
use tagma_core::{
    LogIndex, Message, OneId,
    catalog::{JobId, PurgeProgress, RequestId},
};
use tagma_host::{Caller, Node};
use tagma_identity::{IdentifierHash, Suppression};

use crate::{PrivacyState, RemainingCopy, Result, Step};

/// A person in the identity map.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Person {
    /// The survivor of all merges, including pending ones.
    pub oneid: OneId,
    /// The people who were merged into the survivor, ascending.
    pub merged: Vec<OneId>,
    /// The identifiers of all of them.
    pub identifiers: Vec<IdentifierHash>,
}

/// What `type:value` or `oneid:N` refers to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Lookup {
    /// A person.
    Person(Person),
    /// An identifier of a person whose only loads were undone. The person has no identifier any
    /// more, but their rows are still stored.
    Undone(Person, IdentifierHash),
    /// An identifier of no person, and how an earlier erasure suppresses it.
    Unowned(IdentifierHash, Option<Suppression>),
    /// The OneID of an erased person.
    ErasedOneId,
    /// A OneID that was never given out.
    UnknownOneId,
    /// Text that cannot identify one person, and why.
    Invalid(Message),
}

/// The content of the log entry that hides people.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hide {
    /// The people.
    pub people: Vec<Person>,
    /// Whether the entry fails if one of them has since been merged with another person.
    pub is_confirmed: bool,
    /// Identifiers of no person that are suppressed too.
    pub blocked: Vec<IdentifierHash>,
    /// Which later rows are dropped.
    pub suppression: Option<Suppression>,
    /// The arrival numbers of the dead letters to hide.
    pub dead_letters: Vec<i64>,
}

/// A search for people in the synced sets as they were before an erasure. It reads and decrypts
/// every member, so it runs after the people are hidden.
pub struct SetSearch {
    /// The channels that have a set.
    pub channels: Vec<String>,
    /// Those whose sets have some of the people, with the number of these people.
    pub recipients: Pin<Box<dyn Future<Output = Result<Recipients>> + Send>>,
}

/// A search for the identifiers of people in the rows that remain once they are hidden.
pub struct MentionSearch {
    /// What the receipt lists until the search has ended.
    pub unsearched: Vec<RemainingCopy>,
    /// The tables with a mention, and those that could not be searched.
    pub found: Pin<Box<dyn Future<Output = Vec<RemainingCopy>> + Send>>,
}

/// Channels, each with a number of people.
type Recipients = Vec<(String, u64)>;

/// The arguments of a purge step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StepInput {
    /// The purge covers the erasures up to this index.
    pub through: LogIndex,
    /// Whether a user has requested the purge, and may be waiting for it.
    pub is_requested: bool,
    /// Whether the deadline leaves no time to wait for outside services.
    pub is_out_of_time: bool,
}

/// A coordinator, acting for one caller. Methods that write need the leader.
#[async_trait]
pub trait Host: Node + Caller {
    /// The state that all requests to this coordinator share.
    fn state(&self) -> Arc<PrivacyState>;

    /// A hash under the cluster's secret key.
    fn keyed_hash(&self, bytes: &[u8]) -> [u8; 32];

    /// Looks up each name in the current identity map. A plain identifier has a further result for
    /// each of its hashed forms.
    ///
    /// # Errors
    /// NotFound for an unknown identifier type.
    async fn look_up(&self, names: &[String]) -> Result<Vec<Vec<Lookup>>>;

    /// The members of a static list.
    async fn list_members(&self, list: &str) -> Result<Vec<OneId>>;

    /// Each person's identifiers as `type:value`, as the caller may see them.
    async fn identifier_values(&self, people: &[&Person]) -> Result<Vec<Vec<String>>>;

    /// The arrival numbers of the dead letters that contain one of the identifiers.
    async fn dead_letters(&self, identifiers: &[IdentifierHash]) -> Result<Vec<i64>>;

    /// The channels that were given messages to the people, and the definitions that quote one of
    /// the identifiers.
    async fn copies_of(
        &self,
        people: &[OneId],
        identifiers: &[IdentifierHash],
    ) -> Result<Vec<RemainingCopy>>;

    /// Notes the current state of the synced sets, without reading them.
    async fn set_search(&self, people: &[&Person]) -> Result<SetSearch>;

    /// Reads the people's identifiers, which only the returned search keeps.
    async fn mention_search(&self, people: &[&Person]) -> MentionSearch;

    /// The channels with a synced set that may still contain people of the erasure at `index`.
    async fn unreachable_channels(&self, index: LogIndex) -> Result<Vec<String>>;

    /// The scheduled exports that still have a snapshot from before the erasure at `index`.
    fn exports_with_snapshots_before(&self, index: LogIndex) -> Result<Vec<String>>;

    /// Commits the entry that hides people, at most once for each `request`.
    async fn hide(&self, hide: Hide, request: RequestId) -> Result<LogIndex>;

    /// The index of the entry that [`Host::hide`] committed for `request` within the last day.
    fn hidden_at(&self, request: &RequestId) -> Option<LogIndex>;

    /// Whether a suppression of the identifier `type:value` is in effect, with the hashes of its
    /// forms.
    ///
    /// # Errors
    /// Invalid or NotFound if the text is not a usable identifier.
    async fn suppressed(&self, identifier: &str) -> Result<(Vec<IdentifierHash>, bool)>;

    /// Commits the entry that lifts a suppression, at most once for each `request`.
    async fn lift(&self, forms: Vec<IdentifierHash>, request: RequestId) -> Result<LogIndex>;

    /// Makes all committed erasures durable in the erasure log, which restores read.
    async fn sync_erasure_log(&self) -> Result<()>;

    /// Cancels a tag run.
    async fn cancel_run(&self, job: JobId) -> Result<()>;

    /// Continues a step of the purge, other than [`Step::History`] and [`Step::Receipts`].
    async fn purge(&self, step: Step, input: StepInput) -> Result<PurgeProgress>;
}
