//! The kinds `wechat_template` and `miniprogram_subscribe`: an approved template, filled in for
//! one person per call.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use serde_json::{Map, Value, json};

use super::{
    account::{INVALID_OPENID, PERSON_CODES, SEND_SETTINGS, WECHAT},
    api::{Api, opaque_id},
    envelope::Envelope,
    events,
};
use crate::{
    AddressType, Batch, Callback, CallbackReply, Channel, ChannelError, Escape, FieldInfo,
    FieldType, KindInfo, Limits, Medium, Message, Mode, Rate, Sent, Status,
    settings::{Settings, scalar},
};

const TEMPLATE_ID: FieldInfo = FieldInfo::new("template_id", "ID of the template").required();
const DATA: FieldInfo = FieldInfo::new("data", "Values of the template's keys, such as `thing1`")
    .of_type(FieldType::Map)
    .required();
const PAGE: FieldInfo =
    FieldInfo::new("page", "Page of the Mini Program that the message opens").escaped(Escape::Url);

pub(crate) static OFFICIAL_ACCOUNT: KindInfo = KindInfo {
    name: "wechat_template",
    title: "WeChat Official Account template message",
    mode: Mode::Send,
    medium: Medium::Wechat,
    address: AddressType::ServiceId,
    settings: SEND_SETTINGS,
    content: &[
        TEMPLATE_ID,
        DATA,
        FieldInfo::new("url", "Web page that the message opens").escaped(Escape::Url),
        FieldInfo::new(
            "miniprogram",
            "AppID of a Mini Program that the message opens",
        ),
        PAGE,
    ],
    open: |settings| open(settings, Account::Official),
};

pub(crate) static MINI_PROGRAM: KindInfo = KindInfo {
    name: "miniprogram_subscribe",
    title: "WeChat Mini Program subscribe message",
    mode: Mode::Send,
    medium: Medium::Wechat,
    address: AddressType::ServiceId,
    settings: SEND_SETTINGS,
    content: &[TEMPLATE_ID, DATA, PAGE],
    open: |settings| open(settings, Account::MiniProgram),
};

#[derive(Clone, Copy)]
enum Account {
    Official,
    MiniProgram,
}

struct TemplateMessages {
    account: Account,
    api: Api,
    envelope: Option<Envelope>,
}

fn open(settings: &Settings<'_>, account: Account) -> Result<Arc<dyn Channel>, ChannelError> {
    let api = Api::open(&WECHAT, settings)?;
    Ok(Arc::new(TemplateMessages {
        account,
        envelope: Envelope::open(settings, api.id())?,
        api,
    }))
}

/// The path and body of the call.
fn request(account: Account, key: &str, message: &Message) -> (&'static str, Value) {
    let content = &message.content;
    let optional = |name: &str| content.get(name).filter(|value| !value.is_empty());
    let data: Map<String, Value> = content
        .entries("data")
        .map(|(key, value)| (key.into(), json!({"value": value})))
        .collect();
    let mut body = json!({
        "touser": message.address,
        "template_id": content.text("template_id"),
        "data": data,
    });
    match account {
        Account::Official => {
            body["client_msg_id"] = key.into();
            if let Some(url) = optional("url") {
                body["url"] = url.into();
            }
            if let Some(app_id) = optional("miniprogram") {
                body["miniprogram"] = json!({"appid": app_id, "pagepath": content.text("page")});
            }
            ("message/template/send", body)
        }
        Account::MiniProgram => {
            body["miniprogram_state"] = "formal".into();
            if let Some(page) = optional("page") {
                body["page"] = page.into();
            }
            ("message/subscribe/send", body)
        }
    }
}

#[async_trait]
impl Channel for TemplateMessages {
    fn limits(&self) -> Limits {
        let (calls, repeat_window) = match self.account {
            // WeChat keeps a key for 10 minutes, and a call can take two.
            Account::Official => (100_000, Some(Duration::from_secs(5 * 60))),
            Account::MiniProgram => (10_000_000, None),
        };
        Limits {
            people_per_call: 1,
            concurrent_calls: 16,
            rates: vec![Rate {
                calls,
                per: Duration::from_secs(86_400),
            }],
            repeat_window,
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
        let [message] = batch.messages.as_slice() else {
            return Err(ChannelError::Invalid(
                "a call must have exactly one message".into(),
            ));
        };
        let (path, body) = request(self.account, &batch.key, message);
        let reply = self.api.call(path, Some(&body)).await?;
        // Every openid is invalid if `app_id` names another account.
        let reason = reply.reason(PERSON_CODES);
        if let Some(reason) = reason.filter(|_| reply.code != INVALID_OPENID) {
            return Ok(Sent::all(batch, Status::Failed(reason), None));
        }
        Ok(Sent::all(
            batch,
            Status::Accepted,
            scalar(&self.api.success_for_people(reply)?["msgid"]),
        ))
    }

    fn callback(&self, request: &Callback) -> Result<CallbackReply, ChannelError> {
        events::receive(self.envelope.as_ref(), request)
    }
}
