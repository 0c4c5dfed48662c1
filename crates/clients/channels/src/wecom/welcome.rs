//! The kind `wecom_welcome`: the greeting of a new customer, which needs no confirmation.
//!
//! It needs the code in the callback about that customer, which works once and for 20 seconds.
//! Codes are therefore kept only in memory.

use std::{collections::HashMap, sync::Arc};

use async_trait::async_trait;
use parking_lot::Mutex;
use serde_json::json;
use tagma_core::time::MICROS_PER_SECOND;

use super::{
    app::{CORP_ID, SECRET, STAFF_CODES, WECOM},
    contacts, message,
};
use crate::{
    Batch, Channel, ChannelError, FieldInfo, KindInfo, Limits, Message, Sent, Status,
    settings::Settings,
    wechat::api::{Api, opaque_id},
};

/// The name of the kind that sends WeCom's welcome messages.
pub const WELCOME_KIND: &str = "wecom_welcome";

pub(crate) static KIND: KindInfo = KindInfo {
    name: WELCOME_KIND,
    title: "WeCom welcome message",
    settings: &[CORP_ID, SECRET, FieldInfo::ENDPOINT, FieldInfo::TIMEOUT],
    open,
    ..message::KIND
};

const CODE_LIFETIME: i64 = 20 * MICROS_PER_SECOND;
const NO_CODE: &str = "no_welcome_code";
const FAILURE_CODES: &[(i64, &str)] = &[(41050, NO_CODE), (41051, "already_chatting")];

struct WelcomeCode {
    code: String,
    /// Microseconds since 1970.
    expires_at: i64,
}

struct WelcomeMessages {
    api: Api,
    /// By `external_userid`.
    codes: Mutex<HashMap<String, WelcomeCode>>,
}

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    Ok(Arc::new(WelcomeMessages {
        api: Api::open(&WECOM, settings)?,
        codes: Mutex::default(),
    }))
}

impl WelcomeMessages {
    fn code(&self, address: &str, now: i64) -> Option<String> {
        let codes = self.codes.lock();
        let valid = codes.get(address).filter(|one| now < one.expires_at);
        valid.map(|one| one.code.clone())
    }

    async fn greet(&self, greeting: &Message, now: i64) -> Result<Status, ChannelError> {
        let mut body = message::with_content(json!({}), &greeting.content)?;
        let Some(code) = self.code(&greeting.address, now) else {
            return Ok(Status::Failed(NO_CODE.to_owned()));
        };
        body["welcome_code"] = code.into();
        let path = "externalcontact/send_welcome_msg";
        let reply = self.api.call(path, Some(&body)).await?;
        if let Some(reason) = reply.reason(FAILURE_CODES).or(reply.reason(STAFF_CODES)) {
            return Ok(Status::Failed(reason));
        }
        self.api.success_for_people(reply)?;
        self.codes.lock().remove(&greeting.address);
        Ok(Status::Accepted)
    }
}

#[async_trait]
impl Channel for WelcomeMessages {
    fn limits(&self) -> Limits {
        Limits {
            people_per_call: 1,
            concurrent_calls: 8,
            rates: message::RATES.to_vec(),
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
        contacts::require_staff(&self.api).await
    }

    async fn send(&self, batch: &Batch) -> Result<Sent, ChannelError> {
        let [greeting] = batch.messages.as_slice() else {
            return Err(ChannelError::Invalid(
                "a batch must have one message".into(),
            ));
        };
        let status = match self.greet(greeting, batch.time_us).await {
            // The code would expire before the caller tries a rejected person again.
            Err(ChannelError::Rejected(problem)) => {
                Status::Failed(ChannelError::rejection_code(&problem).to_owned())
            }
            other => other?,
        };
        Ok(Sent::all(batch, status, None))
    }

    fn keep_welcome_code(&self, address: &str, code: &str, now_us: i64) {
        let mut codes = self.codes.lock();
        codes.retain(|_, one| now_us < one.expires_at);
        // Of two staff members who are added together, the first one greets the customer.
        codes.entry(address.to_owned()).or_insert(WelcomeCode {
            code: code.to_owned(),
            expires_at: now_us + CODE_LIFETIME,
        });
    }
}
