//! Assembles, starts and stops a worker.
//!
//! Owns the order of startup and shutdown. Opens no listener: the caller mounts
//! `grpc::shard_service`.

use std::io;
use std::mem::take;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use tagma_core::job::Workload;
use tagma_core::{ErrorKind, LogIndex};
use tagma_sql::{SqlRuntime, SqlRuntimeOptions};
use tagma_store::{NodeHealth, Store};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::agent::{
    Announcement, BeatAnswer, Contact, CoordinatorClient, Heartbeats, Owned, register,
};
use crate::exec::{Pool, SqlThreads};
use crate::health::{HealthCheck, watch_health};
use crate::metrics;
use crate::service::{Gates, HeldPeople, PlanCache, Service};
use crate::settings::Settings;
use crate::shard::{CompactionMemory, Schemas};
use crate::tags::Tags;
use crate::tasks::{Ownership, Supervisor, preload_tags, prepare_counts, sweep_disk_cache};

const METRICS_INTERVAL: Duration = Duration::from_secs(5);

/// How often a worker that is shutting down checks whether its shards have been handed over.
const HAND_OVER_PAUSE: Duration = Duration::from_millis(50);

/// Why a worker cannot start.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A setting is invalid.
    #[error("invalid worker settings: {0}")]
    Settings(&'static str),
    /// The operating system cannot start a thread.
    #[error("threads cannot be started")]
    Threads(#[from] io::Error),
    /// SQL cannot be set up, because the spill directory cannot be used.
    #[error("SQL cannot be set up")]
    Sql(#[source] Box<dyn std::error::Error + Send + Sync>),
}

impl Error {
    /// The error's category, which determines how the caller should react.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Threads(_) => ErrorKind::Exhausted,
            Self::Settings(_) | Self::Sql(_) => ErrorKind::Invalid,
        }
    }
}

/// The entry point for starting a worker.
pub struct Worker;

/// A running worker.
pub struct WorkerHandle {
    service: Arc<Service>,
    health: HealthCheck,
    stop: CancellationToken,
    tracker: TaskTracker,
}

impl Worker {
    /// Starts a worker on the current tokio runtime. It registers, and takes over shards, as soon
    /// as a coordinator responds.
    ///
    /// # Errors
    /// See [`Error`]. No task is left running after an error.
    pub fn start(
        settings: Settings,
        store: Store,
        home: Arc<dyn CoordinatorClient>,
    ) -> Result<WorkerHandle, Error> {
        if let Some(fault) = settings.upkeep.fault() {
            return Err(Error::Settings(fault));
        }
        if settings.auto_join && tagma_core::catalog::pod_ordinal(&settings.name).is_none() {
            return Err(Error::Settings(
                "--auto-join requires a pod name such as tagma-worker-0 as --name",
            ));
        }
        if settings.capacity == 0 {
            return Err(Error::Settings("the capacity must be greater than 0"));
        }
        let threads = Arc::new(SqlThreads::new(
            sql(&settings, &store)?.with_disk_cache(store.disk_cache().cloned()),
            settings.sql_threads,
        )?);
        let serving = Arc::new(threads.for_workload(Workload::Serving));
        let tags = Tags::new(
            store.clone(),
            settings.tag_cache_bytes,
            Arc::clone(&serving),
        );
        let service = Arc::new(Service {
            cluster_id: Arc::new(OnceLock::new()),
            contact: Arc::new(Contact::new(settings.contact_limit)),
            owned: Arc::new(Owned::default()),
            tags: Arc::new(tags),
            people: Arc::new(HeldPeople::new(settings.list_cache_bytes)),
            plans: PlanCache::new(),
            store,
            gates: Gates::new(settings.exec_threads, settings.compaction_memory_bytes),
            quick: Arc::new(Pool::new(settings.exec_threads)?),
            pool: Arc::new(Pool::new(settings.exec_threads)?),
            serving,
            threads,
        });
        let (answers, newest) = watch::channel(Arc::<BeatAnswer>::default());
        let supervisor = Supervisor::default();
        let (report, node) = watch::channel(NodeHealth::default());
        let checks = watch_health(service.store.clone(), settings.spill_dir.clone(), report);
        let handle = WorkerHandle {
            service: Arc::clone(&service),
            health: HealthCheck {
                service: Arc::clone(&service),
                answers: newest,
                node,
                supervisor: supervisor.clone(),
            },
            stop: CancellationToken::new(),
            tracker: TaskTracker::new(),
        };
        let life = live(
            settings,
            home,
            service,
            answers,
            handle.health(),
            handle.stop.clone(),
            handle.tracker.clone(),
        );
        handle.tracker.spawn(supervisor.watch("main", life));
        handle
            .tracker
            .spawn(handle.stop.clone().run_until_cancelled_owned(checks));
        Ok(handle)
    }
}

impl WorkerHandle {
    /// The service that handles the worker's requests.
    pub fn service(&self) -> &Arc<Service> {
        &self.service
    }

    /// Its liveness and readiness checks.
    pub fn health(&self) -> HealthCheck {
        self.health.clone()
    }

    /// Asks for other workers to take over this one's shards, and waits until they have: for at
    /// most `limit`, and only while there is a leader to reassign them. Returns the number of
    /// shards left, which is 0 if no other worker can take them.
    #[tagma_macros::boxed]
    pub async fn hand_over(&self, limit: Duration) -> usize {
        let Service { owned, contact, .. } = self.service.as_ref();
        owned.leave();
        let until = Instant::now() + limit;
        while owned.to_hand_over() > 0 && Instant::now() < until && contact.is_fresh(Instant::now())
        {
            tokio::time::sleep(HAND_OVER_PAUSE).await;
        }
        owned.to_hand_over()
    }

