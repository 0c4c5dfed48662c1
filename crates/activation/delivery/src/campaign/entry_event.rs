//! `EntryEvent`: what a member keeps of the event that started its entry, and of its messages.
//!
//! A campaign can have millions of members, so this is one byte string, in memory and in the
//! journal. It is empty if there is nothing to keep. Numbers are little-endian.
//!
//! | bytes | content |
//! | --- | --- |
//! | 8 | the event's earliest time; `i64::MAX` without an event |
//! | 8 | a keyed hash of the entry's key; zero without a key |
//! | 4 | one bit for each event condition of the member's version |
//! | 1 | the number of messages |
//! | 8 each | a message: ledger position (4), step number (2), is a fallback (1), is open (1) |
//! | rest | a MessagePack array of the version's event properties, or nothing |
//!
//! In memory, the same allocation continues with the bytes of the row that the member follows, and
//! their number (4 bytes). The journal stores that row in the member's `Tie`.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use tagma_core::Value;

const TIME: usize = 0;
const KEY: usize = 8;
const CONDITIONS: usize = 16;
const MESSAGE_COUNT: usize = 20;
const MESSAGES: usize = 21;
const MESSAGE_BYTES: usize = 8;

/// A longer text is stored as a missing value, which bounds the size of a member.
const TEXT_BYTES_MAX: usize = 2_000;

/// The hash of an entry's key.
pub(super) type EntryKey = [u8; 8];
pub(super) const NO_KEY: EntryKey = [0; 8];

/// The event, the messages and the row of one entry.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct EntryEvent(Box<[u8]>);

/// A message that a step has queued for an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct QueuedMessage {
    /// The position in the ledger of the step's delivery.
    pub(crate) position: u32,
    /// The step's number, from 0.
    pub(crate) step: u16,
    pub(crate) is_fallback: bool,
    /// Whether it may still be sent, and then needs the event.
    pub(super) is_open: bool,
}

/// A [`Value`] with short names.
#[derive(Serialize, Deserialize)]
enum Property {
    #[serde(rename = "b")]
    Bool(bool),
    #[serde(rename = "i")]
    Int(i64),
    #[serde(rename = "n")]
    Decimal(i64, u8),
    #[serde(rename = "s")]
    Text(String),
    #[serde(rename = "d")]
    Date(i32),
    #[serde(rename = "t")]
    Timestamp(i64),
    #[serde(rename = "v")]
    Other(Value),
}

/// Whether templates see a column's value. Otherwise it counts as missing.
pub(super) fn is_usable(value: &Value) -> bool {
    Property::of(value).is_some()
}

impl Property {
    fn of(value: &Value) -> Option<Self> {
        let other = || Self::Other(value.clone());
        Some(match *value {
            Value::Null => return None,
            Value::Text(ref text) if text.len() > TEXT_BYTES_MAX => return None,
            Value::Text(ref text) => Self::Text(text.clone()),
            Value::Bool(flag) => Self::Bool(flag),
            Value::Int(number) => i64::try_from(number).map_or_else(|_| other(), Self::Int),
            Value::Decimal { unscaled, scale } => i64::try_from(unscaled)
                .map_or_else(|_| other(), |unscaled| Self::Decimal(unscaled, scale)),
            Value::Date(days) => Self::Date(days),
            Value::Timestamp(time) => Self::Timestamp(time),
            Value::Set(_) => other(),
        })
    }

    fn into_value(self) -> Value {
        match self {
            Self::Bool(flag) => Value::Bool(flag),
            Self::Int(number) => Value::Int(number.into()),
            Self::Decimal(unscaled, scale) => Value::Decimal {
                unscaled: unscaled.into(),
                scale,
            },
            Self::Text(text) => Value::Text(text),
            Self::Date(days) => Value::Date(days),
            Self::Timestamp(time) => Value::Timestamp(time),
            Self::Other(value) => value,
        }
    }
}

fn condition_bytes(conditions: &[bool]) -> [u8; 4] {
    let bits = (0..u32::BITS).zip(conditions);
    let bits: u32 = bits.map(|(bit, &holds)| u32::from(holds) << bit).sum();
    bits.to_le_bytes()
}

impl EntryEvent {
    /// An event with the results of up to 32 conditions.
    pub(super) fn new(time: i64, key: EntryKey, conditions: &[bool], properties: &[Value]) -> Self {
        let bits = condition_bytes(conditions);
        let mut bytes = [&time.to_le_bytes()[..], &key, &bits, &[0]].concat();
        let properties = Vec::from_iter(properties.iter().map(Property::of));
        if properties.iter().any(Option::is_some) {
            let encoded = rmp_serde::to_vec(&properties);
            bytes.extend(encoded.expect("stored types have no fallible fields"));
        }
        Self::join(&bytes, &[])
    }

