//! The default for a wait without `catch_up`: on a table that is loaded in batches, a timeout
//! waits for the next batch. On any other table that is overdue, it is repeatedly postponed.
//!
//! Such a wait is extended to [`LIMIT`] after the last load. That exact time also identifies the
//! member when the next load arrives, so nothing else is stored.

use futures::TryStreamExt;
use tagma_core::time::{MICROS_PER_DAY, MICROS_PER_SECOND};

use super::WaitFor;
use crate::{EventQuery, Host, Result};

const LIMIT: i64 = 2 * MICROS_PER_DAY;
/// Loads that are at least this far apart are separate batches.
const GAP: i64 = 3_600 * MICROS_PER_SECOND;
/// The time in which the other files of a batch can follow.
const SETTLING: i64 = 60 * MICROS_PER_SECOND;
/// A postponed timeout is checked again after this time.
const RECHECK: i64 = GAP / 2;

/// An awaited table that is overdue.
#[derive(Clone, Copy)]
pub(super) struct Silence {
    /// When it last got rows.
    since: i64,
}

impl Silence {
    /// `None` also for a click, and for a wait with `catch_up`.
    pub(super) async fn of(host: &dyn Host, wait: &WaitFor) -> Result<Option<Self>> {
        let Some(table) = wait.table.as_ref().filter(|_| wait.catch_up.is_none()) else {
            return Ok(None);
        };
        Ok(host.silent_since(table).await?.map(|since| Self { since }))
    }

    /// The new end of a wait that has timed out during the silence.
    pub(super) fn postponed(self, timeout: i64, now: i64) -> Option<i64> {
        (self.since < timeout && now < self.since + LIMIT).then_some(now + RECHECK)
    }
}

/// When the recent loads of an awaited table ended, in ascending order.
pub(super) struct Batches(Vec<i64>);

impl Batches {
    /// Empty for a click, and for a wait with `catch_up`.
    pub(super) fn of(host: &dyn Host, wait: &WaitFor) -> Self {
        let Some(name) = wait.table.as_ref().filter(|_| wait.catch_up.is_none()) else {
            return Self(Vec::new());
        };
        let catalog = host.node().catalog();
        let mut tables = vec![name.to_lowercase()];
        if let Some(event) = catalog.business_event_at(&tables[0], catalog.applied) {
            tables.clear();
            for part in event.parts() {
                tables.push(part.table.to_string());
                tables.extend(part.lines_table().map(ToString::to_string));
            }
        }
        let loads = tables
            .iter()
            .filter_map(|table| catalog.load_quality.get(table.as_str()));
        let mut times = Vec::from_iter(loads.flatten().map(|load| load.at));
        times.sort_unstable();
        Self(times)
    }

    /// The new end of a wait that has timed out after the last of at least three batches.
    pub(super) fn extended(&self, timeout: i64, now: i64) -> Option<i64> {
        let last = *self.0.last()?;
        let gaps = self.0.windows(2).filter(|pair| pair[1] - pair[0] >= GAP);
        (last < timeout && now < last + LIMIT && gaps.count() >= 2).then_some(last + LIMIT)
    }

    /// The last load, once its batch is probably complete.
    pub(super) fn settled(&self, now: i64) -> Option<i64> {
        self.0.last().copied().filter(|last| now - last >= SETTLING)
    }

    /// Whether a wait was extended to `end` before the last load.
    pub(super) fn is_overtaken(&self, end: i64) -> bool {
        self.0.last() > Some(&(end - LIMIT)) && self.0.binary_search(&(end - LIMIT)).is_ok()
    }

    /// Whether the table has a row from after its last load, so that a stream writes it too.
    pub(super) async fn is_streamed(
        &self,
        host: &dyn Host,
        author: &str,
        wait: &WaitFor,
    ) -> Result<bool> {
        let last = self.0.last().copied().unwrap_or_default();
        let query = EventQuery {
            table: wait.table.clone().unwrap_or_default(),
            since: Some(last),
            ..EventQuery::default()
        };
        let since_then = last..=host.now();
        let mut pages = host.events(author, &query, None).await?;
        while let Some(rows) = pages.try_next().await? {
            if rows.iter().any(|row| since_then.contains(&row.earliest)) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: i64 = MICROS_PER_DAY;

    #[test]
    fn a_timeout_waits_for_one_nightly_load_and_at_most_until_the_limit() {
        let noon = 2 * DAY + DAY / 2;
        assert_eq!(Batches(vec![0, 1, 2 * DAY]).extended(noon, noon), None);
        let mut nightly = Batches(vec![0, DAY, 2 * DAY]);
        let end = nightly.extended(noon, noon).unwrap();
        assert_eq!(nightly.extended(end, end), None);
        assert!(!nightly.is_overtaken(end));
        nightly.0.push(3 * DAY);
        assert!(nightly.is_overtaken(end) && !nightly.is_overtaken(end + 1));
        assert_eq!(nightly.settled(3 * DAY), None);
        let now = 3 * DAY + SETTLING;
        assert_eq!(nightly.extended(nightly.settled(now).unwrap(), now), None);
    }
}
