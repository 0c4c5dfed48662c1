//! Erasure requests, the purge that completes them, and the export of one person.
//!
//! [`erase`] hides people with one log entry and stores a [`Request`] without personal data. The
//! leader's [`PurgeDriver`] later removes their bytes, one [`Step`] after another, and turns the
//! requests into receipts. All of them reach the cluster only through [`Host`].

mod archive;
mod copies;
mod erase;
mod export;
mod host;
mod mentions;
mod purge;
mod request;
mod schedule;
mod state;
mod status;
mod target;
#[cfg(test)]
mod tests;

pub use tagma_core::error::{ServiceError as Error, ServiceResult as Result};

pub use self::copies::{CopyKind, RemainingCopy, quoted_literals, redacted_definitions};
pub use self::erase::{EraseOptions, Erased, erase, unblock};
pub use self::export::{
    CONTENT_BYTES_MAX, ExportFormat, PersonData, TableRows, TagValue, export_too_large, render,
};
pub use self::host::{Hide, Host, Lookup, MentionSearch, Person, SetSearch, StepInput};
pub use self::mentions::{mention_list, mention_sql};
pub use self::purge::{PurgeDriver, Step, request_purge};
pub use self::request::{Request, SuppressionMode, adopt_requests};
pub use self::state::PrivacyState;
pub use self::status::{ErasurePage, ErasureView, PurgeStatus, get, list, status};
pub use self::target::{Entry, Outcome, Preview, PreviewedPerson, Target, preview};
