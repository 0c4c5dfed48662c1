//! The pure domain of Tagma: ids, kinds, values, the segment language, the catalog state machine.
//!
//! Owns the domain types that the other crates share. Must not do IO, read a clock, draw random
//! numbers, start threads or be `async`: every output is a function of the inputs.

pub mod access;
pub mod backoff;
pub mod business_event;
pub mod catalog;
pub mod diagnostic;
pub mod document;
pub mod error;
pub mod error_reason;
pub mod event_notice;
pub mod groups;
pub mod id;
pub mod insight;
pub mod job;
pub mod journal;
pub mod known_bug;
pub mod limits;
pub mod live;
pub mod meanings;
pub mod message;
pub mod msgpack;
pub mod number;
mod order_statistics;
pub mod outbound;
pub mod quality;
pub mod row_changes;
pub mod schedule;
pub mod schema;
pub mod segment;
pub mod spreadsheet;
pub mod sql_summary;
pub mod sql_text;
pub mod sql_views;
pub mod tag_checks;
pub mod time;
pub mod value;

pub use diagnostic::Diagnostic;
pub use error::ErrorKind;
pub use error_reason::ErrorReason;
pub use id::{
    AsOf, LogIndex, NodeId, OneId, Ordinal, RowSeq, ShardEpoch, ShardId, TagVersion, Term,
};
pub use known_bug::known_bug;
pub use message::{Message, ToMessage};
pub use value::{Value, ValueType};
