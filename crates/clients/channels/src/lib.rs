//! Delivery channels: the clients of outside services, and the templates of their messages.
//!
//! Owns:
//! - [`Channel`], which makes one call to a service, and the [`kinds`] that implement it;
//! - [`Environment`], the operator's limits on secrets, hosts and files;
//! - [`ContentTemplate`], which renders a message from a person's tags.
//!
//! Stores no state. Batching, pacing, retries and consent belong to `tagma-delivery`.
//!
//! ```
//! use tagma_channels::{ContentTemplate, kind};
//! use tagma_core::value::Value;
//!
//! let content = serde_json::json!({"text": "Hi {{ name | default('there') }}"});
//! let fields = content.as_object().ok_or("the content must be an object")?;
//! let template = ContentTemplate::compile(kind("sandbox")?, fields)?;
//! assert_eq!(template.tags(), ["name"]);
//! assert_eq!(template.render(&[Value::Null], None)?.get("text"), Some("Hi there"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod ads;
mod callback;
mod channel;
pub mod contact_source;
mod content;
mod environment;
mod error;
mod gateway;
mod http;
mod kind_info;
mod kinds;
mod location;
mod oauth;
mod redirect;
mod registry;
mod reply;
mod secret;
mod secret_record;
mod settings;
pub mod signature;
mod sms;
mod template;
mod token;
mod token_store;
mod variables;
mod wechat;
mod wecom;

pub use callback::{Callback, CallbackEvent, CallbackReply, ReceiptTarget};
pub use channel::{
    Batch, Channel, ErasureFilter, Limits, Member, Message, Rate, SendOptions, Sent, SetChange,
    SetChanged, Status, SyncSummary,
};
pub use content::Content;
pub use environment::Environment;
pub use error::ChannelError;
pub use kind_info::{AddressType, Escape, FieldInfo, FieldType, KindInfo, Mode};
pub use kinds::{kafka::keep_kafka_partitioner, sandbox::issues_coupons};
pub use location::FileLocation;
pub use oauth::renews_token;
pub use redirect::redirect_url;
pub use registry::{kind, kinds, open, validate_settings};
pub use reply::{ReplyMeaning, TextReply, half_width};
pub use secret::{Secret, SecretCipher};
pub use secret_record::{SecretOwner, SecretValues, StagedSecrets};
pub use sms::{Sms, SmsEncoding};
pub use tagma_core::outbound::Medium;
pub use template::{
    ContentTemplate, EventProperties, LinkBuilder, MessageValues, RenderError, Rendered,
    TemplateInputs,
};
pub use token_store::{GrantId, Grants, StoredSecrets, TokenStore};
pub use variables::VariableLimit;
pub use wecom::sidebar::{PageSignature, WecomApp};
pub use wecom::tags::DEFAULT_TAG_GROUP;
pub use wecom::welcome::WELCOME_KIND;
