//! The `aliyun_sms` kind: Alibaba Cloud's template SMS to mainland China.
//!
//! A send is not idempotent. The batch's key is its `OutId`, by which look-ups and reports find it.
//!
//! A call has one number. Aliyun does not document whether a call that it rejects because of one
//! number reaches the others, so such a call could neither be repeated nor counted as failed.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use async_trait::async_trait;
use serde_json::{Value, json};

use super::{clock, phone::mainland_mobile};
use crate::{
    AddressType, Batch, Callback, CallbackEvent, CallbackReply, Channel, ChannelError, FieldInfo,
    FieldType, KindInfo, Limits, Medium, Message, Mode, Rate, ReceiptTarget, Secret, Sent, Status,
    TextReply, VariableLimit,
    callback::{URL_TOKEN, VENDOR_HANDLES_REPLIES},
    http::{Http, Reply},
    settings::{Settings, scalar},
    signature::{AliyunRequest, sha256_hex},
    variables::VARIABLE_CHARS,
};

/// The limit in a link is unconfirmed, so it only causes a warning.
const VARIABLES: VariableLimit = VariableLimit {
    chars_max: 35,
    is_certain: true,
    link_chars_max: Some(8),
};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "aliyun_sms",
    title: "Aliyun SMS",
    mode: Mode::Send,
    medium: Medium::Sms,
    address: AddressType::Phone,
    settings: &[
        FieldInfo::new("access_key_id", "The AccessKey ID")
            .required()
            .secret(),
        FieldInfo::new("access_key_secret", "The AccessKey secret")
            .required()
            .secret(),
        FieldInfo::new("sign_name", "The approved signature (签名)").required(),
        VARIABLE_CHARS,
        URL_TOKEN,
        VENDOR_HANDLES_REPLIES,
        FieldInfo::new(
            "account",
            "A name for the Aliyun account; channels with the same name share opt-outs",
        ),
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
        crate::sms::TEMPLATE_TEXT,
    ],
    open,
};

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    Ok(Arc::new(AliyunSms {
        http: Http::vendor(settings, "https://dysmsapi.aliyuncs.com/")?,
        key_id: settings.secret("access_key_id")?,
        key: settings.secret("access_key_secret")?,
        sign_name: settings.text("sign_name")?,
        callback_token: settings.optional_secret(URL_TOKEN.name)?,
        account: settings.optional("account").unwrap_or_default(),
        variables: VARIABLES.unless_set(settings),
    }))
}

struct AliyunSms {
    http: Http,
    key_id: Secret,
    key: Secret,
    sign_name: String,
    callback_token: Option<Secret>,
    account: String,
    variables: VariableLimit,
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

