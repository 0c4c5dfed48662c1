//! Events from tracking SDKs: admission, deduplication and group commit, on the leader.

mod collector;
mod recent_ids;
mod tables;
mod writer;

pub(crate) use self::collector::{Collector, EventBatch, REQUEST_BYTES_MAX};
pub(crate) use self::tables::{source_name, source_of};
