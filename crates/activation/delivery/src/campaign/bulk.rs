//! Recognizes a load that would make an unusual share of all people enter.
//!
//! The hourly limit of `waves` has a minimum that a small business never reaches. This limit
//! follows the number of people instead. It applies only to loads, so live events are not delayed.

use futures::TryStreamExt;

use super::{
    events::start_query,
    runner::Runner,
    waves::{Batch, HISTORY, USUAL_FACTOR},
};
use crate::{LoadShare, Result, WaveCause, spec::Span};

/// The level from which [`WaveCause::Bulk`] may be stored.
const BULK_LEVEL: u32 = 8;
/// A load may always cause this many entries...
const LOAD_LIMIT_MIN: u64 = 50;
/// ...and one for every so many people.
const PEOPLE_PER_ENTRY: u64 = 20;

/// The entries of the latest load, which can arrive in several batches.
#[derive(Debug, Default)]
pub(super) struct LoadEntries {
    load: u64,
    /// In the batches before the latest one.
    earlier: u64,
    latest: u64,
    /// The campaign's position before the latest batch, by which a retry is recognized.
    position: Option<String>,
}

impl LoadEntries {
    /// Adds a batch, and returns the number of entries that its load has caused.
    fn add(&mut self, share: LoadShare, position: Option<String>) -> u64 {
        if self.load != share.load {
            self.earlier = 0;
        } else if self.position != position {
            self.earlier += self.latest;
        }
        self.load = share.load;
        self.latest = share.entries;
        self.position = position;
        (self.earlier + self.latest).min(share.rows)
    }
}

impl Runner {
    /// As [`Self::judge`], for a batch of which a load has caused `share`.
    pub(super) async fn judge_with_load(
        &mut self,
        batch: &Batch,
        share: Option<LoadShare>,
    ) -> Result<Option<WaveCause>> {
        let cause = self.judge(batch)?;
        let Some(share) = share else {
            return Ok(cause);
        };
        let entries = self.load_entries.add(share, self.run.position.clone());
        // The later files of a held backfill resemble its first ones.
        let may_be_usual = self.run.waves.undecided().is_none();
        let is_only_load = share.entries >= batch.people;
        if cause.is_some()
            || (may_be_usual && share.is_usual)
            || entries <= LOAD_LIMIT_MIN.max(USUAL_FACTOR * self.busiest_hour())
            || self.is_first_audience()
            || self.confirm_above()?.is_some()
            || self.has_people(entries * PEOPLE_PER_ENTRY).await?
            || (may_be_usual && is_only_load && self.has_usual_starts(share.load, entries).await?)
        {
            return Ok(cause);
        }
        if self.engine.host.feature_level() < BULK_LEVEL {
            return Ok(Some(WaveCause::Volume));
        }
        Ok(Some(WaveCause::Bulk))
    }

    /// Whether a load of a keyed table, which has caused `entries`, has a usual number of starting
    /// events. Its size says nothing: a complete export repeats the unchanged rows.
    async fn has_usual_starts(&self, load: u64, entries: u64) -> Result<bool> {
        let host = &self.engine.host;
        let spec = &self.run.spec;
        let since = self.now() - HISTORY;
        let mut starts = host.rows_by_keyed_load(load, since, &[]);
        // The load itself, and at least two to compare it with.
        let Some(mut query) = start_query(spec).filter(|_| starts.len() > 2) else {
            return Ok(false);
        };
        let max_age = spec.event_start().and_then(|start| start.max_age);
        query.since = Some(since - max_age.map_or(0, Span::micros));
        let mut pages = host.events(&self.run.author, &query, None).await?;
        while let Some(rows) = pages.try_next().await? {
            let arrivals = Vec::from_iter(rows.iter().map(|row| row.arrival));
            for (id, count) in host.rows_by_keyed_load(load, since, &arrivals) {
                *starts.entry(id).or_default() += count;
            }
        }
        let own = starts.remove(&load).unwrap_or(0).max(entries);
        let mut earlier = Vec::from_iter(starts.into_values());
        earlier.sort_unstable();
        // The lower median, because the first load is often the whole history.
        Ok(own <= USUAL_FACTOR * earlier[(earlier.len() - 1) / 2])
    }

    /// Whether the author's row scope has at least `wanted` people. It reads no more than those.
    async fn has_people(&self, wanted: u64) -> Result<bool> {
        let mut pages = self.engine.host.scan(&self.run.author, "TRUE", &[]).await?;
        let mut people = 0;
        while people < wanted
            && let Some(page) = pages.try_next().await?
        {
            people += page.len() as u64;
        }
        Ok(people >= wanted)
    }
}
