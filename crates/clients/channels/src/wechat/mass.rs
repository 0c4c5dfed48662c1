//! The kind `wechat_mass`: one message to a list of an Official Account's followers.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use serde_json::{Value, json};

use super::{
    account::{PERSON_CODES, SEND_SETTINGS, WECHAT},
    api::{Api, CodedReply, opaque_id},
    envelope::Envelope,
    events, followers,
};
use crate::{
    AddressType, Batch, Callback, CallbackReply, Channel, ChannelError, Content, Escape, FieldInfo,
    KindInfo, Limits, Medium, Message, Mode, Rate, Sent, Status,
    settings::{Settings, scalar},
};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "wechat_mass",
    title: "WeChat Official Account mass message",
    mode: Mode::Send,
    medium: Medium::Wechat,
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
            "set exactly one of `text` and `media_id`".into(),
        )),
    }
}

/// Fails the messages that have not failed yet.
fn fail_rest(mut sent: Sent, reason: &str) -> Sent {
    for status in &mut sent.statuses {
        if *status == Status::Accepted {
            *status = Status::Failed(reason.to_owned());
        }
    }
    sent
}

impl MassMessages {
    /// Sends to the people whose status is `Accepted`. `None`: WeChat requires two recipients.
    async fn submit(
        &self,
        batch: &Batch,
        statuses: &[Status],
    ) -> Result<Option<CodedReply>, ChannelError> {
        let people = batch.messages.iter().zip(statuses);
        let people = people.filter(|(_, status)| **status == Status::Accepted);
        let openids = Vec::from_iter(people.map(|(message, _)| message.address.as_str()));
        if openids.len() < 2 {
            return Ok(None);
        }
        let mut body = message(&batch.messages[0].content)?;
        body["touser"] = openids.into();
        body["clientmsgid"] = batch.key.as_str().into();
        let reply = self.api.call("message/mass/send", Some(&body)).await?;
        Ok(Some(reply))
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
            ..Limits::default()
        }
    }

    fn normalize(&self, address: &str) -> Option<String> {
        opaque_id(address)
    }

    fn account(&self) -> Option<String> {
        Some(self.api.account())
    }

    async fn test(&self) -> Result<(), ChannelError> {
        self.api.token().await.map(drop)
    }

    async fn send(&self, batch: &Batch) -> Result<Sent, ChannelError> {
        let mut sent = Sent::all(batch, Status::Accepted, None);
        let is_blank = |one: &Message| {
            one.content.get("text") == Some("") && one.content.text("media_id").is_empty()
        };
        if batch.messages.first().is_some_and(is_blank) {
            return Ok(fail_rest(sent, "missing_value"));
        }
        let blames_person = |reply: &CodedReply| reply.reason(PERSON_CODES).is_some();
        let mut reply = self.submit(batch, &sent.statuses).await?;
        // The reply does not name the person. Halving would use up the 100 calls of a day, so the
        // openids are looked up instead. Both calls have the same key, so at most one takes effect.
        if reply.as_ref().is_some_and(blames_person) {
            sent.statuses = followers::check(&self.api, &batch.messages).await?;
            reply = self.submit(batch, &sent.statuses).await?;
        }
        let body = match reply {
            None => return Ok(fail_rest(sent, "too_few_recipients")),
            Some(reply) if blames_person(&reply) => {
                return Ok(fail_rest(sent, "bad_address_in_batch"));
            }
            Some(reply) if reply.code == ALREADY_SENT => reply.body,
            // All people have the same content, so splitting would not isolate another error.
            Some(reply) => self.api.success(reply)?,
        };
        sent.reference = scalar(&body["msg_id"]);
        Ok(sent)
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
