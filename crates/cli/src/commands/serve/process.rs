//! What all server roles share: the memory budget, telemetry, health reporting, and stopping.

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use futures::future::{join, join_all};
use tagma_client::Failure;
use tokio::time::sleep;

use super::{
    grpc::{Health, Listener, RunningListener},
    http_port::HttpPort,
    log::LogArgs,
    memory::{MemoryBudget, parse_memory, restart_with_compact_allocator},
    metrics,
    postgres_port::PostgresPort,
    signals::StopSignals,
    status::{Roles, Status},
    telemetry::{Telemetry, TelemetryArgs},
};
use crate::{args::parse_duration_or_zero, console::Console};

/// Interval between updates of the gRPC health service.
const HEALTH_INTERVAL: Duration = Duration::from_millis(100);

/// Flags of every server.
#[derive(Debug, clap::Args)]
pub(super) struct ProcessArgs {
    /// YAML file whose keys are flag names; TAGMA_<FLAG> variables and flags override it
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Memory budget, from which all caches and pools are sized; at least 256MiB [default: the
    /// cgroup limit, else physical memory]
    #[arg(long, value_name = "SIZE", value_parser = parse_memory)]
    memory: Option<u64>,
    /// Time to keep serving after SIGTERM while reporting not ready, so that load balancers stop
    /// sending requests first
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = parse_duration_or_zero)]
    shutdown_delay: Duration,
    #[command(flatten)]
    pub(super) log: LogArgs,
    #[command(flatten)]
    telemetry: TelemetryArgs,
}

/// A server process, from before its roles start until after they have stopped.
pub(super) struct Process {
    pub(super) memory: MemoryBudget,
    /// The URL of the HTTP port, if there is one.
    pub(super) metrics_url: Option<String>,
    status: Arc<Status>,
    grpc_health: Health,
    telemetry: Telemetry,
    signals: StopSignals,
    shutdown_delay: Duration,
}

impl Process {
    /// Starts logging, metrics and traces. From here on, `/healthz` and `/readyz` respond. This may
    /// execute the program again, so everything before the call must be safe to repeat.
    ///
    /// # Errors
    /// The metrics address cannot be listened on, or the telemetry flags are invalid.
    pub(super) async fn start(
        args: &ProcessArgs,
        role: &'static str,
        instance: &str,
        metrics_address: Option<SocketAddr>,
    ) -> Result<Self, Failure> {
        args.log.start();
        let memory = MemoryBudget::detect(args.memory);
        // A configuration that came from a pipe cannot be read a second time.
        let can_restart = args.config.as_deref().is_none_or(Path::is_file);
        if memory.is_small()
            && can_restart
            && let Err(error) = restart_with_compact_allocator(role, memory.bytes())
        {
            tracing::warn!(%error, "cannot configure the allocator for a small memory budget");
        }
        memory.log();
        if let Some(path) = &args.config {
            tracing::info!(path = %path.display(), "read the configuration file");
        }
        let signals = StopSignals::install()?;
        let status = Arc::new(Status::default());
        let mut metrics_url = None;
        if let Some(address) = metrics_address {
            metrics_url = Some(metrics::start_for_server(address, &status).await?);
        }
        metrics::describe_process(role, memory.bytes());
        Ok(Self {
            memory,
            metrics_url,
            status,
            grpc_health: Health::new().await,
            telemetry: args.telemetry.start(role, instance)?,
            signals,
            shutdown_delay: args.shutdown_delay,
        })
    }

    /// Waits for a role to start. Returns `None` if the process is asked to stop first.
    pub(super) async fn unless_stopped<T>(&mut self, start: impl Future<Output = T>) -> Option<T> {
        self.signals.interrupt(Box::pin(start)).await
    }

    /// Serves `routes` and the health service on `listener`.
    pub(super) fn serve(
        &self,
        listener: Listener,
        routes: tagma_proto::channel::Routes,
    ) -> RunningListener {
        let listener = listener.with_telemetry(&self.telemetry);
        listener.serve(routes, &self.grpc_health)
    }

    /// Serves the console and the HTTP API on `port`, if there is one.
    pub(super) fn serve_http(
        &self,
        port: Option<HttpPort>,
        routes: tagma_proto::channel::Routes,
    ) -> Option<RunningListener> {
        Some(port?.serve(routes, &self.telemetry))
    }

    /// Serves the PostgreSQL protocol on `port`.
    pub(super) fn serve_postgres(
        &self,
        port: PostgresPort,
        routes: tagma_proto::channel::Routes,
    ) -> RunningListener {
        port.serve(routes, &self.telemetry)
    }

    /// Reports the health of `roles` until SIGTERM or Ctrl-C. Prints `ready_line` once `ready` has
    /// returned.
    ///
    /// # Errors
    /// The error of `ready`.
    pub(super) async fn run(
        &mut self,
        roles: Roles,
        ready: impl Future<Output = Result<(), Failure>>,
        ready_line: &str,
        console: &mut Console,
    ) -> Result<(), Failure> {
        let nothing = async |_: &mut Console| {};
        Box::pin(self.run_with(roles, ready, ready_line, console, nothing)).await
    }

    /// As [`Self::run`], and runs `background` after the ready line. A signal drops it.
    ///
    /// # Errors
    /// The error of `ready`.
    pub(super) async fn run_with(
        &mut self,
        roles: Roles,
        ready: impl Future<Output = Result<(), Failure>>,
        ready_line: &str,
        console: &mut Console,
        background: impl AsyncFnOnce(&mut Console),
    ) -> Result<(), Failure> {
        let (status, health) = (&self.status, &self.grpc_health);
        status.set_started(roles);
        let report = async {
            if let Err(failure) = ready.await {
                return failure;
            }
            status.set_has_served();
            health.set_serving(status.serving().is_ok()).await;
            console.note(ready_line);
            let working = Box::pin(background(&mut *console));
            join(follow_health(status, health), working).await.0
        };
        let failure = self.signals.interrupt(report).await;
        console.note("stopping");
        failure.map_or(Ok(()), Err)
    }

    /// Reports not ready, waits for `--shutdown-delay` and `hand_over`, and then lets the calls in
    /// progress finish. Each further signal skips one of these waits.
    pub(super) async fn drain(
        &mut self,
        hand_over: impl Future<Output = ()>,
        listeners: impl IntoIterator<Item = RunningListener>,
    ) {
        self.status.set_stopping();
        self.grpc_health.set_serving(false).await;
        if !self.shutdown_delay.is_zero() {
            self.signals.interrupt(sleep(self.shutdown_delay)).await;
        }
        self.signals.interrupt(hand_over).await;
        let closing = listeners.into_iter().map(RunningListener::shutdown);
        self.signals.interrupt(join_all(closing)).await;
    }

    /// Exports the remaining trace spans.
    pub(super) async fn finish(self) {
        self.telemetry.shutdown().await;
    }
}

/// Keeps the gRPC health service current, and never returns.
async fn follow_health(status: &Status, health: &Health) -> Failure {
    loop {
        sleep(HEALTH_INTERVAL).await;
        health.set_serving(status.serving().is_ok()).await;
    }
}
