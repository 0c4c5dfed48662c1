//! Detects a log that no longer continues what was read from it: a topic that was deleted and
//! created again, or a partition that an unclean leader election has truncated.

use super::{
    log_source::{Bounds, EpochEnd, LogSource, SourceError},
    position::{LeaderEpoch, Position},
};

/// How a log differs from what was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Rewind {
    /// It is another topic, with this ID.
    Recreated(Option<u128>),
    /// The messages from the end of this epoch on are not those that were read.
    Truncated(EpochEnd),
    /// One of the two, but the brokers cannot tell which.
    Unknown,
}

/// What the brokers say about a partition now.
#[derive(Debug, Clone, Copy)]
pub(super) struct LogState {
    pub(super) bounds: Bounds,
    pub(super) topic_id: Option<u128>,
    /// The leader epoch of the message at the position, if it was just fetched.
    pub(super) next_epoch: Option<i32>,
}

impl Rewind {
    /// Compares a position with the log. `None`: the log continues it, as far as can be told.
    pub(super) async fn find(
        source: &impl LogSource,
        partition: i32,
        position: &Position,
        log: LogState,
    ) -> Result<Option<Self>, SourceError> {
        let end = match position.epoch {
            Some(epoch) if !position.is_other_topic(log.topic_id) => {
                source.epoch_end(partition, epoch.number).await?
            }
            _ => None,
        };
        Ok(Self::between(position, log, end))
    }

    /// `end` is where the position's epoch ends in the log.
    fn between(position: &Position, log: LogState, end: Option<EpochEnd>) -> Option<Self> {
        if position.is_other_topic(log.topic_id) {
            return Some(Self::Recreated(log.topic_id));
        }
        let Some((own, mut end)) = position.epoch.zip(end) else {
            let epochs = position.epoch.zip(log.next_epoch);
            let is_older = epochs.is_some_and(|(own, next)| next < own.number);
            return (is_older || position.offset > log.bounds.end).then_some(Self::Unknown);
        };
        if end.epoch < own.number {
            // The leader has none of that epoch's messages, but can have others in their place.
            end.offset = end.offset.min(own.start);
        }
        // Without IDs, a new topic in its first epoch looks like a log that was cut at its end.
        let has_ids = position.topic_id.and(log.topic_id).is_some();
        if end.offset >= position.offset {
            None
        } else if has_ids || end.offset < log.bounds.end {
            Some(Self::Truncated(end))
        } else {
            Some(Self::Unknown)
        }
    }

    /// The position of the first message that was not read, if that is known.
    pub(super) fn resumed(self, position: &Position) -> Option<Position> {
        let (offset, topic_id, epoch) = match self {
            Self::Recreated(topic_id) => (0, topic_id, None),
            Self::Truncated(end) => {
                let (number, start) = (end.epoch, end.offset);
                (
                    start,
                    position.topic_id,
                    Some(LeaderEpoch { number, start }),
                )
            }
            Self::Unknown => return None,
        };
        Some(Position {
            offset,
            topic_id,
            epoch,
            ..position.clone()
        })
    }

    /// What has happened to a partition that was read up to `offset`.
    pub(super) fn describe(self, offset: i64) -> String {
        match self {
            Self::Recreated(_) => format!(
                "the topic was deleted and recreated after the offsets before {offset} were read"
            ),
            Self::Truncated(end) => format!(
                "the log was truncated by an unclean leader election: Kafka has lost offsets {} to \
                 {}, which were already read, and reuses them",
                end.offset,
                offset - 1
            ),
            Self::Unknown => format!(
                "offset {offset} was reached earlier, but the partition no longer continues there: \
                 the topic was recreated or truncated"
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// For a position, the log's ID, end and next epoch, and the end of the position's epoch.
    fn found(position: &str, log: (u128, i64, Option<i32>), end: Option<(i32, i64)>) -> String {
        let position = Position::parse(position).expect("a position");
        let log = LogState {
            topic_id: Some(log.0).filter(|id| *id > 0),
            bounds: Bounds {
                first: 0,
                end: log.1,
            },
            next_epoch: log.2,
        };
        let end = end.map(|(epoch, offset)| EpochEnd { epoch, offset });
        match Rewind::between(&position, log, end).map(|rewind| rewind.resumed(&position)) {
            None => "continues".to_owned(),
            Some(None) => "unknown".to_owned(),
            Some(Some(resumed)) => resumed.to_string(),
        }
    }

    #[test]
    fn a_log_continues_or_resumes_at_the_first_message_that_was_not_read() {
        let (read, old) = ("120 topic=a epoch=5@100", "120 epoch=5@100");
        for (position, log, end, expected) in [
            (read, (10, 150, Some(6)), Some((5, 120)), "continues"),
            (read, (0, 150, None), None, "continues"),
            (read, (11, 150, None), None, "0 topic=b"),
            (
                read,
                (10, 150, Some(6)),
                Some((5, 110)),
                "110 topic=a epoch=5@110",
            ),
            (read, (10, 90, None), Some((4, 90)), "90 topic=a epoch=4@90"),
            // The leader of epoch 4 returns, with messages that the leader of epoch 5 never had.
            (
                read,
                (10, 150, Some(4)),
                Some((4, 130)),
                "100 topic=a epoch=4@100",
            ),
            ("120", (10, 150, Some(6)), None, "continues"),
            ("120", (10, 119, None), None, "unknown"),
            (old, (0, 150, Some(6)), Some((5, 110)), "110 epoch=5@110"),
            (old, (0, 150, Some(0)), None, "unknown"),
            ("120 epoch=0@0", (0, 30, None), Some((0, 30)), "unknown"),
        ] {
            assert_eq!(found(position, log, end), expected, "{position} {log:?}");
        }
    }
}
