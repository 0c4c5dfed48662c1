//! Browser sign-in at a mock OpenID Connect provider on loopback.

use std::{
    collections::BTreeMap,
    convert::Infallible,
    sync::{Arc, Mutex},
};

use anyhow::{Context, Result, ensure};
use base64::{
    Engine,
    engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD},
};
use http_body_util::BodyExt;
use hyper::{Request, Response, body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use jsonwebtoken::{Algorithm, EncodingKey, Header, encode, get_current_timestamp};
use rcgen::{KeyPair, PKCS_ECDSA_P256_SHA256};
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};
use tagma_tests::harness::write_file;
use tempfile::TempDir;
use tokio::net::TcpListener;

use super::client::{Browser, WHO_AM_I, launch_with_auth};

type Fields = BTreeMap<String, String>;

struct Provider {
    issuer: String,
    key: KeyPair,
    /// For each unused code or refresh token: the authorization request, and the claims to issue.
    grants: Mutex<BTreeMap<String, (Fields, Value)>>,
}

impl Provider {
    async fn start() -> Result<Arc<Self>> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let provider = Arc::new(Self {
            issuer: format!("http://{}", listener.local_addr()?),
            key: KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?,
            grants: Mutex::default(),
        });
        let served = Arc::clone(&provider);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let provider = Arc::clone(&served);
                let service = service_fn(move |request| Arc::clone(&provider).respond(request));
                tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
            }
        });
        Ok(provider)
    }

    async fn respond(
        self: Arc<Self>,
        request: Request<Incoming>,
    ) -> Result<Response<String>, Infallible> {
        let (head, body) = request.into_parts();
        if head.uri.path() != "/token" {
            return Ok(Response::new(self.discovery_and_keys().to_string()));
        }
        let form = fields(&body.collect().await.expect("a body").to_bytes());
        let basic = format!("Basic {}", STANDARD.encode("console:se%2Fcret"));
        let is_client = head.headers["authorization"] == basic;
        let tokens = self.tokens(&form).filter(|_| is_client);
        let status = if tokens.is_some() { 200 } else { 400 };
        let body = tokens.unwrap_or_else(|| json!({"error": "invalid_grant"}));
        let response = Response::builder().status(status).body(body.to_string());
        Ok(response.expect("a response"))
    }

    fn discovery_and_keys(&self) -> Value {
        let (x, y) = self.key.public_key_raw()[1..].split_at(32);
        let (x, y) = (URL_SAFE_NO_PAD.encode(x), URL_SAFE_NO_PAD.encode(y));
        json!({
            "issuer": self.issuer,
            "authorization_endpoint": format!("{}/authorize?tenant=a", self.issuer),
            "token_endpoint": format!("{}/token", self.issuer),
            "jwks_uri": self.issuer,
            "keys": [{"kty": "EC", "crv": "P-256", "x": x, "y": y}],
        })
    }

    /// Codes and refresh tokens work once. A refreshed token has fewer groups, and is shorter.
    fn tokens(&self, form: &Fields) -> Option<Value> {
        let mut grants = self.grants.lock().ok()?;
        let grant = form.get("code").or(form.get("refresh_token"))?;
        let (request, mut claims) = grants.remove(grant)?;
        if form["grant_type"] == "authorization_code" {
            let challenge = digest(&SHA256, form["code_verifier"].as_bytes());
            if request["code_challenge"] != URL_SAFE_NO_PAD.encode(challenge)
                || request["redirect_uri"] != form["redirect_uri"]
            {
                return None;
            }
        }
        let key = EncodingKey::from_ec_der(&self.key.serialize_der());
        let id_token = encode(&Header::new(Algorithm::ES256), &claims, &key).ok()?;
        let refresh_token = format!("{grant}; next");
        claims["groups"] = json!(["growth"]);
        grants.insert(refresh_token.clone(), (request, claims));
        Some(json!({"id_token": id_token, "refresh_token": refresh_token}))
    }

    /// Plays the user at the provider's page, and returns the path that the browser is sent to.
    async fn authorize(&self, browser: &mut Browser, changes: Value) -> Result<String> {
        let reply = browser.get("/auth/oidc/start").await?;
        let page = format!("{}/authorize?", self.issuer);
        let query = reply.header("location").strip_prefix(&page);
        let request = fields(query.with_context(|| format!("{reply:?}"))?.as_bytes());
        for (name, expected) in [
            ("tenant", "a"),
            ("response_type", "code"),
            ("client_id", "console"),
            ("scope", "openid profile email"),
            ("code_challenge_method", "S256"),
        ] {
            assert_eq!(request[name], expected);
        }
        let mut claims = json!({
            "iss": self.issuer,
            "aud": "console",
            "exp": get_current_timestamp() + 600,
            "sub": "ann",
            "nonce": request["nonce"],
            "groups": ["growth"],
        });
        for (name, value) in changes.as_object().context("not an object")? {
            claims[name] = value.clone();
        }
        let path = request["redirect_uri"].strip_prefix(&browser.url);
        let (path, state) = (path.context("a foreign callback")?, &request["state"]);
        let code = format!("code-{state}");
        let callback = format!("{path}?code={code}&state={state}");
        let mut grants = self.grants.lock().expect("no panic");
        grants.insert(code, (request, claims));
        Ok(callback)
    }
}

