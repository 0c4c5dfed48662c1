//! The replies and receipts of SMS gateways, which a token in the callback URL authenticates.

use std::collections::BTreeMap;

use serde_json::{Map, Value};
use tagma_core::message;
use url::Url;

use crate::{
    Callback, CallbackEvent, CallbackReply, ChannelError, ReceiptTarget, ReplyMeaning, Secret,
    SendOptions, Status, TextReply,
    callback::URL_TOKEN,
    kinds::phone,
    settings::{Settings, scalar},
    signature::sha256_hex,
};

/// Twilio's default and maximum for the time that a message waits in its queue.
const TWILIO_QUEUE_SECONDS: u64 = 36_000;

/// The form of a gateway's callbacks.
pub(super) enum Format {
    Tencent,
    Twilio,
    Custom(ReplyFields),
}

/// Where the callbacks of an `http` channel have a reply.
pub(super) struct ReplyFields {
    address: String,
    text: String,
    response: String,
    /// Whether a number without `+` may start with its calling code.
    is_international: bool,
}

/// The receiver of one channel's callbacks.
pub(super) struct Callbacks {
    token: Option<Secret>,
    format: Format,
}

impl Callbacks {
    pub(super) fn new(settings: &Settings<'_>, format: Format) -> Result<Self, ChannelError> {
        let token = settings.optional_secret(URL_TOKEN.name)?;
        Ok(Self { token, format })
    }

    pub(super) fn receive(&self, request: &Callback) -> Result<CallbackReply, ChannelError> {
        request.check_token(self.token.as_ref())?;
        let (content_type, body, events) = match &self.format {
            Format::Tencent => (
                "application/json",
                r#"{"result":0,"errmsg":"OK"}"#,
                tencent_events(&request.body)?,
            ),
            // Twilio would send any other text to the person.
            Format::Twilio => (
                "text/xml",
                "<Response/>",
                Vec::from_iter(twilio_event(&form_fields(request))),
            ),
            Format::Custom(fields) => (
                fields.content_type(),
                fields.response.as_str(),
                fields.events(request)?,
            ),
        };
        Ok(CallbackReply {
            content_type,
            body: body.to_owned(),
            events,
        })
    }

    /// The ID by which receipts will name the message that `response` accepts. The caller stores
    /// it until the receipt arrives, so a channel without callbacks gets none.
    pub(super) fn reference(&self, response: &[u8]) -> Option<String> {
        if !matches!(self.format, Format::Tencent) || self.token.is_none() {
            return None;
        }
        let response: Value = serde_json::from_slice(response).ok()?;
        tencent_reference(&response["Response"]["SendStatusSet"][0]["SerialNo"])
    }

    /// Adds the fields for expiry and receipts to the form of a request to Twilio.
    pub(super) fn extend_form(&self, form: &mut String, message: &str, options: &SendOptions) {
        if !matches!(self.format, Format::Twilio) {
            return;
        }
        let mut form = form_urlencoded::Serializer::for_suffix(form, 0);
        let seconds = options.valid_for.map(|time| time.as_secs().max(1));
        if let Some(seconds) = seconds.filter(|&seconds| seconds < TWILIO_QUEUE_SECONDS) {
            form.append_pair("ValidityPeriod", &seconds.to_string());
        }
        if let (Some(url), Some(token)) = (&options.callback_url, &self.token) {
            let query = [("token", token.expose()), ("message", message)];
            if let Ok(url) = Url::parse_with_params(url, query) {
                form.append_pair("StatusCallback", url.as_str());
            }
        }
    }
}

/// The fields of the query, and of the body as a form.
fn form_fields(request: &Callback) -> BTreeMap<String, String> {
    let query = form_urlencoded::parse(request.query.as_bytes());
    let body = form_urlencoded::parse(&request.body);
    query.into_owned().chain(body.into_owned()).collect()
}

/// Tencent does not document what a serial number is made of, and a reference holds no address.
fn tencent_reference(serial: &Value) -> Option<String> {
    let serial = serial.as_str().filter(|serial| !serial.is_empty())?;
    Some(sha256_hex(serial.as_bytes())[..24].to_owned())
}

/// Receipts arrive as an array, and a reply as one object.
fn tencent_events(body: &[u8]) -> Result<Vec<CallbackEvent>, ChannelError> {
    if body.trim_ascii().is_empty() {
        return Ok(Vec::new());
    }
    match serde_json::from_slice::<Value>(body) {
        Ok(Value::Array(entries)) => Ok(entries.iter().filter_map(tencent_event).collect()),
        Ok(entry) => Ok(Vec::from_iter(tencent_event(&entry))),
        Err(_) => Err(ChannelError::Invalid("the body is not valid JSON".into())),
    }
}

