//! Turns the `authorization` header of a request into a principal.

use std::sync::Arc;

use tagma_auth::{ApiToken, AuthError, OidcSettings, OidcVerifier, TokenFile, bearer_token};
use tagma_core::{
    access::{Grant, Role},
    catalog::{
        Catalog,
        accounts::{Accounts, TokenKind},
    },
};

use super::{
    catch_up::CatchUp,
    oidc_users::{OIDC_PREFIX, SignIn, new_entry},
    settings::AuthSettings,
};
use crate::{clock::now_micros, error::Result, raft::RaftNode};

const UNKNOWN_TOKEN: AuthError =
    AuthError::Invalid("the token is not valid for this cluster: log in, or use another token");

const MCP_TOKEN: AuthError = AuthError::Invalid(
    "this OIDC token is valid only at /mcp: log in, or use a token for the API's audience",
);

/// An authenticated caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Principal {
    /// The name in the audit log. Only a local user's name has no colon.
    pub(crate) actor: String,
    /// The ID of the token, if the catalog stores it.
    pub(crate) token_id: Option<String>,
    /// The local user, if there is one.
    pub(crate) user: Option<String>,
    pub(crate) grant: Grant,
}

impl Principal {
    /// A caller who is not in the catalog's users or tokens: an OIDC user, or the admin token.
    fn external(actor: String, grant: Grant) -> Self {
        Self {
            actor,
            token_id: None,
            user: None,
            grant,
        }
    }
}

/// The result of examining valid credentials.
pub(crate) struct Authentication {
    /// The caller, or an error if the credentials give no access.
    pub(crate) principal: Result<Principal>,
    /// The entry to store for an OIDC user, if the catalog's entry is missing or outdated.
    pub(crate) sign_in: Option<SignIn>,
}

impl From<Principal> for Authentication {
    fn from(principal: Principal) -> Self {
        Self {
            principal: Ok(principal),
            sign_in: None,
        }
    }
}

/// Verifies stored tokens, the admin token file and OIDC tokens.
pub(crate) struct Authenticator {
    raft: RaftNode,
    catch_up: Arc<CatchUp>,
    admin_token: Option<TokenFile>,
    oidc: Option<OidcVerifier>,
}

impl Authenticator {
    pub(super) fn new(settings: &AuthSettings, raft: RaftNode) -> Result<Self> {
        let token_file = settings.admin_token_file.as_deref();
        Ok(Self {
            admin_token: token_file.map(TokenFile::open).transpose()?,
            oidc: settings.oidc.clone().map(OidcVerifier::new).transpose()?,
            catch_up: CatchUp::new(raft.clone()),
            raft,
        })
    }

    /// The settings of the OIDC provider, if there is one.
    pub(crate) fn oidc(&self) -> Option<&OidcSettings> {
        self.oidc.as_ref().map(OidcVerifier::settings)
    }

    /// Checks the `authorization` header of a request that does not come from `/mcp`.
    ///
    /// # Errors
    /// Unauthenticated for an OIDC token that was issued only for `/mcp`.
    pub(crate) fn reject_mcp_token(&self, authorization: Option<&str>) -> Result<()> {
        match (&self.oidc, bearer_token(authorization)) {
            (Some(oidc), Ok(token)) if oidc.is_only_for_mcp(token) => Err(MCP_TOKEN.into()),
            _ => Ok(()),
        }
    }

    /// Authenticates the value of an `authorization` header.
    ///
    /// # Errors
    /// Unauthenticated, with a reason. PermissionDenied for an OIDC token without a role.
    /// Unavailable if the leader or the OIDC provider is needed and does not respond.
    pub(crate) async fn authenticate(
        &self,
        catalog: &Catalog,
        authorization: Option<&str>,
    ) -> Result<Principal> {
        self.examine(catalog, authorization).await?.principal
    }

