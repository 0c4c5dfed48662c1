//! Builds grants from requests, and prevents privilege escalation.

use std::{collections::BTreeSet, sync::Arc};

use tagma_core::{
    ErrorKind, Message,
    access::{Grant, Permission, Role},
    catalog::accounts::User,
    message,
    schema::Sensitivity,
};

use super::accounts::{AccountService, principal};
use crate::{
    error::{Error, Result},
    service::authn::Caller,
};

/// The parts of a grant that a request sets, by name. An empty clearance or scope removes it.
#[derive(Debug, Clone, Default)]
pub(crate) struct GrantPatch {
    pub(crate) role: Option<String>,
    pub(crate) permit: Option<Vec<String>>,
    pub(crate) deny: Option<Vec<String>>,
    pub(crate) clearance: Option<String>,
    pub(crate) scope: Option<String>,
}

impl AccountService {
    /// Applies a patch to `base` on behalf of the caller. Without a base, the role is required.
    ///
    /// # Errors
    /// Invalid for an unknown name or an invalid scope; PermissionDenied for an escalation.
    pub(super) async fn resolve_grant(
        &self,
        caller: &Arc<Caller>,
        patch: &GrantPatch,
        base: Option<&Grant>,
    ) -> Result<Grant> {
        let mut grant = patch.resolve_names(base)?;
        let context = self.context.acting_for(Arc::clone(caller));
        grant.scope = match patch.scope.as_deref() {
            None => grant.scope,
            Some("") => None,
            Some(scope) => Some(context.check_scope(scope).await?),
        };
        check_within(&principal(caller)?.grant, &grant)?;
        Ok(grant)
    }

    /// The warnings about a saved user. `scope` is the row scope that the request set, or empty.
    pub(crate) fn user_warnings((name, user): &(String, User), scope: &str) -> Vec<Message> {
        Vec::from_iter(store_name_warning(name, &user.grant).filter(|_| !scope.is_empty()))
    }
}

/// A warning if a user who may work on tasks is named like a quoted value in their row scope, as
/// the login of a retail store often is.
fn store_name_warning(name: &str, grant: &Grant) -> Option<Message> {
    let scope = grant.scope.as_deref()?;
    (scope.contains(&format!("'{name}'")) && grant.allows(Permission::Tasks)).then(|| {
        message!(
            "user_named_like_scope",
            "user `{name}` alone gets the tasks that are assigned to `{name}`, even of campaigns \
             above their clearance: if `{name}` is a store, choose another user name, or set \
             `for_store: true` in the task steps",
            name
        )
    })
}

impl GrantPatch {
    fn resolve_names(&self, base: Option<&Grant>) -> Result<Grant> {
        let role = match (self.role.as_deref(), base) {
            (None, Some(base)) => base.role,
            (name, _) => named("role", name.unwrap_or_default(), &Role::ALL, Role::name)?,
        };
        let mut grant = base.cloned().unwrap_or_else(|| Grant::of(role));
        grant.role = role;
        if let Some(names) = &self.permit {
            grant.permit = permissions(names)?;
        }
        if let Some(names) = &self.deny {
            grant.deny = permissions(names)?;
        }
        grant.clearance = match self.clearance.as_deref() {
            None => grant.clearance,
            Some("") => None,
            Some(name) => Some(named(
                "clearance",
                name,
                &Sensitivity::ALL,
                Sensitivity::name,
            )?),
        };
        Ok(grant)
    }
}

/// Rejects a grant that has anything which the caller's own grant lacks. The caller has
/// `manage_access`, and therefore no row scope.
pub(super) fn check_within(own: &Grant, grant: &Grant) -> Result<()> {
    let excess = if grant.role == Role::Admin && own.role != Role::Admin {
        message!("grant_admin_role", "the admin role")
    } else if let Some(permission) = grant.permissions().find(|one| !may_give(own, grant, *one)) {
        message!(
            "grant_permission",
            "the permission `{permission}`",
            permission
        )
    } else if grant.clearance() > own.clearance() {
        message!(
            "grant_clearance",
            "the clearance `{clearance}`",
            clearance = grant.clearance().name()
        )
    } else {
        return Ok(());
    };
    let message = message!(
        "grant_exceeds_own",
        "the caller lacks {excess}, so it cannot give it or change a user who has it",
        excess
    );
    Err(Error::new(ErrorKind::PermissionDenied, message))
}

/// Whether the owner of `own` may give a permission as part of `grant`. Roles gain permissions in
/// an upgrade, and a caller who could assign a role before then still can.
fn may_give(own: &Grant, grant: &Grant, permission: Permission) -> bool {
    let is_from_role = grant.role.permissions().contains(&permission);
    own.allows(permission)
        || match permission {
            Permission::Deliver => is_from_role && own.allows(Permission::Export),
            Permission::Upload => own.allows(Permission::Load),
            Permission::Tasks => is_from_role && own.allows(Permission::Lookup),
            Permission::Decide => {
                is_from_role && own.allows(Permission::Lookup) && own.allows(Permission::Load)
            }
            Permission::ManagePolicy
            | Permission::Approve
            | Permission::SetTags
            | Permission::Collect
            | Permission::ManageConnectors => {
                is_from_role
                    && !grant.permit.contains(&permission)
                    && !own.deny.contains(&permission)
            }
            _ => false,
        }
}

