//! Is a query person-local: may each shard answer it alone for its own people? For the others, see
//! [`crate::global`].
//!
//! Works on DataFusion's plan before optimisation, where what was written can still be seen.
//! Proves, never guesses: what it does not know is refused. Must not change plans.
//!
//! [`summarize`] says what a text refers to without planning it.

mod amount_keys;
mod clock;
mod collation;
mod earliest_times;
mod error;
mod keys;
mod lists;
mod live;
mod local;
mod person;
mod query;
mod subqueries;
mod summary;
#[cfg(test)]
mod summary_tests;
mod warnings;

pub use self::earliest_times::ScanBounds;
pub use self::error::Error;
pub(crate) use self::keys::Rows;
pub(crate) use self::lists::{check_lists, check_times};
pub(crate) use self::live::live_query;
pub use self::live::{LiveForm, NO_MOMENT};
pub(crate) use self::local::rows_of;
pub use self::query::{Reach, TagQuery};
pub(crate) use self::query::{VALUE, add_reads, check_type, check_written, describe, reach};
pub(crate) use self::summary::summarize_query;
pub use self::summary::{summarize, summarize_request, summarize_tag};
pub(crate) use self::warnings::warnings;
pub use self::warnings::{sql_named_tags, sql_warnings};
