//! OpenID Connect: signs browsers in at one provider, verifies its JSON Web Tokens, and maps their
//! claims to a role.

mod client;
mod keys;
mod provider;
mod verifier;

pub use self::client::{OidcAttempt, OidcClient, OidcClientSettings, OidcTokens};
pub use self::verifier::{OidcIdentity, OidcSettings, OidcVerifier};

#[cfg(test)]
mod tests;