fn permissions(names: &[String]) -> Result<BTreeSet<Permission>> {
    let permission = |name: &String| named("permission", name, Permission::ALL, Permission::name);
    names.iter().map(permission).collect()
}

fn named<T: Copy>(what: &str, name: &str, all: &[T], name_of: fn(T) -> &'static str) -> Result<T> {
    let found = all.iter().copied().find(|one| name_of(*one) == name);
    found.ok_or_else(|| {
        let known = Vec::from_iter(all.iter().copied().map(name_of)).join(", ");
        let message = format!("unknown {what} `{name}`: use one of {known}");
        Error::new(ErrorKind::Invalid, message)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_patch_changes_only_what_it_names() {
        let base = Grant {
            permit: [Permission::Reveal].into(),
            clearance: Some(Sensitivity::Public),
            ..Grant::of(Role::Staff)
        };
        let mut patch = GrantPatch::default();
        assert_eq!(patch.resolve_names(Some(&base)), Ok(base.clone()));
        assert!(patch.resolve_names(None).is_err());
        (patch.permit, patch.clearance) = (Some(Vec::new()), Some(String::new()));
        assert_eq!(patch.resolve_names(Some(&base)), Ok(Grant::of(Role::Staff)));
        patch.deny = Some(vec!["exprot".to_owned()]);
        let error = patch.resolve_names(Some(&base)).expect_err("unknown");
        assert!(error.to_string().contains("export"), "{error}");
    }

    #[test]
    fn denying_export_withholds_sql_unless_it_is_permitted() {
        let mut grant = Grant {
            deny: [Permission::Export].into(),
            ..Grant::of(Role::Engineer)
        };
        assert!(!grant.allows(Permission::Sql));
        grant.permit.insert(Permission::Sql);
        assert!(grant.allows(Permission::Sql));
    }

    #[test]
    fn a_user_who_is_named_like_a_store_gets_a_warning() {
        let north = Grant {
            scope: Some("store = 'north'".to_owned()),
            ..Grant::of(Role::Staff)
        };
        assert!(store_name_warning("north", &north).is_some());
        assert!(store_name_warning("nor", &north).is_none());
    }

    #[test]
    fn an_engineer_can_assign_roles_that_deliver_but_not_permit_it() {
        let manager = Grant {
            permit: [Permission::ManageAccess].into(),
            ..Grant::of(Role::Engineer)
        };
        for role in [Role::Marketer, Role::Staff, Role::Service] {
            assert_eq!(check_within(&manager, &Grant::of(role)), Ok(()));
        }
        let permitted = Grant {
            permit: [Permission::Deliver].into(),
            ..Grant::of(Role::Engineer)
        };
        assert!(check_within(&manager, &permitted).is_err());
    }

    #[test]
    fn a_restricted_grant_gains_nothing_in_an_upgrade_and_still_assigns_its_roles() {
        let restricted = Grant {
            deny: [Permission::Define, Permission::Load].into(),
            ..Grant::of(Role::Admin)
        };
        for added in [
            Permission::ManagePolicy,
            Permission::Approve,
            Permission::SetTags,
            Permission::Collect,
            Permission::ManageConnectors,
            Permission::Privacy,
            Permission::Upload,
            Permission::SendService,
            Permission::Decide,
        ] {
            assert!(restricted.permissions().all(|one| one != added), "{added}");
        }
        for role in [Role::Marketer, Role::Staff] {
            assert_eq!(check_within(&restricted, &Grant::of(role)), Ok(()));
        }
        let permitted = Grant {
            permit: [Permission::ManagePolicy].into(),
            ..restricted.clone()
        };
        assert!(check_within(&restricted, &permitted).is_err());
        let no_approver = Grant {
            deny: [Permission::Approve].into(),
            ..Grant::of(Role::Admin)
        };
        assert!(check_within(&no_approver, &Grant::of(Role::Engineer)).is_err());
    }

    #[test]
    fn a_manager_cannot_give_more_than_their_own_grant() {
        let manager = Grant {
            permit: [Permission::ManageAccess].into(),
            ..Grant::of(Role::Marketer)
        };
        assert_eq!(check_within(&manager, &Grant::of(Role::Staff)), Ok(()));
        let cleared = Grant {
            clearance: Some(Sensitivity::Restricted),
            ..Grant::of(Role::Staff)
        };
        let admin_in_name = Grant {
            deny: Permission::ALL.iter().copied().collect(),
            clearance: Some(Sensitivity::Public),
            ..Grant::of(Role::Admin)
        };
        for grant in [Grant::of(Role::Service), cleared, admin_in_name] {
            let error = check_within(&manager, &grant).expect_err("escalation");
            assert_eq!(error.kind(), ErrorKind::PermissionDenied);
            assert_eq!(check_within(&Grant::of(Role::Admin), &grant), Ok(()));
        }
    }
}
