//! The port of the read-only PostgreSQL protocol.

use std::net::SocketAddr;

use tagma_client::Failure;
use tagma_postgres::{CONNECTIONS_DEFAULT, Settings};
use tagma_proto::channel::Routes;
use tagma_transport::ServerTls;

use super::{
    grpc::{Listener, RunningListener},
    telemetry::Telemetry,
};

/// Flags of `tagma up` and `tagma coordinator` for PostgreSQL clients.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "PostgreSQL protocol")]
pub(super) struct PostgresPortArgs {
    /// Listen address for read-only SQL from BI tools and PostgreSQL drivers, such as
    /// 127.0.0.1:5432 [default: disabled]
    #[arg(long, value_name = "ADDR")]
    postgres: Option<SocketAddr>,
    /// Maximum number of open connections to --postgres
    #[arg(long, value_name = "N", default_value_t = CONNECTIONS_DEFAULT,
        value_parser = clap::value_parser!(u16).range(1..))]
    postgres_connections: u16,
}

/// The bound PostgreSQL port, on which nothing is served yet.
pub(super) struct PostgresPort {
    listener: Listener,
    settings: Settings,
}

impl PostgresPortArgs {
    /// The value of `--postgres`.
    pub(super) fn address(&self) -> Option<SocketAddr> {
        self.postgres
    }

    /// Binds the port; `None` if it is off.
    ///
    /// # Errors
    /// The address cannot be listened on.
    pub(super) async fn bind(
        &self,
        has_authentication: bool,
        tls: Option<ServerTls>,
    ) -> Result<Option<PostgresPort>, Failure> {
        let Some(address) = self.postgres else {
            return Ok(None);
        };
        Ok(Some(PostgresPort {
            listener: Listener::bind(address).await?.without_leader_address(),
            settings: Settings {
                has_authentication,
                tls,
                connections_max: self.postgres_connections,
                ..Settings::default()
            },
        }))
    }
}

impl PostgresPort {
    /// Starts serving. `routes` must be the services for clients only.
    pub(super) fn serve(self, routes: Routes, telemetry: &Telemetry) -> RunningListener {
        let listener = self.listener.with_telemetry(telemetry);
        listener.serve_postgres(routes, self.settings)
    }
}

/// `lines`, followed by a line with the port's URL if there is one.
pub(super) fn with_postgres_line(lines: String, port: Option<&PostgresPort>) -> String {
    match port.map(|port| port.listener.address()) {
        Some(address) => format!("{lines}\npostgres: postgresql://{address}/tagma"),
        None => lines,
    }
}
