//! What a framed object is for: a number in its header, compared when it is read.
//!
//! Owns the numbers, which are persisted: add to them, never change one.

/// Kind of a stored object.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, strum::VariantArray, strum::Display,
)]
#[repr(u16)]
#[strum(serialize_all = "snake_case")]
pub enum ObjectKind {
    /// One entry of the journal: a section per affected shard, and its identity layer, if any.
    Journal = 1,
    /// Tag sections of one shard, or several small runs.
    Pack = 2,
    /// The sections of one published tag version.
    #[strum(to_string = "tag manifest")]
    TagManifest = 3,
    /// The runs and live state of one shard.
    #[strum(to_string = "shard manifest")]
    ShardManifest = 4,
    /// Flushed or compacted rows of one shard and table.
    Run = 5,
    /// One file of the identity map.
    #[strum(to_string = "identity map")]
    IdentityMap = 6,
    /// The files that make up an identity map at one index.
    #[strum(to_string = "identity checkpoint")]
    IdentityCheckpoint = 7,
    /// The catalog at one index.
    #[strum(to_string = "catalog snapshot")]
    CatalogSnapshot = 8,
    /// The entries of a static list.
    List = 9,
    /// Precomputed values of a global tag, stored for a shard to read.
    #[strum(to_string = "tag rows")]
    TagRows = 10,
    /// The marker that a cluster uses this store.
    Cluster = 11,
    /// Records of the audit log.
    Audit = 12,
    /// Per-person state of a delivery, a campaign or a channel.
    Delivery = 13,
    /// One entry of the erasure log, or a list of its keys.
    #[strum(to_string = "erasure log")]
    ErasureLog = 14,
    /// An archived catalog or range of the Raft log, or other state of the archive.
    Archive = 15,
}

impl ObjectKind {
    /// All kinds, by number.
    pub const ALL: &[Self] = strum::VariantArray::VARIANTS;

    /// The number in the header.
    pub const fn number(self) -> u16 {
        self as u16
    }

    /// The kind with this number, if this build knows it.
    pub fn from_number(number: u16) -> Option<Self> {
        Self::ALL
            .iter()
            .copied()
            .find(|kind| kind.number() == number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_those_on_disk() {
        let numbers: Vec<u16> = ObjectKind::ALL.iter().map(|kind| kind.number()).collect();
        assert_eq!(numbers, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15]);
        for &kind in ObjectKind::ALL {
            assert_eq!(ObjectKind::from_number(kind.number()), Some(kind));
        }
        assert_eq!(ObjectKind::from_number(0), None);
        assert_eq!(ObjectKind::from_number(16), None);
    }
}
