//! The use cases, by area: domain types in, domain types out; no wire type, no transport.
//!
//! Each area's `mod.rs` says what it serves. `read` has what every query needs, and `authz` decides
//! what a caller may see and change.

pub(crate) mod access;
mod authz;
mod catalog;
mod cluster;
pub(crate) mod connector;
mod context;
pub(crate) mod delivery;
pub(crate) mod events;
mod identity;
mod ingest;
mod insight;
pub(crate) mod lookalike;
pub(crate) mod manual;
pub(crate) mod partner;
pub(crate) mod project;
mod read;
mod segment;
mod tag;
pub(crate) mod tag_health;

pub use self::access::AuthSettings;
pub(crate) use self::authz::{AuditTrail, Caller, Identity, LineageCache};
pub(crate) use self::catalog::definitions::{CatalogService, DeclaredTable};
pub(crate) use self::catalog::drafts::Drafts;
pub(crate) use self::catalog::plan::{PlanExtent, Planned};
pub(crate) use self::catalog::segment_draft::SegmentDraft;
pub(crate) use self::catalog::table_contents::{RowSummary, TableDescription};
pub(crate) use self::catalog::table_deletion::DeletionProgress;
pub(crate) use self::catalog::{changes, documents, policy, tag_preview};
pub(crate) use self::cluster::auto_join::relay_targets;
pub(crate) use self::cluster::backup::BackupService;
pub(crate) use self::cluster::coordinators::{
    Admission, AdmissionClient, CoordinatorService, JoinApplication, hand_over, removal_notice,
};
pub(crate) use self::cluster::forward::{Leader, LeaderService};
pub(crate) use self::cluster::registry::{
    AssignedShard, RegistryService, WorkerHeartbeat, WorkerRegistration,
};
pub(crate) use self::cluster::status::{COORDINATOR, ClusterService, NodeStatus, ShardStatus};
pub(crate) use self::context::Context;
pub(crate) use self::identity::evidence::{Evidence, KnownIdentifier, KnownMerge};
pub(crate) use self::identity::history_scan::{Groups, HistoryScan, halve};
pub(crate) use self::identity::lookup::{IdentityService, PersonName};
pub(crate) use self::identity::merge_waiters::MergeWaiters;
pub(crate) use self::identity::operations::{AppliedChange, Operation};
pub(crate) use self::identity::reresolve::{ReresolvePreview, ReresolveProgress, population};
pub(crate) use self::identity::search::LookupOutcome;
pub(crate) use self::ingest::dead_letters::{DeadLetter, DeadLetterFilter, DeadLetterService};
pub(crate) use self::ingest::loads::{
    IngestService, Load, MergeProgress, MergeWait, OpenedProducer,
};
pub(crate) use self::ingest::quality::{EvaluatedLoad, QualityService};
pub(crate) use self::ingest::undo::UndoProgress;
pub(crate) use self::insight::affinity::{AffinityQuery, ItemSource};
pub(crate) use self::insight::distinctive_values::DistinctiveValues;
pub(crate) use self::insight::distributions::{
    Baseline, CountedTag, Insight, InsightService, TagGroups,
};
pub(crate) use self::insight::value_search::{ValueQuery, ValueSource};
pub(crate) use self::insight::{history, retention::RetentionQuery};
pub(crate) use self::read::expression_input::{ExpressionInput, read_text};
pub(crate) use self::read::point::ReadRequest;
pub(crate) use self::read::sql::{CATALOG, SCHEMA, SqlQuery, SqlRows, SqlService};
pub(crate) use self::read::sql::{from_ipc, to_ipc};
pub(crate) use self::segment::changes::{Moment, Moved, SegmentAt, SegmentPolls};
pub(crate) use self::segment::count_many::COUNTED_SEGMENTS_MAX;
pub(crate) use self::segment::list_draft::ListDraft;
pub(crate) use self::segment::lists::{ListChange, ListService, NamedList};
pub(crate) use self::segment::person;
pub(crate) use self::segment::queries::{MembersQuery, SegmentService};
pub(crate) use self::tag::active_runs::ActiveRuns;
pub(crate) use self::tag::{
    DueTags, ListedTag, OpenRun, OpenTagRun, PublishedVersion, TagRunService, TagService,
};
