//! Calls the gRPC routes on behalf of one HTTP request.

use std::{net::SocketAddr, time::Duration};

use bytes::Bytes;
use futures::{
    StreamExt, TryFutureExt, TryStreamExt,
    stream::{self, BoxStream},
};
use http::{
    HeaderMap, HeaderName, HeaderValue, Method, Request, Uri, Version,
    header::{AUTHORIZATION, CONTENT_TYPE, TE},
};
use http_body::Frame;
use http_body_util::StreamBody;
use prost::Message;
use tagma_auth::{FORWARDED_FOR, McpRequest};
use tagma_core::ErrorKind;
use tagma_proto::channel::{ChannelError, GrpcChannel, REQUEST_ID, TRACEPARENT};
use tagma_transport::ObservedRoutes;
use tokio::time::{Instant, timeout_at};
use tonic::{Code, Status, body::Body, transport::server::TcpConnectInfo};
use tower::{ServiceExt, service_fn};

use super::{Error, FrameReader, Result, frame};
use crate::request::header;

const TIMEOUT: HeaderName = HeaderName::from_static("connect-timeout-ms");
const FORWARDED: HeaderName = HeaderName::from_static(FORWARDED_FOR);

/// With `X-Forwarded-For`, the only headers that reach the routes. Those between nodes do not.
static PASSED_HEADERS: [HeaderName; 3] = [AUTHORIZATION, REQUEST_ID, TRACEPARENT];

/// Encoded protobuf messages. The stream ends after an error.
pub(crate) type Messages = BoxStream<'static, Result<Bytes>>;

/// The routes, with the credentials, address and deadline of one HTTP request.
#[derive(Clone)]
pub(crate) struct Backend {
    routes: ObservedRoutes,
    headers: HeaderMap,
    peer: Option<SocketAddr>,
    deadline: Option<Instant>,
    /// Whether the request is for `/mcp`, whose own tokens the routes then accept.
    pub(crate) is_mcp: bool,
}

/// The response of a call. Dropping it cancels the call.
pub(crate) struct Reply {
    pub(crate) request_id: Option<HeaderValue>,
    pub(crate) messages: Messages,
}

impl Backend {
    /// # Errors
    /// `Connect-Timeout-Ms` is malformed.
    pub(crate) fn new(
        routes: ObservedRoutes,
        request: &HeaderMap,
        peer: Option<SocketAddr>,
    ) -> Result<Self> {
        let mut headers = HeaderMap::new();
        for name in &PASSED_HEADERS {
            if let Some(value) = request.get(name) {
                headers.insert(name, value.clone());
            }
        }
        // The routes decide whether the peer is a proxy whose header counts.
        for value in request.get_all(FORWARDED) {
            headers.append(FORWARDED, value.clone());
        }
        let timeout = header(request, TIMEOUT).map(str::parse::<u64>);
        let timeout = timeout
            .transpose()
            .map_err(|_| Error::invalid("`Connect-Timeout-Ms` must be a whole number"))?;
        Ok(Self {
            routes,
            headers,
            peer,
            deadline: timeout.and_then(|ms| Instant::now().checked_add(Duration::from_millis(ms))),
            is_mcp: false,
        })
    }

    /// Uses `token`, unless the request has a bearer token of its own. Other schemes are replaced,
    /// because a browser repeats the basic credentials of a proxy with every request.
    pub(crate) fn set_default_token(&mut self, token: &str) {
        if tagma_auth::bearer_token(header(&self.headers, AUTHORIZATION)).is_err() {
            self.set_token(token);
        }
    }

    /// Replaces the request's credentials.
    pub(crate) fn set_token(&mut self, token: &str) {
        self.headers.remove(AUTHORIZATION);
        if let Ok(value) = HeaderValue::try_from(format!("Bearer {token}")) {
            self.headers.insert(AUTHORIZATION, value);
        }
    }

    /// Calls `PACKAGE.SERVICE/METHOD`. `requests` is first polled after the caller is admitted, so
    /// a lazy stream reads and parses nothing for a rejected caller.
    pub(crate) async fn call(&self, method: &str, requests: Messages) -> Reply {
        match self.send(method, requests).await {
            Ok(response) => Reply::new(response, self.deadline),
            Err(error) => Reply {
                request_id: None,
                messages: stream::iter([Err(error)]).boxed(),
            },
        }
    }

