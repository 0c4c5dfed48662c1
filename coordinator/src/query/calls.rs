//! The calls to workers, in domain types. The transport is in `grpc/`.

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::BoxStream;
use tagma_core::{
    AsOf, ErrorKind, LogIndex, OneId, ShardEpoch, ShardId, Value,
    catalog::{ProducerId, PurgeProgress},
    insight::{Tally, TallySpec},
    schema::{Name, TableSchema},
    segment::{LinePlan, Warning},
};
use tagma_sql::global::{PartRef, Peers};

use crate::{
    error::{Error, Result},
    lists::HeldPeople,
};

/// The parameters of a request that evaluates a plan over some shards of one worker.
#[derive(Debug, Clone)]
pub(crate) struct ShardRead {
    /// The cluster's name.
    pub(crate) cluster_id: String,
    /// The index to read at.
    pub(crate) index: LogIndex,
    /// The shards to read on this worker.
    pub(crate) shards: Vec<(ShardId, ShardEpoch)>,
    /// `tagma_core::job::ShardPlan`, encoded.
    pub(crate) plan: Bytes,
    /// The manifest key of each tag of the plan; empty if the tag was never published.
    pub(crate) tag_manifests: Vec<String>,
}

/// A worker's counts over its shards.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct CountAnswer {
    /// The number of living people.
    pub(crate) population: u64,
    /// For each predicate of the plan, the number of people who match it and all earlier ones.
    pub(crate) counts: Vec<u64>,
    /// Warnings about values in the plan that none of the worker's shards has.
    pub(crate) warnings: Vec<Warning>,
}

/// A worker's counts by value over its shards.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct TallyAnswer {
    /// The counts.
    pub(crate) tally: Tally,
    /// Warnings about values in the plan that none of the worker's shards has.
    pub(crate) warnings: Vec<Warning>,
}

/// A request for a segment's members in one shard.
#[derive(Debug, Clone)]
pub(crate) struct MembersCall {
    pub(crate) read: ShardRead,
    /// Slots of the plan's tags whose values to return.
    pub(crate) with_slots: Vec<u32>,
    /// Identifier types to return.
    pub(crate) identifiers: Vec<String>,
    /// The tables that decide which of a person's identifiers comes first, with their time columns.
    pub(crate) member_lists: Vec<(String, String)>,
    /// If this is not empty, the worker may omit people who have no identifier that ends with it.
    pub(crate) identifier_suffix: String,
    /// Whether the worker may send OneIDs in the packed encoding, which only `people_of` decodes.
    pub(crate) packed: bool,
    /// Only people after this OneID.
    pub(crate) after: Option<OneId>,
}

/// The result of a query about one person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PersonAnswer {
    pub(crate) alive: bool,
    /// Whether the person matches each predicate.
    pub(crate) holds: Vec<bool>,
    /// The person's value for each tag slot, as text.
    pub(crate) values: Vec<String>,
    /// The result of each row subquery of the plan.
    pub(crate) row_values: Vec<String>,
}

/// One person's membership in each set (predicate) of a plan, and their tag values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PersonSets {
    /// Whether the person is alive at the index; if not, nothing else is known.
    pub(crate) alive: bool,
    /// Whether the person matches each predicate, or why it cannot be evaluated for them.
    pub(crate) holds: Vec<Result<bool, String>>,
    /// The value of each tag slot as text, if values were requested.
    pub(crate) values: Vec<Option<String>>,
    /// (tag slot, elements) for each value of a set tag whose text form cannot be split at `;`,
    /// because an element is empty or contains one.
    pub(crate) ambiguous_sets: Vec<(usize, Vec<String>)>,
}

/// A request for the newest rows of a person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Recent {
    /// The person whose rows to read.
    pub(crate) person: OneId,
    /// The tables to read, as declared at the index, with their time zones.
    pub(crate) tables: Vec<TableSchema>,
    /// Maximum rows per table.
    pub(crate) limit: u32,
    /// Only rows that are older than this.
    pub(crate) before: Option<tagma_sql::person_rows::RowPosition>,
    /// Whether to include expired rows that can still be restored from the trash.
    pub(crate) includes_trash: bool,
}

/// One row of a person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RecentRow {
    /// The value of the table's time column, in UTC microseconds; `None` if it has none.
    pub(crate) at: Option<i64>,
    /// Its `_seq`, which gives the order of arrival.
    pub(crate) sequence: i64,
    /// (column, value as text); null columns are omitted.
    pub(crate) values: Vec<(String, String)>,
}

