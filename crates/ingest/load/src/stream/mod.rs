//! Streaming: messages of a partitioned log become rows, each exactly once.
//!
//! Owns the way from a log to requests: one producer per partition, whose position is the next
//! offset to read. The position is committed with the rows that it stands for, so that whoever
//! opens the producer next goes on exactly behind them: this process keeps nothing. Must not
//! resolve people, and must not commit offsets anywhere else.
//!
//! | step | where |
//! | --- | --- |
//! | what a partitioned log is | `log_source`; Kafka as one: `kafka` |
//! | the stored offset, and a log that no longer continues there | `position`, `rewind` |
//! | messages become plain rows; Debezium and Canal envelopes too | `converter`, `change` |
//! | a tombstone becomes a deletion | `tombstone` |
//! | plain rows become typed rows, wrong ones dead letters | `rows` |
//! | new keys become columns | `new_columns` |
//! | one partition: open, read, cut, send | `partition` |
//! | one request, until it is answered | `send` |
//! | all partitions, those that are added, the end | `run` |

mod change;
mod converter;
mod entry;
mod json_rows;
mod kafka;
mod log_source;
mod metrics;
mod new_columns;
mod options;
mod partition;
mod position;
mod report;
mod rewind;
mod rows;
mod run;
mod send;
mod tombstone;
mod wider_columns;

#[cfg(test)]
mod fake_log_tests;
#[cfg(test)]
mod run_tests;

pub use tagma_kafka::{HostCheck, KafkaConfig, KafkaSasl, KafkaTls, SaslMechanism};

pub use self::change::{ChangeOptions, Envelope, SourceTables};
pub(crate) use self::json_rows::json_write;
pub use self::kafka::KafkaLog;
pub use self::log_source::{
    Bounds, EpochEnd, FetchLimits, Fetched, LogSource, Message, SourceError,
};
pub(crate) use self::new_columns::{common_type, is_personal, type_of};
pub use self::options::{StartFrom, StreamOptions};
pub(crate) use self::position::TombstoneDefault;
pub use self::position::listed_position;
pub use self::report::{PartitionStatus, StreamProgress, StreamReport};
pub use self::run::{Streaming, stream, stream_with_progress};
pub(crate) use self::tombstone::tombstone_obstacle;
