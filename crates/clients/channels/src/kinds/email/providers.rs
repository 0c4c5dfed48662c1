//! The JSON notifications of Amazon SES, SendGrid and Mailgun.

use serde_json::Value;
use url::Url;

use super::{feedback::Feedback, message_id::unverified, smtp_reply::SmtpReply};
use crate::{CallbackEvent, ChannelError, Environment, wechat::api::items};

/// The events in a notification. Other types are ignored, also "delivered": it only
/// means that the next server accepted the message, and a bounce can follow.
pub(super) fn events(body: &Value) -> Result<Vec<CallbackEvent>, ChannelError> {
    if let Some(entries) = body.as_array() {
        let events = entries
            .iter()
            .flat_map(|one| [sendgrid(one), earlier_opt_out(one, "email")]);
        Ok(events.flatten().collect())
    } else if body["event-data"].is_object() {
        let event = &body["event-data"];
        let events = [mailgun(event), earlier_opt_out(event, "recipient")];
        Ok(events.into_iter().flatten().collect())
    } else if body["Type"].is_string() {
        // SNS also forwards plain text, such as SES's test of the topic.
        let message = serde_json::from_str(text(&body["Message"]));
        Ok(ses(&message.unwrap_or(Value::Null)))
    } else if body["mail"].is_object() {
        Ok(ses(body))
    } else {
        Err(ChannelError::Invalid(
            "the JSON must be a notification of Amazon SES, SendGrid or Mailgun".into(),
        ))
    }
}

/// The URL that confirms a subscription to an SNS topic, if `body` announces one.
pub(super) fn subscription_url(
    body: &Value,
    environment: &Environment,
) -> Result<Option<Url>, ChannelError> {
    if body["Type"] != "SubscriptionConfirmation" {
        return Ok(None);
    }
    sns_url(text(&body["SubscribeURL"]), environment).map(Some)
}

/// A URL in a message of SNS, if it is SNS's own or has an allowed host.
pub(super) fn sns_url(url: &str, environment: &Environment) -> Result<Url, ChannelError> {
    match Url::parse(url) {
        Ok(url) if is_sns(&url) => Ok(url),
        _ => environment.check_url(url),
    }
}

/// The region must look like `eu-west-1`, because S3 gives its customers names such as
/// `sns.s3-eu-west-1.amazonaws.com`.
fn is_sns(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default();
    let region = host.strip_suffix(".cn").unwrap_or(host);
    let region = region.strip_suffix(".amazonaws.com");
    let region = region.and_then(|rest| rest.strip_prefix("sns."));
    let is_region = |name: &str| match name.as_bytes() {
        [
            b'a'..=b'z',
            b'a'..=b'z',
            b'-',
            middle @ ..,
            b'-',
            b'1'..=b'9',
        ] => middle.iter().all(|b| b.is_ascii_lowercase() || *b == b'-'),
        _ => false,
    };
    url.scheme() == "https" && url.port().is_none() && region.is_some_and(is_region)
}

fn ses(event: &Value) -> Vec<CallbackEvent> {
    let kind = event["notificationType"].as_str();
    let (bounce, complaint) = (&event["bounce"], &event["complaint"]);
    let (feedback, recipients) = match kind.unwrap_or(text(&event["eventType"])) {
        "Bounce" if bounce["bounceType"] == "Permanent" => {
            (Feedback::HardBounce, &bounce["bouncedRecipients"])
        }
        // SES reports an automatic reply as a general, transient bounce without a status.
        "Bounce"
            if bounce["bounceSubType"] == "General"
                && bounce["bouncedRecipients"][0]["status"].is_null() =>
        {
            return Vec::new();
        }
        "Bounce" => (Feedback::SoftBounce, &bounce["bouncedRecipients"]),
        "Complaint"
            if !["not-spam", "auth-failure"]
                .contains(&text(&complaint["complaintFeedbackType"])) =>
        {
            (Feedback::Complaint, &complaint["complainedRecipients"])
        }
        _ => return Vec::new(),
    };
    let mut headers = items(&event["mail"]["headers"]).iter();
    let header = headers.find(|one| text(&one["name"]).eq_ignore_ascii_case("Message-ID"));
    let message = header.and_then(|header| unverified(text(&header["value"])));
    let addresses = items(recipients)
        .iter()
        .map(|one| text(&one["emailAddress"]));
    let events = addresses.filter_map(|address| feedback.event(address, message.clone()));
    events.collect()
}

