//! Where rows come from: files, directories, patterns, buckets; compression; encodings.
//!
//! Owns everything between a path and UTF-8 text. Must not know lines or columns.

mod bucket;
mod bytes;
mod encoding;
mod expand;
mod file;
mod format;
mod key_pattern;
mod lake;
mod local_copies;
mod text_input;
mod transcoder;

pub(crate) use self::bucket::{FoundObjects, as_bucket, find_objects, list_objects};
pub(crate) use self::bytes::{Digest, open_bytes};
pub(crate) use self::encoding::{detect_encoding, is_common_chinese};
pub(crate) use self::expand::{Expanded, expand};
pub(crate) use self::file::{START_BYTES, Source};
pub use self::format::Format;
pub(crate) use self::format::is_html;
pub(crate) use self::lake::reject_lake_files;
pub(crate) use self::local_copies::Copies;
pub(crate) use self::text_input::open_text;
