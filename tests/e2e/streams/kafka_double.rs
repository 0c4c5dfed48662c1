//! A Kafka broker double on loopback, for one topic. It needs no librdkafka, and shares no code
//! with the client. Its topic can be recreated, truncated by an unclean election, and compacted.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::Command;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::Result;
use bytes::{Buf, BufMut};
use serde_json::Value;
use tagma_tests::harness::{Client, binary};

const FETCH: i16 = 1;
const LIST_OFFSETS: i16 = 2;
const METADATA: i16 = 3;
const API_VERSIONS: i16 = 18;
const EPOCH_END: i16 = 23;

const OFFSET_OUT_OF_RANGE: i16 = 1;
const UNKNOWN_PARTITION: i16 = 3;
const UNKNOWN_TOPIC_ID: i16 = 100;

/// Messages in one response: few, so that a test needs several fetches.
const MESSAGES_PER_FETCH: usize = 50;

/// A message.
#[derive(Debug, Clone, Default)]
pub(crate) struct KafkaRecord {
    /// The key, if it has one.
    pub(crate) key: Option<String>,
    /// `None`: a tombstone.
    pub(crate) value: Option<String>,
}

impl KafkaRecord {
    /// A message without a key.
    pub(crate) fn new(value: impl ToString) -> Self {
        Self {
            key: None,
            value: Some(value.to_string()),
        }
    }
}

#[derive(Clone, Default)]
struct Partition {
    /// By offset, each with its leader epoch. `None`: removed by compaction.
    records: Vec<(i32, Option<KafkaRecord>)>,
    epoch: i32,
}

struct Topic {
    name: String,
    /// `None`: the broker behaves like Kafka 1.0, without topic IDs and epoch lookups.
    id: Option<u128>,
    partitions: Vec<Partition>,
    is_closed: bool,
}

struct Shared {
    address: SocketAddr,
    topic: Mutex<Topic>,
    changed: Condvar,
}

/// The broker. It stops when it is dropped.
pub(crate) struct KafkaDouble(Arc<Shared>);

impl KafkaDouble {
    /// Starts a broker with an empty topic.
    pub(crate) fn start(topic: &str, partitions: usize) -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let shared = Arc::new(Shared {
            address: listener.local_addr()?,
            topic: Mutex::new(Topic {
                name: topic.to_owned(),
                id: Some(0xabc0),
                partitions: vec![Partition::default(); partitions],
                is_closed: false,
            }),
            changed: Condvar::new(),
        });
        let broker = Self(Arc::clone(&shared));
        std::thread::spawn(move || {
            for socket in listener.incoming().flatten() {
                if shared.topic().is_closed {
                    return;
                }
                let shared = Arc::clone(&shared);
                std::thread::spawn(move || shared.serve(socket));
            }
        });
        Ok(broker)
    }

    /// `127.0.0.1:PORT`.
    pub(crate) fn address(&self) -> String {
        self.0.address.to_string()
    }

    /// Runs `tagma stream kafka --until-end` with `flags`, which spaces separate. Returns its
    /// report, or as a string what it printed when it failed.
    pub(crate) fn stream(&self, client: &Client, flags: &str) -> Result<Value> {
        let topic = self.0.topic().name.clone();
        let output = Command::new(binary()?)
            .args(["stream", "kafka", "--until-end", "--output=json"])
            .args(["--brokers", &self.address(), "--topic", &topic])
            .args(["--endpoint", client.endpoint()])
            .args(flags.split(' '))
            .output()?;
        if !output.status.success() {
            return Ok(String::from_utf8_lossy(&output.stderr).into());
        }
        Ok(serde_json::from_slice(&output.stdout)?)
    }

    /// Appends a message to the partition that its key hashes to.
    pub(crate) fn publish(&self, record: KafkaRecord) {
        let mut hasher = DefaultHasher::new();
        record.key.hash(&mut hasher);
        let partitions = self.0.topic().partitions.len();
        self.send(hasher.finish() as usize % partitions, record);
    }

    /// Appends a message to a partition.
    pub(crate) fn send(&self, partition: usize, record: KafkaRecord) {
        self.change(|topic| topic.partitions[partition].push(record));
    }

    /// Deletes the topic and creates it again, with `records` in partition 0.
    pub(super) fn recreate(&self, records: impl IntoIterator<Item = KafkaRecord>) {
        self.change(|topic| {
            topic.id = topic.id.map(|id| id + 1);
            topic.partitions.fill(Partition::default());
            records
                .into_iter()
                .for_each(|record| topic.partitions[0].push(record));
        });
    }

    /// Elects a leader of partition 0 that has its first `kept` messages, and appends `records`.
    pub(super) fn elect(&self, kept: usize, records: impl IntoIterator<Item = KafkaRecord>) {
        self.change(|topic| {
            let partition = &mut topic.partitions[0];
            partition.records.truncate(kept);
            partition.epoch += 1;
            records
                .into_iter()
                .for_each(|record| partition.push(record));
        });
    }

    /// Removes a message of partition 0, as compaction does.
    pub(super) fn compact(&self, offset: usize) {
        self.change(|topic| topic.partitions[0].records[offset].1 = None);
    }

    /// Makes later connections see Kafka 1.0, or a current version again.
    pub(super) fn set_old(&self, is_old: bool) {
        self.change(|topic| topic.id = (!is_old).then_some(0xabc0));
    }

    fn change(&self, change: impl FnOnce(&mut Topic)) {
        change(&mut self.0.topic());
        self.0.changed.notify_all();
    }
}

