//! Hashed audiences on advertising platforms. No identifier leaves Tagma unhashed.

mod identifier;
pub(crate) mod meta;
pub(crate) mod ocean_engine;
mod ocean_file;
mod platform;
pub(crate) mod tencent;
