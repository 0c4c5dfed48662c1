//! The built-in roles, with their permissions and clearances.

use serde::{Deserialize, Serialize};

use super::Permission;
use crate::schema::Sensitivity;

/// A named set of permissions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[derive(strum::IntoStaticStr, strum::Display)]
#[strum(serialize_all = "snake_case")]
pub enum Role {
    /// Has every permission.
    Admin,
    /// Loads data, writes SQL and defines tags.
    Engineer,
    /// Builds, analyzes, exports and delivers audiences, and defines tags without SQL.
    Marketer,
    /// Looks up single customers and completes tasks.
    Staff,
    /// A program that queries and delivers audiences, and writes rows.
    Service,
    /// Reads the audit log and the definitions.
    Auditor,
    /// A write key: it sends events and reads nothing, so it can be embedded in an app.
    Collector,
    /// An app's server: it gets the offers of slots, and reads nothing else.
    Decider,
}

impl Role {
    /// All roles, in declaration order.
    pub const ALL: [Self; 8] = [
        Self::Admin,
        Self::Engineer,
        Self::Marketer,
        Self::Staff,
        Self::Service,
        Self::Auditor,
        Self::Collector,
        Self::Decider,
    ];

    /// The stable name in the API and on the command line.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// The role with this name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|known| known.name() == name)
    }

    /// The permissions that come with the role.
    pub fn permissions(self) -> &'static [Permission] {
        use Permission::{
            Approve, Audit, Browse, Collect, Count, Decide, Define, DefineSegments, DefineTags,
            Deliver, EditIdentity, Export, ListMembers, Load, Lookup, Reveal, SetTags, Sql, Tasks,
        };
        match self {
            Self::Admin => Permission::ALL,
            Self::Engineer => &[
                Browse,
                Count,
                Lookup,
                ListMembers,
                Export,
                Reveal,
                Sql,
                DefineSegments,
                DefineTags,
                Define,
                Load,
                EditIdentity,
                Approve,
                SetTags,
                Collect,
            ],
            Self::Marketer => &[
                Browse,
                Count,
                Lookup,
                ListMembers,
                Export,
                DefineSegments,
                DefineTags,
                Deliver,
                Tasks,
                SetTags,
            ],
            Self::Staff => &[Browse, Lookup, Tasks, SetTags],
            Self::Service => &[
                Browse,
                Count,
                Lookup,
                ListMembers,
                Export,
                Load,
                Deliver,
                Collect,
                Decide,
            ],
            Self::Auditor => &[Browse, Audit],
            Self::Collector => &[Collect],
            Self::Decider => &[Decide],
        }
    }

    /// The highest sensitivity that the role sees by default.
    pub fn clearance(self) -> Sensitivity {
        match self {
            Self::Admin => Sensitivity::Restricted,
            Self::Engineer => Sensitivity::Sensitive,
            Self::Marketer
            | Self::Staff
            | Self::Service
            | Self::Auditor
            | Self::Collector
            | Self::Decider => Sensitivity::Internal,
        }
    }
}
