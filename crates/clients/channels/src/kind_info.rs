//! Descriptions of channel kinds, which drive validation and the console's forms.

use std::sync::Arc;

use serde_json::{Map, Value};
use tagma_core::document::flag_value;

use crate::{
    Channel, ChannelError, Medium, Sms, callback::VENDOR_HANDLES_REPLIES, settings::Settings,
};

/// A kind of channel.
#[derive(Debug)]
pub struct KindInfo {
    /// The value of `kind` in a channel document.
    pub name: &'static str,
    /// The name for display, in English.
    pub title: &'static str,
    /// Whether the kind sends messages or syncs a set.
    pub mode: Mode,
    /// How it reaches customers. [`Medium::All`]: that depends on the receiver, or it does not.
    pub medium: Medium,
    /// What the channel's `address` holds.
    pub address: AddressType,
    /// The keys of `settings`.
    pub settings: &'static [FieldInfo],
    /// The keys of `content`. Empty for a sync.
    pub content: &'static [FieldInfo],
    pub(crate) open: Opener,
}

/// Creates a channel from validated settings, without connecting.
pub(crate) type Opener = fn(&Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError>;

impl KindInfo {
    /// The medium of a channel with these settings, which can mark it as a gateway for SMS.
    pub fn medium_with(&self, settings: &Map<String, Value>) -> Medium {
        if Sms::is_sent_by(self, settings) {
            return Medium::Sms;
        }
        self.medium
    }

    /// Whether a channel must name an `address`. Otherwise it defaults to the OneID.
    pub fn needs_address(&self) -> bool {
        self.address != AddressType::Any && !self.is_robot()
    }

    fn is_robot(&self) -> bool {
        matches!(self.name, "dingtalk_robot" | "feishu_robot")
    }

    /// Whether replies have no effect on a channel with these settings, unless its account has a
    /// `callback_token`.
    pub fn needs_callback_token(&self, settings: &Map<String, Value>) -> bool {
        let name = VENDOR_HANDLES_REPLIES.name;
        self.settings.iter().any(|field| field.name == name)
            && settings.get(name).and_then(flag_value) != Some(true)
    }

    /// The fields that are keys of `settings`.
    pub fn settings_in(&self, settings: &Map<String, Value>) -> Vec<&'static FieldInfo> {
        let is_set = |field: &&FieldInfo| settings.contains_key(field.name);
        self.settings.iter().filter(is_set).collect()
    }

    /// Whether its calls come from a request template.
    pub fn has_request_template(&self) -> bool {
        self.is_robot()
            || matches!(
                self.name,
                "http" | "http_sync" | "tencent_sms" | "twilio_sms"
            )
    }

    /// Whether a sync can carry [`crate::Member::tags`].
    pub fn syncs_tags(&self) -> bool {
        matches!(self.name, "webhook_sync" | "http_sync" | "kafka")
    }

    /// Whether a channel may name a `staff` column.
    pub fn uses_staff(&self) -> bool {
        self.address == AddressType::WecomContact
    }

    /// Whether messages go to staff, and not to the person that they are about.
    pub fn addresses_staff(&self) -> bool {
        self.address == AddressType::Staff
    }

    /// Whether every message needs a [`crate::Message::unsubscribe_url`].
    pub fn needs_unsubscribe_url(&self) -> bool {
        self.mode == Mode::Send && self.address == AddressType::Email
    }

    /// Whether the kind passes people to an ad platform.
    pub fn is_ad_platform(&self) -> bool {
        matches!(self.name, "tencent_ads" | "ocean_engine" | "meta_ads")
    }

    /// Whether the kind keeps what it has sent, and implements [`Channel::erase_files`].
    pub fn keeps_files(&self) -> bool {
        self.name == "files"
    }

    /// Whether messages are only simulated.
    pub fn is_simulated(&self) -> bool {
        self.name == "sandbox"
    }
}

/// What a kind does with an audience.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// Sends each person a message.
    Send,
    /// Keeps an outside set equal to the audience.
    Sync,
}

/// What the address of a channel holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum AddressType {
    /// Any string; by default the OneID.
    Any,
    /// A phone number.
    Phone,
    /// An e-mail address.
    Email,
    /// An ID that the service defines, such as an openid or a device ID.
    ServiceId,
    /// A WeCom `external_userid`, paired with a staff member.
    WecomContact,
    /// The user ID of a staff member.
    Staff,
}

/// The JSON type of a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum FieldType {
    /// A string. A number is accepted as its digits.
    Text,
    /// A non-negative integer, or its digits.
    Integer,
    /// `true` or `false`.
    Bool,
    /// An object of strings. In content, each value is a template.
    Map,
}

/// How a tag's value is escaped in a content field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Escape {
    /// Plain text of several lines: unchanged.
    Text,
    /// Plain text of one line: control characters become spaces.
    Line,
    /// HTML entities.
    Html,
    /// Percent-encoding.
    Url,
}

/// A key of `settings` or of `content`.
#[derive(Debug, Clone, Copy)]
pub struct FieldInfo {
    /// The key.
    pub name: &'static str,
    /// What the field holds, in English.
    pub help: &'static str,
    /// The JSON type.
    pub field_type: FieldType,
    /// Whether the key must be present.
    pub required: bool,
    /// Whether the value is a reference to a secret: `env:NAME`, `file:PATH` or `stored`.
    pub secret: bool,
    /// The allowed values. Empty: any.
    pub choices: &'static [&'static str],
    /// Content only: how values are escaped.
    pub escape: Escape,
    /// Content only: maximum length after rendering, in UTF-8 bytes; of each value in a map.
    pub max_bytes: usize,
    /// Settings only: the feature level that it needs; 0 if the last release knows it.
    pub level: u32,
}

impl FieldInfo {
    /// The `endpoint` setting of a vendor's kind, which [`crate::open`] checks.
    pub(crate) const ENDPOINT: Self = Self::new(
        "endpoint",
        "Base URL that replaces the service's own; its host must be allowed",
    );

    /// The `timeout_ms` setting, which `Http` reads.
    pub(crate) const TIMEOUT: Self = Self::new(
        "timeout_ms",
        "Timeout of one call in milliseconds; default 30000",
    )
    .of_type(FieldType::Integer);

    /// An optional line of text of at most 4,096 bytes.
    pub const fn new(name: &'static str, help: &'static str) -> Self {
        Self {
            name,
            help,
            field_type: FieldType::Text,
            required: false,
            secret: false,
            choices: &[],
            escape: Escape::Line,
            max_bytes: 4_096,
            level: 0,
        }
    }

    /// Makes the field required.
    pub const fn required(self) -> Self {
        Self {
            required: true,
            ..self
        }
    }

    /// Makes the field a reference to a secret.
    pub const fn secret(self) -> Self {
        Self {
            secret: true,
            ..self
        }
    }

    /// Sets the JSON type.
    pub const fn of_type(self, field_type: FieldType) -> Self {
        Self { field_type, ..self }
    }

    /// Sets the allowed values.
    pub const fn one_of(self, choices: &'static [&'static str]) -> Self {
        Self { choices, ..self }
    }

    /// Sets the escaping.
    pub const fn escaped(self, escape: Escape) -> Self {
        Self { escape, ..self }
    }

    /// Sets the feature level that a setting needs.
    pub const fn since(self, level: u32) -> Self {
        Self { level, ..self }
    }

    /// Sets the maximum length.
    pub const fn at_most(self, max_bytes: usize) -> Self {
        Self { max_bytes, ..self }
    }
}
