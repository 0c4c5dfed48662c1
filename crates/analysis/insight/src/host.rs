//! What insights need from the cluster. The coordinator implements it, and tests fake it.

use std::sync::Arc;

use async_trait::async_trait;
use futures::future::BoxFuture;
use tagma_core::{
    AsOf, LogIndex, Message, Value,
    access::Label,
    business_event::AmountRead,
    catalog::Lineage,
    insight::{TagCounts, Tally, TallySpec},
    schema::{Name, TableSchema},
    segment::{Bound, Expr, TagSlot, Warning},
};
use tagma_host::Node;

use crate::Result;

/// Per tag, the people of each value; `None` for a tag with too many values.
pub type ValueCounts = Vec<Option<TagCounts>>;

/// Receives the columns of one batch of rows.
pub type ColumnVisitor<'a> = dyn FnMut(&[&[i64]]) + Send + 'a;

/// The cluster, acting for the caller of one request.
#[async_trait]
pub trait Host: Node {
    /// The snapshot that the request specifies. Waits until it is readable.
    async fn snapshot(&self) -> Result<Box<dyn Snapshot>>;

    /// The cached counts of `tags` at an index, or else the result of `count`. The host must not
    /// share counts with or from a caller who has a row scope.
    async fn cached_counts(
        &self,
        index: LogIndex,
        tags: &[TagSlot],
        count: BoxFuture<'_, Result<ValueCounts>>,
    ) -> Result<Arc<ValueCounts>>;

    /// A snapshot of everything committed, without the caller's restrictions.
    async fn leader_snapshot(&self, as_of: Option<AsOf>) -> Result<Box<dyn Snapshot>>;
}

/// The data at one log index, as the caller may see it. Every read applies the caller's row scope.
#[async_trait]
pub trait Snapshot: tagma_host::Snapshot {
    /// A table that the caller has named. Fails with NotFound and the nearest name.
    fn named_table(&self, name: &str) -> Result<TableSchema>;

    /// The lineage of the current definitions, including those that the caller may not see.
    async fn lineage(&self) -> Arc<Lineage>;

    /// The label that a stored result of an expression needs. A host that has outcome rows must add
    /// the labels of those that the expression reads.
    async fn result_label(&self, expr: &Expr) -> Label {
        self.lineage().await.label_of(expr)
    }

    /// Binds the caller's own expressions, and records them as the request's query.
    fn bind(&self, exprs: &[&Expr]) -> Result<Bound>;

    /// The slots of tags whose values are shown, which it adds to `bound` where needed. Calls
    /// [`Self::note_shown`]. Fails with NotFound for an unknown or hidden tag.
    fn add_tags(&self, bound: &mut Bound, names: &[String]) -> Result<Vec<u32>>;

    /// The warnings of binding, and those about lost rows, deprecated tags and business events.
    async fn warnings(&self, bound: &Bound) -> Vec<Warning>;

    /// Why one of `reads` would mix currencies, if any would.
    async fn mixed_amounts(&self, reads: &[AmountRead]) -> Result<Option<Message>>;

    /// The highest label of the data that the caller may see.
    fn label_limit(&self) -> Label;

    /// Adds a detail to the request's audit record.
    fn note(&self, key: &str, value: &str);

    /// Adds to the usage counts of tags that the caller chose to read.
    fn note_tags(&self, tags: &mut dyn Iterator<Item = &Name>);

    /// Marks the response as containing raw identifiers.
    fn note_reveal(&self);

    /// Calls [`Self::note_reveal`] if values of these inputs can contain raw identifiers.
    fn note_shown(&self, bound: &Bound);

    /// The number of people in one set. Acquires its own permit.
    async fn size(&self, set: &Bound) -> Result<u64>;

    /// Resolves the lists and selections of sets once, for any number of tallies.
    async fn prepare(&self, sets: &Bound) -> Result<Box<dyn PreparedQuery>>;

    /// The rows of an SQL query with a small result. Acquires its own permit.
    async fn select(&self, sql: &str) -> Result<Vec<Vec<Value>>>;

    /// As [`Self::select`], with the rows of guests unless there is a row scope.
    async fn select_with_guests(&self, sql: &str) -> Result<Vec<Vec<Value>>>;

    /// SQL that sees only the people of one set.
    async fn sql_within(&self, audience: &Bound) -> Result<Box<dyn AudienceSql>>;
}

/// Sets that the shards can evaluate.
#[async_trait]
pub trait PreparedQuery: Send + Sync {
    /// Counts on all shards, in one round trip. The warnings name values that no person has, also
    /// outside the caller's row scope.
    async fn tally(&self, spec: &TallySpec) -> Result<(Tally, Vec<Warning>)>;
}

/// Runs SQL over the people of one audience. Other column types than expected are an error.
#[async_trait]
pub trait AudienceSql: Send + Sync {
    /// The strings in the first column, without NULL.
    async fn strings(&self, sql: &str) -> Result<Vec<String>>;

    /// Streams a result whose columns are all integers without NULL.
    async fn integers(&self, sql: &str, visit: &mut ColumnVisitor<'_>) -> Result<()>;
}
