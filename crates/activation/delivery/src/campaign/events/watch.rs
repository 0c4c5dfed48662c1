//! Wakes the members whose wait may be over.
//!
//! New rows and clicks wake their people at a cost that does not depend on the size of the
//! campaign. A periodic review finds the rest: rows and clicks that a merge or an undo has brought,
//! and those that arrived under another leader.

use std::{
    collections::{BTreeSet, HashMap},
    time::Duration,
};

use futures::TryStreamExt;
use tagma_core::{LogIndex, OneId};
use tokio::time::Instant;

use super::{
    follow::RowSweep,
    messages::OpenMessages,
    queries::{check_query, hash_key, start_query, wait_query},
    waits::{RowRule, clicked_step},
};
use crate::{
    EventQuery, EventRow, READ_PEOPLE_MAX, Result,
    campaign::{
        pass_time::PassTime,
        runner::Runner,
        state::{Member, Phase},
    },
};

/// The longest sleep of a campaign that starts on events, or in which people wait for one.
pub(in crate::campaign) const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// After reading the new rows of a wait, it pauses this many times as long.
const PAUSE_FACTOR: u32 = 3;
/// The time between reviews is at least this, and `REVIEW_FACTOR` times as long as one takes.
const REVIEW_INTERVAL: Duration = Duration::from_secs(60);
const REVIEW_FACTOR: u32 = 50;

/// What a campaign's runner keeps in memory about events.
#[derive(Debug, Default)]
pub(in crate::campaign) struct EventState {
    pub(in crate::campaign) next_start_poll: Option<Instant>,
    next_wait_poll: Option<Instant>,
    next_review: Option<Instant>,
    review_time: PassTime<Duration>,
    /// The queries of the waits, each with the position of its new rows.
    positions: Vec<(EventQuery, String)>,
    /// By delivery: the revision of its clicks, and their ledger positions.
    clicks: HashMap<String, (Option<LogIndex>, BTreeSet<u32>)>,
    pub(super) woken: BTreeSet<usize>,
    /// The members before this one have left, and have no open message.
    pub(super) first_unfinished: usize,
    pub(super) row_sweep: RowSweep,
    pub(super) open_messages: OpenMessages,
}

/// The steps at which people wait for the rows of one query.
struct RowWait {
    query: EventQuery,
    /// By version and number of the step.
    rules: HashMap<(u16, usize), RowRule>,
    has_people: bool,
    /// The earliest time from which a row counts for someone. Only a review knows it.
    since: Option<i64>,
}

/// The `wait_for` steps of all live versions.
#[derive(Default)]
struct Waits {
    rows: Vec<RowWait>,
    /// By version and number of a step at which people wait: the step that must be clicked.
    clicks: HashMap<(u16, usize), usize>,
}

impl EventState {
    /// Up to `limit` members whose wait may be over.
    pub(in crate::campaign) fn woken(&self, limit: usize) -> Vec<usize> {
        self.woken.iter().copied().take(limit).collect()
    }

    /// Records that the waits of `members` have been decided.
    pub(in crate::campaign) fn forget(&mut self, members: &[usize]) {
        for member in members {
            self.woken.remove(member);
        }
    }
}

/// The version and the number of the step at which a member waits.
fn waits_at(member: &Member) -> Option<(u16, usize)> {
    matches!(member.phase, Phase::Waiting(_)).then(|| (member.version, member.step()))
}

impl Runner {
    /// Whether people wait for a row or a click.
    pub(in crate::campaign) fn is_watching(&self) -> bool {
        let mut waiting = self.run.waiting.iter().enumerate();
        waiting.any(|(number, &people)| {
            people > 0 && self.run.step(number).is_some_and(|s| s.wait_for.is_some())
        })
    }

    fn waits(&self) -> Result<Waits> {
        let mut waits = Waits::default();
        for version in self.run.live_versions() {
            let journey = self.run.journey(version)?;
            for node in &journey.nodes {
                let Some(wait) = &node.step.wait_for else {
                    continue;
                };
                let (place, has_people) =
                    ((version, node.number), self.run.waiting[node.number] > 0);
                let Some(query) = wait_query(wait) else {
                    let step = clicked_step(&journey, wait).filter(|_| has_people);
                    waits.clicks.extend(step.map(|step| (place, step)));
                    continue;
                };
                let known = waits.rows.iter().position(|one| one.query == query);
                let position = known.unwrap_or_else(|| {
                    waits.rows.push(RowWait {
                        query,
                        rules: HashMap::new(),
                        has_people: false,
                        since: None,
                    });
                    waits.rows.len() - 1
                });
                let rule = RowRule::new(&self.run, &journey, wait);
                waits.rows[position].rules.insert(place, rule);
                waits.rows[position].has_people |= has_people;
            }
        }
        Ok(waits)
    }

