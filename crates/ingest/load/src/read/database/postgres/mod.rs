//! The PostgreSQL driver. Connection settings have libpq's names and meaning.

mod columns;
mod connect;
mod cursor;
mod environment;
mod password;
mod session;
mod tls;
mod tls_stream;
mod verifier;

pub(super) use self::connect::Connector;
pub(super) use self::environment::read_environment;
pub(super) use self::session::export;
