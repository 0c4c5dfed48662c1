//! Rows that stream in: by the API, and from Kafka. Each once, whatever is killed or lost.

#[cfg(feature = "kafka")]
mod broker;
mod gaps;
#[cfg(feature = "kafka")]
mod kafka;
#[cfg(feature = "kafka")]
mod kafka_kills;
mod killed_clients;
mod peers;
mod python;
mod rows;
#[cfg(feature = "kafka")]
mod source;
mod visits;
