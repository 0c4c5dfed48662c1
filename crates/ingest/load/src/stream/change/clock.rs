//! Versions for changes, from the time and the log position that the source gives them.
//!
//! Neither is enough alone. A log position starts again after a failover. A binlog's time is that
//! of the statement's start, so it can go back between two changes of one row. A version is
//! therefore the latest time of the partition so far, followed by the position. A change that is
//! behind in both is a repetition: it keeps its own time, and so never outranks a later change.

use std::fmt;

/// The last change of a partition that was not a repetition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ChangeClock {
    /// The latest source time, in milliseconds since the Unix epoch.
    time_ms: u64,
    /// A hash of the server and table. Positions of different origins cannot be compared.
    origin: u32,
    /// Text that sorts in log order.
    position: String,
}

impl ChangeClock {
    /// Reads what [`fmt::Display`] has written.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (time_ms, rest) = text.split_once(',')?;
        let (origin, position) = rest.split_once(',')?;
        Some(Self {
            time_ms: time_ms.parse().ok()?,
            origin: u32::from_str_radix(origin, 16).ok()?,
            position: position.to_owned(),
        })
    }

    /// Whether it has seen changes, the last of which had another origin.
    pub(super) fn has_other_origin(&self, origin: u32) -> bool {
        *self != Self::default() && self.origin != origin
    }

    /// Whether the last change came from the source's log, and not from a snapshot.
    pub(super) fn follows_log(&self) -> bool {
        !self.position.is_empty()
    }

    /// Whether it has seen changes, all of which precede this source time.
    pub(super) fn precedes(&self, time_ms: u64) -> bool {
        (1..time_ms).contains(&self.time_ms)
    }

    /// Advances to a change, and returns its version.
    pub(super) fn advance(&mut self, origin: u32, time_ms: u64, position: &str) -> String {
        if origin == self.origin && time_ms <= self.time_ms && position < self.position.as_str() {
            return version(time_ms, position);
        }
        (self.origin, self.time_ms) = (origin, self.time_ms.max(time_ms));
        position.clone_into(&mut self.position);
        self.version()
    }

    /// As [`Self::advance`], for a position that is only a time of sending and a batch number.
    /// After a restart, the producer sends earlier changes again, and numbers its batches from 1.
    pub(super) fn advance_batch(&mut self, origin: u32, time_ms: u64, position: &str) -> String {
        let batches = position.split_once('.').zip(self.position.split_once('.'));
        let has_restarted = batches.is_some_and(|((_, new), (_, last))| new < last);
        if origin == self.origin && time_ms < self.time_ms && has_restarted {
            return version(time_ms, position);
        }
        self.advance(origin, time_ms, position)
    }

    /// A version that no earlier change of the partition exceeds.
    pub(super) fn version(&self) -> String {
        version(self.time_ms, &self.position)
    }
}

impl fmt::Display for ChangeClock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{},{:x},{}", self.time_ms, self.origin, self.position)
    }
}

fn version(time_ms: u64, position: &str) -> String {
    format!("{time_ms:013}-{position}")
}

/// Numbers as text that sorts like them: each follows a letter that gives its number of digits.
pub(super) fn sortable(numbers: &[u128]) -> String {
    let part = |number: &u128| {
        let digits = number.to_string();
        format!(
            "{}{digits}",
            char::from(b'a' - 1 + digits.len().min(26) as u8)
        )
    };
    Vec::from_iter(numbers.iter().map(part)).join(".")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lower_batch_number_marks_the_changes_that_a_restarted_producer_repeats() {
        let mut clock = ChangeClock::default();
        let mut version =
            |time_ms, sent, batch| clock.advance_batch(1, time_ms, &sortable(&[sent, batch]));
        let (first, long_statement) = (version(5_000, 10, 98), version(1_000, 11, 99));
        let last = version(6_000, 12, 100);
        assert!(first < long_statement && long_statement < last);
        assert!(version(5_000, 20, 1) < last);
        // A new change in the second of the crash.
        assert!(version(6_000, 21, 2) > last);
    }

    #[test]
    fn versions_follow_the_commit_order_and_a_repetition_never_wins() {
        let mut clock = ChangeClock::default();
        let mut version = |origin, time_ms, position: &[u128]| {
            // Every step survives a restart.
            clock = ChangeClock::parse(&clock.to_string()).expect("a clock");
            clock.advance(origin, time_ms, &sortable(position))
        };
        let versions = [
            // A snapshot, by a clock that is ahead.
            version(1, 5_000, &[]),
            version(1, 4_000, &[9, 99]),
            version(1, 6_000, &[9, 100]),
            // A statement that started long before it changed the row.
            version(1, 2_000, &[10, 4]),
            // A failover.
            version(1, 7_000, &[1, 4]),
        ];
        assert!(versions.is_sorted_by(|a, b| a < b), "{versions:?}");
        assert_eq!(versions[3], "0000000006000-b10.a4");
        let last = version(1, 7_000, &[1, 50]);
        assert!(version(1, 7_000, &[1, 4]) < last);
        assert!(version(1, 5_000, &[]) < last);
        // Another server, whose changes arrive late.
        let late = version(2, 1_000, &[1, 1]);
        version(1, 8_000, &[1, 60]);
        assert!(version(2, 1_001, &[1, 2]) > late);
    }
}
