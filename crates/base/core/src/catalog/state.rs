//! Everything that the log decides.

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

/// Number of a producer, given once.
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
    /// Its term.
    pub term: Term,
    /// Stamp of the last command, UTC microseconds.
    pub stamp: i64,
    /// Stamps of commands from the floor on.
    pub stamps: OrdMap<LogIndex, i64>,
    /// Stamps of commands below the floor, one an hour: back to the oldest dead letters.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub old_stamps: OrdMap<LogIndex, i64>,
    /// Which dead letters were there no longer, by the entry that said so.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub expired_letters: OrdMap<LogIndex, Expired>,
    /// The oldest readable index.
    pub floor: LogIndex,
    /// Last number of the chain.
    pub chain: u64,
    /// `None` before [`super::Command::CreateCluster`].
    pub cluster: Option<ClusterInfo>,
    /// How many people were ever created.
    pub people: PeopleCounters,
    /// Merges that are decided and have not landed: who is merged away, and since when.
    #[serde(default)]
    pub pending_merges: OrdMap<OneId, LogIndex>,
    /// Where the rows of a pending merge move in portions: when the last one has moved.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub moved_portions: OrdMap<OneId, LogIndex>,
    /// Unmerges that are decided and whose rows have not all come back, by who is alive again.
    #[serde(default)]
    pub pending_unmerges: OrdMap<OneId, PendingUnmerge>,
    /// The last entry that moved rows between people.
    #[serde(default)]
    pub rows_moved: LogIndex,
    /// The last entry by which rows came back of an unmerge: those of merges are read after it.
    #[serde(default)]
    pub rows_returned: LogIndex,
    /// How often each identity rule has fired.
    #[serde(default)]
    pub rules: RuleCounts,
    /// Worker processes, removed ones among them: no number is given twice.
    pub workers: OrdMap<NodeId, Worker>,
    /// How many workers hold each shard; 0: one, since nobody has said otherwise.
    #[serde(default, skip_serializing_if = "is_unset")]
    pub replication: u16,
    /// The number of shards that the cluster should grow to; 0: none was declared.
    #[serde(default, skip_serializing_if = "is_unset")]
    pub declared_shards: u16,
    /// Who holds which shard.
    pub shards: OrdMap<ShardId, Assignment>,
    /// Data entries that some follower may still need.
    pub journal: OrdMap<LogIndex, JournalRef>,
    /// Entries without whose rows some shards go on.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub skipped: OrdMap<LogIndex, Skipped>,
    /// Data entries up to here are forgotten: a follower that has not taken them starts from a
    /// manifest or checkpoint.
    #[serde(default)]
    pub trimmed: LogIndex,
    /// The last published identity checkpoint.
    pub checkpoint: Option<CheckpointRef>,
    /// The last entry that changed a definition.
    #[serde(default)]
    pub defined: LogIndex,
    /// Identifier types by name.
    pub identifiers: OrdMap<Name, IdentifierType>,
    /// Tables by name. Their histories are kept whole: loads are known by the first types.
    pub tables: OrdMap<Name, History<TableSchema>>,
    /// Rows that ever came to tables.
    #[serde(default)]
    pub table_rows: OrdMap<Name, RowCount>,
    /// When each table last received rows, UTC microseconds; recorded from feature level 7.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub last_writes: OrdMap<Name, i64>,
    /// By table, each range of [`LoadInfo::rows_at`] of its folded loads and removed dumps.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub old_load_rows: OrdMap<Name, OldLoadRows>,
    /// The `_seq` behind the rows of the last batch.
    #[serde(default)]
    pub rows_end: i64,
    /// Loads that are undone and whose people are not settled, and since when.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub pending_undos: OrdMap<ProducerId, LogIndex>,
    /// The last time that people were resolved anew, or are.
    #[serde(rename = "replay", default, skip_serializing_if = "Option::is_none")]
    pub reresolution: Option<Reresolution>,
    /// Tags by name.
    pub tags: OrdMap<Name, TagState>,
    /// Saved segments by name.
    pub segments: OrdMap<Name, History<SegmentDefinition>>,
    /// Templates of profiles by name.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub templates: OrdMap<Name, History<TemplateDefinition>>,
    /// Kept lists by name.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub lists: OrdMap<Name, History<KeptList>>,
    /// Producers by number.
    pub producers: OrdMap<ProducerId, Producer>,
    /// Producers by name.
    pub producer_names: OrdMap<String, ProducerId>,
    /// Producers that were opened without a name, and when each was last used, UTC microseconds.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub unnamed_producers: OrdMap<ProducerId, i64>,
    /// How many of them, and of old dumps, were removed. Their numbers are not reused.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub forgotten_producers: u64,
    /// What was found in rows of loads that are not finished.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub load_counts: OrdMap<ProducerId, LoadCounts>,
    /// Quality of the last finished loads by table, oldest first.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub load_quality: OrdMap<Name, Vector<LoadQuality>>,
    /// Open tag runs.
    pub jobs: OrdMap<JobId, Job>,
    /// The last runs that have an end, newest last.
    #[serde(default, skip_serializing_if = "Vector::is_empty")]
    pub ended_runs: Vector<EndedRun>,
    /// Why the last runs failed, newest last.
    pub failed_jobs: Vector<(JobId, String)>,
    /// Indexes kept readable, by number.
    pub pins: OrdMap<u64, Pin>,
    /// Open backups by number, and when each expires, UTC microseconds: while there is one, no
    /// object is deleted.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub backups: OrdMap<LogIndex, i64>,
    /// Outcomes of retriable requests of the last day, with their stamps.
    pub requests: OrdMap<RequestId, (i64, Outcome)>,
    /// Coordinators by number, those that were removed among them: no number is given twice.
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
    /// The tables that are or were in the trash, by their stored names.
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
    /// The state of channels, deliveries and campaigns, by key.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub records: OrdMap<String, Record>,
    /// (stamp, key) of the objects that records and lists dropped recently, oldest first.
    #[serde(default, skip_serializing_if = "Vector::is_empty")]
    pub dropped_objects: Vector<(i64, String)>,
    /// The built-in table of delivery outcomes, which is also in `tables`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcomes_table: Option<Name>,
    /// When the data that tags read last changed.
    #[serde(default, skip_serializing_if = "InputChanges::is_empty")]
    pub input_changes: InputChanges,
    /// The replacements of each table that are not lifted, with their indexes, oldest first.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub replacements: OrdMap<Name, Vector<(LogIndex, Replacement)>>,
    /// The tables that have received a row that deletes.
    #[serde(default, skip_serializing_if = "OrdSet::is_empty")]
    pub tables_with_deletions: OrdSet<Name>,
    /// When rows arrived, also below the floor.
    #[serde(default, skip_serializing_if = "ArrivalTimes::is_empty")]
    pub arrival_times: ArrivalTimes,
    /// The time zone before each entry that set it. Empty: no user has chosen one.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub earlier_zones: OrdMap<LogIndex, String>,
    /// The expired rows of the tables that have had a maximum age.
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
    /// The last entry that outdated the key files of each table.
    #[serde(default, skip_serializing_if = "OrdMap::is_empty")]
    pub reranked: OrdMap<Name, LogIndex>,
    /// The last entry that may have rewritten origins: an undo's repair, or a re-resolution.
    #[serde(default, skip_serializing_if = "super::related::is_before_log")]
    pub origins_changed: LogIndex,
}

