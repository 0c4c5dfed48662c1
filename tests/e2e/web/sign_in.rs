//! Sign-in by password over TLS, and the guard behind the HTTP port.

use std::fs;

use anyhow::{Context, Result, ensure};
use reqwest::Certificate;
use serde_json::json;
use tagma_tests::harness::Authority;
use tempfile::TempDir;

use super::client::{Browser, COUNT, PASSWORD, WHO_AM_I, launch_with_auth, sign_in};

const ACCESS: &str = "/api/tagma.access.v1.AccessService";

#[tokio::test(flavor = "multi_thread")]
async fn a_cookie_carries_a_session_through_the_same_guard_as_grpc() -> Result<()> {
    let directory = TempDir::new()?;
    let authority = Authority::new(directory.path(), "ca")?;
    let flags = authority.issue("server")?.client_port_flags();
    let flags: Vec<&str> = flags.iter().map(String::as_str).collect();
    let (mut server, _password) = launch_with_auth(&flags)?;
    let root = Certificate::from_pem(&fs::read(authority.path())?)?;
    let client = crate::http_client::builder().tls_certs_only([root]);
    let admin = &mut Browser::with_client(server.process(), client)?;
    ensure!(admin.url.starts_with("https://"));

    let reply = sign_in(admin, "admin").await?;
    assert_eq!(reply.json()?, json!({"signedIn": true}));
    let cookie = reply.header("set-cookie");
    ensure!(cookie.starts_with("__Host-tagma_"), "{cookie}");
    ensure!(cookie.contains("; Path=/; HttpOnly; SameSite=Lax; Secure; Max-Age=43"));
    assert_eq!(admin.get("/auth/session").await?.json()?["actor"], "admin");

    without_credentials(&mut admin.another()).await?;
    permissions_and_audit(admin).await?;

    // Signing out revokes the session, so a copy of the cookie is worthless.
    let mut copy = admin.another();
    copy.cookies = admin.cookies.clone();
    admin.call("/auth/sign-out", json!({})).await?;
    assert!(admin.cookies.is_empty());
    let reply = copy.post(WHO_AM_I, json!({})).await?;
    reply.fails(401, "token_revoked")?;
    assert_eq!(copy.get("/auth/session").await?.json()?["signedIn"], false);

    copy.url = copy.url.replace("https:", "http:");
    copy.get("/").await?.fails(400, "requires TLS")
}

async fn without_credentials(browser: &mut Browser) -> Result<()> {
    let session = json!({"authentication": true, "oidc": false, "signedIn": false, "actor": ""});
    assert_eq!(browser.get("/auth/session").await?.json()?, session);
    let reply = browser.post(COUNT, json!({"expr": "TRUE"})).await?;
    reply.fails(401, "credentials_missing")?;
    // The error reaches a client that is still sending a large body.
    let request = browser.post_request(COUNT, "application/proto");
    let reply = browser.send(request.body(vec![0_u8; 8 << 20])).await?;
    reply.fails(401, "credentials_missing")?;

    let valid = json!({"user": "admin", "password": PASSWORD});
    let request = browser.json_request("/auth/sign-in", &valid);
    let reply = browser
        .send(request.header("origin", "https://other.test"))
        .await?;
    reply.fails(403, "other web sites")?;
    let request = browser.post_request("/auth/sign-in", "text/plain");
    let reply = browser.send(request.body(valid.to_string())).await?;
    reply.fails(415, "application/json")?;
    let reply = browser.post("/auth/sign-in", json!({"user": 1})).await?;
    reply.fails(400, "`user` and `password`")?;
    browser.get("/auth/sign-out").await?.fails(405, "POST")?;

    let wrong = json!({"user": "nobody", "password": PASSWORD});
    for _ in 0..5 {
        let reply = browser.post("/auth/sign-in", wrong.clone()).await?;
        reply.fails(401, "credentials_invalid")?;
    }
    let reply = browser.post("/auth/sign-in", wrong).await?;
    reply.fails(429, "login_throttled")?;
    ensure!(reply.header("retry-after").parse::<u64>()? > 0);
    assert!(browser.cookies.is_empty());
    Ok(())
}

async fn permissions_and_audit(admin: &mut Browser) -> Result<()> {
    let user = json!({"name": "ann", "password": PASSWORD, "grant": {"role": "staff"}});
    admin.call(&format!("{ACCESS}/CreateUser"), user).await?;
    let ann = &mut admin.another();
    sign_in(ann, "ann").await?;
    // Headers that only nodes may send are ignored.
    let request = ann.json_request(COUNT, &json!({"expr": "TRUE"}));
    let request = request.header("tagma-forwarded", "1");
    // So is the header of a proxy that is not trusted.
    let request = request.header("x-forwarded-for", "192.0.2.1");
    let reply = ann
        .send(request.header("tagma-client-address", "127.9.9.9"))
        .await?;
    reply.fails(403, "permission_denied")?;

    let audit = "/api/tagma.access.v1.AuditService/ListAuditRecords";
    let denied = admin
        .call(audit, json!({"actor": "ann", "category": "denied"}))
        .await?;
    let record = &denied["records"][0];
    assert_eq!(record["action"], "SegmentService/Count");
    assert_eq!(record["address"], "127.0.0.1");
    assert_eq!(record["requestId"], reply.header("x-request-id"));

    // A bearer token takes precedence over a cookie.
    let token = json!({"name": "crm", "grant": {"role": "service"}});
    let created = admin.call(&format!("{ACCESS}/CreateToken"), token).await?;
    let secret = created["secret"].as_str().context("no secret")?;
    let request = ann.json_request(WHO_AM_I, &json!({})).bearer_auth(secret);
    assert_eq!(ann.send(request).await?.json()?["actor"], "token:crm");
    Ok(())
}
