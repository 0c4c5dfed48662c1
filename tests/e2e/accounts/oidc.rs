//! OIDC tokens of a mock provider on loopback.

use std::{convert::Infallible, future::ready};

use anyhow::Result;
use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};
use hyper::{Response, server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use jsonwebtoken::{Algorithm, EncodingKey, Header, encode, get_current_timestamp};
use rcgen::{KeyPair, PKCS_ECDSA_P256_SHA256};
use serde_json::json;
use tokio::net::TcpListener;

use super::shell::{Shell, column, start};

/// Serves one document as both the discovery document and the key set; returns the issuer.
async fn start_provider(key: &KeyPair) -> Result<String> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let issuer = format!("http://{}", listener.local_addr()?);
    let (x, y) = key.public_key_raw()[1..].split_at(32);
    let (x, y) = (URL_SAFE_NO_PAD.encode(x), URL_SAFE_NO_PAD.encode(y));
    let keys = json!([{"kty": "EC", "crv": "P-256", "x": x, "y": y}]);
    let document = json!({"issuer": issuer, "jwks_uri": issuer, "keys": keys}).to_string();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let body = document.clone();
            let respond = move |_| ready(Ok::<_, Infallible>(Response::new(body.clone())));
            let connection = TokioIo::new(stream);
            tokio::spawn(http1::Builder::new().serve_connection(connection, service_fn(respond)));
        }
    });
    Ok(issuer)
}

#[tokio::test(flavor = "multi_thread")]
async fn groups_of_an_oidc_token_are_mapped_to_a_role() -> Result<()> {
    let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
    let issuer = start_provider(&key).await?;
    let flags = format!("--oidc-issuer {issuer} --oidc-audience tagma --oidc-role growth=marketer");
    let (server, password) = start(&Vec::from_iter(flags.split(' ')))?;
    let admin = Shell::new(server.client().endpoint())?.logged_in("admin", &password)?;
    let signing_key = EncodingKey::from_ec_der(&key.serialize_der());
    let holder = |audience: &str, group: &str, exp: u64| -> Result<Shell> {
        let claims =
            json!({"iss": issuer, "aud": audience, "exp": exp, "sub": "admin", "groups": [group]});
        admin.with_token(&encode(
            &Header::new(Algorithm::ES256),
            &claims,
            &signing_key,
        )?)
    };
    let later = get_current_timestamp() + 600;

    // The subject has the name of a local user, and gets nothing from that.
    let marketer = holder("tagma", "growth", later)?;
    assert_eq!(marketer.ok("whoami")?["grant"]["role"], "marketer");
    assert_eq!(marketer.ok("count TRUE")?["count"], 0);
    assert!(column(&marketer.ok("token list --all")?["tokens"], "id")?.is_empty());
    marketer.fails("token create mine", "only a local user")?;
    marketer.fails("user list", "permission_denied")?;
    let denied = admin.ok("audit list --action ListUsers")?;
    assert_eq!(column(&denied["records"], "actor")?, ["oidc:admin"]);

    holder("tagma", "sales", later)?.fails("whoami", "permission_denied")?;
    holder("other", "growth", later)?.fails("whoami", "audience")?;
    holder("tagma", "growth", 1)?.fails("whoami", "expired")
}
