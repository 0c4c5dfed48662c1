//! Entries that rows of a table start.

use std::collections::HashMap;

use futures::TryStreamExt;
use tagma_core::{OneId, time::MICROS_PER_DAY};
use tokio::time::Instant;

use super::{
    queries::{hash_key, start_query},
    tie::Tie,
};
use crate::{
    Error, EventQuery, EventRow, Host, READ_PEOPLE_MAX, Result,
    campaign::{
        entry::{Newcomer, POSITION_INTERVAL, oneids},
        entry_event::{EntryEvent, EntryKey},
        items::Items,
        runner::Runner,
        state::Run,
        usual_days::NewRows,
        waves::{Batch, HeldEntry, SMALL_BATCH_MAX},
    },
    spec::Span,
};

/// Older rows are a backfill, unless the campaign sets `max_age`.
const MAX_AGE_DEFAULT: i64 = MICROS_PER_DAY;
/// The time of a change can be that of its arrival, which is later known only to the hour.
const ARRIVAL_PRECISION: i64 = MICROS_PER_DAY / 24;

impl Runner {
    /// The rows that start entries, with what the current version stores of them.
    fn entry_query(&self) -> Result<EventQuery> {
        let query = start_query(&self.run.spec);
        let query = query.ok_or_else(|| Error::corrupt("the campaign has no starting event"))?;
        let journey = self.run.journey(self.run.version())?;
        Ok(EventQuery {
            conditions: journey.conditions.iter().map(|&one| one.into()).collect(),
            properties: journey.properties.to_vec(),
            ..query
        })
    }

    /// Lets in the people of the rows that have arrived since the campaign's position.
    pub(in crate::campaign) async fn enter_from_events(&mut self) -> Result<()> {
        let (host, started) = (self.engine.host.clone(), Instant::now());
        let max_age = self.run.spec.event_start().and_then(|start| start.max_age);
        let query = EventQuery {
            since: Some(self.now() - max_age.map_or(MAX_AGE_DEFAULT, Span::micros)),
            ..self.entry_query()?
        };
        let after = self.idle_position.as_ref().or(self.run.position.as_ref());
        let read = host.new_events(&self.run.author, &query, after.map(String::as_str));
        let (rows, position) = read.await?;
        let mut too_old = 0;
        if let Some(after) = after.filter(|after| **after != position) {
            let between = [after.as_str(), position.as_str()];
            too_old = host.old_events(&self.run.author, &query, between).await?;
        }
        // The table is read during at most half of the time.
        self.events.next_start_poll = Some(Instant::now() + started.elapsed());
        let is_stored = self.run.position.as_ref() == Some(&position);
        if rows.is_empty()
            && too_old == 0
            && (is_stored || self.committed_at.elapsed() < POSITION_INTERVAL)
        {
            self.idle_position = Some(position);
            return Ok(());
        }
        if !rows.is_empty() && self.awaits_audience().await {
            return Ok(());
        }
        let first_arrival = rows.iter().map(|row| row.arrival).min();
        let arrivals = self.omit_known_rows(rows).await?.into_iter();
        let arrivals = Vec::from_iter(arrivals.filter_map(|row| newcomer(&*host, &query, &row)));
        self.end_waits_of(&oneids(&arrivals)).await?;
        let people = self.read_newcomers(arrivals, None, i64::MAX).await?;
        let run = Run {
            position: Some(position),
            too_old: Some(self.run.too_old.unwrap_or(0) + too_old).filter(|&rows| rows > 0),
            ..self.run.clone()
        };
        let batch = Batch {
            people: people.len() as u64,
            change: None,
            population: None,
        };
        let mut share = None;
        if batch.people > SMALL_BATCH_MAX {
            let rows = people.iter().filter_map(|one| one.tie.row.as_ref());
            share = host.load_of_rows(&Vec::from_iter(rows.map(|row| row.arrival)));
        }
        let new = first_arrival.map(|first_arrival| NewRows {
            query,
            first_arrival,
            people: Default::default(),
        });
        let cause = self.judge_with_load(&batch, share.as_ref(), new).await?;
        if let Some(cause) = cause.filter(|_| !people.is_empty()) {
            return self.hold(run, &people, cause).await;
        }
        let changes = self.add_members(people).await?;
        self.commit(run, changes).await
    }

    /// Reads the rows of held entries again, because they can have been undone or changed, and the
    /// campaign can have a new version.
    pub(in crate::campaign) async fn held_events(
        &self,
        held: &Items<HeldEntry>,
    ) -> Result<Vec<Newcomer>> {
        let (host, mut query, mut all) = (&*self.engine.host, self.entry_query()?, Vec::new());
        for first in (0..held.len()).step_by(READ_PEOPLE_MAX) {
            let chunk = Vec::from_iter(held.iter_from(first).take(READ_PEOPLE_MAX).copied());
            let oneids = Vec::from_iter(chunk.iter().map(HeldEntry::oneid));
            let mut times: HashMap<(OneId, EntryKey), i64> = HashMap::new();
            for (entry, aliases) in chunk.iter().zip(host.aliases(&oneids).await?) {
                if let HeldEntry::Event(oneid, key, time) = *entry {
                    let same = aliases.into_iter().chain([oneid]);
                    times.extend(same.map(|oneid| ((oneid, key.to_le_bytes()), time)));
                }
            }
            let mut people = Vec::from_iter(times.keys().map(|entry| entry.0));
            people.sort_unstable();
            people.dedup();
            query.since = times.values().min().map(|time| time - ARRIVAL_PRECISION);
            let mut pages = host.events(&self.run.author, &query, Some(&people)).await?;
            let mut rows = Vec::new();
            while let Some(page) = pages.try_next().await? {
                rows.extend(page.into_iter().filter(|row| {
                    let held = times.get(&(row.oneid, hash_key(host, &row.key)));
                    let is_change = row.origin.as_ref().is_some_and(|origin| origin.is_change);
                    let margin = i64::from(is_change) * ARRIVAL_PRECISION;
                    held.is_some_and(|&time| row.earliest + margin >= time)
                }));
            }
            rows.sort_unstable_by_key(|row| (row.earliest, row.arrival));
            all.extend(rows.iter().filter_map(|row| newcomer(host, &query, row)));
        }
        Ok(all)
    }
}

/// `None` if the row lacks its key.
fn newcomer(host: &dyn Host, query: &EventQuery, row: &EventRow) -> Option<Newcomer> {
    if query.key.is_some() && row.key.is_null() {
        return None;
    }
    let key = hash_key(host, &row.key);
    Some(Newcomer {
        event: EntryEvent::new(row.earliest, key, &row.conditions, &row.properties),
        tie: Tie::of(host, row),
        ..Newcomer::of(row.oneid)
    })
}
