//! The replicated state: the catalog and the types that it stores.

mod reresolution;
mod tag_runs;

use imbl::{OrdMap, OrdSet, Vector};
use serde::{Deserialize, Serialize};

pub use self::reresolution::{Reresolution, ReresolvedPeople};
pub use self::tag_runs::{EndedRun, Job, RunEnd};
use super::{
    accounts::Accounts,
    added_shards::ShardAddition,
    arrival_times::{ArrivalTimes, Expired},
    authorship::LastChange,
    command::{RequestId, RuleCounts},
    coordinator::Coordinator,
    erasures::Erasures,
    history::History,
    live_tags::LiveDependencies,
    objects::{CheckpointRef, ObjectRef, SectionRef},
    outcome::Outcome,
    records::Record,
    replacement::Replacement,
    scaling::ClusterSize,
    skipped::Skipped,
    static_list::KeptList,
    table_deletion::{OldLoadRows, TableDeletion},
    tag_days::{DayVersion, VersionDay},
    tag_reuse::{InputChanges, ReusedValues},
    worker::{Assignment, Worker},
};
use crate::{
    business_event::{BusinessEvent, Metric},
    id::{AsOf, LogIndex, NodeId, OneId, Ordinal, PeopleList, ShardId, TagVersion, Term},
    quality::{LoadCounts, LoadQuality},
    schema::{
        IdentifierType, Name, TableSchema, TagDefinition, TagSource, TemplateDefinition,
        ViewDefinition,
    },
    segment::SegmentDefinition,
};

/// The ID of a producer. It is never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ProducerId(pub u64);

/// Number of a tag run: the index of the entry that opened it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct JobId(pub u64);

