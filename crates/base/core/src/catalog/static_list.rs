//! `KeptList`: a static list, which is a named set of people whose entries are stored in an object.

use serde::{Deserialize, Serialize};

use super::{creator::Creator, objects::ObjectRef};
use crate::{
    access::Label,
    id::{AsOf, LogIndex},
    schema::Name,
};

/// One version of a static list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptList {
    /// The object with its entries.
    pub entries: ObjectRef,
    /// The number of identifiers in it, including those that match no person.
    pub identifiers: u64,
    /// The number of people listed by OneID.
    pub people: u64,
    /// When this version was created, in UTC microseconds.
    pub changed: i64,
    /// Where its people come from, if it is a frozen segment or a lookalike or partner audience.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub frozen: Option<Frozen>,
    /// Who created it; `None`: it was not recorded. A change of the list keeps it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creator: Option<Creator>,
}

/// Where a frozen segment comes from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Frozen {
    /// The index at which it was evaluated.
    pub index: LogIndex,
    /// The value of `now()` in that evaluation.
    pub as_of: AsOf,
    /// The expression, or a description of a lookalike or partner audience.
    pub expr: String,
    /// The confidentiality label of what the expression read then; `None` without authentication.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<Label>,
    /// Set if the people are those who matched a partner's hashes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partner: Option<PartnerImport>,
}

/// How a partner audience was imported.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartnerImport {
    /// The identifier type that was matched.
    pub identifier_type: String,
    /// The number of distinct hashes that the partner supplied.
    pub hashes: u64,
    /// The minimum group size: results about fewer people are withheld.
    pub min_group_size: u64,
}

impl KeptList {
    /// A list that is not frozen, has no creator and has not been committed.
    pub fn new(entries: ObjectRef, identifiers: u64, people: u64) -> Self {
        Self {
            entries,
            identifiers,
            people,
            changed: 0,
            frozen: None,
            creator: None,
        }
    }

    /// How the list was imported, if it is a partner audience.
    pub fn partner(&self) -> Option<&PartnerImport> {
        self.frozen.as_ref()?.partner.as_ref()
    }
}

/// Creates or changes a static list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeepList {
    /// Its name.
    pub name: Name,
    /// The key of the entries that the new ones are based on; `None` if the list must not exist.
    pub replaces: Option<String>,
    /// The new version of the list.
    pub list: KeptList,
}
