//! Converts the messages of tracking SDKs into rows, without any I/O.
//!
//! [`decode`] turns a request into [`Records`], which do not depend on a table's definition.
//! [`EventRows`] then builds one write from the records of several requests.

mod message;
mod records;
mod request;
mod rows;
mod segment;
mod sensors;
mod tables;

#[cfg(test)]
mod tests;

pub use self::records::{Records, id_hash};
pub use self::request::{EventFormat, decode};
pub use self::rows::{EventRows, RejectedEvent};
pub use self::tables::{EventTable, MESSAGE_ID, RECEIVED_AT};
