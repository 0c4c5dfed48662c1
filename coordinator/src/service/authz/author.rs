//! The author of a delivery or campaign: a stored name for a caller, and that caller's grant today.
//!
//! | author | grant |
//! | --- | --- |
//! | empty | unrestricted: the server was open, or Tagma itself made the request |
//! | `NAME` | that of the local user |
//! | `token:NAME` | that of the active standalone token, so that a token can be rotated |
//! | `oidc:NAME (ROLE)` | the role at the time of the request: the catalog has no OIDC users |
//! | `system:admin-token` | the admin role |

use std::sync::Arc;

use tagma_core::{
    ErrorKind,
    access::{Grant, Permission, Role},
    catalog::accounts::{Accounts, TokenKind},
};

use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{
        Context,
        authn::{Caller, Identity, Principal},
    },
};

impl Context {
    /// The caller as the author of a delivery or campaign.
    pub(crate) fn author(&self) -> String {
        match self.caller.principal() {
            None => String::new(),
            Some(known) if known.actor.starts_with("oidc:") => {
                format!("{} ({})", known.actor, known.grant.role.name())
            }
            Some(known) => known.actor.clone(),
        }
    }

    /// The same coordinator, acting with an author's current grant.
    ///
    /// # Errors
    /// PermissionDenied if the author is gone, disabled or may no longer deliver.
    pub(in crate::service) fn acting_for_author(&self, author: &str) -> Result<Self> {
        self.acting_with_any(author, &[Permission::Deliver])
    }

    /// The same for a caller who only needs to know which people are in the row scope, as staff do
    /// for their tasks.
    pub(in crate::service) fn acting_for_viewer(&self, viewer: &str) -> Result<Self> {
        self.acting_with_any(viewer, &[Permission::Deliver, Permission::Tasks])
    }

    fn acting_with_any(&self, author: &str, permissions: &[Permission]) -> Result<Self> {
        let denied = |problem: &str| {
            let message = format!(
                "the author `{author}` {problem}: restore the author's access, or create the \
                 delivery or campaign again as another user"
            );
            Error::new(ErrorKind::PermissionDenied, message)
        };
        let context = self.with_grant_of(author).map_err(denied)?;
        if !permissions.iter().any(|one| context.caller.allows(*one)) {
            return Err(denied("lacks the `deliver` permission"));
        }
        Ok(context)
    }

    /// The same coordinator, acting with an author's current grant, whatever it permits.
    ///
    /// # Errors
    /// The end of the sentence "the author …".
    pub(in crate::service) fn with_grant_of(&self, author: &str) -> Result<Self, &'static str> {
        if author.is_empty() {
            return Ok(self.unrestricted());
        }
        let grant = current_grant(&self.catalog().accounts, author)?;
        let identity = Identity::Known(Principal {
            actor: author.to_owned(),
            token_id: None,
            user: None,
            grant,
        });
        Ok(self.acting_for(Arc::new(Caller::new(identity, None, None))))
    }

    /// The same coordinator, acting for Tagma itself.
    pub(in crate::service) fn unrestricted(&self) -> Self {
        self.acting_for(Arc::default())
    }
}

/// The error completes the sentence "the author …".
fn current_grant(accounts: &Accounts, author: &str) -> Result<Grant, &'static str> {
    match author.split_once(':') {
        None => match accounts.users.get(author) {
            None => Err("has been deleted"),
            Some(user) if user.disabled => Err("is disabled"),
            Some(user) => Ok(user.grant.clone()),
        },
        Some(("token", name)) => {
            let now = now_micros();
            let tokens = accounts.tokens.values();
            let mut named = tokens.filter(|token| token.name == name && token.is_active(now));
            let grant = named.find_map(|token| match &token.kind {
                TokenKind::Standalone(grant) => Some(grant.clone()),
                TokenKind::Session(_) | TokenKind::Personal(_) => None,
            });
            grant.ok_or("has expired or been revoked")
        }
        Some(("oidc", rest)) => {
            let mut roles = Role::ALL.into_iter();
            let role = roles.find(|role| rest.ends_with(&format!(" ({})", role.name())));
            role.map(Grant::of).ok_or("has no role")
        }
        Some(("system", "admin-token")) => Ok(Grant::of(Role::Admin)),
        Some(_) => Err("is unknown"),
    }
}
