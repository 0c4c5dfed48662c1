//! Defined channels, and what all deliveries on one share: consent, frequency caps and rate limits.

mod budget;
mod caps;
mod consent;
mod documents;
mod open;
mod unsubscribe;

pub(crate) use self::budget::Usage;
pub(crate) use self::consent::{ConsentBook, Identity};
pub use self::documents::{list, stage_delete, stage_document};
pub(crate) use self::open::{ChannelState, OpenChannel, Recipient};
pub(crate) use self::unsubscribe::UnsubscribeLinks;
