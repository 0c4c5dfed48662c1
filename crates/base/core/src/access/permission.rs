//! The actions that a caller can be permitted to perform.

use serde::{Deserialize, Serialize};

/// One kind of action.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[derive(strum::IntoStaticStr, strum::Display, strum::VariantArray)]
#[strum(serialize_all = "snake_case")]
pub enum Permission {
    /// List definitions, tables, loads and tag runs.
    Browse,
    /// Count audiences and compute insights.
    Count,
    /// Look up one person: profile, membership and identity.
    Lookup,
    /// List the members of a small audience.
    ListMembers,
    /// List all members of an audience, and watch its changes.
    Export,
    /// See raw identifiers instead of masked ones.
    Reveal,
    /// Run SQL.
    Sql,
    /// Create, change and delete segments and static lists.
    DefineSegments,
    /// Create, change, run and delete the console's tags that are not written in SQL.
    DefineTags,
    /// Change every other kind of definition, and run tags.
    Define,
    /// Load rows, undo loads and replay dead letters.
    Load,
    /// Merge, unmerge and re-resolve people.
    EditIdentity,
    /// See and change the nodes of the cluster.
    Operate,
    /// Back up the cluster, which reads all of its data.
    Backup,
    /// Manage all users and tokens.
    ManageAccess,
    /// Read and verify the audit log.
    Audit,
    /// Deliver audiences to channels, run campaigns, record consent and read reports.
    Deliver,
    /// Define, test and delete channels.
    ManageChannels,
    /// List and complete staff tasks.
    Tasks,
    /// Change the tag policy and the delivery policy.
    ManagePolicy,
    /// Approve and reject the change requests of other users.
    Approve,
    /// Set the values of manual tags.
    SetTags,
    /// Send events to a collection endpoint.
    Collect,
    /// Define, test and delete connectors. Running one needs [`Self::Load`].
    ManageConnectors,
    /// Erase people, export a person's data, and read erasure receipts.
    Privacy,
    /// Add the rows of an uploaded file to an existing table, which [`Self::Load`] also allows.
    Upload,
    /// Give a send, sync, task or export a purpose other than marketing.
    SendService,
    /// Get the offers of slots, and record their impressions and clicks.
    Decide,
}

impl Permission {
    /// All permissions, in declaration order.
    pub const ALL: &[Self] = strum::VariantArray::VARIANTS;

    /// The stable name in the API and on the command line.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// The permission with this name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|known| known.name() == name)
    }

    /// Whether the permission can be limited to some people. A grant with a row scope has only such
    /// permissions.
    pub fn respects_scope(self) -> bool {
        matches!(
            self,
            Self::Browse
                | Self::Count
                | Self::Lookup
                | Self::ListMembers
                | Self::Export
                | Self::Reveal
                | Self::Sql
                | Self::DefineSegments
                | Self::Deliver
                | Self::SendService
                | Self::Decide
                | Self::Tasks
                | Self::SetTags
        )
    }

    /// The permissions that give similar access. Denying any of them withholds this one from the
    /// role too, so that a restricted grant neither keeps such access nor gains it in an upgrade.
    pub(super) fn denied_with(self) -> &'static [Self] {
        match self {
            Self::Sql | Self::Deliver | Self::ManageChannels => &[Self::Export],
            Self::SendService => &[Self::Deliver, Self::Export, Self::Define],
            Self::Tasks => &[Self::Lookup],
            Self::Decide => &[Self::Lookup, Self::Load],
            Self::ManagePolicy | Self::Approve => &[Self::Define],
            Self::SetTags => &[
                Self::Lookup,
                Self::Tasks,
                Self::DefineTags,
                Self::Define,
                Self::Load,
            ],
            Self::Collect | Self::Upload => &[Self::Load],
            Self::ManageConnectors => &[Self::Load, Self::Define],
            Self::Privacy => &[Self::Lookup, Self::EditIdentity, Self::Load, Self::Export],
            _ => &[],
        }
    }
}
