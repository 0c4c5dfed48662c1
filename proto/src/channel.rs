//! One channel type for calls over the network and within a process.
//!
//! In one process a client is put directly on the server's service: messages are encoded and
//! decoded, but no socket and no HTTP/2 lies between.

mod context;

use std::{convert::Infallible, error::Error, fmt, io, sync::Arc, time::Duration};

use http::HeaderValue;
pub use tonic::service::Routes;
use tonic::{
    ConnectError, body::Body, metadata::MetadataMap, server::NamedService, transport::Endpoint,
};
use tower::{Service, ServiceExt, util::BoxCloneSyncService};

pub use self::context::{CallContext, REQUEST_ID, TRACEPARENT};

/// Anything that answers gRPC requests; cheap to clone.
pub type GrpcChannel = BoxCloneSyncService<http::Request<Body>, http::Response<Body>, ChannelError>;

/// Why a request did not reach the other side.
#[derive(Debug, thiserror::Error)]
pub enum ChannelError {
    /// The network's word.
    #[error("the remote node cannot be reached")]
    Transport(#[from] tonic::transport::Error),
    /// A service of this process refused to take it.
    #[error("the service did not accept the request")]
    Refused,
}

/// Header with which a client gives up the `reveal` permission for one call, also on a server
/// without authentication. Its value is ignored.
pub const HIDE_IDENTIFIERS: &str = "tagma-hide-identifiers";

/// Header of a request from node to node: the cluster that both are to be of.
const CLUSTER: &str = "tagma-cluster";

/// Time to reach another process.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// How it is noticed that the other side has vanished without a word.
#[derive(Debug, Clone, Copy)]
struct Probes {
    /// Silence after which it is asked for a sign of life, idle or not.
    interval: Duration,
    /// Time for the sign; then the connection has ended, and what waits on it has failed.
    patience: Duration,
}

/// Together less than questions may take: they are asked of somebody else in time.
const PROBES: Probes = Probes {
    interval: Duration::from_secs(1),
    patience: Duration::from_secs(4),
};

/// What a stream may send ahead of its reader.
const STREAM_WINDOW_BYTES: u32 = 2 * 1024 * 1024;

/// All that HTTP/2 allows: streams that nobody reads for a while must not keep others back.
const CONNECTION_WINDOW_BYTES: u32 = (1 << 31) - 1;

/// Opens channels to other nodes. The default uses plain TCP; `tagma-transport` makes one with TLS.
#[derive(Clone)]
pub struct Connector(Arc<dyn Fn(Endpoint) -> GrpcChannel + Send + Sync>);

impl Connector {
    /// A connector that opens channels with `open`, which must connect lazily.
    pub fn new(open: impl Fn(Endpoint) -> GrpcChannel + Send + Sync + 'static) -> Self {
        Self(Arc::new(open))
    }

    /// A channel to a URL with the default timeouts, connected when it is first used.
    ///
    /// # Errors
    /// The address is not a URI.
    pub fn connect(&self, address: &str) -> Result<GrpcChannel, tonic::transport::Error> {
        Ok(self.open(probed(address, PROBES)?))
    }

    /// A channel to an endpoint that has its own timeouts, connected when it is first used.
    pub fn open(&self, endpoint: Endpoint) -> GrpcChannel {
        (self.0)(endpoint)
    }
}

impl Default for Connector {
    fn default() -> Self {
        Self::new(|endpoint| boxed(endpoint.connect_lazy()))
    }
}

impl fmt::Debug for Connector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Connector")
    }
}

/// A tonic channel as a [`GrpcChannel`].
pub fn boxed<S>(channel: S) -> GrpcChannel
where
    S: Service<http::Request<Body>, Response = http::Response<Body>>,
    S: Clone + Send + Sync + 'static,
    S::Error: Into<ChannelError>,
    S::Future: Send + 'static,
{
    BoxCloneSyncService::new(channel.map_err(Into::into))
}

/// A plain TCP channel to `http://host:port`, connected when it is first used.
///
/// # Errors
/// The address is not a URI.
pub fn connect(address: &str) -> Result<GrpcChannel, tonic::transport::Error> {
    Connector::default().connect(address)
}

fn probed(address: &str, probes: Probes) -> Result<Endpoint, tonic::transport::Error> {
    Ok(Endpoint::from_shared(address.to_owned())?
        .connect_timeout(CONNECT_TIMEOUT)
        .http2_keep_alive_interval(probes.interval)
        .keep_alive_timeout(probes.patience)
        .keep_alive_while_idle(true)
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .tcp_nodelay(true))
}

/// A channel to one service of this process.
pub fn in_process<S>(service: S) -> GrpcChannel
where
    S: Service<http::Request<Body>, Response = http::Response<Body>, Error = Infallible>,
    S: NamedService + Clone + Send + Sync + 'static,
    S::Future: Send + 'static,
{
    BoxCloneSyncService::new(service.map_err(|never| match never {}))
}

/// A channel to several services of this process.
pub fn in_process_routes(routes: Routes) -> GrpcChannel {
    let service = ServiceExt::<http::Request<Body>>::map_err(routes, |_| ChannelError::Refused);
    BoxCloneSyncService::new(service)
}

