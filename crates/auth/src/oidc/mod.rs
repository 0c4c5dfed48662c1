//! OpenID Connect: verifies the JSON Web Tokens of one provider, and maps their claims to a role.

mod keys;
mod verifier;

pub use self::verifier::{OidcIdentity, OidcSettings, OidcVerifier};

#[cfg(test)]
mod tests;
