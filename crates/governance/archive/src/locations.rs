//! Where a cluster keeps its data. A copy of the store still names the original.

use serde::{Deserialize, Serialize};
use tagma_core::{ErrorKind, catalog::codec};
use tagma_store::{Nonce, ObjectKind, Store, encode_single};

use crate::{Result, objects::content};

const KEY: &str = "cluster/locations";

/// The locations that the last leader used, as URLs or absolute paths.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Locations {
    /// The object store.
    pub store: Option<String>,
    /// The mirror of the refusals.
    pub mirror: Option<String>,
}

impl Locations {
    /// Both are unknown if the object is corrupt, or missing as in a store of version 0.4.0.
    ///
    /// # Errors
    /// Those of the store.
    pub async fn read(store: &Store) -> Result<Self> {
        match content(store, KEY).await {
            Ok(bytes) => Ok(codec::decode(&bytes, "locations").unwrap_or_default()),
            Err(error) if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::NotFound) => {
                Ok(Self::default())
            }
            Err(error) => Err(error),
        }
    }

    /// Stores them, if they have changed.
    ///
    /// # Errors
    /// Those of the store.
    pub async fn write(&self, store: &Store) -> Result<()> {
        if Self::read(store).await? != *self {
            let object = encode_single(ObjectKind::Archive, Nonce::random(), &codec::encode(self));
            store.write_file(KEY, object).await?;
        }
        Ok(())
    }
}