/// How much ever came to a table, copies not counted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowCount {
    /// Rows, every version of a key among them.
    pub rows: u64,
    /// Bytes of the requests that they came in.
    pub bytes: u64,
}

/// What the cluster is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterInfo {
    /// Random name that every node checks.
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
    /// In all.
    pub created: u64,
    /// Next ordinal of shard 1, 2, …
    pub next_ordinal: Vector<Ordinal>,
    /// When shards were added, oldest first. With `created`, this determines every OneID.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shard_additions: Vec<ShardAddition>,
}

/// Rows that are to come back to somebody who was merged away.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingUnmerge {
    /// Who has them.
    pub holder: OneId,
    /// From this index on new rows of the origins are not the holder's.
    pub decided: LogIndex,
    /// The OneIDs that they came in under.
    pub origins: PeopleList,
}

fn is_unset(count: &u16) -> bool {
    *count == 0
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// A data entry's object.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalRef {
    /// The object.
    pub object: ObjectRef,
    /// Nonce in the object's header.
    pub nonce: [u8; 16],
    /// Where each shard's rows lie, ascending by shard.
    pub sections: Vec<(ShardId, SectionRef)>,
    /// Where the identity layer lies.
    pub identity: Option<SectionRef>,
    /// Commit time of the entry, UTC microseconds: known for as long as the entry is.
    #[serde(default)]
    pub stamp: i64,
    /// Whether it brings rows and new people and does nothing else, so that shards can go on
    /// without the rows. `false` of entries of early versions: `apply` must not go by it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub brings_rows_only: bool,
}

/// A tag: definitions and published versions.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct TagState {
    /// Definitions through time.
    pub definitions: History<TagDefinition>,
    /// Kept versions, oldest first.
    pub versions: Vector<Published>,
    /// How far its schedule was followed; `None`: it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub due: Option<Due>,
    /// The last runs whose values were not taken, oldest first.
    #[serde(default, skip_serializing_if = "Vector::is_empty")]
    pub failures: Vector<TagFailure>,
}

/// How far the schedule of a tag was followed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Due {
    /// The last instant that was fired; before the first one: since when there is the schedule.
    pub last: i64,
    /// Instants before the last one that passed without a run: nobody was there to fire them.
    #[serde(default)]
    pub missed: u32,
    /// The run for the last instant, until it has an end.
    #[serde(default)]
    pub owed: Option<Owed>,
}

/// A due run without an end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owed {
    /// The job that was opened for it last; it may have broken off.
    pub job: JobId,
    /// How often one was opened.
    pub tries: u32,
    /// The next one is not opened before this, UTC microseconds.
    pub not_before: i64,
    /// Whether the tag runs by itself, since a run together with others has failed.
    pub apart: bool,
}

