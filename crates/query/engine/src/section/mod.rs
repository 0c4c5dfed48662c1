//! Tag sections: the values of one tag version in one shard, immutable and checksummed.
//!
//! [`SectionBuilder`] writes one from values in ordinal order, [`TagSection`] reads one in place,
//! [`SectionUpdate`] derives one in memory in which some people's values differ.
//! `docs/internals/formats/tag-section.md` describes the byte layout. Packing several sections into
//! one object is left to the store.

mod builder;
mod chunk_values;
mod chunk_writer;
mod codes;
mod column;
mod decode;
mod dictionary;
mod directory;
mod error;
mod format;
mod kind;
mod lists;
mod overlay;
mod parts;
mod patches;
mod reader;
mod removal;
mod stats;
mod step;
mod stored;
#[cfg(test)]
mod tests;
mod text_dictionary;
mod update;
mod value_index;

pub use builder::{EncodedSection, SectionBuilder};
pub(crate) use chunk_values::ChunkValues;
pub use codes::Codes;
pub use column::{Column, ColumnData};
pub use decode::DecodedChunk;
pub use dictionary::Dictionary;
pub use error::{Error, Part};
pub use format::{FORMAT_VERSION, MAGIC, SectionFormat};
pub use lists::Lists;
pub(crate) use patches::{Patch, Patches};
pub use reader::{ChunkBounds, TagSection};
pub use stats::SectionStats;
pub(crate) use stored::StoredChunk;
pub use text_dictionary::TextDictionary;
pub use update::SectionUpdate;
pub use value_index::ValueIndex;