/// A request to run tags over one shard.
#[derive(Debug, Clone)]
pub(crate) struct RunTagsCall {
    pub(crate) cluster_id: String,
    pub(crate) job: u64,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
    pub(crate) shard: (ShardId, ShardEpoch),
    /// `tagma_core::job::TagJobSpec`, encoded.
    pub(crate) spec: Bytes,
    /// The manifest key of each published tag of the spec.
    pub(crate) tag_manifests: Vec<String>,
    /// The cluster's feature level, which selects the format of the tag sections.
    pub(crate) feature_level: u32,
}

/// A request for the rows of people in one shard, usually in order to move them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Leavers {
    /// Their shard.
    pub(crate) shard: ShardId,
    /// The people, ascending.
    pub(crate) people: Vec<OneId>,
    /// Only rows that were ingested under these OneIDs; empty: no filter.
    pub(crate) origins: Vec<OneId>,
    /// Only rows of these tables; empty: all tables.
    pub(crate) tables: Vec<String>,
    /// The size limit of the result in bytes; 0: the maximum size of a batch.
    pub(crate) bytes_max: usize,
    /// For declared tables, return only the hidden columns, such as each row's person and
    /// identifiers.
    pub(crate) hidden_only: bool,
    /// With `hidden_only`: whether rows may be deduplicated by person, origin and identifiers.
    pub(crate) distinct_only: bool,
    /// An index at which the caller has these rows already; see [`CollectedRows::only_added`].
    pub(crate) known_at: Option<LogIndex>,
}

impl Leavers {
    /// A request for all rows of `people`, up to the size of a batch.
    pub(crate) fn new(shard: ShardId, people: Vec<OneId>) -> Self {
        Self {
            shard,
            people,
            origins: Vec::new(),
            tables: Vec::new(),
            bytes_max: 0,
            hidden_only: false,
            distinct_only: false,
            known_at: None,
        }
    }
}

/// A request for one page of the people in a shard who had rows of an undone load.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct UndoneLoad {
    /// The load.
    pub(crate) load: ProducerId,
    /// Its table.
    pub(crate) table: Name,
    /// Start after this person; `None`: at the first one.
    pub(crate) after: Option<OneId>,
}

/// People whose identities may need repair after a load was undone.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Unsettled {
    /// Living people.
    pub(crate) people: Vec<OneId>,
    /// People who are no longer alive. The survivors of their merges must be checked instead.
    pub(crate) merged: Vec<OneId>,
    /// The last person that was checked; `None` if this is the last page.
    pub(crate) through: Option<OneId>,
}

/// A filter for dead letters.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Letters {
    /// Only those for this table; empty: any table.
    pub(crate) table: String,
    /// Only those from this source; empty: any source.
    pub(crate) source: String,
    /// Only those whose reason contains this text, ignoring case; empty: any reason.
    pub(crate) reason: String,
    /// Only those that arrived after this `_seq`.
    pub(crate) after: i64,
    /// The maximum number to return, earliest first.
    pub(crate) limit: usize,
}

/// The rows that a worker has collected for a [`Leavers`] request.
#[derive(Debug, Clone, Default)]
pub(crate) struct CollectedRows {
    /// How many of the requested people, counted from the first, have all their rows included.
    pub(crate) people: usize,
    /// If `people` is 0, the first person's rows with a `_seq` below this are included.
    pub(crate) below: i64,
    /// Whether these are only the rows added after [`Leavers::known_at`]; none was removed since.
    pub(crate) only_added: bool,
    /// (table, Arrow IPC stream).
    pub(crate) tables: Vec<(String, Bytes)>,
}

/// Parses the table names of collected rows.
///
/// # Errors
/// Corrupt for an invalid table name.
pub(crate) fn named(tables: Vec<(String, Bytes)>) -> Result<Vec<(Name, Bytes)>> {
    let named = tables.into_iter().map(|(table, stream)| {
        let table = Name::new(&table).map_err(|e| Error::wrap(ErrorKind::Corrupt, &e))?;
        Ok((table, stream))
    });
    named.collect()
}

/// A request for one part of a global SQL query.
#[derive(Debug, Clone)]
pub(crate) struct SqlPartCall {
    pub(crate) cluster_id: String,
    pub(crate) index: LogIndex,
    /// See [`super::last_removal`].
    pub(crate) removed: LogIndex,
    /// `tagma_core::job::SqlQuestion`, encoded.
    pub(crate) question: Bytes,
    /// The manifest key of each published tag of the query; empty for a tag that this part does not
    /// read.
    pub(crate) tag_manifests: Vec<String>,
    /// The part to compute.
    pub(crate) part: PartRef,
}

/// A request for one step in the purge of a shard.
#[derive(Debug, Clone)]
pub(crate) struct PurgeCall {
    pub(crate) cluster_id: String,
    /// The purge removes the people erased up to this index, and the rows that had been undone or
    /// had moved away by then.
    pub(crate) through: LogIndex,
    /// The purge removes the individual rows that were erased up to this index.
    pub(crate) rows_through: LogIndex,
    /// Whether to delete the replaced objects instead of rewriting runs.
    pub(crate) delete_objects: bool,
}

