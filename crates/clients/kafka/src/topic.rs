//! One topic: its partitions' leaders, and the calls to them.

use std::{collections::BTreeMap, ops::Range, time::Duration};

use futures::{StreamExt, stream::FuturesUnordered};
use kafka_protocol::{
    ResponseError,
    messages::{
        BrokerId, FetchRequest, ListOffsetsRequest, MetadataRequest, MetadataResponse,
        OffsetForLeaderEpochRequest, ProduceRequest, TopicName,
        fetch_request::{FetchPartition, FetchTopic},
        list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
        metadata_request::MetadataRequestTopic,
        offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic},
        produce_request::{PartitionProduceData, TopicProduceData},
    },
};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::{
    Fetched, KafkaConfig, NewMessage, batches,
    brokers::Brokers,
    config::Address,
    error::{Error, Result, check},
    requests::Request,
};

/// Timeout of a request that transfers messages.
const DATA_TIMEOUT: Duration = Duration::from_secs(30);
/// The broker's timeout for a write. It is shorter, so that the broker's error arrives.
const REPLICATION_TIMEOUT: Duration = Duration::from_secs(25);
/// Timeout of any other request.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);
/// Delay before a metadata request is sent to the next broker as well.
const HEDGE_DELAY: Duration = Duration::from_millis(250);

/// The size of a batch, unless the topic rejects it. Kafka's default limit is about 1 MiB.
const BATCH_BYTES: usize = 900_000;
/// An upper bound of what a record adds to its key and value.
const RECORD_OVERHEAD_BYTES: usize = 32;

/// Bits of a topic's authorized operations.
const MAY_WRITE: i32 = 1 << 4;
const MAY_DESCRIBE: i32 = 1 << 8;

const READ_COMMITTED: i8 = 1;
const ALL_REPLICAS: i16 = -1;
const CONSUMER: BrokerId = BrokerId(-1);
const EARLIEST: i64 = -2;
const LATEST: i64 = -1;

/// The size and duration of one fetch.
#[derive(Debug, Clone, Copy)]
pub struct FetchLimits {
    /// Bytes to wait for, for at most `wait`.
    pub bytes_min: i32,
    /// Maximum bytes, which only the first batch can exceed.
    pub bytes_max: i32,
    /// How long to wait for messages.
    pub wait: Duration,
}

/// Where a leader epoch ends in the current leader's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EpochEnd {
    /// The requested epoch, or the last one before it if the log does not have it.
    pub epoch: i32,
    /// The offset after the epoch's last message.
    pub offset: i64,
}

/// A client for one topic.
pub struct Topic {
    name: TopicName,
    brokers: Brokers,
    routes: Mutex<Routes>,
    /// The last metadata refresh. Calls that waited for it share its result.
    refreshed: tokio::sync::Mutex<Option<Refresh>>,
}

#[derive(Default)]
struct Routes {
    brokers: Vec<Address>,
    /// A partition is removed when a call to its leader fails.
    leaders: BTreeMap<i32, Address>,
    /// The topic's name and ID, without partitions.
    topic: FetchTopic,
}

struct Refresh {
    ended: Instant,
    partitions: Result<Vec<i32>>,
}

impl Topic {
    /// Validates the settings, without connecting.
    pub fn new(config: KafkaConfig, name: &str) -> Result<Self> {
        let is_legal = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
        if !(1..=249).contains(&name.len()) || !name.chars().all(is_legal) {
            let rule = "the topic must have 1 to 249 ASCII letters, digits, `.`, `_` or `-`";
            return Err(Error::Permanent(rule.to_owned()));
        }
        Ok(Self {
            name: TopicName(name.to_owned().into()),
            brokers: Brokers::new(config)?,
            routes: Mutex::default(),
            refreshed: tokio::sync::Mutex::default(),
        })
    }

