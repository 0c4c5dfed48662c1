//! Monotonic instants, and their conversion to Unix time.

use std::time::{self, Duration, SystemTime};

/// A reading of the monotonic clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Instant(Option<time::Instant>);

/// The monotonic clock and the system's clock, read together.
#[derive(Debug, Clone, Copy)]
pub struct Anchor {
    monotonic: time::Instant,
    since_epoch: Duration,
}

impl Instant {
    /// Differs from every reading. It is the end of a span that is still open.
    pub const ZERO: Self = Self(None);

    /// The current reading.
    pub fn now() -> Self {
        Self(Some(time::Instant::now()))
    }

    /// The time since this reading; zero for [`Self::ZERO`].
    pub fn elapsed(&self) -> Duration {
        self.0.map_or(Duration::ZERO, |own| own.elapsed())
    }

    /// Nanoseconds since the Unix epoch; 0 for [`Self::ZERO`].
    pub fn as_unix_nanos(&self, anchor: &Anchor) -> u64 {
        let Some(own) = self.0 else {
            return 0;
        };
        let after = own.saturating_duration_since(anchor.monotonic);
        let before = anchor.monotonic.saturating_duration_since(own);
        let since_epoch = (anchor.since_epoch + after).saturating_sub(before);
        u64::try_from(since_epoch.as_nanos()).unwrap_or(u64::MAX)
    }
}

impl Anchor {
    /// Reads both clocks.
    pub fn new() -> Self {
        Self {
            monotonic: time::Instant::now(),
            since_epoch: SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default(),
        }
    }
}

impl Default for Anchor {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn instants_before_and_after_the_anchor_keep_their_distance_in_unix_time() {
        let start = time::Instant::now();
        let anchor = Anchor {
            monotonic: start + Duration::from_nanos(300),
            since_epoch: Duration::from_nanos(1_000),
        };
        let at = |nanos| Instant(Some(start + Duration::from_nanos(nanos)));
        let unix = [0, 300, 500].map(|nanos| at(nanos).as_unix_nanos(&anchor));
        assert_eq!(unix, [700, 1_000, 1_200]);
        assert_ne!(at(0), Instant::ZERO);
    }
}