    /// As [`Self::authenticate`], but also returns the OIDC sign-in to store, if any.
    pub(crate) async fn examine(
        &self,
        catalog: &Catalog,
        authorization: Option<&str>,
    ) -> Result<Authentication> {
        let text = bearer_token(authorization)?;
        if self
            .admin_token
            .as_ref()
            .is_some_and(|file| file.matches(text))
        {
            let actor = "system:admin-token".to_owned();
            return Ok(Principal::external(actor, Grant::of(Role::Admin)).into());
        }
        if let Some(token) = ApiToken::parse(text) {
            // An unknown token may have just been created through another coordinator.
            if catalog.accounts.tokens.contains_key(token.id()) && self.catch_up.is_recent() {
                return Ok(principal_of(&catalog.accounts, &token, now_micros())?.into());
            }
            self.catch_up.confirm().await?;
            return Ok(principal_of(&self.raft.catalog().accounts, &token, now_micros())?.into());
        }
        let oidc = self.oidc.as_ref().ok_or(UNKNOWN_TOKEN)?;
        let identity = oidc.verify(text).await?;
        let sign_in = new_entry(&catalog.accounts.oidc, oidc.settings(), &identity)?;
        let actor = format!("{OIDC_PREFIX}{}", identity.name);
        let principal = match identity.grant {
            Ok((grant, _)) => Ok(Principal::external(actor, grant)),
            Err(error) => Err(error.into()),
        };
        Ok(Authentication { principal, sign_in })
    }
}

fn principal_of(accounts: &Accounts, token: &ApiToken, now: i64) -> Result<Principal, AuthError> {
    // Only the holder of the secret learns that a token is revoked or expired.
    let stored = accounts.tokens.get(token.id());
    let stored = stored
        .filter(|stored| token.matches(&stored.secret))
        .ok_or(UNKNOWN_TOKEN)?;
    if stored.revoked_at.is_some() {
        return Err(AuthError::Revoked);
    }
    if now >= stored.expires_at {
        return Err(AuthError::Expired);
    }
    let (actor, grant) = match &stored.kind {
        TokenKind::Standalone(grant) => (format!("token:{}", stored.name), grant),
        TokenKind::Session(name) | TokenKind::Personal(name) => {
            let user = accounts.users.get(name).ok_or(AuthError::Revoked)?;
            if user.disabled {
                return Err(AuthError::Disabled);
            }
            (name.clone(), &user.grant)
        }
    };
    Ok(Principal {
        actor,
        token_id: Some(token.id().to_owned()),
        user: stored.user().map(str::to_owned),
        grant: grant.clone(),
    })
}

#[cfg(test)]
mod tests {
    use tagma_core::{
        ErrorReason,
        catalog::{
            Command, FEATURE_LEVEL,
            accounts::{AccountChange, Token},
        },
    };

    use super::*;
    use crate::testing::Alone;

    async fn store(node: &Alone, name: &str, expires_at: i64) -> ApiToken {
        let secret = ApiToken::generate();
        let token = Token {
            name: name.to_owned(),
            secret: secret.hash(),
            kind: TokenKind::Standalone(Grant::of(Role::Service)),
            expires_at,
            revoked_at: None,
            created_by: "admin".to_owned(),
            created_at: 0,
            trusted: false,
            ancestors: Vec::new(),
        };
        let change = AccountChange::CreateToken {
            id: secret.id().to_owned(),
            token: Box::new(token),
            verified: None,
        };
        node.propose(Command::ChangeAccounts(change)).await;
        secret
    }

    #[tokio::test]
    async fn a_stale_catalog_is_not_trusted_and_each_fault_has_its_reason() {
        let node = Alone::start().await;
        let level = FEATURE_LEVEL;
        node.propose(Command::RaiseLevel { level }).await;
        let old = store(&node, "old", i64::MAX).await;
        let stale = node.raft.catalog();
        let id = old.id().to_owned();
        let revoke = AccountChange::RevokeToken { id };
        node.propose(Command::ChangeAccounts(revoke)).await;
        let new = store(&node, "new", i64::MAX).await;
        let expired = store(&node, "expired", now_micros()).await;

        let authenticator = Authenticator::new(&AuthSettings::default(), node.raft.clone());
        let authenticator = authenticator.expect("valid settings");
        let forged = format!("tagma_{}_{}", old.id(), "0".repeat(64));
        let unknown = ApiToken::generate();
        for (token, reason) in [
            (Some(old.expose()), ErrorReason::TokenRevoked),
            (Some(expired.expose()), ErrorReason::TokenExpired),
            (Some(forged.as_str()), ErrorReason::CredentialsInvalid),
            (Some(unknown.expose()), ErrorReason::CredentialsInvalid),
            (Some("junk"), ErrorReason::CredentialsInvalid),
            (None, ErrorReason::CredentialsMissing),
        ] {
            let header = token.map(|token| format!("Bearer {token}"));
            let result = authenticator.authenticate(&stale, header.as_deref()).await;
            assert_eq!(result.expect_err("rejected").reason(), Some(reason));
        }
        let header = format!("Bearer {}", new.expose());
        let principal = authenticator.authenticate(&stale, Some(&header)).await;
        assert_eq!(principal.expect("accepted").actor, "token:new");
    }
}
