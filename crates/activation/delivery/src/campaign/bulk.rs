//! Recognizes a load that would make an unusual share of all people enter.
//!
//! The hourly limit of `waves` has a minimum that a small business never reaches. This limit
//! follows the number of people instead. It applies only to loads, so live events are not delayed.

use futures::TryStreamExt;

use super::{
    runner::Runner,
    usual_days::NewRows,
    waves::{Batch, USUAL_FACTOR},
};
use crate::{LoadShare, Result, WaveCause};

/// A load may always cause this many entries...
pub(super) const LOAD_LIMIT_MIN: u64 = 50;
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
    fn add(&mut self, share: &LoadShare, position: Option<String>) -> u64 {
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
    /// As [`Self::judge`], for a batch of which a load has caused `share`. A batch is not held for
    /// its size if its `rows` are ordinary business.
    pub(super) async fn judge_with_load(
        &mut self,
        batch: &Batch,
        share: Option<&LoadShare>,
        rows: Option<NewRows>,
    ) -> Result<Option<WaveCause>> {
        let position = self.run.position.clone();
        let loaded = share.map_or(0, |share| self.load_entries.add(share, position));
        let cause = self.judge(batch)?;
        if self.confirm_above()?.is_some() {
            return Ok(cause);
        }
        let (cause, entries) = match (cause, share) {
            (Some(WaveCause::Volume), _) => (WaveCause::Volume, batch.people),
            (None, Some(share)) if self.is_bulk(loaded).await? => (WaveCause::Bulk, share.entries),
            _ => return Ok(cause),
        };
        // The table is not read again for each batch of a stream that is being held.
        let is_judged = share.is_none() && self.run.waves.undecided().is_some();
        if let Some(rows) = rows.filter(|_| !is_judged)
            && entries <= self.ordinary_entries(&rows).await?
        {
            self.ordinary_members = self.roster.members().len() + batch.people as usize;
            return Ok(None);
        }
        Ok(Some(cause))
    }

    /// Whether one load's `entries` are many, both for the campaign and for the business.
    async fn is_bulk(&self, entries: u64) -> Result<bool> {
        Ok(
            entries > LOAD_LIMIT_MIN.max(USUAL_FACTOR * self.busiest_hour())
                && !self.is_first_audience()
                && !self.has_people(entries * PEOPLE_PER_ENTRY).await?,
        )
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
