//! Backups from the side of whoever keeps them: a place with copies of objects, and how they get
//! there and out again.
//!
//! | key in the place | content |
//! | --- | --- |
//! | `objects/{key}` | a stored object, byte for byte, under the key that it has in the cluster |
//! | `backups/{index}` | a backup: the catalog at its index, and the list of its objects |
//! | `erasures/…` | the erasure log, as in the cluster's store; never deleted |
//! | `busy/{work}-{time}-{nonce}` | somebody is at work in the place |
//!
//! Owns these. Objects never change and no key is ever given twice, so that one copy serves every
//! backup that names it. Must not know what is in an object: its owner tells which others it names.

mod busy;
mod copying;
mod deletion;
mod erasures;
mod named;
mod place;
mod record;

pub(crate) use self::busy::{Busy, Work};
pub(crate) use self::copying::copy;
pub(crate) use self::deletion::{Deleted, Selection, delete};
pub(crate) use self::erasures::ErasureSource;
pub(crate) use self::place::{BackupPlace, failed};
pub(crate) use self::record::{Backup, StoredObject, key_fingerprint};
