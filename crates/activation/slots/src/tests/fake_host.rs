//! A cluster in memory, and an app that shows one slot.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use async_trait::async_trait;
use futures::{StreamExt, stream};
use parking_lot::Mutex;
use serde_json::Value as Json;
use tagma_core::{ErrorKind, LogIndex, OneId, ShardId, Value, catalog::Catalog, schema::Name};
use tagma_delivery::{GoalRow, OutcomeRow, QueuedOutcomes, spec::Goal};

use crate::{
    Decision, Error, Host, Pages, PersonFacts, Recorder, Result, Slot, SlotDocument, SlotEvent,
    SlotRow, TokenKey,
};

pub(super) const SECRET: [u8; 32] = [7; 32];

pub(super) fn person(ordinal: u32) -> OneId {
    OneId::new(ShardId::new(1).unwrap(), ordinal)
}

#[derive(Default)]
pub(super) struct World {
    pub(super) now: i64,
    pub(super) rows: Vec<OutcomeRow>,
    pub(super) orders: Vec<GoalRow>,
    /// The survivor of each merged OneID.
    pub(super) merged: BTreeMap<OneId, OneId>,
    pub(super) erased: BTreeSet<OneId>,
    /// Whether the next write succeeds but reports an error.
    pub(super) loses_response: bool,
    /// Whether the next write times out, and is committed just before the one after it.
    pub(super) commits_late: bool,
    /// Whether written rows stay in the queue.
    pub(super) is_queue_blocked: bool,
    late: Option<Batch>,
    queue: Vec<Batch>,
    revision: u64,
}

struct Batch {
    rows: Vec<OutcomeRow>,
    keys: Vec<u64>,
    revision: Option<LogIndex>,
}

impl World {
    fn commit(&mut self, batch: Batch) -> Result<()> {
        if batch.revision != Some(LogIndex(self.revision)) {
            return Err(Error::new(ErrorKind::Conflict, "the queue has changed"));
        }
        self.revision += 1;
        self.queue.push(batch);
        if !self.is_queue_blocked {
            self.drain_queue();
        }
        Ok(())
    }

    pub(super) fn drain_queue(&mut self) {
        let batches = self.queue.drain(..);
        self.rows.extend(batches.flat_map(|batch| batch.rows));
    }

    fn survivor(&self, person: OneId) -> OneId {
        self.merged.get(&person).copied().unwrap_or(person)
    }

    fn rows_where(&self, since: i64, keeps: &dyn Fn(OneId, &str) -> bool) -> Pages<SlotRow> {
        let rows = self.rows.iter().filter(|row| row.time >= since);
        let rows = rows.filter(|row| keeps(self.survivor(row.oneid), &row.campaign));
        let rows = Vec::from_iter(rows.map(|row| SlotRow {
            oneid: self.survivor(row.oneid),
            time: row.time,
            event: row.event.clone(),
            offer: row.variant.clone(),
            decision: row.layer.clone(),
        }));
        stream::iter([Ok(rows)]).boxed()
    }
}

#[derive(Default)]
pub(super) struct FakeHost(pub(super) Mutex<World>);

#[async_trait]
impl Host for FakeHost {
    fn now(&self) -> i64 {
        self.0.lock().now
    }

    fn has_slot(&self, name: &str) -> bool {
        name != "deleted"
    }

    async fn recordable(&self, people: &[OneId]) -> Result<Vec<Option<OneId>>> {
        let world = self.0.lock();
        let current = people.iter().map(|&one| world.survivor(one));
        let alive = current.map(|one| (!world.erased.contains(&one)).then_some(one));
        Ok(alive.collect())
    }

    async fn queued(&self) -> Result<QueuedOutcomes> {
        let world = self.0.lock();
        let keys = world.queue.iter().flat_map(|batch| &batch.keys);
        Ok(QueuedOutcomes {
            keys: keys.copied().collect(),
            revision: Some(LogIndex(world.revision)),
        })
    }

    async fn rows_of_people(&self, people: &[OneId], since: i64) -> Result<Pages<SlotRow>> {
        let is_listed = |one: OneId, _: &str| people.binary_search(&one).is_ok();
        Ok(self.0.lock().rows_where(since, &is_listed))
    }

    async fn write(
        &self,
        rows: &[OutcomeRow],
        keys: &[u64],
        revision: Option<LogIndex>,
    ) -> Result<()> {
        // Lets a concurrent request read before the rows exist, unless the recorder prevents it.
        tokio::task::yield_now().await;
        let mut world = self.0.lock();
        let batch = Batch {
            rows: rows.to_vec(),
            keys: keys.to_vec(),
            revision,
        };
        if std::mem::take(&mut world.commits_late) {
            world.late = Some(batch);
            return Err(Error::new(ErrorKind::Timeout, "the commit timed out"));
        }
        if let Some(late) = world.late.take() {
            world.commit(late)?;
        }
        world.commit(batch)?;
        if std::mem::take(&mut world.loses_response) {
            return Err(Error::new(ErrorKind::Unavailable, "the leader changed"));
        }
        Ok(())
    }

    async fn rows_of_slot(&self, source: &str, since: i64) -> Result<Pages<SlotRow>> {
        let is_own = |_: OneId, campaign: &str| campaign == source;
        Ok(self.0.lock().rows_where(since, &is_own))
    }

    async fn goal_rows(&self, _goal: &Goal, _from: i64, _until: i64) -> Result<Pages<GoalRow>> {
        let world = self.0.lock();
        let rows = Vec::from_iter(world.orders.iter().map(|row| GoalRow {
            oneid: world.survivor(row.oneid),
            ..*row
        }));
        Ok(stream::iter([Ok(rows)]).boxed())
    }

    async fn has_revenue(&self, _goal: &Goal) -> Result<bool> {
        Ok(true)
    }

    fn outcomes_table(&self) -> Name {
        Name::new("delivery_outcomes").unwrap()
    }
}

/// Every person is in every audience, and has no tags.
pub(super) struct App {
    pub(super) slot: Slot,
    pub(super) host: Arc<FakeHost>,
    pub(super) key: TokenKey,
    pub(super) recorder: Arc<Recorder>,
}

impl App {
    pub(super) fn new(document: &Json) -> Self {
        let document = SlotDocument::from_json(&document.to_string()).unwrap();
        Self {
            slot: Slot::new(document, &Catalog::default()).unwrap(),
            host: Arc::default(),
            key: TokenKey::new(&SECRET, "cluster"),
            recorder: Arc::default(),
        }
    }

    /// A decision at a new time, and its token.
    pub(super) fn decide(&self, oneid: OneId) -> (Decision, String) {
        self.host.0.lock().now += 1;
        let holds = vec![Ok(true); self.slot.conditions().len()];
        let facts = PersonFacts {
            oneid,
            holds: &holds,
            value: &|_| Value::Null,
        };
        let decision = self.slot.decide(&facts, None, self.host.now());
        let token = self.key.issue(&self.slot, &decision, self.host.now());
        (decision, token)
    }

    pub(super) async fn record(&self, kind: &str, tokens: &[&str]) -> Result<Vec<&'static str>> {
        let events = Vec::from_iter(tokens.iter().map(|token| SlotEvent {
            token: (*token).to_owned(),
            kind: kind.to_owned(),
        }));
        let host = Arc::clone(&self.host);
        let recorder = Arc::clone(&self.recorder);
        recorder.record(host, &self.key, &events).await
    }

    pub(super) fn events(&self) -> Vec<String> {
        let world = self.host.0.lock();
        world.rows.iter().map(|row| row.event.clone()).collect()
    }
}