    /// Calls a unary method with generated messages.
    pub(crate) async fn unary<R>(&self, method: &str, request: impl Message) -> Result<R>
    where
        R: Message + Default,
    {
        let requests: Messages = stream::iter([Ok(request.encode_to_vec().into())]).boxed();
        let response = self.call(method, requests).await.single().await?;
        R::decode(response).map_err(|error| Error::new(ErrorKind::Internal, error.to_string()))
    }

    /// A channel for generated clients, which adds the request's credentials and address.
    pub(crate) fn into_channel(self) -> GrpcChannel {
        GrpcChannel::new(service_fn(move |request: Request<Body>| {
            let response = self.routes.clone().oneshot(self.with_caller(request));
            response.map_err(|never| -> ChannelError { match never {} })
        }))
    }

    fn with_caller(&self, mut request: Request<Body>) -> Request<Body> {
        let headers = request.headers_mut();
        headers.extend(self.headers.clone());
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
        headers.insert(TE, HeaderValue::from_static("trailers"));
        // Login throttling and the audit log read the client's address from here.
        request.extensions_mut().insert(TcpConnectInfo {
            local_addr: None,
            remote_addr: self.peer,
        });
        if self.is_mcp {
            request.extensions_mut().insert(McpRequest);
        }
        request
    }

    async fn send(&self, method: &str, requests: Messages) -> Result<http::Response<Body>> {
        let mut request = Request::new(request_body(requests));
        let uri = Uri::try_from(["/", method].concat());
        *request.uri_mut() = uri.map_err(|_| Error::invalid("the method name is malformed"))?;
        *request.method_mut() = Method::POST;
        *request.version_mut() = Version::HTTP_2;
        let request = self.with_caller(request);
        let Ok(response) = until(self.deadline, self.routes.clone().oneshot(request)).await?;
        Ok(response)
    }
}

impl Reply {
    fn new(response: http::Response<Body>, deadline: Option<Instant>) -> Self {
        let (head, body) = response.into_parts();
        let mut reader = FrameReader::new(axum::body::Body::new(body), usize::MAX);
        let request_id = head.headers.get(REQUEST_ID).cloned();
        // A call that fails before its first message has its status in the headers.
        reader.trailers = head.headers;
        let messages = stream::try_unfold(reader, move |reader| next_message(reader, deadline));
        Self {
            request_id,
            messages: messages.boxed(),
        }
    }

    /// The only message of a response that is not a stream.
    pub(crate) async fn single(&mut self) -> Result<Bytes> {
        let first = self.messages.try_next().await?;
        let second = match first {
            Some(_) => self.messages.try_next().await?,
            None => None,
        };
        match (first, second) {
            (Some(message), None) => Ok(message),
            _ => {
                let message = "the method did not return exactly one message";
                Err(Error::new(ErrorKind::Internal, message))
            }
        }
    }
}

fn request_body(requests: Messages) -> Body {
    let frames = requests.map(|message| match message {
        Ok(message) => Ok(Frame::data(frame(0, &message))),
        Err(error) => Err(Status::from(error)),
    });
    Body::new(StreamBody::new(frames))
}

async fn next_message(
    mut reader: FrameReader,
    deadline: Option<Instant>,
) -> Result<Option<(Bytes, FrameReader)>> {
    if let Some(message) = until(deadline, reader.read()).await?? {
        return Ok(Some((message, reader)));
    }
    match Status::from_header_map(&reader.trailers) {
        Some(status) if status.code() == Code::Ok => Ok(None),
        Some(status) => Err(status.into()),
        None => Err(Error::interrupted()),
    }
}

async fn until<T>(deadline: Option<Instant>, work: impl Future<Output = T>) -> Result<T> {
    let Some(deadline) = deadline else {
        return Ok(work.await);
    };
    timeout_at(deadline, work).await.map_err(|_| {
        let message = "the call did not finish within `Connect-Timeout-Ms`; its outcome is unknown";
        Error::new(ErrorKind::Timeout, message)
    })
}
