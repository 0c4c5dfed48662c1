//! A Kafka topic as a [`LogSource`]. Offsets are stored in Tagma's log, and never in Kafka.

use std::collections::BTreeSet;

use tagma_kafka::{Error, KafkaConfig, Topic};

use super::log_source::{Bounds, EpochEnd, FetchLimits, Fetched, LogSource, SourceError};

/// Schema Registry's framing: a zero, and a schema ID of four bytes, which is not zero.
const FRAME_BYTES: usize = 5;

/// The committed messages of a Kafka topic, without Schema Registry's framing of JSON.
pub struct KafkaLog(Topic);

impl KafkaLog {
    /// Validates the settings, without connecting.
    ///
    /// # Errors
    /// [`SourceError::Refused`] for an invalid setting.
    pub fn new(config: KafkaConfig, topic: &str) -> Result<Self, SourceError> {
        Ok(Self(Topic::new(config, topic)?))
    }
}

impl LogSource for KafkaLog {
    async fn partitions(&self) -> Result<BTreeSet<i32>, SourceError> {
        Ok(self.0.partitions().await?.into_iter().collect())
    }

    async fn bounds(&self, partition: i32) -> Result<Bounds, SourceError> {
        let offsets = self.0.offsets(partition).await?;
        Ok(Bounds {
            first: offsets.start,
            end: offsets.end,
        })
    }

    fn topic_id(&self) -> Option<u128> {
        self.0.id()
    }

    async fn epoch_end(&self, partition: i32, epoch: i32) -> Result<Option<EpochEnd>, SourceError> {
        Ok(self.0.epoch_end(partition, epoch).await?)
    }

    async fn fetch(
        &self,
        partition: i32,
        offset: i64,
        limits: FetchLimits,
    ) -> Result<Fetched, SourceError> {
        let mut fetched = self.0.fetch(partition, offset, limits).await?;
        for message in &mut fetched.messages {
            let parts = message.key.iter_mut().chain(&mut message.value);
            parts.for_each(remove_framing);
        }
        Ok(fetched)
    }
}

/// Only a JSON object or string counts, so that Avro and binary numbers stay as they are.
fn remove_framing(bytes: &mut Vec<u8>) {
    let Some(([0, id @ ..], payload)) = bytes.split_at_checked(FRAME_BYTES) else {
        return;
    };
    let is_json = matches!(payload.trim_ascii(), [b'{', .., b'}'] | [b'"', .., b'"']);
    if is_json && id.iter().any(|byte| *byte != 0) {
        bytes.drain(..FRAME_BYTES);
    }
}

impl From<Error> for SourceError {
    fn from(error: Error) -> Self {
        match error {
            Error::Transient(_) | Error::UnknownTopic(_) => Self::Unavailable(error.to_string()),
            Error::Permanent(why) | Error::Unsupported(why) => Self::Refused(why),
            Error::OffsetOutOfRange => Self::OutOfRange,
        }
    }
}
