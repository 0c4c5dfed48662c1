//! Runs a load: files in order, each cut into chunks that are sent several at a time.

mod chunks;
mod file_order;
pub(super) mod load_files;
pub(super) mod merges;
pub(super) mod one_file;
mod window;
