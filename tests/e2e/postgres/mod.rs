//! The PostgreSQL protocol, through a driver and message by message.

pub(crate) mod client;
mod logins;
mod messages;
mod queries;
