//! The kinds `webhook` and `webhook_sync`: batches signed as Standard Webhooks.

use std::{collections::HashMap, sync::Arc, time::Duration};

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::clock;
use crate::{
    AddressType, Batch, Callback, CallbackEvent, CallbackReply, Channel, ChannelError, Escape,
    FieldInfo, FieldType, KindInfo, Limits, Medium, Member, Mode, ReceiptTarget, Sent, SetChange,
    SetChanged, Status, TextReply,
    http::Http,
    settings::Settings,
    signature::{WebhookKey, constant_time_eq},
    sms,
};

/// How far the timestamp of a callback may be from the coordinator's clock.
const TOLERANCE_SECONDS: u64 = 300;
/// How long an idempotent receiver must remember a `webhook-id`.
const REPEAT_WINDOW: Duration = Duration::from_secs(86_400);

const URL: FieldInfo =
    FieldInfo::new("url", "The receiver's URL; its host must be allowed").required();
const SECRET: FieldInfo = FieldInfo::new("secret", "The signing secret: whsec_ and base64")
    .required()
    .secret();

pub(crate) const CONCURRENCY: FieldInfo = FieldInfo::new(
    "concurrency",
    "Maximum concurrent calls, from 1 to 64; default 4",
)
.of_type(FieldType::Integer);

pub(crate) const CONTENT: &[FieldInfo] = &[
    FieldInfo::new("title", "The title").at_most(1_024),
    FieldInfo::new("text", "The message")
        .required()
        .escaped(Escape::Text)
        .at_most(16_384),
    FieldInfo::new("url", "A link").escaped(Escape::Url),
    FieldInfo::new("data", "Further values")
        .of_type(FieldType::Map)
        .escaped(Escape::Text),
];

pub(crate) static SEND: KindInfo = KindInfo {
    name: "webhook",
    title: "Webhook",
    mode: Mode::Send,
    medium: Medium::All,
    address: AddressType::Any,
    settings: &[
        URL,
        SECRET,
        FieldInfo::new(
            "idempotent",
            "The receiver ignores a webhook-id that it saw within 24 hours",
        )
        .of_type(FieldType::Bool),
        CONCURRENCY,
        sms::SMS,
        sms::SIGN_NAME,
        FieldInfo::TIMEOUT,
    ],
    content: CONTENT,
    open: |settings| open(settings, concurrency(settings)?),
};

pub(crate) static SYNC: KindInfo = KindInfo {
    name: "webhook_sync",
    title: "Webhook (enter and leave events)",
    mode: Mode::Sync,
    medium: Medium::All,
    address: AddressType::Any,
    settings: &[URL, SECRET, FieldInfo::TIMEOUT],
    content: &[],
    // One call at a time keeps the changes of a set in order.
    open: |settings| open(settings, 1),
};

pub(crate) fn concurrency(settings: &Settings<'_>) -> Result<usize, ChannelError> {
    concurrency_or(settings, 4)
}

pub(crate) fn concurrency_or(settings: &Settings<'_>, default: u64) -> Result<usize, ChannelError> {
    match settings.integer(CONCURRENCY.name).unwrap_or(default) {
        calls @ 1..=64 => Ok(calls as usize),
        _ => Err(ChannelError::Invalid(
            "`concurrency` must be from 1 to 64".into(),
        )),
    }
}

fn open(settings: &Settings<'_>, concurrency: usize) -> Result<Arc<dyn Channel>, ChannelError> {
    Ok(Arc::new(Webhook {
        http: Http::allowed(settings, &settings.text("url")?)?,
        key: WebhookKey::new(&settings.secret("secret")?)?,
        limits: Limits {
            concurrent_calls: concurrency,
            repeat_window: settings
                .flag("idempotent")
                .unwrap_or(false)
                .then_some(REPEAT_WINDOW),
            ..Limits::default()
        },
    }))
}

struct Webhook {
    http: Http,
    key: WebhookKey,
    limits: Limits,
}

#[derive(Serialize)]
struct Payload<T> {
    r#type: &'static str,
    timestamp: String,
    data: T,
}

#[derive(Serialize)]
struct Messages<'a> {
    messages: Vec<WireMessage<'a>>,
}

#[derive(Serialize)]
struct WireMessage<'a> {
    id: &'a str,
    /// A string, because JavaScript rounds large integers.
    oneid: String,
    address: &'a str,
    content: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    unsubscribe_url: Option<&'a str>,
}

#[derive(Deserialize)]
struct Events {
    events: Vec<Event>,
}

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Event {
    Delivered {
        id: String,
    },
    Failed {
        id: String,
        reason: Option<String>,
    },
    OptOut {
        address: String,
    },
    Reply {
        address: String,
        text: String,
        id: Option<String>,
    },
}

