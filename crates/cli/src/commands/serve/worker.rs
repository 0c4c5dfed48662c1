//! `tagma worker`: one worker of a cluster.

use std::{net::SocketAddr, path::PathBuf, sync::Arc, time::Duration};

use tagma_client::Failure;
use tagma_proto::channel::{Connector, Routes};
use tagma_worker::{
    GrpcCoordinatorClient, Settings, Worker, WorkerHandle, exchange_service, shard_service,
};

use super::{
    disk_cache::DiskCacheArgs,
    exposure::ExposureArgs,
    grpc::Listener,
    keep::ShardKeepArgs,
    memory::Pools,
    peers::trimmed,
    process::{Process, ProcessArgs},
    sql_limits::SqlLimitArgs,
    status::Roles,
    tls::InternalTlsArgs,
    tuning::WorkerTuning,
};
use crate::{
    args::{BucketArgs, StorePlace, parse_duration, parse_store},
    console::Console,
    output::DataDirectory,
    stores::{failed, open_store},
};

/// Run one worker of a cluster
///
///     tagma worker --name w1 --listen 10.0.0.4:7710 --advertise http://10.0.0.4:7710 \
///         --coordinators http://10.0.0.1:7700,http://10.0.0.2:7700,http://10.0.0.3:7700 \
///         --data /var/lib/tagma --store /mnt/tagma --insecure
///
/// Outside a trusted network, replace --insecure with the --internal-tls-* flags.
///
/// On SIGTERM or Ctrl-C, it hands its shards over to other workers before it stops.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct WorkerArgs {
    /// Worker name, which identifies the worker across restarts
    #[arg(long, value_name = "NAME")]
    name: String,
    /// Listen address for gRPC
    #[arg(long, value_name = "ADDR")]
    listen: SocketAddr,
    /// URL at which coordinators reach this worker
    #[arg(long, value_name = "URL")]
    advertise: String,
    /// Failure domain, such as a rack or data center; replicas of a shard are placed in different
    /// zones if there are several
    #[arg(long, value_name = "NAME")]
    zone: Option<String>,
    /// Relative weight for shard placement: capacity 2 gets twice as many shards as capacity 1
    #[arg(long, value_name = "N", default_value_t = 1,
        value_parser = clap::value_parser!(u32).range(1..))]
    capacity: u32,
    /// Maximum time to wait at shutdown for other workers to take over its shards
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_duration)]
    hand_over: Duration,
    /// Coordinator URLs to contact first; other and future coordinators are discovered
    /// automatically
    #[arg(long, value_name = "URL,…", value_delimiter = ',', required = true)]
    coordinators: Vec<String>,
    /// Join automatically as a pod of a StatefulSet, whose name is given by --name, even if a
    /// worker with that name was removed
    #[arg(long)]
    auto_join: bool,
    /// Data directory of this worker; must not be shared
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Object store shared by the whole cluster: a directory, or s3://BUCKET/PREFIX, oss://…,
    /// cos://…, obs://…, gs://…, az://…
    #[arg(long, value_name = "DIR|URL", value_parser = parse_store)]
    store: StorePlace,
    /// Listen address for /metrics, /healthz and /readyz over HTTP [default: disabled]
    #[arg(long, value_name = "ADDR")]
    metrics: Option<SocketAddr>,
    #[command(flatten)]
    process: ProcessArgs,
    #[command(flatten, next_help_heading = "TLS between nodes")]
    internal_tls: InternalTlsArgs,
    #[command(flatten)]
    exposure: ExposureArgs,
    #[command(flatten)]
    keep: ShardKeepArgs,
    #[command(flatten)]
    bucket: BucketArgs,
    #[command(flatten)]
    cache: DiskCacheArgs,
    #[command(flatten)]
    sql: SqlLimitArgs,
    #[command(flatten)]
    tuning: WorkerTuning,
}

/// Runs until it is asked to stop.
///
/// # Errors
/// Where it cannot start.
pub(crate) async fn run(args: &WorkerArgs, console: &mut Console) -> Result<(), Failure> {
    let tls_args = &args.internal_tls;
    tls_args.check_urls("--advertise", [&args.advertise])?;
    tls_args.check_urls("--coordinators", &trimmed(&args.coordinators))?;
    args.exposure
        .check_internal_port("--listen", args.listen, tls_args.is_enabled())?;
    let data = DataDirectory::lock(&args.data)?;
    let listener = Listener::bind(args.listen).await?;
    let mut process = Process::start(&args.process, "worker", &args.name, args.metrics).await?;
    let tls = tls_args.load()?;
    let connector = tls.connector.clone();
    let starting = start_worker(args, &data, connector.clone(), process.memory.pools());
    let listener = listener.with_tls(tls.server);
    let Some(started) = process.unless_stopped(starting).await else {
        return Ok(());
    };
    let worker = started?;
    let line = format!("ready: {} as worker {}", listener.url(), args.name);
    let exchange = exchange_service(&worker, &args.advertise, connector);
    let routes = Routes::new(shard_service(&worker)).add_service(exchange);
    let running = process.serve(listener, routes);
    // It takes over shards as soon as a coordinator answers: nothing to wait for here.
    let ready = std::future::ready(Ok(()));
    let roles = Roles::Worker(worker.health());
    let outcome = process.run(roles, ready, &line, console).await;
    let hand_over = async {
        let left = worker.hand_over(args.hand_over).await;
        if left > 0 {
            tracing::warn!(left, "shards were not handed over in time");
        }
    };
    process.drain(hand_over, [running]).await;
    worker.shutdown().await;
    process.finish().await;
    outcome
}

/// Starts the role; coordinators are reached over the network.
async fn start_worker(
    args: &WorkerArgs,
    data: &DataDirectory,
    connector: Connector,
    pools: Pools,
) -> Result<WorkerHandle, Failure> {
    let store = open_store(args.store.clone(), &args.bucket).await?;
    let store = args.cache.attach(store, data.path())?;
    let cluster = tagma_coordinator::backup::cluster_of(&store).await;
    let cluster = cluster.map_err(|error| failed("cannot use the store", error.kind(), &error))?;
    let home = GrpcCoordinatorClient::following(&trimmed(&args.coordinators), connector);
    let home = home.map_err(|wrong| Failure::Usage(format!("--coordinators: {wrong}")))?;
    let mut settings = Settings::new(&args.name, &args.advertise, data.path().join("spill"));
    settings.store_cluster = cluster;
    settings.zone = args.zone.clone().unwrap_or_default();
    settings.capacity = args.capacity;
    settings.auto_join = args.auto_join;
    pools.set_worker(&mut settings);
    args.keep.set(args.sql.time(), &mut settings);
    args.sql.set_worker(&pools, &mut settings);
    args.tuning.set(&mut settings);
    Worker::start(settings, store, Arc::new(home))
        .map_err(|error| failed("the worker cannot start", error.kind(), &error))
}
