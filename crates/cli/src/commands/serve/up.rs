//! `tagma up`: coordinator and worker in one process.

use std::{net::SocketAddr, path::PathBuf, time::Duration};

use tagma_client::Failure;
use tagma_coordinator::Coordinator;
use tagma_worker::WorkerHandle;

use super::{
    channels::ChannelArgs,
    client_port::ClientPortArgs,
    demo::{Demo, DemoArgs, DemoProgress, ScratchCluster},
    disk_cache::DiskCacheArgs,
    grpc::Listener,
    http_port::with_console_line,
    keep::{KeepArgs, ShardKeepArgs},
    key,
    load_limits::LoadLimitArgs,
    machine_zone::machine_zone,
    memory::Pools,
    postgres_port::with_postgres_line,
    process::{Process, ProcessArgs},
    project_templates::BuiltInTemplates,
    shards::ShardArgs,
    single_process::start_roles,
    sql_limits::SqlLimitArgs,
    status::Roles,
    tuning::{CoordinatorTuning, WorkerTuning},
};
use crate::{
    args::{BucketArgs, StorePlace, parse_store, parse_zone},
    console::Console,
    output::DataDirectory,
    stores::{failed, open_cluster_store},
};

/// Run a coordinator and a worker in one process
///
///     tagma up
///     tagma up --demo
///     tagma up --data /var/lib/tagma --timezone Asia/Shanghai
///     tagma up --store s3://my-bucket/tagma --s3-region eu-west-1
///
/// Stop it with Ctrl-C or SIGTERM. All acknowledged writes are preserved across restarts.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct UpArgs {
    /// Data directory
    #[arg(
        long,
        value_name = "DIR",
        default_value = "./tagma-data",
        default_value_if("demo", "true", "./tagma-demo")
    )]
    data: PathBuf,
    /// Object store to use instead of objects/ in --data: another directory, or s3://BUCKET/PREFIX,
    /// oss://…, cos://…, obs://…, gs://…, az://…
    #[arg(long, value_name = "DIR|URL", value_parser = parse_store)]
    store: Option<StorePlace>,
    /// Listen address for gRPC
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:7700")]
    listen: SocketAddr,
    /// Listen address for /metrics, /healthz and /readyz over HTTP
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:7701")]
    metrics: SocketAddr,
    #[command(flatten)]
    shards: ShardArgs,
    /// Time zone of a new cluster; `tagma cluster timezone` changes it while no table exists
    /// [default: that of this machine, or TZ if it is set]
    #[arg(long, value_name = "ZONE", value_parser = parse_zone,
        default_value_if("demo", "true", tagma_demo::ZONE))]
    timezone: Option<String>,
    /// File with the secret key used to hash identifiers [default: identity.key in --data, created
    /// at first start]
    ///
    /// Keep a copy elsewhere, but never with the backups: without the key, people cannot be looked
    /// up by identifier, and with it, hashed identifiers can be guessed.
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
    #[command(flatten)]
    process: ProcessArgs,
    #[command(flatten)]
    demo_args: DemoArgs,
    #[command(flatten)]
    clients: ClientPortArgs,
    #[command(flatten)]
    keep: KeepArgs,
    #[command(flatten)]
    shard_keep: ShardKeepArgs,
    #[command(flatten)]
    bucket: BucketArgs,
    #[command(flatten)]
    cache: DiskCacheArgs,
    #[command(flatten)]
    sql: SqlLimitArgs,
    #[command(flatten)]
    load: LoadLimitArgs,
    #[command(flatten)]
    channels: ChannelArgs,
    #[command(flatten)]
    coordinator_tuning: CoordinatorTuning,
    #[command(flatten)]
    worker_tuning: WorkerTuning,
}

