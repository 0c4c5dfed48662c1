//! Everything that one user or token is allowed to do and see.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Label, Permission, Role};
use crate::schema::Sensitivity;

/// A role with optional adjustments.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    /// The role.
    pub role: Role,
    /// Permissions in addition to the role's.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub permit: BTreeSet<Permission>,
    /// Permissions that are withheld. Takes precedence over the role and `permit`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub deny: BTreeSet<Permission>,
    /// The highest visible sensitivity; `None`: the role's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clearance: Option<Sensitivity>,
    /// The row scope: a segment expression for the only people who are visible.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scope: Option<String>,
}

impl Grant {
    /// A role without adjustments.
    pub fn of(role: Role) -> Self {
        Self {
            role,
            permit: BTreeSet::new(),
            deny: BTreeSet::new(),
            clearance: None,
            scope: None,
        }
    }

    /// Whether the grant gives this permission, after its denials and its row scope are applied.
    pub fn allows(&self, permission: Permission) -> bool {
        if permission == Permission::DefineTags && self.allows(Permission::Define) {
            return true;
        }
        let older = permission.denied_with();
        let is_from_role = self.role.permissions().contains(&permission)
            && older.iter().all(|older| !self.deny.contains(older));
        (is_from_role || self.permit.contains(&permission))
            && !self.deny.contains(&permission)
            && (self.scope.is_none() || permission.respects_scope())
    }

    /// The permissions in effect.
    pub fn permissions(&self) -> impl Iterator<Item = Permission> + '_ {
        Permission::ALL
            .iter()
            .copied()
            .filter(|one| self.allows(*one))
    }

    /// The highest visible sensitivity.
    pub fn clearance(&self) -> Sensitivity {
        self.clearance.unwrap_or(self.role.clearance())
    }

    /// The highest label of visible data.
    pub fn label_limit(&self) -> Label {
        Label {
            sensitivity: self.clearance(),
            identifying: self.allows(Permission::Reveal),
        }
    }
}
