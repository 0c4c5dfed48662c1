//! What the recorder and the report need from the cluster, and the rows of slots.

use async_trait::async_trait;
use futures::stream::BoxStream;
use tagma_core::{LogIndex, OneId};
use tagma_delivery::{GoalRow, OutcomeRow, QueuedOutcomes, spec::Goal};

use crate::Result;

pub(crate) const SHOWN: &str = "offer_shown";
pub(crate) const CLICKED: &str = "offer_clicked";
pub(crate) const WITHHELD: &str = "offer_withheld";
pub(crate) const DEFAULT_SHOWN: &str = "default_shown";
pub(crate) const DEFAULT_CLICKED: &str = "default_clicked";

/// A stream of pages.
pub type Pages<T> = BoxStream<'static, Result<Vec<T>>>;

/// An outcome row of a slot.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SlotRow {
    /// The person who has the row now.
    pub oneid: OneId,
    /// The column `ts`.
    pub time: i64,
    /// The column `event`.
    pub event: String,
    /// The column `variant`.
    pub offer: String,
    /// The column `layer`: the OneID at the time of the decision, that time, and the slot, joined
    /// by `-`.
    pub decision: String,
}

/// The leader, acting for one caller.
#[async_trait]
pub trait Host: Send + Sync {
    /// The current time in microseconds since the Unix epoch.
    fn now(&self) -> i64;

    /// Whether a slot exists.
    fn has_slot(&self, name: &str) -> bool;

    /// The current OneID of each of `people`. `None`: erased, or refuses personalization.
    async fn recordable(&self, people: &[OneId]) -> Result<Vec<Option<OneId>>>;

    /// The keys of the written rows that the outcomes table may still lack.
    async fn queued(&self) -> Result<QueuedOutcomes>;

    /// The rows that the ascending `people` have of any slot since a time. They include all that
    /// have left the queue.
    async fn rows_of_people(&self, people: &[OneId], since: i64) -> Result<Pages<SlotRow>>;

    /// Durably queues all rows or none for the outcomes table. Fails with Conflict if `revision` is
    /// no longer that of [`Self::queued`].
    async fn write(
        &self,
        rows: &[OutcomeRow],
        keys: &[u64],
        revision: Option<LogIndex>,
    ) -> Result<()>;

    /// The rows with this `campaign` since a time, in no order.
    async fn rows_of_slot(&self, source: &str, since: i64) -> Result<Pages<SlotRow>>;

    /// The goal's rows whose event can have happened in `from..until`.
    async fn goal_rows(&self, goal: &Goal, from: i64, until: i64) -> Result<Pages<GoalRow>>;

    /// Whether the goal's rows have amounts that the caller may see.
    async fn has_revenue(&self, goal: &Goal) -> Result<bool>;

    /// Name of the outcomes table.
    fn outcomes_table(&self) -> tagma_core::schema::Name;
}