impl Drop for KafkaDouble {
    fn drop(&mut self) {
        self.change(|topic| topic.is_closed = true);
        // Wakes the thread that accepts connections.
        let _closed = TcpStream::connect(self.0.address);
    }
}

impl Partition {
    fn push(&mut self, record: KafkaRecord) {
        self.records.push((self.epoch, Some(record)));
    }

    /// The greatest epoch up to `wanted`, and where the next one starts.
    fn epoch_end(&self, wanted: i32) -> (i32, i64) {
        if wanted > self.epoch {
            return (-1, -1);
        }
        let end = self.records.partition_point(|(epoch, _)| *epoch <= wanted);
        let last = self.records[..end].last().filter(|_| wanted < self.epoch);
        (last.map_or(wanted, |(epoch, _)| *epoch), end as i64)
    }

    fn batches(&self, from: usize) -> Vec<u8> {
        let records = self.records.iter().enumerate().skip(from);
        let batches = records
            .filter_map(|(offset, (epoch, record))| Some(batch(offset, *epoch, record.as_ref()?)));
        batches.take(MESSAGES_PER_FETCH).flatten().collect()
    }
}

impl Shared {
    fn topic(&self) -> MutexGuard<'_, Topic> {
        self.topic.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn serve(&self, mut socket: TcpStream) -> std::io::Result<()> {
        socket.set_nodelay(true)?;
        while !self.topic().is_closed {
            let mut length = [0; 4];
            socket.read_exact(&mut length)?;
            let mut frame = vec![0; u32::from_be_bytes(length) as usize];
            socket.read_exact(&mut frame)?;
            let mut request = frame.as_slice();
            let (key, version) = (request.get_i16(), request.get_i16());
            let mut response = Response {
                bytes: vec![0; 4],
                is_flexible: version >= 10,
            };
            response.bytes.put_i32(request.get_i32());
            response.tags();
            skip_string(&mut request);
            request.advance(usize::from(response.is_flexible));
            match key {
                API_VERSIONS => self.versions(&mut response),
                METADATA => self.metadata(&mut response),
                LIST_OFFSETS => self.offsets(request, &mut response),
                EPOCH_END => self.epoch_end(request, &mut response),
                FETCH => self.fetch(request, &mut response),
                _ => break,
            }
            let length = response.bytes.len() as u32 - 4;
            response.bytes[..4].copy_from_slice(&length.to_be_bytes());
            socket.write_all(&response.bytes)?;
        }
        Ok(())
    }

