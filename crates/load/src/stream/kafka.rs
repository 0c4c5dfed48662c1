//! Kafka as a log: the only file that names its client library.
//!
//! Owns connections to brokers and the meaning of their errors. Offsets are kept in Tagma's own
//! log: no consumer group is joined, nothing is committed to Kafka.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use rskafka::{
    BackoffConfig,
    client::{
        Client, ClientBuilder,
        error::{Error as KafkaError, ProtocolError},
        partition::{OffsetAt, PartitionClient, UnknownTopicHandling},
    },
};
use tokio::sync::Mutex;

use super::log_source::{Bounds, FetchLimits, Fetched, LogSource, Message, SourceError};

/// How long one attempt tries by itself before the caller hears of it.
const PATIENCE: Duration = Duration::from_secs(5);

/// How long a broker may take for one answer, its waiting for messages included.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// Largest answer that is read, bytes.
const ANSWER_BYTES_MAX: usize = 128 * 1024 * 1024;

/// A topic of a Kafka cluster.
pub struct KafkaLog {
    client: Client,
    topic: String,
    partitions: Mutex<BTreeMap<i32, Arc<PartitionClient>>>,
}

impl KafkaLog {
    /// Connects to any of `brokers`, `HOST:PORT` each.
    ///
    /// # Errors
    /// Where none of them answers.
    pub async fn connect(brokers: Vec<String>, topic: &str) -> Result<Self, SourceError> {
        let builder = ClientBuilder::new(brokers)
            .client_id("tagma")
            .backoff_config(BackoffConfig {
                init_backoff: Duration::from_millis(50),
                max_backoff: Duration::from_secs(1),
                base: 2.,
                deadline: Some(PATIENCE),
            })
            .max_message_size(ANSWER_BYTES_MAX);
        let client = within(builder.build()).await?;
        Ok(Self {
            client,
            topic: topic.to_owned(),
            partitions: Mutex::default(),
        })
    }

    async fn partition(&self, number: i32) -> Result<Arc<PartitionClient>, SourceError> {
        let mut known = self.partitions.lock().await;
        if let Some(client) = known.get(&number) {
            return Ok(client.clone());
        }
        let topic = self.topic.as_str();
        let unknown = UnknownTopicHandling::Error;
        let connecting = self.client.partition_client(topic, number, unknown);
        let client = Arc::new(within(connecting).await?);
        known.insert(number, client.clone());
        Ok(client)
    }

    /// Asks a partition's broker. After silence the next call opens a line of its own.
    async fn ask<T, F>(
        &self,
        partition: i32,
        call: impl FnOnce(Arc<PartitionClient>) -> F + Send,
    ) -> Result<T, SourceError>
    where
        F: Future<Output = Result<T, KafkaError>> + Send,
    {
        let client = self.partition(partition).await?;
        let answer = within(call(client)).await;
        if matches!(answer, Err(SourceError::Unavailable(_))) {
            self.partitions.lock().await.remove(&partition);
        }
        answer
    }
}

impl LogSource for KafkaLog {
    async fn partitions(&self) -> Result<BTreeSet<i32>, SourceError> {
        let topics = within(self.client.list_topics()).await?;
        let topic = topics.into_iter().find(|topic| topic.name == self.topic);
        let topic = topic.ok_or_else(|| {
            SourceError::Unavailable(format!("topic `{}` does not exist", self.topic))
        })?;
        Ok(topic.partitions.into_iter().collect())
    }

    async fn bounds(&self, partition: i32) -> Result<Bounds, SourceError> {
        let bounds = |client: Arc<PartitionClient>| async move {
            Ok(Bounds {
                first: client.get_offset(OffsetAt::Earliest).await?,
                end: client.get_offset(OffsetAt::Latest).await?,
            })
        };
        self.ask(partition, bounds).await
    }

    async fn fetch(
        &self,
        partition: i32,
        offset: i64,
        limits: FetchLimits,
    ) -> Result<Fetched, SourceError> {
        let bytes = limits.bytes_min..limits.bytes_max;
        let wait = i32::try_from(limits.wait.as_millis()).unwrap_or(i32::MAX);
        let fetch = |client: Arc<PartitionClient>| async move {
            client.fetch_records(offset, bytes, wait).await
        };
        let (records, end) = self.ask(partition, fetch).await?;
        let messages = records.into_iter().map(|record| Message {
            offset: record.offset,
            value: record.record.value,
        });
        Ok(Fetched {
            messages: messages.collect(),
            end,
        })
    }
}

/// The client library itself waits for ever.
async fn within<T>(call: impl Future<Output = Result<T, KafkaError>>) -> Result<T, SourceError> {
    match tokio::time::timeout(REQUEST_TIMEOUT, call).await {
        Ok(answer) => answer.map_err(understood),
        Err(_) => {
            let message = format!("no broker responded within {REQUEST_TIMEOUT:?}");
            Err(SourceError::Unavailable(message))
        }
    }
}

/// Most of what a cluster of brokers says passes: leaders move, brokers come and go.
fn understood(error: KafkaError) -> SourceError {
    use ProtocolError as E;
    match &error {
        KafkaError::ServerError { protocol_error, .. } => match protocol_error {
            E::OffsetOutOfRange => SourceError::OutOfRange,
            E::TopicAuthorizationFailed
            | E::ClusterAuthorizationFailed
            | E::SaslAuthenticationFailed
            | E::UnsupportedVersion
            | E::InvalidTopicException => SourceError::Refused(error.to_string()),
            _ => SourceError::Unavailable(error.to_string()),
        },
        _ => SourceError::Unavailable(error.to_string()),
    }
}
