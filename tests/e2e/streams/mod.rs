//! Rows that stream in: by the API, and from Kafka. Each once, whatever is killed or lost.

#[cfg(feature = "kafka")]
mod broker;
mod changes;
pub(crate) mod envelopes;
mod gaps;
#[cfg(feature = "kafka")]
mod kafka;
pub(crate) mod kafka_double;
#[cfg(feature = "kafka")]
mod kafka_kills;
mod killed_clients;
mod memory;
mod peers;
mod python;
mod rewinds;
mod rows;
#[cfg(feature = "kafka")]
mod source;
mod tombstones;
mod visits;
