//! The durable object store of Tagma, in a local directory or a bucket.
//!
//! Owns:
//! - [`DurableLocal`], an `object_store::ObjectStore` over a directory whose puts, copies and
//!   deletes survive a power cut once they have returned;
//! - the buckets of cloud providers as such a store ([`BucketUrl`], [`BucketOptions`]);
//! - [`Store`], the handle that coordinators and workers use: create-only puts whose outcome is
//!   decided by a nonce, verified section reads, the probe that refuses unfit stores;
//! - [`DiskCache`], a worker's local copies of ranges of a bucket's objects;
//! - [`object`], the one frame around every stored object, in which each byte is covered by a
//!   checksum, and [`record`], its form for objects with one section;
//! - [`crash`], the named points at which tests kill the process.
//!
//! Must not know what an object means: keys, section ids and section contents belong to the
//! callers. Knows nothing of Raft or SQL. Framed objects are created once, and are overwritten only
//! to repair corruption.

mod bucket;
pub mod crash;
mod disk_cache;
mod durable_local;
mod error;
mod free_space;
mod health;
pub mod object;
pub mod record;
mod seed;
mod store;

pub use bucket::{BucketOptions, BucketUrl, Credentials, Encryption, Patience, Provider, WrongUrl};
pub use crash::{CRASH_POINTS, crash_point, init_crash_points};
pub use disk_cache::{DiskCache, Extent};
pub use durable_local::DurableLocal;
pub use error::{Error, Result};
pub use free_space::free_space;
pub use health::{HealthTracker, NodeHealth, StoreMonitor};
pub use object::{
    Nonce, ObjectBuilder, ObjectKind, ObjectReader, SectionRef, WholeObject, verify_object,
    verify_section,
};
pub use record::{decode_single, encode_single};
pub use seed::test_seed;
pub use store::{Created, Store};
