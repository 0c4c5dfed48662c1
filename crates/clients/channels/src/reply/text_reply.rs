//! A reply as a service reports it, with its meaning.

use super::{ReplyMeaning, meaning::is_negative};
use crate::{CallbackEvent, kinds::phone::mainland_mobile};

/// A message from a customer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TextReply {
    /// The sender's address.
    pub address: String,
    /// Whether `address` may be an international number without its `+`.
    pub may_lack_plus: bool,
    /// What the sender wrote.
    pub text: String,
    /// What that means.
    pub meaning: ReplyMeaning,
    /// Equal when the service repeats the reply, and only then. `None`: it sends no such value.
    pub id: Option<String>,
}

impl TextReply {
    /// Classifies a reply. An empty `id` counts as none.
    pub fn new(address: String, text: &str, id: Option<String>) -> Self {
        Self {
            meaning: ReplyMeaning::of(text, mainland_mobile(&address).is_some()),
            address,
            may_lack_plus: false,
            text: text.to_owned(),
            id: id.filter(|id| !id.is_empty()),
        }
    }

    /// Whether it is unclear only because its words are unknown: none of them is negative.
    pub fn is_unrecognized(&self) -> bool {
        self.meaning == ReplyMeaning::Unclear && !is_negative(&self.text)
    }
}

impl From<TextReply> for CallbackEvent {
    fn from(reply: TextReply) -> Self {
        Self::Reply(reply)
    }
}
