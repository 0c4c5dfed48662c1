//! The port that clients connect to: its TLS, authentication and slow-query log.

use std::{net::SocketAddr, time::Duration};

use tagma_client::Failure;

use super::{
    auth::AuthArgs,
    exposure::{ExposureArgs, is_exposed},
    grpc::Listener,
    http_port::{HttpPort, HttpPortArgs},
    postgres_port::{PostgresPort, PostgresPortArgs},
    tls::ClientTlsArgs,
};
use crate::args::parse_duration_or_zero;

/// Flags of `tagma up` and `tagma coordinator` for their clients.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Clients")]
pub(super) struct ClientPortArgs {
    /// Duration from which a query is written to the slow-query log; 0s logs every query
    #[arg(long, value_name = "TIME", default_value = "1s", value_parser = parse_duration_or_zero)]
    slow_query: Duration,
    #[command(flatten)]
    pub(super) exposure: ExposureArgs,
    #[command(flatten)]
    tls: ClientTlsArgs,
    #[command(flatten)]
    auth: AuthArgs,
    #[command(flatten)]
    http: HttpPortArgs,
    #[command(flatten)]
    postgres: PostgresPortArgs,
}

impl ClientPortArgs {
    /// Whether clients must authenticate.
    pub(super) fn has_auth(&self) -> bool {
        self.auth.is_enabled()
    }

    /// The value of `--admin-token-file`.
    pub(super) fn admin_token_file(&self) -> Option<&std::path::Path> {
        self.auth.admin_token_file()
    }

    /// Whether clients connect with TLS.
    pub(super) fn has_tls(&self) -> bool {
        self.tls.is_enabled()
    }

    /// The flag and the address of each port for clients. `grpc` is that of `--listen`.
    fn ports(&self, grpc: SocketAddr) -> impl Iterator<Item = (&'static str, SocketAddr)> {
        let http = self.http.address().map(|address| ("--http", address));
        let postgres = self.postgres.address();
        let postgres = postgres.map(|address| ("--postgres", address));
        [("--listen", grpc)].into_iter().chain(http).chain(postgres)
    }

    /// Checks all ports for clients, before any is bound.
    ///
    /// # Errors
    /// One of them would expose the data.
    pub(super) fn check_exposure(&self, grpc: SocketAddr) -> Result<(), Failure> {
        self.ports(grpc).try_for_each(|(flag, address)| {
            self.exposure
                .check_client_port(flag, address, self.has_auth())
        })
    }

    /// Applies the flags to the listener, and warns if secrets would cross the network unencrypted.
    ///
    /// # Errors
    /// The certificate or its key cannot be loaded.
    pub(super) fn configure(&self, listener: Listener) -> Result<Listener, Failure> {
        let mut ports = self.ports(listener.address());
        if self.has_auth() && !self.has_tls() && ports.any(|(_, address)| is_exposed(address)) {
            tracing::warn!(
                "authentication is enabled without TLS: passwords and tokens are sent unencrypted; \
                 set --tls-cert and --tls-key"
            );
        }
        Ok(listener.with_tls(self.tls.load()?).with_stream_limit())
    }

    /// Binds the PostgreSQL port if it is on, with the same TLS and authentication as `grpc`.
    ///
    /// # Errors
    /// The address cannot be listened on.
    pub(super) async fn bind_postgres(
        &self,
        grpc: &Listener,
    ) -> Result<Option<PostgresPort>, Failure> {
        self.postgres.bind(self.has_auth(), grpc.tls()).await
    }

    /// Binds the HTTP port, with the same TLS and authentication as `grpc`. Call it after the other
    /// ports are bound, so that its default address cannot take one of theirs.
    ///
    /// # Errors
    /// The flags are inconsistent, or the address in `--http` cannot be listened on.
    pub(super) async fn bind_http(&self, grpc: &Listener) -> Result<Option<HttpPort>, Failure> {
        self.http.bind(&self.auth, grpc.tls()).await
    }

    /// Applies the flags to the coordinator.
    ///
    /// # Errors
    /// The authentication flags are inconsistent, or one of their files cannot be read.
    pub(super) fn set(&self, settings: &mut tagma_coordinator::Settings) -> Result<(), Failure> {
        settings.slow_query = Some(self.slow_query);
        settings.delivery.public_url = self.http.public_url();
        settings.delivery.link_url = self.http.link_url();
        self.auth.set(settings)
    }
}
