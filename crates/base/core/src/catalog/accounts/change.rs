//! The log entries that change users and tokens.

use serde::{Deserialize, Serialize};

use super::{
    oidc::OidcChange,
    state::{SecretHash, Token, User},
};
use crate::access::Grant;

/// One change to the users or tokens.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccountChange {
    /// Adds a user.
    CreateUser {
        /// An unused name.
        name: String,
        /// The user.
        user: Box<User>,
    },
    /// Changes a user's grant, password or WeCom user ID, or whether the user is disabled.
    UpdateUser(Box<UserUpdate>),
    /// Removes a user and revokes their tokens.
    DeleteUser {
        /// The user's name.
        name: String,
    },
    /// Adds a token.
    CreateToken {
        /// An unused ID.
        id: String,
        /// The token.
        token: Box<Token>,
        /// For a login, the password hash that was verified. It must still be the user's.
        verified: Option<SecretHash>,
    },
    /// Revokes a token and those that it created. Revoking it again changes nothing.
    RevokeToken {
        /// The token's ID.
        id: String,
    },
    /// Changes what is known about the users of the OIDC provider.
    Oidc(OidcChange),
}

impl AccountChange {
    /// Whether the change can take access away from a user or token.
    pub fn may_revoke(&self) -> bool {
        match self {
            Self::UpdateUser(_) | Self::DeleteUser { .. } | Self::RevokeToken { .. } => true,
            Self::Oidc(OidcChange::Record { user, .. }) => user.grant().is_none(),
            Self::CreateUser { .. } | Self::CreateToken { .. } | Self::Oidc(_) => false,
        }
    }
}

/// Changes to one user. A field that is `None` stays as it is.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserUpdate {
    /// The user's name.
    pub name: String,
    /// The new grant.
    pub grant: Option<GrantChange>,
    /// Whether the user is disabled. Disabling ends the user's sessions.
    pub disabled: Option<bool>,
    /// The new password hash. Setting it ends the user's sessions, except `keep_session`.
    pub password: Option<SecretHash>,
    /// The password hash that was verified, if any. It must still be the user's.
    pub verified: Option<SecretHash>,
    /// The ID of the session that survives a change of the password or the WeCom user ID.
    pub keep_session: Option<String>,
    /// The new WeCom user ID, or empty for none. Changing it ends sessions as a password does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wecom_user_id: Option<String>,
}

/// A compare-and-set of a grant, so that concurrent updates do not overwrite each other.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GrantChange {
    /// The grant that the proposer read.
    pub from: Grant,
    /// The grant that replaces it.
    pub to: Grant,
}
