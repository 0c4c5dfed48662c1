//! Proposes a purchase and other concepts from tables, and helps users to review and adopt them.
//!
//! Names nominate the columns for each role, and a sample of the rows tests them. What neither
//! decides becomes a [`Question`], or an unclassified status. Nothing here saves a definition.

mod amounts;
mod cents;
mod concepts;
mod conversion;
mod flags;
mod formula;
mod further_sources;
mod host;
mod inferred_statuses;
mod lines;
mod lookups;
mod order_key;
mod prepaid;
mod preview;
mod properties;
mod propose;
pub(crate) mod questions;
mod reconcile;
mod refunds;
mod returns;
mod sample;
mod source;
mod status_column;
mod statuses;
mod totals;
mod value_filters;
pub(crate) mod words;

pub use self::amounts::currency_column;
pub use self::concepts::{
    ConceptDefinition, ConceptProposal, ConceptRequest, Proposals, may_have_concepts,
    missing_concepts, propose_concepts,
};
pub(crate) use self::concepts::{Content, Headers};
pub use self::conversion::conversions;
pub use self::host::{Host, Select, SqlHost, VALUES_MAX, ValueCounts};
pub use self::inferred_statuses::{infer_statuses, keep_inferred_statuses, status_column};
pub use self::preview::{Preview, StatusTotal, preview};
pub use self::properties::{FileColumn, PropertyRoles, catalogue_key, is_top_up};
pub(crate) use self::propose::can_be_source;
pub use self::propose::{Proposal, ProposalRequest, TableRole, propose, table_role};
pub use self::questions::Question;
pub(crate) use self::statuses::suggested_class;
pub use self::statuses::{StatusChoice, classify};
pub use self::value_filters::{ValueFilter, value_filters};

#[cfg(test)]
mod tests;
pub use self::words::update_time;
