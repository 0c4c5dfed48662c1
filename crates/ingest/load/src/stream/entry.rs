//! A message as the plain rows that it stands for.

use super::{Message, change::ChangeClock};

/// What one message adds to a request.
#[derive(Debug, Clone, Default)]
pub(super) struct Entry {
    pub(super) offset: i64,
    /// JSON objects, as a topic without envelopes has them. None: the message is skipped.
    pub(super) rows: Vec<Vec<u8>>,
    /// The reason and the message, if it cannot be decoded.
    pub(super) undecodable: Option<(String, Vec<u8>)>,
    /// The partition's clock after the message, if it has changed.
    pub(super) clock: Option<ChangeClock>,
    /// The position of its change in the source's log, which is behind the clock in a repetition.
    pub(super) source_position: String,
}

impl Entry {
    /// A message without an envelope.
    pub(super) fn plain(message: Message) -> Self {
        let value = message.value.filter(|value| !value.trim_ascii().is_empty());
        Self {
            offset: message.offset,
            rows: Vec::from_iter(value),
            ..Self::default()
        }
    }
}
