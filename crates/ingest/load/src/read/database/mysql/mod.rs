//! The MySQL and MariaDB driver. Connection settings are named like the `mysql` client's options.

mod columns;
mod connect;
mod cursor;
mod order;
mod session;

pub(super) use self::connect::{Connector, read_environment};
pub(super) use self::session::export;
