//! The confidentiality of outcome rows.
//!
//! A row has the label of its *source*: the campaign, or the delivery outside any campaign, that
//! wrote it. Labels are looked up when rows are read, so a change applies to earlier rows too.
//! A slot counts as the campaign `slot:NAME`, with the highest sensitivity that it has declared.

mod labels;
mod reads;
mod records;
mod sources;

pub use self::labels::OutcomeLabels;
pub use self::records::Revision;
pub(crate) use self::records::has_stored_label;
pub use self::sources::{SLOT_PREFIX, SourceInputs, SourceSpec, slot_source};
