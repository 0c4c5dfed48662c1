//! Flight SQL, which drivers speak (ADBC, JDBC): the questions of SqlService by another protocol.
//!
//! Nothing is kept between calls. A ticket is the whole question with the state that it is about,
//! and a prepared statement is its text with the values of its parameters, so that any
//! coordinator answers either.

mod abilities;
mod parameters;
mod service;
mod state;
mod types;

pub(super) use self::service::FlightSql;
