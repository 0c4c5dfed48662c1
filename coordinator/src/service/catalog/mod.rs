//! Definitions: listing, planning and applying documents.

mod add_columns;
mod added_identifiers;
mod apply;
mod business_events;
mod campaign_checks;
pub(crate) mod changes;
pub(super) mod definitions;
mod delivery_documents;
pub(crate) mod documents;
pub(super) mod drafts;
mod event_tags;
mod hashed_forms;
mod likely_mistakes;
mod max_age;
mod message_documents;
pub(super) mod metric_effects;
mod open_columns;
mod origins;
pub(super) mod plan;
pub(crate) mod policy;
pub(super) mod segment_draft;
mod table_changes;
pub(super) mod table_contents;
pub(super) mod table_deletion;
pub(crate) mod tag_preview;
mod templates;
pub(crate) use self::campaign_checks::authorize_running_edit;
