//! The bodies of callbacks that report what became of a message.

use ring::hmac;
use serde_json::{Value, json};

use super::Mail;

/// A delivery status notification (RFC 3464) with a status such as `5.1.1`, or `4.4.1` for a delay.
pub fn dsn(mail: &Mail, status: &str) -> String {
    let (action, code) = match status.as_bytes().first() {
        Some(b'2') => ("delivered", 250),
        Some(b'4') => ("delayed", 450),
        _ => ("failed", 550),
    };
    let fields = format!(
        "Reporting-MTA: dns; relay.example\r\n\r\nFinal-Recipient: rfc822; {}\r\n\
         Action: {action}\r\nStatus: {status}\r\nDiagnostic-Code: smtp; {code} {status}\r\n",
        mail.to
    );
    report("delivery-status", &fields, "message/rfc822", &mail.data)
}

/// A spam complaint (RFC 5965) in which the recipient is redacted, as many providers send it.
pub fn arf(mail: &Mail) -> String {
    let fields = "Feedback-Type: abuse\r\nUser-Agent: Mailbox/1\r\nVersion: 1\r\n";
    let headers = mail.headers().replace(&mail.to, "redacted");
    report("feedback-report", fields, "text/rfc822-headers", &headers)
}

fn report(kind: &str, fields: &str, original_type: &str, original: &str) -> String {
    format!(
        "From: MAILER-DAEMON@relay.example\r\nMessage-ID: <report@relay.example>\r\n\
         Content-Type: multipart/report; report-type={kind};\r\n boundary=\"=_report\"\r\n\r\n\
         --=_report\r\nContent-Type: text/plain\r\n\r\nThis is a report.\r\n\
         --=_report\r\nContent-Type: message/{kind}\r\n\r\n{fields}\r\n\
         --=_report\r\nContent-Type: {original_type}\r\n\r\n{original}\r\n--=_report--\r\n"
    )
}

/// Amazon SES's bounce of the type `Permanent`, `Transient` or `Undetermined`, through SNS.
pub fn ses_bounce(mail: &Mail, bounce_type: &str) -> String {
    let recipients = json!([{"emailAddress": mail.to}]);
    let bounce = json!({"bounceType": bounce_type, "bouncedRecipients": recipients});
    sns(
        mail,
        json!({"notificationType": "Bounce", "bounce": bounce}),
    )
}

/// Amazon SES's complaint, through SNS.
pub fn ses_complaint(mail: &Mail) -> String {
    let recipients = json!([{"emailAddress": mail.to}]);
    let complaint = json!({"complaintFeedbackType": "abuse", "complainedRecipients": recipients});
    sns(
        mail,
        json!({"eventType": "Complaint", "complaint": complaint}),
    )
}

/// Mailgun's complaint by `address`, signed with `key` at a time in Unix seconds.
pub fn mailgun_complaint(address: &str, key: &str, seconds: u64) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, key.as_bytes());
    let signature = hex::encode(hmac::sign(&key, format!("{seconds}nonce").as_bytes()));
    json!({
        "signature": {"timestamp": seconds.to_string(), "token": "nonce", "signature": signature},
        "event-data": {"event": "complained", "recipient": address},
    })
    .to_string()
}

fn sns(mail: &Mail, mut event: Value) -> String {
    let headers = json!([{"name": "Message-ID", "value": mail.header("Message-ID")}]);
    event["mail"] = json!({"messageId": "ses-1", "destination": [mail.to], "headers": headers});
    json!({"Type": "Notification", "Message": event.to_string()}).to_string()
}
