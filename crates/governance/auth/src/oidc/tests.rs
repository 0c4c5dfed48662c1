//! OIDC verification against a mock provider on loopback.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use axum::{
    Router,
    http::{HeaderMap, StatusCode, Uri},
};
use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};
use jsonwebtoken::{Algorithm, EncodingKey, Header, encode, get_current_timestamp};
use parking_lot::Mutex;
use rcgen::{KeyPair, PKCS_ECDSA_P256_SHA256};
use serde_json::{Value, json};
use tagma_core::access::{Grant, Role};
use tokio::net::TcpListener;

use super::keys::{FETCH_INTERVAL, KeySet, REFRESH_AGE, USABLE_AGE};
use super::user_info::USER_INFO_AGE;
use super::*;
use crate::AuthError;

/// The modulus of a discarded RSA key, and a token that OpenSSL signed with that key.
const RSA_MODULUS: &str = "\
    3oP2YqedconLBNlz2w46DO1oYj8daq3gz27pYl68JNY2anrUrtaoRywHe2JioAJXHW34lvfGrJHBBUkPhjMD0pwCGlyQ\
    3dBYhymZu_aixGXpl_3MmI8brwULPlitLONDa1Bo21OfVkgom0KUfNYtfv0sJa-kZznFA8VrhvHJMzgCQuDmqz_1ToJS\
    N53xQa8PkLJhUou37hYaBX1B8gJngDYNyzXc2s4PPt5lAAf69dKVLwnrK0OPBWnaLnbjuShFo5ncCxsNXYJwm7wT4agv\
    zIIF9opQg34PxOQkPRYy9y8BM7edzFi6fNKZKbgBzKzBRHHUKnKHfqAOmREDFpMHow";
const RSA_TOKEN: &str = "\
    eyJhbGciOiJSUzI1NiIsImtpZCI6InIifQ.eyJpc3MiOiJodHRwOi8vMTI3LjAuMC4xIiwiYXVkIjoidGFnbWEiLCJle\
    HAiOjQxMDI0NDQ4MDAsInN1YiI6ImFubiIsImdyb3VwcyI6Imdyb3d0aCJ9.lWvpoDnDWdSlokuTHIrhTjhAfUYs_6ae\
    1d4gpLruVgqiAPf-uRI1vMiGPHcv_r073mnQSj30HZcKU07wlFryBqeBLsHYQv5NTKLaXmn9Tn4pKcS7-Xun-4aNTbOo\
    s7ymc4YpcEEfDlhfCtrU3gAp4KLsPFhxlU2JBI24fBAdiSYESRh-Twrz9AOlv9_bwbH0zkOyE7WVG6lkQ-fFoZtLKwVh\
    63qKHOLfgXBDrwls8EP9h1WaVSA4Pznh7ANQMeZYM0x0tuRKXcNlgI8cHpG_VyLZDu0rR_P2wv_IWDLPWxCcnT6fYm6P\
    pwuF9BQhV3r5OChGAgRqZbaubemtreDuQg";

struct Provider {
    issuer: String,
    /// The body of the JWKS document.
    jwks: Mutex<String>,
    fetches: AtomicUsize,
    /// The access token that UserInfo accepts, and the status and body of its response.
    user_info: Mutex<(String, StatusCode, Value)>,
    user_info_calls: AtomicUsize,
}

