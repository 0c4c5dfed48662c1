//! A listening socket with all services of a role behind it, health included.

use std::{io, net::SocketAddr, time::Duration};

use futures::{FutureExt, StreamExt};
use tagma_client::Failure;
use tagma_proto::channel::Routes;
use tagma_transport::{CallSettings, ObservedRoutes, ServerTls, TlsIncoming, spawn_server};
use tagma_web::Site;
use tokio::{net::TcpListener, task::JoinHandle, time::timeout};
use tokio_util::sync::CancellationToken;
use tonic::transport::{
    Error, Server,
    server::{Connected, TcpConnectInfo, TcpIncoming},
};

use super::{super::telemetry::Telemetry, Health};

const STREAM_WINDOW_BYTES: u32 = 4 * 1024 * 1024;
const CONNECTION_WINDOW_BYTES: u32 = 16 * 1024 * 1024;
/// What a client may send in one piece: rows come by the megabyte, and each piece costs both sides
/// a call of the system.
const FRAME_BYTES: u32 = 256 * 1024;
/// Concurrent calls on one connection of a client; further calls wait in the client.
const CLIENT_STREAMS_MAX: u32 = 4096;
const KEEP_ALIVE: Duration = Duration::from_secs(10);
/// For requests that are being answered: as long as a question may take. Streams without end are
/// cut then.
const FAREWELL: Duration = Duration::from_secs(15);

/// A bound socket on which nothing is answered yet.
pub(in super::super) struct Listener {
    socket: TcpListener,
    address: SocketAddr,
    tls: Option<ServerTls>,
    calls: CallSettings,
    streams_max: Option<u32>,
}

/// A socket on which calls are answered.
pub(in super::super) struct RunningListener {
    stop: CancellationToken,
    task: JoinHandle<Result<(), Error>>,
}

impl Listener {
    /// Binds the socket.
    ///
    /// # Errors
    /// Where the address is taken or not this machine's.
    pub(in super::super) async fn bind(address: SocketAddr) -> Result<Self, Failure> {
        let refused = |error: std::io::Error| {
            Failure::invalid(format!("cannot listen on {address}: {error}"))
        };
        let socket = TcpListener::bind(address).await.map_err(refused)?;
        let address = socket.local_addr().map_err(refused)?;
        Ok(Self {
            socket,
            address,
            tls: None,
            calls: CallSettings::default(),
            streams_max: None,
        })
    }

    /// Serves TLS, if `tls` is set.
    pub(in super::super) fn with_tls(self, tls: Option<ServerTls>) -> Self {
        Self { tls, ..self }
    }

    /// Its TLS configuration, for another port to share.
    pub(in super::super) fn tls(&self) -> Option<ServerTls> {
        self.tls.clone()
    }

    /// Limits the concurrent calls of each connection. Not for internal ports, where one connection
    /// carries the calls of many clients.
    pub(in super::super) fn with_stream_limit(mut self) -> Self {
        self.streams_max = Some(CLIENT_STREAMS_MAX);
        self
    }

    /// Traces calls, if tracing is enabled.
    pub(in super::super) fn with_telemetry(mut self, telemetry: &Telemetry) -> Self {
        self.calls.trace_sample = telemetry.sample();
        self
    }

    /// Omits the leader's address from errors: it is an internal port, which clients cannot use.
    pub(in super::super) fn without_leader_address(mut self) -> Self {
        self.calls.hides_leader_address = true;
        self
    }

    /// Where it listens; the port is the real one.
    pub(in super::super) fn url(&self) -> String {
        let scheme = if self.tls.is_some() { "https" } else { "http" };
        format!("{scheme}://{}", self.address())
    }

    /// The bound address.
    pub(in super::super) fn address(&self) -> SocketAddr {
        self.address
    }

    /// The socket, for another protocol.
    pub(in super::super) fn into_socket(self) -> TcpListener {
        self.socket
    }

    /// Starts serving `routes` and the health service.
    pub(in super::super) fn serve(self, routes: Routes, health: &Health) -> RunningListener {
        let calls = CallSettings {
            shortens_errors: true,
            ..self.calls
        };
        let service = ObservedRoutes::new(routes.add_service(health.service()), calls);
        let stop = CancellationToken::new();
        let stopped = stop.clone().cancelled_owned();
        let sockets = TcpIncoming::from(self.socket).with_nodelay(Some(true));
        let server = Server::builder()
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .max_frame_size(FRAME_BYTES)
            .max_concurrent_streams(self.streams_max)
            .http2_keepalive_interval(Some(KEEP_ALIVE));
        let task = spawn_server(server, service, sockets, self.tls, stopped.boxed());
        RunningListener { stop, task }
    }

    /// Starts serving the console, and `routes` as the HTTP API.
    pub(in super::super) fn serve_http(
        self,
        routes: Routes,
        settings: tagma_web::Settings,
    ) -> RunningListener {
        let site = Site::new(ObservedRoutes::new(routes, self.calls), settings);
        let stop = CancellationToken::new();
        let stopped = stop.clone().cancelled_owned();
        let sockets = TcpIncoming::from(self.socket).with_nodelay(Some(true));
        let serving = match self.tls {
            Some(tls) => {
                let incoming = TlsIncoming::new(sockets, tls).for_http1();
                tagma_web::serve(site, incoming.map(with_peer), stopped).boxed()
            }
            None => tagma_web::serve(site, sockets.map(with_peer), stopped).boxed(),
        };
        let task = tokio::spawn(serving.map(Ok));
        RunningListener { stop, task }
    }

    /// Starts serving the PostgreSQL protocol, whose queries go to `routes`.
    pub(in super::super) fn serve_postgres(
        self,
        routes: Routes,
        settings: tagma_postgres::Settings,
    ) -> RunningListener {
        let (routes, stop) = (
            ObservedRoutes::new(routes, self.calls),
            CancellationToken::new(),
        );
        let sockets = TcpIncoming::from(self.socket).with_nodelay(Some(true));
        // Otherwise a client that has vanished would count towards the connection limit forever.
        let sockets = sockets.with_keepalive(Some(KEEP_ALIVE)).boxed();
        let serving = tagma_postgres::serve(routes, settings, sockets, stop.clone());
        let task = tokio::spawn(serving.map(Ok));
        RunningListener { stop, task }
    }
}

fn with_peer<S>(accepted: io::Result<S>) -> io::Result<(S, Option<SocketAddr>)>
where
    S: Connected<ConnectInfo = TcpConnectInfo>,
{
    let socket = accepted?;
    let peer = socket.connect_info().remote_addr;
    Ok((socket, peer))
}

impl RunningListener {
    /// Takes no new calls, and lets those that are being answered finish.
    pub(in super::super) async fn shutdown(self) {
        self.stop.cancel();
        let mut task = self.task;
        match timeout(FAREWELL, &mut task).await {
            Ok(Ok(Ok(()))) => {}
            Ok(Ok(Err(error))) => tracing::warn!(%error, "the gRPC server stopped with an error"),
            Ok(Err(error)) => tracing::warn!(%error, "the gRPC server task failed"),
            Err(_) => task.abort(),
        }
    }
}