/// The replicated state. A clone is O(1).
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Catalog {
    /// The last entry applied.
    pub applied: LogIndex,
    /// The Raft term of that entry.
    pub term: Term,
    /// The commit time of the last command, in UTC microseconds.
    pub stamp: i64,
    /// The commit times of commands by index, back to the oldest readable or pinned index.
    pub stamps: OrdMap<LogIndex, i64>,
    /// The commit times of commands below the floor, one per hour, back to the oldest dead letters.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub old_stamps: OrdMap<LogIndex, i64>,
    /// The expired ranges of dead letters, by the entry that expired them.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub expired_letters: OrdMap<LogIndex, Expired>,
    /// The oldest readable index.
    pub floor: LogIndex,
    /// The last sequence number of the chain.
    pub chain: u64,
    /// `None` before [`super::Command::CreateCluster`].
    pub cluster: Option<ClusterInfo>,
    /// How many people were ever created.
    pub people: PeopleCounters,
    /// Merges whose rows have not all moved yet: by loser, the index of the merge decision.
    #[serde(default)]
    pub pending_merges: OrdMap<OneId, LogIndex>,
    /// For each pending merge whose rows move in parts, the index of the latest part.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub moved_portions: OrdMap<OneId, LogIndex>,
    /// Unmerges whose rows have not all moved back, by the restored person.
    #[serde(default)]
    pub pending_unmerges: OrdMap<OneId, PendingUnmerge>,
    /// The last entry that moved rows between people, or that replayed dead letters.
    #[serde(default)]
    pub rows_moved: LogIndex,
    /// The last entry that moved rows back after an unmerge. Merges must read their rows after it.
    #[serde(default)]
    pub rows_returned: LogIndex,
    /// How often each identity rule has fired.
    #[serde(default)]
    pub rules: RuleCounts,
    /// Workers by node ID. Removed ones stay, so that no ID is reused.
    pub workers: OrdMap<NodeId, Worker>,
    /// How many workers hold each shard. 0 means that it was never set, and counts as 1.
    #[serde(default, skip_serializing_if = "is_unset")]
    pub replication: u16,
    /// The number of shards that the cluster should grow to; 0: none was declared.
    #[serde(default, skip_serializing_if = "is_unset")]
    pub declared_shards: u16,
    /// The owner, replicas and manifest of each shard.
    pub shards: OrdMap<ShardId, Assignment>,
    /// The journal entries that a shard or the identity map may still need to apply.
    pub journal: OrdMap<LogIndex, JournalRef>,
    /// The journal entries that some shards skip.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub skipped: OrdMap<LogIndex, Skipped>,
    /// Journal entries up to this index have been truncated. A follower that has not applied them
    /// starts from a manifest or checkpoint.
    #[serde(default)]
    pub trimmed: LogIndex,
    /// The last published identity checkpoint.
    pub checkpoint: Option<CheckpointRef>,
    /// The last entry that changed a definition.
    #[serde(default)]
    pub defined: LogIndex,
    /// Identifier types by name.
    pub identifiers: OrdMap<Name, IdentifierType>,
    /// Tables by name. A history is kept until its table is deleted, because the digest that
    /// identifies a load uses the first column types.
    pub tables: OrdMap<Name, History<TableSchema>>,
    /// The total rows and bytes that each table has received, without those of undone loads.
    #[serde(default)]
    pub table_rows: OrdMap<Name, RowCount>,
    /// When each table last received rows, UTC microseconds; recorded from feature level 7.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub last_writes: OrdMap<Name, i64>,
    /// By table, the `_seq` ranges of the old loads that no longer have their own producer.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub old_load_rows: OrdMap<Name, OldLoadRows>,
    /// The `_seq` after the last row of the last batch.
    #[serde(default)]
    pub rows_end: i64,
    /// The undone loads and deleted tables whose identity repair is not finished, each with the
    /// index of the undo or deletion.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub pending_undos: OrdMap<ProducerId, LogIndex>,
    /// The running or most recent re-resolution.
    #[serde(rename = "replay", default, skip_serializing_if = "Option::is_none")]
    pub reresolution: Option<Reresolution>,
    /// Tags by name.
    pub tags: OrdMap<Name, TagState>,
    /// Saved segments by name.
    pub segments: OrdMap<Name, History<SegmentDefinition>>,
    /// Profile templates by name.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub templates: OrdMap<Name, History<TemplateDefinition>>,
    /// Static lists by name.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub lists: OrdMap<Name, History<KeptList>>,
    /// Producers by ID.
    pub producers: OrdMap<ProducerId, Producer>,
    /// The IDs of producers by name.
    pub producer_names: OrdMap<String, ProducerId>,
    /// Producers that were opened without a name, and when each was last used, UTC microseconds.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub unnamed_producers: OrdMap<ProducerId, i64>,
    /// The number of unnamed producers and old loads that were removed. Their IDs are not reused.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub forgotten_producers: u64,
    /// The quality counts of unfinished loads.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub load_counts: OrdMap<ProducerId, LoadCounts>,
    /// The quality statistics of each table's most recent finished loads, oldest first.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub load_quality: OrdMap<Name, Vector<LoadQuality>>,
    /// Open tag runs.
    pub jobs: OrdMap<JobId, Job>,
    /// The most recently ended tag runs, newest last.
    #[serde(default, skip_serializing_if = "Vector::is_empty")]
    pub ended_runs: Vector<EndedRun>,
    /// The errors of the most recently failed tag runs, newest last.
    pub failed_jobs: Vector<(JobId, String)>,
    /// The pins that keep indexes readable, by pin ID.
    pub pins: OrdMap<u64, Pin>,
    /// Open backups by number, and when each expires, UTC microseconds: while there is one, no
    /// object is deleted.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub backups: OrdMap<LogIndex, i64>,
    /// The commit times and outcomes of accepted requests with an ID, kept for at least a day.
    pub requests: OrdMap<RequestId, (i64, Outcome)>,
    /// Coordinators by node ID. Removed ones stay, so that no ID is reused.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub coordinators: OrdMap<u64, Coordinator>,
    /// Feature level of the log: entries of newer kinds are not proposed.
    #[serde(default)]
    pub level: u32,
    /// Users and tokens.
    #[serde(default, skip_serializing_if = "Accounts::is_empty")]
    pub accounts: Accounts,
    /// The declared number of coordinators and workers.
    #[serde(default, skip_serializing_if = "ClusterSize::is_undeclared")]
    pub size: ClusterSize,
    /// Deleted tables by the ID of the deletion. A running one is also in `pending_undos`.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub table_deletions: OrdMap<ProducerId, TableDeletion>,
    /// The tables that are or were in the trash, by the internal name that they have there.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub trash: OrdMap<Name, super::TrashedTable>,
    /// Identifier types that a load created and that no document has declared since. Older versions
    /// do not record them, so `apply` must not depend on this.
    #[serde(default, skip_serializing_if = "OrdSet::is_empty")]
    pub implicit_identifiers: OrdSet<Name>,
    /// Identifier types that were deleted with a table. They stay in `identifiers` to keep their
    /// numbers, but are not listed.
    #[serde(default, skip_serializing_if = "OrdSet::is_empty")]
    pub deleted_identifiers: OrdSet<Name>,
    /// Saved views by name.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub views: OrdMap<Name, ViewDefinition>,
    /// The last change of each definition, by kind and name, such as `tag city`.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub last_changes: OrdMap<String, LastChange>,
    /// The key-value section, in which features such as channels and campaigns keep their state.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub records: OrdMap<String, Record>,
    /// The objects that records and lists dropped recently, as (commit time, key), oldest first.
    #[serde(default, skip_serializing_if = "Vector::is_empty")]
    pub dropped_objects: Vector<(i64, String)>,
    /// The built-in table of delivery outcomes, which is also in `tables`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcomes_table: Option<Name>,
    /// When the data that tags read last changed.
    #[serde(default, skip_serializing_if = "InputChanges::is_empty")]
    pub input_changes: InputChanges,
    /// For each table, the replacements of its contents that are not undone, each with its index,
    /// oldest first.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub replacements: OrdMap<Name, Vector<(LogIndex, Replacement)>>,
    /// For each table, what its loads cover, each with its index, oldest first.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub coverages: OrdMap<Name, Vector<(LogIndex, super::Coverage)>>,
    /// The tables that have received a row that deletes a key or a person's attributes.
    #[serde(default, skip_serializing_if = "OrdSet::is_empty")]
    pub tables_with_deletions: OrdSet<Name>,
    /// The approximate commit times of rows, including those below the floor.
    #[serde(default, skip_serializing_if = "ArrivalTimes::is_empty")]
    pub arrival_times: ArrivalTimes,
    /// By the index of each entry that set the time zone, the zone before it. Empty: no user has
    /// chosen one.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub earlier_zones: OrdMap<LogIndex, String>,
    /// Which rows have expired, for each table that has or had a maximum age.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub row_cutoffs: OrdMap<Name, crate::row_changes::RowCutoff>,
    /// Which erasures are hidden, and which are purged.
    #[serde(default, skip_serializing_if = "Erasures::is_empty")]
    pub erasures: Erasures,
    /// Business events by name.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub business_events: OrdMap<Name, History<BusinessEvent>>,
    /// The metrics that are not built in, by name.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub metrics: OrdMap<Name, History<Metric>>,
    /// By table, the last entry that outdated its key files, such as the undo of a load.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub reranked: OrdMap<Name, LogIndex>,
    /// The last entry that may have changed the `_origin` of rows: a step of an identity repair or
    /// of a re-resolution, or the restore of a table from the trash.
    #[serde(default, skip_serializing_if = "super::related::is_before_log")]
    pub origins_changed: LogIndex,
}

