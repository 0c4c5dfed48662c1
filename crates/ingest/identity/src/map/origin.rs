//! The results of lookups in the identity map.

use tagma_core::{LogIndex, OneId};

use crate::key::IdentifierHash;
use crate::table::{Entry, INDEX_PENDING};

/// The OneID and type of an attached identifier.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Origin {
    /// The OneID to which it was attached. [`crate::Forest::root`] gives the current person.
    pub oneid: OneId,
    /// Number of its type.
    pub type_number: u16,
}

/// One identifier of a person.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Attached {
    /// Keyed hash of type and value.
    pub hash: IdentifierHash,
    /// Number of its type.
    pub type_number: u16,
    /// The OneID to which it was attached.
    pub origin: OneId,
    /// The index at which it was attached; `None` while its batch is only staged.
    pub index: Option<LogIndex>,
}

impl Origin {
    /// The origin in an identifier's newest entry; `None` if that entry unbinds it.
    #[inline]
    pub(super) fn of(entry: &Entry) -> Option<Self> {
        (!entry.is_unbound()).then(|| Self {
            oneid: entry.origin,
            type_number: entry.type_number(),
        })
    }
}

impl From<&Entry> for Attached {
    fn from(entry: &Entry) -> Self {
        Self {
            hash: entry.hash(),
            type_number: entry.type_number(),
            origin: entry.origin,
            index: (entry.index() != INDEX_PENDING).then(|| entry.log_index()),
        }
    }
}
