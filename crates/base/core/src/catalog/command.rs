//! Every change that can enter the log.
//!
//! Commands are replicated and stored: fields are added with a default, never renamed or re-used.

mod tag_runs;

use serde::{Deserialize, Serialize};

pub use self::tag_runs::{DueTag, FailedTag, JobEnd, PublishTags, PublishedTag};
use super::{
    accounts::AccountChange,
    arrival_times::Expired,
    authorship::Author,
    change_people::ChangePeople,
    coordinator::AddCoordinator,
    objects::{CheckpointRef, ManifestRef, ObjectRef, SectionRef},
    readers::DefinitionRef,
    records::RecordChange,
    related::{RequestGuests, RowCopies},
    rewrites::ObjectReplacement,
    scaling::ScalingChange,
    skipped::SkipEntry,
    state::{JobId, ProducerId},
    static_list::KeepList,
    worker::{ShardPlacement, is_one, one},
};
use crate::{
    business_event::{BusinessEvent, Metric},
    id::{LogIndex, NodeId, Ordinal, PeopleList, ShardEpoch, ShardId, TagVersion},
    quality::{FileProfile, LoadCounts},
    schema::{
        IdentifierType, Name, TableSchema, TagDefinition, TemplateDefinition, ViewDefinition,
    },
    segment::SegmentDefinition,
};

/// Name of a request by its client, so that a retry is answered with the first outcome.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RequestId(pub String);

/// One entry of the log.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    /// The leader's clock in UTC microseconds, never before an earlier entry's.
    pub stamp: i64,
    /// Set where the client may retry.
    #[serde(default)]
    pub request: Option<RequestId>,
    /// The change.
    pub command: Command,
}

