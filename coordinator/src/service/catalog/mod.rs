//! Definitions: listing, planning and applying documents.

mod add_columns;
pub(super) mod definitions;
mod delivery_documents;
pub(super) mod delivery_inputs;
mod delivery_readers;
pub(crate) mod documents;
pub(super) mod drafts;
mod origins;
pub(super) mod plan;
pub(super) mod segment_draft;
pub(super) mod sql_dependencies;
pub(super) mod staged;
pub(super) mod table_contents;
pub(super) mod table_deletion;
pub(crate) mod tag_preview;
