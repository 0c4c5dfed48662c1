//! A bucket of S3 or a compatible service, of Google or of Azure, as an object store.
//!
//! Owns how such a bucket is named and reached: endpoint, credentials from the environment,
//! timeouts and retries, and the header that makes a put fail if the key exists. `object_store`
//! implements the protocol itself.
//!
//! Credentials are never printed.
//!
//! Must not interpret object contents or decide which writer created an object: a put that is
//! retried after a lost response finds its own object, which `store/create.rs` recognises.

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