/// The total that a table has received, excluding copies of child rows.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowCount {
    /// The number of rows, counting every version of a key.
    pub rows: u64,
    /// The size in bytes of the requests that contained them.
    pub bytes: u64,
}

/// The identity and settings of the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterInfo {
    /// The cluster's random ID, which every node checks.
    pub cluster_id: String,
    /// Shards, 1 to 32,767.
    pub shard_count: u16,
    /// Fingerprint of the identifier hash key.
    pub key_fingerprint: String,
    /// IANA name of the default time zone.
    pub zone: String,
}

/// How many people were ever created, in all and per shard.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeopleCounters {
    /// The total over all shards.
    pub created: u64,
    /// The next free ordinal of each shard, starting with shard 1.
    pub next_ordinal: Vector<Ordinal>,
    /// When shards were added, oldest first. With `created`, this determines every OneID.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shard_additions: Vec<ShardAddition>,
}

/// An unmerge whose rows have not all moved back to the restored person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingUnmerge {
    /// The person who currently has the rows.
    pub holder: OneId,
    /// The index of the unmerge. From then on, new rows of `origins` do not go to `holder`.
    pub decided: LogIndex,
    /// The OneIDs under which the rows were first written.
    pub origins: PeopleList,
}

fn is_unset(count: &u16) -> bool {
    *count == 0
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// A reference to a journal entry's object and its sections.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalRef {
    /// The object.
    pub object: ObjectRef,
    /// Nonce in the object's header.
    pub nonce: [u8; 16],
    /// The location of each shard's rows in the object, sorted by shard.
    pub sections: Vec<(ShardId, SectionRef)>,
    /// The location of the identity layer in the object.
    pub identity: Option<SectionRef>,
    /// The entry's commit time in UTC microseconds, kept here as long as the entry is.
    #[serde(default)]
    pub stamp: i64,
    /// Whether the entry only adds rows and people, so that shards can skip its rows. It is `false`
    /// for all entries of early versions, so `apply` must not depend on it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub brings_rows_only: bool,
}

