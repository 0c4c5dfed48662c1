//! Connects `tagma-manual-tags` to this coordinator.
//!
//! `tasks::tag_scheduler` publishes the tags' versions.

mod host;

pub(in crate::service) use self::host::{open_own_producer, write_own_rows};