    /// One version of each request, which the functions below implement.
    fn versions(&self, out: &mut Response) {
        let versions: &[(i16, i16)] = match self.topic().id {
            Some(_) => &[
                (METADATA, 10),
                (LIST_OFFSETS, 2),
                (FETCH, 13),
                (EPOCH_END, 3),
            ],
            None => &[(METADATA, 4), (LIST_OFFSETS, 2), (FETCH, 4)],
        };
        out.bytes.put_i16(0);
        out.count(versions.len());
        for (key, version) in versions {
            out.bytes
                .extend([*key, *version, *version].map(i16::to_be_bytes).concat());
        }
    }

    fn metadata(&self, out: &mut Response) {
        let topic = self.topic();
        out.bytes.put_i32(0);
        out.count(1);
        out.bytes.put_i32(1);
        out.string("127.0.0.1");
        out.bytes.put_i32(self.address.port().into());
        out.string("rack");
        out.tags();
        out.string("cluster");
        out.bytes.put_i32(1);
        out.count(1);
        out.bytes.put_i16(0);
        out.string(&topic.name);
        topic.id.inspect(|id| out.bytes.put_u128(*id));
        out.bytes.put_u8(0);
        out.count(topic.partitions.len());
        for (number, partition) in (0..).zip(&topic.partitions) {
            out.bytes.put_i16(0);
            out.bytes.put_i32(number);
            out.bytes.put_i32(1);
            if out.is_flexible {
                out.bytes.put_i32(partition.epoch);
                out.count(0);
            }
            // The lists of replicas are empty.
            out.count(0);
            out.count(0);
            out.tags();
        }
        if out.is_flexible {
            // The authorized operations and tags, of the topic and of the cluster.
            out.bytes.put_bytes(0, 10);
        }
    }

    fn offsets(&self, mut request: &[u8], out: &mut Response) {
        request.advance(9);
        skip_string(&mut request);
        request.advance(4);
        let (number, is_earliest) = (request.get_i32(), request.get_i64() == -2);
        let topic = self.topic();
        let end = topic.partitions[number as usize].records.len();
        out.one_partition(&topic.name);
        out.bytes.put_i32(number);
        out.bytes.put_i16(0);
        out.bytes.put_i64(-1);
        out.bytes.put_i64(if is_earliest { 0 } else { end as i64 });
    }

    fn epoch_end(&self, mut request: &[u8], out: &mut Response) {
        request.advance(8);
        skip_string(&mut request);
        request.advance(4);
        let (number, _, wanted) = (request.get_i32(), request.get_i32(), request.get_i32());
        let topic = self.topic();
        let (epoch, end) = topic.partitions[number as usize].epoch_end(wanted);
        out.one_partition(&topic.name);
        out.bytes.put_i16(0);
        out.bytes.put_i32(number);
        out.bytes.put_i32(epoch);
        out.bytes.put_i64(end);
    }

    fn fetch(&self, mut request: &[u8], out: &mut Response) {
        let (wait, id, number, offset) = read_fetch(&mut request, out.is_flexible);
        let is_idle = |topic: &mut Topic| {
            let partition = topic.partitions.get(number);
            topic.id == id && partition.is_some_and(|one| one.records.len() == offset)
        };
        let waited = self.changed.wait_timeout_while(self.topic(), wait, is_idle);
        let (topic, _) = waited.unwrap_or_else(PoisonError::into_inner);
        let (error, end, batches) = match topic.partitions.get(number) {
            _ if topic.id != id => (UNKNOWN_TOPIC_ID, 0, Vec::new()),
            None => (UNKNOWN_PARTITION, 0, Vec::new()),
            Some(one) if offset > one.records.len() => (OFFSET_OUT_OF_RANGE, 0, Vec::new()),
            Some(one) => (0, one.records.len() as i64, one.batches(offset)),
        };
        if let Some(id) = id {
            // The throttle time, the error and the session.
            out.bytes.put_bytes(0, 10);
            out.count(1);
            out.bytes.put_u128(id);
            out.count(1);
        } else {
            out.one_partition(&topic.name);
        }
        out.bytes.put_i32(number as i32);
        out.bytes.put_i16(error);
        out.bytes.put_i64(end);
        out.bytes.put_i64(end);
        id.inspect(|_| out.bytes.put_i64(0));
        out.count(0);
        id.inspect(|_| out.bytes.put_i32(-1));
        out.count(batches.len());
        out.bytes.extend(batches);
        (0..3).for_each(|_| out.tags());
    }
}

