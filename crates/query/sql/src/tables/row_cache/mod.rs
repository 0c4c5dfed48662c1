//! The rows of a few people, and the people whose rows have changed: what live tags read (ADR 28).
//!
//! Reading one person from Parquet decodes a page of every section, so a thousand people cost as
//! much as a scan. `cache` keeps decoded blocks as packed columns, where any row can be read
//! directly. `people` selects rows through it, and `changes` finds whose rows have changed.

mod cache;
mod changes;
mod people;
#[cfg(test)]
mod tests;

pub use self::cache::{RowCache, RowCacheBudget};
pub use self::changes::{ChangedPeople, ChangedRows};
pub(crate) use self::people::people_batch;
