//! The position of the producer of a table of SDK events, which is committed with each write.
//!
//! It is `PREVIOUS CURRENT [UNPARSED]`: the start times of the two generations of message IDs, in
//! Unix microseconds, and the total number of unparsed values unless that is zero.

use std::fmt;

/// The producer of a table is named after it, with this prefix.
pub(super) const PRODUCER_PREFIX: &str = "events/";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Position {
    pub(super) starts_us: (i64, i64),
    pub(super) unparsed: u64,
}

impl Position {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let mut fields = text.split(' ');
        Some(Self {
            starts_us: (fields.next()?.parse().ok()?, fields.next()?.parse().ok()?),
            unparsed: fields.next().map_or(Ok(0), str::parse).ok()?,
        })
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.starts_us.0, self.starts_us.1)?;
        if self.unparsed > 0 {
            write!(f, " {}", self.unparsed)?;
        }
        Ok(())
    }
}

/// The total number of values that did not fit their column, from a producer's position; 0 unless
/// the producer writes SDK events.
pub(crate) fn unparsed_values(producer: &str, position: &str) -> u64 {
    let position = Position::parse(position).filter(|_| producer.starts_with(PRODUCER_PREFIX));
    position.map_or(0, |position| position.unparsed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_position_has_a_count_only_if_there_are_unparsed_values() {
        for (text, unparsed) in [("5 10", 0), ("5 10 3", 3)] {
            assert_eq!(Position::parse(text).unwrap().to_string(), text);
            assert_eq!(unparsed_values("events/shop_events", text), unparsed);
            assert_eq!(unparsed_values("checkout", text), 0);
        }
        assert_eq!(Position::parse(""), None);
    }
}
