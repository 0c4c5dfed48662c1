//! `Backup`: what a backup is of and which objects are in it, as it lies in its place.
//!
//! An object of kind `CatalogSnapshot` with two sections:
//!
//! | section | content |
//! | --- | --- |
//! | 0 | the catalog at the backup's index |
//! | 1 | [`Backup`] as bytes of `tagma_core::catalog::codec` |

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tagma_client::Failure;
use tagma_core::{
    ErrorKind,
    catalog::{Catalog, codec},
};
use tagma_store::{Nonce, ObjectBuilder, ObjectKind, ObjectReader};

use super::place::failed;

const CATALOG: u64 = 0;
const OUTLINE: u64 = 1;

/// This build, as backups name it.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// A cluster at one index.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Backup {
    /// Name of the cluster.
    pub(crate) cluster: String,
    /// Fingerprint of its identifier key: clusters may have the same name.
    key_fingerprint: String,
    /// Everything up to here is in.
    pub(crate) index: u64,
    /// Commit time of the index, UTC microseconds.
    pub(crate) as_of: i64,
    /// Version of Tagma that made it.
    pub(crate) version: String,
    /// Its objects, ascending by key.
    pub(crate) objects: Vec<StoredObject>,
}

/// An object as it was copied.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredObject {
    /// Its key in the cluster.
    pub(crate) key: String,
    /// Its size.
    pub(crate) bytes: u64,
    /// CRC-32C of all its bytes.
    pub(crate) crc32c: u32,
}

impl Backup {
    /// The backup of a catalog whose objects are these.
    pub(super) fn new(catalog: &Catalog, as_of: i64, mut objects: Vec<StoredObject>) -> Self {
        objects.sort_unstable_by(|a, b| a.key.cmp(&b.key));
        Self {
            cluster: catalog.cluster_id().to_owned(),
            key_fingerprint: key_fingerprint(catalog).to_owned(),
            index: catalog.applied.0,
            as_of,
            version: VERSION.to_owned(),
            objects,
        }
    }

    /// Whether it is of the cluster that a catalog is of.
    pub(super) fn is_of(&self, catalog: &Catalog) -> bool {
        let cluster = (catalog.cluster_id(), key_fingerprint(catalog));
        cluster == (self.cluster.as_str(), self.key_fingerprint.as_str())
    }

    /// Size of all objects.
    pub(crate) fn bytes(&self) -> u64 {
        self.objects.iter().map(|object| object.bytes).sum()
    }

    /// The object that the backup lies in.
    pub(super) fn encode(&self, catalog: &Catalog, nonce: Nonce) -> Bytes {
        let mut object = ObjectBuilder::new(ObjectKind::CatalogSnapshot, nonce);
        object.section(CATALOG, codec::encode_catalog(catalog));
        object.section(OUTLINE, codec::encode(self));
        object.finish()
    }

    /// Reads what [`Backup::encode`] wrote; the catalog is still to be decoded.
    ///
    /// # Errors
    /// Corrupt where a byte is not as written, Incompatible for a newer format.
    pub(super) fn decode(object: Bytes, key: &str) -> Result<(Self, Bytes), Failure> {
        let unreadable = |error: tagma_store::Error| failed("cannot read the backup", &error);
        let reader = ObjectReader::parse(object, ObjectKind::CatalogSnapshot, key);
        let reader = reader.map_err(unreadable)?;
        let outline = reader.section(OUTLINE).map_err(unreadable)?;
        let backup: Self = codec::decode(&outline, "backup").map_err(|error| {
            Failure::local(error.kind(), format!("cannot read backup {key}: {error}"))
        })?;
        let catalog = reader.section(CATALOG).map_err(unreadable)?;
        Ok((backup, catalog))
    }

    /// Decodes its catalog.
    ///
    /// # Errors
    /// Incompatible where another version of Tagma made it and this one cannot read it.
    pub(crate) fn catalog(&self, bytes: &[u8]) -> Result<Catalog, Failure> {
        codec::decode_catalog(bytes).map_err(|error| {
            let (index, made_by) = (self.index, &self.version);
            let message = format!(
                "backup {index} was created by Tagma {made_by} and cannot be read by Tagma \
                 {VERSION}: use version {made_by} or newer ({error})"
            );
            // Its bytes are as they were written.
            Failure::local(ErrorKind::Incompatible, message)
        })
    }
}

/// Of the identifiers in a catalog's cluster; empty before there is one.
pub(crate) fn key_fingerprint(catalog: &Catalog) -> &str {
    let cluster = catalog.cluster.as_ref();
    cluster.map_or("", |cluster| &cluster.key_fingerprint)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_comes_back_with_its_catalog_and_damage_is_told() {
        let catalog = Catalog {
            chain: 7,
            ..Catalog::default()
        };
        let object = |key: &str| StoredObject {
            key: key.to_owned(),
            bytes: 5,
            crc32c: 1,
        };
        let backup = Backup::new(&catalog, 9, vec![object("b"), object("a")]);
        assert_eq!((backup.objects[0].key.as_str(), backup.bytes()), ("a", 10));
        let bytes = backup.encode(&catalog, Nonce::random());
        let (found, inside) = Backup::decode(bytes.clone(), "backups/1").expect("whole");
        assert_eq!(found, backup);
        assert!(found.is_of(&catalog));
        assert_eq!(found.catalog(&inside).expect("this version's"), catalog);
        let newer = found.catalog(&[99]).expect_err("a newer format");
        assert_eq!(newer.kind(), ErrorKind::Incompatible);

        let mut damaged = bytes.to_vec();
        damaged[70] ^= 1;
        let error = Backup::decode(damaged.into(), "backups/1").expect_err("damaged");
        assert_eq!(error.kind(), ErrorKind::Corrupt);
    }
}