/// A run whose values of a tag were not taken: the version before it stays.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TagFailure {
    /// Index of the entry that says so.
    pub index: LogIndex,
    /// The run.
    pub job: JobId,
    /// What `now()` meant.
    pub as_of: AsOf,
    /// Why.
    pub reason: FailureReason,
}

/// Why values of a tag are not taken.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum FailureReason {
    /// They fail tests of the tag.
    Tests(Vec<FailedTest>),
    /// They were computed from a tag that has failed itself.
    Input(Name),
    /// There are none: the run ended with an error.
    Error(String),
    /// People without a new value were to keep their last one, and this version was published while
    /// the run went on: it is the newer one.
    Overtaken(TagVersion),
}

/// A test that failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedTest {
    /// The test, as in the tag's document.
    pub test: String,
    /// What was found instead.
    pub found: String,
    /// Some of the people who break it.
    pub examples: Vec<OneId>,
}

/// A published version of a tag.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Published {
    /// Its number.
    pub version: TagVersion,
    /// Index from which it is read.
    pub index: LogIndex,
    /// Index whose rows it was computed from.
    pub source_index: LogIndex,
    /// What `now()` meant.
    pub as_of: AsOf,
    /// The object that names every shard's sections.
    pub manifest: ObjectRef,
    /// The definition that it was computed by.
    pub definition: TagDefinition,
    /// People with a value.
    pub rows: u64,
    /// Set where the values are an older version's.
    pub rolled_back_to: Option<TagVersion>,
    /// Set if the run skipped the tag because its inputs were unchanged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reused: Option<ReusedValues>,
    /// What a live version depends on; `None` also if it is from before feature level 6.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live: Option<LiveDependencies>,
    /// The columns that the model of a predicted tag has chosen to read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub model_inputs: Vec<TagSource>,
}

/// A source of rows with exactly-once sequences.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Producer {
    /// Its name.
    pub name: String,
    /// Its current epoch.
    pub epoch: u64,
    /// Last sequence taken; 0: none.
    pub last_sequence: u64,
    /// Outcomes of the last sequences, oldest first; older ones are forgotten.
    pub recorded: Vector<(u64, Recorded)>,
    /// Set where the producer is a file.
    pub load: Option<LoadInfo>,
    /// Index of the first batch with rows of it.
    pub first_index: LogIndex,
    /// Index of the last batch with rows of it.
    pub last_index: LogIndex,
    /// Rows in tables.
    pub rows: u64,
    /// Dead letters.
    pub rejected: u64,
    /// People created.
    pub created: u64,
    /// Where it stands in its source, as the last request that told says; empty: none has. Opaque.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub position: String,
    /// Rows of erased people that were dropped.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub suppressed: u64,
    /// Those of its rows that were stored as guests.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub guests: u64,
}

/// A file that was or is being loaded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadInfo {
    /// The table.
    pub table: Name,
    /// The file's name, for people.
    pub file: String,
    /// The file's size.
    pub bytes: u64,
    /// Hex digest of the bytes.
    pub content: String,
    /// Whether all rows have been taken.
    pub finished: bool,
    /// Where its rows lie, letters included: half-open ranges of `_seq`, ascending and apart. They
    /// hold no row of another source, rows about people excepted. `None`: it was begun before that
    /// was kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rows_at: Option<Vector<(i64, i64)>>,
    /// Bytes of the requests that its rows came in.
    #[serde(default)]
    pub stored_bytes: u64,
    /// Set where it was undone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undone: Option<Undone>,
    /// In the summary of a table's old loads, the fingerprints of their files.
    #[serde(default, skip_serializing_if = "OrdSet::is_empty")]
    pub folded: OrdSet<u64>,
}

/// A load as if it had never been.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Undone {
    /// From this index on its rows are nobody's.
    pub index: LogIndex,
    /// From this index on people are as without it; `None`: not yet.
    pub settled: Option<LogIndex>,
    /// What that changed, so far.
    pub people: SettledPeople,
}

/// What settling did to people.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettledPeople {
    /// People who have no row left, and live no longer.
    pub gone: u64,
    /// People who became more, since no row joins them any more.
    pub parted: u64,
    /// Identifiers that no row names any more.
    pub identifiers: u64,
    /// People with too many rows to be taken apart: they stay as they are.
    pub kept: u64,
}

impl SettledPeople {
    /// Adds another's.
    pub fn add(&mut self, other: &Self) {
        self.gone += other.gone;
        self.parted += other.parted;
        self.identifiers += other.identifiers;
        self.kept += other.kept;
    }
}

/// What one request did.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recorded {
    /// The batch's index.
    pub index: LogIndex,
    /// Rows in tables.
    pub rows: u64,
    /// Dead letters.
    pub rejected: u64,
    /// People created.
    pub created: u64,
    /// Rows of erased people that were dropped.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub suppressed: u64,
}

/// An index kept readable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pin {
    /// The index.
    pub index: LogIndex,
    /// Who asked, for people.
    pub owner: String,
    /// UTC microseconds.
    pub expires_at: i64,
}
