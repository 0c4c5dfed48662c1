//! The `kafka` kind: one record for each person who enters or leaves a set, at least once.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use async_trait::async_trait;
use ring::digest;
use rskafka::{
    BackoffConfig,
    client::{
        ClientBuilder,
        error::{Error as KafkaError, ProtocolError},
        partition::{Compression, PartitionClient, UnknownTopicHandling},
    },
    record::Record,
};
use serde_json::json;
use tokio::sync::Mutex;

use super::clock;
use crate::{
    AddressType, Channel, ChannelError, FieldInfo, KindInfo, Limits, Mode, SetChange, SetChanged,
    http, settings::Settings,
};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "kafka",
    title: "Kafka (enter and leave events)",
    mode: Mode::Sync,
    address: AddressType::Any,
    settings: &[
        FieldInfo::new("brokers", "HOST:PORT of allowed hosts, separated by commas").required(),
        FieldInfo::new("topic", "An existing topic").required(),
        FieldInfo::TIMEOUT,
    ],
    content: &[],
    open,
};

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    let mut brokers = Vec::new();
    for broker in settings.text("brokers")?.split(',').map(str::trim) {
        let parts = broker
            .rsplit_once(':')
            .and_then(|(host, port)| Some((host, port.parse().ok()?)));
        let (host, port) = parts.ok_or_else(|| {
            ChannelError::Invalid("`brokers` must be HOST:PORT, separated by commas".to_owned())
        })?;
        settings.environment.check_host(host, port)?;
        brokers.push(broker.to_owned());
    }
    Ok(Arc::new(Kafka {
        brokers,
        topic: settings.text("topic")?,
        timeout: http::timeout(settings)?,
        partitions: Mutex::default(),
    }))
}

struct Kafka {
    brokers: Vec<String>,
    topic: String,
    timeout: Duration,
    /// Empty before the first call and after an error.
    partitions: Mutex<Vec<PartitionClient>>,
}

impl Kafka {
    /// Connects to every partition of the topic.
    async fn connect(&self) -> Result<Vec<PartitionClient>, ChannelError> {
        let backoff = BackoffConfig {
            init_backoff: Duration::from_millis(50),
            max_backoff: Duration::from_secs(1),
            base: 2.0,
            deadline: Some(self.timeout / 2),
        };
        let builder = ClientBuilder::new(self.brokers.clone()).client_id("tagma");
        let client = builder
            .backoff_config(backoff)
            .build()
            .await
            .map_err(classify)?;
        let topics = client.list_topics().await.map_err(classify)?;
        let topic = topics
            .into_iter()
            .find(|t| t.name == self.topic && !t.partitions.is_empty());
        let topic = topic.ok_or_else(|| {
            ChannelError::Fatal(format!(
                "the topic `{}` does not exist: create it",
                self.topic
            ))
        })?;
        let mut partitions = Vec::new();
        for number in topic.partitions {
            let partition =
                client.partition_client(&self.topic, number, UnknownTopicHandling::Error);
            partitions.push(partition.await.map_err(classify)?);
        }
        Ok(partitions)
    }

    async fn produce(&self, set: &str, change: &SetChange) -> Result<(), ChannelError> {
        let mut cached = self.partitions.lock().await;
        let mut partitions = std::mem::take(&mut *cached);
        if partitions.is_empty() {
            partitions = self.connect().await?;
        }
        let mut writes = Vec::new();
        for (partition, records) in partitions
            .iter()
            .zip(records(set, change, partitions.len()))
        {
            if !records.is_empty() {
                writes.push(partition.produce(records, Compression::NoCompression));
            }
        }
        futures::future::try_join_all(writes)
            .await
            .map_err(classify)?;
        *cached = partitions;
        Ok(())
    }

    /// The client library has no timeouts of its own.
    async fn within<T>(
        &self,
        call: impl Future<Output = Result<T, ChannelError>>,
    ) -> Result<T, ChannelError> {
        let timed_out = |_| ChannelError::Unknown("Kafka did not respond in time".to_owned());
        tokio::time::timeout(self.timeout, call)
            .await
            .map_err(timed_out)?
    }
}

/// The records of each partition. An address always goes to the same one, which keeps its order.
fn records(set: &str, change: &SetChange, partitions: usize) -> Vec<Vec<Record>> {
    let timestamp = clock::from_micros(change.time_us);
    let left = change.remove.iter().map(|member| ("left", member));
    let entered = change.add.iter().map(|member| ("entered", member));
    let mut records = vec![Vec::new(); partitions];
    for (index, (event, member)) in left.chain(entered).enumerate() {
        let value = json!({
            "id": format!("{}-{index}", change.key),
            "set": set,
            "event": event,
            "oneid": member.oneid.get().to_string(),
            "address": member.address,
            "time": clock::rfc3339(timestamp),
        });
        let hash = digest::digest(&digest::SHA256, member.address.as_bytes());
        let hash = hash.as_ref()[..4]
            .iter()
            .fold(0, |hash, byte| (hash << 8) | usize::from(*byte));
        records[hash % partitions].push(Record {
            key: Some(member.address.clone().into_bytes()),
            value: Some(value.to_string().into_bytes()),
            headers: BTreeMap::new(),
            timestamp,
        });
    }
    records
}

fn classify(error: KafkaError) -> ChannelError {
    use ProtocolError as E;
    match error {
        KafkaError::ServerError { protocol_error, .. } => match protocol_error {
            E::TopicAuthorizationFailed
            | E::ClusterAuthorizationFailed
            | E::InvalidTopicException
            | E::MessageTooLarge
            | E::RecordListTooLarge
            | E::UnsupportedVersion => ChannelError::Fatal(format!(
                "Kafka responded with {protocol_error:?}: check the topic and the batch_size"
            )),
            _ => ChannelError::Unknown(format!("Kafka responded with {protocol_error:?}")),
        },
        _ => ChannelError::Unknown(format!("cannot reach Kafka: {}", http::cause(&error))),
    }
}

#[async_trait]
impl Channel for Kafka {
    fn limits(&self) -> Limits {
        Limits {
            concurrent_calls: 1,
            ..Limits::default()
        }
    }

    async fn test(&self) -> Result<(), ChannelError> {
        self.within(Box::pin(self.connect()))
            .await
            .map(drop)
            .map_err(ChannelError::repeatable)
    }

    async fn change_set(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        self.within(Box::pin(self.produce(set, change)))
            .await
            .map(|()| SetChanged::default())
    }
}
