//! The `kafka` kind: one record for each person who enters or leaves a set, at least once.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use ring::digest;
use serde_json::{Map, Value, json};
use tagma_kafka::{
    Error, HostCheck, KafkaConfig, KafkaSasl, KafkaTls, NewMessage, Topic, murmur2_partition,
};

use super::clock;
use crate::{
    AddressType, Channel, ChannelError, FieldInfo, FieldType, KindInfo, Limits, Medium, Mode,
    SetChange, SetChanged, http,
    settings::{Settings, is_blank},
};

const PARTITIONER: &str = "partitioner";
const MURMUR2: &str = "murmur2";

pub(crate) static KIND: KindInfo = KindInfo {
    name: "kafka",
    title: "Kafka (enter and leave events)",
    mode: Mode::Sync,
    medium: Medium::All,
    address: AddressType::Any,
    settings: &[
        FieldInfo::new("brokers", "HOST:PORT of allowed hosts, separated by commas").required(),
        FieldInfo::new("topic", "An existing topic").required(),
        FieldInfo::new(
            PARTITIONER,
            "The hash that chooses an address's partition; default: unchanged, or murmur2 if new",
        )
        .one_of(&[MURMUR2, "sha256"]),
        FieldInfo::new(
            "tls",
            "Whether to use TLS; implied by tls_ca and tls_certificate",
        )
        .of_type(FieldType::Bool),
        FieldInfo::new("tls_ca", "The brokers' CAs in PEM; default: the system's").secret(),
        FieldInfo::new("tls_certificate", "A client certificate in PEM").secret(),
        FieldInfo::new("tls_key", "The client certificate's private key in PEM").secret(),
        FieldInfo::new("sasl_mechanism", "The SASL mechanism; default: none").one_of(&[
            "plain",
            "scram-sha-256",
            "scram-sha-512",
        ]),
        FieldInfo::new("username", "The SASL user name"),
        FieldInfo::new("password", "The SASL password").secret(),
        FieldInfo::TIMEOUT,
    ],
    content: &[],
    open,
};

/// Completes the settings of a channel that is about to be stored; `stored` are those that it has
/// now. A Kafka channel without a `partitioner` keeps the one it has, because another one would
/// reorder the records of an address. A new one gets Kafka's default. Other kinds are unchanged.
pub fn keep_kafka_partitioner(
    kind: &str,
    settings: &mut Map<String, Value>,
    stored: Option<&Map<String, Value>>,
) {
    if kind != KIND.name || !settings.get(PARTITIONER).is_none_or(is_blank) {
        return;
    }
    let kept = match stored {
        Some(stored) => stored.get(PARTITIONER).cloned(),
        None => Some(MURMUR2.into()),
    };
    match kept {
        Some(value) => settings.insert(PARTITIONER.to_owned(), value),
        None => settings.remove(PARTITIONER),
    };
}

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    let mut brokers = Vec::new();
    for broker in settings.text("brokers")?.split(',').map(str::trim) {
        let parts = broker
            .rsplit_once(':')
            .and_then(|(host, port)| Some((host, port.parse().ok()?)));
        let (host, port) = parts.ok_or_else(|| {
            ChannelError::Invalid("`brokers` must be HOST:PORT, separated by commas".into())
        })?;
        settings.environment.check_host(host, port)?;
        brokers.push(broker.to_owned());
    }
    let sasl = sasl(settings)?;
    // Credentials go to every advertised broker, so those must be allowed too.
    let environment = settings.environment.clone();
    let host_check = HostCheck::new(move |host, port| {
        environment
            .check_host(host, port)
            .map_err(|error| error.to_string())
    });
    let config = KafkaConfig {
        brokers,
        tls: tls(settings)?,
        host_check: sasl.is_some().then_some(host_check),
        sasl,
    };
    let topic = Topic::new(config, &settings.text("topic")?);
    // Channels that version 0.2.0 stored have no `partitioner`.
    let partitioner = match settings.optional(PARTITIONER).as_deref() {
        Some(MURMUR2) => murmur2_partition,
        _ => sha256_partition,
    };
    Ok(Arc::new(Kafka {
        partitioner,
        topic: topic.map_err(|error| ChannelError::Invalid(error.to_string().into()))?,
        timeout: http::timeout(settings)?,
    }))
}

