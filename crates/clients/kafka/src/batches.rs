//! Record batches: encoding new messages, and decoding the committed ones of a fetch.

use std::{cmp::Reverse, collections::BTreeSet};

use bytes::{Buf, Bytes, BytesMut};
use kafka_protocol::{
    messages::fetch_response::PartitionData,
    records::{
        self, Compression, Record, RecordBatchDecoder, RecordBatchEncoder, RecordEncodeOptions,
        TimestampType,
    },
};

use crate::error::{Error, Result};

/// Decompressed size after which the remaining batches are left for the next fetch.
const DECODED_BYTES_MAX: usize = 32 << 20;

/// A message of a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    /// Offsets ascend, but can have gaps.
    pub offset: i64,
    /// The key, if it has one.
    pub key: Option<Vec<u8>>,
    /// `None`: a tombstone.
    pub value: Option<Vec<u8>>,
}

/// The result of one fetch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fetched {
    /// The committed messages, in order.
    pub messages: Vec<Message>,
    /// The offset to fetch next. It skips transaction markers, and aborted and compacted messages.
    pub next: i64,
    /// The end of the partition, or the start of its oldest open transaction.
    pub end: i64,
    /// The leader epoch in which all offsets before `next` were written. `None`: nothing was read,
    /// or the broker has no epochs.
    pub epoch: Option<i32>,
    /// The ID of the topic that was read. `None`: the broker has no topic IDs.
    pub topic_id: Option<u128>,
}

/// A message to append.
#[derive(Debug, Clone)]
pub struct NewMessage {
    /// The key.
    pub key: Bytes,
    /// The value.
    pub value: Bytes,
    /// Milliseconds since the Unix epoch.
    pub time_ms: i64,
}

/// The fields of a batch that decide whether it is decoded.
///
/// | Bytes | Field |
/// | --- | --- |
/// | 0..8 | First offset |
/// | 8..12 | Length of the rest of the batch |
/// | 12..16 | Leader epoch |
/// | 16 | Format version |
/// | 22 | Attributes: bit 4 is "transactional", and bit 5 "control" |
/// | 23..27 | Last offset, relative to the first; compaction does not change it |
/// | 43..51 | Producer ID |
/// | 57..61 | Number of records |
struct BatchHeader {
    next: i64,
    epoch: Option<i32>,
    is_transactional: bool,
    is_control: bool,
    producer: i64,
    is_empty: bool,
}

impl BatchHeader {
    fn read(batch: &[u8]) -> Result<Self, String> {
        if batch.len() < 61 || batch[16] != 2 {
            return Err("only the message format of Kafka 0.11 and later is supported".to_owned());
        }
        let at = |position: usize| &batch[position..];
        Ok(Self {
            next: at(0)
                .get_i64()
                .saturating_add(i64::from(at(23).get_i32()) + 1),
            epoch: Some(at(12).get_i32()).filter(|epoch| *epoch >= 0),
            is_transactional: batch[22] & 0x10 != 0,
            is_control: batch[22] & 0x20 != 0,
            producer: at(43).get_i64(),
            is_empty: at(57).get_i32() == 0,
        })
    }
}

/// Tracks aborted transactions. The broker lists them, but sends their messages too.
struct AbortedTransactions {
    /// First offset and producer of those that have not been reached, last first.
    ahead: Vec<(i64, i64)>,
    /// Producers whose abort marker has not been reached.
    current: BTreeSet<i64>,
}

impl AbortedTransactions {
    /// Whether the next batch has committed messages.
    fn admits(&mut self, batch: &BatchHeader) -> bool {
        while let Some((_, producer)) = self.ahead.pop_if(|(first, _)| *first < batch.next) {
            self.current.insert(producer);
        }
        if batch.is_control {
            self.current.remove(&batch.producer);
            return false;
        }
        let is_aborted = batch.is_transactional && self.current.contains(&batch.producer);
        !is_aborted && !batch.is_empty
    }
}

/// The committed messages from `offset` on, up to the next change of the leader epoch. An
/// unreadable batch is an error only if it comes first, so the caller gets everything before it.
pub(crate) fn decode(data: PartitionData, offset: i64, topic_id: Option<u128>) -> Result<Fetched> {
    let listed = data.aborted_transactions.iter().flatten();
    let mut aborted = AbortedTransactions {
        ahead: listed
            .map(|one| (one.first_offset, one.producer_id.0))
            .collect(),
        current: BTreeSet::new(),
    };
    aborted.ahead.sort_by_key(|(first, _)| Reverse(*first));
    let mut fetched = Fetched {
        messages: Vec::new(),
        next: offset,
        end: match data.last_stable_offset {
            ..0 => data.high_watermark,
            stable => stable,
        },
        epoch: None,
        topic_id,
    };
    match decode_into(&mut fetched, data.records.unwrap_or_default(), aborted) {
        Err(why) if fetched.next == offset => Err(Error::Permanent(format!(
            "cannot read the messages at offset {offset}: {why}"
        ))),
        _ => Ok(fetched),
    }
}

fn decode_into(
    fetched: &mut Fetched,
    mut rest: Bytes,
    mut aborted: AbortedTransactions,
) -> Result<(), String> {
    let mut bytes = 0;
    while !rest.is_empty() && bytes < DECODED_BYTES_MAX {
        // The size limit of a fetch can cut off any batch but the first.
        let length = rest
            .get(8..12)
            .map(|mut field| 12 + field.get_u32() as usize);
        let length = length.filter(|length| *length <= rest.len());
        let mut batch = rest.split_to(length.ok_or("the batch is incomplete")?);
        let header = BatchHeader::read(&batch)?;
        if fetched.epoch.is_some() && fetched.epoch != header.epoch {
            break;
        }
        if aborted.admits(&header) {
            let set =
                RecordBatchDecoder::decode(&mut batch).map_err(|error| format!("{error:#}"))?;
            let first = fetched.next;
            for record in set.records.iter().filter(|record| record.offset >= first) {
                let contents = record.key.iter().chain(&record.value);
                bytes += size_of::<Message>() + contents.map(Bytes::len).sum::<usize>();
                fetched.messages.push(Message {
                    offset: record.offset,
                    key: record.key.as_deref().map(<[u8]>::to_vec),
                    value: record.value.as_deref().map(<[u8]>::to_vec),
                });
            }
        }
        if header.next > fetched.next {
            (fetched.next, fetched.epoch) = (header.next, header.epoch);
        }
    }
    Ok(())
}

/// One uncompressed batch.
pub(crate) fn encode(messages: Vec<NewMessage>) -> Result<Bytes> {
    let record = |(index, message): (i32, NewMessage)| Record {
        transactional: false,
        control: false,
        delete_horizon: false,
        partition_leader_epoch: records::NO_PARTITION_LEADER_EPOCH,
        producer_id: records::NO_PRODUCER_ID,
        producer_epoch: records::NO_PRODUCER_EPOCH,
        timestamp_type: TimestampType::Creation,
        offset: index.into(),
        // The encoder starts a new batch unless sequences advance with the offsets.
        sequence: records::NO_SEQUENCE + index,
        timestamp: message.time_ms,
        key: Some(message.key),
        value: Some(message.value),
        headers: Default::default(),
    };
    let records: Vec<Record> = (0..).zip(messages).map(record).collect();
    let options = RecordEncodeOptions {
        version: 2,
        compression: Compression::None,
    };
    let mut batch = BytesMut::new();
    RecordBatchEncoder::encode(&mut batch, &records, &options).map_err(Error::malformed)?;
    Ok(batch.freeze())
}
