//! Logins, logouts and password changes. They run on the leader, so one throttle sees them all.

use tagma_auth::{AuthError, LoginAttempt, Password};
use tagma_core::{
    ErrorKind,
    catalog::accounts::{AccountChange, TokenKind, UserUpdate},
    message,
};

use super::{
    accounts::{AccountService, principal},
    tokens::{IssuedToken, TokenDraft, TokenEntry, expiry},
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::authn::{Caller, Principal},
};

impl AccountService {
    /// Adds the user name to a login's audit record. An unknown name is omitted, because it may be
    /// a password that was typed into the wrong field.
    pub(crate) fn note_login(&self, caller: &Caller, name: &str) {
        let name = name.to_ascii_lowercase();
        let is_known = self.context.catalog().accounts.users.contains_key(&name);
        caller.note("user", if is_known { &name } else { "(unknown)" });
    }

    /// Verifies a password and opens a session.
    pub(crate) async fn login(
        &self,
        caller: &Caller,
        name: &str,
        password: Password,
    ) -> Result<IssuedToken> {
        let access = self.access()?;
        if self.context.catalog().accounts.users.is_empty() {
            let message = message!(
                "starting",
                "the first admin has not been created yet: retry, and check that every coordinator \
                 is running and upgraded"
            );
            return Err(Error::new(ErrorKind::Unavailable, message));
        }
        let name = name.to_ascii_lowercase();
        let user = self.user(&name).ok();
        let is_disabled = user.as_ref().is_some_and(|user| user.disabled);
        let attempt = LoginAttempt {
            user: name.clone(),
            password,
            address: caller.address(),
        };
        let stored = user.map(|user| user.password);
        let verified = access.passwords.verify(attempt, stored).await?;
        if is_disabled {
            return Err(AuthError::Disabled.into());
        }
        let draft = TokenDraft {
            name: "login".to_owned(),
            kind: TokenKind::Session(name.clone()),
            expires_at: expiry(now_micros(), Some(access.session_lifetime), None)?,
            created_by: name,
            verified: Some(verified),
            trusted: false,
            ancestors: Vec::new(),
        };
        self.issue(draft).await
    }

    /// Checks a token that a Flight SQL driver presents in its handshake.
    pub(crate) async fn check_token(&self, authorization: Option<&str>) -> Result<()> {
        let (authenticator, catalog) = (&self.access()?.authenticator, self.context.catalog());
        authenticator.authenticate(&catalog, authorization).await?;
        Ok(())
    }

    /// Revokes the caller's token if it is a session, and returns whether it was.
    pub(crate) async fn logout(&self, caller: &Caller) -> Result<bool> {
        let own = self.own_token(principal(caller)?);
        let Some(TokenEntry { id, .. }) = own.filter(|own| own.token.is_session()) else {
            return Ok(false);
        };
        self.propose(AccountChange::RevokeToken { id }, None)
            .await?;
        Ok(true)
    }

    /// The caller, and their token if the catalog stores it.
    pub(crate) fn who_am_i(&self, caller: &Caller) -> Result<(Principal, Option<TokenEntry>)> {
        let principal = principal(caller)?;
        Ok((principal.clone(), self.own_token(principal)))
    }

    /// Changes the caller's password, and ends their other sessions.
    pub(crate) async fn change_password(
        &self,
        caller: &Caller,
        current: Password,
        new: Password,
    ) -> Result<()> {
        let (principal, passwords) = (principal(caller)?, &self.access()?.passwords);
        let name = principal.user.clone().ok_or_else(|| {
            let message = message!(
                "no_password",
                "the caller is not a local user, so it has no password"
            );
            Error::new(ErrorKind::Invalid, message)
        })?;
        new.check()?;
        let attempt = LoginAttempt {
            user: name.clone(),
            password: current,
            address: caller.address(),
        };
        let stored = self.user(&name)?.password;
        let update = UserUpdate {
            verified: Some(passwords.verify(attempt, Some(stored)).await?),
            password: Some(passwords.hash(new).await?),
            keep_session: principal.token_id.clone(),
            name,
            grant: None,
            disabled: None,
            wecom_user_id: None,
        };
        self.propose(AccountChange::UpdateUser(Box::new(update)), None)
            .await
    }
}
