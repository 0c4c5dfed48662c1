//! What a bounce, a complaint or a delivery notice means, whatever its format.

use lettre::Address;

use super::smtp_reply::SmtpReply;
use crate::{CallbackEvent, ReceiptTarget, Status};

/// What became of a message.
#[derive(Clone, Copy)]
pub(super) enum Feedback {
    Delivered,
    /// It was finally not delivered, but a later message may be.
    SoftBounce,
    /// A permanent failure of the mailbox, which may still exist.
    BadAddress,
    HardBounce,
    Complaint,
    /// The recipient has used the provider's own unsubscribe link.
    OptOut,
}

impl Feedback {
    /// The kind of bounce that a reply shows.
    pub(super) fn of_reply(reply: &SmtpReply) -> Self {
        let concerns_mailbox = matches!(reply.status.as_str(), "5.1.4" | "5.2.1");
        if reply.is_hard_bounce() {
            Self::HardBounce
        } else if concerns_mailbox && reply.is_permanent() && !reply.concerns_sender() {
            Self::BadAddress
        } else {
            Self::SoftBounce
        }
    }

    /// `None` if the report names nothing that this feedback can apply to.
    pub(super) fn event(self, address: &str, message: Option<String>) -> Option<CallbackEvent> {
        let address = address.rsplit('<').next().unwrap_or_default();
        let address = normalize(address.trim().trim_end_matches('>'));
        let status = match self {
            _ if address.is_none() && message.is_none() => return None,
            Self::HardBounce => return Some(CallbackEvent::HardBounce { address, message }),
            Self::Complaint => return Some(CallbackEvent::Complaint { address, message }),
            Self::OptOut => return address.map(|address| CallbackEvent::OptOut { address }),
            Self::Delivered => Status::Delivered,
            Self::BadAddress => Status::Failed("bad_address".to_owned()),
            Self::SoftBounce => Status::Failed("undelivered".to_owned()),
        };
        Some(CallbackEvent::Receipt {
            target: ReceiptTarget::Message(message?),
            address: None,
            status,
        })
    }
}

/// See [`crate::Channel::normalize`].
pub(super) fn normalize(address: &str) -> Option<String> {
    let address = address.trim().to_ascii_lowercase();
    let plain = address
        .bytes()
        .all(|byte| byte.is_ascii_graphic() && !b"\"[".contains(&byte));
    let parsed = address.parse::<Address>().ok()?;
    (plain && parsed.domain().contains('.')).then_some(address)
}