/// How the tasks of distributed SQL reach workers.
pub(crate) struct ExchangeTransport {
    pub(crate) peers: Peers,
    /// Encodes the call with which a task reads a shard.
    pub(crate) encode: fn(SqlPartCall) -> Result<Bytes>,
}

/// Arrow IPC streams of members, in OneID order.
pub(crate) type MemberParts = BoxStream<'static, Result<Bytes>>;

/// The rows that one shard returns, as Arrow IPC streams. A model scan uses this type for the
/// pieces of its encoded result.
pub(crate) type SqlRows = BoxStream<'static, Result<Bytes>>;

/// An encoded request for rows of one shard.
#[derive(Debug, Clone)]
pub(crate) enum EncodedScan {
    /// A `KeyScan`.
    Keys(Bytes),
    /// A `RelatedScan`.
    Related(Bytes),
}

/// The calls that the coordinator makes to the worker at `address`.
#[async_trait]
pub(crate) trait ShardCalls: Send + Sync {
    /// The transport for distributed SQL, if there is one.
    fn exchange(&self) -> Option<ExchangeTransport> {
        None
    }
    /// Counts over several shards.
    async fn count(&self, address: &str, read: ShardRead) -> Result<CountAnswer>;
    /// Counts by value over several shards.
    async fn tally(&self, address: &str, read: ShardRead, spec: &TallySpec) -> Result<TallyAnswer>;
    /// Streams a segment's members in one shard.
    async fn members(&self, address: &str, call: MembersCall) -> Result<MemberParts>;
    /// Evaluates the plan for one person.
    async fn person(&self, address: &str, read: ShardRead, oneid: OneId) -> Result<PersonAnswer>;
    /// Evaluates the plan for several people in the shards of `read`, and returns the results in
    /// their order. With `with_values`, also returns their values of the plan's tags.
    async fn people(
        &self,
        address: &str,
        read: ShardRead,
        people: &[OneId],
        with_values: bool,
    ) -> Result<Vec<PersonSets>>;
    /// The newest rows of one person, per table.
    async fn recent_rows(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        recent: &Recent,
    ) -> Result<Vec<Vec<RecentRow>>>;
    /// The values of each of a person's lines of a business event, followed by the line's `_seq`.
    /// `None` if SQL must read the lines instead: they are too many or too large, or a value cannot
    /// be computed.
    async fn person_lines(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        plan: &LinePlan,
        person: OneId,
    ) -> Result<Option<Vec<Vec<Value>>>>;
    /// Sends a worker a set of people to cache, so that queries can refer to it by name.
    async fn hold_people(&self, address: &str, cluster_id: &str, held: &HeldPeople) -> Result<()>;
    /// A person's identifiers as (type, value); `None`: not alive at the index.
    async fn identifiers(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        oneid: OneId,
    ) -> Result<Option<Vec<(String, String)>>>;
    /// The rows of one shard for a part of a global SQL query.
    async fn sql_part(
        &self,
        address: &str,
        shard: (ShardId, ShardEpoch),
        call: SqlPartCall,
    ) -> Result<SqlRows>;
    /// Streams the result of a key scan, or of a scan of parent or child rows, over one shard.
    async fn scan_keys(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        scan: EncodedScan,
    ) -> Result<SqlRows>;
    /// Streams the encoded result of a model's scan over one shard, in pieces to be concatenated.
    async fn scan_for_model(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        scan: Bytes,
    ) -> Result<SqlRows>;
    /// Requests a step of a purge, and returns its progress.
    async fn purge_shard(
        &self,
        address: &str,
        shard: (ShardId, ShardEpoch),
        call: &PurgeCall,
    ) -> Result<PurgeProgress>;
    /// Runs tags over one shard. Returns the key of the first pack, and an encoded
    /// `tagma_core::job::ShardJobResult`.
    async fn run_tags(&self, address: &str, call: RunTagsCall) -> Result<(String, Bytes)>;
    /// The dead letters of one shard as an Arrow IPC stream, and whether there are more.
    async fn dead_letters(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        letters: &Letters,
    ) -> Result<(Bytes, bool)>;
    /// People of one shard whose identities may need repair after a load was undone.
    async fn find_unsettled(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        undone: &UndoneLoad,
    ) -> Result<Unsettled>;
    /// Collects the rows of the people in `leavers`, for as many of them as fit into its size
    /// limit.
    async fn collect_rows(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        epoch: ShardEpoch,
        leavers: &Leavers,
    ) -> Result<CollectedRows>;
}
