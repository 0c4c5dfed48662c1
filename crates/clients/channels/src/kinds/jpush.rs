//! The `jpush` kind: app notifications to JPush registration IDs.
//!
//! JPush issues the idempotency key (`cid`) itself, and Tagma does not store it. A push is
//! therefore repeated only within one call of `send`.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use parking_lot::Mutex;
use reqwest::RequestBuilder;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::clock;
use crate::{
    AddressType, Batch, Channel, ChannelError, Content, Escape, FieldInfo, FieldType, KindInfo,
    Limits, Medium, Mode, Rate, Secret, Sent, Status,
    http::{Http, Reply},
    settings::{Settings, scalar},
};

/// Attempts of one push while its outcome is unknown.
const ATTEMPTS: usize = 3;
/// The limit of iOS, which is lower than Android's.
const MAX_NOTIFICATION_BYTES: usize = 2_000;
/// How long receipts are not requested after JPush denied them, as it does without a VIP plan.
const DENIAL_LIFETIME: Duration = Duration::from_secs(86_400);
/// The intents that open the app's home page. Without an intent, a tap may do nothing.
const ANDROID_HOME: &str = "intent:#Intent;action=android.intent.action.MAIN;end";
const HMOS_HOME: &str = "action.system.home";

pub(crate) static KIND: KindInfo = KindInfo {
    name: "jpush",
    title: "JPush app push",
    mode: Mode::Send,
    medium: Medium::Push,
    address: AddressType::ServiceId,
    settings: &[
        FieldInfo::new("app_key", "The app's AppKey").required(),
        FieldInfo::new("master_secret", "The app's Master Secret")
            .required()
            .secret(),
        FieldInfo::new(
            "apns_production",
            "Use Apple's production environment; default true",
        )
        .of_type(FieldType::Bool),
        FieldInfo::new(
            "hmos_category",
            "The notification category on HarmonyOS; default MARKETING",
        ),
        FieldInfo::ENDPOINT,
        FieldInfo::TIMEOUT,
    ],
    content: &[
        FieldInfo::new("title", "The title").at_most(200),
        FieldInfo::new("text", "The notification")
            .required()
            .escaped(Escape::Text)
            .at_most(1_500),
        FieldInfo::new("extras", "Values for the app")
            .of_type(FieldType::Map)
            .at_most(1_000),
        FieldInfo::new(
            "android_intent",
            "The intent or deep link that a tap opens on Android; default the home page",
        )
        .escaped(Escape::Url)
        .at_most(1_000),
        FieldInfo::new(
            "hmos_intent",
            "The action or deep link that a tap opens on HarmonyOS; default the home page",
        )
        .escaped(Escape::Url)
        .at_most(1_000),
    ],
    open,
};

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    Ok(Arc::new(JPush {
        api: Http::vendor(settings, "https://api.jpush.cn")?,
        reports: Http::vendor(settings, "https://report.jpush.cn")?,
        app_key: settings.text("app_key")?,
        secret: settings.secret("master_secret")?,
        apns_production: settings.flag("apns_production").unwrap_or(true),
        hmos_category: settings
            .optional("hmos_category")
            .unwrap_or_else(|| "MARKETING".to_owned()),
        receipts_denied_at: Mutex::default(),
    }))
}

struct JPush {
    api: Http,
    reports: Http,
    app_key: String,
    secret: Secret,
    apns_production: bool,
    hmos_category: String,
    receipts_denied_at: Mutex<Option<Instant>>,
}

impl JPush {
    async fn call(&self, http: &Http, request: RequestBuilder) -> Result<Reply, ChannelError> {
        http.call(request.basic_auth(&self.app_key, Some(self.secret.expose())))
            .await
    }

    async fn new_cid(&self) -> Result<String, ChannelError> {
        let reply = self
            .call(&self.api, self.api.get("v3/push/cid?count=1"))
            .await?;
        scalar(&checked(&reply)?["cidlist"][0])
            .ok_or_else(|| ChannelError::retry("JPush's response has no cid"))
    }

    async fn push(&self, batch: &Batch, body: &Value) -> Result<Sent, ChannelError> {
        let reply = self
            .call(&self.api, self.api.post_json("v3/push", body))
            .await?;
        let id = scalar(&checked(&reply)?["msg_id"])
            .ok_or_else(|| ChannelError::Unknown("JPush's response has no msg_id".into()))?;
        Ok(Sent::all(batch, Status::Accepted, Some(id)))
    }
}

/// The body of a successful response.
fn checked(reply: &Reply) -> Result<Value, ChannelError> {
    let body = reply.json()?;
    let Some(code) = body["error"]["code"].as_u64() else {
        return reply.check_status().map(|()| body);
    };
    let reason = format!("JPush responded with error {code}");
    let rejected = |code, advice| Err(ChannelError::rejected(code, &format!("{reason}: {advice}")));
    let advice = match code {
        2002 => {
            return Err(ChannelError::Retry {
                after: reply.delay("x-rate-limit-reset"),
                reason: reason.into(),
            });
        }
        // 1030 is an internal timeout. Repeating the push under its `cid` is safe either way.
        _ if matches!(code, 1000 | 1030) || !reply.status.is_client_error() => {
            return Err(ChannelError::Unknown(reason.into()));
        }
        1004 | 1008 => "check `app_key` and `master_secret`",
        2004 => "add the coordinators' IP addresses to the app's allow-list",
        _ if matches!(reply.status.as_u16(), 401 | 403) => "check the app's plan and status",
        1005 => return rejected("too_long", "shorten the content"),
        1011 => return rejected("bad_address", "the registration IDs must belong to the app"),
        _ => return rejected("rejected", "look the code up in JPush's documentation"),
    };
    Err(ChannelError::Fatal(format!("{reason}: {advice}").into()))
}

