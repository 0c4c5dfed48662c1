//! `tagma coordinator`: one coordinator of a cluster.

use std::{collections::BTreeMap, net::SocketAddr, path::PathBuf, sync::Arc};

use tagma_client::Failure;
use tagma_coordinator::{Coordinator, Settings, WorkerConnector};
use tagma_core::limits::SHARDS_DEFAULT;
use tagma_proto::channel::connect;

use super::{
    grpc::Listener,
    keep::KeepArgs,
    key,
    load_limits::LoadLimitArgs,
    log::LogArgs,
    metrics,
    parts::run_until_left,
    peers::{parse_id, parse_peers},
    sql_limits::SqlLimitArgs,
    tuning::CoordinatorTuning,
};
use crate::{
    args::{BucketArgs, StorePlace, parse_store, parse_zone},
    console::Console,
    output::DataDirectory,
    stores::{failed, open_store},
};

/// Run one coordinator of a cluster
///
///     tagma coordinator --id 1 --listen 10.0.0.1:7700 --advertise http://10.0.0.1:7700 \
///         --peers 1=http://10.0.0.1:7700,2=http://10.0.0.2:7700,3=http://10.0.0.3:7700 \
///         --data /var/lib/tagma --store /mnt/tagma --key /etc/tagma/identity.key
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
    /// Cluster name, the same on all coordinators; coordinators with another name are rejected
    #[arg(long, value_name = "NAME", default_value = "tagma",
        value_parser = clap::builder::NonEmptyStringValueParser::new())]
    cluster: String,
    /// Data directory of this coordinator, for its log and identity files; must not be shared
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Object store shared by the whole cluster: a directory, or s3://BUCKET/PREFIX, oss://…,
    /// cos://…
    #[arg(long, value_name = "DIR|URL", value_parser = parse_store)]
    store: StorePlace,
    /// Number of shards of a new cluster; cannot be changed later
    #[arg(long, value_name = "N", default_value_t = SHARDS_DEFAULT,
        value_parser = clap::value_parser!(u16).range(1..=32_767))]
    shards: u16,
    /// Time zone of a new cluster
    #[arg(long, value_name = "ZONE", default_value = "UTC", value_parser = parse_zone)]
    timezone: String,
    /// File with the secret key used to hash identifiers, the same on all coordinators
    ///
    /// Create it once with `head -c 32 /dev/urandom > FILE && chmod 600 FILE`, and copy it to each
    /// coordinator.
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// Listen address for /metrics and /healthz over HTTP [default: disabled]
    #[arg(long, value_name = "ADDR")]
    metrics: Option<SocketAddr>,
    #[command(flatten)]
    keep: KeepArgs,
    #[command(flatten)]
    log: LogArgs,
    #[command(flatten)]
    bucket: BucketArgs,
    #[command(flatten)]
    sql: SqlLimitArgs,
    #[command(flatten)]
    load: LoadLimitArgs,
    #[command(flatten)]
    tuning: CoordinatorTuning,
}

/// Runs until it is asked to stop.
///
/// # Errors
/// Where it cannot start, or the log cannot be closed.
pub(crate) async fn run(args: &CoordinatorArgs, console: &mut Console) -> Result<(), Failure> {
    args.check()?;
    args.log.start();
    let data = DataDirectory::lock(&args.data)?;
    let listener = Listener::bind(args.listen).await?;
    metrics::start(args.metrics).await?;
    let coordinator = start_coordinator(args, &data).await?;
    let number = coordinator.number();
    let line = format!("ready: {} as coordinator {number}", listener.url());
    let running = listener.serve(coordinator.routes()).await;
    let ready = async {
        let ready = coordinator.ready().await;
        ready.map_err(|error| failed("the cluster did not become ready", error.kind(), &error))
    };
    // Whoever writes while it stops is passed on to the next leader.
    let farewell = coordinator.hand_over();
    let outcome = run_until_left(running, ready, &line, console, farewell).await;
    let closed = coordinator.shutdown().await;
    outcome?;
    closed.map_err(|error| failed("cannot close the log", error.kind(), &error))
}

impl CoordinatorArgs {
    fn check(&self) -> Result<(), Failure> {
        let (Some(id), Some(peers)) = (self.id, &self.peers) else {
            return Ok(());
        };
        match peers.get(&id) {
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
}

/// Starts the role; workers are reached over the network.
async fn start_coordinator(
    args: &CoordinatorArgs,
    data: &DataDirectory,
) -> Result<Coordinator, Failure> {
    let named = args.key.as_deref();
    let peers = args.peers.clone().unwrap_or_default();
    let key = match peers.len() {
        1 => key::of_single(named, data.path())?,
        _ => key::of_cluster(named)?,
    };
    let store = open_store(args.store.clone(), &args.bucket).await?;
    let connector: WorkerConnector =
        Arc::new(|address: &str| connect(address).map_err(|error| error.to_string()));
    let single = Settings::single(data.path().to_owned(), args.advertise.clone());
    let mut settings = Settings {
        cluster: args.cluster.clone(),
        node: args.id.unwrap_or(0),
        members: peers,
        join: args
            .join
            .iter()
            .map(|peer| peer.trim().to_owned())
            .collect(),
        shards: args.shards,
        zone: args.timezone.clone(),
        ..single
    };
    args.keep.set(&mut settings);
    args.sql.set_coordinator(&mut settings);
    args.load.set(&mut settings);
    args.tuning.set(&mut settings);
    let started = Coordinator::start(settings, store, key, connector).await;
    started.map_err(|error| failed("the coordinator cannot start", error.kind(), &error))
}
