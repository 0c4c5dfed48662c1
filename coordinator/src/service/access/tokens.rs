//! Creates, lists and revokes tokens. Without `manage_access`, a caller has access only to their
//! own.

use std::{sync::Arc, time::Duration};

use tagma_auth::ApiToken;
use tagma_core::{
    ErrorKind,
    access::{Permission, Role},
    catalog::accounts::{AccountChange, SecretHash, Token, TokenKind},
    message,
};

use super::{
    accounts::{AccountService, principal},
    grants::GrantPatch,
    users::normalized,
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{
        authn::{Caller, Principal},
        events::source_name,
    },
};

const DAY_SECONDS: u64 = 24 * 60 * 60;
const LIFETIME_DEFAULT: Duration = Duration::from_secs(90 * DAY_SECONDS);
const LIFETIME_DAYS_MAX: u64 = 3_650;

/// A stored token with its ID.
#[derive(Debug, Clone)]
pub(crate) struct TokenEntry {
    pub(crate) id: String,
    pub(crate) token: Token,
}

impl TokenEntry {
    /// `active`, `expired` or `revoked`.
    pub(crate) fn state(&self) -> &'static str {
        match self.token.revoked_at {
            Some(_) => "revoked",
            None if self.token.is_active(now_micros()) => "active",
            None => "expired",
        }
    }
}

/// A new token with its secret.
#[derive(Debug)]
pub(crate) struct IssuedToken {
    pub(crate) secret: ApiToken,
    pub(crate) entry: TokenEntry,
}

/// A token to be stored.
pub(super) struct TokenDraft {
    pub(super) name: String,
    pub(super) kind: TokenKind,
    pub(super) expires_at: i64,
    pub(super) created_by: String,
    /// For a login, the password hash that was verified.
    pub(super) verified: Option<SecretHash>,
    pub(super) trusted: bool,
    pub(super) ancestors: Vec<String>,
}

impl AccountService {
    /// Creates a standalone token if there is a `grant`, and otherwise a personal one.
    pub(crate) async fn create_token(
        &self,
        caller: &Arc<Caller>,
        name: &str,
        grant: Option<GrantPatch>,
        lifetime: Option<Duration>,
        trusted: bool,
    ) -> Result<IssuedToken> {
        let (principal, name) = (principal(caller)?, normalized(name)?);
        let kind = match (grant, &principal.user) {
            (Some(grant), _) => {
                caller.require(Permission::ManageAccess)?;
                let grant = self.resolve_grant(caller, &grant, None).await?;
                TokenKind::Standalone(grant)
            }
            (None, Some(user)) => TokenKind::Personal(user.clone()),
            (None, None) => {
                let message = message!(
                    "token_needs_role",
                    "only a local user has personal tokens: set a role (--role) to create a \
                     standalone token, which requires `manage_access`"
                );
                return Err(Error::new(ErrorKind::Invalid, message));
            }
        };
        if trusted {
            check_trustable(caller, &kind)?;
        }
        // A write key is built into apps, whose old versions stay in use for years.
        let lifetime = match &kind {
            TokenKind::Standalone(grant) if grant.role == Role::Collector => {
                source_name(&name)?;
                lifetime.or(Some(Duration::from_secs(LIFETIME_DAYS_MAX * DAY_SECONDS)))
            }
            _ => lifetime,
        };
        let limit = self
            .own_token(principal)
            .filter(|own| !own.token.is_session() && !caller.allows(Permission::ManageAccess))
            .map(|own| own.token.expires_at);
        let draft = TokenDraft {
            name,
            kind,
            expires_at: expiry(now_micros(), lifetime, limit)?,
            created_by: principal.actor.clone(),
            verified: None,
            trusted,
            ancestors: self.ancestors(principal),
        };
        self.issue(draft).await
    }

    /// The IDs of the tokens from which a new token of `principal` descends. A session is not an
    /// ancestor, because a logout must not revoke other tokens.
    fn ancestors(&self, principal: &Principal) -> Vec<String> {
        match self.own_token(principal) {
            Some(own) if !own.token.is_session() => [own.token.ancestors, vec![own.id]].concat(),
            _ => Vec::new(),
        }
    }

    /// The tokens that the caller may see, oldest first, optionally only those of `user`. Sessions,
    /// and expired or revoked tokens, are included only with `all`.
    pub(crate) async fn tokens(
        &self,
        caller: &Caller,
        user: Option<&str>,
        all: bool,
    ) -> Result<Vec<TokenEntry>> {
        let principal = principal(caller)?;
        let user = user.map(normalized).transpose()?;
        if user.is_some() && user != principal.user {
            caller.require(Permission::ManageAccess)?;
        }
        self.context.read_index().await?;
        let (catalog, now) = (self.context.catalog(), now_micros());
        let tokens = catalog.accounts.tokens.iter().filter(|(_, token)| {
            is_reachable(caller, token)
                && (user.is_none() || token.user() == user.as_deref())
                && (all || (token.is_active(now) && !token.is_session()))
        });
        let mut entries = Vec::from_iter(tokens.map(|(id, token)| TokenEntry {
            id: id.clone(),
            token: token.clone(),
        }));
        entries.sort_by_key(|entry| entry.token.created_at);
        Ok(entries)
    }

