//! What is asked of workers, in domain types; the transport lives in `grpc/`.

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

/// What all questions share.
#[derive(Debug, Clone)]
pub(crate) struct ShardRead {
    /// The cluster's name.
    pub(crate) cluster_id: String,
    /// The index to answer at.
    pub(crate) index: LogIndex,
    /// Shards of the worker that is asked.
    pub(crate) shards: Vec<(ShardId, ShardEpoch)>,
    /// `tagma_core::job::ShardPlan`, encoded.
    pub(crate) plan: Bytes,
    /// Per tag of the plan its manifest object; empty: never published.
    pub(crate) tag_manifests: Vec<String>,
}

/// A worker's counts over its shards.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct CountAnswer {
    /// People alive.
    pub(crate) population: u64,
    /// Per predicate, cumulative.
    pub(crate) counts: Vec<u64>,
    /// Values that no shard of the worker knows.
    pub(crate) warnings: Vec<Warning>,
}

/// A worker's counts by value over its shards.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct TallyAnswer {
    /// The counts.
    pub(crate) tally: Tally,
    /// Values that no shard of the worker knows.
    pub(crate) warnings: Vec<Warning>,
}

/// A question for members of one shard.
#[derive(Debug, Clone)]
pub(crate) struct MembersCall {
    pub(crate) read: ShardRead,
    /// Slots of the plan's tags to send along.
    pub(crate) with_slots: Vec<u32>,
    /// Identifier types to send along.
    pub(crate) identifiers: Vec<String>,
    /// If not empty, people without an identifier that ends with it may be omitted.
    pub(crate) identifier_suffix: String,
    /// Whether parts may be packed, which only `people_of` reads.
    pub(crate) packed: bool,
    /// Only people after this OneID.
    pub(crate) after: Option<OneId>,
}

/// One person's answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PersonAnswer {
    pub(crate) alive: bool,
    /// Per predicate.
    pub(crate) holds: Vec<bool>,
    /// Per tag slot.
    pub(crate) values: Vec<String>,
    /// Per question of the plan about rows.
    pub(crate) row_values: Vec<String>,
}

/// In which sets of a question somebody is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PersonSets {
    /// Whether the person is alive at the index; if not, nothing else is known.
    pub(crate) alive: bool,
    /// Per predicate; an error says why it has no answer for the person.
    pub(crate) holds: Vec<Result<bool, String>>,
    /// Per tag slot the value as text, where they were asked for.
    pub(crate) values: Vec<Option<String>>,
    /// By tag slot, the strings of each set whose text cannot be split at `;`.
    pub(crate) ambiguous_sets: Vec<(usize, Vec<String>)>,
}

/// Which rows of a person are wanted: the newest ones.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Recent {
    /// Whose.
    pub(crate) person: OneId,
    /// Of these tables, as they are declared at the index, with their zones.
    pub(crate) tables: Vec<TableSchema>,
    /// Of each at most.
    pub(crate) limit: u32,
    /// Only rows that are older than this.
    pub(crate) before: Option<tagma_sql::person_rows::RowPosition>,
    /// Whether the expired rows in the trash count too.
    pub(crate) includes_trash: bool,
}

/// A row of somebody.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RecentRow {
    /// Its declared time, UTC microseconds.
    pub(crate) at: Option<i64>,
    /// Its arrival number; `None` from a worker of an older version.
    pub(crate) sequence: Option<i64>,
    /// (column, value as text); columns without a value are left out.
    pub(crate) values: Vec<(String, String)>,
}

/// A tag run over one shard.
#[derive(Debug, Clone)]
pub(crate) struct RunTagsCall {
    pub(crate) cluster_id: String,
    pub(crate) job: u64,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
    pub(crate) shard: (ShardId, ShardEpoch),
    /// `tagma_core::job::TagJobSpec`, encoded.
    pub(crate) spec: Bytes,
    /// Per published tag of the spec its manifest object.
    pub(crate) tag_manifests: Vec<String>,
    /// Feature level of the log, which selects the format of the sections.
    pub(crate) feature_level: u32,
}

/// People of one shard who lose rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Leavers {
    /// Their shard.
    pub(crate) shard: ShardId,
    /// Who, ascending.
    pub(crate) people: Vec<OneId>,
    /// Only rows that came in under these OneIDs; empty: under any.
    pub(crate) origins: Vec<OneId>,
    /// Only rows of these tables; empty: of all.
    pub(crate) tables: Vec<String>,
    /// Bytes of rows at which to stop; 0: as many as a batch may have.
    pub(crate) bytes_max: usize,
    /// Of rows of declared tables only whose they are and what they are known by.
    pub(crate) hidden_only: bool,
    /// With `hidden_only`: one row is enough of those with the same person, origin and identifiers.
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

/// People of one shard who had rows of an undone load, a page of them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct UndoneLoad {
    /// The load.
    pub(crate) load: ProducerId,
    /// Its table.
    pub(crate) table: Name,
    /// People after this one; `None`: from the first one on.
    pub(crate) after: Option<OneId>,
}

