//! Connects `tagma-manual-tags` to this coordinator.
//!
//! `tasks::manual_tags` publishes the tags' versions.

mod host;

pub(crate) use self::host::ManualHost;