    fn join(stored: &[u8], row: &[u8]) -> Self {
        if stored.is_empty() && row.is_empty() {
            return Self::default();
        }
        let row_len = (row.len() as u32).to_le_bytes();
        Self([stored, row, &row_len[..]].concat().into())
    }

    /// The bytes that the journal stores, and those of the row.
    fn split(&self) -> (&[u8], &[u8]) {
        let Some((both, row_len)) = self.0.split_last_chunk::<4>() else {
            return Default::default();
        };
        both.split_at(both.len() - u32::from_le_bytes(*row_len) as usize)
    }

    fn stored(&self) -> &[u8] {
        self.split().0
    }

    /// The bytes that were last given to [`Self::set_row`].
    pub(super) fn row(&self) -> &[u8] {
        self.split().1
    }

    pub(super) fn set_row(&mut self, row: &[u8]) {
        *self = Self::join(self.stored(), row);
    }

    /// Whether the journal stores no bytes for it.
    pub(crate) fn is_empty(&self) -> bool {
        self.stored().is_empty()
    }

    fn field<const BYTES: usize>(&self, offset: usize) -> Option<&[u8; BYTES]> {
        self.stored().get(offset..)?.first_chunk()
    }

    /// The event's time, or the start of its day. `i64::MAX` without an event.
    pub(super) fn time(&self) -> i64 {
        let bytes = self.field(TIME);
        bytes.map_or(i64::MAX, |bytes| i64::from_le_bytes(*bytes))
    }

    /// The hash of the entry's key. Empty without a key.
    pub(crate) fn key(&self) -> &[u8] {
        match self.field(KEY) {
            Some(key) if *key != NO_KEY => key,
            _ => &[],
        }
    }

    /// As [`Self::key`], with [`NO_KEY`] for none.
    pub(super) fn entry_key(&self) -> EntryKey {
        self.field(KEY).copied().unwrap_or(NO_KEY)
    }

    /// Whether the event satisfied the condition with this position in the member's version.
    pub(super) fn matches(&self, bit: usize) -> bool {
        let bits = self.field(CONDITIONS).copied();
        bit < u32::BITS as usize && bits.map_or(0, u32::from_le_bytes) >> bit & 1 == 1
    }

    /// Replaces the results of an event's conditions.
    pub(super) fn set_conditions(&mut self, conditions: &[bool]) {
        if !self.is_empty() {
            self.0[CONDITIONS..MESSAGE_COUNT].copy_from_slice(&condition_bytes(conditions));
        }
    }

    fn properties_start(&self) -> usize {
        let count = self.stored().get(MESSAGE_COUNT).copied().unwrap_or(0);
        MESSAGES + usize::from(count) * MESSAGE_BYTES
    }

    fn has_properties(&self) -> bool {
        self.stored().len() > self.properties_start()
    }

    /// The properties that have a value. `names` are those of the member's version.
    pub(crate) fn properties(&self, names: &[String]) -> Vec<(String, Value)> {
        let bytes = self
            .stored()
            .get(self.properties_start()..)
            .unwrap_or_default();
        // No bytes: there are no properties, or they have been dropped.
        let values: Vec<Option<Property>> = rmp_serde::from_slice(bytes).unwrap_or_default();
        let pairs = names.iter().zip(values);
        let named = pairs.filter_map(|(name, value)| Some((name.clone(), value?.into_value())));
        named.collect()
    }

    /// Replaces all properties of an event.
    pub(super) fn set_properties(&mut self, properties: &[Value]) {
        let encoded = Self::new(0, NO_KEY, &[], properties);
        self.drop_properties();
        let stored = [self.stored(), &encoded.stored()[MESSAGES..]].concat();
        *self = Self::join(&stored, self.row());
    }

    pub(super) fn drop_properties(&mut self) {
        if self.has_properties() {
            *self = Self::join(&self.stored()[..self.properties_start()], self.row());
        }
    }

    /// The entry's messages, oldest first.
    pub(crate) fn messages(&self) -> impl Iterator<Item = QueuedMessage> {
        let bytes = self.stored().get(MESSAGES..self.properties_start());
        let (messages, _) = bytes.unwrap_or_default().as_chunks::<MESSAGE_BYTES>();
        messages.iter().map(|bytes| QueuedMessage {
            position: u32::from_le_bytes([bytes[0], bytes[1], bytes[2], bytes[3]]),
            step: u16::from_le_bytes([bytes[4], bytes[5]]),
            is_fallback: bytes[6] != 0,
            is_open: bytes[7] != 0,
        })
    }

    pub(super) fn has_open_message(&self) -> bool {
        self.messages().any(|message| message.is_open)
    }