impl Provider {
    async fn start() -> Arc<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let provider = Arc::new(Self {
            issuer: format!("http://{}", listener.local_addr().expect("an address")),
            jwks: Mutex::default(),
            fetches: AtomicUsize::new(0),
            user_info: Mutex::default(),
            user_info_calls: AtomicUsize::new(0),
        });
        let served = Arc::clone(&provider);
        let handler = move |uri: Uri, headers: HeaderMap| {
            std::future::ready(match uri.path() {
                "/me" => served.respond_with_user_info(&headers),
                path => (StatusCode::OK, served.respond(path)),
            })
        };
        tokio::spawn(axum::serve(listener, Router::new().fallback(handler)).into_future());
        provider
    }

    fn respond(&self, path: &str) -> String {
        if path == "/keys" {
            self.fetches.fetch_add(1, Ordering::Relaxed);
            return self.jwks.lock().clone();
        }
        let [keys, me] = ["keys", "me"].map(|path| format!("{}/{path}", self.issuer));
        json!({"issuer": self.issuer, "jwks_uri": keys, "userinfo_endpoint": me}).to_string()
    }

    fn respond_with_user_info(&self, headers: &HeaderMap) -> (StatusCode, String) {
        self.user_info_calls.fetch_add(1, Ordering::Relaxed);
        let (token, status, body) = &*self.user_info.lock();
        if headers["authorization"] == format!("Bearer {token}") {
            (*status, body.to_string())
        } else {
            (StatusCode::UNAUTHORIZED, String::new())
        }
    }

    /// Replaces the published key by a new one.
    fn rotate(&self, id: &str) -> KeyPair {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).expect("a P-256 key");
        let (x, y) = key.public_key_raw()[1..].split_at(32);
        let (x, y) = (URL_SAFE_NO_PAD.encode(x), URL_SAFE_NO_PAD.encode(y));
        let public = json!({"kty": "EC", "crv": "P-256", "kid": id, "x": x, "y": y});
        let symmetric = json!({"kty": "oct", "kid": "shared", "k": "c2VjcmV0"});
        *self.jwks.lock() = json!({"keys": [symmetric, public]}).to_string();
        key
    }

    /// Valid claims, with `changes` applied.
    fn claims(&self, changes: &Value) -> Value {
        let mut claims = json!({
            "iss": self.issuer,
            "aud": ["other", "tagma"],
            "exp": get_current_timestamp() + 600,
            "sub": "ann",
            "groups": ["all", "growth"],
        });
        for (name, value) in changes.as_object().expect("an object") {
            claims[name] = value.clone();
        }
        claims
    }
}

fn sign(key: &KeyPair, id: &str, claims: &Value) -> String {
    let mut header = Header::new(Algorithm::ES256);
    header.kid = Some(id.to_owned());
    let key = EncodingKey::from_ec_der(&key.serialize_der());
    encode(&header, claims, &key).expect("signed")
}

fn settings(issuer: &str) -> OidcSettings {
    let rules = [
        ("ops", Role::Admin, None),
        ("shop", Role::Marketer, Some("store = {store}")),
        ("growth", Role::Marketer, None),
    ];
    let rules = rules.map(|(value, role, scope)| OidcRule {
        value: value.to_owned(),
        role,
        scope: scope.map(|text| ScopeTemplate::parse(text).expect("valid")),
    });
    OidcSettings {
        issuer: issuer.to_owned(),
        audience: "tagma".to_owned(),
        username_claim: "sub".to_owned(),
        role_claim: "groups".to_owned(),
        rules: rules.into(),
        grant_lifetime: Duration::from_secs(60),
    }
}

fn ann(role: Role) -> (String, Grant) {
    ("ann".to_owned(), Grant::of(role))
}

fn holder(verified: Result<OidcIdentity, AuthError>) -> Result<(String, Grant), AuthError> {
    verified.and_then(|identity| Ok((identity.name, identity.grant?.0)))
}

