//! One connection to a broker, with one request at a time. It is unusable after an error.

use std::{io, time::Duration};

use bytes::{Bytes, BytesMut};
use kafka_protocol::{
    messages::{
        ApiVersionsRequest, RequestHeader, ResponseHeader, api_versions_response::ApiVersion,
    },
    protocol::{Decodable, Encodable, HeaderVersion},
};
use rustls::pki_types::ServerName;
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    net::TcpStream,
    time::Instant,
};
use tokio_rustls::TlsConnector;

use crate::{
    KafkaSasl,
    config::Address,
    error::{Error, Result, check},
    requests::Request,
    sasl, tls,
};

const RESPONSE_BYTES_MAX: usize = 128 << 20;

/// Brokers and load balancers close idle connections after a few minutes.
const IDLE_MAX: Duration = Duration::from_secs(60);

trait Socket: AsyncRead + AsyncWrite + Unpin + Send + Sync {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send + Sync> Socket for T {}

pub(crate) struct Connection {
    socket: Box<dyn Socket>,
    versions: Vec<ApiVersion>,
    correlation_id: i32,
    last_used: Instant,
    /// When to replace the connection, because its SASL session is going to expire.
    renew_at: Option<Instant>,
}

impl Connection {
    /// Connects, negotiates versions and authenticates.
    pub(crate) async fn open(
        address: &Address,
        tls: Option<&TlsConnector>,
        credentials: Option<&KafkaSasl>,
    ) -> Result<Self> {
        let tcp = TcpStream::connect((address.host.as_str(), address.port)).await;
        let tcp = tcp.map_err(|error| Error::Transient(format!("cannot connect: {error}")))?;
        tcp.set_nodelay(true).map_err(io_error)?;
        let socket: Box<dyn Socket> = match tls {
            Some(tls) => {
                let name = ServerName::try_from(address.host.clone());
                let name = name.map_err(|error| Error::Permanent(error.to_string()))?;
                Box::new(tls.connect(name, tcp).await.map_err(io_error)?)
            }
            None => Box::new(tcp),
        };
        let opened = Instant::now();
        let mut connection = Self {
            socket,
            versions: Vec::new(),
            correlation_id: 0,
            last_used: opened,
            renew_at: None,
        };
        let supported = connection.send(&ApiVersionsRequest::default(), 0).await?;
        check(supported.error_code)?;
        connection.versions = supported.api_keys;
        if let Some(credentials) = credentials {
            let lifetime = sasl::authenticate(&mut connection, credentials).await?;
            connection.renew_at = lifetime.and_then(|lifetime| opened.checked_add(lifetime / 2));
        }
        Ok(connection)
    }

    pub(crate) fn is_reusable(&self) -> bool {
        self.last_used.elapsed() < IDLE_MAX && self.renew_at.is_none_or(|at| Instant::now() < at)
    }

    /// Sends a request in the highest version that both sides support.
    pub(crate) async fn call<R: Request>(&mut self, request: &R) -> Result<R::Response> {
        let (lowest, highest) = request.versions().into_inner();
        let api = self.versions.iter().find(|api| {
            api.api_key == R::KEY as i16 && api.min_version <= highest && api.max_version >= lowest
        });
        let Some(version) = api.map(|api| api.max_version.min(highest)) else {
            return Err(Error::Unsupported(format!(
                "it does not support {:?} requests of versions {lowest} to {highest}: use the \
                 client port of Kafka 1.0 or later",
                R::KEY
            )));
        };
        self.send(request, version).await
    }

    async fn send<R: Request>(&mut self, request: &R, version: i16) -> Result<R::Response> {
        self.correlation_id = self.correlation_id.wrapping_add(1);
        let mut frame = BytesMut::zeroed(4);
        RequestHeader::default()
            .with_request_api_key(R::KEY as i16)
            .with_request_api_version(version)
            .with_correlation_id(self.correlation_id)
            .with_client_id(Some("tagma".into()))
            .encode(&mut frame, R::header_version(version))
            .and_then(|()| request.encode(&mut frame, version))
            .map_err(Error::malformed)?;
        let mut response = self.exchange(frame).await?;
        let header = ResponseHeader::decode(&mut response, R::Response::header_version(version))
            .map_err(Error::malformed)?;
        if header.correlation_id != self.correlation_id {
            return Err(Error::malformed("the response belongs to another request"));
        }
        R::Response::decode(&mut response, version).map_err(Error::malformed)
    }

    /// Sends a frame, whose first four bytes are reserved for its length, and reads the response.
    async fn exchange(&mut self, mut frame: BytesMut) -> Result<Bytes> {
        let length = i32::try_from(frame.len() - 4).map_err(Error::malformed)?;
        frame[..4].copy_from_slice(&length.to_be_bytes());
        self.socket.write_all(&frame).await.map_err(io_error)?;
        self.socket.flush().await.map_err(io_error)?;
        let length = self.socket.read_u32().await.map_err(io_error)? as usize;
        // A TLS alert or an HTTP response also reads as a huge length.
        if length > RESPONSE_BYTES_MAX {
            let message = "its response is not a Kafka message of at most 128 MiB: check the \
                           port, and whether it requires TLS";
            return Err(Error::Permanent(message.to_owned()));
        }
        let mut response = vec![0; length];
        self.socket
            .read_exact(&mut response)
            .await
            .map_err(io_error)?;
        self.last_used = Instant::now();
        Ok(response.into())
    }
}

fn io_error(error: io::Error) -> Error {
    tls::rejection(&error)
        .unwrap_or_else(|| Error::Transient(format!("the connection was lost ({})", error.kind())))
}