    async fn send_one(&self, key: &str, message: &Message) -> Result<Status, ChannelError> {
        let params = message.content.object("params");
        let form = form_urlencoded::Serializer::new(String::new())
            .append_pair("PhoneNumberJson", &json!([message.address]).to_string())
            .append_pair("SignNameJson", &json!([self.sign_name]).to_string())
            .append_pair("TemplateParamJson", &json!([params]).to_string())
            .finish();
        let query = [
            ("OutId", key),
            ("TemplateCode", message.content.text("template_code")),
        ];
        let reply = self.call("SendBatchSms", &query, form).await?;
        let body = reply.json()?;
        let code = body["Code"].as_str().unwrap_or_default();
        let failed = |reason: &str| Ok(Status::Failed(reason.to_owned()));
        // A value can come from the person's tags, or be the same in every message.
        let bad_value = |reason| {
            let problem = format!("Aliyun responded with {code}: check the values in `params`");
            Err(ChannelError::rejected(reason, &problem))
        };
        match code {
            "OK" => Ok(Status::Accepted),
            _ if body["BizId"].as_str().is_some_and(|id| !id.is_empty()) => Err(
                ChannelError::Unknown("Aliyun reported both an error and a message ID".into()),
            ),
            "isv.MOBILE_NUMBER_ILLEGAL" => failed("bad_address"),
            "isv.BUSINESS_LIMIT_CONTROL" => failed("service_cap"),
            "isv.PARAM_LENGTH_LIMIT" => bad_value("too_long"),
            "isv.BLACK_KEY_CONTROL_LIMIT" => bad_value("rejected"),
            "isv.TEMPLATE_PARAMS_ILLEGAL"
            | "isv.PARAM_NOT_SUPPORT_URL"
            | "isv.INVALID_JSON_PARAM" => bad_value("bad_value"),
            "isv.TEMPLATE_MISSING_PARAMETERS" if params.values().any(|value| value == "") => {
                bad_value("bad_value")
            }
            _ => Err(classify(code, &reply)),
        }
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
        let unknown = ChannelError::Unknown("Aliyun's response has no valid code".into());
        return reply.check_status().err().unwrap_or(unknown);
    }
    let reason = format!("Aliyun responded with {code}");
    let advice = match code {
        _ if code.starts_with("Throttling") || code == "SignatureNonceUsed" => {
            return ChannelError::retry_after(Duration::from_secs(1), reason);
        }
        "isp.RAM_PERMISSION_DENY" | "Forbidden.RAM" => "give the AccessKey permission to send SMS",
        // The prefix `isp` marks a fault of the platform, and `isv` one of the request.
        _ if code.starts_with("isp.") || reply.status.is_server_error() => {
            return ChannelError::Unknown(reason.into());
        }
        "isv.AMOUNT_NOT_ENOUGH" | "isv.OUT_OF_SERVICE" => "top up the account",
        "isv.DAY_LIMIT_CONTROL" | "isv.MONTH_LIMIT_CONTROL" => "raise the account's sending limit",
        "isv.SMS_SIGNATURE_ILLEGAL" | "isv.SMS_SIGN_ILLEGAL" | "isv.SIGN_NAME_ILLEGAL" => {
            "set `sign_name` to an approved signature"
        }
        "isv.SMS_TEMPLATE_ILLEGAL" => "set `template_code` to an approved template",
        "isv.TEMPLATE_MISSING_PARAMETERS" => "set every variable of the template in `params`",
        "isv.DENY_IP_RANGE" => "allow the coordinators' public IP addresses in the account",
        "isv.ACCOUNT_NOT_EXISTS"
        | "isv.ACCOUNT_ABNORMAL"
        | "isv.PRODUCT_UN_SUBSCRIPT"
        | "isv.PRODUCT_UNSUBSCRIBE" => "check that the account's SMS service is active",
        _ if code == "SignatureDoesNotMatch" || code.starts_with("InvalidAccessKeyId") => {
            "check the AccessKey"
        }
        "InvalidTimeStamp.Expired" => "correct the coordinator's clock",
        _ if code.starts_with("isv.") || reply.status.is_client_error() => {
            return ChannelError::Rejected(format!("{reason}: look it up in its documentation"));
        }
        _ => return ChannelError::Unknown(reason.into()),
    };
    ChannelError::Fatal(format!("{reason}: {advice}").into())
}

/// The event in one entry of a pushed `SmsReport` or `SmsUp`.
fn event(entry: &Value) -> Option<CallbackEvent> {
    let address = mainland_mobile(entry["phone_number"].as_str()?)?;
    let Some(delivered) = entry["success"].as_bool() else {
        let id = scalar(&entry["sequence_id"]).or_else(|| scalar(&entry["send_time"]));
        return Some(TextReply::new(address, entry["content"].as_str()?, id).into());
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
            people_per_call: 1,
            concurrent_calls: 64,
            rates: vec![Rate {
                calls: 1_000,
                per: Duration::from_secs(1),
            }],
            variables: Some(self.variables),
            can_look_up: true,
            ..Limits::default()
        }
    }

    fn normalize(&self, address: &str) -> Option<String> {
        mainland_mobile(address)
    }

    /// An account has many AccessKeys, so the key does not identify it.
    fn account(&self) -> Option<String> {
        let host = self.http.authority();
        let host = if host.ends_with(".aliyuncs.com") {
            ""
        } else {
            host
        };
        Some(format!("aliyun/{host}/{}", self.account))
    }

    async fn test(&self) -> Result<(), ChannelError> {
        let details = self
            .details("13800138000", clock::china_date(clock::now()))
            .await;
        details.map(drop).map_err(ChannelError::repeatable)
    }

    async fn send(&self, batch: &Batch) -> Result<Sent, ChannelError> {
        let [message] = batch.messages.as_slice() else {
            return Err(ChannelError::Invalid(
                "a call must have exactly one message".into(),
            ));
        };
        let status = self.send_one(&batch.key, message).await?;
        Ok(Sent::all(batch, status, None))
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
        request.check_token(self.callback_token.as_ref())?;
        // Aliyun's console checks the URL with a request that has no body.
        let entries: Vec<Value> = if request.body.trim_ascii().is_empty() {
            Vec::new()
        } else {
            serde_json::from_slice(&request.body)
                .map_err(|_| ChannelError::Invalid("the body must be a JSON array".into()))?
        };
        Ok(CallbackReply {
            content_type: "application/json",
            body: r#"{"code":0,"msg":"成功"}"#.to_owned(),
            events: entries.iter().filter_map(event).collect(),
        })
    }
}