/// Whom an undone load may have left wrong.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Unsettled {
    /// Living people.
    pub(crate) people: Vec<OneId>,
    /// People who live no longer: whoever they were merged into has to be looked at.
    pub(crate) merged: Vec<OneId>,
    /// The last person who was looked at; `None`: nobody is left.
    pub(crate) through: Option<OneId>,
}

/// Which rows that went to no table are wanted.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Letters {
    /// Those for this table; empty: for any.
    pub(crate) table: String,
    /// Those of this source; empty: of any.
    pub(crate) source: String,
    /// Those whose reason holds this text, in any case; empty: any.
    pub(crate) reason: String,
    /// Those that arrived after this `_seq`.
    pub(crate) after: i64,
    /// How many at most, from the earliest on.
    pub(crate) limit: usize,
}

/// Rows that are to move.
#[derive(Debug, Clone, Default)]
pub(crate) struct CollectedRows {
    /// How many of the people asked for are in as a whole, from the first one on.
    pub(crate) people: usize,
    /// Where none is: the first one's rows are in that arrived before this `_seq`.
    pub(crate) below: i64,
    /// Whether these are only the rows added after [`Leavers::known_at`]; none was removed since.
    pub(crate) only_added: bool,
    /// (table, Arrow IPC stream).
    pub(crate) tables: Vec<(String, Bytes)>,
}

/// Collected rows by table.
///
/// # Errors
/// Corrupt for what is no name.
pub(crate) fn named(tables: Vec<(String, Bytes)>) -> Result<Vec<(Name, Bytes)>> {
    let named = tables.into_iter().map(|(table, stream)| {
        let table = Name::new(&table).map_err(|e| Error::wrap(ErrorKind::Corrupt, &e))?;
        Ok((table, stream))
    });
    named.collect()
}

/// One part of a query over everybody.
#[derive(Debug, Clone)]
pub(crate) struct SqlPartCall {
    pub(crate) cluster_id: String,
    pub(crate) index: LogIndex,
    /// See [`super::last_removal`].
    pub(crate) removed: LogIndex,
    /// `tagma_core::job::SqlQuestion`, encoded.
    pub(crate) question: Bytes,
    /// Per published tag of the question its manifest object; empty: not read.
    pub(crate) tag_manifests: Vec<String>,
    /// Which part.
    pub(crate) part: PartRef,
}

/// A step in the purge of a shard.
#[derive(Debug, Clone)]
pub(crate) struct PurgeCall {
    pub(crate) cluster_id: String,
    /// The people erased up to this index are removed, and all rows that are not in effect at it.
    pub(crate) through: LogIndex,
    /// The single rows erased up to this index are removed.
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

/// Arrow IPC streams of one shard's rows.
pub(crate) type SqlRows = BoxStream<'static, Result<Bytes>>;

/// An encoded request for rows of one shard.
#[derive(Debug, Clone)]
pub(crate) enum EncodedScan {
    /// A `KeyScan`.
    Keys(Bytes),
    /// A `RelatedScan`.
    Related(Bytes),
}

/// Questions to the worker at an address.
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
    /// Members of one shard.
    async fn members(&self, address: &str, call: MembersCall) -> Result<MemberParts>;
    /// One person.
    async fn person(&self, address: &str, read: ShardRead, oneid: OneId) -> Result<PersonAnswer>;
    /// Several people of the shards of `read`, in their order; with `with_values` their values of
    /// the plan's tags, too.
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
    /// The values of each of a person's lines, followed by its `_seq`. `None` if SQL must read
    /// them: they are too many, a value cannot be computed, or the worker is an older version.
    async fn person_lines(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        plan: &LinePlan,
        person: OneId,
    ) -> Result<Option<Vec<Vec<Value>>>>;
    /// Tells a worker people whom questions name.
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
    /// Rows of one shard for a query over everybody.
    async fn sql_part(
        &self,
        address: &str,
        shard: (ShardId, ShardEpoch),
        call: SqlPartCall,
    ) -> Result<SqlRows>;
    /// The result of a scan over one shard.
    async fn scan_keys(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        scan: EncodedScan,
    ) -> Result<SqlRows>;
    /// The result of a model's encoded scan over one shard, in parts to be joined.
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
    /// A tag run: the pack's key, and `tagma_core::job::ShardJobResult`, encoded.
    async fn run_tags(&self, address: &str, call: RunTagsCall) -> Result<(String, Bytes)>;
    /// Rows of one shard that went to no table, as an Arrow IPC stream, and whether there are more.
    async fn dead_letters(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        letters: &Letters,
    ) -> Result<(Bytes, bool)>;
    /// People of one shard whom an undone load may have left wrong.
    async fn find_unsettled(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        undone: &UndoneLoad,
    ) -> Result<Unsettled>;
    /// Rows of people who leave the shard, of as many as fit into a landing.
    async fn collect_rows(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        epoch: ShardEpoch,
        leavers: &Leavers,
    ) -> Result<CollectedRows>;
}
