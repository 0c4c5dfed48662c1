//! A receiver of Standard Webhooks, for the kinds `webhook` and `webhook_sync`.

use std::{
    collections::{BTreeMap, BTreeSet, HashSet},
    time::{Instant, SystemTime, UNIX_EPOCH},
};

use base64::{Engine, engine::general_purpose::STANDARD};
use ring::hmac;
use serde::Deserialize;
use serde_json::Value;

use crate::{Fault, Request, Response, Service};

/// The signing secret that the double expects: that of the specification's test vector.
pub const SECRET: &str = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
const TOLERANCE_SECONDS: u64 = 300;

/// One message as it was received.
#[derive(Debug, Clone)]
pub struct Received {
    /// The `webhook-id` of its call.
    pub batch: String,
    /// The message's ID.
    pub id: String,
    /// The person.
    pub oneid: i64,
    /// The address.
    pub address: String,
    /// The rendered fields.
    pub content: Value,
    /// The unsubscribe link.
    pub unsubscribe_url: Option<String>,
    /// The time of arrival.
    pub at: Instant,
}

/// The receiver's settings, and its record. It accepts any path.
#[derive(Debug, Default)]
pub struct Webhook {
    /// Setting: ignore a call whose `webhook-id` was processed before.
    pub deduplicate: bool,
    /// Setting: count messages without keeping them, for benchmarks.
    pub count_only: bool,
    /// Setting: addresses whose messages and additions are reported as failed.
    pub rejected_addresses: BTreeSet<String>,
    /// Every message that took effect, in order. A message received twice appears twice.
    pub received: Vec<Received>,
    /// The number of messages that took effect.
    pub message_count: u64,
    /// Messages of calls that timed out or were disconnected before they took effect.
    pub lost: Vec<Received>,
    /// The addresses in each synced set.
    pub sets: BTreeMap<String, BTreeSet<String>>,
    /// The tags with which each address in a set last entered it.
    pub tags: BTreeMap<String, Value>,
    /// The number of calls that changed a set.
    pub set_changes: u64,
    /// The `webhook-id` of every processed call.
    pub processed: HashSet<String>,
}

#[derive(Deserialize)]
struct Payload {
    r#type: String,
    data: Data,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Data {
    messages: Vec<Entry>,
    set: String,
    entered: Vec<Entry>,
    left: Vec<Entry>,
}

#[derive(Deserialize)]
struct Entry {
    #[serde(default)]
    id: String,
    oneid: String,
    address: String,
    #[serde(default)]
    content: Value,
    tags: Option<Value>,
    unsubscribe_url: Option<String>,
}

impl Entry {
    fn received(self, request: &Request) -> Received {
        Received {
            batch: request.header("webhook-id").to_owned(),
            id: self.id,
            oneid: self.oneid.parse().unwrap_or_default(),
            address: self.address,
            content: self.content,
            unsubscribe_url: self.unsubscribe_url,
            at: Instant::now(),
        }
    }
}

impl Webhook {
    /// How many messages each OneID received.
    pub fn counts(&self) -> BTreeMap<i64, usize> {
        let mut counts = BTreeMap::new();
        for message in &self.received {
            *counts.entry(message.oneid).or_default() += 1;
        }
        counts
    }

    fn apply(&mut self, request: &Request, data: Data) {
        for message in data.messages {
            self.message_count += 1;
            if !self.count_only {
                self.received.push(message.received(request));
            }
        }
        if !data.set.is_empty() {
            self.set_changes += 1;
            let set = self.sets.entry(data.set).or_default();
            for member in &data.left {
                set.remove(&member.address);
                self.tags.remove(&member.address);
            }
            for member in &data.entered {
                self.tags.extend(
                    member
                        .tags
                        .clone()
                        .map(|tags| (member.address.clone(), tags)),
                );
            }
            set.extend(data.entered.into_iter().map(|member| member.address));
        }
    }
}

impl Service for Webhook {
    fn handle(&mut self, request: &Request) -> Response {
        if !is_signed(request) {
            return Response::empty(401);
        }
        let Ok(Payload { r#type, mut data }) = serde_json::from_slice(&request.body) else {
            return Response::empty(400);
        };
        if !["messages.send", "set.change", "channel.test"].contains(&r#type.as_str()) {
            return Response::empty(400);
        }
        let mut failed = Vec::new();
        for entries in [&mut data.messages, &mut data.entered] {
            let rejected = entries.extract_if(.., |e| self.rejected_addresses.contains(&e.address));
            failed.extend(rejected.map(
                |entry| serde_json::json!({"address": entry.address, "reason": "bad_address"}),
            ));
        }
        let is_new = self
            .processed
            .insert(request.header("webhook-id").to_owned());
        if is_new || !self.deduplicate {
            self.apply(request, data);
        }
        Response::json(&serde_json::json!({"failed": failed}))
    }

    fn dropped(&mut self, request: &Request, fault: &Fault) {
        if matches!(fault, Fault::TimeoutBefore | Fault::DisconnectBefore)
            && let Ok(Payload { data, .. }) = serde_json::from_slice(&request.body)
        {
            self.lost.extend(
                data.messages
                    .into_iter()
                    .map(|entry| entry.received(request)),
            );
        }
    }
}

/// The headers that sign a callback from the receiver to Tagma with [`SECRET`].
pub fn signed_headers(id: &str, body: &[u8]) -> Vec<(String, String)> {
    let timestamp = now_seconds().to_string();
    vec![
        ("webhook-id".to_owned(), id.to_owned()),
        (
            "webhook-signature".to_owned(),
            signature(id, &timestamp, body),
        ),
        ("webhook-timestamp".to_owned(), timestamp),
    ]
}

/// The `webhook-signature` of a call under [`SECRET`].
pub fn signature(id: &str, timestamp: &str, body: &[u8]) -> String {
    let key = STANDARD
        .decode(&SECRET["whsec_".len()..])
        .expect("the secret is base64");
    let signed = [id.as_bytes(), timestamp.as_bytes(), body].join(&b'.');
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), &signed);
    format!("v1,{}", STANDARD.encode(tag))
}

fn is_signed(request: &Request) -> bool {
    let timestamp = request.header("webhook-timestamp");
    let expected = signature(request.header("webhook-id"), timestamp, &request.body);
    timestamp
        .parse()
        .is_ok_and(|time| now_seconds().abs_diff(time) <= TOLERANCE_SECONDS)
        && request
            .header("webhook-signature")
            .split(' ')
            .any(|given| given == expected)
}

fn now_seconds() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |elapsed| elapsed.as_secs())
}