    /// Wakes members, and drops the properties that no message needs any more.
    pub(in crate::campaign) async fn watch_events(&mut self) -> Result<()> {
        let (mut waits, started) = (self.waits()?, Instant::now());
        if waits.rows.is_empty() && waits.clicks.is_empty() && self.run.spec.event_start().is_none()
        {
            return Ok(());
        }
        let (positions, rows) = (&mut self.events.positions, &waits.rows);
        positions.retain(|(query, _)| rows.iter().any(|wait| wait.query == *query));
        let is_due = |time: Option<Instant>| time.is_none_or(|time| started >= time);
        if positions.len() < rows.len() || is_due(self.events.next_review) {
            self.events.next_review = None;
            self.review(&mut waits).await?;
            let usual = self.events.review_time.record(started.elapsed());
            let pause = REVIEW_INTERVAL.max(REVIEW_FACTOR * usual);
            self.events.next_review = Some(Instant::now() + pause);
        } else if is_due(self.events.next_wait_poll) {
            for wait in waits.rows.iter().filter(|wait| wait.has_people) {
                self.wake_on_new_rows(wait).await?;
            }
            self.events.next_wait_poll = Some(Instant::now() + PAUSE_FACTOR * started.elapsed());
        }
        self.wake_on_new_clicks(&waits).await?;
        self.sweep_rows().await?;
        self.close_messages().await
    }

    /// Looks at every unfinished member, and at all rows and clicks that could end a wait.
    async fn review(&mut self, waits: &mut Waits) -> Result<()> {
        let (engine, author) = (self.engine.clone(), self.run.author.clone());
        // Stored properties must not outlast the author's right to read their columns.
        if let Some(query) = start_query(&self.run.live_spec()) {
            check_query(&*engine.host, &author, &query).await?;
        }
        // An old click can belong to someone else by now.
        self.events.clicks.clear();
        self.wake_on_new_clicks(waits).await?;
        let (members, events) = (self.roster.members(), &mut self.events);
        let is_finished =
            |member: &&Member| !member.is_active() && !member.event.has_open_message();
        let rest = members.iter_from(events.first_unfinished);
        events.first_unfinished += rest.take_while(is_finished).count();
        for (index, member) in
            (events.first_unfinished..).zip(members.iter_from(events.first_unfinished))
        {
            events.open_messages.note(index, member);
            let Some(place) = waits_at(member) else {
                continue;
            };
            for wait in waits.rows.iter_mut() {
                if wait.rules.contains_key(&place) {
                    wait.since = Some(member.since().min(wait.since.unwrap_or(i64::MAX)));
                }
            }
        }
        let mut positions = Vec::new();
        for wait in &waits.rows {
            let (_, position) = engine.host.new_events(&author, &wait.query, None).await?;
            positions.push((wait.query.clone(), position));
            if wait.since.is_none() {
                continue;
            }
            let query = EventQuery {
                since: wait.since,
                ..wait.query.clone()
            };
            let mut pages = engine.host.events(&author, &query, None).await?;
            while let Some(rows) = pages.try_next().await? {
                self.wake_on_rows(wait, &rows).await?;
            }
        }
        self.events.positions = positions;
        Ok(())
    }

    async fn wake_on_new_rows(&mut self, wait: &RowWait) -> Result<()> {
        let (host, positions) = (self.engine.host.clone(), &self.events.positions);
        let Some(slot) = positions.iter().position(|one| one.0 == wait.query) else {
            return Ok(());
        };
        let read = host.new_events(&self.run.author, &wait.query, Some(&positions[slot].1));
        let (rows, position) = read.await?;
        self.wake_on_rows(wait, &rows).await?;
        self.events.positions[slot].1 = position;
        Ok(())
    }

    async fn wake_on_rows(&mut self, wait: &RowWait, rows: &[EventRow]) -> Result<()> {
        let host = self.engine.host.clone();
        let ends_wait = |index: usize, row: &EventRow| {
            let member = &self.roster.members()[index];
            let rule = waits_at(member).and_then(|place| wait.rules.get(&place));
            rule.is_some_and(|one| one.counts(member, row, &hash_key(&*host, &row.key)))
        };
        for rows in rows.chunks(READ_PEOPLE_MAX) {
            let oneids = Vec::from_iter(rows.iter().map(|row| row.oneid));
            for (row, aliases) in rows.iter().zip(host.aliases(&oneids).await?) {
                let own = self.roster.members_of(row.oneid, &aliases).into_iter();
                let woken = own.filter(|&index| ends_wait(index, row));
                self.events.woken.extend(woken);
            }
        }
        Ok(())
    }

    async fn wake_on_new_clicks(&mut self, waits: &Waits) -> Result<()> {
        let (engine, steps) = (self.engine.clone(), waits.clicks.values());
        let steps = BTreeSet::from_iter(steps.copied()).into_iter();
        for id in Vec::from_iter(steps.flat_map(|step| self.run.step_deliveries(step))) {
            let record = engine.host.record(&crate::link::clicks_key(&id));
            let revision = record.map(|record| record.revision);
            let (seen_revision, seen) = self.events.clicks.entry(id.clone()).or_default();
            if *seen_revision == revision {
                continue;
            }
            let clicked = engine.clicked_positions(&id).await?;
            let people: Vec<OneId> = {
                let ledger = engine.lock_ledger(&id).await?;
                let new = clicked.difference(seen);
                let entries = new.filter_map(|&position| ledger.entries().get(position as usize));
                entries.map(|entry| entry.oneid).collect()
            };
            let waits_for_click = |&index: &usize| {
                let place = waits_at(&self.roster.members()[index]);
                place.is_some_and(|place| waits.clicks.contains_key(&place))
            };
            for people in people.chunks(READ_PEOPLE_MAX) {
                for (&oneid, aliases) in people.iter().zip(engine.host.aliases(people).await?) {
                    let mut own = self.roster.members_of(oneid, &aliases);
                    own.retain(waits_for_click);
                    self.events.woken.extend(own);
                }
            }
            self.events.clicks.insert(id, (revision, clicked));
        }
        Ok(())
    }
}
