//! The port of the web console and the HTTP API.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use tagma_client::Failure;
use tagma_proto::channel::Routes;
use tagma_transport::ServerTls;
use tagma_web::{PublicUrl, Settings};
use tokio::sync::watch;

use super::{
    auth::AuthArgs,
    exposure::is_exposed,
    grpc::{Listener, RunningListener},
    telemetry::Telemetry,
};

const DEFAULT_PORT: u16 = 7780;

/// Flags of `tagma up` and `tagma coordinator` for browsers and HTTP clients.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Web console and HTTP API")]
pub(super) struct HttpPortArgs {
    /// Listen address for the web console and the HTTP API, or `off` [default: 127.0.0.1:7780, or
    /// a free port if that one is in use]
    #[arg(long, value_name = "ADDR", value_parser = parse_address)]
    http: Option<HttpAddress>,
    /// URL at which browsers reach the console through a proxy, without a path
    #[arg(long, value_name = "URL")]
    http_url: Option<PublicUrl>,
    /// URL at which recipients reach /unsubscribe/, without a path [default: --http-url]
    #[arg(long, value_name = "URL")]
    unsubscribe_url: Option<PublicUrl>,
    /// URL at which recipients reach tracked links (/l/), without a path [default:
    /// --unsubscribe-url]
    #[arg(long, value_name = "URL")]
    link_url: Option<PublicUrl>,
    /// URL of the manual's site, to which the console links each screen [default: no links]
    #[arg(long, value_name = "URL", value_parser = parse_manual_url)]
    manual_url: Option<String>,
    /// Host names that requests may use, besides IP addresses, localhost and that of --http-url
    ///
    /// With --auth, a port that listens beyond loopback accepts any name.
    #[arg(long, value_name = "NAME,…", value_delimiter = ',')]
    http_hosts: Vec<String>,
}

#[derive(Debug, Clone, Copy)]
enum HttpAddress {
    Off,
    At(SocketAddr),
}

/// The bound HTTP port, on which nothing is served yet.
pub(super) struct HttpPort {
    listener: Listener,
    settings: Settings,
}

fn parse_manual_url(text: &str) -> Result<String, &'static str> {
    if !matches!(text.split_once("://"), Some(("http" | "https", _))) {
        return Err("expected an http:// or https:// URL");
    }
    Ok(text.trim_end_matches('/').to_owned())
}

impl HttpPortArgs {
    /// Binds the port; `None` if it is off.
    ///
    /// # Errors
    /// The flags are inconsistent, or the address in `--http` cannot be listened on.
    pub(super) async fn bind(
        &self,
        auth: &AuthArgs,
        tls: Option<ServerTls>,
    ) -> Result<Option<HttpPort>, Failure> {
        let mut settings = Settings {
            has_authentication: auth.is_enabled(),
            oidc: auth.oidc_client()?,
            token_issuer: auth.token_issuer(),
            has_tls: tls.is_some(),
            is_exposed: false,
            public_url: self.http_url.clone(),
            hosts: self.http_hosts.clone(),
            manual_url: self.manual_url.clone(),
            demo_steps: None,
        };
        let listener = match self.http {
            Some(HttpAddress::Off) => None,
            Some(HttpAddress::At(address)) => {
                settings.is_exposed = is_exposed(address);
                Some(Listener::bind(address).await?)
            }
            None => bind_default().await,
        };
        Ok(listener.map(|listener| HttpPort {
            listener: listener.with_tls(tls).without_leader_address(),
            settings,
        }))
    }

    /// The base of unsubscribe links.
    pub(super) fn public_url(&self) -> Option<String> {
        let url = self.unsubscribe_url.as_ref().or(self.http_url.as_ref());
        url.map(|url| url.origin().to_owned())
    }

    /// The base of tracked links, if it is not that of unsubscribe links.
    pub(super) fn link_url(&self) -> Option<String> {
        self.link_url.as_ref().map(|url| url.origin().to_owned())
    }

    /// The address in `--http`, if it has one.
    pub(super) fn address(&self) -> Option<SocketAddr> {
        match self.http? {
            HttpAddress::Off => None,
            HttpAddress::At(address) => Some(address),
        }
    }
}

impl HttpPort {
    /// The address to open in a browser.
    pub(super) fn url(&self) -> String {
        if let Some(url) = &self.settings.public_url {
            return url.origin().to_owned();
        }
        let mut address = self.listener.address();
        match address.ip() {
            IpAddr::V4(ip) if ip.is_unspecified() => address.set_ip(Ipv4Addr::LOCALHOST.into()),
            IpAddr::V6(ip) if ip.is_unspecified() => address.set_ip(Ipv6Addr::LOCALHOST.into()),
            _ => {}
        }
        let has_tls = self.settings.has_tls;
        let scheme = if has_tls { "https" } else { "http" };
        format!("{scheme}://{address}")
    }

    /// Lets the console show the steps of the demo that run in the background.
    pub(super) fn with_demo_steps(mut self, steps: watch::Receiver<serde_json::Value>) -> Self {
        self.settings.demo_steps = Some(steps);
        self
    }

    /// Starts serving. `routes` must be the services for clients only.
    pub(super) fn serve(self, routes: Routes, telemetry: &Telemetry) -> RunningListener {
        let listener = self.listener.with_telemetry(telemetry);
        listener.serve_http(routes, self.settings)
    }
}

/// The `ready:` line, followed by a line with the console's address if there is one.
pub(super) fn with_console_line(ready_line: String, port: Option<&HttpPort>) -> String {
    match port {
        Some(port) => format!("{ready_line}\nconsole: {}", port.url()),
        None => ready_line,
    }
}

/// A port that was not asked for must not keep the server from starting.
async fn bind_default() -> Option<Listener> {
    let on_loopback = |port: u16| Listener::bind(SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
    let mut bound = on_loopback(DEFAULT_PORT).await;
    if bound.is_err() {
        bound = on_loopback(0).await;
    }
    if let Err(error) = &bound {
        tracing::warn!(%error, "the web console and the HTTP API are off");
    }
    bound.ok()
}

fn parse_address(text: &str) -> Result<HttpAddress, String> {
    // YAML reads an unquoted `off` as false.
    if matches!(text, "off" | "false") {
        return Ok(HttpAddress::Off);
    }
    let address = text.parse().map(HttpAddress::At);
    address.map_err(|_| "expected IP:PORT, such as 127.0.0.1:7780, or off".to_owned())
}
