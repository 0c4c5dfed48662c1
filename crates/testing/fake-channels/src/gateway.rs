//! The services behind request templates, told apart by path: a CRM under `/contacts/`, Tencent
//! Cloud SMS, Twilio, and the robots of DingTalk and Feishu. It verifies no signature.
//!
//! The functions make the bodies of their callbacks.

use std::collections::{BTreeMap, BTreeSet};

use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

use crate::{Request, Response, Service};

/// The double's settings, and its record.
#[derive(Debug, Default)]
pub struct Gateway {
    /// Setting: the addresses for which a request fails.
    pub rejected_addresses: BTreeSet<String>,
    /// The last request.
    pub last: Option<Request>,
    /// The address of each message that took effect.
    pub recipients: Vec<String>,
    /// The body of the last `PUT` for each contact of the CRM.
    pub contacts: BTreeMap<String, Value>,
}

impl Gateway {
    fn accepts(&mut self, address: Option<&str>) -> bool {
        let is_rejected = address.is_some_and(|one| self.rejected_addresses.contains(one));
        self.recipients
            .extend(address.filter(|_| !is_rejected).map(str::to_owned));
        !is_rejected
    }

    fn tencent(&mut self, body: &Value) -> Value {
        if body["TemplateParamSet"].to_string().contains("://") {
            let code = "InvalidParameterValue.ProhibitedUseUrlInTemplateParameter";
            return json!({"Error": {"Code": code}});
        }
        let status = if self.accepts(body["PhoneNumberSet"][0].as_str()) {
            json!({"Code": "Ok", "SerialNo": format!("99:{}", self.recipients.len())})
        } else {
            json!({"Code": "InvalidParameterValue.IncorrectPhoneNumber", "SerialNo": ""})
        };
        json!({"SendStatusSet": [status]})
    }

    /// Tencent's receipt for the last message to a mainland `mobile`: `SUCCESS` or `FAIL`.
    pub fn tencent_receipt(&self, mobile: &str, status: &str) -> String {
        let index = self.recipients.iter().rposition(|to| to.ends_with(mobile));
        let sid = format!("99:{}", index.map_or(0, |index| index + 1));
        json!([{"nationcode": "86", "mobile": mobile, "report_status": status, "sid": sid}])
            .to_string()
    }

    fn contact(&mut self, request: &Request, address: String) -> u16 {
        match request.method.as_str() {
            "DELETE" => return self.contacts.remove(&address).map_or(404, |_| 204),
            _ if self.rejected_addresses.contains(&address) => return 422,
            "PUT" => drop(self.contacts.insert(address, request.json())),
            _ => self.recipients.push(address),
        }
        200
    }
}

impl Service for Gateway {
    fn handle(&mut self, request: &Request) -> Response {
        self.last = Some(request.clone());
        let body = request.json();
        let path = request.path.as_str();
        if let Some(address) = path.strip_prefix("/contacts/") {
            let address = percent_decode_str(address).decode_utf8_lossy().into_owned();
            Response::empty(self.contact(request, address))
        } else if path.starts_with("/2010-04-01/Accounts/") {
            if self.accepts(request.form().get("To").map(String::as_str)) {
                Response::json(&json!({"status": "queued", "error_code": null})).with_status(201)
            } else {
                Response::json(&json!({"code": 21211, "status": 400})).with_status(400)
            }
        } else if path == "/robot/send" {
            let is_sent = self.accepts(body["at"]["atUserIds"][0].as_str());
            Response::json(&json!({"errcode": if is_sent { 0 } else { 430_102 }}))
        } else if path.starts_with("/open-apis/bot/v2/hook/") {
            let text = body["content"]["text"].as_str().unwrap_or_default();
            let is_sent = self.accepts(text.split('"').nth(1));
            Response::json(&json!({"code": if is_sent { 0 } else { 19_024 }}))
        } else if request.header("x-tc-version") == "2021-01-11" {
            Response::json(&json!({"Response": self.tencent(&body)}))
        } else {
            Response::empty(404)
        }
    }
}

/// Tencent's callback for a reply from a mainland `mobile`.
pub fn tencent_reply(mobile: &str, text: &str) -> String {
    json!({"nationcode": "86", "mobile": mobile, "sign": "S", "text": text}).to_string()
}

/// Twilio's callback for a reply.
pub fn twilio_reply(from: &str, text: &str) -> String {
    form_urlencoded::Serializer::new(String::new())
        .extend_pairs([("SmsStatus", "received"), ("From", from), ("Body", text)])
        .finish()
}

/// The query and the body of Twilio's callback about the message that `sent` has created. `None`
/// if that request had no `StatusCallback`.
pub fn twilio_receipt(sent: &Request, status: &str, code: &str) -> Option<(String, String)> {
    let form = sent.form();
    let (_, query) = form.get("StatusCallback")?.split_once('?')?;
    let body = form_urlencoded::Serializer::new(String::new())
        .append_pair("To", form.get("To")?)
        .append_pair("MessageStatus", status)
        .append_pair("ErrorCode", code)
        .finish();
    Some((query.to_owned(), body))
}
