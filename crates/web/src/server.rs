//! Serves HTTP/1.1 on accepted connections, and stops gracefully.

use std::{convert::Infallible, io, net::SocketAddr, pin::pin, sync::Arc, time::Duration};

use axum::body::Body;
use futures::{FutureExt, Stream, StreamExt};
use http::Request;
use hyper::{body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    sync::watch,
    task::JoinSet,
};

use crate::{request::DrainedBody, site::Site};

/// How long a connection may wait for its next request. Longer than the 60 s for which common
/// proxies keep an idle connection, so that they close it first.
const IDLE_TIMEOUT: Duration = Duration::from_secs(75);

/// Pause after a failed accept, for example when the process has no file descriptor left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Serves `site` on each connection, which comes with its peer's address. After `stop`, it waits
/// for the requests in progress; dropping the future aborts them.
pub async fn serve<S>(
    site: Site,
    connections: impl Stream<Item = io::Result<(S, Option<SocketAddr>)>>,
    stop: impl Future<Output = ()>,
) where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let site = Arc::new(site);
    let (stopping, stopped) = watch::channel(());
    let mut tasks = JoinSet::new();
    let mut connections = Box::pin(connections.take_until(stop));
    while let Some(accepted) = connections.next().await {
        while tasks.try_join_next().is_some() {}
        match accepted {
            Ok((socket, peer)) => {
                let site = Arc::clone(&site);
                tasks.spawn(serve_connection(site, socket, peer, stopped.clone()));
            }
            Err(error) => {
                tracing::debug!(%error, "cannot accept an HTTP connection");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
    drop((connections, stopping));
    while tasks.join_next().await.is_some() {}
}

async fn serve_connection<S>(
    site: Arc<Site>,
    socket: S,
    peer: Option<SocketAddr>,
    mut stopped: watch::Receiver<()>,
) where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let service = service_fn(move |request: Request<Incoming>| {
        let site = Arc::clone(&site);
        let request = request.map(|body| DrainedBody::wrap(Body::new(body)));
        async move { Ok::<_, Infallible>(site.respond(request, peer).await) }.boxed()
    });
    let mut builder = http1::Builder::new();
    builder
        .timer(TokioTimer::new())
        .header_read_timeout(IDLE_TIMEOUT);
    let mut connection = pin!(builder.serve_connection(TokioIo::new(socket), service));
    let outcome = tokio::select! {
        outcome = connection.as_mut() => outcome,
        _closed = stopped.changed() => {
            connection.as_mut().graceful_shutdown();
            connection.await
        }
    };
    if let Err(error) = outcome {
        tracing::debug!(%error, "an HTTP connection ended with an error");
    }
}