    /// What stays of an erased person's entry: its messages, all closed.
    pub(super) fn erased(&self) -> Self {
        let close = |message| QueuedMessage {
            is_open: false,
            ..message
        };
        let (mut erased, messages) = (Self::default(), Vec::from_iter(self.messages().map(close)));
        if !messages.is_empty() {
            erased.set_messages(&messages);
        }
        erased
    }

    /// Replaces the messages. An entry has at most two for each of 50 steps.
    pub(super) fn set_messages(&mut self, messages: &[QueuedMessage]) {
        if self.is_empty() {
            let blank = Self::new(i64::MAX, NO_KEY, &[], &[]);
            *self = Self::join(blank.stored(), self.row());
        }
        let mut bytes = self.stored()[..MESSAGE_COUNT].to_vec();
        bytes.push(messages.len() as u8);
        for message in messages {
            bytes.extend(message.position.to_le_bytes());
            bytes.extend(message.step.to_le_bytes());
            bytes.extend([message.is_fallback, message.is_open].map(u8::from));
        }
        bytes.extend(&self.stored()[self.properties_start()..]);
        *self = Self::join(&bytes, self.row());
    }
}

impl Serialize for EntryEvent {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(self.stored())
    }
}

impl<'de> Deserialize<'de> for EntryEvent {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_bytes(BytesVisitor)
    }
}

struct BytesVisitor;

impl de::Visitor<'_> for BytesVisitor {
    type Value = EntryEvent;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("the bytes of an entry's event")
    }

    fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<EntryEvent, E> {
        let event = EntryEvent::join(bytes, &[]);
        if !bytes.is_empty() && bytes.len() < event.properties_start() {
            return Err(E::invalid_length(bytes.len(), &self));
        }
        Ok(event)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MESSAGE: QueuedMessage = QueuedMessage {
        position: 0x0102,
        step: 3,
        is_fallback: false,
        is_open: true,
    };

    #[test]
    fn the_stored_bytes_do_not_change() {
        let values = [Value::Null, Value::Text("ab".to_owned()), Value::Int(7)];
        let mut event = EntryEvent::new(5, [9; 8], &[false, true], &values);
        event.set_messages(&[MESSAGE]);
        let expected = [
            &[0xc4, 41, 5, 0, 0, 0, 0, 0, 0, 0][..],
            &[9; 8],
            &[2, 0, 0, 0, 1],
            &[2, 1, 0, 0, 3, 0, 0, 1],
            b"\x93\xc0\x81\xa1s\xa2ab\x81\xa1i\x07",
        ];
        assert_eq!(rmp_serde::to_vec(&event).unwrap(), expected.concat());
        let decoded: EntryEvent = rmp_serde::from_slice(&expected.concat()).unwrap();
        assert_eq!(decoded, event);
        assert!(rmp_serde::from_slice::<EntryEvent>(&[0xc4, 2, 0, 0]).is_err());
    }

    #[test]
    fn the_row_is_not_stored_and_outlasts_changes_of_the_event() {
        let changes: [fn(&mut EntryEvent); 3] = [
            |event| event.set_messages(&[MESSAGE]),
            |event| event.set_properties(&[Value::Int(7)]),
            EntryEvent::drop_properties,
        ];
        let mut plain = EntryEvent::default();
        let mut with_row = EntryEvent::default();
        with_row.set_row(b"row");
        assert!(with_row.is_empty());
        for change in changes {
            change(&mut plain);
            change(&mut with_row);
            assert_eq!(with_row.row(), b"row");
            let stored = rmp_serde::to_vec(&with_row).unwrap();
            assert_eq!(stored, rmp_serde::to_vec(&plain).unwrap());
        }
    }

    #[test]
    fn values_keep_their_types_until_they_are_dropped() {
        let decimal = |unscaled| Value::Decimal { unscaled, scale: 2 };
        let values = [
            Value::Bool(false),
            decimal(-150),
            decimal(1 << 100),
            Value::Date(20_000),
            Value::Timestamp(-1),
            Value::Text("x".repeat(TEXT_BYTES_MAX + 1)),
        ];
        let names = ["a", "b", "c", "d", "e", "long"].map(str::to_owned);
        let mut event = EntryEvent::new(5, NO_KEY, &[true], &values);
        event.set_messages(&[MESSAGE, MESSAGE]);
        let expected = Vec::from_iter(names.clone().into_iter().zip(values).take(5));
        assert_eq!(event.properties(&names), expected);
        event.drop_properties();
        assert_eq!(event.properties(&names), []);
        assert_eq!(Vec::from_iter(event.messages()), [MESSAGE, MESSAGE]);
        assert!(event.matches(0) && !event.matches(1) && event.key().is_empty());
    }
}
