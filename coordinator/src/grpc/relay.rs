//! Relays to another coordinator the requests that still reach one that was removed, or that is
//! *sick*: its store or disk fails.
//!
//! A client behind a Kubernetes Service keeps its connection to one pod, and the Service sends new
//! connections there until a readiness probe has failed. Rejecting those requests would fail every
//! retry too. Requests and responses pass through unchanged, credentials included.

use std::{
    collections::BTreeMap,
    convert::Infallible,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    task::{self, Poll},
};

use futures::{FutureExt, future::BoxFuture};
use http::{HeaderMap, HeaderValue, Request, Response};
use parking_lot::Mutex;
use tagma_auth::McpRequest;
use tagma_core::ErrorKind;
use tagma_proto::{
    channel::{GrpcChannel, Routes},
    rpc::{Retry, Rule},
};
use tonic::{Code, Status, body::Body};
use tower::{Service, ServiceExt, layer::layer_fn};

use super::{convert::status, forward::FORWARDED, guard::connected_client};
use crate::{
    error::Error,
    service::{Context, LeaderService, Sickness, relay_targets},
};

/// Header that marks a relayed request, which is never relayed again. Its value is the client's
/// address, or `1` if that is not known.
pub(super) const RELAYED: &str = "tagma-relayed";

/// Header that stands for [`McpRequest`] in a relayed request. The relay removes a client's own.
pub(super) const RELAYED_MCP: &str = "tagma-relayed-mcp";

/// The calls that a sick coordinator still serves. They need neither its store nor its disk, and
/// workers make the second one without a token.
const SERVED_WHILE_SICK: [&str; 2] = [".ClusterService/Status", ".CatalogService/ListTables"];

/// Makes the services already in `routes` relay their requests while this coordinator is removed or
/// has stepped aside. Services that are added later, and unknown paths, are never relayed.
pub(super) fn with_relay(routes: Routes, context: &Context) -> Routes {
    let relay = Arc::new(Relay {
        context: context.clone(),
        sickness: context.state(),
        channels: Mutex::default(),
        failures: AtomicUsize::new(0),
    });
    let layer = layer_fn(move |inner| RelayService {
        inner,
        relay: Arc::clone(&relay),
    });
    routes.into_axum_router().route_layer(layer).into()
}

struct Relay {
    context: Context,
    sickness: Arc<Sickness>,
    channels: Mutex<BTreeMap<String, GrpcChannel>>,
    /// The number of failed relays, which selects the target: after a failure, the client's retry
    /// goes to the next coordinator.
    failures: AtomicUsize,
}

impl Relay {
    /// Whether a request is relayed while this coordinator is sick. A forwarded request is meant
    /// for this node, and a request of a leader job whose term has ended must not reach the next
    /// leader.
    fn leaves_sick_node(&self, path: &str, headers: &HeaderMap) -> bool {
        !headers.contains_key(FORWARDED)
            && !self.context.raft.is_fenced()
            && !SERVED_WHILE_SICK.iter().any(|call| path.ends_with(call))
    }

    async fn send(
        self: Arc<Self>,
        targets: Vec<String>,
        mut request: Request<Body>,
    ) -> Response<Body> {
        let failures = self.failures.load(Ordering::Relaxed);
        let address = &targets[failures % targets.len()];
        let access = self.context.access.as_ref();
        let client = access.and_then(|access| {
            connected_client(
                request.headers(),
                request.extensions(),
                &access.trusted_proxies,
            )
        });
        let marker = client.and_then(|client| HeaderValue::try_from(client.to_string()).ok());
        let marker = marker.unwrap_or(HeaderValue::from_static("1"));
        request.headers_mut().insert(RELAYED, marker);
        request.headers_mut().remove(RELAYED_MCP);
        if request.extensions().get::<McpRequest>().is_some() {
            let marker = HeaderValue::from_static("1");
            request.headers_mut().insert(RELAYED_MCP, marker);
        }
        let response = match self.channel(address) {
            Some(channel) => call(channel, request).await,
            None => None,
        };
        let response = response.unwrap_or_else(|| {
            let message = "this coordinator is out of service and cannot reach another one: retry";
            status(Error::new(ErrorKind::Unavailable, message)).into_http()
        });
        let failure = Status::from_header_map(response.headers());
        if failure.is_some_and(|failure| failure.code() == Code::Unavailable) {
            // Concurrent failures of one target advance the counter only once.
            self.failures.fetch_max(failures + 1, Ordering::Relaxed);
        }
        response
    }

    fn channel(&self, address: &str) -> Option<GrpcChannel> {
        let mut channels = self.channels.lock();
        if let Some(channel) = channels.get(address) {
            return Some(channel.clone());
        }
        let leader = LeaderService::new(self.context.raft.clone());
        let channel = leader.connector().connect(address).ok()?;
        channels.insert(address.to_owned(), channel.clone());
        Some(channel)
    }
}

fn call(
    channel: GrpcChannel,
    request: Request<Body>,
) -> BoxFuture<'static, Option<Response<Body>>> {
    channel.oneshot(request).map(Result::ok).boxed()
}

#[derive(Clone)]
struct RelayService<S> {
    inner: S,
    relay: Arc<Relay>,
}

impl<S, B, R> Service<Request<B>> for RelayService<S>
where
    S: Service<Request<B>, Response = Response<R>, Error = Infallible>,
    S::Future: Send + 'static,
    B: http_body::Body<Data = bytes::Bytes> + Send + 'static,
    B::Error: Into<tower::BoxError>,
    R: http_body::Body<Data = bytes::Bytes> + Send + 'static,
    R::Error: Into<tower::BoxError>,
{
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<Body>, Infallible>>;

    fn poll_ready(&mut self, context: &mut task::Context<'_>) -> Poll<Result<(), Infallible>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<B>) -> Self::Future {
        let relay = Arc::clone(&self.relay);
        let substitute = relay.sickness.substitute.borrow().clone();
        let was_aside = substitute.is_some();
        let mut targets = relay_targets(&relay.context).unwrap_or_default();
        if was_aside && relay.leaves_sick_node(request.uri().path(), request.headers()) {
            targets.extend(substitute);
        }
        if !targets.is_empty() && !request.headers().contains_key(RELAYED) {
            return relay.send(targets, request.map(Body::new)).map(Ok).boxed();
        }
        let rule = Rule::of(request.uri().path());
        let may_interrupt = !was_aside && rule.is_some_and(|rule| rule.retry != Retry::Never);
        let response = self.inner.call(request);
        Box::pin(async move {
            tokio::select! {
                biased;
                response = response => response.map(|response| response.map(Body::new)),
                // Otherwise the request would wait for the store until its client gives up.
                () = relay.sickness.stepped_aside(), if may_interrupt => Ok(interrupted()),
            }
        })
    }
}

fn interrupted() -> Response<Body> {
    let message = "this coordinator has stepped aside, and the outcome is unknown: retry";
    status(Error::new(ErrorKind::Timeout, message)).into_http()
}