impl Webhook {
    /// Posts a payload, and returns the reason for each address that the receiver rejected.
    async fn post(
        &self,
        id: &str,
        payload: Payload<impl Serialize>,
    ) -> Result<HashMap<String, String>, ChannelError> {
        let body = serde_json::to_vec(&payload).expect("payloads have only string keys");
        let timestamp = clock::now().timestamp().to_string();
        let request = self
            .http
            .post("")
            .header("content-type", "application/json")
            .header("webhook-id", id)
            .header("webhook-signature", self.key.sign(id, &timestamp, &body))
            .header("webhook-timestamp", timestamp)
            .body(body);
        let reply = self.http.call(request).await?;
        // These statuses concern the body, so one message can be their cause.
        if matches!(reply.status.as_u16(), 400 | 413 | 422) {
            let problem = format!("the service responded with HTTP {}", reply.status);
            return Err(ChannelError::Rejected(problem));
        }
        reply.check_status()?;
        let reply = reply.json().unwrap_or_default();
        let failures = reply["failed"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|failure| {
                Some((
                    failure["address"].as_str()?.to_owned(),
                    reason_code(failure["reason"].as_str()),
                ))
            });
        Ok(failures.collect())
    }

    fn verify(&self, request: &Callback) -> Option<()> {
        let timestamp = request.header("webhook-timestamp")?;
        let age = clock::now().timestamp().abs_diff(timestamp.parse().ok()?);
        let expected = self
            .key
            .sign(request.header("webhook-id")?, timestamp, &request.body);
        let mut signatures = request.header("webhook-signature")?.split(' ');
        let signed =
            signatures.any(|given| constant_time_eq(given.as_bytes(), expected.as_bytes()));
        (signed && age <= TOLERANCE_SECONDS).then_some(())
    }
}

fn payload<T>(name: &'static str, time_us: i64, data: T) -> Payload<T> {
    Payload {
        r#type: name,
        timestamp: clock::rfc3339(clock::from_micros(time_us)),
        data,
    }
}

/// Reasons are stored, so free text, which could hold an address, becomes `rejected`.
fn reason_code(reason: Option<&str>) -> String {
    let is_code = |text: &&str| {
        (1..=40).contains(&text.len()) && text.bytes().all(|b| b.is_ascii_lowercase() || b == b'_')
    };
    reason.filter(is_code).unwrap_or("rejected").to_owned()
}

#[async_trait]
impl Channel for Webhook {
    fn limits(&self) -> Limits {
        self.limits.clone()
    }

    async fn test(&self) -> Result<(), ChannelError> {
        let id = format!("test_{:016x}", rand::random::<u64>());
        let payload = payload("channel.test", clock::now().timestamp_micros(), json!({}));
        self.post(&id, payload)
            .await
            .map(drop)
            .map_err(ChannelError::repeatable)
    }

    async fn send(&self, batch: &Batch) -> Result<Sent, ChannelError> {
        let mut messages = Vec::with_capacity(batch.messages.len());
        for message in &batch.messages {
            messages.push(WireMessage {
                id: &message.id,
                oneid: message.oneid.get().to_string(),
                address: &message.address,
                content: message.content.to_json(),
                unsubscribe_url: message.unsubscribe_url.as_deref(),
            });
        }
        let payload = payload("messages.send", batch.time_us, Messages { messages });
        let failed = self.post(&batch.key, payload).await?;
        let reasons = batch
            .messages
            .iter()
            .map(|message| failed.get(&message.address).cloned());
        let statuses = reasons.map(|reason| reason.map_or(Status::Accepted, Status::Failed));
        Ok(Sent {
            statuses: statuses.collect(),
            reference: None,
        })
    }

    async fn change_set(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        let list = |members: &[Member]| -> Vec<Value> {
            let entry = |m: &Member| {
                m.with_tags(json!({"oneid": m.oneid.get().to_string(), "address": m.address}))
            };
            members.iter().map(entry).collect()
        };
        let data = json!({"set": set, "entered": list(&change.add), "left": list(&change.remove)});
        let failed = self
            .post(&change.key, payload("set.change", change.time_us, data))
            .await?;
        let failures = |members: &[Member]| {
            let reasons = members
                .iter()
                .map(|member| failed.get(&member.address).cloned());
            reasons
                .enumerate()
                .filter_map(|(index, reason)| Some((index, reason?)))
                .collect()
        };
        Ok(SetChanged {
            failed_adds: failures(&change.add),
            failed_removes: failures(&change.remove),
        })
    }

    fn callback(&self, request: &Callback) -> Result<CallbackReply, ChannelError> {
        self.verify(request).ok_or_else(|| {
            ChannelError::Invalid("the callback's signature or timestamp is not valid".into())
        })?;
        let Events { events } = serde_json::from_slice(&request.body).map_err(|_| {
            ChannelError::Invalid(
                "the body must hold `events` of the types delivered, failed, opt_out and reply"
                    .into(),
            )
        })?;
        let receipt = |id, status| {
            Some(CallbackEvent::Receipt {
                target: ReceiptTarget::Message(id),
                address: None,
                status,
            })
        };
        let events = events.into_iter().filter_map(|event| match event {
            Event::Delivered { id } => receipt(id, Status::Delivered),
            Event::Failed { id, reason } => {
                receipt(id, Status::Failed(reason_code(reason.as_deref())))
            }
            Event::OptOut { address } => self
                .normalize(&address)
                .map(|address| CallbackEvent::OptOut { address }),
            Event::Reply { address, text, id } => self
                .normalize(&address)
                .map(|address| TextReply::new(address, &text, id).into()),
        });
        Ok(CallbackReply {
            content_type: "application/json",
            body: "{}".to_owned(),
            events: events.collect(),
        })
    }
}
