//! The settings of authentication.

use std::{path::PathBuf, time::Duration};

use tagma_auth::OidcSettings;

/// How callers are authenticated. All coordinators of a cluster need the same settings.
#[derive(Debug, Clone)]
pub struct AuthSettings {
    /// The file with the first admin's password; `None`: one is generated and printed once.
    pub admin_password_file: Option<PathBuf>,
    /// The file with a secret that is accepted as an admin's token.
    pub admin_token_file: Option<PathBuf>,
    /// How long a login is valid.
    pub session_lifetime: Duration,
    /// The OIDC provider whose tokens are accepted.
    pub oidc: Option<OidcSettings>,
}

impl Default for AuthSettings {
    fn default() -> Self {
        Self {
            admin_password_file: None,
            admin_token_file: None,
            session_lifetime: Duration::from_secs(12 * 60 * 60),
            oidc: None,
        }
    }
}
