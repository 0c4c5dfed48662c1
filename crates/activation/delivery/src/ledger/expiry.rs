//! Skips the messages that have waited for longer than their delivery's `expires`.

use serde::{Deserialize, Serialize};

use super::Ledger;
use crate::{Outcome, reason, spec::Span};

/// Deadlines are rounded up to this part of `expires`, which bounds how many are stored.
const STEPS: i64 = 100;

/// When the messages of a campaign's step expire: each `(end, time)` applies to the positions
/// below `end`. Both ascend.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Deadlines(Vec<(usize, i64)>);

impl Deadlines {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Records that the new positions below `end` were queued at `queued_at`.
    pub(super) fn add(&mut self, end: usize, queued_at: i64, expires: Span) {
        let time = queued_at + expires.micros();
        let time = time + (-time).rem_euclid(expires.micros() / STEPS);
        let expired = self.expired(queued_at);
        self.0
            .retain(|&(below, deadline)| below >= expired && deadline < time);
        self.0.push((end, time));
    }

    /// The number of leading positions that have expired.
    fn expired(&self, now: i64) -> usize {
        let last = self.0.iter().rfind(|&&(_, deadline)| deadline <= now);
        last.map_or(0, |&(end, _)| end)
    }
}

impl Ledger {
    /// Skips the waiting messages that have expired.
    pub(crate) fn expire(&mut self, expires: Span, now: i64) {
        let due = self.header.start.send_at.unwrap_or(self.header.created_at);
        let end = match self.header.step {
            Some(_) => self.progress.deadlines.expired(now),
            None if now >= due + expires.micros() => self.entries().len(),
            None => 0,
        };
        while let Some(position) = self
            .waiting(1)
            .pop()
            .filter(|&first| (first as usize) < end)
        {
            self.finish(position, Outcome::Skipped, reason::EXPIRED, now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn few_deadlines_are_stored_and_none_comes_early() {
        let mut deadlines = Deadlines::default();
        for second in 1..=5_000_usize {
            let now = second as i64 * 1_000_000;
            deadlines.add(second, now, Span::seconds(1_000));
            let allowed = second.saturating_sub(1_010)..=second.saturating_sub(1_000);
            assert!(allowed.contains(&deadlines.expired(now)), "{second}");
            assert!(deadlines.0.len() <= 102);
        }
    }
}
