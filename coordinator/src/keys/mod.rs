//! The files of table-wide keys: every coordinator's copies, and their publication (ADR 127).

mod files;
mod publisher;

pub(crate) use self::files::{KeyFiles, blocking, empty_key_map, stored_object};
pub(crate) use self::publisher::KeyPublisher;
