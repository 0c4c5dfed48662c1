//! A Kafka cluster in this process: librdkafka's mock, and a producer of messages for it.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Result, anyhow};
use rdkafka::config::ClientConfig;
use rdkafka::mocking::MockCluster;
use rdkafka::producer::{BaseRecord, DefaultProducerContext, Producer, ThreadedProducer};

/// How long messages may take to be taken by the brokers.
const PATIENCE: Duration = Duration::from_secs(60);

/// Runs the tests with mock brokers one at a time. A process that another test is starting holds a
/// copy of the listening socket, and the mock aborts if it cannot bind that port again.
pub(super) fn exclusive() -> MutexGuard<'static, ()> {
    static LOCK: Mutex<()> = Mutex::new(());
    LOCK.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A topic of a cluster of mock brokers, numbered from 1.
pub(super) struct Broker {
    mock: MockCluster<'static, DefaultProducerContext>,
    producer: ThreadedProducer<DefaultProducerContext>,
    /// The topic.
    pub(super) topic: &'static str,
    /// Messages of each partition.
    pub(super) sent: BTreeMap<i32, i64>,
}

impl Broker {
    /// So many brokers with a topic of so many partitions.
    pub(super) fn start(brokers: i32, topic: &'static str, partitions: i32) -> Result<Self> {
        let mock = MockCluster::new(brokers)?;
        mock.create_topic(topic, partitions, 1)?;
        Ok(Self {
            producer: producer(&mock.bootstrap_servers())?,
            mock,
            topic,
            sent: (0..partitions).map(|partition| (partition, 0)).collect(),
        })
    }

    /// Addresses, comma-separated.
    pub(super) fn addresses(&self) -> String {
        self.mock.bootstrap_servers()
    }

    /// The cluster, to do harm to it.
    pub(super) fn mock(&self) -> &MockCluster<'static, DefaultProducerContext> {
        &self.mock
    }

    /// Replaces the producer after a broker has gone down. Child processes inherit the mock's
    /// sockets, so a connection that the mock has closed can stay open without a response.
    pub(super) fn reconnect(&mut self) -> Result<()> {
        self.producer = producer(&self.addresses())?;
        Ok(())
    }

    /// Sends a message, or a tombstone.
    pub(super) fn send(&mut self, partition: i32, message: Option<&str>) -> Result<()> {
        let record = BaseRecord::<str, str>::to(self.topic)
            .partition(partition)
            .key("key");
        let record = match message {
            Some(message) => record.payload(message),
            None => record,
        };
        self.producer
            .send(record)
            .map_err(|(error, _)| anyhow!(error))?;
        *self.sent.entry(partition).or_default() += 1;
        Ok(())
    }

    /// Waits until everything that was sent has been taken.
    pub(super) fn flush(&self) -> Result<()> {
        Ok(self.producer.flush(PATIENCE)?)
    }
}

fn producer(addresses: &str) -> Result<ThreadedProducer<DefaultProducerContext>> {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", addresses);
    // Nothing is sent twice, so that the offsets are known.
    config.set("enable.idempotence", "true");
    Ok(config.create()?)
}
