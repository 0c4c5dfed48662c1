//! Hashed audiences on advertising platforms. No identifier leaves Tagma unhashed.

pub(crate) mod account;
mod archive;
mod identifier;
pub(crate) mod meta;
pub(crate) mod ocean_engine;
mod ocean_file;
mod ocean_log;
mod platform;
pub(crate) mod tencent;
