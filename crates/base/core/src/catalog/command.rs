//! Every change that can enter the log.
//!
//! Commands are replicated and stored: fields are added with a default, never renamed or re-used.

mod tag_runs;

use serde::{Deserialize, Serialize};

pub use self::tag_runs::{DueTag, FailedTag, JobEnd, OpenPastJob, PublishTags, PublishedTag};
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

/// A client-chosen request ID, by which a retry gets the outcome of the first attempt.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RequestId(pub String);

/// One entry of the log.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    /// The leader's clock in UTC microseconds. The catalog ignores a step backwards.
    pub stamp: i64,
    /// The request ID, if the client may retry.
    #[serde(default)]
    pub request: Option<RequestId>,
    /// The change.
    pub command: Command,
}

/// A change of the catalog.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Command {
    /// First command of every cluster.
    CreateCluster(CreateCluster),
    /// Registers a worker process. A worker with a known name keeps its node ID.
    RegisterWorker {
        /// Stable name.
        name: String,
        /// Where coordinators reach it.
        address: String,
        /// Its failure domain, such as a rack or a data centre; empty if not given.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        zone: String,
        /// Its relative capacity: a worker with 2 gets twice as many shards as one with 1.
        #[serde(default = "one", skip_serializing_if = "is_one")]
        capacity: u32,
    },
    /// Assigns shards to workers, each with a new epoch. [`Command::PlaceShards`] replaces this
    /// command, which remains so that existing logs can be read.
    AssignShards {
        /// (shard, owner, epoch that the proposer saw). Stale epochs and unknown owners are
        /// skipped.
        owners: Vec<(ShardId, NodeId, ShardEpoch)>,
    },
    /// Sets the holders of shards. A shard whose owner changes gets a new epoch.
    PlaceShards {
        /// The placements that change.
        placements: Vec<ShardPlacement>,
    },
    /// Sets how many workers hold each shard.
    SetReplication {
        /// The number of holders including the owner, at least 1.
        holders: u16,
    },
    /// Starts or stops draining a worker, which moves its shards to other workers.
    DrainWorker {
        /// The worker's node ID.
        worker: NodeId,
        /// `true` starts draining, and `false` stops it.
        draining: bool,
    },
    /// Permanently removes a worker that holds no shards. Its name is rejected afterwards.
    RemoveWorker {
        /// The worker's node ID.
        worker: NodeId,
    },
    /// Commits rows and identifiers that are stored in a journal object.
    Batch(Box<Batch>),
    /// Moves rows between people, or applies a [`super::PeopleOperation`], such as an erasure.
    ChangePeople(Box<ChangePeople>),
    /// Applies definitions atomically.
    Apply(Box<ApplyDocuments>),
    /// Removes a saved segment.
    DeleteSegment {
        /// The segment's name.
        name: Name,
    },
    /// Removes a tag that nothing reads.
    DeleteTag {
        /// The tag's name.
        name: Name,
        /// The value of [`Catalog::defined`] when the proposer checked that no SQL reads the tag.
        /// The command is rejected if definitions have changed since.
        ///
        /// [`Catalog::defined`]: super::Catalog::defined
        checked: LogIndex,
    },
    /// Removes a template.
    DeleteTemplate {
        /// The template's name.
        name: Name,
    },
    /// Creates or changes a static list.
    KeepList(Box<KeepList>),
    /// Removes a static list.
    DeleteList {
        /// The list's name.
        name: Name,
    },
    /// Opens a producer for a client that streams rows, and returns its ID and epoch.
    OpenProducer {
        /// A stable name chosen by the client. An empty name creates a new producer each time.
        name: String,
    },
    /// Starts a replay of dead letters, and fences any earlier replay.
    OpenLetterReplay,
    /// Expires old dead letters.
    ExpireLetters {
        /// Their retention period in microseconds.
        kept_us: i64,
        /// The expired range, as decided by the leader. It is `None` in entries of early versions,
        /// which expire the dead letters older than `kept_us` at the entry's time.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        expired: Option<Expired>,
    },
    /// Opens the load of a file, or finds the earlier load of the same file.
    OpenLoad(OpenLoad),
    /// Finishes a load, after all rows of its file have been sent.
    CloseLoad {
        /// The load's producer.
        producer: ProducerId,
        /// The producer's epoch, which must be the current one.
        epoch: u64,
        /// The total number of requests sent.
        sequences: u64,
        /// The profile of the file's contents, if the client sent one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        profile: Option<Box<FileProfile>>,
    },
    /// Records that the identity repair after an undone load is complete.
    FinishUndo {
        /// The load.
        load: ProducerId,
        /// The number of people who stay unchanged because they have too many rows to split.
        kept: u64,
    },
    /// Starts re-resolving all people under the identity rules in effect at this entry.
    #[serde(rename = "BeginReplay")]
    BeginReresolve,
    /// Records that all people have been re-resolved.
    #[serde(rename = "FinishReplay")]
    FinishReresolve {
        /// The index of the entry that began the re-resolution.
        begun: LogIndex,
        /// The number of people who stay unchanged because they have too many rows.
        kept: u64,
        /// The number of people who exist at its end.
        population: u64,
    },
    /// Replaces a shard's manifest.
    CommitManifest(CommitManifest),
    /// Publishes a new identity checkpoint.
    CommitCheckpoint {
        /// The checkpoint, which replaces the current one.
        checkpoint: CheckpointRef,
    },
    /// Starts a tag run. It reads the rows at this entry's index, which stays pinned.
    OpenJob {
        /// The tags of the run.
        tags: Vec<Name>,
        /// What `now()` means in it, UTC microseconds.
        as_of: i64,
    },
    /// Starts a tag run for a past day.
    OpenPastJob(OpenPastJob),
    /// Starts a scheduled run of due tags. It is rejected if a tag already ran for that time.
    FireTags {
        /// The scheduled time, which is the value of `now()` in the run, in UTC microseconds.
        as_of: i64,
        /// The tags.
        tags: Vec<DueTag>,
    },
    /// Publishes a tag run's values on all shards atomically, and closes its job.
    PublishTags(PublishTags),
    /// Closes a tag run that ended without a result.
    FailJob {
        /// The run's job ID.
        job: JobId,
        /// A human-readable reason.
        reason: String,
        /// The kind of failure.
        #[serde(default)]
        end: JobEnd,
    },
    /// Republishes the values of an older version as the newest version.
    RollbackTag {
        /// The tag.
        name: Name,
        /// The version to bring back.
        version: TagVersion,
    },
    /// Replaces stored tag values, lists or old definitions, to remove people's data from them.
    ReplaceObjects(Box<ObjectReplacement>),
    /// Raises the floor, so that older indexes are no longer readable.
    AdvanceFloor {
        /// The oldest readable index.
        to: LogIndex,
    },
    /// Keeps an index readable.
    Pin {
        /// The index to pin, which must be between the floor and the applied index.
        index: LogIndex,
        /// A human-readable name of the requester.
        owner: String,
        /// When the pin expires, in UTC microseconds.
        expires_at: i64,
    },
    /// A no-op. Once it is applied, the outcomes of all earlier entries are known.
    Barrier,
    /// Ends a pin.
    Unpin {
        /// The pin's number.
        pin: u64,
    },
    /// Opens a backup, whose ID is the entry's index. No object is deleted until it is closed.
    OpenBackup {
        /// When the backup counts as abandoned unless it is extended, in UTC microseconds.
        expires_at: i64,
    },
    /// Extends the lease of an open backup.
    ExtendBackup {
        /// The backup's ID.
        backup: LogIndex,
        /// The new end of the lease, in UTC microseconds.
        expires_at: i64,
    },
    /// Closes a backup that has ended or was abandoned.
    CloseBackup {
        /// The backup's ID.
        backup: LogIndex,
    },
    /// Adds a coordinator, with a node ID that has never been used.
    AddCoordinator(AddCoordinator),
    /// Binds a coordinator's node ID to the one data directory that holds its log.
    SeatCoordinator {
        /// Its node ID.
        node: u64,
        /// The address at which other nodes reach it.
        address: String,
        /// The random ID of the data directory, never 0.
        incarnation: u64,
    },
    /// Permanently removes a coordinator from the cluster.
    RemoveCoordinator {
        /// Its node ID.
        node: u64,
    },
    /// Lets shards continue without the rows of a corrupt journal entry.
    SkipEntry(SkipEntry),
    /// Replaces a shard's manifest by one without the runs of a lost object.
    DropRuns {
        /// The new manifest.
        commit: CommitManifest,
        /// The first journal entry that loses rows. It is recorded as a skipped entry.
        entry: LogIndex,
    },
    /// Records that the rows of a skipped entry were reloaded, or that their loss is accepted.
    SettleSkipped {
        /// The index of the skipped journal entry.
        entry: LogIndex,
    },
    /// Raises the log's feature level to one that every coordinator supports.
    RaiseLevel {
        /// The level.
        level: u32,
    },
    /// Changes users or tokens.
    ChangeAccounts(AccountChange),
    /// Changes the declared size, adds shards, or admits a StatefulSet's pod as a member.
    Scale(ScalingChange),
    /// Changes records of the catalog's key-value section, all or none.
    ChangeRecords(Vec<RecordChange>),
    /// Fences earlier writes to the table of delivery outcomes, and returns the last position.
    OpenOutcomesWriter,
    /// Changes the cluster's time zone. Only an empty outcomes table may exist.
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
    /// The cluster's random ID, which every node checks.
    pub cluster_id: String,
    /// Shards, 1 to 32,767.
    pub shard_count: u16,
    /// Fingerprint of the identifier hash key.
    pub key_fingerprint: String,
    /// IANA name of the default time zone.
    pub zone: String,
    /// Whether the operator chose `zone`, as opposed to it being a default.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_zone_chosen: bool,
}

