//! Converts the messages of tracking SDKs into rows, without any I/O.
//!
//! [`decode`] turns a request into [`Records`], which do not depend on a table's definition.
//! [`EventRows`] then builds one write from the records of several requests. A [`Link`] is a
//! merge that a message requests, and that the leader carries out after the write.

mod clock;
mod links;
mod message;
mod records;
mod rejected;
mod request;
mod rows;
mod segment;
mod sensors;
mod tables;

#[cfg(test)]
mod tests;

pub use self::links::{Link, LinkKind, LinkedIdentifier};
pub use self::records::{Records, id_hash};
pub use self::request::{DecodedRequest, EventFormat, decode};
pub use self::rows::{EventRows, EventWrite, RejectedEvent};
pub use self::sensors::{PROFILE_DELETE, SENSORS_PROJECT, profile_to_delete};
pub use self::tables::{EventTable, MESSAGE_ID, MP_UNIONID, RECEIVED_AT, UNIONID_TYPE};
