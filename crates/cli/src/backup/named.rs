//! From an object that names others to their keys: each format is read by its owner.

use std::collections::BTreeSet;

use bytes::Bytes;
use tagma_client::Failure;
use tagma_coordinator::backup::{map_files, packs};
use tagma_core::catalog::{NamedObject, Names};
use tagma_worker::shard::Checkpoint;

use crate::stores::failed;

/// Keys of the objects that an object of the catalog names.
///
/// # Errors
/// Corrupt where it is not what it should be, Incompatible where a newer version wrote it.
pub(super) fn named_by(named: &NamedObject, content: Bytes) -> Result<BTreeSet<String>, Failure> {
    let key = &named.object.key;
    let what = "cannot determine which objects belong to the backup";
    match &named.names {
        Names::Nothing => Ok(BTreeSet::new()),
        Names::Runs(shard) => match Checkpoint::decode(*shard, content, key) {
            Ok(found) => Ok(found.manifest.run_keys().map(str::to_owned).collect()),
            Err(error) => Err(failed(what, error.kind(), &error)),
        },
        Names::MapFiles(published) => {
            map_files(published, content).map_err(|error| failed(what, error.kind(), &error))
        }
        Names::Packs => packs(content, key).map_err(|error| failed(what, error.kind(), &error)),
    }
}
