//! A webhook receiver on loopback that records who was sent a message, and when.
//!
//! It speaks just enough HTTP/1.1 for Tagma's requests, and does not verify their signatures.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::Instant;

use anyhow::Result;
use serde::Deserialize;

/// Its threads run until the process ends.
pub(super) struct Webhook {
    pub(super) address: SocketAddr,
    pub(super) calls: Receiver<Call>,
}

/// One request.
pub(super) struct Call {
    pub(super) arrived: Instant,
    pub(super) oneids: Vec<i64>,
}

#[derive(Deserialize)]
struct Payload {
    data: Data,
}

#[derive(Deserialize)]
struct Data {
    messages: Vec<Message>,
}

#[derive(Deserialize)]
struct Message {
    oneid: String,
}

impl Webhook {
    pub(super) fn start() -> Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let address = listener.local_addr()?;
        let (sender, calls) = channel();
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let sender = sender.clone();
                // An error closes the connection, and the benchmark then misses those messages.
                thread::spawn(move || serve(&stream, &sender));
            }
        });
        Ok(Self { address, calls })
    }
}

fn serve(mut stream: &TcpStream, calls: &Sender<Call>) -> Result<()> {
    stream.set_nodelay(true)?;
    let mut reader = BufReader::new(stream);
    let (mut line, mut length) = (String::new(), 0);
    while reader.read_line(&mut line)? > 0 {
        if let Some(value) = line.to_ascii_lowercase().strip_prefix("content-length:") {
            length = value.trim().parse()?;
        }
        if line == "\r\n" {
            let mut body = vec![0; length];
            reader.read_exact(&mut body)?;
            let arrived = Instant::now();
            let messages = serde_json::from_slice::<Payload>(&body)?.data.messages;
            let oneids = messages.iter().map(|message| message.oneid.parse());
            let oneids = oneids.collect::<Result<_, _>>()?;
            calls.send(Call { arrived, oneids })?;
            stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n")?;
        }
        line.clear();
    }
    Ok(())
}
