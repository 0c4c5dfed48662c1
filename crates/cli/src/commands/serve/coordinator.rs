//! `tagma coordinator`: one coordinator of a cluster.

use std::{collections::BTreeMap, net::SocketAddr, path::PathBuf, sync::Arc, time::Duration};

use tagma_client::Failure;
use tagma_coordinator::{Coordinator, HashKey, Settings, WorkerConnector};
use tagma_proto::channel::Connector;

use super::{
    channels::ChannelArgs,
    client_port::ClientPortArgs,
    grpc::Listener,
    http_port::with_console_line,
    keep::KeepArgs,
    key,
    load_limits::LoadLimitArgs,
    memory::Pools,
    peers::{parse_id, parse_peers, trimmed},
    postgres_port::with_postgres_line,
    process::{Process, ProcessArgs},
    project_templates::BuiltInTemplates,
    shards::ShardArgs,
    sql_limits::SqlLimitArgs,
    status::Roles,
    tls::InternalTlsArgs,
    tuning::CoordinatorTuning,
};
use crate::{
    args::{
        BucketArgs, StorePlace, parse_duration, parse_duration_or_zero, parse_store, parse_zone,
    },
    console::Console,
    output::DataDirectory,
    stores::{failed, open_cluster_store},
};

/// Run one coordinator of a cluster
///
///     tagma coordinator --id 1 --listen 10.0.0.1:7700 --advertise http://10.0.0.1:7700 \
///         --peers 1=http://10.0.0.1:7700,2=http://10.0.0.2:7700,3=http://10.0.0.3:7700 \
///         --data /var/lib/tagma --store /mnt/tagma --key /etc/tagma/identity.key --insecure
///
/// Outside a trusted network, replace --insecure with --auth, --internal-listen and TLS.
///
/// The coordinators in --peers can start in any order, and bootstrap a new cluster once a majority
/// is running. To add a coordinator later, start it with --join instead and run
/// `tagma cluster add-coordinator`.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct CoordinatorArgs {
    /// ID of this coordinator in --peers, or a pod name such as tagma-0, which means ID 1
    ///
    /// Used only to bootstrap the cluster. Afterwards, the ID stored in --data is used.
    #[arg(long, value_name = "N", value_parser = parse_id, requires = "peers",
        required_unless_present = "join")]
    id: Option<u64>,
    /// Listen address for gRPC
    #[arg(long, value_name = "ADDR")]
    listen: SocketAddr,
    /// Separate listen address for calls from other nodes [default: the same as --listen]
    ///
    /// With it, --listen serves only clients, and --advertise, --peers, --join and the workers'
    /// --coordinators name this port.
    #[arg(long, value_name = "ADDR")]
    internal_listen: Option<SocketAddr>,
    /// URL at which other nodes reach this coordinator
    #[arg(long, value_name = "URL")]
    advertise: String,
    /// IDs and URLs of all initial coordinators, including this one
    #[arg(long, value_name = "1=URL,…", value_parser = parse_peers, requires = "id",
        required_unless_present = "join")]
    peers: Option<BTreeMap<u64, String>>,
    /// Coordinator URLs of an existing cluster to join, instead of --id and --peers
    #[arg(
        long,
        value_name = "URL,…",
        value_delimiter = ',',
        conflicts_with = "peers"
    )]
    join: Vec<String>,
    /// Join automatically as a pod of a StatefulSet, whose name is given by --id, even if it is
    /// not in --peers, was removed, or has lost its data
    #[arg(long, requires = "id", conflicts_with = "join")]
    auto_join: bool,
    /// Time before a new or replaced worker gets shards, so that DNS caches can learn its address
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = parse_duration_or_zero)]
    worker_warmup: Duration,
    /// Time without heartbeats after which a worker loses its shards, from 500ms to 1m
    #[arg(long, value_name = "TIME", default_value = "2s", value_parser = parse_duration)]
    worker_timeout: Duration,
    /// Lease of the leader, from 200ms to 10s; a silent leader is replaced within twice this time
    #[arg(long, value_name = "TIME", default_value = "800ms", value_parser = parse_duration)]
    election_timeout: Duration,
    /// Cluster name, the same on all coordinators; coordinators with another name are rejected
    #[arg(long, value_name = "NAME", default_value = "tagma",
        value_parser = clap::builder::NonEmptyStringValueParser::new())]
    cluster: String,
    /// Data directory of this coordinator, for its log and identity files; must not be shared
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Object store shared by the whole cluster: a directory, or s3://BUCKET/PREFIX, oss://…,
    /// cos://…, obs://…, gs://…, az://…
    #[arg(long, value_name = "DIR|URL", value_parser = parse_store)]
    store: StorePlace,
    #[command(flatten)]
    shards: ShardArgs,
    /// Time zone of a new cluster; `tagma cluster timezone` changes it while no table exists
    /// [default: UTC]
    #[arg(long, value_name = "ZONE", value_parser = parse_zone,
        long_help = "Time zone of a new cluster; `tagma cluster timezone` changes it while no \
                     table exists\n\n[default: UTC]")]
    timezone: Option<String>,
    /// File with the secret key used to hash identifiers, the same on all coordinators
    ///
    /// Create it once with `head -c 32 /dev/urandom > FILE && chmod 600 FILE`, and copy it to each
    /// coordinator.
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// Listen address for /metrics, /healthz and /readyz over HTTP [default: disabled]
    #[arg(long, value_name = "ADDR")]
    metrics: Option<SocketAddr>,
    #[command(flatten)]
    process: ProcessArgs,
    #[command(flatten)]
    clients: ClientPortArgs,
    #[command(flatten, next_help_heading = "TLS between nodes")]
    internal_tls: InternalTlsArgs,
    #[command(flatten)]
    keep: KeepArgs,
    #[command(flatten)]
    bucket: BucketArgs,
    #[command(flatten)]
    sql: SqlLimitArgs,
    #[command(flatten)]
    load: LoadLimitArgs,
    #[command(flatten)]
    channels: ChannelArgs,
    #[command(flatten)]
    tuning: CoordinatorTuning,
}

