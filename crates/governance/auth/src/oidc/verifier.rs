//! Verifies a token's signature and claims, and derives the caller's name and grant.

use std::{sync::Arc, time::Instant};

use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};
use jsonwebtoken::{
    Algorithm, Validation, decode, decode_header, errors::ErrorKind, get_current_timestamp,
};
use serde_json::Value;
use tagma_core::{access::Grant, time::MICROS_PER_SECOND};

use super::{
    claims::Claims,
    keys::KeyCache,
    settings::OidcSettings,
    user_info::{UserInfo, UserInfoResponse},
};
use crate::error::AuthError;

/// In a bearer token, separates an ID token from the access token for UserInfo, in Base64.
pub(super) const ACCESS_TOKEN_SEPARATOR: char = '~';

/// Tolerated difference between the provider's clock and this node's.
const CLOCK_SKEW_SECONDS: u64 = 30;
const TOKEN_BYTES_MAX: usize = 32 * 1024;

const MALFORMED: AuthError =
    AuthError::Invalid("the token is neither a Tagma token nor a signed OIDC token");

/// The holder of a valid token. Times are microseconds since the Unix epoch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OidcIdentity {
    /// The value of the user name claim.
    pub name: String,
    /// The mapped grant and the fingerprint of its rule; or `NoRole` or `NoRowScope`.
    pub grant: Result<(Grant, String), AuthError>,
    /// When the token was issued; the present if it does not say.
    pub issued_at: i64,
    /// When the provider last confirmed the role claim: in the token, or through UserInfo.
    pub confirmed_at: i64,
    /// The time from which the token is rejected.
    pub expires_at: i64,
}

/// Marks a call that `/mcp` makes. It is an extension of the request, which no client can set.
#[derive(Debug, Clone, Copy)]
pub struct McpRequest;

/// Verifies the tokens of one provider.
pub struct OidcVerifier {
    settings: OidcSettings,
    pub(super) keys: Arc<KeyCache>,
    user_info: UserInfo,
}

impl OidcVerifier {
    /// Creates a verifier. It first contacts the provider when it gets a token.
    ///
    /// # Errors
    /// `BadInput` if the issuer is not an `https://` or loopback URL.
    pub fn new(settings: OidcSettings) -> Result<Self, AuthError> {
        Ok(Self {
            keys: Arc::new(KeyCache::new(&settings.issuer)?),
            user_info: UserInfo::new(&settings.issuer)?,
            settings,
        })
    }

    /// The settings that it was created with.
    pub fn settings(&self) -> &OidcSettings {
        &self.settings
    }

    /// Verifies a token, and reads UserInfo if it lacks a claim.
    ///
    /// # Errors
    /// `Invalid`, `Expired`, `ProviderUnavailable`, `SignInUnavailable`.
    #[tagma_macros::boxed]
    pub async fn verify(&self, token: &str) -> Result<OidcIdentity, AuthError> {
        self.verify_at(token, Instant::now()).await
    }

    /// Whether the URL of `/mcp` is the only accepted audience that a token names. The token is not
    /// verified, so the result may only restrict it.
    pub fn is_only_for_mcp(&self, token: &str) -> bool {
        let audiences = self.settings.audiences();
        let Some((resource, others)) = audiences.split_last() else {
            return false;
        };
        if !resource.ends_with("/mcp") || token.len() > TOKEN_BYTES_MAX {
            return false;
        }
        let payload = token.split('.').nth(1).unwrap_or_default();
        let payload = URL_SAFE_NO_PAD.decode(payload).unwrap_or_default();
        let claims: Value = serde_json::from_slice(&payload).unwrap_or_default();
        let names = |audience: &str| match &claims["aud"] {
            Value::Array(all) => all.iter().any(|one| one.as_str() == Some(audience)),
            one => one.as_str() == Some(audience),
        };
        names(resource) && !others.iter().copied().any(names)
    }

    /// `now` only determines the age of what is cached.
    pub(super) async fn verify_at(
        &self,
        bearer: &str,
        now: Instant,
    ) -> Result<OidcIdentity, AuthError> {
        if bearer.len() > TOKEN_BYTES_MAX {
            return Err(MALFORMED);
        }
        let (token, access_token) = match bearer.split_once(ACCESS_TOKEN_SEPARATOR) {
            Some((token, encoded)) => (token, Some(decode_access_token(encoded)?)),
            None => (bearer, None),
        };
        let claims = self.verified_claims(token, now).await?;
        if !self.settings.needs_user_info(&claims) {
            return self.identity(&claims, &Value::Null);
        }
        let read = || async {
            let presented = access_token.as_deref().unwrap_or(token);
            Ok::<_, AuthError>(match self.user_info.read(presented).await? {
                UserInfoResponse::Claims(info) => self.identity_with(&claims, &info),
                // The access token of a sign-in can expire before its ID token.
                UserInfoResponse::Rejected if access_token.is_some() => Err(AuthError::Expired),
                UserInfoResponse::Rejected | UserInfoResponse::Unsupported => {
                    self.identity(&claims, &Value::Null)
                }
            })
        };
        let entry = self.user_info.entry(bearer, now);
        entry.get_or_try_init(read).await?.clone()
    }

    async fn verified_claims(&self, token: &str, now: Instant) -> Result<Value, AuthError> {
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
        validation.set_audience(&self.settings.audiences());
        let decoded = decode::<Value>(token, &key, &validation);
        Ok(decoded.map_err(|error| rejection(error.kind()))?.claims)
    }

    /// Any access token can follow an ID token, so the subjects must be equal (OpenID Connect Core,
    /// section 5.3.2).
    fn identity_with(&self, token: &Value, user_info: &Value) -> Result<OidcIdentity, AuthError> {
        if !token["sub"].is_string() || token["sub"] != user_info["sub"] {
            return Err(AuthError::Invalid(
                "the OIDC token and the provider's UserInfo name different subjects",
            ));
        }
        self.identity(token, user_info)
    }

    fn identity(&self, token: &Value, user_info: &Value) -> Result<OidcIdentity, AuthError> {
        let (settings, claims) = (&self.settings, Claims::new(token, user_info));
        let now = get_current_timestamp() as f64;
        let micros = |seconds: f64| (seconds as i64).saturating_mul(MICROS_PER_SECOND);
        // A time in the future would overrule every later token.
        let issued_at = token["iat"].as_f64().map_or(now, |at| at.min(now));
        let own = Claims::new(token, &Value::Null);
        let is_from_user_info = !user_info.is_null() && own.get(&settings.role_claim).is_null();
        Ok(OidcIdentity {
            name: settings.name(&claims)?,
            grant: settings.grant(&claims),
            issued_at: micros(issued_at),
            confirmed_at: micros(if is_from_user_info { now } else { issued_at }),
            expires_at: micros(token["exp"].as_f64().unwrap_or(now)),
        })
    }
}

fn decode_access_token(encoded: &str) -> Result<String, AuthError> {
    let bytes = URL_SAFE_NO_PAD.decode(encoded).map_err(|_| MALFORMED)?;
    let token = String::from_utf8(bytes).map_err(|_| MALFORMED)?;
    let fits_a_header = token.bytes().all(|byte| (b' '..=b'~').contains(&byte));
    fits_a_header.then_some(token).ok_or(MALFORMED)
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