/// The same channel for clients that require another error type: a request that does not reach the
/// other side gets the status `UNAVAILABLE`.
pub fn errors_as_status(
    channel: GrpcChannel,
) -> BoxCloneSyncService<http::Request<Body>, http::Response<Body>, tonic::transport::Error> {
    BoxCloneSyncService::new(tower::service_fn(move |request: http::Request<Body>| {
        let response = channel.clone().oneshot(request);
        async move {
            let unavailable = |error: ChannelError| tonic::Status::unavailable(error.to_string());
            Ok(response
                .await
                .unwrap_or_else(|error| unavailable(error).into_http()))
        }
    }))
}

/// The same channel; each request names `cluster`, so that a node of another one can refuse it.
pub fn within_cluster(channel: GrpcChannel, cluster: &str) -> GrpcChannel {
    let name = HeaderValue::from_bytes(cluster.as_bytes()).ok();
    let named = move |mut request: http::Request<Body>| {
        if let Some(name) = &name {
            request.headers_mut().insert(CLUSTER, name.clone());
        }
        request
    };
    let channel = ServiceExt::<http::Request<Body>>::map_request(channel, named);
    BoxCloneSyncService::new(channel)
}

/// Whether a request is meant for `cluster`. One that names none comes from a client.
pub fn is_for_cluster(metadata: &MetadataMap, cluster: &str) -> bool {
    let named = metadata.get(CLUSTER);
    named.is_none_or(|named| named.as_encoded_bytes() == cluster.as_bytes())
}

/// Whether the call failed while connecting (name resolution, TCP or TLS), so that nothing was sent
/// and any request can be retried.
pub fn was_refused(error: &dyn Error) -> bool {
    let mut cause = error.source();
    while let Some(error) = cause {
        let refused = |error: &io::Error| error.kind() == io::ErrorKind::ConnectionRefused;
        if error.is::<ConnectError>() || error.downcast_ref().is_some_and(refused) {
            return true;
        }
        cause = error.source();
    }
    false
}

#[cfg(test)]
mod tests {
    use std::{
        future::{Ready, poll_fn, ready},
        pin::Pin,
        task::{Context, Poll},
    };

    use tokio::{net::TcpListener, time::timeout};
    use tonic::{
        codegen::Body as _,
        transport::{Server, server::TcpIncoming},
    };

    use super::*;

    /// More than anything may ever take; a test that waits for it has failed.
    const LONG: Duration = Duration::from_secs(60);

    /// Answers with as much as a stream may send ahead.
    #[derive(Clone)]
    struct Full;

    impl NamedService for Full {
        const NAME: &'static str = "test.Full";
    }

    impl Service<http::Request<Body>> for Full {
        type Response = http::Response<Body>;
        type Error = Infallible;
        type Future = Ready<Result<Self::Response, Infallible>>;

        fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
            Poll::Ready(Ok(()))
        }

        fn call(&mut self, _: http::Request<Body>) -> Self::Future {
            let bytes = "x".repeat(STREAM_WINDOW_BYTES as usize);
            ready(Ok(http::Response::new(Body::new(bytes))))
        }
    }

    async fn ask(channel: &GrpcChannel) -> Body {
        let request = http::Request::post("/test.Full/Read");
        let request = request.body(Body::empty()).expect("a request");
        let response = channel.clone().oneshot(request).await;
        response.expect("an answer").into_body()
    }

    async fn read(mut body: Body) -> usize {
        let mut bytes = 0;
        while let Some(frame) = poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await {
            let frame = frame.expect("more of the answer");
            bytes += frame.data_ref().map_or(0, bytes::Bytes::len);
        }
        bytes
    }

    #[tokio::test]
    async fn streams_that_nobody_reads_do_not_hold_others_back() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("bound");
        let server = Server::builder().add_service(Full);
        let serving = tokio::spawn(server.serve_with_incoming(TcpIncoming::from(listener)));
        let channel = connect(&format!("http://{address}")).expect("an address");
        // Together they fill the window that a connection has unless told otherwise.
        let mut unread = Vec::new();
        for _ in 0..8 {
            unread.push(timeout(LONG, ask(&channel)).await.expect("in time"));
        }
        let answer = timeout(LONG, ask(&channel)).await.expect("in time");
        let bytes = timeout(LONG, read(answer)).await.expect("in time");
        assert_eq!(bytes, STREAM_WINDOW_BYTES as usize);
        drop(unread);
        serving.abort();
    }

    #[tokio::test]
    async fn a_host_that_vanishes_is_noticed_by_who_waits_for_its_answer() {
        // Less than what HTTP/2 waits for a sign of life unless told otherwise.
        const SOON: Duration = Duration::from_secs(10);
        // It takes connections, and never says a word.
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("bound");
        let probes = Probes {
            interval: Duration::from_millis(10),
            patience: Duration::from_millis(10),
        };
        let endpoint = probed(&format!("http://{address}"), probes).expect("an address");
        let channel = Connector::default().open(endpoint);
        let request = http::Request::post("/test.Silent/Read").body(Body::empty());
        let asked = timeout(SOON, channel.oneshot(request.expect("a request"))).await;
        assert!(asked.expect("noticed").is_err(), "nobody has answered");
    }

    #[test]
    fn a_request_for_another_cluster_is_known() {
        let mut metadata = MetadataMap::new();
        assert!(is_for_cluster(&metadata, "a"));
        metadata.insert(CLUSTER, "a".parse().expect("a value"));
        assert!(is_for_cluster(&metadata, "a") && !is_for_cluster(&metadata, "b"));
    }
}