fn tencent_event(entry: &Value) -> Option<CallbackEvent> {
    let country = scalar(&entry["nationcode"]).filter(|code| !code.is_empty());
    let country = country.unwrap_or_else(|| "86".to_owned());
    let number = format!("+{country}{}", scalar(&entry["mobile"])?);
    let address = phone::international(&number, "")?;
    let status = match entry["report_status"].as_str() {
        Some("SUCCESS") => Status::Delivered,
        Some(_) => Status::Failed("undelivered".to_owned()),
        None => {
            let text = entry["text"].as_str()?;
            return Some(TextReply::new(address, text, scalar(&entry["time"])).into());
        }
    };
    Some(CallbackEvent::Receipt {
        target: ReceiptTarget::Reference(tencent_reference(&entry["sid"])?),
        address: Some(address),
        status,
    })
}

fn twilio_event(fields: &BTreeMap<String, String>) -> Option<CallbackEvent> {
    let field = |name: &str| fields.get(name).map_or("", String::as_str);
    let status = match (field("MessageStatus"), field("ErrorCode")) {
        ("" | "received", _) => {
            let address = phone::international(field("From"), "")?;
            let mut reply =
                TextReply::new(address, field("Body"), fields.get("MessageSid").cloned());
            // This covers the keywords that the account has defined.
            if field("OptOutType") == "STOP" {
                reply.meaning = ReplyMeaning::Refusal;
            }
            return Some(reply.into());
        }
        ("delivered" | "read", _) => Status::Delivered,
        ("sent", _) => Status::Accepted,
        ("failed" | "undelivered", "21610") => Status::Failed("blocked".to_owned()),
        ("failed" | "undelivered" | "canceled", _) => Status::Failed("undelivered".to_owned()),
        _ => return None,
    };
    Some(CallbackEvent::Receipt {
        target: ReceiptTarget::Message(fields.get("message")?.clone()),
        address: phone::international(field("To"), ""),
        status,
    })
}

impl ReplyFields {
    /// `None` if the channel receives no replies.
    pub(super) fn of(settings: &Settings<'_>) -> Result<Option<Self>, ChannelError> {
        let keys = [URL_TOKEN.name, "reply_address", "reply_text"];
        if keys.iter().all(|key| settings.optional(key).is_none()) {
            return Ok(None);
        }
        settings.text(URL_TOKEN.name)?;
        Ok(Some(Self {
            address: settings.text("reply_address")?,
            text: settings.text("reply_text")?,
            response: settings.optional("reply_response").unwrap_or_default(),
            is_international: settings.optional("sms").as_deref() == Some("international"),
        }))
    }

    fn content_type(&self) -> &'static str {
        if self.response.starts_with('{') {
            "application/json"
        } else {
            "text/plain; charset=utf-8"
        }
    }

    /// A request without a reply is an error, so that a misspelled name loses no opt-out unnoticed.
    fn events(&self, request: &Callback) -> Result<Vec<CallbackEvent>, ChannelError> {
        let body = serde_json::from_slice(&request.body).unwrap_or_else(|_| form_as_json(request));
        let mut replies = Vec::new();
        self.collect(&body, &mut replies);
        // Gateways check the URL with a request that has only the token.
        if replies.is_empty() && form_fields(request).len() > 1 {
            return Err(ChannelError::Invalid(message!(
                "callback_without_reply",
                "the request lacks the fields that `reply_address` and `reply_text` name"
            )));
        }
        let events = replies.into_iter().map(|(address, text)| {
            let is_bare = address.bytes().all(|byte| byte.is_ascii_digit());
            CallbackEvent::Reply(TextReply {
                may_lack_plus: self.is_international && is_bare,
                ..TextReply::new(address, &text, None)
            })
        });
        Ok(events.collect())
    }

    /// Finds the address and text of each object that has both. The parser limits the depth.
    fn collect(&self, value: &Value, replies: &mut Vec<(String, String)>) {
        let field = |name: &str| scalar(value.get(name)?);
        let address = field(&self.address).filter(|address| !address.trim().is_empty());
        if let (Some(address), Some(text)) = (address, field(&self.text)) {
            replies.push((address.trim().to_owned(), text));
        }
        let entries = value.as_object().into_iter().flat_map(Map::values);
        for child in value.as_array().into_iter().flatten().chain(entries) {
            self.collect(child, replies);
        }
    }
}

/// Some gateways put JSON in one field of a form.
fn form_as_json(request: &Callback) -> Value {
    let entry = |(name, text): (String, String)| match serde_json::from_str::<Value>(&text) {
        Ok(json @ (Value::Array(_) | Value::Object(_))) => (name, json),
        _ => (name, Value::String(text)),
    };
    Value::Object(form_fields(request).into_iter().map(entry).collect())
}