fn notification(content: &Content, hmos_category: &str) -> Value {
    let (text, extras) = (content.text("text"), content.object("extras"));
    let optional = |name: &str| content.get(name).filter(|value| !value.is_empty());
    let android = json!({"url": optional("android_intent").unwrap_or(ANDROID_HOME)});
    let hmos = json!({"url": optional("hmos_intent").unwrap_or(HMOS_HOME)});
    let mut notification = json!({
        "alert": text,
        "android": {"alert": text, "extras": extras, "intent": android},
        "hmos": {"alert": text, "extras": extras, "intent": hmos, "category": hmos_category},
        "ios": {"alert": {"body": text}, "extras": extras},
    });
    if let Some(title) = optional("title") {
        notification["android"]["title"] = title.into();
        notification["hmos"]["title"] = title.into();
        notification["ios"]["alert"]["title"] = title.into();
    }
    notification
}

fn registration_ids(batch: &Batch) -> Value {
    batch
        .messages
        .iter()
        .map(|message| message.address.as_str())
        .collect()
}

#[async_trait]
impl Channel for JPush {
    fn limits(&self) -> Limits {
        Limits {
            // The free plan allows 600 requests a minute, and a send makes two.
            rates: vec![Rate {
                calls: 300,
                per: Duration::from_secs(60),
            }],
            same_content: true,
            can_look_up: true,
            ..Limits::default()
        }
    }

    fn normalize(&self, address: &str) -> Option<String> {
        let id = address.trim();
        let valid = (1..=64).contains(&id.len()) && id.bytes().all(|b| b.is_ascii_alphanumeric());
        valid.then(|| id.to_owned())
    }

    async fn test(&self) -> Result<(), ChannelError> {
        self.new_cid()
            .await
            .map(drop)
            .map_err(ChannelError::repeatable)
    }

    async fn send(&self, batch: &Batch) -> Result<Sent, ChannelError> {
        let content = batch.messages.first().map(|message| &message.content);
        let content = content
            .filter(|content| {
                batch
                    .messages
                    .iter()
                    .all(|message| message.content == **content)
            })
            .ok_or_else(|| ChannelError::Invalid("a push needs one content for all".into()))?;
        let notification = notification(content, &self.hmos_category);
        if notification["ios"].to_string().len() > MAX_NOTIFICATION_BYTES {
            return Ok(Sent::all(
                batch,
                Status::Failed("too_long".to_owned()),
                None,
            ));
        }
        let cid = self.new_cid().await.map_err(ChannelError::repeatable)?;
        let body = json!({
            "cid": cid,
            "platform": "all",
            "audience": {"registration_id": registration_ids(batch)},
            "notification": notification,
            "options": {"apns_production": self.apns_production},
        });
        let first = self.push(batch, &body).await;
        if matches!(first, Err(ChannelError::Unknown(_))) {
            // Only a success settles the outcome: a later error says nothing about the first push.
            for _ in 1..ATTEMPTS {
                if let Ok(sent) = self.push(batch, &body).await {
                    return Ok(sent);
                }
            }
        }
        first
    }

    async fn look_up(
        &self,
        batch: &Batch,
        reference: Option<&str>,
    ) -> Result<Vec<Option<Status>>, ChannelError> {
        let denied_at = *self.receipts_denied_at.lock();
        let is_denied = denied_at.is_some_and(|time| time.elapsed() < DENIAL_LIFETIME);
        let id = reference.and_then(|id| id.parse::<u64>().ok());
        let Some(id) = id.filter(|_| !is_denied) else {
            return Ok(vec![None; batch.messages.len()]);
        };
        let date = clock::china_date(clock::from_micros(batch.time_us)).to_string();
        let body = json!({"msg_id": id, "registration_ids": registration_ids(batch), "date": date});
        let reply = self
            .call(
                &self.reports,
                self.reports.post_json("v3/status/message", &body),
            )
            .await;
        let reply = reply.map_err(ChannelError::repeatable)?;
        let report = match checked(&reply) {
            Err(error) if matches!(reply.status.as_u16(), 401 | 403) => {
                tracing::warn!(%error, "JPush denies receipts, which need a VIP plan");
                *self.receipts_denied_at.lock() = Some(Instant::now());
                Value::Null
            }
            other => other.map_err(ChannelError::repeatable)?,
        };
        let statuses =
            batch.messages.iter().map(|message| {
                match report[&message.address]["status"].as_u64()? {
                    0 => Some(Status::Delivered),
                    2 | 3 => Some(Status::Failed("bad_address".to_owned())),
                    _ => None,
                }
            });
        Ok(statuses.collect())
    }
}
