//! Creating a connection: its endpoints, the CAs that it trusts, and its token.

use std::{path::Path, sync::atomic::AtomicBool, time::Duration};

use tagma_proto::channel::GrpcChannel;
use tagma_transport::{ClientTls, Dialer};
use tonic::metadata::AsciiMetadataValue;

use super::{Connection, Endpoints};
use crate::Failure;

impl Clone for Connection {
    fn clone(&self) -> Self {
        Self {
            authorization: self.authorization.clone(),
            ..self.without_token()
        }
    }
}

impl Connection {
    /// A connection to one of `endpoints`, comma-separated URLs; nothing is opened yet. `https://`
    /// endpoints are verified against the system's CAs. Each call may take `request_timeout`,
    /// retries included (by default, [`REQUEST_TIMEOUT`](crate::REQUEST_TIMEOUT)).
    ///
    /// # Errors
    /// [`Failure::Usage`] for an invalid URL.
    pub fn new(endpoints: &str, request_timeout: Option<Duration>) -> Result<Self, Failure> {
        Self::with_ca_cert(endpoints, request_timeout, None)
    }

    /// As [`Connection::new`]. With `ca_cert`, only the CAs in that PEM file are trusted, and an
    /// endpoint without a scheme uses TLS.
    ///
    /// # Errors
    /// As [`Connection::new`]; `Invalid` if the file is unreadable or has no certificate.
    pub fn with_ca_cert(
        endpoints: &str,
        request_timeout: Option<Duration>,
        ca_cert: Option<&Path>,
    ) -> Result<Self, Failure> {
        let tls = ca_cert.map(ClientTls::with_ca).transpose();
        let tls =
            tls.map_err(|error| Failure::local(error.kind(), format!("--ca-cert: {error}")))?;
        let dialer = Dialer::Client(tls.unwrap_or_default());
        Ok(Self {
            endpoints: Endpoints::parse(endpoints, ca_cert.is_some(), dialer)?,
            authorization: None,
            request_timeout,
            answered: AtomicBool::new(false),
        })
    }

    /// A connection to the coordinator in this process, which sends `authorization` as that header.
    pub fn in_process(channel: GrpcChannel, authorization: Option<AsciiMetadataValue>) -> Self {
        Self {
            endpoints: Endpoints::in_process(channel),
            authorization,
            request_timeout: None,
            answered: AtomicBool::new(true),
        }
    }

    /// Lets each call take this long.
    #[must_use]
    pub fn with_request_timeout(mut self, timeout: Duration) -> Self {
        self.request_timeout = Some(timeout);
        self
    }

    /// A connection to the same endpoints that sends `token` with every call.
    ///
    /// # Errors
    /// [`Failure::Usage`] if the token is empty, or has spaces or characters outside ASCII.
    pub fn with_token(&self, token: &str) -> Result<Self, Failure> {
        let is_valid = !token.is_empty() && token.bytes().all(|byte| byte.is_ascii_graphic());
        let value = AsciiMetadataValue::try_from(format!("Bearer {token}")).ok();
        let Some(mut value) = value.filter(|_| is_valid) else {
            let rule = "a token must be one word of printable ASCII characters";
            return Err(Failure::Usage(rule.to_owned()));
        };
        value.set_sensitive(true);
        Ok(Self {
            authorization: Some(value),
            ..self.without_token()
        })
    }

    /// A connection to the same endpoints that sends no token.
    pub fn without_token(&self) -> Self {
        Self {
            endpoints: self.endpoints.clone(),
            authorization: None,
            request_timeout: self.request_timeout,
            answered: AtomicBool::new(self.has_answered()),
        }
    }

    /// The configured endpoints, as URLs with a scheme.
    pub fn endpoints(&self) -> &[String] {
        self.endpoints.listed()
    }

    /// The first endpoint that uses neither TLS nor the loopback interface, so that the network can
    /// read a token or password that is sent to it.
    pub fn unencrypted_endpoint(&self) -> Option<&str> {
        self.endpoints.unencrypted()
    }
}
