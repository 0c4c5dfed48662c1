//! Keeps the decoded columns of row groups in the SQL memory that no query uses (ADR 134).

mod cache;
mod dictionary;
#[cfg(test)]
mod tests;

pub(crate) use self::cache::{CacheAccess, CachePriority, ColumnCache, GroupKey, Need};