#[tokio::test]
async fn claims_are_checked_and_mapped_to_a_role() {
    let provider = Provider::start().await;
    let key = provider.rotate("a");
    let verifier = OidcVerifier::new(settings(&provider.issuer)).expect("valid");
    let verify = async |changes: Value| {
        let token = sign(&key, "a", &provider.claims(&changes));
        holder(verifier.verify(&token).await)
    };
    assert_eq!(verify(json!({})).await, Ok(ann(Role::Marketer)));
    let both = json!({"groups": ["growth", "ops"]});
    assert_eq!(verify(both).await, Ok(ann(Role::Admin)));
    assert_eq!(verify(json!({"exp": 1})).await, Err(AuthError::Expired));
    for (changes, expected) in [
        (json!({"groups": ["admin"]}), "maps to a role"),
        (json!({"groups": null}), "maps to a role"),
        (json!({"groups": ["growth", "shop"]}), "gives no row scope"),
        (json!({"iss": "https://other.example"}), "issuer"),
        (json!({"aud": "other"}), "audience"),
        (json!({"aud": null}), "needs the claims"),
        (json!({"iss": null}), "needs the claims"),
        (json!({"exp": null}), "OIDC token"),
        (
            json!({"nbf": get_current_timestamp() + 300}),
            "not valid yet",
        ),
        (json!({"sub": "a\nb"}), "no valid name"),
    ] {
        let error = verify(changes).await.expect_err(expected);
        assert!(error.to_string().contains(expected), "{error}");
    }
    assert_eq!(provider.fetches.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn nested_claims_and_verified_emails_can_be_selected() {
    let provider = Provider::start().await;
    let key = provider.rotate("a");
    let verifier = OidcVerifier::new(OidcSettings {
        username_claim: "email".to_owned(),
        role_claim: "realm_access.roles".to_owned(),
        ..settings(&provider.issuer)
    });
    let verifier = verifier.expect("valid");
    for is_verified in [true, false] {
        let access = json!({"roles": ["ops"]});
        let changes =
            json!({"email": "ann", "email_verified": is_verified, "realm_access": access});
        let token = sign(&key, "a", &provider.claims(&changes));
        let identity = holder(verifier.verify(&token).await).ok();
        assert_eq!(identity, is_verified.then(|| ann(Role::Admin)));
    }
}

#[tokio::test]
async fn user_info_supplies_only_the_claims_that_a_token_lacks() {
    let provider = Provider::start().await;
    let key = provider.rotate("a");
    let verifier = OidcVerifier::new(settings(&provider.issuer)).expect("valid");
    let token = |changes: Value| sign(&key, "a", &provider.claims(&changes));
    let publish = |token: &str, status: StatusCode, body: Value| {
        *provider.user_info.lock() = (token.to_owned(), status, body);
    };
    let calls = || provider.user_info_calls.load(Ordering::Relaxed);
    let mut now = Instant::now();
    assert!(verifier.verify_at(&token(json!({})), now).await.is_ok());
    assert_eq!(calls(), 0);

    // The token's groups count, and so does its time.
    let shop = token(json!({"groups": ["shop"], "iat": 7}));
    let info = json!({"sub": "ann", "groups": ["ops"], "store": "a"});
    publish(&shop, StatusCode::OK, info.clone());
    let identity = verifier.verify_at(&shop, now).await.expect("valid");
    let grant = identity.grant.expect("granted").0;
    assert_eq!(grant.role, Role::Marketer);
    assert_eq!(grant.scope.as_deref(), Some("store = 'a'"));
    assert_eq!(identity.confirmed_at, 7_000_000);

    let bare = token(json!({"groups": null, "iat": 7}));
    let bearer = format!("{bare}~{}", URL_SAFE_NO_PAD.encode("opaque"));
    publish("opaque", StatusCode::OK, info);
    let verify = || verifier.verify_at(&bearer, now);
    let (first, second) = tokio::join!(verify(), verify());
    assert_eq!((&first, calls()), (&second, 2));
    assert!(first.is_ok_and(|identity| identity.confirmed_at > identity.issued_at));
    assert_eq!(holder(second), Ok(ann(Role::Admin)));

    let (own, other) = (
        json!({"sub": "ann"}),
        json!({"sub": "bob", "groups": "ops"}),
    );
    for (accepted, status, body, expected) in [
        ("opaque", StatusCode::OK, &own, "maps to a role"),
        ("opaque", StatusCode::OK, &other, "different subjects"),
        ("newer", StatusCode::OK, &own, "has expired"),
        ("opaque", StatusCode::BAD_GATEWAY, &own, "cannot reach"),
    ] {
        publish(accepted, status, body.clone());
        now += USER_INFO_AGE;
        let error = holder(verifier.verify_at(&bearer, now).await).expect_err(expected);
        assert!(error.to_string().contains(expected), "{error}");
    }
    // An outage is not cached.
    publish(
        "opaque",
        StatusCode::OK,
        json!({"sub": "ann", "groups": "growth"}),
    );
    let verified = verifier.verify_at(&bearer, now).await;
    assert_eq!(holder(verified), Ok(ann(Role::Marketer)));
}

#[tokio::test]
async fn forged_signatures_are_rejected() {
    let provider = Provider::start().await;
    provider.rotate("a");
    let verifier = OidcVerifier::new(settings(&provider.issuer)).expect("valid");
    let claims = provider.claims(&json!({}));
    let other_key = sign(
        &KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).expect("a key"),
        "a",
        &claims,
    );
    let mut header = Header::new(Algorithm::HS256);
    header.kid = Some("shared".to_owned());
    let secret = EncodingKey::from_secret(b"secret").expect("a key");
    let symmetric = encode(&header, &claims, &secret);
    let parts = [json!({"alg": "none", "kid": "a"}), claims];
    let [header, claims] = parts.map(|part| URL_SAFE_NO_PAD.encode(part.to_string()));
    let unsigned = format!("{header}.{claims}.");
    for token in [other_key, symmetric.expect("signed"), unsigned, "x".into()] {
        let result = verifier.verify(&token).await;
        assert!(matches!(result, Err(AuthError::Invalid(_))), "{result:?}");
    }
}

#[tokio::test]
async fn keys_rotate_with_a_rate_limit_and_outlast_an_outage() {
    let provider = Provider::start().await;
    let verifier = OidcVerifier::new(settings(&provider.issuer)).expect("valid");
    let claims = provider.claims(&json!({}));
    let mut now = Instant::now();
    let old = sign(&provider.rotate("a"), "a", &claims);
    assert!(verifier.verify_at(&old, now).await.is_ok());

    let new = sign(&provider.rotate("b"), "b", &claims);
    assert!(verifier.verify_at(&new, now).await.is_err());
    assert_eq!(provider.fetches.load(Ordering::Relaxed), 1);
    now += FETCH_INTERVAL;
    assert!(verifier.verify_at(&new, now).await.is_ok());
    assert!(verifier.verify_at(&old, now).await.is_err());

    let newest = sign(&provider.rotate("c"), "c", &claims);
    now += REFRESH_AGE;
    assert!(verifier.verify_at(&new, now).await.is_err());

    *provider.jwks.lock() = "not JSON".to_owned();
    assert!(verifier.verify_at(&newest, now + REFRESH_AGE).await.is_ok());
    let late = verifier.verify_at(&newest, now + USABLE_AGE).await;
    assert_eq!(late, Err(AuthError::ProviderUnavailable));
}

#[tokio::test]
async fn an_rsa_signature_by_openssl_is_accepted() {
    let verifier = OidcVerifier::new(settings("http://127.0.0.1")).expect("valid");
    let jwks = json!({"keys": [{"kty": "RSA", "kid": "r", "n": RSA_MODULUS, "e": "AQAB"}]});
    // With the key in the cache, the issuer is never contacted.
    let now = Instant::now();
    *verifier.keys.cached.lock() = Some(KeySet::parse(&jwks, now));
    assert_eq!(
        holder(verifier.verify_at(RSA_TOKEN, now).await),
        Ok(ann(Role::Marketer))
    );
}

#[tokio::test]
async fn the_issuer_must_be_secure_and_match_the_discovery_document() {
    for issuer in ["http://idp.example", "idp.example", ""] {
        assert!(OidcVerifier::new(settings(issuer)).is_err(), "{issuer}");
    }
    let provider = Provider::start().await;
    let token = sign(&provider.rotate("a"), "a", &provider.claims(&json!({})));
    let verifier = OidcVerifier::new(settings(&format!("{}/other", provider.issuer)));
    let result = verifier.expect("valid").verify(&token).await;
    assert_eq!(result, Err(AuthError::ProviderUnavailable));
}
