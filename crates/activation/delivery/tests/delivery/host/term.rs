//! The [`Host`] of one term. Every call can fail, and the leader can be killed around each effect.

use std::{collections::HashSet, sync::Arc, time::Duration};

use async_trait::async_trait;
use bytes::Bytes;
use futures::{StreamExt, stream};
use rand::RngExt;
use tagma_channels::{Channel, ChannelError};
use tagma_core::{
    ErrorKind, LogIndex, OneId, Value,
    catalog::{Catalog, Command, FEATURE_LEVEL, ObjectRef, Purpose, RecordChange},
    error::ServiceResult,
    time::{local_date, local_midnight},
};
use tagma_delivery::{
    ErasedPeople, Error, EventQuery, EventRow, Field, GoalRow, Host, InputChange, LoadShare,
    OutcomeRow, Pages, Person, READ_PEOPLE_MAX, Result, TagChange, consent::ConsentHost,
    spec::Goal,
};
use tagma_host::Node;

use super::{
    cluster::{State, World},
    people::ADDRESS_SUFFIX,
    real_client::RealClient,
    service::Client,
};

#[derive(Clone)]
pub(super) struct Term {
    pub(super) world: Arc<World>,
    pub(super) number: u64,
}

fn pages<T: Clone + Send + 'static>(items: &[T]) -> Pages<T> {
    stream::iter(Vec::from_iter(
        items.chunks(4_096).map(|page| Ok(page.to_vec())),
    ))
    .boxed()
}

fn timeout() -> Error {
    Error::new(ErrorKind::Timeout, "injected timeout")
}

impl Term {
    /// Fails if this term is over, or ends it if a crash is due.
    pub(super) fn pass_crash_point(&self) -> Result<()> {
        let state = &mut *self.world.state.lock();
        if state.node.term == self.number {
            state.crash_points += 1;
            let is_due = state.faults.crash_at == Some(state.crash_points);
            if !is_due && !state.random.random_bool(state.faults.crashes) {
                return Ok(());
            }
            self.world.end_term(state);
        }
        Err(Error::new(ErrorKind::NotLeader, "the term is over"))
    }

    fn pass_fault_point(&self) -> Result<()> {
        self.pass_crash_point()?;
        let state = &mut *self.world.state.lock();
        if state.random.random_bool(state.faults.host_errors) {
            return Err(timeout());
        }
        Ok(())
    }

    /// A real client stores its tokens through the host during a call, while the clock is stopped.
    async fn delay(&self, milliseconds: u64) {
        if self.world.state.lock().environment.is_some() {
            return tokio::task::yield_now().await;
        }
        tokio::time::sleep(Duration::from_millis(milliseconds)).await;
    }

    /// Runs an effect, with a delay and a possible fault before and after it.
    async fn call<T>(&self, effect: impl FnOnce(&mut State) -> Result<T>) -> Result<T> {
        let delay = self.world.state.lock().random.random_range(1..4);
        self.delay(delay).await;
        self.pass_fault_point()?;
        let result = effect(&mut self.world.state.lock());
        self.delay(1).await;
        self.pass_fault_point()?;
        result
    }

    /// Commits in time, or times out and commits later.
    async fn commit_with_faults(&self, changes: Vec<RecordChange>) -> Result<LogIndex> {
        let is_late = {
            let state = &mut *self.world.state.lock();
            state.random.random_bool(state.faults.host_errors)
        };
        // A real client stores its token during a call, while the clock is stopped.
        if !is_late && changes.iter().any(|one| one.key.starts_with("oauth/")) {
            self.pass_fault_point()?;
            let result = self.world.state.lock().apply(self.number, &changes);
            return self.pass_fault_point().and(result);
        } else if !is_late {
            return self.call(|state| state.apply(self.number, &changes)).await;
        }
        // The commit times out, and is applied after the caller has moved on.
        let term = self.clone();
        let delay = self.world.state.lock().random.random_range(1..500);
        tokio::spawn(async move {
            tokio::time::sleep(Duration::from_millis(delay)).await;
            term.call(|state| state.apply(term.number, &changes)).await
        });
        Err(timeout())
    }
}

