//! The rows of a table as blocks of whole people (ADR 142), kept in memory where they fit.
//!
//! ```text
//! sections and hot rows ──▶ windows, joined if the table is derived ──▶ blocks ──▶ frames
//!                                                                        ▲  │
//!                                     people who changed since its index │  ▼
//!                                                                        cache
//! ```
//!
//! `cursor` reads blocks from storage, `cache` keeps them with their log index, and `scan` returns
//! those of the query's index from both. Must not know what is computed from them.

mod cache;
mod changes;
mod cursor;
mod frames;
mod kept_table;
mod local_time;
mod newest_rows;
mod people;
mod scan;
#[cfg(test)]
mod tests;

pub(crate) use self::cache::BlockCache;
pub(crate) use self::frames::{BlockSource, FRAME_ROWS, Frames};
pub(crate) use self::local_time::{LocalTime, ShiftedTime};
pub(crate) use self::people::PeopleColumns;
pub(crate) use self::scan::{ALL_ONEIDS, BlockRead, table_blocks};
