//! Streaming rows in, for as long as they come.

pub(crate) mod kafka;
mod kafka_security;
pub(crate) mod list;

use clap::Subcommand;

/// Stream rows into tables, with exactly-once delivery
#[derive(Debug, Subcommand)]
pub(crate) enum StreamVerb {
    Kafka(Box<kafka::KafkaArgs>),
    List(list::ListArgs),
}