/// A change.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Command {
    /// First command of every cluster.
    CreateCluster(CreateCluster),
    /// A worker process announces itself; the same name keeps its number.
    RegisterWorker {
        /// Stable name.
        name: String,
        /// Where coordinators reach it.
        address: String,
        /// What it may lose together with others, as a rack or a data centre; empty: not told.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        zone: String,
        /// How many shards it takes beside others: one of 2 takes twice as many as one of 1.
        #[serde(default = "one", skip_serializing_if = "is_one")]
        capacity: u32,
    },
    /// Gives shards to workers; every shard named gets a new epoch. [`Command::PlaceShards`] has
    /// taken its place: it stays for logs that hold it.
    AssignShards {
        /// (shard, owner, epoch that the proposer saw): a shard whose epoch has moved is left.
        owners: Vec<(ShardId, NodeId, ShardEpoch)>,
    },
    /// Says who holds shards from here on; one with another owner than before gets a new epoch.
    PlaceShards {
        /// Those that change.
        placements: Vec<ShardPlacement>,
    },
    /// Says how many workers hold each shard.
    SetReplication {
        /// Its owner among them, at least 1.
        holders: u16,
    },
    /// A worker is given nothing more, and loses what it has to others; or no longer so.
    DrainWorker {
        /// Which.
        worker: NodeId,
        /// Whether it is.
        draining: bool,
    },
    /// A worker that holds nothing is forgotten for ever: its name is refused from here on.
    RemoveWorker {
        /// Which.
        worker: NodeId,
    },
    /// Rows and identifiers, by reference.
    Batch(Box<Batch>),
    /// Merges land, or an operator changes who is who.
    ChangePeople(Box<ChangePeople>),
    /// Definitions, all or none.
    Apply(Box<ApplyDocuments>),
    /// Removes a saved segment.
    DeleteSegment {
        /// Which.
        name: Name,
    },
    /// Removes a tag that nothing reads.
    DeleteTag {
        /// Which.
        name: Name,
        /// The definitions in whose SQL nobody was found who reads it, as [`Catalog::defined`]
        /// tells them; refused unless they are the newest.
        ///
        /// [`Catalog::defined`]: super::Catalog::defined
        checked: LogIndex,
    },
    /// Removes a template.
    DeleteTemplate {
        /// Which.
        name: Name,
    },
    /// Makes or changes a kept list.
    KeepList(Box<KeepList>),
    /// Removes a kept list.
    DeleteList {
        /// Which.
        name: Name,
    },
    /// A client that streams rows in asks for its number and epoch.
    OpenProducer {
        /// Stable name given by the client; empty: it has none, and is another producer each time.
        name: String,
    },
    /// Dead letters are about to be read again: whoever did so before is fenced.
    OpenLetterReplay,
    /// Old dead letters are there no longer.
    ExpireLetters {
        /// For how long they are kept, microseconds.
        kept_us: i64,
        /// Which ones are old, as the leader has decided; `None` in entries of early versions:
        /// those older than `kept_us` at the entry's own time.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        expired: Option<Expired>,
    },
    /// A file is about to be loaded.
    OpenLoad(OpenLoad),
    /// All rows of a file have been sent.
    CloseLoad {
        /// The load's producer.
        producer: ProducerId,
        /// Its epoch.
        epoch: u64,
        /// Requests sent in all.
        sequences: u64,
        /// What the file held, if the client tells.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        profile: Option<Box<FileProfile>>,
    },
    /// People are as if an undone load had never been.
    FinishUndo {
        /// The load.
        load: ProducerId,
        /// People with too many rows to be taken apart.
        kept: u64,
    },
    /// People are to be resolved anew by the rules that hold at the entry.
    #[serde(rename = "BeginReplay")]
    BeginReresolve,
    /// Everybody has been resolved anew.
    #[serde(rename = "FinishReplay")]
    FinishReresolve {
        /// Index of the entry that began it.
        begun: LogIndex,
        /// People who have too many rows to be joined or parted.
        kept: u64,
        /// People alive.
        population: u64,
    },
    /// A shard's new manifest.
    CommitManifest(CommitManifest),
    /// A new identity checkpoint.
    CommitCheckpoint {
        /// Replaces an older one.
        checkpoint: CheckpointRef,
    },
    /// A run of tags begins; its rows are those at the entry's own index, which stays pinned.
    OpenJob {
        /// The tags of the run.
        tags: Vec<Name>,
        /// What `now()` means in it, UTC microseconds.
        as_of: i64,
    },
    /// Tags are due: a run of them begins, once for each tag and instant.
    FireTags {
        /// The due instant: what `now()` means in the run, UTC microseconds.
        as_of: i64,
        /// The tags.
        tags: Vec<DueTag>,
    },
    /// A run's sections become readable on every shard at once, and the job is closed.
    PublishTags(PublishTags),
    /// A run ended without a result.
    FailJob {
        /// Which.
        job: JobId,
        /// Why, for people.
        reason: String,
        /// Whose fault it is.
        #[serde(default)]
        end: JobEnd,
    },
    /// An older version's values become the newest version.
    RollbackTag {
        /// The tag.
        name: Name,
        /// The version to bring back.
        version: TagVersion,
    },
    /// Stored tag values or list entries are replaced by a copy without some people.
    ReplaceObjects(Box<ObjectReplacement>),
    /// Older indexes are no longer readable.
    AdvanceFloor {
        /// The oldest readable index.
        to: LogIndex,
    },
    /// Keeps an index readable.
    Pin {
        /// A readable index.
        index: LogIndex,
        /// Who asks, for people.
        owner: String,
        /// UTC microseconds.
        expires_at: i64,
    },
    /// Changes nothing: once it is applied, the outcome of everything before it is known.
    Barrier,
    /// Ends a pin.
    Unpin {
        /// The pin's number.
        pin: u64,
    },
    /// A backup begins: until it ends, no object is deleted. The entry's index is its number.
    OpenBackup {
        /// UTC microseconds: who has not extended it until then is taken for gone.
        expires_at: i64,
    },
    /// A backup goes on.
    ExtendBackup {
        /// Its number.
        backup: LogIndex,
        /// As in [`Command::OpenBackup`].
        expires_at: i64,
    },
    /// A backup has ended, or whoever made it is gone.
    CloseBackup {
        /// Its number.
        backup: LogIndex,
    },
    /// A coordinator is to take part: it is given a number that none ever had.
    AddCoordinator(AddCoordinator),
    /// A coordinator has taken its place: its log lies in this folder, and in no other.
    SeatCoordinator {
        /// Its number.
        node: u64,
        /// Where others reach it.
        address: String,
        /// Random number of the folder, never 0.
        incarnation: u64,
    },
    /// A coordinator takes no part any more, for ever.
    RemoveCoordinator {
        /// Its number.
        node: u64,
    },
    /// Shards go on without the rows of a damaged entry.
    SkipEntry(SkipEntry),
    /// Replaces a shard's manifest by one without the runs of a lost object.
    DropRuns {
        /// The new manifest.
        commit: CommitManifest,
        /// The first entry that loses rows. It is then treated as a skipped one.
        entry: LogIndex,
    },
    /// The rows of an entry that was skipped are there again, or nobody misses them.
    SettleSkipped {
        /// The entry.
        entry: LogIndex,
    },
    /// Every coordinator knows the kinds of entries of this feature level.
    RaiseLevel {
        /// The level.
        level: u32,
    },
    /// Changes users or tokens.
    ChangeAccounts(AccountChange),
    /// Declares the cluster's size, or admits a StatefulSet's pod as a new member.
    Scale(ScalingChange),
    /// Changes records, all or none.
    ChangeRecords(Vec<RecordChange>),
    /// Fences earlier writes to the table of delivery outcomes, and returns the last position.
    OpenOutcomesWriter,
    /// Changes the cluster's time zone, while no table exists.
    SetTimezone {
        /// IANA name, validated by the proposer: the list of zones differs between versions.
        zone: String,
    },
    /// Records that the bytes of erased people have been removed. Idempotent.
    FinishPurge {
        /// The purge covered the erasures up to this index, which must not be above the floor.
        through: LogIndex,
    },
}

