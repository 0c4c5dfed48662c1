//! Deliveries and campaigns: who gets which message, and what came of it.
//!
//! Owns channel documents, consent, the gate that every message passes, the ledger of outcomes,
//! sends, syncs, campaigns, staff tasks and reports. Reaches the cluster only through [`Host`], and
//! outside services only through `tagma-channels`. The leader runs one [`Engine`] per term, which
//! rebuilds its state from the host's records.
//!
//! ```
//! use tagma_delivery::spec::DeliverySpec;
//!
//! let json = r#"{"audience": "vip", "channel": "sms", "holdout": 10}"#;
//! assert_eq!(DeliverySpec::from_json(json)?.holdout, Some(10.0));
//! # Ok::<(), tagma_delivery::Error>(())
//! ```

mod approval;
pub mod campaign;
pub mod channel;
mod codec;
pub mod consent;
mod control_group;
pub mod coupon;
mod delivery;
mod engine;
mod erasure;
mod error;
mod expiry;
mod host;
pub mod inputs;
mod isolation;
mod job;
mod ledger;
pub mod library;
pub mod link;
mod outcome;
mod policy;
pub mod report;
mod row_state;
mod send;
pub mod spec;
mod storage;
mod sync;
mod tag_alerts;
pub mod task;
mod view;
pub mod visibility;

pub use self::approval::{
    Approval, ApprovalCause, Decision, Review, nothing_to_review, own_request,
};
pub use self::control_group::{ControlGroup, bucket_expr};
pub use self::delivery::{
    RunnableDelivery, find_single_delivery, list_runnable, list_specs, mark_later_sends,
    mark_restore_time,
};
pub use self::engine::Engine;
pub use self::erasure::{ErasedPeople, StoredSets, UnreachableSet};
pub use self::error::{Error, Result};
pub use self::host::{
    AddressRules, Author, EventQuery, EventRow, Field, FormerMember, GoalRow, Host, InputChange,
    LoadShare, NEW_EVENTS_MAX, OutcomeRow, Pages, Person, READ_PEOPLE_MAX, TagChange, WaveCause,
};
pub use self::outcome::{LedgerEntry, Outcome, bucket, is_held_out, reason};
pub use self::policy::{DELIVERY_POLICY_KEY, DeliveryPolicy};
pub use self::row_state::{CurrentRow, RowKey, RowOrigin, RowState, TiedRow};
pub use self::storage::outbox::QueuedOutcomes;
pub use self::tag_alerts::TagAlert;
pub use self::view::{
    Action, CampaignStep, ChannelView, Consent, ConsentCounts, DeliveryPlan, DeliveryState,
    DeliveryView, InboxMessage, OutcomeCount, Preview, Suppression, SuppressionCause, SyncProgress,
    TestSend,
};
