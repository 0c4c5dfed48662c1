//! Flight SQL for ADBC and JDBC drivers: the queries of SqlService over another protocol.
//!
//! It keeps no state between calls. A ticket contains the whole query and its snapshot, and a
//! prepared statement's handle contains its text and parameter values, so any coordinator can serve
//! either.

mod abilities;
mod parameters;
mod service;
mod state;
mod types;

pub(super) use self::service::FlightSql;