/// One batch of rows: an object, and what it changes in the catalog.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Batch {
    /// The next sequence number of the chain.
    pub chain: u64,
    /// The journal object.
    pub object: ObjectRef,
    /// Nonce in the object's header.
    pub nonce: [u8; 16],
    /// The location of each shard's rows, sorted by shard. Shards without rows are omitted.
    pub sections: Vec<(ShardId, SectionRef)>,
    /// The location of the identity layer; `None` if the identity map does not change.
    pub identity: Option<SectionRef>,
    /// The people created, sorted by shard.
    pub created: Vec<CreatedPeople>,
    /// People whom the batch merges away, and whose rows have not moved yet.
    #[serde(default)]
    pub decided: PeopleList,
    /// How often each identity rule fired in the batch.
    #[serde(default)]
    pub rules: RuleCounts,
    /// The requests in the batch, in the order in which their rows are numbered.
    pub requests: Vec<BatchRequest>,
    /// The rows added to each table, sorted by table name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tables: Vec<TableRows>,
    /// The last source position that each producer reported in this batch, sorted by producer. The
    /// catalog does not interpret positions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub positions: Vec<(ProducerId, String)>,
    /// The quality counts of the rows of each load, sorted by load.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub counts: Vec<(ProducerId, LoadCounts)>,
    /// The requests that replay dead letters, in ascending order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replays: Vec<LetterReplay>,
    /// Whether the batch deletes rows, or supersedes rows that have the same table-wide key.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub changes_rows: bool,
    /// For each request whose rows of erased people were dropped: its position, and how many.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub suppressed: Vec<(u32, u64)>,
    /// The requests whose rows are copies of child rows, ascending.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub copies: Vec<RowCopies>,
    /// The requests with rows of guests, ascending.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub guests: Vec<RequestGuests>,
}

