//! A database query as a connector's source.
//!
//! | Step of a run | Module |
//! | --- | --- |
//! | Rows that no page will have: late commits, and rows without a cursor value | `reread` |
//! | The rows after the position, in pages | `run`, `page` |
//! | If it is due, the comparison of all rows | `compare`, `deletions` |
//!
//! The first and the last step write only what `difference` finds. Each result first passes the
//! check in `columns`.

mod columns;
mod compare;
mod decide;
mod deletions;
mod difference;
mod fingerprint;
mod kind;
mod page;
mod partitions;
mod position;
mod reread;
mod row_set;
mod run;
mod sample;
mod settings;
mod writer;

pub(super) use self::kind::KIND;
pub use self::sample::sample_database;
use self::{reread::SeenRows, settings::DatabaseSource};
