//! The node identity: a file that records which coordinator a data directory belongs to.
//!
//! Owns the rule that an empty directory has no node ID. A node that has lost its log has also lost
//! its vote. If it voted again in the same term, two leaders could be elected.
//!
//! The file `seat` is an encoded [`NodeIdentity`] with a checksum; it is replaced as a whole.

use std::fs;
use std::path::Path;

use serde::{Deserialize, Serialize};
use tagma_core::catalog;

use super::{LogStore, files};
use crate::raft::codec::{seal, unseal};
use crate::raft::error::{Error, Result};

/// The name of the file that holds the node identity.
const FILE: &str = "seat";

/// The log's directory. A log without an identity file is from a version that had no such file.
const LOG: &str = "log";

/// Extension of a directory that belonged to a removed coordinator.
const REMOVED: &str = "removed";

/// The identity of a coordinator, as stored in its data directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeIdentity {
    /// The cluster's name.
    cluster_id: String,
    /// The node ID in the settings when the directory was created; 0 if none was set.
    configured: u64,
    /// The permanent node ID in the cluster; 0 until one is assigned.
    node: u64,
    /// A random number that identifies this data directory; never 0.
    incarnation: u64,
    /// Whether the node is an initial member, which bootstraps the cluster.
    founds: bool,
}

impl NodeIdentity {
    /// Reads the identity in `folder`, or creates one without a node ID. `configured` is the node
    /// ID in the settings, or 0 for none.
    ///
    /// # Errors
    /// `Foreign` if the directory belongs to another coordinator or cluster; `Unreadable`, `Io`,
    /// and those of opening the log of an older version.
    pub fn open(folder: &Path, cluster_id: &str, configured: u64) -> Result<Self> {
        let path = folder.join(FILE);
        if !path.exists() {
            let is_older = configured > 0 && folder.join(LOG).exists();
            if is_older {
                // Opening the log checks its owner, so that a wrong setting is never persisted.
                drop(LogStore::open(&folder.join(LOG), cluster_id, configured)?);
            }
            files::create_folder(folder)?;
            let seat = Self {
                cluster_id: cluster_id.to_owned(),
                configured,
                node: if is_older { configured } else { 0 },
                incarnation: rand::random::<u64>().max(1),
                founds: is_older,
            };
            seat.write(folder)?;
            return Ok(seat);
        }
        let sealed = fs::read(&path).map_err(Error::io("read", &path))?;
        let seat = Self::decode(&sealed).map_err(Error::unreadable(&path, "the node identity"))?;
        let is_known = [0, seat.configured, seat.node].contains(&configured);
        if seat.cluster_id != cluster_id || !is_known {
            return Err(Error::Foreign {
                path,
                found: owner(seat.configured, &seat.cluster_id),
                expected: owner(configured, cluster_id),
            });
        }
        Ok(seat)
    }

    /// The node ID in the cluster; `None` until one is assigned.
    pub fn node(&self) -> Option<u64> {
        Some(self.node).filter(|node| *node > 0)
    }

    /// A random number that identifies this data directory; never 0.
    pub fn incarnation(&self) -> u64 {
        self.incarnation
    }

    /// Whether the node is an initial member, which bootstraps the cluster.
    pub fn founds(&self) -> bool {
        self.founds
    }

    /// Stores the node's permanent ID.
    ///
    /// # Errors
    /// `Io`.
    pub fn take(&mut self, folder: &Path, node: u64, founds: bool) -> Result<()> {
        self.node = node;
        self.founds = founds;
        self.write(folder)
    }

    /// Renames the directory of a removed coordinator, so that [`NodeIdentity::open`] starts a new
    /// incarnation. The node ID, vote and log move in one atomic step. Only the last such directory
    /// is kept.
    ///
    /// # Errors
    /// `Io`.
    pub fn set_aside(folder: &Path) -> Result<()> {
        Self::delete_set_aside(folder)?;
        files::publish(folder, &folder.with_extension(REMOVED))
    }

    /// Deletes what [`NodeIdentity::set_aside`] kept, if anything.
    pub(super) fn delete_set_aside(folder: &Path) -> Result<()> {
        let aside = folder.with_extension(REMOVED);
        if aside.exists() {
            fs::remove_dir_all(&aside).map_err(Error::io("remove", &aside))?;
        }
        Ok(())
    }

    fn write(&self, folder: &Path) -> Result<()> {
        files::write_new(&folder.join(FILE), &self.encode())
    }

    fn encode(&self) -> Vec<u8> {
        seal(catalog::codec::encode(self))
    }

    fn decode(sealed: &[u8]) -> crate::raft::codec::Result<Self> {
        Ok(catalog::codec::decode(unseal(sealed)?, "seat")?)
    }
}

fn owner(node: u64, cluster_id: &str) -> String {
    match node {
        0 => format!("a coordinator of cluster {cluster_id}"),
        node => format!("coordinator {node} of cluster {cluster_id}"),
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::ErrorKind;
    use tempfile::TempDir;

    use super::*;

    #[test]
    fn an_empty_folder_has_no_number_until_it_takes_one() {
        let folder = TempDir::new().expect("temporary folder");
        let mut seat = NodeIdentity::open(folder.path(), "c", 2).expect("new");
        assert_eq!((seat.node(), seat.founds()), (None, false));
        let again = NodeIdentity::open(folder.path(), "c", 2).expect("there");
        assert_eq!(again, seat, "the folder keeps its random number");
        seat.take(folder.path(), 7, false).expect("written");
        for configured in [0, 2, 7] {
            let there = NodeIdentity::open(folder.path(), "c", configured).expect("there");
            assert_eq!(there, seat);
        }
    }

    #[test]
    fn a_folder_of_somebody_else_is_refused() {
        let folder = TempDir::new().expect("temporary folder");
        NodeIdentity::open(folder.path(), "c", 2).expect("new");
        for (cluster, node) in [("c", 1), ("d", 2)] {
            let error = NodeIdentity::open(folder.path(), cluster, node).expect_err("foreign");
            assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
        }
    }

    #[test]
    fn a_log_of_an_older_version_keeps_its_number() {
        let folder = TempDir::new().expect("temporary folder");
        drop(LogStore::open(&folder.path().join(LOG), "c", 3).expect("a log"));
        for (cluster, node) in [("d", 3), ("c", 2)] {
            let error = NodeIdentity::open(folder.path(), cluster, node).expect_err("foreign");
            assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
        }
        let seat = NodeIdentity::open(folder.path(), "c", 3).expect("taken over");
        assert_eq!((seat.node(), seat.founds()), (Some(3), true));
    }

    #[test]
    fn the_seat_is_pinned_by_golden_bytes() {
        let seat = NodeIdentity {
            cluster_id: "c".into(),
            configured: 2,
            node: 7,
            incarnation: 9,
            founds: true,
        };
        assert_eq!(hex::encode(seat.encode()), GOLDEN);
        assert_eq!(NodeIdentity::decode(&seat.encode()).expect("whole"), seat);
    }

    const GOLDEN: &str = concat!(
        "0185aa636c75737465725f6964a163aa636f6e6669677572656402a46e6f646507ab696e",
        "6361726e6174696f6e09a6666f756e6473c3ed7db45e",
    );
}