fn tls(settings: &Settings<'_>) -> Result<Option<KafkaTls>, ChannelError> {
    let pem = |name: &str| -> Result<Option<String>, ChannelError> {
        let secret = settings.optional_secret(name)?;
        Ok(secret.map(|secret| secret.expose().to_owned()))
    };
    let tls = KafkaTls {
        ca: pem("tls_ca")?,
        certificate: pem("tls_certificate")?,
        key: pem("tls_key")?,
    };
    let is_implied = tls.ca.is_some() || tls.certificate.is_some() || tls.key.is_some();
    Ok((is_implied || settings.flag("tls") == Some(true)).then_some(tls))
}

fn sasl(settings: &Settings<'_>) -> Result<Option<KafkaSasl>, ChannelError> {
    let names = ["sasl_mechanism", "username", "password"];
    if names.iter().all(|name| settings.optional(name).is_none()) {
        return Ok(None);
    }
    let mechanism = settings.text("sasl_mechanism")?;
    Ok(Some(KafkaSasl {
        mechanism: mechanism
            .parse()
            .map_err(|problem: String| ChannelError::Invalid(problem.into()))?,
        username: settings.text("username")?,
        password: settings.secret("password")?.expose().to_owned(),
    }))
}

/// Chooses a key's index among a number of partitions.
type Partitioner = fn(&[u8], usize) -> usize;

fn sha256_partition(key: &[u8], partitions: usize) -> usize {
    let hash = digest::digest(&digest::SHA256, key);
    let bytes = hash.as_ref()[..4].iter();
    bytes.fold(0, |hash, byte| (hash << 8) | usize::from(*byte)) % partitions
}

struct Kafka {
    partitioner: Partitioner,
    topic: Topic,
    timeout: Duration,
}

impl Kafka {
    /// Checks that the leader of every partition is reachable, and that the user may write.
    async fn connect(&self) -> Result<(), ChannelError> {
        let partitions = self.topic.partitions().await.map_err(classify)?;
        for partition in &partitions {
            self.topic.offsets(*partition).await.map_err(classify)?;
        }
        let access = self.topic.check_write_access(partitions[0]).await;
        access.map_err(classify)
    }

    async fn produce(&self, set: &str, change: &SetChange) -> Result<(), ChannelError> {
        let partitions = self.topic.partitions().await;
        let partitions = partitions.map_err(|error| classify(error).repeatable())?;
        let batches = records(set, change, self.partitioner, partitions.len());
        let mut writes = Vec::new();
        for (partition, records) in partitions.into_iter().zip(batches) {
            if !records.is_empty() {
                writes.push(self.topic.produce(partition, records));
            }
        }
        // A write that is abandoned after another one fails could overtake a later change.
        let outcomes = futures::future::join_all(writes).await;
        outcomes
            .into_iter()
            .try_for_each(|outcome| outcome.map_err(classify))
    }

    /// Applies the channel's timeout.
    async fn within<T>(
        &self,
        call: impl Future<Output = Result<T, ChannelError>>,
    ) -> Result<T, ChannelError> {
        let timed_out = |_| ChannelError::Unknown("Kafka did not respond in time".into());
        tokio::time::timeout(self.timeout, call)
            .await
            .map_err(timed_out)?
    }
}

/// The records of each partition. An address always goes to the same one, which keeps its order.
/// A repeated change has the same key and members, and so the same record IDs.
fn records(
    set: &str,
    change: &SetChange,
    partitioner: Partitioner,
    partitions: usize,
) -> Vec<Vec<NewMessage>> {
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
        records[partitioner(member.address.as_bytes(), partitions)].push(NewMessage {
            key: member.address.clone().into(),
            value: member.with_tags(value).to_string().into(),
            time_ms: timestamp.timestamp_millis(),
        });
    }
    records
}

fn classify(error: Error) -> ChannelError {
    match error {
        Error::Transient(why) => ChannelError::Unknown(why.into()),
        permanent => ChannelError::Fatal(permanent.to_string().into()),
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
            .map_err(ChannelError::repeatable)
    }

    async fn change_set(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        self.within(Box::pin(self.produce(set, change)))
            .await
            .map(|()| SetChanged::default())
    }
}
