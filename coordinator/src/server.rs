//! Composition: builds the parts of a coordinator, runs its tasks, stops them in order.

use std::{path::Path, sync::Arc, time::Duration};

use tagma_client::Connection;
use tagma_core::{
    ErrorKind,
    catalog::{Command, CreateCluster, FEATURE_LEVEL, is_level_of_earlier_release},
    limits::SHARDS_DEFAULT,
    time::zone,
};
use tagma_identity::{HashKey, file::MapDirectory};
use tagma_insight::history::copy_backfilled_trends;
use tagma_journal::KeySpace;
use tagma_load::upload::Uploads;
use tagma_privacy::PrivacyState;
use tagma_proto::channel::{Routes, in_process_routes};
use tagma_sql::{SqlRuntime, SqlRuntimeOptions, SqlThreads};
use tagma_store::{Store, free_space};
use tokio::{runtime::Handle, task::JoinSet};
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

use crate::{
    backup,
    concurrency_limits::Gates,
    disk_space::DiskSpace,
    error::{Error, Result},
    grpc::{self, OverNetwork, ShardClients, WorkerConnector},
    health::HealthCheck,
    identity::{Checkpoints, Directory, follow_journal, stand_on_checkpoints},
    journal::JournalCache,
    keys::{KeyFiles, stored_object},
    lists::Lists,
    node_identity::{application, mark_founded, raft_folder, take_seat},
    proposal::propose,
    query::Router,
    raft::{Applied, NodeIdentity, RaftNode, RaftSettings},
    sequencer::Sequencer,
    served::Served,
    service::{
        AdmissionClient, Components, Context, NodeHost,
        access::{create_first_admin, start_oidc_grace},
        archive,
        authn::Access,
        delivery::LeaderEngine,
        hand_over,
        integrity::Integrity,
        mixed_people, project, snapshots,
    },
    settings::Settings,
    store_check::{check_key, check_store, check_store_key},
    tasks,
};

/// A running coordinator.
pub struct Coordinator {
    context: Context,
    slow_query: Option<Duration>,
    stop: CancellationToken,
    tasks: JoinSet<()>,
    health: HealthCheck,
}

impl Coordinator {
    /// Starts a coordinator that uses `store`, hashes identifiers with `key` and reaches workers
    /// through `connector`. In a cluster of several coordinators, the caller must serve its routes.
    /// With an empty data directory, it waits until an existing cluster admits it.
    ///
    /// # Errors
    /// Invalid settings, corrupt files, a lost log, a key or a store that is not the cluster's, a
    /// rejected request to join, and errors of the disk and the store.
    pub async fn start(
        settings: Settings,
        store: Store,
        key: HashKey,
        connector: WorkerConnector,
    ) -> Result<Self> {
        check(&settings)?;
        let settings = as_restored(settings, &store).await?;
        let fingerprint = key.fingerprint().to_string();
        check_store_key(&store, &settings.cluster, &fingerprint).await?;
        let others: Arc<dyn AdmissionClient> = Arc::new(OverNetwork {
            connector: settings.connector.clone(),
            key_fingerprint: fingerprint.clone(),
        });
        let seat = take_seat(&settings, &store, others.as_ref()).await?;
        let raft = start_raft(&settings, &seat, &store).await?;
        check_key(&raft.catalog(), &fingerprint)?;
        check_store(&store, &seat, &raft.catalog()).await?;
        let start_access = |auth| Access::start(auth, &raft, &store, &key).map(Arc::new);
        let access = settings.auth.as_ref().map(start_access).transpose()?;
        let identity_dir = settings.data.join("identity");
        // Hard links to stored objects wait for the feature level: until it rises, the previous
        // version may open this directory again.
        let links =
            settings.links_store_files && !is_level_of_earlier_release(raft.catalog().level);
        let checkpoints =
            Checkpoints::new(identity_dir, store.clone(), key.fingerprint()).with_links(links);
        let base = match &raft.catalog().checkpoint {
            Some(published) => checkpoints.map_if_there(published).await?,
            None => None,
        };
        let directory = Arc::new(Directory::new(key, base));
        let journal = journal_cache(&settings, &store);
        let lists = Lists::new(store.clone(), directory.clone(), settings.list_cache_bytes);
        let (mut sequencer, mut handle) = Sequencer::new(
            raft.clone(),
            store.clone(),
            directory.clone(),
            journal.clone(),
        );
        let served = Arc::new(Served::with_timeout(settings.worker_timeout));
        let clients = ShardClients::new(connector, raft.clone());
        let router = Router::new(raft.clone(), served.clone(), Arc::new(clients));
        let keys = key_files(&settings, links && store.folder().is_some());
        sequencer.enable_keys(&mut handle, router.clone(), keys);
        let context = Context::new(Components {
            router,
            sql: Arc::new(sql_threads(&settings, &store)?),
            served,
            committed_at_start: Arc::default(),
            sequencer: handle,
            room: Arc::new(room(&settings, &store)),
            gates: Arc::new(Gates::new(
                &settings.at_once,
                processors(),
                settings.write_bytes,
                settings.cursor_bytes,
            )),
            lists: Arc::new(lists),
            node: raft.settings().node_id,
            leaving: CancellationToken::new(),
            access,
            uploads: uploads(&settings, raft.settings().node_id)?,
            serves_job: false,
            states: Arc::default(),
            raft,
            store,
            directory,
            journal,
            keep_journal: settings.keep_journal,
        });
        configure_services(&context, &settings);
        let mut coordinator = Self {
            health: HealthCheck::new(context.clone()),
            context,
            slow_query: settings.slow_query,
            stop: CancellationToken::new(),
            tasks: JoinSet::new(),
        };
        coordinator.spawn_tasks(&settings, sequencer, checkpoints);
        let own = application(&settings, seat.incarnation());
        let (context, stop) = (coordinator.context.clone(), coordinator.stop.clone());
        let watching = tasks::watch_own_place(context, own, others, stop);
        coordinator.tasks.spawn(watching);
        coordinator.start_monitoring();
        Ok(coordinator)
    }