/// The settings of a new cluster. The time zone and the number of shards can change later.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateCluster {
    /// Random name that every node checks.
    pub cluster_id: String,
    /// Shards, 1 to 32,767.
    pub shard_count: u16,
    /// Fingerprint of the identifier hash key.
    pub key_fingerprint: String,
    /// IANA name of the default time zone.
    pub zone: String,
    /// Whether the operator named the zone.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_zone_chosen: bool,
}

/// One batch of rows: an object, and what it changes in the catalog.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Batch {
    /// Next number of the chain.
    pub chain: u64,
    /// The journal object.
    pub object: ObjectRef,
    /// Nonce in the object's header.
    pub nonce: [u8; 16],
    /// Where each shard's rows lie, ascending by shard; shards without rows are absent.
    pub sections: Vec<(ShardId, SectionRef)>,
    /// Where the identity layer lies; `None`: no identifier is new.
    pub identity: Option<SectionRef>,
    /// People created, ascending by shard.
    pub created: Vec<CreatedPeople>,
    /// People merged away by it whose rows have still to move.
    #[serde(default)]
    pub decided: PeopleList,
    /// How often each identity rule fired in it.
    #[serde(default)]
    pub rules: RuleCounts,
    /// The requests in the batch, in the order in which their rows count.
    pub requests: Vec<BatchRequest>,
    /// What it brings to each table, ascending by name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tables: Vec<TableRows>,
    /// Where producers stand in their sources after it: for those that told, what their last
    /// request told, ascending by producer. Opaque.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub positions: Vec<(ProducerId, String)>,
    /// What was found in rows of loads, ascending by load.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub counts: Vec<(ProducerId, LoadCounts)>,
    /// Those of the requests whose rows are dead letters that were read again, ascending.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replays: Vec<LetterReplay>,
    /// Whether its sections delete or outrank rows.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub changes_rows: bool,
    /// The position of each request with dropped rows of erased people, and their number.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub suppressed: Vec<(u32, u64)>,
    /// The requests whose rows are copies of child rows, ascending.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub copies: Vec<RowCopies>,
    /// The requests with rows of guests, ascending.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub guests: Vec<RequestGuests>,
}

/// A request whose rows are dead letters that were read again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LetterReplay {
    /// Its place among the requests.
    pub request: u32,
    /// The load or stream whose rows they are; `None`: it is not known.
    pub of: Option<ProducerId>,
    /// Bytes of the rows.
    pub bytes: u64,
}

/// Rows that came to a table, copies not counted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TableRows {
    /// The table.
    pub table: Name,
    /// Rows.
    pub rows: u64,
    /// Bytes of the requests that they came in.
    pub bytes: u64,
    /// Whether one of them deletes a key or a person's attributes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_deletions: bool,
}

/// How often each identity rule fired.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuleCounts {
    /// People merged away.
    pub merged: u64,
    /// Identifiers left out: the person would have too many values of their type.
    pub limit: u64,
    /// Identifiers left out: the person would have two values of a unique type.
    pub unique: u64,
    /// Identifiers left out: one person would consist of too many.
    pub guard: u64,
    /// Identifiers left out: they link more people than their type allows.
    pub quarantined: u64,
    /// Records that would have joined two people who are kept apart.
    pub barred: u64,
}

impl RuleCounts {
    /// Adds another's.
    pub fn add(&mut self, other: &Self) {
        self.merged += other.merged;
        self.limit += other.limit;
        self.unique += other.unique;
        self.guard += other.guard;
        self.quarantined += other.quarantined;
        self.barred += other.barred;
    }
}

/// A dense range of new people.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreatedPeople {
    /// Their shard.
    pub shard: ShardId,
    /// The first one's ordinal: the shard's next.
    pub first: Ordinal,
    /// How many, ≥ 1.
    pub count: u32,
}