    /// Revokes a token. One that the caller may not see is reported as not found.
    pub(crate) async fn revoke_token(&self, caller: &Caller, id: &str) -> Result<TokenEntry> {
        self.access()?;
        if !ApiToken::is_id(id) {
            let message = "a token ID has 16 hexadecimal digits: see `tagma token list`";
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        let find = || {
            let entry = self
                .token(id)
                .filter(|entry| is_reachable(caller, &entry.token));
            entry.ok_or_else(|| {
                Error::new(
                    ErrorKind::NotFound,
                    message!("unknown_token", "no token has the ID {id}", id),
                )
            })
        };
        let id = find()?.id;
        self.propose(AccountChange::RevokeToken { id }, None)
            .await?;
        find()
    }

    /// Generates and stores a token. The proposal has no request ID, because a deduplicated retry
    /// would return a new secret while the catalog keeps the first one's hash.
    pub(super) async fn issue(&self, draft: TokenDraft) -> Result<IssuedToken> {
        let secret = ApiToken::generate();
        let id = secret.id().to_owned();
        let token = Token {
            name: draft.name,
            secret: secret.hash(),
            kind: draft.kind,
            expires_at: draft.expires_at,
            revoked_at: None,
            created_by: draft.created_by,
            created_at: now_micros(),
            trusted: draft.trusted,
            ancestors: draft.ancestors,
        };
        let change = AccountChange::CreateToken {
            id: id.clone(),
            token: Box::new(token.clone()),
            verified: draft.verified,
        };
        self.propose(change, None).await?;
        let entry = TokenEntry { id, token };
        Ok(IssuedToken { secret, entry })
    }

    /// The stored token with which the principal authenticated.
    pub(super) fn own_token(&self, principal: &Principal) -> Option<TokenEntry> {
        self.token(principal.token_id.as_deref()?)
    }

    fn token(&self, id: &str) -> Option<TokenEntry> {
        let token = self.context.catalog().accounts.tokens.get(id)?.clone();
        let id = id.to_owned();
        Some(TokenEntry { id, token })
    }
}

/// Checks that a token may be trusted: it must be a write key, and because its events can merge
/// people, its creator needs `edit_identity`.
fn check_trustable(caller: &Caller, kind: &TokenKind) -> Result<()> {
    if !matches!(kind, TokenKind::Standalone(grant) if grant.allows(Permission::Collect)) {
        let message = message!(
            "trusted_not_write_key",
            "only a write key can be trusted: set the role (--role) to `collector`"
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    caller.require(Permission::EditIdentity)
}

fn is_reachable(caller: &Caller, token: &Token) -> bool {
    let user = caller
        .principal()
        .and_then(|principal| principal.user.as_deref());
    caller.allows(Permission::ManageAccess) || (user.is_some() && token.user() == user)
}

/// The time at which a token expires, in microseconds. The latest allowed time, `limit`, shortens
/// the default lifetime, and makes a longer explicit one an error.
pub(super) fn expiry(now: i64, lifetime: Option<Duration>, limit: Option<i64>) -> Result<i64> {
    let duration = lifetime.unwrap_or(LIFETIME_DEFAULT);
    if duration.as_secs() > LIFETIME_DAYS_MAX * DAY_SECONDS {
        let message = message!(
            "token_lifetime",
            "a token's lifetime must be at most {limit} days",
            limit = LIFETIME_DAYS_MAX
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    let wanted = now + duration.as_micros() as i64;
    match limit.filter(|limit| *limit < wanted) {
        None => Ok(wanted),
        Some(limit) if lifetime.is_none() => Ok(limit),
        Some(_) => {
            let message = message!(
                "token_outlives_creator",
                "a token cannot create a token that outlives it: choose a shorter lifetime, or log \
                 in with a password"
            );
            Err(Error::new(ErrorKind::PermissionDenied, message))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lifetime_is_bounded_by_the_maximum_and_by_the_creating_token() {
        let second = Some(Duration::from_secs(1));
        assert_eq!(expiry(5, second, None), Ok(1_000_005));
        assert_eq!(expiry(0, None, None), Ok(90 * 86_400_000_000));
        assert_eq!(expiry(0, None, Some(7)), Ok(7));
        assert_eq!(expiry(0, second, Some(1_000_000)), Ok(1_000_000));
        let kind = |result: Result<i64>| result.expect_err("too long").kind();
        assert_eq!(
            kind(expiry(0, second, Some(7))),
            ErrorKind::PermissionDenied
        );
        assert_eq!(
            kind(expiry(0, Some(Duration::MAX), None)),
            ErrorKind::Invalid
        );
    }
}
