//! An OTLP/gRPC collector that keeps the spans that it receives.

use std::future::ready;
use std::sync::{Arc, Mutex};

use anyhow::{Result, ensure};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use prost::Message;
use tonic::body::Body;
use tonic::transport::{Server, server::TcpIncoming};

const EXPORT: &str = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

/// The gRPC frame header of an empty message, which is the whole response.
const EMPTY_FRAME: [u8; 5] = [0; 5];

pub(super) struct Collector {
    pub(super) url: String,
    requests: Arc<Mutex<Vec<Bytes>>>,
}

#[derive(Message)]
struct Export {
    #[prost(message, repeated, tag = "1")]
    resources: Vec<ResourceSpans>,
}

#[derive(Message)]
struct ResourceSpans {
    #[prost(message, repeated, tag = "2")]
    scopes: Vec<ScopeSpans>,
}

#[derive(Message)]
struct ScopeSpans {
    #[prost(message, repeated, tag = "2")]
    spans: Vec<Span>,
}

#[derive(Message)]
pub(super) struct Span {
    #[prost(bytes = "vec", tag = "1")]
    pub(super) trace: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    pub(super) id: Vec<u8>,
    #[prost(bytes = "vec", tag = "4")]
    pub(super) parent: Vec<u8>,
    #[prost(string, tag = "5")]
    pub(super) name: String,
    /// Encoded key-value pairs.
    #[prost(bytes = "vec", repeated, tag = "9")]
    pub(super) attributes: Vec<Vec<u8>>,
}

impl Collector {
    /// Starts it on the current runtime.
    pub(super) fn start() -> Result<Self> {
        let incoming = TcpIncoming::bind("127.0.0.1:0".parse()?)?;
        let url = format!("http://{}", incoming.local_addr()?);
        let requests = Arc::<Mutex<Vec<Bytes>>>::default();
        let kept = requests.clone();
        let service = tower::service_fn(move |request| receive(request, kept.clone()));
        tokio::spawn(Server::builder().serve_with_incoming(service, incoming));
        Ok(Self { url, requests })
    }

    /// All spans so far.
    pub(super) fn spans(&self) -> Result<Vec<Span>> {
        let mut spans = Vec::new();
        for request in self.requests.lock().expect("not poisoned").iter() {
            let resources = Export::decode(request.clone())?.resources.into_iter();
            let scopes = resources.flat_map(|resource| resource.scopes);
            spans.extend(scopes.flat_map(|scope| scope.spans));
        }
        Ok(spans)
    }

    /// Whether `text` appears anywhere in what was exported.
    pub(super) fn has_seen(&self, text: &str) -> bool {
        let requests = self.requests.lock().expect("not poisoned");
        String::from_utf8_lossy(&requests.concat()).contains(text)
    }
}

async fn receive(
    request: http::Request<Body>,
    requests: Arc<Mutex<Vec<Bytes>>>,
) -> Result<http::Response<Body>> {
    ensure!(request.uri().path() == EXPORT, "an unknown method");
    let frame = request.into_body().collect().await?.to_bytes();
    let message = frame.slice(EMPTY_FRAME.len()..);
    requests.lock().expect("not poisoned").push(message);
    let mut trailers = http::HeaderMap::new();
    trailers.insert("grpc-status", 0.into());
    let body = Full::new(Bytes::from_static(&EMPTY_FRAME)).with_trailers(ready(Some(Ok(trailers))));
    let response = http::Response::builder().header("content-type", "application/grpc");
    Ok(response.body(Body::new(body))?)
}