/// A tag: definitions and published versions.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct TagState {
    /// The history of its definition.
    pub definitions: History<TagDefinition>,
    /// Its retained backfills, newest first, and then its other retained versions, oldest first.
    pub versions: Vector<Published>,
    /// The progress of its schedule; `None` if it has no schedule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub due: Option<Due>,
    /// The most recent runs whose values were not published, oldest first.
    #[serde(default, skip_serializing_if = "Vector::is_empty")]
    pub failures: Vector<TagFailure>,
    /// What is read in place of its newest version. Set only in one reader's copy of the catalog.
    #[serde(skip)]
    pub day_version: Option<DayVersion>,
}

/// The progress of a tag's schedule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Due {
    /// The last scheduled time for which a run was started, in UTC microseconds. Before the first
    /// run, it is when the schedule was set.
    pub last: i64,
    /// How many scheduled times before `last` passed without a run.
    #[serde(default)]
    pub missed: u32,
    /// The run for the last scheduled time, until it has ended.
    #[serde(default)]
    pub owed: Option<Owed>,
}

/// A scheduled run that has not ended yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owed {
    /// The job of the latest attempt, which may have been interrupted.
    pub job: JobId,
    /// The number of attempts.
    pub tries: u32,
    /// The earliest time for the next attempt, in UTC microseconds.
    pub not_before: i64,
    /// Whether the tag runs alone, because a run together with other tags failed.
    pub apart: bool,
}

/// A run whose values for a tag were not published. The previous version stays current.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TagFailure {
    /// The index of the entry that recorded the failure.
    pub index: LogIndex,
    /// The run.
    pub job: JobId,
    /// The value of `now()` in the run.
    pub as_of: AsOf,
    /// Why the values were not published.
    pub reason: FailureReason,
    /// Whether the values would have been a backfill. The current ones are then not affected.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_backfill: bool,
}

/// Why a run's values for a tag are not published.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum FailureReason {
    /// The values fail these tests of the tag.
    Tests(Vec<FailedTest>),
    /// The values were computed from this other tag, which was not published.
    Input(Name),
    /// The run ended with an error, and produced no values.
    Error(String),
    /// This version was published during the run. The tag has `on_missing: keep_last`, so the run's
    /// values are based on an outdated version.
    Overtaken(TagVersion),
}

/// A test that failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedTest {
    /// The test, as in the tag's document.
    pub test: String,
    /// What was found instead.
    pub found: String,
    /// Some of the people who fail it.
    pub examples: Vec<OneId>,
}

/// A published version of a tag.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Published {
    /// Its number.
    pub version: TagVersion,
    /// The index from which queries read it.
    pub index: LogIndex,
    /// The index of the snapshot that it was computed from.
    pub source_index: LogIndex,
    /// The value of `now()` in the run.
    pub as_of: AsOf,
    /// The manifest object, which lists every shard's sections.
    pub manifest: ObjectRef,
    /// The definition that it was computed by.
    pub definition: TagDefinition,
    /// The number of people with a value.
    pub rows: u64,
    /// For a rollback, the older version whose values it has.
    pub rolled_back_to: Option<TagVersion>,
    /// Where its values come from, if the run skipped the tag because its inputs were unchanged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reused: Option<ReusedValues>,
    /// What a live tag's version depends on; `None` for other tags, and before feature level 6.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live: Option<LiveDependencies>,
    /// The columns that the model of a predicted tag has chosen to read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub model_inputs: Vec<TagSource>,
    /// Set if it was computed for a past day, from the rows up to `as_of`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub past_day: Option<VersionDay>,
}