impl State {
    fn inspect(&mut self, bytes: &[u8]) {
        if String::from_utf8_lossy(bytes).contains(ADDRESS_SUFFIX) {
            self.violations.push("an address was stored".to_owned());
        }
    }

    pub(super) fn apply(&mut self, term: u64, changes: &[RecordChange]) -> Result<LogIndex> {
        let command = Command::ChangeRecords(changes.to_vec());
        let index = self.node.commit(term, command)?;
        let changed = changes
            .iter()
            .filter_map(|change| self.node.catalog.records.get(&change.key));
        for record in Vec::from_iter(changed.cloned()) {
            self.inspect(record.body.as_bytes());
            if !record
                .objects
                .iter()
                .all(|object| self.node.objects.contains_key(&object.key))
            {
                self.violations
                    .push("a record names a deleted object".to_owned());
            }
        }
        Ok(index)
    }
}

#[async_trait]
impl Node for Term {
    fn now(&self) -> i64 {
        self.world.now()
    }

    fn catalog(&self) -> Arc<Catalog> {
        Arc::new(self.world.state.lock().node.catalog.clone())
    }

    fn check_contact(&self) -> ServiceResult<()> {
        Ok(())
    }

    fn check_disk_space(&self) -> ServiceResult<()> {
        Ok(())
    }

    async fn await_leadership(&self) {}

    async fn commit(&self, command: Command) -> ServiceResult<LogIndex> {
        let Command::ChangeRecords(changes) = command else {
            panic!("the engine changes only records");
        };
        Ok(self.commit_with_faults(changes).await?)
    }

    async fn put_essential(&self, content: &[u8]) -> ServiceResult<ObjectRef> {
        let put = self.call(|state| {
            state.inspect(content);
            state.put_bytes += content.len();
            Ok(state.node.put(content)?)
        });
        Ok(put.await?)
    }

    async fn get(&self, object: &ObjectRef) -> ServiceResult<Bytes> {
        Ok(self.call(|state| Ok(state.node.get(object)?)).await?)
    }
}

#[async_trait]
impl Host for Term {
    fn node(&self) -> &dyn Node {
        self
    }

    fn cluster_id(&self) -> String {
        self.world.state.lock().cluster_id.to_string()
    }

    fn keyed_hash(&self, domain: &str, bytes: &[u8]) -> [u8; 32] {
        blake3::derive_key(domain, bytes)
    }

    fn feature_level(&self) -> u32 {
        let level = self.world.state.lock().people.feature_level;
        level.unwrap_or(FEATURE_LEVEL)
    }

    fn public_url(&self) -> Option<String> {
        Some("http://127.0.0.1/".to_owned())
    }

    fn open_channel(
        &self,
        kind: &str,
        settings: &serde_json::Map<String, serde_json::Value>,
        stored: tagma_channels::StoredSecrets,
    ) -> Result<Arc<dyn Channel>, ChannelError> {
        let Some(environment) = self.world.state.lock().environment.clone() else {
            return Ok(Arc::new(Client(self.clone())));
        };
        Ok(Arc::new(RealClient {
            client: tagma_channels::open(kind, settings, &environment.with_stored(stored))?,
            calls: self.world.calls.clone(),
        }))
    }

    async fn stored_objects(&self) -> Result<Vec<String>> {
        self.call(|state| Ok(state.node.objects.keys().cloned().collect()))
            .await
    }

    async fn delete_unnamed(&self, keys: Vec<String>) -> Result<bool> {
        // Late commits are applied within this time.
        self.delay(600).await;
        let delete = self.call(|State { node, .. }| {
            let named = node.catalog.records.values().flat_map(|one| &one.objects);
            let named: HashSet<&String> = named.map(|object| &object.key).collect();
            for key in keys.iter().filter(|key| !named.contains(key)) {
                node.objects.remove(key);
            }
            Ok(true)
        });
        delete.await
    }

    fn unpurged_erasure(&self) -> Option<LogIndex> {
        self.world.state.lock().people.last_erasure
    }

    async fn erased(&self) -> Result<Arc<dyn ErasedPeople>> {
        Ok(Arc::new(self.world.state.lock().people.erased.clone()))
    }

