//! The wire: one file per service. Converts, calls a use-case, converts; nothing else.

mod access;
mod admission;
mod audit;
mod backup;
mod catalog;
mod cluster;
mod convert;
mod dead_letter;
mod document;
mod export;
mod expression;
mod flight;
mod forward;
mod guard;
mod identity;
mod ingest;
mod insight;
mod journal;
mod list;
mod profile;
mod quality;
mod registry;
mod relay;
mod routes;
mod segment;
mod shard_client;
mod sql;
mod table_description;
mod tag;
mod tag_run;
mod text_rows;
mod upload;

pub(crate) use self::admission::OverNetwork;
pub(crate) use self::routes::{internal_routes, public_routes};
pub(crate) use self::shard_client::ShardClients;
pub use self::shard_client::WorkerConnector;
