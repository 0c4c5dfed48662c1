//! Credentials: passwords, API tokens and OIDC tokens.
//!
//! This crate creates and verifies them. The catalog stores the hashes, and the coordinator decides
//! what a verified caller may do. No error message or `Debug` output contains a secret.
//!
//! ```
//! use tagma_auth::ApiToken;
//!
//! let token = ApiToken::generate();
//! let stored = token.hash();
//! let presented = ApiToken::parse(token.expose()).expect("the format of a token");
//! assert!(presented.matches(&stored));
//! ```

mod api_token;
mod error;
mod header;
mod oidc;
mod password;
mod throttle;
mod token_file;
mod trusted_proxies;

pub use self::api_token::ApiToken;
pub use self::error::AuthError;
pub use self::header::{basic_credentials, bearer_token};
pub use self::oidc::{
    McpRequest, OidcAttempt, OidcClient, OidcClientSettings, OidcIdentity, OidcRule, OidcSettings,
    OidcTokens, OidcVerifier, ScopeTemplate,
};
pub use self::password::{LoginAttempt, Password, Passwords};
pub use self::token_file::TokenFile;
pub use self::trusted_proxies::{FORWARDED_FOR, ProxyNetwork, client_address};