/// A load or stream, whose numbered requests are each accepted exactly once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Producer {
    /// Its name.
    pub name: String,
    /// Its current epoch.
    pub epoch: u64,
    /// The sequence number of its last committed request; 0 if there is none.
    pub last_sequence: u64,
    /// The sequence numbers and outcomes of its most recent requests, oldest first.
    pub recorded: Vector<(u64, Recorded)>,
    /// Set if the producer loads a file.
    pub load: Option<LoadInfo>,
    /// The index of the first batch with its rows.
    pub first_index: LogIndex,
    /// The index of the last batch with its rows.
    pub last_index: LogIndex,
    /// The number of its rows that were stored in tables.
    pub rows: u64,
    /// The number of its rows that became dead letters and have not been replayed.
    pub rejected: u64,
    /// The number of people that its rows created.
    pub created: u64,
    /// The last source position that it reported; empty if none. The catalog does not interpret it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub position: String,
    /// The number of its rows that were dropped because they belong to erased people.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub suppressed: u64,
    /// The number of its rows that were stored as guests.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub guests: u64,
}

/// A file that was or is being loaded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadInfo {
    /// The table.
    pub table: Name,
    /// The file's name, for display.
    pub file: String,
    /// The file's size in bytes, before decompression.
    pub bytes: u64,
    /// Hex digest of the file's content, after decompression.
    pub content: String,
    /// Whether all rows have been committed.
    pub finished: bool,
    /// The `_seq` ranges of its rows and dead letters: half-open, ascending and disjoint. They
    /// contain no row of another source, except for system rows about people. `None` if the load
    /// was begun by a version that did not record them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rows_at: Option<Vector<(i64, i64)>>,
    /// The size in bytes of the requests that contained its rows.
    #[serde(default)]
    pub stored_bytes: u64,
    /// Set if the load was undone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undone: Option<Undone>,
    /// If this record summarizes a table's old loads, hashes that recognize their files.
    #[serde(default, skip_serializing_if = "OrdSet::is_empty")]
    pub folded: OrdSet<u64>,
}

/// The state of a load's undo, or of a table's deletion.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Undone {
    /// The index from which the undone rows belong to no person.
    pub index: LogIndex,
    /// The index at which the identity repair finished; `None` while it is running.
    pub settled: Option<LogIndex>,
    /// The effect of the repair so far.
    pub people: SettledPeople,
}

/// The effect of an identity repair on people.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettledPeople {
    /// People who no longer exist because they have no rows left.
    pub gone: u64,
    /// People who were split because no row links their identifiers any more.
    pub parted: u64,
    /// Identifiers that no longer appear in any row.
    pub identifiers: u64,
    /// People who stay unchanged because they have too many rows to be split.
    pub kept: u64,
}

impl SettledPeople {
    /// Adds the counts of `other`.
    pub fn add(&mut self, other: &Self) {
        self.gone += other.gone;
        self.parted += other.parted;
        self.identifiers += other.identifiers;
        self.kept += other.kept;
    }
}

/// The outcome of one request in a batch.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recorded {
    /// The batch's index.
    pub index: LogIndex,
    /// The number of its rows that were stored in tables.
    pub rows: u64,
    /// The number of its rows that became dead letters.
    pub rejected: u64,
    /// The number of people that it created.
    pub created: u64,
    /// The number of its rows that were dropped because they belong to erased people.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub suppressed: u64,
}

/// A log index that is kept readable, even below the floor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pin {
    /// The index.
    pub index: LogIndex,
    /// A human-readable name of the requester.
    pub owner: String,
    /// When the pin expires, in UTC microseconds.
    pub expires_at: i64,
}