    /// Refreshes the metadata. Returns the partitions in ascending order; there is at least one.
    #[tagma_macros::boxed]
    pub async fn partitions(&self) -> Result<Vec<i32>> {
        let started = Instant::now();
        let mut last = self.refreshed.lock().await;
        if let Some(shared) = last.as_ref().filter(|last| last.ended > started) {
            return shared.partitions.clone();
        }
        let metadata = self.metadata().await;
        let partitions = metadata.and_then(|metadata| self.update_routes(&metadata));
        *last = Some(Refresh {
            ended: Instant::now(),
            partitions: partitions.clone(),
        });
        partitions
    }

    /// The topic's ID in the last metadata. `None`: the brokers are older than Kafka 2.8.
    pub fn id(&self) -> Option<u128> {
        id_of(&self.routes.lock().topic)
    }

    /// Where `epoch` ends in a partition. `None`: the leader does not know the epoch, or does not
    /// support the request.
    #[tagma_macros::boxed]
    pub async fn epoch_end(&self, partition: i32, epoch: i32) -> Result<Option<EpochEnd>> {
        let wanted = OffsetForLeaderPartition::default()
            .with_partition(partition)
            .with_leader_epoch(epoch);
        let topic = OffsetForLeaderTopic::default()
            .with_topic(self.name.clone())
            .with_partitions(vec![wanted]);
        let request = OffsetForLeaderEpochRequest::default()
            .with_replica_id(CONSUMER)
            .with_topics(vec![topic]);
        let response = match self.call_leader(partition, &request, LOOKUP_TIMEOUT).await {
            Err(Error::Unsupported(_)) => return Ok(None),
            response => response?,
        };
        let result = first(&first(&response.topics)?.partitions)?;
        // Before Kafka 2.3, only brokers may send this request.
        if result.error_code == ResponseError::ClusterAuthorizationFailed.code() {
            return Ok(None);
        }
        self.check(partition, result.error_code)?;
        let (epoch, offset) = (result.leader_epoch, result.end_offset);
        Ok((epoch >= 0 && offset >= 0).then_some(EpochEnd { epoch, offset }))
    }

    /// The readable offsets of a partition. They end before its oldest open transaction.
    #[tagma_macros::boxed]
    pub async fn offsets(&self, partition: i32) -> Result<Range<i64>> {
        let first = self.offset(partition, EARLIEST).await?;
        Ok(first..self.offset(partition, LATEST).await?)
    }

    /// Reads committed messages from `offset` on.
    #[tagma_macros::boxed]
    pub async fn fetch(&self, partition: i32, offset: i64, limits: FetchLimits) -> Result<Fetched> {
        let wanted = FetchPartition::default()
            .with_partition(partition)
            .with_fetch_offset(offset)
            .with_partition_max_bytes(limits.bytes_max);
        let leader = self.find_leader(partition).await?;
        let topic = self.routes.lock().topic.clone();
        let topic_id = id_of(&topic);
        let request = FetchRequest::default()
            .with_max_wait_ms(milliseconds(limits.wait))
            .with_min_bytes(limits.bytes_min)
            .with_max_bytes(limits.bytes_max)
            .with_isolation_level(READ_COMMITTED)
            .with_topics(vec![topic.with_partitions(vec![wanted])]);
        let timeout = DATA_TIMEOUT.saturating_add(limits.wait);
        let response = self.brokers.call(&leader, &request, timeout).await;
        let response = response.inspect_err(|_| self.forget_leader(partition))?;
        self.check(partition, response.error_code)?;
        let data = response
            .responses
            .into_iter()
            .flat_map(|topic| topic.partitions)
            .next();
        let Some(data) = data else {
            return Err(Error::Transient(format!(
                "the broker throttles this client for {} ms: raise its quota",
                response.throttle_time_ms
            )));
        };
        self.check(partition, data.error_code)?;
        let decoding = tokio::task::spawn_blocking(move || batches::decode(data, offset, topic_id));
        decoding.await.map_err(Error::malformed)?
    }

