//! The `aliyun_sms` kind: Alibaba Cloud's template SMS to mainland China.
//!
//! A send is not idempotent. The batch's key is its `OutId`, by which look-ups and reports find it.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use async_trait::async_trait;
use serde_json::{Value, json};

use super::{clock, phone::mainland_mobile};
use crate::{
    AddressType, Batch, Callback, CallbackEvent, CallbackReply, Channel, ChannelError, FieldInfo,
    FieldType, KindInfo, Limits, Message, Mode, Rate, ReceiptTarget, Secret, Sent, Status,
    http::{Http, Reply},
    settings::Settings,
    signature::{AliyunRequest, constant_time_eq, sha256_hex},
};

/// Replies that opt out, in lower case.
const OPT_OUT_REPLIES: [&str; 7] = ["td", "t", "r", "n", "stop", "退订", "拒收"];

pub(crate) static KIND: KindInfo = KindInfo {
    name: "aliyun_sms",
    title: "Aliyun SMS",
    mode: Mode::Send,
    address: AddressType::Phone,
    settings: &[
        FieldInfo::new("access_key_id", "The AccessKey ID")
            .required()
            .secret(),
        FieldInfo::new("access_key_secret", "The AccessKey secret")
            .required()
            .secret(),
        FieldInfo::new("sign_name", "The approved signature (签名)").required(),
        FieldInfo::new(
            "callback_token",
            "The `token` parameter of the callback URL",
        )
        .secret(),
        FieldInfo::ENDPOINT,
        FieldInfo::TIMEOUT,
    ],
    content: &[
        FieldInfo::new("template_code", "The approved template, such as SMS_1234")
            .required()
            .at_most(64),
        FieldInfo::new("params", "The template's variables")
            .of_type(FieldType::Map)
            .at_most(1_500),
    ],
    open,
};

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    Ok(Arc::new(AliyunSms {
        http: Http::vendor(settings, "https://dysmsapi.aliyuncs.com/")?,
        key_id: settings.secret("access_key_id")?,
        key: settings.secret("access_key_secret")?,
        sign_name: settings.text("sign_name")?,
        callback_token: settings.optional_secret("callback_token")?,
    }))
}

struct AliyunSms {
    http: Http,
    key_id: Secret,
    key: Secret,
    sign_name: String,
    callback_token: Option<Secret>,
}

impl AliyunSms {
    async fn call(
        &self,
        action: &str,
        query: &[(&str, &str)],
        form: String,
    ) -> Result<Reply, ChannelError> {
        let (host, hash) = (self.http.authority(), sha256_hex(form.as_bytes()));
        let (date, nonce) = (
            clock::rfc3339(clock::now()),
            format!("{:032x}", rand::random::<u128>()),
        );
        let signed = AliyunRequest {
            query: query.iter().copied().collect(),
            headers: BTreeMap::from([
                ("content-type", "application/x-www-form-urlencoded"),
                ("host", host),
                ("x-acs-action", action),
                ("x-acs-content-sha256", hash.as_str()),
                ("x-acs-date", date.as_str()),
                ("x-acs-signature-nonce", nonce.as_str()),
                ("x-acs-version", "2017-05-25"),
            ]),
            body: form.as_bytes(),
        };
        let mut request = self
            .http
            .post(&format!("?{}", signed.query_string()))
            .header("accept", "application/json")
            .header(
                "authorization",
                signed.authorization(&self.key_id, &self.key),
            );
        for (name, value) in signed.headers {
            request = request.header(name, value);
        }
        self.http.call(request.body(form)).await
    }