    /// This coordinator's liveness and readiness checks.
    pub fn health(&self) -> HealthCheck {
        self.health.clone()
    }

    /// This coordinator's node ID.
    pub fn number(&self) -> u64 {
        self.context.node
    }

    /// The SQL runtime, whose resource limits another role in this process can share.
    pub fn sql(&self) -> &SqlRuntime {
        self.context.sql.sql()
    }

    /// The services for clients.
    pub fn public_routes(&self) -> Routes {
        grpc::public_routes(&self.context, self.slow_query)
    }

    /// The services for clients, without authentication: only for callers in this process.
    pub fn own_routes(&self) -> Routes {
        open_routes(&self.context)
    }

    /// The services for other nodes, Raft's included. With authentication, only nodes may reach
    /// them.
    pub fn internal_routes(&self) -> Routes {
        grpc::internal_routes(&self.context, self.slow_query)
    }

    /// The services for a port that clients and nodes share: all of them on an open server, and
    /// only those for clients with authentication.
    pub fn routes(&self) -> Routes {
        match self.context.access {
            Some(_) => self.public_routes(),
            None => self.internal_routes(),
        }
    }

    /// Waits until the cluster has this version's feature level, or keeps its old level until an
    /// operator finalizes the upgrade.
    pub async fn level_settled(&self) {
        let raft = &self.context.raft;
        let is_settled = || raft.catalog().level >= FEATURE_LEVEL || raft.is_level_held();
        let mut applied = raft.applied();
        while !is_settled() && applied.changed().await.is_ok() {}
    }

