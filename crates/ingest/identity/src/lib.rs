//! Identity resolution: decides which records are the same person, and stores the result.
//!
//! Owns identifier rules ([`mod@normalize`]), keyed hashes ([`key`]), what one batch adds
//! ([`layer`]), the map from identifier to origin OneID with its files ([`map`],
//! [`file`](mod@file)), the forest of merges ([`forest`]), the assignment of records to people
//! ([`resolve`]), operators' changes ([`operate`]), re-resolution under changed rules
//! ([`reresolve`]) and the members of static lists ([`listed`]). Must not touch the network, read a
//! clock or be `async`; raw identifier values never leave [`mod@normalize`].
//!
//! The path of a record: text → [`TypeRule`] → [`HashKey`] → [`Resolver`] → [`Layer`] →
//! [`IdentityMap`] → [`write_checkpoint`].

mod codec;
pub mod file;
pub mod forest;
pub mod key;
pub mod layer;
pub mod listed;
pub mod map;
pub mod members;
pub mod normalize;
pub mod operate;
pub mod reresolve;
pub mod resolve;
mod table;
#[cfg(test)]
mod testing;

pub use self::file::{
    Checkpoint, CheckpointFile, CheckpointFiles, create_key_file, load_key_file, read_map_file,
    receive_file, remove_others, verify_file, write_checkpoint, write_key_file,
    write_purged_checkpoint,
};
pub use self::forest::{
    Edge, ErasedPeople, Evidence, Forest, ForestChange, FormerHolder, SharedValue, Suppression,
};
pub use self::key::{HashKey, IdentifierHash, KeyFingerprint};
pub use self::layer::{Layer, LayerBuilder, NewIdentifier};
pub use self::listed::{Entries, Meant};
pub use self::map::{Attached, IdentityMap, Origin, utc_day};
pub use self::normalize::{HashedForm, NORMALIZE_VERSION, Normalized, TypeRule, normalize};
pub use self::resolve::{
    CreationOrder, DropReason, Dropped, Merge, Placement, RecordIdentifier, Records, Rejection,
    Resolution, Resolved, Resolver, Rules,
};