    async fn refusing(&self, purpose: Purpose, oneids: &[OneId]) -> Result<HashSet<OneId>> {
        assert!(oneids.len() <= READ_PEOPLE_MAX);
        let state = self.world.state.lock();
        let refuses = |oneid: &OneId| state.people.refusals.contains(&(purpose, *oneid));
        Ok(oneids.iter().copied().filter(refuses).collect())
    }

    fn consent(&self) -> &dyn ConsentHost {
        self
    }

    fn sharing_revision(&self) -> Option<LogIndex> {
        let refusals = self.world.state.lock().people.refusals.len() as u64;
        (refusals > 0).then_some(LogIndex(refusals))
    }

    async fn scan(&self, author: &str, expr: &str, fields: &[Field]) -> Result<Pages<Person>> {
        let scan = self.call(|State { people, .. }| {
            people.authorize(author)?;
            let members = people.members(author, expr).into_iter();
            Ok(pages(&Vec::from_iter(
                members.map(|oneid| people.person(oneid, fields)),
            )))
        });
        scan.await
    }

    async fn read(
        &self,
        author: &str,
        oneids: &[OneId],
        fields: &[Field],
    ) -> Result<Vec<Option<Person>>> {
        assert!(oneids.len() <= READ_PEOPLE_MAX);
        self.world.state.lock().reads += 1;
        let read = self.call(|State { people, .. }| {
            people.authorize(author)?;
            let person = |&oneid| Some(people.person(people.visible(author, oneid)?, fields));
            Ok(oneids.iter().map(person).collect())
        });
        read.await
    }

    async fn rows(&self, author: &str, expr: &str, _: &str, _: &[String]) -> Result<Pages<Person>> {
        let rows = self.call(|State { people, .. }| {
            let mut rows = Vec::new();
            for oneid in people.members(author, expr) {
                let values = |(email, staff)| vec![Value::Text(email), Value::Text(staff)];
                let own = people.rows(oneid).into_iter().map(values);
                rows.extend(own.map(|values| Person { oneid, values }));
            }
            Ok(pages(&rows))
        });
        rows.await
    }

    async fn survivors(&self, oneids: &[OneId]) -> Result<Vec<Option<OneId>>> {
        self.call(|state| Ok(oneids.iter().map(|&id| state.people.survivor(id)).collect()))
            .await
    }

    async fn aliases(&self, oneids: &[OneId]) -> Result<Vec<Vec<OneId>>> {
        let aliases = self.call(|state| {
            let others = |&own| {
                state
                    .people
                    .group(own)
                    .into_iter()
                    .filter(move |&id| id != own)
            };
            Ok(oneids.iter().map(others).map(Vec::from_iter).collect())
        });
        aliases.await
    }

    async fn goal_events(
        &self,
        author: &str,
        _: &Goal,
        from: i64,
        until: i64,
    ) -> Result<Pages<GoalRow>> {
        let zone = self.zone();
        let midnight = |time| local_midnight(local_date(time, zone).unwrap(), zone).unwrap();
        let events = self.call(|State { people, .. }| {
            people.authorize(author)?;
            let row = |&(oneid, time, value): &(OneId, i64, f64)| {
                let is_dated = people.goal_is_dated;
                Some(GoalRow {
                    oneid: people.visible(author, oneid)?,
                    time,
                    earliest: if is_dated { midnight(time) } else { time },
                    value,
                    paid: 0.0,
                    net: 0.0,
                    is_refund: false,
                })
            };
            let rows = people.goal_events.iter().filter_map(row);
            let rows = rows.filter(|row| row.time >= from && row.earliest < until);
            Ok(pages(&Vec::from_iter(rows)))
        });
        events.await
    }

    async fn goal_has_amounts(&self, _: &str, _: &Goal) -> Result<bool> {
        Ok(false)
    }

