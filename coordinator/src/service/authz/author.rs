//! The author of a delivery or campaign: a stored name for a caller, and that caller's grant today.
//!
//! | author | grant |
//! | --- | --- |
//! | empty | unrestricted: the server was open, or Tagma itself made the request |
//! | `NAME` | that of the local user |
//! | `token:NAME` | that of the active standalone token, so that a token can be rotated |
//! | `oidc:NAME (ROLE)` | the one that the provider last confirmed, until it expires |
//! | `system:admin-token` | the admin role |

use std::sync::Arc;

use tagma_auth::OidcSettings;
use tagma_core::{
    ErrorKind,
    access::{Grant, Permission, Role},
    catalog::accounts::{Accounts, TokenKind},
    message,
};

use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{
        Context,
        authn::{Caller, Identity, OIDC_PREFIX, Principal, grant_in_effect},
    },
};

impl Context {
    /// The caller as the author of a delivery or campaign.
    pub(crate) fn author(&self) -> String {
        match self.caller.principal() {
            None => String::new(),
            Some(known) if known.actor.starts_with(OIDC_PREFIX) => {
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

    /// As [`Self::acting_for_author`], but `tasks` suffices instead of `deliver`: staff only need
    /// to know which people are in their row scope.
    pub(in crate::service) fn acting_for_viewer(&self, viewer: &str) -> Result<Self> {
        self.acting_with_any(viewer, &[Permission::Deliver, Permission::Tasks])
    }

    fn acting_with_any(&self, author: &str, permissions: &[Permission]) -> Result<Self> {
        let denied = |problem: &str| {
            let message = message!(
                "author_without_access",
                "the author `{author}` {problem}: restore the author's access, or create the \
                 delivery or campaign again as another user",
                author,
                problem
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
    /// The reason, worded to complete the sentence "the author …".
    pub(in crate::service) fn with_grant_of(&self, author: &str) -> Result<Self, &'static str> {
        if author.is_empty() {
            return Ok(self.unrestricted());
        }
        let grant = current_grant(&self.catalog().accounts, self.oidc(), author)?;
        // The same actor as in the author's own requests, so that both create the same objects.
        let mut suffixes = Role::ALL.iter().map(|role| format!(" ({})", role.name()));
        let actor = suffixes.find_map(|suffix| author.strip_suffix(&suffix));
        let identity = Identity::Known(Principal {
            actor: actor.unwrap_or(author).to_owned(),
            token_id: None,
            user: None,
            grant,
        });
        Ok(self.acting_for(Arc::new(Caller::new(identity, None, None))))
    }

    /// The settings of the OIDC provider, if there is one.
    pub(in crate::service) fn oidc(&self) -> Option<&OidcSettings> {
        self.access.as_ref()?.authenticator.oidc()
    }

    /// The same coordinator, acting for Tagma itself.
    pub(in crate::service) fn unrestricted(&self) -> Self {
        self.acting_for(Arc::default())
    }
}

/// The grant that `author` has now. The error completes the sentence "the author …".
fn current_grant(
    accounts: &Accounts,
    oidc: Option<&OidcSettings>,
    author: &str,
) -> Result<Grant, &'static str> {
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
            let suffixed = Role::ALL.into_iter().find_map(|role| {
                let name = rest.strip_suffix(&format!(" ({})", role.name()))?;
                Some((name, Some(role)))
            });
            let (name, role) = suffixed.unwrap_or((rest, None));
            grant_in_effect(&accounts.oidc, oidc, name, role, now_micros())
        }
        Some(("system", "admin-token")) => Ok(Grant::of(Role::Admin)),
        Some(_) => Err("is unknown"),
    }
}
