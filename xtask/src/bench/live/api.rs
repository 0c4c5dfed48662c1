//! A connection to the HTTP port that stays open, for events, counts and lookups.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

/// The first query of the live tags reads their tables.
const TIMEOUT: Duration = Duration::from_secs(600);

pub(super) struct Api {
    address: SocketAddr,
    stream: BufReader<TcpStream>,
}

impl Api {
    pub(super) fn connect(address: SocketAddr) -> Result<Self> {
        let stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        let stream = BufReader::new(stream);
        Ok(Self { address, stream })
    }

    /// Sends Segment messages of the source `shop`, and returns when they are committed.
    pub(super) fn send(&mut self, messages: &[Value]) -> Result<()> {
        let response = self.post("/v1/batch?token=shop", &json!({"batch": messages}))?;
        let is_stored = response["accepted"] == messages.len() && response["unparsed_values"] == 0;
        ensure!(is_stored, "not all events were stored: {response}");
        Ok(())
    }

    pub(super) fn count(&mut self, expr: &str) -> Result<u64> {
        let path = "/api/tagma.segment.v1.SegmentService/Count";
        let response = self.post(path, &json!({"expr": expr}))?;
        // The API writes 64-bit numbers as strings, and may omit 0.
        Ok(response["count"].as_str().unwrap_or("0").parse()?)
    }

    /// The values of a person's tags, by name.
    pub(super) fn lookup(&mut self, user_id: &str, tags: &[String]) -> Result<Value> {
        let request = json!({"people": [format!("user_id:{user_id}")], "tags": tags});
        let mut response = self.post("/api/tagma.profile.v1.ProfileService/Lookup", &request)?;
        let values = response.pointer_mut("/people/0/tags").map(Value::take);
        values.with_context(|| format!("the lookup has no values: {response}"))
    }

    fn post(&mut self, path: &str, body: &Value) -> Result<Value> {
        let body = body.to_string();
        let request = format!(
            "POST {path} HTTP/1.1\r\nhost: {}\r\ncontent-type: application/json\r\n\
             content-length: {}\r\n\r\n{body}",
            self.address,
            body.len()
        );
        self.stream.get_mut().write_all(request.as_bytes())?;
        let mut head = String::new();
        while self.stream.read_line(&mut head)? > "\r\n".len() {}
        let mut lines = head.lines();
        let length = lines.find_map(|line| line.strip_prefix("content-length: "));
        let length = length.with_context(|| format!("{path}: incomplete response `{head}`"))?;
        let mut content = vec![0; length.parse()?];
        self.stream.read_exact(&mut content)?;
        ensure!(
            head.starts_with("HTTP/1.1 200"),
            "{path}: {head}{}",
            String::from_utf8_lossy(&content)
        );
        Ok(serde_json::from_slice(&content)?)
    }
}