/// Runs until it is asked to stop.
///
/// # Errors
/// Where it cannot start, or the log cannot be closed.
pub(crate) async fn run(args: &CoordinatorArgs, console: &mut Console) -> Result<(), Failure> {
    args.check_ports()?;
    args.check_members()?;
    let data = DataDirectory::lock(&args.data)?;
    let listener = Listener::bind(args.listen).await?;
    let process = Process::start(&args.process, "coordinator", &args.advertise, args.metrics);
    let mut process = process.await?;
    let listener = args.clients.configure(listener)?;
    let tls = args.internal_tls.load()?;
    let starting = start_coordinator(args, &data, tls.connector.clone(), process.memory.pools());
    let mut internal = None;
    if let Some(address) = args.internal_listen {
        let listener = Listener::bind(address).await?;
        internal = Some(listener.with_tls(tls.server));
    }
    let postgres = args.clients.bind_postgres(&listener).await?;
    let http = args.clients.bind_http(&listener).await?;
    let Some(started) = process.unless_stopped(starting).await else {
        return Ok(());
    };
    let coordinator = started?;
    let number = coordinator.number();
    let line = format!("ready: {} as coordinator {number}", listener.url());
    let line = with_postgres_line(with_console_line(line, http.as_ref()), postgres.as_ref());
    let mut running = match internal {
        None => vec![process.serve(listener, coordinator.routes())],
        Some(internal) => {
            let listener = listener.without_leader_address();
            vec![
                process.serve(listener, coordinator.public_routes()),
                process.serve(internal, coordinator.internal_routes()),
            ]
        }
    };
    running.extend(process.serve_http(http, coordinator.public_routes()));
    running.extend(postgres.map(|port| process.serve_postgres(port, coordinator.public_routes())));
    let ready = async {
        let ready = coordinator.ready().await;
        ready.map_err(|error| failed("the cluster did not become ready", error.kind(), &error))
    };
    let roles = Roles::Coordinator(coordinator.health());
    let outcome = process.run(roles, ready, &line, console).await;
    // Writes that arrive during the hand-over are forwarded to the next leader.
    process.drain(coordinator.hand_over(), running).await;
    let closed = coordinator.shutdown().await;
    process.finish().await;
    outcome?;
    closed.map_err(|error| failed("cannot close the log", error.kind(), &error))
}