/// Runs until it is asked to stop.
///
/// # Errors
/// Where a part cannot start, or the log cannot be closed.
pub(crate) async fn run(args: &UpArgs, console: &mut Console) -> Result<(), Failure> {
    args.clients.check_exposure(args.listen)?;
    let zone = args.timezone.clone().unwrap_or_else(machine_zone);
    let data = DataDirectory::lock(&args.data)?;
    let listener = Listener::bind(args.listen).await?;
    let instance = listener.address().to_string();
    let shows_progress =
        args.demo_args.demo && console.shows_progress() && args.process.log.start_quietly();
    let mut process = Process::start(&args.process, "up", &instance, Some(args.metrics)).await?;
    let listener = args.clients.configure(listener)?;
    let postgres = args.clients.bind_postgres(&listener).await?;
    let progress = DemoProgress::new();
    let http = args.clients.bind_http(&listener).await?;
    let http = http.map(|port| port.with_demo_steps(progress.subscribe()));
    let line = format!(
        "ready: {} (metrics: {}/metrics), data in {}",
        listener.url(),
        process.metrics_url.as_deref().unwrap_or_default(),
        data.path().display()
    );
    let line = with_postgres_line(with_console_line(line, http.as_ref()), postgres.as_ref());
    let pools = process.memory.shared_pools();
    let starting = start_up(args, &data, listener.url(), &zone, pools);
    let Some(started) = process.unless_stopped(starting).await else {
        return Ok(());
    };
    let (coordinator, worker) = started?;
    let routes = if args.clients.has_auth() {
        coordinator.public_routes()
    } else {
        coordinator.routes()
    };
    let mut running = vec![process.serve(listener, routes)];
    running.extend(process.serve_http(http, coordinator.public_routes()));
    running.extend(postgres.map(|port| process.serve_postgres(port, coordinator.public_routes())));
    let pools = process.memory.shared_pools();
    let demo = Demo {
        args: &args.demo_args,
        coordinator: &coordinator,
        data: &data,
        admin_token_file: args.clients.admin_token_file(),
        scratch: ScratchCluster::new(&data, args.key.as_deref(), &zone, pools),
        progress,
    };
    let ready = async {
        let ready = coordinator.ready().await;
        ready.map_err(|error| failed("the cluster did not become ready", error.kind(), &error))?;
        Box::pin(demo.open(shows_progress)).await
    };
    let background = async |console: &mut Console| Box::pin(demo.finish(console)).await;
    let roles = Roles::Both(coordinator.health(), worker.health());
    let outcome = process
        .run_with(roles, ready, &line, console, background)
        .await;
    demo.scratch.stop().await;
    process.drain(coordinator.hand_over(), running).await;
    worker.shutdown().await;
    let closed = coordinator.shutdown().await;
    process.finish().await;
    outcome?;
    closed.map_err(|error| failed("cannot close the log", error.kind(), &error))
}

/// How long connections wait for the feature level. `/readyz` says why a server is still starting.
const LEVEL_WAIT_MAX: Duration = Duration::from_secs(10);

/// Starts both roles, each reaching the other within the process.
async fn start_up(
    args: &UpArgs,
    data: &DataDirectory,
    url: String,
    zone: &str,
    pools: Pools,
) -> Result<(Coordinator, WorkerHandle), Failure> {
    let within = || StorePlace::Directory(data.path().join("objects"));
    let place = args.store.clone().unwrap_or_else(within);
    let store = open_cluster_store(place, &args.bucket).await?;
    let cached_store = args.cache.attach(store.clone(), data.path())?;
    let key = key::of_single(args.key.as_deref(), data.path())?;
    let mut settings = tagma_coordinator::Settings {
        shards: args.shards.shards,
        zone: zone.to_owned(),
        is_zone_chosen: args.timezone.is_some(),
        project_templates: Some(&BuiltInTemplates),
        ..tagma_coordinator::Settings::single(data.path().join("coordinator"), url.clone())
    };
    pools.set_coordinator(&mut settings);
    args.clients.set(&mut settings)?;
    args.keep.set(args.sql.time(), &mut settings);
    settings.erasure_log_mirror = args.keep.open_mirror(&args.bucket).await?;
    args.sql.set_coordinator(&pools, &mut settings);
    args.load.set(&mut settings);
    args.channels.set(&mut settings);
    args.coordinator_tuning.set(&mut settings);
    // After a rollback, the previous version would take linked files for damaged ones.
    settings.links_store_files = !settings.holds_feature_level;
    let mut worker = tagma_worker::Settings::new("local", &url, data.path().join("spill"));
    pools.set_worker(&mut worker);
    args.shard_keep.set(args.sql.time(), &mut worker);
    args.worker_tuning.set(&mut worker);
    let roles = Box::pin(start_roles(settings, store, key, worker, cached_store)).await?;
    // A new cluster starts at level 0, where an import would create the tables of an old version.
    let _ = tokio::time::timeout(LEVEL_WAIT_MAX, roles.0.level_settled()).await;
    Ok(roles)
}
