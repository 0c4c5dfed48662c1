//! Reports that arrive as e-mail: delivery status notifications (RFC 3464) and spam complaints
//! (RFC 5965).
//!
//! Anyone can mail such a report, and the parser builds nested messages without a limit on depth.
//! So it is given only headers and leaf parts, and the parts are separated here.

use mail_parser::{Message, MessageParser};

use super::{feedback::Feedback, message_id::MessageIds, smtp_reply::SmtpReply};
use crate::{CallbackEvent, ChannelError};

/// How many multiparts may enclose a report's parts.
const MAX_DEPTH: usize = 3;

/// The parts of a report, with LF as the end of lines.
#[derive(Default)]
struct Report {
    /// Groups of header fields, separated by empty lines.
    fields: String,
    /// The headers of the message that the report is about.
    original: String,
}

/// The events in a raw message. Other mail, such as an automatic reply, has none.
pub(super) fn events(raw: &[u8], ids: &MessageIds) -> Result<Vec<CallbackEvent>, ChannelError> {
    let text = String::from_utf8_lossy(raw).replace("\r\n", "\n");
    let mut report = Report::default();
    let starts_with_header = text.lines().next().is_some_and(|line| line.contains(':'));
    if !starts_with_header || report.collect(&text, 0).is_none() {
        return Err(ChannelError::Invalid(
            "the body must be a raw e-mail or a provider's JSON".into(),
        ));
    }
    let original = headers(&report.original);
    let original = original.as_ref();
    let message = original.and_then(|one| ids.verified(one.message_id()?));
    // After forwarding, the report's own recipient is not the address that Tagma used.
    let to = original.and_then(|one| one.to()?.first()?.address());
    let to = to.filter(|to| to.contains('@'));
    let events = report.fields.split("\n\n").filter_map(|group| {
        let group = format!("{}\n\n", group.trim());
        let fields = headers(&group)?;
        let names = ["Original-Rcpt-To", "Original-Recipient", "Final-Recipient"];
        let named = names.iter().find_map(|name| field(&fields, name));
        let named = named.and_then(|value| value.rsplit(';').next());
        let feedback = feedback(&fields)?;
        // An unsigned bounce is forged, or about other mail. A complaint must not be missed.
        if message.is_none() && !matches!(feedback, Feedback::Complaint) {
            return None;
        }
        feedback.event(to.or(named).unwrap_or_default(), message.clone())
    });
    Ok(events.collect())
}

impl Report {
    /// Keeps the parts of `part` that belong to a report. `None` if it has no headers.
    fn collect(&mut self, part: &str, depth: usize) -> Option<()> {
        let head = headers(part)?;
        let Some(content_type) = head.content_type() else {
            return Some(());
        };
        let body = part.split_once("\n\n").map_or("", |(_, body)| body);
        let decoded = || {
            let parsed = MessageParser::new().parse(part)?;
            Some(String::from_utf8_lossy(&parsed.root_part().decoded()).replace("\r\n", "\n"))
        };
        let name = [content_type.ctype(), content_type.subtype().unwrap_or("")].join("/");
        match name.to_ascii_lowercase().as_str() {
            name if name.starts_with("multipart/") && depth < MAX_DEPTH => {
                let boundary = content_type.attribute("boundary").unwrap_or_default();
                let (body, delimiter) = (format!("\n{body}"), format!("\n--{boundary}"));
                for section in body.split(&delimiter).skip(1) {
                    let (_, child) = section.split_once('\n').unwrap_or_default();
                    self.collect(child, depth + 1);
                }
            }
            "message/delivery-status"
            | "message/global-delivery-status"
            | "message/feedback-report" => self.fields = decoded().unwrap_or_default(),
            "text/rfc822-headers" | "message/global-headers" => {
                self.original = decoded().unwrap_or_default() + "\n\n";
            }
            "message/rfc822" | "message/global" => self.original = format!("{body}\n\n"),
            _ => {}
        }
        Some(())
    }
}

fn headers(text: &str) -> Option<Message<'_>> {
    MessageParser::new().parse_headers(text)
}

fn field<'a>(fields: &'a Message<'_>, name: &str) -> Option<&'a str> {
    let mut all = fields.headers().iter();
    let found = all.find(|field| field.raw_name().eq_ignore_ascii_case(name))?;
    Some(str::from_utf8(found.raw_value()).ok()?.trim())
}

/// The meaning of one group of fields. A delay has none, because the server keeps trying.
fn feedback(fields: &Message<'_>) -> Option<Feedback> {
    let keyword = |name| {
        Some(
            field(fields, name)?
                .split_whitespace()
                .next()?
                .to_lowercase(),
        )
    };
    if let Some(kind) = keyword("Feedback-Type") {
        // The other types, such as `not-spam` and `auth-failure`, are not a person's objection.
        let objects = matches!(kind.as_str(), "abuse" | "fraud" | "opt-out");
        return objects.then_some(Feedback::Complaint);
    }
    match keyword("Action")?.as_str() {
        "delivered" => Some(Feedback::Delivered),
        "failed" => {
            let status = field(fields, "Status").unwrap_or_default();
            let diagnosis = field(fields, "Diagnostic-Code").unwrap_or_default();
            let code = if status.starts_with('5') { 550 } else { 450 };
            let reply = SmtpReply::new(code, &format!("{status} {diagnosis}"));
            Some(Feedback::of_reply(&reply))
        }
        _ => None,
    }
}