/// One client request within a batch; a tuple on the wire, since a batch holds up to 1,000.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(ProducerId, u64, u64, u64, u64, u64)")]
#[serde(into = "(ProducerId, u64, u64, u64, u64, u64)")]
pub struct BatchRequest {
    /// Who sent it.
    pub producer: ProducerId,
    /// The producer's epoch.
    pub epoch: u64,
    /// The producer's next sequence.
    pub sequence: u64,
    /// Rows that went into tables.
    pub rows: u64,
    /// Rows that went to the dead letters.
    pub rejected: u64,
    /// People that it created.
    pub created: u64,
}

impl From<(ProducerId, u64, u64, u64, u64, u64)> for BatchRequest {
    fn from(t: (ProducerId, u64, u64, u64, u64, u64)) -> Self {
        let (producer, epoch, sequence, rows, rejected, created) = t;
        Self {
            producer,
            epoch,
            sequence,
            rows,
            rejected,
            created,
        }
    }
}

impl From<BatchRequest> for (ProducerId, u64, u64, u64, u64, u64) {
    fn from(r: BatchRequest) -> Self {
        (
            r.producer, r.epoch, r.sequence, r.rows, r.rejected, r.created,
        )
    }
}

/// Definitions to create or replace, all or none.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ApplyDocuments {
    /// Next number of the chain: batches are checked against types and tables.
    pub chain: u64,
    /// Identifier types; `number` is given by the catalog.
    pub identifiers: Vec<IdentifierType>,
    /// Refused unless these were the newest definitions: [`Catalog::defined`] as it was when the
    /// change was planned. `None`: whatever they are.
    ///
    /// [`Catalog::defined`]: super::Catalog::defined
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub planned: Option<LogIndex>,
    /// An index whose definitions were known when the names in the documents were looked up:
    /// refused where a tag was deleted since. `None`: whatever was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checked: Option<LogIndex>,
    /// Identifier types that exist stay as they are, whatever `identifiers` says of them.
    #[serde(default)]
    pub keep_identifiers: bool,
    /// Tables.
    pub tables: Vec<TableSchema>,
    /// Tags.
    pub tags: Vec<TagDefinition>,
    /// Other tags whose derived SQL changes with these events and tables. They keep their author,
    /// and are not reported as changes, because the caller may not see them all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rederived_tags: Vec<TagDefinition>,
    /// Saved segments.
    pub segments: Vec<SegmentDefinition>,
    /// Templates of profiles.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub templates: Vec<TemplateDefinition>,
    /// Definitions that go with the same entry. That nothing reads them which stays was found out
    /// about the definitions that `planned` names: see [`Catalog::prune`].
    ///
    /// [`Catalog::prune`]: super::Catalog::prune
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removed: Vec<DefinitionRef>,
    /// Saved views.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub views: Vec<ViewDefinition>,
    /// Business events.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub business_events: Vec<BusinessEvent>,
    /// Metrics.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub metrics: Vec<Metric>,
    /// Who submits them; `None`: Tagma itself, or the feature level is too low to record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author: Option<Author>,
    /// The account of `author`, which becomes the creator of the new definitions; `None` without
    /// authentication, or if the feature level is too low to record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creator: Option<super::Creator>,
    /// The revision that each edit is based on; zero for a definition that must not exist yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub revisions: Vec<(DefinitionRef, LogIndex)>,
    /// Changes of the records that hold channels and campaigns.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub records: Vec<RecordChange>,
    /// An approved rollback of a tag to a version, which is committed with its change request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollback: Option<(Name, TagVersion)>,
    /// The cutoffs of expired rows that move with this entry. The sequencer sets them, and purges
    /// the hidden rows of the tables that are already listed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cutoffs: Vec<(Name, crate::row_changes::RowCutoff)>,
    /// The journal object with those cutoffs, and the outranked rows of tables whose key scope
    /// changes. The sequencer sets it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub row_changes: Option<super::JournalRef>,
}

/// A file by content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenLoad {
    /// The table.
    pub table: Name,
    /// Hex digest of how columns map.
    pub mapping: String,
    /// Hex digest of the bytes.
    pub content: String,
    /// The file's name, for people.
    pub file: String,
    /// The file's size.
    pub bytes: u64,
}

/// A shard's new manifest, by compare-and-set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommitManifest {
    /// The shard.
    pub shard: ShardId,
    /// The owner's epoch.
    pub epoch: ShardEpoch,
    /// Key of the manifest that this one replaces.
    pub base: Option<String>,
    /// The new one.
    pub manifest: ManifestRef,
}
