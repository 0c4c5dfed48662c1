//! The response to a client that speaks plain HTTP to a TLS port.
//!
//! A TLS alert would reach such a client as a garbled frame. Instead, a separate server that has no
//! services rejects each of its calls with an explanation.

use std::{convert::Infallible, future::ready, io, time::Duration};

use tagma_core::ErrorKind;
use tagma_proto::{RemoteError, to_status};
use tokio::{io::AsyncWriteExt, net::TcpStream};
use tonic::{body::Body, transport::Server};

use crate::call::ErrorFormat;

/// The first byte of the HTTP/2 connection preface. A TLS handshake starts with 0x16.
pub(super) const PREFACE_START: u8 = b'P';

/// How long such a connection may stay open.
const LIFETIME: Duration = Duration::from_secs(2);

/// Rejects the request of an HTTP/1.1 client, and waits until the client closes the connection.
pub(super) async fn reject_http1(mut socket: TcpStream) -> io::Result<()> {
    let response = "HTTP/1.1 400 Bad Request\r\ncontent-type: text/plain\r\nconnection: close\r\n\
                    \r\nthis port requires TLS: use an https:// URL\n";
    socket.write_all(response.as_bytes()).await?;
    socket.shutdown().await?;
    tokio::io::copy(&mut socket, &mut tokio::io::sink()).await?;
    Ok(())
}

/// Rejects every call on the connection, in the background.
pub(super) async fn reject(socket: TcpStream) {
    let service = tower::service_fn(|_: http::Request<Body>| {
        let status = to_status(&RemoteError::new(
            ErrorKind::Invalid,
            "this port requires TLS: use an https:// endpoint".to_owned(),
        ));
        let mut response = status.into_http::<Body>();
        ErrorFormat::default().rewrite(response.headers_mut());
        ready(Ok::<_, Infallible>(response))
    });
    let server = Server::builder()
        .max_connection_age(LIFETIME)
        .max_connection_age_grace(LIFETIME);
    let incoming = futures::stream::iter([Ok::<_, Infallible>(socket)]);
    if let Err(error) = server.serve_with_incoming(service, incoming).await {
        tracing::debug!(%error, "cannot respond to a connection without TLS");
    }
}
