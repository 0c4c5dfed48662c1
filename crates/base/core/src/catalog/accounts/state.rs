//! The stored users and tokens.

use std::fmt;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::oidc::{OidcUser, OidcUsers};
use crate::{
    access::{Grant, Permission, Role},
    catalog::Refusal,
    error::ErrorKind,
    message,
};

/// Maximum length of the name of a user or token.
const NAME_BYTES_MAX: usize = 64;

/// All users and tokens.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Accounts {
    /// Users by name.
    pub users: OrdMap<String, User>,
    /// Tokens by ID, including recently expired and revoked ones.
    pub tokens: OrdMap<String, Token>,
    /// The users of the OIDC provider.
    #[serde(default, skip_serializing_if = "OidcUsers::is_empty")]
    pub oidc: OidcUsers,
}

/// The hash of a password or of a token's secret. `Debug` does not print it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SecretHash(pub String);

/// A local user, who logs in with a password.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct User {
    /// The Argon2 hash, in the PHC string format.
    pub password: SecretHash,
    /// What the user may do and see.
    pub grant: Grant,
    /// Whether logins and the user's tokens are rejected.
    pub disabled: bool,
    /// The actor who created the user.
    pub created_by: String,
    /// The time of creation.
    pub created_at: i64,
    /// The WeCom user ID, in lower case, of the employee who signs in to the WeCom sidebar as this
    /// user. Empty: none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub wecom_user_id: String,
}

/// A bearer token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Token {
    /// A label. Except for sessions, it is unique among the active tokens of one owner.
    pub name: String,
    /// The hash of the secret.
    pub secret: SecretHash,
    /// Where its permissions come from.
    pub kind: TokenKind,
    /// The time from which it is rejected.
    pub expires_at: i64,
    /// The time of revocation; `None`: not revoked.
    pub revoked_at: Option<i64>,
    /// The actor who created the token.
    pub created_by: String,
    /// The time of creation.
    pub created_at: i64,
    /// Whether the events that are sent with it may merge two customer accounts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub trusted: bool,
    /// The IDs of the tokens through which it was created. Revoking one of them revokes it too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ancestors: Vec<String>,
}

/// Where a token's permissions come from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TokenKind {
    /// The result of a login by this user. It has the user's current grant.
    Session(String),
    /// Created by this user for scripts. It has the user's current grant.
    Personal(String),
    /// Belongs to no user, and has its own grant.
    Standalone(Grant),
}

impl Accounts {
    /// Whether there are no local users, no tokens and no OIDC state.
    pub fn is_empty(&self) -> bool {
        self.users.is_empty() && self.tokens.is_empty() && self.oidc.is_empty()
    }

    /// Whether an enabled user has the admin role and can manage access.
    pub fn has_admin(&self) -> bool {
        self.users.values().any(|user| {
            let grant = &user.grant;
            !user.disabled && grant.role == Role::Admin && grant.allows(Permission::ManageAccess)
        })
    }

    /// The row scopes of all local and OIDC users and unrevoked standalone tokens, with duplicates.
    pub fn scopes(&self) -> impl Iterator<Item = &str> {
        let users = self.users.values().map(|user| &user.grant);
        let tokens = self.tokens.values().filter_map(|token| match &token.kind {
            TokenKind::Standalone(grant) if token.revoked_at.is_none() => Some(grant),
            _ => None,
        });
        users
            .chain(tokens)
            .chain(self.oidc.users.values().filter_map(OidcUser::grant))
            .filter_map(|grant| grant.scope.as_deref())
    }
}

impl Token {
    /// The user who owns it; `None` for a standalone token.
    pub fn user(&self) -> Option<&str> {
        match &self.kind {
            TokenKind::Session(user) | TokenKind::Personal(user) => Some(user),
            TokenKind::Standalone(_) => None,
        }
    }

    /// Whether it is the result of a login.
    pub fn is_session(&self) -> bool {
        matches!(self.kind, TokenKind::Session(_))
    }

    /// Whether it is neither revoked nor expired at `now`.
    pub fn is_active(&self, now: i64) -> bool {
        self.revoked_at.is_none() && now < self.expires_at
    }
}

impl fmt::Debug for SecretHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SecretHash(redacted)")
    }
}

/// Validates the name of a user or token. A name has no colon, so it cannot be mistaken for an
/// actor such as `oidc:…` or `token:…`.
///
/// # Errors
/// Invalid. The message omits the name, which may be a secret that was pasted by mistake.
pub fn check_account_name(name: &str) -> Result<(), Refusal> {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let is_valid = name.len() <= NAME_BYTES_MAX
        && name.starts_with(is_plain)
        && name.chars().all(|c| is_plain(c) || "._@-".contains(c));
    if is_valid {
        return Ok(());
    }
    Err(Refusal::new(
        ErrorKind::Invalid,
        message!(
            "invalid_account_name",
            "invalid name: use 1 to {limit} lower-case letters, digits and `._@-`, starting with a \
             letter or digit",
            limit = NAME_BYTES_MAX
        ),
    ))
}
