//! The kind `wecom_staff`: a message from an app to staff members.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use serde_json::json;

use super::app::{CORP_ID, RECIPIENT_CODES, SECRET, STAFF_CODES};
use crate::{
    AddressType, Batch, Channel, ChannelError, Escape, FieldInfo, FieldType, KindInfo, Limits,
    Medium, Mode, Rate, Sent, Status, WecomApp,
    settings::{Settings, scalar},
    signature::sha256_hex,
};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "wecom_staff",
    title: "WeCom message to staff",
    mode: Mode::Send,
    medium: Medium::All,
    address: AddressType::Staff,
    settings: &[
        CORP_ID,
        SECRET,
        FieldInfo::new("agent_id", "AgentId of the app")
            .of_type(FieldType::Integer)
            .required(),
        FieldInfo::ENDPOINT,
        FieldInfo::TIMEOUT,
    ],
    // WeCom allows 2,048 bytes, of which the last line uses 10.
    content: &[FieldInfo::new("text", "Text")
        .required()
        .escaped(Escape::Text)
        .at_most(2_038)],
    open,
};

/// How long WeCom drops a request that equals an earlier one. This is its maximum.
const DUPLICATE_CHECK_SECONDS: u64 = 4 * 3_600;

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    Ok(Arc::new(WecomApp::open(settings)?))
}

#[async_trait]
impl Channel for WecomApp {
    fn wecom_app(&self) -> Option<&WecomApp> {
        Some(self)
    }

    fn limits(&self) -> Limits {
        Limits {
            // WeCom silently drops what exceeds these rates for one recipient, and every call may
            // have the same recipient.
            rates: vec![
                Rate {
                    calls: 30,
                    per: Duration::from_secs(60),
                },
                Rate {
                    calls: 1_000,
                    per: Duration::from_secs(3_600),
                },
            ],
            same_content: true,
            repeat_window: Some(Duration::from_secs(DUPLICATE_CHECK_SECONDS - 600)),
            ..Limits::default()
        }
    }

    /// User IDs ignore case. The rule excludes `@all` and the separator `|`.
    fn normalize(&self, address: &str) -> Option<String> {
        let id = address.trim();
        let valid = id.starts_with(|first: char| first.is_ascii_alphanumeric())
            && id
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"_-@.".contains(&byte));
        (valid && id.len() <= 64).then(|| id.to_ascii_lowercase())
    }

    async fn test(&self) -> Result<(), ChannelError> {
        self.api.token().await.map(drop)
    }

    async fn send(&self, batch: &Batch) -> Result<Sent, ChannelError> {
        let text = batch
            .messages
            .first()
            .map_or("", |message| message.content.text("text"));
        let users: Vec<_> = batch
            .messages
            .iter()
            .map(|message| message.address.as_str())
            .collect();
        // The last line keeps the duplicate check from dropping another alert with the same text.
        let text = format!("{text}\n#{}", &sha256_hex(batch.key.as_bytes())[..8]);
        let body = json!({
            "touser": users.join("|"),
            "agentid": self.agent_id,
            "msgtype": "text",
            "text": {"content": text},
            "enable_duplicate_check": 1,
            "duplicate_check_interval": DUPLICATE_CHECK_SECONDS,
        });
        let reply = self.api.call("message/send", Some(&body)).await?;
        if let Some(reason) = reply.reason(RECIPIENT_CODES) {
            return Ok(Sent::all(batch, Status::Failed(reason), None));
        }
        if let Some(reason) = reply.reason(STAFF_CODES) {
            let problem = format!("WeCom error {}: check the app's scope", reply.code);
            return Err(ChannelError::rejected(&reason, &problem));
        }
        let body = self.api.success_for_people(reply)?;
        let lists = [
            ("invaliduser", "bad_address"),
            ("unlicenseduser", "staff_not_licensed"),
        ];
        let statuses = users.iter().map(|user| {
            let listed = lists.iter().find(|(field, _)| {
                body[*field]
                    .as_str()
                    .is_some_and(|ids| ids.split('|').any(|id| id == *user))
            });
            listed.map_or(Status::Accepted, |(_, reason)| {
                Status::Failed((*reason).to_owned())
            })
        });
        Ok(Sent {
            statuses: statuses.collect(),
            reference: scalar(&body["msgid"]),
        })
    }
}
