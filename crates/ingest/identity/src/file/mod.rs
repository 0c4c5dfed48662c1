//! Map files: a checkpoint of the identity map on disk, and the key file.
//!
//! Owns the format (`docs/internals/formats/identity-map.md`), writing it durably, mapping it into
//! memory and the checksum of every page that is touched. Must not trust a byte that it has not
//! verified.

mod bucket_index;
mod checkpoint;
mod checksum;
mod error;
mod files;
mod footer;
mod forward;
mod generation;
mod key_file;
mod linked;
mod mapping;
mod pages;
mod purge;
mod reverse;
mod standalone;
mod state;
mod transfer;
mod write;
mod writer;

pub use self::checkpoint::Checkpoint;
pub use self::error::Error;
pub use self::files::{CheckpointFile, CheckpointFiles, remove_others, verify_file};
pub(crate) use self::generation::Generation;
pub use self::key_file::{KeyFileError, create_key_file, load_key_file, write_key_file};
pub use self::standalone::{Framing, MapDirectory, MapFile};
pub use self::transfer::{link_file, read_map_file, receive_file, with_map_file};
pub use self::write::{write_checkpoint, write_purged_checkpoint};

#[cfg(test)]
mod tests;