fn fields(form: &[u8]) -> Fields {
    form_urlencoded::parse(form).into_owned().collect()
}

async fn outcome(browser: &mut Browser, callback: &str) -> Result<String> {
    let reply = browser.get(callback).await?;
    assert_eq!(reply.status, 303);
    Ok(reply.header("location").replace("/?sign_in=", ""))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_browser_signs_in_with_a_code_and_renews_its_token() -> Result<()> {
    let provider = Provider::start().await?;
    let directory = TempDir::new()?;
    let secret = write_file(directory.path(), "secret", "se/cret\n")?;
    let (mut server, _password) = launch_with_auth(&[
        &format!("--oidc-issuer={}", provider.issuer),
        &format!("--oidc-client-secret-file={secret}"),
        "--oidc-client-id=console",
        "--oidc-audience=console",
        "--oidc-role=growth=marketer",
    ])?;
    let ann = &mut Browser::of(server.process())?;
    assert_eq!(ann.get("/auth/session").await?.json()?["oidc"], true);
    failed_attempts(&provider, ann).await?;

    // So many groups do not fit into one cookie.
    let groups = json!({"groups": ["growth", "g".repeat(4_000)]});
    let callback = provider.authorize(ann, groups).await?;
    assert_eq!(outcome(ann, &callback).await?, "ok");
    assert_eq!(ann.cookies.len(), 3, "{:?}", ann.cookies.keys());
    let caller = ann.call(WHO_AM_I, json!({})).await?;
    assert_eq!(caller["actor"], "oidc:ann");
    assert_eq!(caller["grant"]["role"], "marketer");
    assert_eq!(outcome(ann, &callback).await?, "expired");

    for _ in 0..2 {
        let renewed = ann.call("/auth/refresh", json!({})).await?;
        assert_eq!(renewed["signedIn"], true);
        assert_eq!(ann.cookies.len(), 2, "{:?}", ann.cookies.keys());
        assert_eq!(ann.call(WHO_AM_I, json!({})).await?["actor"], "oidc:ann");
    }
    provider.grants.lock().expect("no panic").clear();
    let renewed = ann.call("/auth/refresh", json!({})).await?;
    assert_eq!(renewed["signedIn"], false);
    ann.call("/auth/sign-out", json!({})).await?;
    assert!(ann.cookies.is_empty());
    Ok(())
}

async fn failed_attempts(provider: &Provider, browser: &mut Browser) -> Result<()> {
    for (changes, expected) in [
        (json!({"groups": ["sales"]}), "no_role"),
        (json!({"nonce": "other"}), "rejected"),
        (json!({"aud": "other"}), "rejected"),
        (json!({"exp": 1}), "rejected"),
    ] {
        let callback = provider.authorize(browser, changes).await?;
        assert_eq!(outcome(browser, &callback).await?, expected);
        ensure!(browser.cookies.is_empty(), "{:?}", browser.cookies);
    }
    let callback = provider.authorize(browser, json!({})).await?;
    let declined = callback.replace("?code=", "?error=");
    assert_eq!(outcome(browser, &declined).await?, "rejected");

    // A code is useless in another browser, even with that browser's own state.
    let first = provider.authorize(browser, json!({})).await?;
    let other = &mut browser.another();
    assert_eq!(outcome(other, &first).await?, "expired");
    let second = provider.authorize(other, json!({})).await?;
    assert_eq!(outcome(other, &first).await?, "expired");
    let (code, _) = first.split_once('&').context("no state")?;
    let (_, state) = second.split_once('&').context("no state")?;
    let mixed = format!("{code}&{state}");
    assert_eq!(outcome(other, &mixed).await?, "rejected");
    Ok(())
}
