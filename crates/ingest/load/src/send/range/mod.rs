//! Loads files into a table with `next_file: range`, or into a child table without its own key.
//!
//! A file's rows are followed, in the same load, by deletions of the stored keys that it lacks
//! within its dates and scopes, or of its parents. Whether to hold the file is decided before
//! anything is sent.

mod hold;
mod keys;
mod replace;

pub(super) use self::replace::{OLDER_EXPORT, combined};
