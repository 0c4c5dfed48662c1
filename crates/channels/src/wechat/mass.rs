//! The kind `wechat_mass`: one message to a list of an Official Account's followers.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use serde_json::{Value, json};

use super::{
    account::{PERSON_CODES, SEND_SETTINGS, WECHAT},
    api::{Api, opaque_id},
    envelope::Envelope,
    events,
};
use crate::{
    AddressType, Batch, Callback, CallbackReply, Channel, ChannelError, Content, Escape, FieldInfo,
    KindInfo, Limits, Mode, Rate, Sent, Status,
    settings::{Settings, scalar},
};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "wechat_mass",
    title: "WeChat Official Account mass message",
    mode: Mode::Send,
    address: AddressType::ServiceId,
    settings: SEND_SETTINGS,
    content: &[
        FieldInfo::new("text", "Text, unless `media_id` is set").escaped(Escape::Text),
        FieldInfo::new(
            "media_id",
            "ID of an article in the account, in place of a text",
        ),
    ],
    open,
};

/// The key was used before. The reply has the ID of the first message.
const ALREADY_SENT: i64 = 45065;

struct MassMessages {
    api: Api,
    envelope: Option<Envelope>,
}

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    let api = Api::open(&WECHAT, settings)?;
    Ok(Arc::new(MassMessages {
        envelope: Envelope::open(settings, api.id())?,
        api,
    }))
}

fn message(content: &Content) -> Result<Value, ChannelError> {
    match (content.text("text"), content.text("media_id")) {
        (text, "") if !text.is_empty() => Ok(json!({"msgtype": "text", "text": {"content": text}})),
        ("", id) if !id.is_empty() => {
            Ok(json!({"msgtype": "mpnews", "mpnews": {"media_id": id}, "send_ignore_reprint": 0}))
        }
        _ => Err(ChannelError::Invalid(
            "set exactly one of `text` and `media_id`".to_owned(),
        )),
    }
}

#[async_trait]
impl Channel for MassMessages {
    fn limits(&self) -> Limits {
        Limits {
            people_per_call: 10_000,
            concurrent_calls: 1,
            rates: vec![
                Rate {
                    calls: 60,
                    per: Duration::from_secs(60),
                },
                Rate {
                    calls: 100,
                    per: Duration::from_secs(86_400),
                },
            ],
            same_content: true,
            // WeChat keeps a key for 24 hours.
            repeat_window: Some(Duration::from_secs(23 * 3_600)),
            can_look_up: true,
        }
    }

    fn normalize(&self, address: &str) -> Option<String> {
        opaque_id(address)
    }

    async fn test(&self) -> Result<(), ChannelError> {
        self.api.token().await.map(drop)
    }

    async fn send(&self, batch: &Batch) -> Result<Sent, ChannelError> {
        let failed = |reason: &str| Ok(Sent::all(batch, Status::Failed(reason.to_owned()), None));
        // WeChat requires two recipients.
        let [first, _, ..] = batch.messages.as_slice() else {
            return failed("too_few_recipients");
        };
        let mut body = message(&first.content)?;
        body["touser"] = batch
            .messages
            .iter()
            .map(|message| message.address.as_str())
            .collect();
        body["clientmsgid"] = batch.key.as_str().into();
        let reply = self.api.call("message/mass/send", Some(&body)).await?;
        // The reply does not name the recipient. Halves would need keys of their own, and then a
        // repeat of the whole batch could reach a person twice.
        if reply.reason(PERSON_CODES).is_some() {
            return failed("bad_address_in_batch");
        }
        let body = if reply.code == ALREADY_SENT {
            reply.body
        } else {
            self.api.success(reply)?
        };
        Ok(Sent::all(batch, Status::Accepted, scalar(&body["msg_id"])))
    }

    async fn look_up(
        &self,
        batch: &Batch,
        reference: Option<&str>,
    ) -> Result<Vec<Option<Status>>, ChannelError> {
        let mut status = None;
        if let Some(id) = reference {
            let job = self
                .api
                .read("message/mass/get", Some(&json!({"msg_id": id})))
                .await?;
            // A successful job can still have failed for some followers.
            status =
                (job["msg_status"] == "SEND_FAIL").then(|| Status::Failed("undelivered".into()));
        }
        Ok(vec![status; batch.messages.len()])
    }

    fn callback(&self, request: &Callback) -> Result<CallbackReply, ChannelError> {
        events::receive(self.envelope.as_ref(), request)
    }
}