    /// Sends messages of one template. `Some(reason)`: one of them made Aliyun reject the call.
    async fn send_part(
        &self,
        key: &str,
        messages: &[&Message],
    ) -> Result<Option<&'static str>, ChannelError> {
        let list = |value: &dyn Fn(&Message) -> Value| {
            messages
                .iter()
                .map(|message| value(message))
                .collect::<Value>()
                .to_string()
        };
        let form = form_urlencoded::Serializer::new(String::new())
            .append_pair("PhoneNumberJson", &list(&|message| json!(message.address)))
            .append_pair("SignNameJson", &list(&|_| json!(self.sign_name)))
            .append_pair(
                "TemplateParamJson",
                &list(&|message| message.content.object("params").into()),
            )
            .finish();
        let query = [
            ("OutId", key),
            ("TemplateCode", messages[0].content.text("template_code")),
        ];
        let reply = self.call("SendBatchSms", &query, form).await?;
        let body = reply.json()?;
        let reason = match body["Code"].as_str().unwrap_or_default() {
            "OK" => return Ok(None),
            // A call that got an ID may have been sent in part.
            _ if body["BizId"].as_str().is_some_and(|id| !id.is_empty()) => {
                return Err(ChannelError::Unknown(
                    "Aliyun reported a partial failure".to_owned(),
                ));
            }
            "isv.MOBILE_NUMBER_ILLEGAL" => "bad_address",
            "isv.BUSINESS_LIMIT_CONTROL" => "service_cap",
            "isv.PARAM_LENGTH_LIMIT" => "too_long",
            "isv.BLACK_KEY_CONTROL_LIMIT" => "rejected",
            code => return Err(classify(code, &reply)),
        };
        Ok(Some(reason))
    }

    /// The messages to `phone` on `date`. One page suffices: a number gets at most 50 a day.
    async fn details(
        &self,
        phone: &str,
        date: chrono::NaiveDate,
    ) -> Result<Vec<Value>, ChannelError> {
        let date = date.format("%Y%m%d").to_string();
        let query = [
            ("PhoneNumber", phone),
            ("SendDate", date.as_str()),
            ("PageSize", "50"),
            ("CurrentPage", "1"),
        ];
        let reply = self.call("QuerySendDetails", &query, String::new()).await?;
        let body = reply.json()?;
        match body["Code"].as_str().unwrap_or_default() {
            "OK" => {
                let details = body["SmsSendDetailDTOs"]["SmsSendDetailDTO"].as_array();
                Ok(details.cloned().unwrap_or_default())
            }
            "isv.MOBILE_NUMBER_ILLEGAL" => Ok(Vec::new()),
            code => Err(classify(code, &reply)),
        }
    }

    async fn status(&self, batch: &Batch, phone: &str) -> Result<Option<Status>, ChannelError> {
        let first = clock::china_date(clock::from_micros(batch.time_us));
        let today = clock::china_date(clock::now());
        // A batch that was retried may have left on the next day.
        for date in first
            .iter_days()
            .take(2)
            .filter(|date| *date <= today.max(first))
        {
            let details = self.details(phone, date).await?;
            if let Some(detail) = details.iter().find(|detail| detail["OutId"] == batch.key) {
                return Ok(Some(match detail["SendStatus"].as_u64() {
                    Some(2) => Status::Failed("undelivered".to_owned()),
                    Some(3) => Status::Delivered,
                    _ => Status::Accepted,
                }));
            }
        }
        Ok(None)
    }
}

/// Classifies a code that concerns the whole call. Aliyun's `Message` can quote a number.
fn classify(code: &str, reply: &Reply) -> ChannelError {
    let is_code = code.len() <= 64
        && code
            .bytes()
            .all(|b| b.is_ascii_alphabetic() || b"._".contains(&b));
    if code.is_empty() || !is_code {
        let unknown = ChannelError::Unknown("Aliyun's response has no valid code".to_owned());
        return reply.check_status().err().unwrap_or(unknown);
    }
    let reason = format!("Aliyun responded with {code}");
    let advice = match code {
        _ if code.starts_with("Throttling") || code == "SignatureNonceUsed" => {
            return ChannelError::retry_after(Duration::from_secs(1), reason);
        }
        _ if code == "isp.SYSTEM_ERROR" || reply.status.is_server_error() => {
            return ChannelError::Unknown(reason);
        }
        "isv.AMOUNT_NOT_ENOUGH" | "isv.OUT_OF_SERVICE" => "top up the account",
        "isv.DAY_LIMIT_CONTROL" | "isv.MONTH_LIMIT_CONTROL" => "raise the account's sending limit",
        "isv.SMS_SIGNATURE_ILLEGAL" => "set `sign_name` to an approved signature",
        "isv.SMS_TEMPLATE_ILLEGAL" => "set `template_code` to an approved template",
        "isv.TEMPLATE_MISSING_PARAMETERS" | "isv.INVALID_JSON_PARAM" => {
            "set every variable of the template in `params`"
        }
        "isp.RAM_PERMISSION_DENY" => "give the AccessKey permission to send SMS",
        "SignatureDoesNotMatch" | "InvalidAccessKeyId.NotFound" => "check the AccessKey",
        "InvalidTimeStamp.Expired" => "correct the coordinator's clock",
        _ => "look the code up in Aliyun's documentation",
    };
    ChannelError::Fatal(format!("{reason}: {advice}"))
}

