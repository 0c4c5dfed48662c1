//! Runs: immutable, sorted, checksummed rows of one table of one shard.
//!
//! Owns the format, its writer, its compaction and the only way by which stored rows are read.
//! Must not write objects (the worker does) nor know what is visible at an index.
//!
//! A run is a range of an object, by default all of it:
//!
//! | bytes | content |
//! | --- | --- |
//! | 0 to `data_bytes` | the sections, each a complete Parquet file; then their timeline indexes |
//! | `data_bytes` to `bytes` | CRC-32C (u32, little-endian) of each 64 KiB of those |
//!
//! The checksums exist because Parquet notices few flipped bits; their own checksum is in
//! [`RunMeta`]. A section holds rows of one event (if that is frequent in the run, see `split`)
//! or all others; each is sorted by (oneid, time, _seq), see [`sort_columns`].

mod checks;
mod column_chunk;
mod compact_types;
mod cursor;
mod direct_pages;
mod encode;
mod error;
#[cfg(test)]
mod flush_tests;
mod gather;
mod keys;
mod merge;
mod meta;
mod order;
mod pages;
mod properties;
mod row_order;
mod run_writer;
mod section_file;
mod section_writer;
mod shuffle;
mod split;
#[cfg(test)]
mod tests;
mod timeline_columns;
mod timeline_directory;
mod timeline_reader;
mod timeline_writer;
mod verified;
mod whole_people;

pub(crate) use self::compact_types::{plain_type, widened, with_compact_types};
pub(crate) use self::encode::as_read;
pub use self::encode::encode_run;
pub use self::error::{Error, find};
pub(crate) use self::keys::{Key, Keys};
pub(crate) use self::merge::RowFilter;
pub use self::merge::{RunMerger, merge_runs, rows_staying};
pub use self::meta::{Bounds, Partition, RunMeta, SectionMeta, TimelineMeta};
pub use self::order::sort_columns;
pub(crate) use self::order::{Resorter, sorted};
pub use self::run_writer::{EncodedRun, RunOptions};
pub use self::section_file::SectionFile;
pub(crate) use self::timeline_columns::{CURSOR_BATCH_ROWS, ColumnCursor};
pub(crate) use self::timeline_directory::EventCode;
pub(crate) use self::timeline_reader::{StoredBlock, TimelineReader};
pub(crate) use self::timeline_writer::has_timeline;
pub use self::verified::BlockReader;
pub(crate) use self::whole_people::WholePeople;
