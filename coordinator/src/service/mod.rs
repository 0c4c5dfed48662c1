//! The use cases, by area: domain types in, domain types out; no wire type, no transport.
//!
//! An area imports only from earlier areas, as the tidy rule `service-area` checks. The base, which
//! alone adds methods to [`Context`], is `authn`, `area_states`, `context`, `staging` and `authz`.
//! `xtask/src/tidy/rules/service_areas.rs` has the order of the others.
//! Of the re-exports below, the areas themselves use only `Context`.

pub(crate) mod access;
mod approval;
pub(crate) mod archive;
mod area_states;
pub(crate) mod authn;
mod authz;
pub(crate) mod business_events;
mod catalog;
mod cluster;
pub(crate) mod connector;
mod context;
pub(crate) mod delivery;
pub(crate) mod events;
mod host;
mod identity;
mod ingest;
mod insight;
pub(crate) mod launch;
mod lookalike;
pub(crate) mod manual;
mod partner;
pub(crate) mod privacy;
pub(crate) mod project;
mod read;
pub(crate) mod retention;
mod segment;
pub(crate) mod snapshots;
mod staging;
mod tag;
pub(crate) mod tag_health;

pub use self::authn::AuthSettings;
pub(crate) use self::authn::{AuditTrail, Caller, Identity};
pub(crate) use self::catalog::definitions::{CatalogService, DeclaredTable};
pub(crate) use self::catalog::plan::{PlanExtent, Planned};
pub(crate) use self::catalog::table_contents::{RowSummary, TableDescription};
pub(crate) use self::catalog::{authorize_running_edit, changes, documents, policy, tag_preview};
pub(crate) use self::catalog::{drafts::Drafts, metric_effects::MetricEffect};
pub(crate) use self::catalog::{segment_draft::SegmentDraft, table_deletion::DeletionProgress};
pub(crate) use self::cluster::auto_join::relay_targets;
pub(crate) use self::cluster::backup::BackupService;
pub(crate) use self::cluster::coordinators::*;
pub(crate) use self::cluster::forward::{Leader, LeaderService};
pub(crate) use self::cluster::status::{COORDINATOR, ClusterService, NodeStatus, ShardStatus};
pub(crate) use self::cluster::{added_shards, registry::*, sickness::Sickness};
pub(crate) use self::cluster::{erasure_log, integrity, jobs, log_purge, mixed_people, repair};
pub(crate) use self::context::{Components, Context};
pub(crate) use self::host::NodeHost;
pub(crate) use self::identity::child_placement::{COPY_PRODUCER, ChildPlacement, PlacedChildren};
pub(crate) use self::identity::child_placement::{RelatedTables, WaitingRows, related_tables};
pub(crate) use self::identity::erase::{MapPurge, UndoDamage};
pub(crate) use self::identity::evidence::{Evidence, KnownIdentifier, KnownMerge};
pub(crate) use self::identity::history_change::{change_people, wait_for_more};
pub(crate) use self::identity::lookup::{IdentityService, PersonName};
pub(crate) use self::identity::operations::{AppliedChange, Operation};
pub(crate) use self::identity::{history_scan::*, separations::complete_unmerges};
pub(crate) use self::identity::{merge_waiters::MergeWaiters, reresolve::*};
pub(crate) use self::identity::{search::LookupOutcome, shared_values::SplitProgress};
pub(crate) use self::ingest::dead_letters::{DeadLetter, DeadLetterFilter, DeadLetterService};
pub(crate) use self::ingest::erased_children::erase_children;
pub(crate) use self::ingest::loads::*;
pub(crate) use self::ingest::quality::{EvaluatedLoad, QualityService};
pub(crate) use self::ingest::undo::UndoProgress;
pub(crate) use self::read::active_queries::{ActiveQueries, QueryId};
pub(crate) use self::read::sql::{CATALOG, SCHEMA, SqlQuery, SqlRows, SqlService};
pub(crate) use self::read::sql::{POSTGRES, ParameterType, ScalarType, declare_postgres};
pub(crate) use self::read::sql::{from_ipc, to_ipc};
pub(crate) use self::read::{freshness::prepare_tag_graph, point::ReadRequest};
pub(crate) use self::segment::changes::{Moment, Moved, SegmentAt};
pub(crate) use self::segment::lists::{ListChange, ListService, NamedList};
pub(crate) use self::segment::purposes::{PurposeService, RefusalChange};
pub(crate) use self::segment::queries::{MembersQuery, SegmentService};
pub(crate) use self::segment::{count_many::COUNTED_SEGMENTS_MAX, list_draft::ListDraft, person};
pub(crate) use self::tag::{DueTags, ListedTag, OpenRun, OpenTagRun};
pub(crate) use self::tag::{PublishedVersion, TagRunService, TagService};
pub(crate) use self::tag::{ScoreRemoval, active_runs::ActiveRuns, purge::drop_expired_versions};