/// The event in one entry of a pushed `SmsReport` or `SmsUp`.
fn event(entry: &Value) -> Option<CallbackEvent> {
    let address = mainland_mobile(entry["phone_number"].as_str()?)?;
    let Some(delivered) = entry["success"].as_bool() else {
        let reply = entry["content"].as_str()?.trim().to_lowercase();
        return OPT_OUT_REPLIES
            .contains(&reply.as_str())
            .then_some(CallbackEvent::OptOut { address });
    };
    let key = entry["out_id"].as_str().filter(|key| !key.is_empty())?;
    Some(CallbackEvent::Receipt {
        target: ReceiptTarget::Batch(key.to_owned()),
        address: Some(address),
        status: if delivered {
            Status::Delivered
        } else {
            Status::Failed("undelivered".to_owned())
        },
    })
}

#[async_trait]
impl Channel for AliyunSms {
    fn limits(&self) -> Limits {
        Limits {
            people_per_call: 100,
            rates: vec![Rate {
                calls: 1_000,
                per: Duration::from_secs(1),
            }],
            can_look_up: true,
            ..Limits::default()
        }
    }

    fn normalize(&self, address: &str) -> Option<String> {
        mainland_mobile(address)
    }

    async fn test(&self) -> Result<(), ChannelError> {
        let details = self
            .details("13800138000", clock::china_date(clock::now()))
            .await;
        details.map(drop).map_err(ChannelError::repeatable)
    }

    /// Makes one call for each template, and halves a call that one of its numbers made fail.
    async fn send(&self, batch: &Batch) -> Result<Sent, ChannelError> {
        let mut by_template = BTreeMap::<_, Vec<usize>>::new();
        for (index, message) in batch.messages.iter().enumerate() {
            by_template
                .entry(message.content.text("template_code"))
                .or_default()
                .push(index);
        }
        let mut parts: Vec<_> = by_template.into_values().collect();
        let mut sent = Sent::all(batch, Status::Failed("not_sent".to_owned()), None);
        let mut has_sent = false;
        while let Some(mut part) = parts.pop() {
            let messages: Vec<_> = part.iter().map(|index| &batch.messages[*index]).collect();
            let status = match self.send_part(&batch.key, &messages).await {
                Ok(None) => Status::Accepted,
                Ok(Some(_)) if part.len() > 1 => {
                    parts.push(part.split_off(part.len() / 2));
                    parts.push(part);
                    continue;
                }
                Ok(Some(reason)) => Status::Failed(reason.to_owned()),
                Err(ChannelError::Unknown(_)) if part.len() < batch.messages.len() => {
                    Status::Unknown
                }
                // An error would claim that no message of the batch has left.
                Err(_) if has_sent => break,
                Err(error) => return Err(error),
            };
            has_sent |= matches!(status, Status::Accepted | Status::Unknown);
            for index in part {
                sent.statuses[index] = status.clone();
            }
        }
        Ok(sent)
    }

    async fn look_up(
        &self,
        batch: &Batch,
        _reference: Option<&str>,
    ) -> Result<Vec<Option<Status>>, ChannelError> {
        let mut statuses = Vec::with_capacity(batch.messages.len());
        for message in &batch.messages {
            let status = self.status(batch, &message.address).await;
            statuses.push(status.map_err(ChannelError::repeatable)?);
        }
        Ok(statuses)
    }

    /// Aliyun does not sign its pushes, so the callback URL carries a secret.
    fn callback(&self, request: &Callback) -> Result<CallbackReply, ChannelError> {
        let given = request.parameter("token").unwrap_or_default();
        let matches =
            |token: &Secret| constant_time_eq(token.expose().as_bytes(), given.as_bytes());
        if !self.callback_token.as_ref().is_some_and(matches) {
            return Err(ChannelError::Invalid(
                "the callback's token is not valid".to_owned(),
            ));
        }
        let entries: Vec<Value> = serde_json::from_slice(&request.body)
            .map_err(|_| ChannelError::Invalid("the body must be a JSON array".to_owned()))?;
        Ok(CallbackReply {
            content_type: "application/json",
            body: r#"{"code":0,"msg":"OK"}"#.to_owned(),
            events: entries.iter().filter_map(event).collect(),
        })
    }
}