/// A request whose rows are replayed dead letters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LetterReplay {
    /// The position of the request in the batch.
    pub request: u32,
    /// The load or stream that originally sent the rows; `None` if unknown.
    pub of: Option<ProducerId>,
    /// The size of the replayed rows in bytes.
    pub bytes: u64,
}

/// The rows that a batch adds to a table, excluding copies of child rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TableRows {
    /// The table.
    pub table: Name,
    /// The number of rows.
    pub rows: u64,
    /// The size in bytes of the requests that contained them.
    pub bytes: u64,
    /// Whether one of the rows deletes a key or a person's attributes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_deletions: bool,
}

/// How often each identity rule fired.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuleCounts {
    /// People who were merged into another person.
    pub merged: u64,
    /// Identifiers dropped because the person would have too many values of their type.
    pub limit: u64,
    /// Identifiers dropped because the person would have two values of a unique type.
    pub unique: u64,
    /// Identifiers dropped because too many people would be merged into one.
    pub guard: u64,
    /// Identifiers dropped because they link more people than their type allows.
    pub quarantined: u64,
    /// Source rows that would have merged two people who must stay separate.
    pub barred: u64,
}

impl RuleCounts {
    /// Adds the counts of `other`.
    pub fn add(&mut self, other: &Self) {
        self.merged += other.merged;
        self.limit += other.limit;
        self.unique += other.unique;
        self.guard += other.guard;
        self.quarantined += other.quarantined;
        self.barred += other.barred;
    }
}

