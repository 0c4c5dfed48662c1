//! The server's side of `UploadService`: files that are staged in parts, previewed, and loaded in
//! the background.
//!
//! An upload reaches the cluster only through the [`Connection`](tagma_client::Connection) that it
//! is given, as `tagma load` does. With the caller's credentials on that connection, it has exactly
//! the caller's permissions. Start at [`Uploads`].

mod job;
#[cfg(test)]
mod limit_tests;
mod next_file;
mod options;
mod preview;
mod registry;
mod staged_file;
mod state;
mod tags;

pub use self::options::import_options;
pub(crate) use self::preview::InvalidRows;
pub use self::registry::{PART_BYTES_MAX, Uploads};
pub(crate) use self::staged_file::StagedFile;
pub use self::state::StagedUpload;
