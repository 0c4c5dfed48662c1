//! TLS, connecting, and the layer around every served gRPC call.
//!
//! - [`ServerTls`] holds a server's certificate and reloads it; [`TlsIncoming`] accepts with it.
//! - [`Dialer`] opens connections, for clients and between nodes.
//! - [`ObservedRoutes`] adds request ids, metrics, spans and standard error details.
//! - [`spawn_server`] serves them on a listener.
//! - [`TraceExporter`] sends spans to an OpenTelemetry collector.
//!
//! ```no_run
//! use std::path::Path;
//!
//! use tagma_transport::{ClientTls, Dialer};
//!
//! # fn example() -> Result<(), Box<dyn std::error::Error>> {
//! let tls = ClientTls::with_ca(Path::new("ca.crt"))?;
//! let channel = Dialer::Client(tls).connector().connect("https://tagma.example.com:7700")?;
//! # Ok(())
//! # }
//! ```

mod call;
mod connect_failure;
mod dial;
mod server;
#[cfg(test)]
mod testing;
mod tls;
mod trace;

pub use self::call::{CallSettings, ObservedRoutes};
pub use self::connect_failure::ConnectFailure;
pub use self::dial::Dialer;
pub use self::server::spawn_server;
pub use self::tls::{ClientTls, ServerTls, TlsConnection, TlsError, TlsFiles, TlsIncoming};
pub use self::trace::TraceExporter;
