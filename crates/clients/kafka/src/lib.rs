//! A small Kafka client: reads the committed messages of one topic, and appends messages to it.
//!
//! It joins no consumer group and stores no offsets. Each call is one attempt with a timeout, so
//! the caller sees every error and decides whether to retry. Calls can be cancelled at any point.
//!
//! ```no_run
//! # async fn example() -> Result<(), tagma_kafka::Error> {
//! let config = tagma_kafka::KafkaConfig {
//!     brokers: vec!["127.0.0.1:9092".to_owned()],
//!     ..Default::default()
//! };
//! let topic = tagma_kafka::Topic::new(config, "clicks")?;
//! for partition in topic.partitions().await? {
//!     println!("{partition}: {:?}", topic.offsets(partition).await?);
//! }
//! # Ok(())
//! # }
//! ```

mod batches;
mod brokers;
mod config;
mod connection;
mod error;
mod partitioner;
mod requests;
mod sasl;
mod tls;
mod topic;

pub use self::batches::{Fetched, Message, NewMessage};
pub use self::config::{HostCheck, KafkaConfig, KafkaSasl, KafkaTls, SaslMechanism};
pub use self::error::Error;
pub use self::partitioner::murmur2_partition;
pub use self::topic::{EpochEnd, FetchLimits, Topic};
