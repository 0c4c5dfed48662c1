//! OpenID Connect: signs browsers in at one provider, verifies its JSON Web Tokens, and maps their
//! claims to a role and a row scope.

mod claims;
mod client;
mod keys;
mod provider;
mod row_scope;
mod settings;
mod user_info;
mod verifier;

pub use self::client::{OidcAttempt, OidcClient, OidcClientSettings, OidcTokens};
pub use self::row_scope::ScopeTemplate;
pub use self::settings::{OidcRule, OidcSettings};
pub use self::verifier::{McpRequest, OidcIdentity, OidcVerifier};

#[cfg(test)]
mod tests;
