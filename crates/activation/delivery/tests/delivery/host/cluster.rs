//! A cluster in memory, whose leader is replaced whenever it is killed. Time is tokio's.

use std::{sync::Arc, time::Duration};

use imbl::OrdMap;
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};
use rand::{SeedableRng, rngs::StdRng};
use serde_json::{Value as Json, json};
use tagma_channels::Environment;
use tagma_core::catalog::{Record, RecordChange};
use tagma_delivery::{DeliveryView, Engine, OutcomeRow, Result, spec::DeliverySpec};
use tagma_fake_host::FakeNode;
use tokio::{sync::RwLock, task::JoinHandle, time::Instant};

use super::{people::People, service::Service, term::Term};

/// 2026-01-05 12:00 in the cluster's zone, Asia/Shanghai: a Monday.
const START: i64 = 1_767_585_600_000_000;

/// Probabilities of faults.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Faults {
    /// The leader is killed: before and after each effect of the host or the service.
    pub(crate) crashes: f64,
    /// The leader is killed at this value of `State::crash_points`.
    pub(crate) crash_at: Option<u64>,
    /// A host call fails before or after its effect, or a commit is applied late.
    pub(crate) host_errors: f64,
    /// The service is busy, or times out before or after its effect.
    pub(crate) service_errors: f64,
}

pub(crate) struct State {
    pub(crate) people: People,
    pub(crate) service: Service,
    /// If it is set, channels are the real clients, and `service` is unused.
    pub(crate) environment: Option<Environment>,
    pub(crate) faults: Faults,
    /// The outcomes table.
    pub(crate) rows: Vec<OutcomeRow>,
    pub(crate) node: FakeNode,
    /// Change it, and restart, to imitate a restore.
    pub(crate) cluster_id: u32,
    pub(crate) crash_points: u64,
    /// The size of all objects ever stored, and the number of calls of `Host::read`.
    pub(crate) put_bytes: usize,
    pub(crate) reads: usize,
    pub(super) position: String,
    pub(super) random: StdRng,
    pub(super) violations: Vec<String>,
    /// Added to tokio's time.
    skipped: i64,
    leader: Option<(Arc<Engine>, JoinHandle<()>)>,
}

pub(super) struct World {
    pub(super) state: Mutex<State>,
    /// Each call of a real client holds a read lock.
    pub(super) calls: Arc<RwLock<()>>,
    start: Instant,
    this: std::sync::Weak<Self>,
}

impl World {
    pub(super) fn now(&self) -> i64 {
        START + self.start.elapsed().as_micros() as i64 + self.state.lock().skipped
    }

    /// Kills the leader, collects its garbage, and starts the next.
    pub(super) fn end_term(&self, state: &mut State) {
        state.node.end_term();
        let term = Term {
            world: self.this.upgrade().unwrap(),
            number: state.node.term,
        };
        let engine = Engine::new(Arc::new(term));
        let task = tokio::spawn(engine.clone().run());
        if let Some((_, old)) = state.leader.replace((engine, task)) {
            old.abort();
        }
    }
}

/// Use it in `#[tokio::test(start_paused = true)]`. Fails the test if an address is ever stored.
pub(crate) struct Cluster(Arc<World>);

impl Cluster {
    pub(crate) fn start(seed: u64) -> Self {
        let state = State {
            people: People::default(),
            service: Service::default(),
            environment: None,
            faults: Faults::default(),
            rows: Vec::new(),
            node: FakeNode::new(START, "Asia/Shanghai"),
            cluster_id: 1,
            crash_points: 0,
            put_bytes: 0,
            reads: 0,
            position: String::new(),
            random: StdRng::seed_from_u64(seed),
            violations: Vec::new(),
            skipped: 0,
            leader: None,
        };
        let (state, start) = (Mutex::new(state), Instant::now());
        let cluster = Self(Arc::new_cyclic(|this| World {
            state,
            calls: Arc::default(),
            start,
            this: this.clone(),
        }));
        cluster.restart();
        cluster
    }

    /// The current leader's engine.
    pub(crate) fn engine(&self) -> Arc<Engine> {
        self.state().leader.as_ref().unwrap().0.clone()
    }

    /// The host of the current term.
    pub(crate) fn host(&self) -> impl tagma_delivery::Host {
        Term {
            world: self.0.clone(),
            number: self.state().node.term,
        }
    }

    /// Kills the leader. The next one starts at once.
    pub(crate) fn restart(&self) {
        self.0.end_term(&mut self.state());
    }