    /// Stops all tasks and closes the shards without a flush; unflushed rows are in the journal.
    /// Stop the listener first, so that requests can finish.
    #[tagma_macros::boxed]
    pub async fn shutdown(self) {
        self.stop.cancel();
        self.service.owned.close_all();
        self.tracker.close();
        self.tracker.wait().await;
    }
}

fn sql(settings: &Settings, store: &Store) -> Result<SqlRuntime, Error> {
    if let Some(shared) = &settings.shared_sql {
        return Ok(shared.beside(store.object_store(), settings.cached_blocks));
    }
    let options = SqlRuntimeOptions {
        memory_bytes: settings.sql_memory_bytes,
        spill_dir: settings.spill_dir.clone(),
        spill_bytes: settings.spill_bytes,
        cached_blocks: settings.cached_blocks,
        time_limit: settings.sql_time,
    };
    let sql = SqlRuntime::new(&options, store.object_store());
    sql.map_err(|source| Error::Sql(Box::new(source)))
}

/// Registers the worker, spawns its background tasks, and then reports metrics until `stop`.
async fn live(
    settings: Settings,
    home: Arc<dyn CoordinatorClient>,
    service: Arc<Service>,
    answers: watch::Sender<Arc<BeatAnswer>>,
    health: HealthCheck,
    stop: CancellationToken,
    tracker: TaskTracker,
) {
    let supervisor = health.supervisor;
    let announcement = Announcement {
        name: settings.name.clone(),
        address: settings.address.clone(),
        zone: settings.zone.clone(),
        capacity: settings.capacity,
        auto_join: settings.auto_join,
    };
    let registered = register(&home, &announcement, &stop).await;
    let Some(mut registration) = registered else {
        return;
    };
    check_store(settings.store_cluster.as_deref(), &registration.cluster_id);
    let cluster_id = registration.cluster_id.clone();
    let cluster_id = service.cluster_id.get_or_init(|| cluster_id).clone();
    let ownership = Arc::new(Ownership {
        home: Arc::clone(&home),
        cluster_id,
        store: service.store.clone(),
        blocks: service.threads.sql().reader().clone(),
        schemas: Arc::new(Schemas::default()),
        tags: Arc::clone(&service.tags),
        limits: settings.upkeep,
        compaction_memory: CompactionMemory::new(settings.compaction_memory_bytes),
        owned: Arc::clone(&service.owned),
        answers: answers.subscribe(),
        tracker: tracker.clone(),
        supervisor: supervisor.clone(),
    });
    tracker.spawn(supervisor.watch("ownership", ownership.run(stop.clone())));
    let (tags, used) = (
        Arc::clone(&service.tags),
        take(&mut registration.preloaded_tags),
    );
    tracker.spawn(preload_tags(tags, used, answers.subscribe(), stop.clone()));
    let (sender, prepared) = watch::channel(None);
    let (tags, owned) = (Arc::clone(&service.tags), Arc::clone(&service.owned));
    let counts = prepare_counts(tags, owned, settings.heartbeat, sender, stop.clone());
    tracker.spawn(supervisor.watch("live counts", counts));
    let (sender, cache_purged) = watch::channel(service.store.disk_cache().map(|_| LogIndex::ZERO));
    let sweeps = sweep_disk_cache(
        service.store.clone(),
        Arc::clone(&service.tags),
        Arc::clone(&service.contact),
        answers.subscribe(),
        sender,
    );
    let sweeps = supervisor.watch("disk cache", sweeps);
    tracker.spawn(stop.clone().run_until_cancelled_owned(sweeps));
    let purges = Arc::clone(&service).follow_purges(answers.subscribe());
    let purges = supervisor.watch("purges", purges);
    tracker.spawn(stop.clone().run_until_cancelled_owned(purges));
    let heartbeats = Arc::new(Heartbeats {
        home,
        registration: registration.into(),
        announcement,
        interval: settings.heartbeat,
        owned: Arc::clone(&service.owned),
        contact: Arc::clone(&service.contact),
        prepared,
        health: health.node,
        cache_purged,
        answers,
    });
    let heartbeats = heartbeats.run(tracker.clone(), stop.clone());
    tracker.spawn(supervisor.watch("heartbeat", heartbeats));
    watch_metrics(&service, &stop).await;
}

/// Exits the process if its store belongs to another cluster. A restored cluster uses the same
/// object keys as the original, so the worker would write objects where its coordinators never read
/// them.
fn check_store(store: Option<&str>, coordinators: &str) {
    if let Some(store) = store
        && store != coordinators
    {
        tracing::error!(
            store,
            coordinators,
            "the store belongs to a different cluster: start this worker with the same --store as \
             its coordinators"
        );
        std::process::exit(1);
    }
}

async fn watch_metrics(service: &Service, stop: &CancellationToken) {
    let mut ticks = tokio::time::interval(METRICS_INTERVAL);
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = ticks.tick() => {}
        }
        service.threads.sql().report_held();
        let (open, stopped) = service.owned.counts();
        metrics::shards(open, stopped);
        let shards = service.owned.progress();
        metrics::unflushed(shards.iter().map(|shard| shard.hot_bytes).sum());
    }
}