    /// Fails if the leader of `partition` reports that the user may not write to the topic. Brokers
    /// before Kafka 2.3 do not report it.
    #[tagma_macros::boxed]
    pub async fn check_write_access(&self, partition: i32) -> Result<()> {
        let request = self.metadata_request();
        let request = request.with_include_topic_authorized_operations(true);
        let response = match self.call_leader(partition, &request, LOOKUP_TIMEOUT).await {
            Err(Error::Unsupported(_)) => return Ok(()),
            response => response?,
        };
        let topic = first(&response.topics)?;
        check(topic.error_code)?;
        // The user has just described the topic, so without that bit the field is not filled in.
        if topic.topic_authorized_operations & (MAY_DESCRIBE | MAY_WRITE) == MAY_DESCRIBE {
            let why = "the user may not write to the topic: give it the permission Write";
            return Err(Error::Permanent(why.to_owned()));
        }
        Ok(())
    }

    /// Appends messages in order, in batches that fit the topic's limit, and waits for all in-sync
    /// replicas. After an error, any number of the first messages may have been appended.
    #[tagma_macros::boxed]
    pub async fn produce(&self, partition: i32, messages: Vec<NewMessage>) -> Result<()> {
        let too_large = [
            ResponseError::MessageTooLarge.code(),
            ResponseError::RecordListTooLarge.code(),
        ];
        let mut rest = messages.as_slice();
        let mut bytes_max = BATCH_BYTES;
        while !rest.is_empty() {
            let (batch, later) = rest.split_at(batch_length(rest, bytes_max));
            let code = self.append(partition, batch.to_vec()).await?;
            if batch.len() > 1 && too_large.contains(&code) {
                bytes_max = batch.iter().map(record_bytes).sum::<usize>() / 2;
                continue;
            }
            self.check(partition, code)?;
            rest = later;
        }
        Ok(())
    }

    /// Sends one batch, and returns the partition's error code.
    async fn append(&self, partition: i32, messages: Vec<NewMessage>) -> Result<i16> {
        let data = PartitionProduceData::default()
            .with_index(partition)
            .with_records(Some(batches::encode(messages)?));
        let topic = TopicProduceData::default()
            .with_name(self.name.clone())
            .with_partition_data(vec![data]);
        let request = ProduceRequest::default()
            .with_transactional_id(None)
            .with_acks(ALL_REPLICAS)
            .with_timeout_ms(milliseconds(REPLICATION_TIMEOUT))
            .with_topic_data(vec![topic]);
        let response = self.call_leader(partition, &request, DATA_TIMEOUT).await?;
        let result = first(&first(&response.responses)?.partition_responses)?;
        Ok(result.error_code)
    }

    async fn offset(&self, partition: i32, timestamp: i64) -> Result<i64> {
        let wanted = ListOffsetsPartition::default()
            .with_partition_index(partition)
            .with_timestamp(timestamp);
        let topic = ListOffsetsTopic::default()
            .with_name(self.name.clone())
            .with_partitions(vec![wanted]);
        let request = ListOffsetsRequest::default()
            .with_replica_id(CONSUMER)
            .with_isolation_level(READ_COMMITTED)
            .with_topics(vec![topic]);
        let response = self
            .call_leader(partition, &request, LOOKUP_TIMEOUT)
            .await?;
        let result = first(&first(&response.topics)?.partitions)?;
        self.check(partition, result.error_code)?;
        Ok(result.offset)
    }

    async fn call_leader<R: Request>(
        &self,
        partition: i32,
        request: &R,
        timeout: Duration,
    ) -> Result<R::Response> {
        let leader = self.find_leader(partition).await?;
        let response = self.brokers.call(&leader, request, timeout).await;
        response.inspect_err(|_| self.forget_leader(partition))
    }

    async fn find_leader(&self, partition: i32) -> Result<Address> {
        if self.leader(partition).is_none() && !self.partitions().await?.contains(&partition) {
            let why = "the topic no longer has this partition: if it was recreated, restart";
            return Err(Error::Transient(why.to_owned()));
        }
        let missing = || Error::Transient("the partition has no leader".to_owned());
        self.leader(partition).ok_or_else(missing)
    }

    fn leader(&self, partition: i32) -> Option<Address> {
        self.routes.lock().leaders.get(&partition).cloned()
    }

    fn forget_leader(&self, partition: i32) {
        self.routes.lock().leaders.remove(&partition);
    }

    fn check(&self, partition: i32, code: i16) -> Result<()> {
        check(code).inspect_err(|_| self.forget_leader(partition))
    }

