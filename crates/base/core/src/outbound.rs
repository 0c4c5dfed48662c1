//! The purpose and the medium that every send, sync, task and export declares.

use serde::{Deserialize, Serialize};

/// The values of a flag that mean yes, in lower case and separated by `|`.
pub const YES_WORDS: &str = "true|yes|y|t|1|是|是的|有";

/// The values that mean consent to marketing whatever their column's name, in lower case and
/// separated by `|`.
pub const AGREED_WORDS: &str = "subscribed|opted in|opt in|agreed|accepted|granted|同意|已同意|\
    接受|接收|允许|授权|已授权|订阅|已订阅|未退订";

/// Why a message or a list of people leaves Tagma. It decides which people are omitted.
///
/// An opt-out of sharing or personalization ([`crate::catalog::Purpose`]) applies to every delivery
/// purpose.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DeliveryPurpose {
    /// Offers and news. Every opt-out applies, and so does the control group.
    Marketing,
    /// Contact about what the customer has ordered or asked for. Only an opt-out of all messages
    /// applies, such as a STOP reply.
    Service,
    /// Data for the business's own systems, such as a CRM or a do-not-contact list. Opt-outs of
    /// contact do not apply to a list, which contacts no one. A message or a call is treated as
    /// `Service`.
    Operations,
}

impl DeliveryPurpose {
    /// Every purpose.
    pub const ALL: [Self; 3] = [Self::Marketing, Self::Service, Self::Operations];

    /// The name in documents and in the API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Marketing => "marketing",
            Self::Service => "service",
            Self::Operations => "operations",
        }
    }

    /// The purpose of this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|one| one.name() == name)
    }

    /// Whether it is marketing. Any other purpose needs the permission `send_service`.
    pub fn is_marketing(self) -> bool {
        self == Self::Marketing
    }
}

/// The kind of contact that a consent covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[derive(strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Medium {
    /// All marketing. A channel with this medium can lead to any kind of contact.
    All,
    /// E-mail.
    Email,
    /// Text messages.
    Sms,
    /// Phone calls by staff.
    Call,
    /// WeChat, WeCom and mini programs.
    Wechat,
    /// Notifications of apps.
    Push,
}

impl Medium {
    /// Every medium.
    pub const ALL: [Self; 6] = [
        Self::All,
        Self::Email,
        Self::Sms,
        Self::Call,
        Self::Wechat,
        Self::Push,
    ];

    /// The name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Whether a consent for this medium applies to a channel whose medium is `channel`.
    pub fn covers(self, channel: Self) -> bool {
        self == Self::All || channel == Self::All || self == channel
    }
}
