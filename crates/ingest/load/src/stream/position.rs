//! The position of a partition, which is committed with its rows.
//!
//! It is stored as the next offset, followed by any of these, separated by spaces:
//!
//! | Part | Meaning |
//! | --- | --- |
//! | `topic=HEX` | The ID of the topic that was read |
//! | `epoch=NUMBER@OFFSET` | The leader epoch of the last message, and its first offset read |
//! | `change=…` | The [`ChangeClock`] of a topic with change envelopes |
//! | `tombstones=delete` | Tombstones delete rows unless the options say otherwise |

use std::fmt;

use tagma_core::catalog::SAFE_DEFAULTS_LEVEL;
use tagma_proto::pb::ingest::v1::OpenProducerResponse;

use super::change::ChangeClock;

/// Where a partition continues, and in which log.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Position {
    /// The offset to read next.
    pub(super) offset: i64,
    pub(super) topic_id: Option<u128>,
    pub(super) epoch: Option<LeaderEpoch>,
    pub(super) clock: ChangeClock,
    /// The default of `StreamOptions::tombstones_delete`, which is chosen at the first read.
    pub(super) tombstones_delete: bool,
}

/// The leader epoch of the last message that was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct LeaderEpoch {
    pub(super) number: i32,
    /// The first offset that was read in it.
    pub(super) start: i64,
}

impl Position {
    /// Where a partition starts, or starts again.
    pub(super) fn starting_at(offset: i64, tombstones_delete: bool) -> Self {
        Self {
            offset,
            tombstones_delete,
            ..Self::default()
        }
    }

    /// `None` if `text` is not a position.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split(' ');
        let mut position = Self {
            offset: parts.next()?.parse().ok()?,
            ..Self::default()
        };
        for part in parts {
            match part.split_once('=')? {
                ("topic", id) => position.topic_id = Some(u128::from_str_radix(id, 16).ok()?),
                ("epoch", epoch) => {
                    let (number, start) = epoch.split_once('@')?;
                    let (number, start) = (number.parse().ok()?, start.parse().ok()?);
                    position.epoch = Some(LeaderEpoch { number, start });
                }
                ("change", clock) => position.clock = ChangeClock::parse(clock)?,
                ("tombstones", "delete") => position.tombstones_delete = true,
                _ => return None,
            }
        }
        Some(position)
    }

    /// Whether a response comes from another topic or leader epoch than the last message.
    pub(super) fn differs_from(&self, topic_id: Option<u128>, epoch: Option<i32>) -> bool {
        let epochs = self.epoch.zip(epoch);
        self.is_other_topic(topic_id) || epochs.is_some_and(|(own, new)| own.number != new)
    }

    pub(super) fn is_other_topic(&self, topic_id: Option<u128>) -> bool {
        let ids = self.topic_id.zip(topic_id);
        ids.is_some_and(|(own, new)| own != new)
    }

    /// Records where the next messages come from.
    pub(super) fn enter(&mut self, topic_id: Option<u128>, epoch: Option<i32>) {
        self.topic_id = topic_id.or(self.topic_id);
        if let Some(number) = epoch
            && self.epoch.is_none_or(|own| own.number != number)
        {
            let start = self.offset;
            self.epoch = Some(LeaderEpoch { number, start });
        }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.offset)?;
        if let Some(id) = self.topic_id {
            write!(f, " topic={id:x}")?;
        }
        if let Some(LeaderEpoch { number, start }) = self.epoch {
            write!(f, " epoch={number}@{start}")?;
        }
        if self.clock != ChangeClock::default() {
            write!(f, " change={}", self.clock)?;
        }
        if self.tombstones_delete {
            f.write_str(" tombstones=delete")?;
        }
        Ok(())
    }
}

/// The default for tombstones, which is the same in all partitions of a stream: that of any stored
/// position, or else that of the feature level.
#[derive(Debug, Default)]
pub(crate) struct TombstoneDefault {
    /// The partitions whose producer has not been added yet.
    pub(super) unopened: usize,
    chosen: Option<bool>,
    level: u32,
}

impl TombstoneDefault {
    /// Adds the producer of a partition.
    pub(crate) fn add(&mut self, producer: &OpenProducerResponse) {
        let stored = Position::parse(&producer.position);
        self.chosen = self
            .chosen
            .or(stored.map(|stored| stored.tombstones_delete));
        self.level = producer.feature_level;
        self.unopened = self.unopened.saturating_sub(1);
    }

    /// Whether further producers cannot change the result.
    pub(super) fn is_known(&self) -> bool {
        self.chosen.is_some() || self.unopened == 0
    }

    /// Whether tombstones delete rows. The first result also applies to later partitions.
    pub(super) fn choose(&mut self) -> bool {
        *self.chosen.get_or_insert(self.level >= SAFE_DEFAULTS_LEVEL)
    }

    /// The position of a partition that is reset to `offset`.
    pub(crate) fn reset_position(&mut self, offset: i64) -> String {
        Position::starting_at(offset, self.choose()).to_string()
    }
}

/// A producer's position as it is listed: for a Kafka partition, only the offset.
pub fn listed_position(producer: &str, position: &str) -> String {
    match Position::parse(position) {
        Some(parsed) if producer.starts_with("kafka/") => parsed.offset.to_string(),
        _ => position.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_stream_that_is_new_at_level_9_follows_tombstones() {
        for (stored, feature_level, expected) in [
            (["", ""], 9, "5 tombstones=delete"),
            (["", ""], 8, "5"),
            (["", "42 topic=1"], 9, "5"),
            (["42 tombstones=delete", ""], 9, "5 tombstones=delete"),
        ] {
            let mut default = TombstoneDefault::default();
            for position in stored {
                default.add(&OpenProducerResponse {
                    position: position.to_owned(),
                    feature_level,
                    ..OpenProducerResponse::default()
                });
            }
            assert_eq!(default.reset_position(5), expected);
        }
    }

    #[test]
    fn stored_positions_are_read_as_they_were_written() {
        for text in [
            "42",
            "42 topic=ab01",
            "42 tombstones=delete",
            "42 topic=1 epoch=3@40 change=17,ff,a3.b40",
        ] {
            let position = Position::parse(text).expect(text);
            assert_eq!((position.offset, position.to_string().as_str()), (42, text));
            assert_eq!(listed_position("kafka/main/t/0/t", text), "42");
            assert_eq!(listed_position("checkout", text), text);
        }
        for text in ["", "order 4711", "42 43", "42 epoch=3", "42 other=1"] {
            assert_eq!(Position::parse(text), None, "{text}");
        }
    }
}