/// People who are created in one shard, with consecutive ordinals.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreatedPeople {
    /// Their shard.
    pub shard: ShardId,
    /// The first new ordinal, which must be the shard's next free one.
    pub first: Ordinal,
    /// The number of new people, at least 1.
    pub count: u32,
}

/// One client request within a batch; a tuple on the wire, since a batch holds up to 1,000.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(ProducerId, u64, u64, u64, u64, u64)")]
#[serde(into = "(ProducerId, u64, u64, u64, u64, u64)")]
pub struct BatchRequest {
    /// The producer that sent it.
    pub producer: ProducerId,
    /// The producer's epoch.
    pub epoch: u64,
    /// The request's sequence number, which must be the producer's next one.
    pub sequence: u64,
    /// The number of its rows that were stored in tables.
    pub rows: u64,
    /// The number of its rows that became dead letters.
    pub rejected: u64,
    /// The number of people that it created.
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
    /// The next sequence number of the chain, as batches depend on identifier types and tables.
    pub chain: u64,
    /// Identifier types; `number` is given by the catalog.
    pub identifiers: Vec<IdentifierType>,
    /// The value of [`Catalog::defined`] when the change was planned. The entry is rejected if
    /// definitions have changed since. `None` skips the check.
    ///
    /// [`Catalog::defined`]: super::Catalog::defined
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub planned: Option<LogIndex>,
    /// The index at which the documents were validated. The entry is rejected if a tag or table was
    /// deleted since, or a business event, metric or the policy changed. `None` skips the check.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checked: Option<LogIndex>,
    /// Whether existing identifier types stay unchanged, even if `identifiers` redefines them.
    #[serde(default)]
    pub keep_identifiers: bool,
    /// Tables.
    pub tables: Vec<TableSchema>,
    /// Tags.
    pub tags: Vec<TagDefinition>,
    /// Other tags whose derived SQL changes with these business events and tables. They keep their
    /// author, and are not reported as changes, because the caller may not see them all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rederived_tags: Vec<TagDefinition>,
    /// Saved segments.
    pub segments: Vec<SegmentDefinition>,
    /// Profile templates.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub templates: Vec<TemplateDefinition>,
    /// Definitions that the same entry removes. The proposer checked at `planned` that no remaining
    /// definition reads them: see [`Catalog::prune`].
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
    /// Changes of records, such as those of channels, campaigns, connectors and the policy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub records: Vec<RecordChange>,
    /// An approved rollback of a tag to a version, which is committed with its change request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollback: Option<(Name, TagVersion)>,
    /// The new expiry cutoff of each table whose cutoff moves. The sequencer sets them. If the
    /// proposer lists a table, its expired rows are purged without a grace period.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cutoffs: Vec<(Name, crate::row_changes::RowCutoff)>,
    /// The journal object that gives the shards `cutoffs`, and the superseded rows of tables whose
    /// key scope changes. The sequencer sets it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub row_changes: Option<super::JournalRef>,
}

/// Opens the load of a file, which is identified by its content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenLoad {
    /// The table.
    pub table: Name,
    /// Hex digest of the column mapping.
    pub mapping: String,
    /// Hex digest of the file's content, after decompression.
    pub content: String,
    /// The file's name, for display.
    pub file: String,
    /// The file's size in bytes, before decompression.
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
    /// The new manifest.
    pub manifest: ManifestRef,
}
