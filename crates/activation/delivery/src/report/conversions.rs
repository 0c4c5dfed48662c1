//! Who converted, and the outcome rows that let a segment expression select them.
//!
//! Each person's window opens at a different time, and an expression cannot compare the rows of two
//! tables. A report therefore adds a `converted` row for each new conversion that it finds, and a
//! `conversion_revoked` row if the goal's row has since been undone or replaced.

use std::collections::{BTreeMap, HashMap};

use futures::TryStreamExt;
use serde::{Deserialize, Serialize};
use tagma_core::OneId;

use crate::{
    Engine, ErasedPeople, GoalRow, OutcomeRow, Result,
    campaign::{
        journal::{Journal, JournalItem, unchanged},
        state::CONVERSIONS_PREFIX,
    },
    codec::put_record,
    erasure::placeholder,
    spec::Goal,
};

/// The events of the rows, as a list of literals.
pub(super) const CONVERSION_EVENTS: &str = "'converted', 'conversion_revoked'";

/// A person's goal rows within their windows.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Conversion {
    first_at: i64,
    pub(super) revenue: f64,
    pub(super) paid: f64,
    pub(super) net: f64,
}

impl Conversion {
    /// Sums the result of [`Engine::counted_rows`] by person.
    pub(super) fn by_person(rows: &[(GoalRow, usize)]) -> BTreeMap<OneId, Self> {
        let mut conversions = BTreeMap::new();
        for (row, _) in rows {
            let own = conversions.entry(row.oneid).or_insert(Self {
                first_at: row.time,
                ..Self::default()
            });
            own.revenue += row.value;
            own.paid += row.paid;
            own.net += row.net;
        }
        conversions
    }
}

/// A row that has been written.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct Mark {
    oneid: OneId,
    time: i64,
    converted: bool,
}

impl JournalItem for Mark {}

impl Engine {
    /// Replaces the OneIDs of erased people in the record `key`. Returns whether it had any.
    pub(crate) async fn erase_conversions(
        &self,
        key: &str,
        erased: &dyn ErasedPeople,
    ) -> Result<bool> {
        let (host, _report) = (&*self.host, self.campaigns.report.lock().await);
        let (mut journal, record) = (Journal::<Mark>::default(), host.record(key));
        journal.load(host, record.as_ref()).await?;
        let mut replaced = BTreeMap::new();
        for (index, mark) in journal.items().iter().enumerate() {
            if erased.contains(mark.oneid) {
                let oneid = placeholder(index);
                replaced.insert(index, Mark { oneid, ..*mark });
            }
        }
        if replaced.is_empty() {
            return Ok(false);
        }
        let (expected, body) = (unchanged(record.as_ref()), serde_json::Map::new());
        let objects = journal.rewrite(host, &replaced).await?;
        let change = put_record(key.to_owned(), expected, &body, objects);
        host.commit(vec![change]).await.map(|_| true)
    }

    /// The goal's rows in people's windows, each with the index in `starts` of its latest window.
    /// `starts` is sorted, and has the time at which each window opens.
    pub(super) async fn counted_rows(
        &self,
        viewer: &str,
        goal: &Goal,
        starts: &[(OneId, i64)],
    ) -> Result<Vec<(GoalRow, usize)>> {
        let mut counted = Vec::new();
        let times = starts.iter().map(|start| start.1);
        let (Some(from), Some(last)) = (times.clone().min(), times.max()) else {
            return Ok(counted);
        };
        let within = goal.within.micros();
        let until = (last + within).min(self.host.now() + 1).max(from);
        let mut pages = self.host.goal_events(viewer, goal, from, until).await?;
        while let Some(events) = pages.try_next().await? {
            for mut row in events {
                let GoalRow { oneid, time, .. } = row;
                let earlier = &starts[..starts.partition_point(|&start| start <= (oneid, time))];
                // A dated row of the window's first day counts even if it arrives after the window.
                let counts = |start: i64| time < start + within || row.earliest <= start;
                let window = earlier.last().filter(|start| start.0 == oneid);
                if !row.value.is_finite() {
                    row.value = 0.0;
                }
                if window.is_some_and(|start| counts(start.1)) {
                    counted.push((row, earlier.len() - 1));
                }
            }
        }
        // A refund that precedes the conversion belongs to an earlier purchase.
        counted.sort_by_key(|(row, _)| (row.oneid, row.time, row.is_refund));
        let mut buyer = None;
        counted.retain(|(row, _)| {
            if !row.is_refund {
                buyer = Some(row.oneid);
            }
            buyer == Some(row.oneid)
        });
        Ok(counted)
    }

    /// Adds the rows that make the outcomes table agree with `conversions`, for the people whom
    /// `viewer` sees. `row` makes a row of the delivery or campaign `id`.
    pub(super) async fn record_conversions(
        &self,
        viewer: &str,
        id: &str,
        conversions: &BTreeMap<OneId, Conversion>,
        row: &(dyn Fn(OneId, i64, &str) -> OutcomeRow + Send + Sync),
    ) -> Result<()> {
        let key = format!("{CONVERSIONS_PREFIX}{id}");
        let (mut journal, record) = (Journal::<Mark>::default(), self.host.record(&key));
        journal.load(&*self.host, record.as_ref()).await?;
        let oneids = Vec::from_iter(journal.items().iter().map(|mark| mark.oneid));
        let people = self.visible_people(viewer, &oneids).await?;
        let mut latest: HashMap<OneId, Mark> = HashMap::new();
        for (mark, oneid) in journal.items().iter().zip(people) {
            let Some(oneid) = oneid else { continue };
            if latest
                .get(&oneid)
                .is_none_or(|latest| latest.time <= mark.time)
            {
                latest.insert(oneid, Mark { oneid, ..*mark });
            }
        }
        // A row is never older than the one that it overrides; rows of one time keep their order.
        let mut marks = Vec::new();
        for (&oneid, conversion) in conversions {
            let previous = latest.remove(&oneid);
            if previous.is_none_or(|mark| !mark.converted) {
                let time = conversion
                    .first_at
                    .max(previous.map_or(i64::MIN, |mark| mark.time));
                marks.push(Mark {
                    oneid,
                    time,
                    converted: true,
                });
            }
        }
        let revoked = latest.into_values().filter(|mark| mark.converted);
        marks.extend(revoked.map(|mark| Mark {
            converted: false,
            ..mark
        }));
        if marks.is_empty() {
            return Ok(());
        }
        let rows = Vec::from_iter(marks.iter().map(|mark| {
            let event = if mark.converted {
                "converted"
            } else {
                "conversion_revoked"
            };
            row(mark.oneid, mark.time, event)
        }));
        let mut changes = self.stage_outcomes(&rows).await?;
        let marks = Vec::from_iter((journal.items().len()..).zip(marks));
        changes.push(
            journal
                .stage_record(&*self.host, key, record.as_ref(), &marks)
                .await?,
        );
        self.host.commit(changes).await?;
        self.outbox_wake.notify_one();
        Ok(())
    }
}
