//! Adapts rustls to the driver, with `tls-server-end-point` channel binding (RFC 5929).

use std::{
    convert::Infallible,
    io,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use futures::future::BoxFuture;
use ring::digest::{SHA256, SHA384, SHA512, digest};
use rustls::{ClientConfig, pki_types::ServerName};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_postgres::{
    Socket,
    tls::{ChannelBinding, MakeTlsConnect, TlsConnect, TlsStream},
};
use tokio_rustls::TlsConnector;
use x509_cert::{
    Certificate,
    der::{Decode, oid::db::rfc5912 as oid},
};

/// Starts TLS on a socket.
#[derive(Clone)]
pub(super) struct Handshake {
    connector: TlsConnector,
    host: String,
}

impl Handshake {
    pub(super) fn new(config: ClientConfig) -> Self {
        Self {
            connector: Arc::new(config).into(),
            host: String::new(),
        }
    }
}

impl MakeTlsConnect<Socket> for Handshake {
    type Stream = EncryptedSocket;
    type TlsConnect = Self;
    type Error = Infallible;

    fn make_tls_connect(&mut self, host: &str) -> Result<Self, Infallible> {
        Ok(Self {
            connector: self.connector.clone(),
            host: host.to_owned(),
        })
    }
}

impl TlsConnect<Socket> for Handshake {
    type Stream = EncryptedSocket;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<EncryptedSocket>>;

    fn connect(self, socket: Socket) -> Self::Future {
        Box::pin(async move {
            let name = ServerName::try_from(self.host).map_err(io::Error::other)?;
            let stream = self.connector.connect(name, socket).await?;
            Ok(EncryptedSocket(Box::new(stream)))
        })
    }
}

pub(super) struct EncryptedSocket(Box<tokio_rustls::client::TlsStream<Socket>>);

impl EncryptedSocket {
    fn certificate_hash(&self) -> Option<Vec<u8>> {
        let der = self.0.get_ref().1.peer_certificates()?.first()?;
        let algorithm = match Certificate::from_der(der).ok()?.signature_algorithm().oid {
            oid::SHA_1_WITH_RSA_ENCRYPTION
            | oid::SHA_256_WITH_RSA_ENCRYPTION
            | oid::ECDSA_WITH_SHA_256 => &SHA256,
            oid::SHA_384_WITH_RSA_ENCRYPTION | oid::ECDSA_WITH_SHA_384 => &SHA384,
            oid::SHA_512_WITH_RSA_ENCRYPTION | oid::ECDSA_WITH_SHA_512 => &SHA512,
            _ => return None,
        };
        Some(digest(algorithm, der).as_ref().to_vec())
    }
}

impl TlsStream for EncryptedSocket {
    fn channel_binding(&self) -> ChannelBinding {
        let hash = self.certificate_hash();
        hash.map_or_else(ChannelBinding::none, ChannelBinding::tls_server_end_point)
    }
}

impl AsyncRead for EncryptedSocket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(context, buffer)
    }
}

impl AsyncWrite for EncryptedSocket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(context)
    }
}
