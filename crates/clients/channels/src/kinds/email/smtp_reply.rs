//! What a mail server's reply says about a recipient, in a session or in a bounce.
//!
//! The enhanced status codes are those of RFC 3463. A reply's text can quote an address, so only
//! its codes are reported.

use std::fmt;

/// How servers that use no specific status code say that a mailbox does not exist.
const NO_SUCH_MAILBOX: [&str; 11] = [
    "user unknown",
    "unknown user",
    "no such user",
    "user not found",
    "user not exist",
    "mailbox not found",
    "no such mailbox",
    "user doesn't have a",
    "invalid recipient",
    "no such domain",
    "tried to reach does not exist",
];

/// How servers report a blocked sender or a full mailbox, even under the status of a missing one.
const OTHER_CAUSES: [&str; 11] = [
    "blacklist",
    "blocklist",
    "blocked using",
    "dnsbl",
    "spamhaus",
    "too many recipients",
    "too many invalid recipients",
    "recipient preferences",
    "over quota",
    "quota exceeded",
    "mailbox full",
];

/// A negative reply.
pub(super) struct SmtpReply {
    /// The three-digit code.
    pub(super) code: u16,
    /// The enhanced status code, such as `5.1.1`. Empty if there is none.
    pub(super) status: String,
    /// In lower case, and with folded lines joined.
    text: String,
}

impl SmtpReply {
    pub(super) fn new(code: u16, text: &str) -> Self {
        let words = text.split(|c: char| !c.is_ascii_digit() && c != '.');
        // The class and subject `X.0` say nothing, and a relay may quote a better code after them.
        let mut codes = words.filter(|word| is_status(word));
        let first = codes.next().unwrap_or_default();
        let status = match first.get(1..) {
            Some(".0.0") => codes.next().unwrap_or(first),
            _ => first,
        };
        Self {
            code,
            status: status.to_owned(),
            text: Vec::from_iter(text.split_whitespace())
                .join(" ")
                .to_ascii_lowercase(),
        }
    }

    pub(super) fn is_permanent(&self) -> bool {
        self.code >= 500
    }

    /// Whether the reply is about the envelope's sender, which servers often check at `RCPT`.
    pub(super) fn concerns_sender(&self) -> bool {
        matches!(self.status.get(1..), Some(".1.7" | ".1.8"))
            || ["sender address rejected", "sender verify failed"]
                .iter()
                .any(|phrase| self.text.contains(phrase))
    }

    /// Whether the address does not exist. A full mailbox or a spam filter is no such proof.
    pub(super) fn is_hard_bounce(&self) -> bool {
        let says_so = match self.status.as_str() {
            "5.1.1" | "5.1.2" | "5.1.3" | "5.1.6" | "5.1.10" | "5.4.4" => true,
            // Outlook.com
            "5.5.0" if self.text.contains("mailbox unavailable") => true,
            // Microsoft 365, for an address that is not in the directory
            "5.4.1" => self
                .text
                .contains("recipient address rejected: access denied"),
            // The mailbox exists. Some filters say "user unknown" with these.
            "5.2.0" | "5.2.1" | "5.2.2" => false,
            _ => NO_SUCH_MAILBOX.iter().any(|text| self.text.contains(text)),
        };
        says_so && self.is_permanent() && !self.concerns_sender() && !self.names_other_cause()
    }

    fn names_other_cause(&self) -> bool {
        // A quoted address can contain any word.
        let words = self.text.split(' ').filter(|word| !word.contains('@'));
        let text = Vec::from_iter(words).join(" ");
        OTHER_CAUSES.iter().any(|phrase| text.contains(phrase))
    }
}

impl fmt::Display for SmtpReply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(format!("{} {}", self.code, self.status).trim_end())
    }
}

fn is_status(word: &str) -> bool {
    let is_number = |part: &str| (1..=3).contains(&part.len());
    let parts = Vec::from_iter(word.splitn(4, '.'));
    matches!(parts[..], ["4" | "5", subject, detail] if is_number(subject) && is_number(detail))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_large_providers_replies_for_a_missing_mailbox_are_hard_bounces() {
        for (code, text, expected) in [
            (
                550,
                "5.5.0 Requested action not taken: mailbox unavailable",
                true,
            ),
            (550, "5.4.1 Recipient address rejected: Access denied", true),
            (
                554,
                "delivery error: dd This user doesn't have a yahoo.com account",
                true,
            ),
            (550, "5.4.4 Unable to route", true),
            (550, "5.4.1 Relay access denied", false),
            (
                554,
                "5.7.1 Recipient address rejected: Access denied",
                false,
            ),
            (450, "4.5.0 mailbox unavailable", false),
        ] {
            assert_eq!(
                SmtpReply::new(code, text).is_hard_bounce(),
                expected,
                "{text}"
            );
        }
    }
}