    /// Waits until the cluster exists and every shard is served, so that reads and writes work.
    ///
    /// # Errors
    /// Unavailable if the node stops first.
    pub async fn ready(&self) -> Result<()> {
        let stopped = || Error::new(ErrorKind::Unavailable, "the node is shutting down");
        let mut served = self.context.served.watch();
        served
            .wait_for(|at| at.0 > 0)
            .await
            .map_err(|_| stopped())?;
        while self.context.caught_up(CATCH_UP_TIMEOUT).await.is_err() {
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        while self.context.await_serving_level().await.is_err() {
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        backup::replay::wait_for_replay(&self.context.raft).await;
        Ok(())
    }

    /// Adds the backfilled days of another cluster's trends to those of this one. Both coordinators
    /// must be leaders.
    ///
    /// # Errors
    /// Those of the two stores and of the log.
    pub async fn copy_trends_from(&self, source: &Self) -> Result<()> {
        let from = NodeHost::new(source.context.clone());
        let to = NodeHost::new(self.context.clone());
        copy_backfilled_trends(&from, &to).await
    }

    /// Ends the streams that clients and workers follow and, on the leader, transfers leadership
    /// once the work in progress is done. Call it while the routes are still served, so that writes
    /// are forwarded to the next leader.
    pub async fn hand_over(&self) {
        // The guard is never released, because the delivery engine of this process must start no
        // further batch of messages.
        std::mem::forget(LeaderEngine::drain(&self.context).await);
        self.context.leaving.cancel();
        self.context.uploads.cancel_all().await;
        if self.context.raft.successor().is_some() {
            hand_over(&self.context).await;
            tokio::time::sleep(HANDOVER_DELAY).await;
        }
    }

    /// Hands leadership over, stops the tasks, closes the files.
    ///
    /// # Errors
    /// The error with which Raft stopped.
    pub async fn shutdown(mut self) -> Result<()> {
        self.stop.cancel();
        while self.tasks.join_next().await.is_some() {}
        if let Some(access) = &self.context.access {
            access.close().await;
        }
        let closed = self.context.raft.shutdown().await;
        closed.map_err(|error| Error::wrap(error.kind(), &error))
    }

    /// Starts the metrics, and puts all tasks that were spawned so far under the liveness check.
    fn start_monitoring(&mut self) {
        let metrics = tasks::report_metrics(self.context.clone(), self.stop.clone());
        self.tasks.spawn(metrics);
        self.health.start(&mut self.tasks, &self.stop);
    }

    fn spawn_tasks(&mut self, settings: &Settings, sequencer: Sequencer, checkpoints: Checkpoints) {
        let (context, stop) = (self.context.clone(), self.stop.clone());
        let create = CreateCluster {
            cluster_id: settings.cluster.clone(),
            shard_count: settings.shards.unwrap_or(SHARDS_DEFAULT),
            key_fingerprint: context.directory.key().fingerprint().to_string(),
            zone: settings.zone.clone(),
            is_zone_chosen: settings.is_zone_chosen,
        };
        self.tasks
            .spawn(create_cluster(context.clone(), create, stop.clone()));
        self.tasks
            .spawn(mark_as_leader(context.clone(), stop.clone()));
        self.tasks.spawn(sequencer.run(stop.clone()));
        self.tasks
            .spawn(create_first_admin(context.clone(), stop.clone()));
        self.tasks
            .spawn(start_oidc_grace(context.clone(), stop.clone()));
        let (raft, journal) = (context.raft.clone(), context.journal.clone());
        let directory = context.directory.clone();
        let followed = follow_journal(raft, journal, directory, checkpoints.clone(), stop.clone());
        self.tasks.spawn(followed);
        self.tasks.spawn(stand_on_checkpoints(
            context.raft.clone(),
            context.directory.clone(),
            checkpoints.clone(),
            stop.clone(),
        ));
        self.tasks.spawn(tasks::end_with_consensus(
            context.raft.clone(),
            stop.clone(),
        ));
        self.tasks
            .spawn(grpc::report_tag_usage(context.clone(), stop.clone()));
        Integrity::shared(&context)
            .checkpoints
            .get_or_init(|| checkpoints.clone());
        if let Some(shards) = settings.shards {
            self.tasks.spawn(tasks::report_shard_count(
                context.clone(),
                shards,
                stop.clone(),
            ));
        }
        tasks::spawn_node_tasks(&mut self.tasks, &context, &stop);
        for job in tasks::leader_jobs(&context, settings, checkpoints, connect_in_process) {
            self.tasks.spawn(job.run(context.clone(), stop.clone()));
        }
    }
}

/// Passes settings to the use cases, before any request or job runs.
fn configure_services(context: &Context, settings: &Settings) {
    project::install(context, settings.project_templates);
    if let Some(manifests) = settings.shard_manifests {
        Integrity::shared(context)
            .manifests
            .get_or_init(|| manifests);
    }
    snapshots::set_environment(context, settings.delivery.environment.clone());
    context
        .state::<PrivacyState>()
        .set_deadline(settings.erasure_deadline);
    archive::configure(
        context,
        settings.archives,
        settings.erasure_log_mirror.clone(),
    );
    if let Some(are_erased) = settings.erases_mixed_people {
        mixed_people::set_erases_mixed_people(context, are_erased);
    }
}

/// The services for clients, without authentication.
fn open_routes(context: &Context) -> Routes {
    let mut open = context.clone();
    open.components_mut().access = None;
    grpc::public_routes(&open, None)
}

fn connect_in_process(context: &Context) -> Connection {
    let mut context = context.clone();
    context.components_mut().serves_job = true;
    Connection::in_process(in_process_routes(open_routes(&context)), None)
}

fn check(settings: &Settings) -> Result<()> {
    let can_join = settings.auto_join || !settings.join.is_empty();
    if !settings.members.contains_key(&settings.node) && !can_join {
        let message = format!("node {} is not in the member list", settings.node);
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    if let Some(fault) = settings.fault() {
        let message = format!("invalid coordinator settings: {fault}");
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    zone(&settings.zone).map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
    Ok(())
}

/// Monitors the disks that this node writes to: those of its data directory and of a local store.
fn room(settings: &Settings, store: &Store) -> DiskSpace {
    let folders = [Some(settings.data.as_path()), store.folder()];
    let folders = folders.into_iter().flatten().map(Path::to_owned);
    DiskSpace::new(folders.collect(), settings.keep_free_bytes, free_space)
}

fn journal_cache(settings: &Settings, store: &Store) -> Arc<JournalCache> {
    let capacity = settings.journal_cache_bytes;
    Arc::new(JournalCache::with_capacity(store.clone(), capacity))
}

fn key_files(settings: &Settings, uses_links: bool) -> KeyFiles {
    let mut directory = MapDirectory::new(settings.data.join("keys"));
    if uses_links {
        directory = directory.with_framing(stored_object);
    }
    let space = KeySpace::new(directory, settings.checkpoint_keys, settings.key_map_bytes);
    KeyFiles::new(space)
}

fn uploads(settings: &Settings, node: u64) -> Result<Arc<Uploads>> {
    let uploads = Uploads::new(settings.data.join("uploads"), settings.upload_bytes, node);
    let cleared = uploads.clear();
    cleared.map_err(|error| Error::wrap(error.kind(), &error))?;
    Ok(Arc::new(uploads))
}

/// The number of worker threads of the Tokio runtime.
fn processors() -> usize {
    Handle::current().metrics().num_workers()
}

/// The threads that plan SQL and run the coordinator's part of global SQL. They read no rows from
/// the store.
fn sql_threads(settings: &Settings, store: &Store) -> Result<SqlThreads> {
    let options = SqlRuntimeOptions {
        memory_bytes: settings.sql.memory_bytes,
        spill_dir: settings.data.join("spill"),
        spill_bytes: settings.sql.spill_bytes,
        cached_blocks: 1,
        time_limit: settings.sql.time,
    };
    let runtime = SqlRuntime::new(&options, store.object_store());
    let runtime = runtime.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
    SqlThreads::new(runtime, settings.sql.threads)
        .map_err(|error| Error::wrap(ErrorKind::Exhausted, &error))
}

/// After a snapshot, the Raft log keeps its last `snapshot_entries / KEPT_SHARE` entries.
const KEPT_SHARE: u64 = 5;

/// Returns `settings` with the cluster name of a restored store, which overrides the configured
/// one.
async fn as_restored(settings: Settings, store: &Store) -> Result<Settings> {
    let restored = backup::restored_cluster(store).await?;
    Ok(Settings {
        cluster: restored.unwrap_or(settings.cluster),
        ..settings
    })
}

/// Starts Raft. A coordinator that bootstraps a cluster on a restored store starts from the
/// restored catalog. One that joins later receives the log from the others.
async fn start_raft(settings: &Settings, seat: &NodeIdentity, store: &Store) -> Result<RaftNode> {
    let node = seat.node().ok_or_else(|| {
        let message = "this coordinator's data directory has no node ID";
        Error::new(ErrorKind::Internal, message)
    })?;
    let mut raft = RaftSettings::new(
        settings.cluster.clone(),
        node,
        settings.members.clone(),
        raft_folder(settings),
    );
    raft.set_election_timeout(settings.election_timeout);
    raft.holds_feature_level = settings.holds_feature_level;
    raft.incarnation = seat.incarnation();
    raft.connector = settings.connector.clone();
    raft.snapshot_entries = settings.snapshot_entries;
    raft.kept_entries = settings.snapshot_entries / KEPT_SHARE;
    if settings.archives {
        raft.archive_head = Some(tagma_archive::Head::read(store, &settings.cluster).await?);
    }
    if seat.founds() && !RaftNode::has_state(&raft) {
        raft.beginning = backup::beginning(store).await?;
    }
    let node = RaftNode::start(raft)
        .await
        .map_err(|error| Error::wrap(error.kind(), &error))?;
    if seat.founds() {
        let founded = node.bootstrap().await;
        founded.map_err(|error| Error::wrap(error.kind(), &error))?;
    }
    Ok(node)
}

/// Time for all coordinators to learn of the new leader: a few heartbeats.
const HANDOVER_DELAY: Duration = Duration::from_millis(300);

/// Timeout of one attempt of a starting node to catch up with the log.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);

/// Interval between checks whether this node should write the cluster's marker.
const MARK_INTERVAL: Duration = Duration::from_secs(5);

/// Pause before retrying a failed attempt, such as a proposal without a quorum.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// Writes the cluster's marker to the store, and then proposes `CreateCluster`.
async fn found(context: &Context, create: &CreateCluster) -> Result<Applied> {
    mark_founded(&context.store, &create.cluster_id).await?;
    let command = Command::CreateCluster(create.clone());
    propose(&context.raft, command, None, None).await
}

/// The leader creates the cluster if it does not exist. Then every node checks that its identifier
/// key is the cluster's.
async fn create_cluster(context: Context, create: CreateCluster, stop: CancellationToken) {
    let mut leadership = context.raft.leadership();
    let mut applied = context.raft.applied();
    loop {
        if let Some(cluster) = &context.catalog().cluster {
            if let Err(error) = check_key(&context.catalog(), &create.key_fingerprint) {
                // An initial member skips the key check of admission. As the leader, it would
                // compute wrong hashes.
                error!("{error}");
                std::process::exit(1);
            }
            if create.is_zone_chosen && create.zone != "UTC" && create.zone != cluster.zone {
                warn!(
                    zone = cluster.zone,
                    "--timezone applies only to a new cluster: see `tagma cluster timezone`"
                );
            }
            return;
        }
        if leadership.borrow_and_update().is_leader {
            match found(&context, &create).await {
                Ok(_) => info!(
                    cluster_id = create.cluster_id,
                    zone = create.zone,
                    "cluster created"
                ),
                Err(error) => {
                    warn!(%error, "failed to create the cluster");
                    tokio::time::sleep(RETRY_PAUSE).await;
                }
            }
            continue;
        }
        tokio::select! {
            () = stop.cancelled() => return,
            changed = leadership.changed() => if changed.is_err() { return },
            changed = applied.changed() => if changed.is_err() { return },
        }
    }
}

/// Writes the store's cluster marker for a cluster that was not created in this log: a restored
/// one, or one from a version without markers. Only a leader writes it. Until one is elected, each
/// initial member must bootstrap itself, because no majority exists that could admit it.
async fn mark_as_leader(context: Context, stop: CancellationToken) {
    let mut leadership = context.raft.leadership();
    loop {
        let leads = leadership.borrow_and_update().led_term().is_some();
        let cluster = context.catalog().cluster.clone();
        if let Some(cluster) = cluster.filter(|_| leads) {
            match mark_founded(&context.store, &cluster.cluster_id).await {
                Ok(()) => return,
                Err(error) => warn!(%error, "failed to write the cluster marker to the store"),
            }
        }
        tokio::select! {
            () = stop.cancelled() => return,
            changed = leadership.changed() => if changed.is_err() { return },
            () = tokio::time::sleep(MARK_INTERVAL) => {}
        }
    }
}
