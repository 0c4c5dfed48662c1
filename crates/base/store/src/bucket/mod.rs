//! A bucket of S3 or a compatible service, of Google or of Azure, as an object store.
//!
//! Owns how such a bucket is named and reached: address, credentials from the environment,
//! patience with replies, and by which header a put is made to fail where the key is taken. The
//! protocol itself is `object_store`'s.
//!
//! Credentials are never printed.
//!
//! Must not interpret object contents, and must not decide whose object it is: a put repeated
//! after a lost answer finds its own object, which `store/create.rs` knows how to tell.

mod client;
mod connector;
mod create_only;
mod download;
mod encryption;
mod marker_paging;
mod meter;
mod native;
mod options;
mod rejection;
mod url;

pub(crate) use client::open;
pub(crate) use native::keeps_deleted_objects;
pub use options::{BucketOptions, Credentials, Encryption, Patience};
pub(crate) use rejection::advice;
pub use url::{BucketUrl, Provider, WrongUrl};