    async fn entered(
        &self,
        author: &str,
        _: &str,
        after: Option<&str>,
    ) -> Result<(Vec<OneId>, String)> {
        let from: Option<usize> = after.map(|position| position.parse().unwrap());
        for _ in 0..10 {
            if from != Some(self.world.state.lock().people.entered.len()) {
                break;
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        let entered = self.call(|State { people, .. }| {
            people.authorize(author)?;
            let end = people.entered.len();
            Ok((
                people.entered[from.unwrap_or(end)..].to_vec(),
                end.to_string(),
            ))
        });
        entered.await
    }

    async fn new_events(
        &self,
        author: &str,
        query: &EventQuery,
        after: Option<&str>,
    ) -> Result<(Vec<EventRow>, String)> {
        let from: Option<usize> = after.map(|position| position.parse().unwrap());
        if let Some(from) = from.filter(|&at| at == self.world.state.lock().people.events.len()) {
            return Ok((Vec::new(), from.to_string()));
        }
        self.call(|state| state.people.new_events(author, query, from))
            .await
    }

    async fn events(
        &self,
        author: &str,
        query: &EventQuery,
        people: Option<&[OneId]>,
    ) -> Result<Pages<EventRow>> {
        assert!(people.is_none_or(<[OneId]>::is_sorted));
        let events = self.call(|state| {
            let mut rows = state.people.select(author, query, 0)?;
            rows.retain(|row| people.is_none_or(|all| all.binary_search(&row.oneid).is_ok()));
            Ok(pages(&rows))
        });
        events.await
    }

    async fn set_tag(&self, author: &str, change: &TagChange, oneids: &[OneId]) -> Result<()> {
        assert!(oneids.len() <= READ_PEOPLE_MAX);
        let set = self.call(|State { people, .. }| {
            people.authorize(author)?;
            people.set_tag(change, oneids)
        });
        set.await
    }

    async fn removed_oneids(
        &self,
        people: &[OneId],
        _: i64,
    ) -> Result<std::collections::BTreeMap<OneId, Vec<OneId>>> {
        let mut removed = self.world.state.lock().people.removed.clone();
        removed.retain(|oneid, _| people.contains(oneid));
        Ok(removed)
    }

    fn load_of_rows(&self, _: &[i64]) -> Option<LoadShare> {
        self.world.state.lock().people.load.clone()
    }

    async fn load_of_members(&self, _: &str, _: &str, entries: u64) -> Result<Option<LoadShare>> {
        let load = self.world.state.lock().people.load.clone();
        Ok(load.map(|load| LoadShare { entries, ..load }))
    }

    async fn silent_since(&self, _: &str) -> Result<Option<i64>> {
        Ok(self.world.state.lock().people.silent_since)
    }

    async fn input_change(
        &self,
        _: &str,
        after: Option<&str>,
    ) -> Result<(Option<InputChange>, String)> {
        self.call(|state| Ok((after.and(state.people.input_change), "0".to_owned())))
            .await
    }

    fn segment_definitions(&self, _: &str) -> std::collections::BTreeMap<String, String> {
        self.world.state.lock().people.segments.clone()
    }

    fn input_definitions(&self, _: &str) -> std::collections::BTreeMap<String, String> {
        self.world.state.lock().people.inputs.clone()
    }

    fn failed_tag(&self, _: &str) -> Option<String> {
        self.world.state.lock().people.failed_tag.clone()
    }

    async fn awaits_refresh(&self, _: &[String], _: i64) -> Result<bool> {
        self.call(|state| Ok(state.people.is_refreshing)).await
    }

    async fn awaits_loaded_rows(&self, _: &[String], _: i64) -> bool {
        self.world.state.lock().people.is_refreshing
    }

    fn outcomes_table(&self) -> String {
        "delivery_outcomes".to_owned()
    }

    async fn outcome_rows(&self, oneids: &[OneId]) -> Result<Vec<OutcomeRow>> {
        let is_own = |row: &&OutcomeRow| oneids.contains(&row.oneid);
        self.call(|state| Ok(state.rows.iter().filter(is_own).cloned().collect()))
            .await
    }

    async fn outcomes_position(&self) -> Result<String> {
        self.call(|state| Ok(state.position.clone())).await
    }

    async fn write_outcomes(&self, rows: &[OutcomeRow], position: &str) -> Result<()> {
        assert!(rows.len() <= 100_000);
        let write = self.call(|state| {
            state.rows.extend_from_slice(rows);
            position.clone_into(&mut state.position);
            Ok(())
        });
        write.await
    }
}