/// SendGrid and Mailgun drop a message to an address that has unsubscribed with them.
fn earlier_opt_out(event: &Value, address_key: &str) -> Option<CallbackEvent> {
    match text(&event["reason"]) {
        "Unsubscribed Address" | "suppress-unsubscribe" => {
            Feedback::OptOut.event(text(&event[address_key]), None)
        }
        _ => None,
    }
}

fn sendgrid(event: &Value) -> Option<CallbackEvent> {
    let feedback = match text(&event["event"]) {
        "bounce" if event["type"] != "blocked" => {
            let reply = format!("{} {}", text(&event["status"]), text(&event["reason"]));
            bounce(550, &reply)
        }
        "dropped" if event["reason"] == "Bounced Address" => Feedback::HardBounce,
        "bounce" | "dropped" => Feedback::SoftBounce,
        "unsubscribe" | "group_unsubscribe" => Feedback::OptOut,
        "spamreport" => Feedback::Complaint,
        _ => return None,
    };
    feedback.event(text(&event["email"]), unverified(text(&event["smtp-id"])))
}

fn mailgun(event: &Value) -> Option<CallbackEvent> {
    let feedback = match text(&event["event"]) {
        "failed" if event["severity"] != "permanent" => return None,
        "failed" if event["reason"] == "suppress-bounce" => Feedback::HardBounce,
        "failed" => {
            let status = &event["delivery-status"];
            let code = status["code"].as_u64().unwrap_or_default();
            let reply = ["enhanced-code", "message"].map(|key| text(&status[key]));
            bounce(u16::try_from(code).unwrap_or_default(), &reply.join(" "))
        }
        "unsubscribed" => Feedback::OptOut,
        "complained" => Feedback::Complaint,
        _ => return None,
    };
    let message = unverified(text(&event["message"]["headers"]["message-id"]));
    feedback.event(text(&event["recipient"]), message)
}

/// These providers also call a full mailbox or a blocked sender permanent, so the reply decides.
fn bounce(code: u16, reply: &str) -> Feedback {
    Feedback::of_reply(&SmtpReply::new(code, reply))
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_providers_own_unsubscribe_link_opts_out() {
        for body in [
            serde_json::json!([{"event": "unsubscribe", "email": "Ann@a.cn"}]),
            serde_json::json!([
                {"event": "dropped", "reason": "Unsubscribed Address", "email": "ann@a.cn"}
            ]),
            serde_json::json!([{"event": "group_unsubscribe", "email": "ann@a.cn"}]),
            serde_json::json!({"event-data": {"event": "unsubscribed", "recipient": "ann@a.cn"}}),
        ] {
            let address = "ann@a.cn".to_owned();
            assert_eq!(events(&body).unwrap(), [CallbackEvent::OptOut { address }]);
        }
    }

    #[test]
    fn only_the_hosts_of_sns_need_no_entry_in_the_allow_list() {
        for (url, expected) in [
            ("https://sns.eu-west-1.amazonaws.com/?Action=x", true),
            ("https://sns.cn-north-1.amazonaws.com.cn/", true),
            ("https://sns.us-gov-west-1.amazonaws.com/", true),
            ("http://sns.eu-west-1.amazonaws.com/", false),
            ("https://sns.eu-west-1.amazonaws.com:8443/", false),
            ("https://sns.s3-eu-west-1.amazonaws.com/", false),
            ("https://sns.eu-west-1.amazonaws.com.example/", false),
        ] {
            assert_eq!(is_sns(&Url::parse(url).unwrap()), expected, "{url}");
        }
    }
}
