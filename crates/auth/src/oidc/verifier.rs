//! Verifies a token's signature and claims, and derives the caller's name and role.

use std::{sync::Arc, time::Instant};

use jsonwebtoken::{Algorithm, Validation, decode, decode_header, errors::ErrorKind};
use serde_json::Value;
use tagma_core::access::Role;

use super::keys::KeyCache;
use crate::error::AuthError;

/// Tolerated difference between the provider's clock and this node's.
const CLOCK_SKEW_SECONDS: u64 = 30;
const TOKEN_BYTES_MAX: usize = 32 * 1024;
const NAME_BYTES_MAX: usize = 255;

const MALFORMED: AuthError =
    AuthError::Invalid("the token is neither a Tagma token nor a signed OIDC token");

/// The provider, and how its claims are interpreted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OidcSettings {
    /// The issuer's URL, exactly as in the `iss` claim.
    pub issuer: String,
    /// The value that the `aud` claim must contain.
    pub audience: String,
    /// The claim that names the caller.
    pub username_claim: String,
    /// The claim with the caller's groups: a string or a list. Dots select a nested claim.
    pub role_claim: String,
    /// Values of that claim with their roles. The first entry that matches applies.
    pub roles: Vec<(String, Role)>,
}

/// The holder of a valid token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OidcIdentity {
    /// The value of the user name claim.
    pub name: String,
    /// The mapped role.
    pub role: Role,
}

/// Verifies the tokens of one provider.
pub struct OidcVerifier {
    settings: OidcSettings,
    pub(super) keys: Arc<KeyCache>,
}

impl OidcVerifier {
    /// Creates a verifier. It first contacts the provider when it gets a token.
    ///
    /// # Errors
    /// `BadInput` if the issuer is not an `https://` or loopback URL.
    pub fn new(settings: OidcSettings) -> Result<Self, AuthError> {
        let keys = Arc::new(KeyCache::new(&settings.issuer)?);
        Ok(Self { settings, keys })
    }

    /// Verifies a token.
    ///
    /// # Errors
    /// `Invalid`, `Expired`, `NoRole`, `ProviderUnavailable`.
    #[tagma_macros::boxed]
    pub async fn verify(&self, token: &str) -> Result<OidcIdentity, AuthError> {
        self.verify_at(token, Instant::now()).await
    }

    /// `now` only determines the age of the cached keys.
    pub(super) async fn verify_at(
        &self,
        token: &str,
        now: Instant,
    ) -> Result<OidcIdentity, AuthError> {
        if token.len() > TOKEN_BYTES_MAX {
            return Err(MALFORMED);
        }
        let header = decode_header(token).map_err(|_| MALFORMED)?;
        if matches!(
            header.alg,
            Algorithm::HS256 | Algorithm::HS384 | Algorithm::HS512
        ) {
            return Err(AuthError::Invalid(
                "an OIDC token must be signed with RSA, ECDSA or EdDSA",
            ));
        }
        let key = self.keys.key(header.kid.as_deref(), now).await?;
        let mut validation = Validation::new(header.alg);
        validation.leeway = CLOCK_SKEW_SECONDS;
        validation.validate_nbf = true;
        validation.set_required_spec_claims(&["exp", "iss", "aud"]);
        validation.set_issuer(&[&self.settings.issuer]);
        validation.set_audience(&[&self.settings.audience]);
        let decoded = decode::<Value>(token, &key, &validation);
        self.identity(&decoded.map_err(|error| rejection(error.kind()))?.claims)
    }

    fn identity(&self, claims: &Value) -> Result<OidcIdentity, AuthError> {
        let settings = &self.settings;
        let is_name = |name: &&str| {
            (1..=NAME_BYTES_MAX).contains(&name.len()) && !name.contains(char::is_control)
        };
        let name = claim(claims, &settings.username_claim).as_str();
        let name = name.filter(is_name).ok_or(AuthError::Invalid(
            "the OIDC token has no valid name in the claim that --oidc-username-claim selects",
        ))?;
        let verified = &claims["email_verified"];
        let is_unverified = verified.as_bool() == Some(false) || verified == "false";
        if settings.username_claim == "email" && is_unverified {
            return Err(AuthError::Invalid(
                "the OIDC token's email address is not verified",
            ));
        }
        let values = match claim(claims, &settings.role_claim) {
            Value::Array(values) => values.as_slice(),
            value => std::slice::from_ref(value),
        };
        let is_present = |wanted: &str| values.iter().any(|value| value == wanted);
        let mapped = settings.roles.iter().find(|(value, _)| is_present(value));
        let (_, role) = mapped.ok_or_else(|| AuthError::NoRole {
            claim: settings.role_claim.clone(),
        })?;
        Ok(OidcIdentity {
            name: name.to_owned(),
            role: *role,
        })
    }
}

/// The claim with exactly this name, which may be a URL; or else the one at this dotted path.
fn claim<'a>(claims: &'a Value, name: &str) -> &'a Value {
    let nested = || name.split('.').fold(claims, |value, part| &value[part]);
    claims.get(name).unwrap_or_else(nested)
}

fn rejection(kind: &ErrorKind) -> AuthError {
    AuthError::Invalid(match kind {
        ErrorKind::ExpiredSignature => return AuthError::Expired,
        ErrorKind::InvalidIssuer => "the OIDC token's issuer is not the one in --oidc-issuer",
        ErrorKind::InvalidAudience => "the OIDC token's audience does not include --oidc-audience",
        ErrorKind::ImmatureSignature => "the OIDC token is not valid yet: check the clocks",
        ErrorKind::MissingRequiredClaim(_) => "an OIDC token needs the claims exp, iss and aud",
        _ => "the OIDC token is malformed, or its signature is wrong",
    })
}
