//! Stored journal objects: retention, tailing, and the cache of the newest ones.

mod cache;
mod downloads;
mod overdue;
mod tail;
mod without_rows;

pub(crate) use self::cache::JournalCache;
pub(crate) use self::overdue::OverdueEntries;
pub(crate) use self::tail::tail;
pub(crate) use self::without_rows::without_rows;
