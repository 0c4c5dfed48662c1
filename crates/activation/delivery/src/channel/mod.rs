//! Defined channels, and what all deliveries on one share: consent, frequency caps and rate limits.

mod account;
mod budget;
mod caps;
mod consent;
mod documents;
mod keep_alive;
mod last_test;
mod open;
mod reachability;
mod reply;
mod secrets;
mod shared_caps;
mod sidebar;
mod suppression;
mod token_records;
mod unsubscribe;

pub(crate) use self::account::{Notice, NoticeSubject};
pub(crate) use self::budget::Usage;
pub(crate) use self::consent::{AddressGate, Identity};
pub(crate) use self::documents::destination;
pub use self::documents::{
    list, stage_delete, stage_document, stage_secrets, with_stored_settings,
};
pub(crate) use self::keep_alive::keep_tokens_alive;
pub(crate) use self::open::{
    ChannelState, OpenChannel, Recipient, canonical, hash_key, hash_text, placeholder,
};
pub(crate) use self::reachability::Reachability;
pub(crate) use self::reply::{REPLIES_KEY, Replies};
pub use self::reply::{ReplyDecision, ReplyList, ReplyQuery, ReplyView, ReplyViewer};
pub(crate) use self::shared_caps::SharedCaps;
pub use self::sidebar::{Sidebar, SidebarSettings};
pub(crate) use self::token_records::are_restored as has_restored_tokens;
pub(crate) use self::unsubscribe::UnsubscribeLinks;
pub use self::unsubscribe::{UnsubscribeScope, Unsubscription};
