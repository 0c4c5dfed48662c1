//! A Kafka broker with one topic of two partitions, and the oldest requests that the client knows.

use std::{
    io::{self, Read, Write},
    net::{SocketAddr, TcpListener, TcpStream},
    sync::Arc,
};

use bytes::{Buf, BufMut};
use parking_lot::Mutex;
use serde_json::Value as Json;

pub(super) const TOPIC: &str = "audiences";

const PRODUCE: i16 = 0;
const LIST_OFFSETS: i16 = 2;
const METADATA: i16 = 3;
const API_VERSIONS: i16 = 18;
const REQUEST_TIMED_OUT: i16 = 7;
const MESSAGE_TOO_LARGE: i16 = 10;

#[derive(Default)]
pub(super) struct Log {
    /// The values of all records, in the order of their arrival.
    pub(super) records: Vec<Json>,
    /// How many of the next writes are stored, but reported as timed out.
    pub(super) timeouts: usize,
    /// The user's authorized operations. With them, the broker has version 8 of Metadata.
    pub(super) operations: Option<i32>,
    /// The limit of a batch.
    pub(super) bytes_max: Option<usize>,
    is_stopped: bool,
}

pub(super) struct Broker {
    pub(super) address: SocketAddr,
    pub(super) log: Arc<Mutex<Log>>,
}

impl Broker {
    pub(super) fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (address, log) = (listener.local_addr().unwrap(), Arc::<Mutex<Log>>::default());
        let shared = log.clone();
        std::thread::spawn(move || {
            for stream in listener
                .incoming()
                .take_while(|_| !shared.lock().is_stopped)
            {
                let log = shared.clone();
                std::thread::spawn(move || serve(stream?, address.port(), &log));
            }
        });
        Self { address, log }
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        self.log.lock().is_stopped = true;
        // Ends the listener's wait.
        let _ = TcpStream::connect(self.address);
    }
}

fn serve(mut stream: TcpStream, port: u16, log: &Mutex<Log>) -> io::Result<()> {
    loop {
        let mut length = [0; 4];
        stream.read_exact(&mut length)?;
        let mut request = vec![0; u32::from_be_bytes(length) as usize];
        stream.read_exact(&mut request)?;
        let mut input = &request[..];
        let (key, _version, correlation) = (input.get_i16(), input.get_i16(), input.get_i32());
        skip_string(&mut input);
        let mut out = Vec::from(correlation.to_be_bytes());
        let operations = log.lock().operations;
        match key {
            API_VERSIONS => {
                let metadata = if operations.is_some() { 8 } else { 4 };
                let apis = [(PRODUCE, 3), (LIST_OFFSETS, 2), (METADATA, metadata)];
                out.put_i16(0);
                out.put_i32(apis.len() as i32);
                let fields = apis
                    .into_iter()
                    .flat_map(|(key, version)| [key, version, version]);
                fields.for_each(|field| out.put_i16(field));
            }
            METADATA => {
                let is_requested = input.last() == Some(&1);
                let reported = operations.map(|bits| if is_requested { bits } else { i32::MIN });
                metadata(&mut out, port, reported);
            }
            LIST_OFFSETS => {
                input.advance(5);
                out.put_i32(0);
                partition_result(&mut out, partition_of(&mut input), 0);
            }
            _ => produce(input, &mut out, &mut log.lock()),
        }
        stream.write_all(&[&(out.len() as u32).to_be_bytes()[..], &out].concat())?;
    }
}

fn metadata(out: &mut Vec<u8>, port: u16, operations: Option<i32>) {
    let put_all = |out: &mut Vec<u8>, all: &[i32]| all.iter().for_each(|one| out.put_i32(*one));
    // No throttling, and one broker, with the ID 1.
    put_all(out, &[0, 1, 1]);
    put_string(out, "127.0.0.1");
    out.put_i32(port.into());
    put_string(out, "rack");
    put_string(out, "cluster");
    // The controller, and one topic without an error.
    put_all(out, &[1, 1]);
    out.put_i16(0);
    put_string(out, TOPIC);
    out.put_u8(0);
    out.put_i32(2);
    for partition in 0..2 {
        out.put_i16(0);
        // Its leader, replicas and in-sync replicas.
        match operations {
            None => put_all(out, &[partition, 1, 1, 1, 1, 1]),
            // Also the leader's epoch, and no offline replicas.
            Some(_) => put_all(out, &[partition, 1, 0, 1, 1, 1, 1, 0]),
        }
    }
    if let Some(bits) = operations {
        // Those of the topic, and of the cluster.
        put_all(out, &[bits, i32::MIN]);
    }
}

fn produce(mut input: &[u8], out: &mut Vec<u8>, log: &mut Log) {
    // The transaction, the acknowledgements and the timeout.
    skip_string(&mut input);
    input.advance(6);
    let partition = partition_of(&mut input);
    if log.bytes_max.is_some_and(|limit| input.len() > limit) {
        partition_result(out, partition, MESSAGE_TOO_LARGE);
        return out.put_i32(0);
    }
    // The length and the header of the batch.
    input.advance(4 + 57);
    for _ in 0..input.get_i32() {
        // The record's length, attributes, time and offset.
        varint(&mut input);
        input.advance(1);
        varint(&mut input);
        varint(&mut input);
        let [_key, value] = [(); 2].map(|()| {
            let length = varint(&mut input);
            input.copy_to_bytes(length)
        });
        assert_eq!(varint(&mut input), 0, "a record has headers");
        log.records.push(serde_json::from_slice(&value).unwrap());
    }
    let error = if log.timeouts > 0 {
        REQUEST_TIMED_OUT
    } else {
        0
    };
    log.timeouts = log.timeouts.saturating_sub(1);
    partition_result(out, partition, error);
    out.put_i32(0);
}

/// The one partition of the one topic in a request.
fn partition_of(input: &mut &[u8]) -> i32 {
    assert_eq!(input.get_i32(), 1);
    skip_string(input);
    assert_eq!(input.get_i32(), 1);
    input.get_i32()
}

/// The result of one partition, with an offset and a time of zero.
fn partition_result(out: &mut Vec<u8>, partition: i32, error: i16) {
    out.put_i32(1);
    put_string(out, TOPIC);
    out.put_i32(1);
    out.put_i32(partition);
    out.put_i16(error);
    out.put_bytes(0, 16);
}

fn put_string(out: &mut Vec<u8>, text: &str) {
    out.put_i16(text.len() as i16);
    out.put_slice(text.as_bytes());
}

fn skip_string(input: &mut &[u8]) {
    let length = input.get_i16().max(0);
    input.advance(length as usize);
}

/// A zigzag varint that is not negative.
fn varint(input: &mut &[u8]) -> usize {
    let (mut value, mut shift) = (0, 0);
    loop {
        let byte = input.get_u8();
        value |= usize::from(byte & 0x7f) << shift;
        shift += 7;
        if byte < 0x80 {
            return value >> 1;
        }
    }
}
