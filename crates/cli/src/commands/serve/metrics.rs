//! `/metrics`, `/healthz` and `/readyz` over HTTP.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use axum::{Router, http::StatusCode, routing::get};
use metrics_exporter_prometheus::{Matcher, PrometheusBuilder, PrometheusHandle};
use tagma_client::Failure;
use tokio::net::TcpListener;

use super::{grpc::Listener, status::Status};

/// Metrics with this suffix are histograms. Timings without it were released as summaries.
const HISTOGRAM_SUFFIX: &str = "_duration_seconds";

/// Bucket bounds in seconds, from a cached count to a long SQL query.
const BUCKETS: [f64; 18] = [
    0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0,
    60.0, 300.0, 3_600.0,
];

/// Interval at which recorded timings are aggregated. Until then, each one is kept in memory.
const AGGREGATION_INTERVAL: Duration = Duration::from_secs(5);

/// Serves the metrics and health of a server for as long as the process runs. Returns the URL.
///
/// # Errors
/// The address cannot be listened on, or another metrics recorder is installed.
pub(super) async fn start_for_server(
    address: SocketAddr,
    status: &Arc<Status>,
) -> Result<String, Failure> {
    let listener = Listener::bind(address).await?;
    let (url, recorder) = (listener.url(), install_recorder()?);
    let (alive, ready, sampled) = (status.clone(), status.clone(), status.clone());
    let rendered = recorder.clone();
    let scrape = move || {
        metrics::gauge!("tagma_ready").set(f64::from(sampled.readiness().is_ok()));
        std::future::ready(render(&rendered))
    };
    let routes = Router::new()
        .route("/metrics", get(scrape))
        .route("/healthz", get(move || probe_response(alive.liveness())))
        .route("/readyz", get(move || probe_response(ready.readiness())));
    tokio::spawn(serve(listener.into_socket(), routes, recorder));
    Ok(url)
}

/// Serves the metrics of a long-running client command, if an address is given.
///
/// # Errors
/// The address cannot be listened on.
pub(crate) async fn start(address: Option<SocketAddr>) -> Result<(), Failure> {
    let Some(address) = address else {
        return Ok(());
    };
    let listener = Listener::bind(address).await?;
    let recorder = install_recorder()?;
    let rendered = recorder.clone();
    let scrape = move || std::future::ready(render(&rendered));
    let routes = Router::new()
        .route("/metrics", get(scrape))
        .route("/healthz", get(|| probe_response(Ok(()))));
    tokio::spawn(serve(listener.into_socket(), routes, recorder));
    Ok(())
}

/// Records the metrics that describe a server process and never change.
pub(super) fn describe_process(role: &'static str, memory_budget: u64) {
    let version = env!("CARGO_PKG_VERSION");
    metrics::gauge!("tagma_build_info", "version" => version, "role" => role).set(1.0);
    metrics::gauge!("tagma_memory_budget_bytes").set(memory_budget as f64);
}

fn install_recorder() -> Result<PrometheusHandle, Failure> {
    let histograms = Matcher::Suffix(HISTOGRAM_SUFFIX.to_owned());
    PrometheusBuilder::new()
        .set_buckets_for_metric(histograms, &BUCKETS)
        .and_then(PrometheusBuilder::install_recorder)
        .map_err(|error| Failure::internal("cannot install the metrics recorder", error))
}

async fn serve(listener: TcpListener, routes: Router, recorder: PrometheusHandle) {
    let aggregate = async {
        loop {
            tokio::time::sleep(AGGREGATION_INTERVAL).await;
            recorder.run_upkeep();
        }
    };
    tokio::select! {
        Err(error) = axum::serve(listener, routes).into_future() => {
            tracing::error!(%error, "the metrics server stopped");
        }
        () = aggregate => {}
    }
}

fn probe_response(result: Result<(), String>) -> std::future::Ready<(StatusCode, String)> {
    std::future::ready(match result {
        Ok(()) => (StatusCode::OK, "ok\n".to_owned()),
        Err(reason) => (StatusCode::SERVICE_UNAVAILABLE, reason + "\n"),
    })
}

fn render(recorder: &PrometheusHandle) -> String {
    if let Some(bytes) = resident_bytes() {
        metrics::gauge!("process_resident_memory_bytes").set(bytes as f64);
    }
    recorder.run_upkeep();
    // A gauge is set to NaN when its subject is gone, such as a deleted tag.
    let text = recorder.render();
    let lines = text.split_inclusive('\n');
    lines.filter(|line| !line.ends_with(" NaN\n")).collect()
}

fn resident_bytes() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let resident = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kibibytes: u64 = resident.split_whitespace().next()?.parse().ok()?;
    Some(kibibytes * 1024)
}
