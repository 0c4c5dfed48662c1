//! Flags for OpenTelemetry traces, and starting their export.

use tagma_client::Failure;
use tagma_transport::TraceExporter;

/// Flags for traces.
#[derive(Debug, clap::Args)]
pub(super) struct TelemetryArgs {
    /// URL of an OpenTelemetry collector that receives traces over OTLP/gRPC, such as
    /// http://collector:4317 [default: no tracing]
    #[arg(long, value_name = "URL", value_parser = parse_collector)]
    otlp_endpoint: Option<String>,
    /// Fraction of requests to trace, from 0 to 1; a request with a traceparent header follows that
    /// header instead
    #[arg(long, value_name = "RATIO", default_value = "0.1", value_parser = parse_ratio)]
    trace_sample: f64,
}

/// The export of traces, if it is enabled.
pub(super) struct Telemetry {
    exporter: Option<TraceExporter>,
    sample: f64,
}

impl TelemetryArgs {
    /// Starts exporting, if a collector is set. Spans name this process by `role` and `instance`.
    ///
    /// # Errors
    /// The collector's URL is invalid.
    pub(super) fn start(&self, role: &'static str, instance: &str) -> Result<Telemetry, Failure> {
        let service = match role {
            "up" => "tagma".to_owned(),
            role => format!("tagma-{role}"),
        };
        let resource = [
            ("service.name", service.as_str()),
            ("service.instance.id", instance),
            ("service.version", env!("CARGO_PKG_VERSION")),
        ];
        let exporter = self.otlp_endpoint.as_ref().map(|url| {
            let invalid = |error| Failure::Usage(format!("--otlp-endpoint: `{url}`: {error}"));
            TraceExporter::start(url, &resource).map_err(invalid)
        });
        Ok(Telemetry {
            exporter: exporter.transpose()?,
            sample: self.trace_sample,
        })
    }
}

impl Telemetry {
    /// The fraction of requests to trace; `None` if tracing is off.
    pub(super) fn sample(&self) -> Option<f64> {
        self.exporter.is_some().then_some(self.sample)
    }

    /// Exports the remaining spans, for at most two seconds.
    pub(super) async fn shutdown(self) {
        if let Some(exporter) = self.exporter {
            exporter.shutdown().await;
        }
    }
}

fn parse_collector(text: &str) -> Result<String, String> {
    match text.split_once("://") {
        Some(("http" | "https", host)) if !host.is_empty() => Ok(text.to_owned()),
        _ => Err("expected http://HOST:PORT or https://HOST:PORT".to_owned()),
    }
}

fn parse_ratio(text: &str) -> Result<f64, String> {
    let ratio = text
        .parse()
        .ok()
        .filter(|ratio| (0.0..=1.0).contains(ratio));
    ratio.ok_or_else(|| "expected a number from 0 to 1".to_owned())
}
