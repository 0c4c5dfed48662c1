//! Runs a load: files in order, each cut into chunks that are sent several at a time.

mod chunks;
mod earlier;
mod file_order;
mod find;
pub(super) mod load_files;
pub(super) mod merges;
pub(super) mod one_file;
pub(crate) mod quarantined;
pub(super) mod staged;
mod window;
