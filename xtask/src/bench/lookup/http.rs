//! Calls Tagma's HTTP API with JSON, on a connection that stays open.

use std::io::{BufRead, BufReader, Read as _, Write};
use std::net::{SocketAddr, TcpStream};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::driver::{Connection, READ_TIMEOUT, Read};
use super::{offers, people};

/// The RPC that a connection calls.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Call {
    Contains,
    Decide,
    Lookup,
    Profile,
}

pub(super) struct HttpConnection {
    call: Call,
    stream: BufReader<TcpStream>,
    /// The whole request, in which each call replaces the identifier.
    request: Vec<u8>,
    key_offset: usize,
    line: String,
    body: Vec<u8>,
}

impl Call {
    pub(super) fn read(self) -> Read {
        match self {
            Self::Contains => Read::Membership,
            Self::Decide => Read::Offer,
            Self::Lookup | Self::Profile => Read::Tags,
        }
    }

    /// The method's name, and its request about a person.
    fn request(self, person: &str) -> (&'static str, Value) {
        match self {
            Self::Contains => (
                "segment.v1.SegmentService/Contains",
                json!({"person": person, "expr": format!("segment('{}')", people::SEGMENT)}),
            ),
            Self::Decide => (
                "slot.v1.SlotService/Decide",
                json!({"person": person, "slots": [offers::SLOT]}),
            ),
            Self::Lookup => (
                "profile.v1.ProfileService/Lookup",
                json!({"people": [person], "tags": people::tags()}),
            ),
            Self::Profile => (
                "profile.v1.ProfileService/Profile",
                json!({"person": person, "rows": 0}),
            ),
        }
    }
}

impl HttpConnection {
    pub(super) fn open(address: SocketAddr, call: Call, token: Option<&str>) -> Result<Self> {
        let stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(READ_TIMEOUT))?;
        let key = people::key(0);
        let (method, body) = call.request(&format!("crm_id:{key}"));
        let body = body.to_string();
        let credentials = token.map(|token| format!("Authorization: Bearer {token}\r\n"));
        let request = format!(
            "POST /api/tagma.{method} HTTP/1.1\r\nHost: {address}\r\n{}\
             Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
            credentials.unwrap_or_default(),
            body.len()
        );
        Ok(Self {
            call,
            stream: BufReader::new(stream),
            key_offset: request.rfind(&key).context("the request has no person")?,
            request: request.into_bytes(),
            line: String::new(),
            body: Vec::new(),
        })
    }

    fn next_line(&mut self) -> Result<&str> {
        self.line.clear();
        let bytes = self.stream.read_line(&mut self.line)?;
        ensure!(bytes > 0, "the server closed the connection");
        Ok(&self.line)
    }
}

impl Connection for HttpConnection {
    fn call(&mut self, key: &str) -> Result<()> {
        self.request[self.key_offset..][..key.len()].copy_from_slice(key.as_bytes());
        self.stream.get_mut().write_all(&self.request)?;
        let is_ok = self.next_line()?.starts_with("HTTP/1.1 200");
        let mut length = None;
        while self.next_line()?.len() > "\r\n".len() {
            if let Some(value) = self.line.strip_prefix("content-length: ") {
                length = value.trim_end().parse().ok();
            }
        }
        let length = length.context("the response has no length")?;
        self.body.resize(length, 0);
        self.stream.read_exact(&mut self.body)?;
        ensure!(is_ok, "{}", String::from_utf8_lossy(&self.body));
        Ok(())
    }

    fn values(&self) -> Result<Vec<String>> {
        let response: Value = serde_json::from_slice(&self.body)?;
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        Ok(match self.call {
            Call::Contains => vec![response["contains"].to_string()],
            Call::Decide => {
                let decision = &response["decisions"][0];
                vec![
                    text(&decision["offer"]),
                    text(&decision["content"]["title"]),
                ]
            }
            Call::Lookup => {
                let values = &response["people"][0]["tags"];
                Vec::from_iter(people::tags().iter().map(|tag| text(&values[tag])))
            }
            Call::Profile => {
                let tags = response["tags"].as_array().into_iter().flatten();
                tags.map(|tag| text(&tag["value"])).collect()
            }
        })
    }
}