impl CoordinatorArgs {
    /// Rejects security settings that would leave the calls between nodes open or unusable.
    fn check_ports(&self) -> Result<(), Failure> {
        let has_port = self.internal_listen.is_some();
        let has_tls = self.internal_tls.is_enabled();
        let problem = if self.clients.has_auth() && !(has_port && has_tls) {
            "--auth requires --internal-listen with --internal-tls-cert, --internal-tls-key and \
             --internal-tls-ca: otherwise any client could call the services for nodes"
        } else if has_tls && !has_port {
            "--internal-tls-cert requires --internal-listen, the port that it protects"
        } else if self.clients.has_tls() && !has_port {
            "--tls-cert requires --internal-listen, because other nodes cannot connect to a client \
             port that uses TLS"
        } else if self.internal_listen == Some(self.listen) && self.listen.port() != 0 {
            "--internal-listen must differ from --listen"
        } else {
            if let Some(address) = self.internal_listen {
                let exposure = self.clients.exposure;
                exposure.check_internal_port("--internal-listen", address, has_tls)?;
            }
            return self.clients.check_exposure(self.listen);
        };
        Err(Failure::Usage(problem.to_owned()))
    }

    fn check_members(&self) -> Result<(), Failure> {
        let tls = &self.internal_tls;
        tls.check_urls("--advertise", [&self.advertise])?;
        tls.check_urls("--join", &trimmed(&self.join))?;
        let (Some(id), Some(peers)) = (self.id, &self.peers) else {
            return Ok(());
        };
        tls.check_urls("--peers", peers.values())?;
        match peers.get(&id) {
            None if self.auto_join => Ok(()),
            None => Err(Failure::Usage(format!(
                "--id {id} is not listed in --peers"
            ))),
            Some(address) if *address != self.advertise => Err(Failure::Usage(format!(
                "--peers lists coordinator {id} at {address}, but --advertise is {}: they must \
                 match",
                self.advertise
            ))),
            Some(_) => Ok(()),
        }
    }

    /// Only the sole initial coordinator may generate a key. With `--auto-join`, a named key is
    /// shared with the pods that join later, so it must exist.
    fn load_key(&self, data: &DataDirectory) -> Result<HashKey, Failure> {
        let named = self.key.as_deref();
        let peers = self.peers.as_ref();
        let is_alone = peers.is_some_and(|peers| peers.keys().copied().eq(self.id));
        if is_alone && !(self.auto_join && named.is_some()) {
            return key::of_single(named, data.path());
        }
        key::of_cluster(named)
    }
}

/// Starts the role; other nodes are reached over the network.
async fn start_coordinator(
    args: &CoordinatorArgs,
    data: &DataDirectory,
    connector: Connector,
    pools: Pools,
) -> Result<Coordinator, Failure> {
    let key = args.load_key(data)?;
    let store = open_cluster_store(args.store.clone(), &args.bucket).await?;
    let mut settings = Settings {
        cluster: args.cluster.clone(),
        node: args.id.unwrap_or(0),
        members: args.peers.clone().unwrap_or_default(),
        join: trimmed(&args.join),
        auto_join: args.auto_join,
        worker_warmup: args.worker_warmup,
        worker_timeout: args.worker_timeout,
        election_timeout: args.election_timeout,
        shards: args.shards.shards,
        zone: args.timezone.as_deref().unwrap_or("UTC").to_owned(),
        is_zone_chosen: args.timezone.is_some(),
        project_templates: Some(&BuiltInTemplates),
        connector: connector.clone(),
        ..Settings::single(data.path().to_owned(), args.advertise.clone())
    };
    pools.set_coordinator(&mut settings);
    args.clients.set(&mut settings)?;
    args.keep.set(args.sql.time(), &mut settings);
    settings.erasure_log_mirror = args.keep.open_mirror(&args.bucket).await?;
    args.sql.set_coordinator(&pools, &mut settings);
    args.load.set(&mut settings);
    args.channels.set(&mut settings);
    args.tuning.set(&mut settings);
    let workers: WorkerConnector = Arc::new(move |address: &str| {
        let channel = connector.connect(address);
        channel.map_err(|error| error.to_string())
    });
    let started = Coordinator::start(settings, store, key, workers).await;
    started.map_err(|error| failed("the coordinator cannot start", error.kind(), &error))
}