    /// Requests metadata from the bootstrap brokers first, because all other addresses can change.
    async fn metadata(&self) -> Result<MetadataResponse> {
        let bootstrap = &self.brokers.bootstrap;
        let mut others = self.routes.lock().brokers.clone();
        others.retain(|address| !bootstrap.contains(address));
        let mut attempts = FuturesUnordered::new();
        for (rank, address) in bootstrap.iter().chain(&others).enumerate() {
            attempts.push(self.metadata_from(address, rank));
        }
        let mut errors = Vec::new();
        while let Some((rank, outcome)) = attempts.next().await {
            match outcome {
                Ok(metadata) => return Ok(metadata),
                Err(error) if rank < bootstrap.len() => errors.push(error),
                // The address may no longer belong to this cluster.
                Err(_) => {}
            }
        }
        // One outdated bootstrap address must not turn an outage into a permanent error.
        let is_permanent = |e: &Error| matches!(e, Error::Permanent(_) | Error::Unsupported(_));
        if errors.iter().all(is_permanent) {
            return Err(errors.swap_remove(0));
        }
        let causes: Vec<String> = errors.iter().map(Error::to_string).collect();
        Err(Error::Transient(format!(
            "cannot reach any broker: check the brokers, TLS and SASL settings ({})",
            causes.join("; ")
        )))
    }

    async fn metadata_from(
        &self,
        address: &Address,
        rank: usize,
    ) -> (usize, Result<MetadataResponse>) {
        tokio::time::sleep(HEDGE_DELAY * rank.min(8) as u32).await;
        let request = self.metadata_request();
        (
            rank,
            self.brokers.call(address, &request, LOOKUP_TIMEOUT).await,
        )
    }

    fn metadata_request(&self) -> MetadataRequest {
        let topic = MetadataRequestTopic::default().with_name(Some(self.name.clone()));
        MetadataRequest::default()
            .with_topics(Some(vec![topic]))
            .with_allow_auto_topic_creation(false)
    }

    fn update_routes(&self, metadata: &MetadataResponse) -> Result<Vec<i32>> {
        let topic = first(&metadata.topics)?;
        if topic.error_code != ResponseError::UnknownTopicOrPartition.code() {
            check(topic.error_code)?;
        }
        if topic.partitions.is_empty() {
            return Err(Error::UnknownTopic(self.name.0.to_string()));
        }
        let brokers = metadata.brokers.iter().filter_map(|broker| {
            let (host, port) = (broker.host.to_string(), u16::try_from(broker.port).ok()?);
            Some((broker.node_id.0, Address { host, port }))
        });
        let brokers: BTreeMap<i32, Address> = brokers.collect();
        let leaders = topic.partitions.iter().filter_map(|partition| {
            let leader = brokers.get(&partition.leader_id.0)?;
            Some((partition.partition_index, leader.clone()))
        });
        *self.routes.lock() = Routes {
            leaders: leaders.collect(),
            brokers: brokers.into_values().collect(),
            topic: FetchTopic::default()
                .with_topic(self.name.clone())
                .with_topic_id(topic.topic_id),
        };
        let mut numbers: Vec<i32> = topic.partitions.iter().map(|p| p.partition_index).collect();
        numbers.sort_unstable();
        Ok(numbers)
    }
}

fn record_bytes(message: &NewMessage) -> usize {
    message.key.len() + message.value.len() + RECORD_OVERHEAD_BYTES
}

/// How many of the first messages fit into `bytes_max`, and at least one.
fn batch_length(messages: &[NewMessage], bytes_max: usize) -> usize {
    let mut bytes = 0;
    let fitting = messages.iter().take_while(|message| {
        bytes += record_bytes(message);
        bytes <= bytes_max
    });
    fitting.count().max(1)
}

fn id_of(topic: &FetchTopic) -> Option<u128> {
    Some(topic.topic_id.as_u128()).filter(|id| *id != 0)
}

fn first<T>(entries: &[T]) -> Result<&T> {
    entries
        .first()
        .ok_or_else(|| Error::malformed("the response omits the topic or partition"))
}

fn milliseconds(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}