    /// A plain mutex guards everything: never take two guards in one statement.
    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.0.state.lock()
    }

    pub(crate) fn records(&self) -> OrdMap<String, Record> {
        self.state().node.catalog.records.clone()
    }

    pub(crate) fn people(&self) -> MappedMutexGuard<'_, People> {
        MutexGuard::map(self.state(), |state| &mut state.people)
    }

    pub(crate) fn service(&self) -> MappedMutexGuard<'_, Service> {
        MutexGuard::map(self.state(), |state| &mut state.service)
    }

    /// Commits staged changes, without faults.
    pub(crate) fn commit(&self, changes: &[RecordChange]) {
        let term = self.state().node.term;
        self.state().apply(term, changes).unwrap();
    }

    pub(crate) fn delete_campaign(&self, name: &str) -> Result<()> {
        let changes = tagma_delivery::campaign::stage_delete(self.records().iter(), name)?;
        self.commit(&changes);
        Ok(())
    }

    pub(crate) async fn delete_channel(&self, name: &str) -> Result<()> {
        let host = self.host();
        let node = tagma_delivery::Host::node(&host);
        self.engine().delete_channel(name, node).await.map(drop)
    }

    pub(crate) fn now(&self) -> i64 {
        self.0.now()
    }

    /// Moves the host's clock forward without running the time in between, and then runs for 10 s.
    pub(crate) async fn skip(&self, time: Duration) {
        self.state().skipped += time.as_micros() as i64;
        tokio::time::sleep(Duration::from_secs(10)).await;
    }

    /// Moves tokio's clock forward without running the time in between, once no real client is in
    /// a call that would time out. `with` moves other clocks.
    pub(crate) async fn jump(&self, time: Duration, with: impl FnOnce()) {
        let _no_calls = self.0.calls.write().await;
        with();
        tokio::time::advance(time).await;
    }

    /// Repeats a request until no injected fault hits it.
    pub(crate) async fn retry<T>(&self, request: impl AsyncFn(Arc<Engine>) -> Result<T>) -> T {
        loop {
            match request(self.engine()).await {
                Ok(value) => return value,
                Err(error) => assert!(!error.is_permanent(), "{error}"),
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    /// Saves a channel. By default it is a `sandbox` whose address is `contacts.email`, and which
    /// takes coupon codes as a real channel does.
    pub(crate) async fn channel(&self, name: &str, overrides: Json) {
        let mut defaults = json!({"channel": name, "kind": "sandbox", "address": "contacts.email"});
        let is_sandbox = overrides.get("kind").is_none_or(|kind| kind == "sandbox");
        if is_sandbox && self.people().feature_level.is_none() {
            defaults["settings"] = json!({"real_coupons": true});
        }
        let engine = self.engine();
        let revision = engine.channel_view(name).map_or(0, |view| view.revision.0);
        engine
            .save_channel(&overlay(defaults, overrides), revision)
            .await
            .unwrap();
    }

    /// By default: a text for everyone on the channel `main`.
    pub(crate) fn spec(overrides: Json) -> DeliverySpec {
        let defaults = json!({"audience": "true", "channel": "main", "content": {"text": "Hi"}});
        DeliverySpec::from_json(&overlay(defaults, overrides)).unwrap()
    }

    /// Creates a delivery as the user `ann`, and returns its ID.
    pub(crate) async fn deliver(&self, overrides: Json) -> String {
        let (spec, request) = (Self::spec(overrides), self.now().to_string());
        let create =
            async |engine: Arc<Engine>| engine.create_delivery("ann", spec.clone(), &request).await;
        self.retry(create).await.id
    }

    pub(crate) fn view(&self, id: &str) -> DeliveryView {
        self.engine().delivery(id).unwrap()
    }

    /// Waits until a delivery is over and all outcome rows are written.
    pub(crate) async fn finished(&self, id: &str) -> DeliveryView {
        until(|| {
            let view = self.view(id);
            let is_pending = view
                .outcomes
                .iter()
                .any(|count| count.outcome.name() == "pending");
            let has_rows = self.records().keys().any(|key| key.starts_with("outbox/"));
            !view.state.is_active() && !is_pending && !has_rows
        })
        .await;
        self.view(id)
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        let mut state = self.state();
        state.node.term += 1;
        let (leader, violations) = (state.leader.take(), std::mem::take(&mut state.violations));
        drop(state);
        leader.inspect(|(_, task)| task.abort());
        assert!(
            violations.is_empty() || std::thread::panicking(),
            "{violations:?}"
        );
    }
}

/// Replaces keys of a JSON object. A null removes its key.
fn overlay(mut defaults: Json, overrides: Json) -> String {
    let object = defaults.as_object_mut().unwrap();
    object.extend(overrides.as_object().unwrap().clone());
    object.retain(|_, value| !value.is_null());
    defaults.to_string()
}

/// Lets simulated time pass until a condition holds, for an hour at most.
pub(crate) async fn until(condition: impl Fn() -> bool) {
    let start = Instant::now();
    while !condition() {
        assert!(
            start.elapsed() < Duration::from_secs(3_600),
            "the condition never held"
        );
        tokio::time::sleep(Duration::from_millis(1).max(start.elapsed() / 100)).await;
    }
}