/// The waiting time, topic ID, partition and offset of a fetch of version 4 or 13.
fn read_fetch(request: &mut &[u8], has_id: bool) -> (Duration, Option<u128>, usize, usize) {
    request.advance(4);
    let wait = Duration::from_millis(request.get_u32().into());
    request.advance(if has_id { 18 } else { 13 });
    let id = has_id.then(|| request.get_u128());
    if !has_id {
        skip_string(request);
    }
    request.advance(if has_id { 1 } else { 4 });
    let partition = request.get_u32() as usize;
    request.advance(if has_id { 4 } else { 0 });
    (wait, id, partition, request.get_u64() as usize)
}

fn skip_string(request: &mut &[u8]) {
    let length = request.get_i16().max(0);
    request.advance(length as usize);
}

struct Response {
    bytes: Vec<u8>,
    /// Whether the version has compact lengths and tagged fields.
    is_flexible: bool,
}

impl Response {
    fn count(&mut self, count: usize) {
        if self.is_flexible {
            put_varint(&mut self.bytes, count + 1);
        } else {
            self.bytes.put_i32(count as i32);
        }
    }

    fn string(&mut self, text: &str) {
        if self.is_flexible {
            self.count(text.len());
        } else {
            self.bytes.put_i16(text.len() as i16);
        }
        self.bytes.put_slice(text.as_bytes());
    }

    fn tags(&mut self) {
        self.bytes.put_bytes(0, usize::from(self.is_flexible));
    }

    /// The throttle time, and the start of a list of one topic with one partition.
    fn one_partition(&mut self, topic: &str) {
        self.bytes.put_i32(0);
        self.count(1);
        self.string(topic);
        self.count(1);
    }
}

fn put_varint(bytes: &mut Vec<u8>, mut number: usize) {
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
}

/// A record batch with one message.
fn batch(offset: usize, epoch: i32, record: &KafkaRecord) -> Vec<u8> {
    let mut message = vec![0; 3];
    for field in [&record.key, &record.value] {
        // Lengths are in zigzag encoding, in which 1 is null.
        put_varint(
            &mut message,
            field.as_ref().map_or(1, |text| 2 * text.len()),
        );
        message.extend(field.iter().flat_map(|text| text.bytes()));
    }
    message.push(0);
    // The attributes, the last offset and two times; then no producer, epoch and sequence.
    let mut body = vec![0; 22];
    body.put_bytes(0xff, 14);
    body.put_i32(1);
    put_varint(&mut body, 2 * message.len());
    body.extend(message);
    let mut batch = Vec::new();
    batch.put_i64(offset as i64);
    batch.put_i32(body.len() as i32 + 9);
    batch.put_i32(epoch);
    batch.put_u8(2);
    batch.put_u32(crc32c(&body));
    batch.extend(body);
    batch
}

fn crc32c(bytes: &[u8]) -> u32 {
    let shift = |crc: u32, _| (crc >> 1) ^ (0x82f6_3b78 * (crc & 1));
    let add = |crc: u32, byte: &u8| (0..8).fold(crc ^ u32::from(*byte), shift);
    !bytes.iter().fold(!0, add)
}
