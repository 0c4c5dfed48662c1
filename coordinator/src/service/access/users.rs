//! Creates, changes, deletes and lists local users. The caller has `manage_access`.

use std::sync::Arc;

use tagma_auth::Password;
use tagma_core::{
    ErrorKind, Message,
    catalog::{
        RequestId,
        accounts::{AccountChange, GrantChange, User, UserUpdate, check_account_name},
    },
    message,
};

use super::{
    accounts::{AccountService, principal},
    grants::{GrantPatch, check_within},
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::authn::{Caller, OIDC_PREFIX},
};

/// Changes to a user. A field that is `None` stays as it is.
#[derive(Debug, Clone)]
pub(crate) struct UserPatch {
    pub(crate) grant: GrantPatch,
    pub(crate) disabled: Option<bool>,
    pub(crate) password: Option<Password>,
    pub(crate) wecom_user_id: Option<String>,
}

impl AccountService {
    /// Creates a user, and returns it with its normalized name.
    pub(crate) async fn create_user(
        &self,
        caller: &Arc<Caller>,
        name: &str,
        password: Password,
        grant: &GrantPatch,
        wecom_user_id: &str,
        id: Option<RequestId>,
    ) -> Result<(String, User)> {
        let (principal, name) = (principal(caller)?, normalized(name)?);
        if name == Caller::default().actor() {
            let message = message!(
                "reserved_user_name",
                "the name `{name}` is reserved for callers without credentials",
                name
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        self.context.reject_former_author(&name)?;
        let grant = self.resolve_grant(caller, grant, None).await?;
        let user = Box::new(User {
            password: self.access()?.passwords.hash(password).await?,
            grant,
            disabled: false,
            created_by: principal.actor.clone(),
            created_at: now_micros(),
            wecom_user_id: wecom_user_id.to_ascii_lowercase(),
        });
        let change = AccountChange::CreateUser {
            name: name.clone(),
            user,
        };
        self.propose(change, id).await?;
        self.user(&name).map(|user| (name, user))
    }

    /// Changes a user, and returns the result with its normalized name.
    pub(crate) async fn update_user(
        &self,
        caller: &Arc<Caller>,
        name: &str,
        patch: UserPatch,
        id: Option<RequestId>,
    ) -> Result<(String, User)> {
        let (principal, name) = (principal(caller)?, normalized(name)?);
        let old = self.user(&name)?;
        let from = old.grant;
        let wecom_user_id = patch.wecom_user_id.map(|id| id.to_ascii_lowercase());
        let to = self
            .resolve_grant(caller, &patch.grant, Some(&from))
            .await?;
        // Resetting the password of a more privileged user would also be an escalation.
        check_within(&principal.grant, &from)?;
        let password = match patch.password {
            Some(password) => Some(self.access()?.passwords.hash(password).await?),
            None => None,
        };
        let update = UserUpdate {
            name: name.clone(),
            grant: Some(GrantChange { from, to }),
            disabled: patch.disabled,
            password,
            verified: None,
            keep_session: principal.token_id.clone(),
            wecom_user_id: wecom_user_id.filter(|id| *id != old.wecom_user_id),
        };
        self.propose(AccountChange::UpdateUser(Box::new(update)), id)
            .await?;
        self.user(&name).map(|user| (name, user))
    }

    /// Deletes a user and revokes their tokens.
    pub(crate) async fn delete_user(
        &self,
        caller: &Caller,
        name: &str,
        id: Option<RequestId>,
    ) -> Result<()> {
        if let Some(name) = name.strip_prefix(OIDC_PREFIX) {
            return self.delete_oidc_user(caller, name, id).await;
        }
        let (principal, name) = (principal(caller)?, normalized(name)?);
        // If the user is absent, this may be a retry, which the state machine recognizes.
        if let Ok(user) = self.user(&name) {
            check_within(&principal.grant, &user.grant)?;
        }
        self.propose(AccountChange::DeleteUser { name }, id).await
    }

    /// All users by name, including those just created through another coordinator.
    pub(crate) async fn users(&self) -> Result<Vec<(String, User)>> {
        self.access()?;
        self.context.read_index().await?;
        Ok(self
            .context
            .catalog()
            .accounts
            .users
            .clone()
            .into_iter()
            .collect())
    }

    pub(super) fn user(&self, name: &str) -> Result<User> {
        let user = self.context.catalog().accounts.users.get(name).cloned();
        user.ok_or_else(|| Error::new(ErrorKind::NotFound, Message::unknown("user", &name)))
    }
}

/// The name of a user or token in lower case, if it is valid.
pub(super) fn normalized(name: &str) -> Result<String> {
    let name = name.to_ascii_lowercase();
    check_account_name(&name)?;
    Ok(name)
}
