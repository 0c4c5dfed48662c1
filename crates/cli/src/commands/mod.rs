//! Every command: a folder per noun, a file per verb. Verbs without a noun lie with what they are
//! about.

pub(crate) mod access;
pub(crate) mod backup;
pub(crate) mod bench;
mod campaign;
mod channel;
pub(crate) mod cluster;
pub(crate) mod connector;
pub(crate) mod dead_letter;
mod deleted;
pub(crate) mod delivery;
pub(crate) mod demo;
pub(crate) mod document;
pub(crate) mod event;
pub(crate) mod export;
pub(crate) mod identity;
pub(crate) mod import;
pub(crate) mod init;
mod init_mapped;
pub(crate) mod insight;
mod launch;
pub(crate) mod lineage;
pub(crate) mod list;
pub(crate) mod load;
pub(crate) mod max_age;
pub(crate) mod mcp;
pub(crate) mod person;
pub(crate) mod privacy;
pub(crate) mod segment;
pub(crate) mod serve;
pub(crate) mod shell;
pub(crate) mod sql;
mod stored_secret;
pub(crate) mod stream;
pub(crate) mod table;
pub(crate) mod tag;
pub(crate) mod trash;
