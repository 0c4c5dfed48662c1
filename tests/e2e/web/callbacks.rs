//! Callbacks and unsubscribe pages work without a sign-in, on a server that requires one.

use anyhow::Result;
use serde_json::json;
use tagma_fake_channels::webhook::{SECRET, Webhook, signed_headers};

use super::client::{Browser, launch_with_auth, sign_in};

const SAVE: &str = "/api/tagma.delivery.v1.ChannelService/SaveChannel";
const CONSENT: &str = "/api/tagma.delivery.v1.ChannelService/GetConsent";

#[tokio::test(flavor = "multi_thread")]
async fn a_signed_callback_opts_out_without_a_sign_in() -> Result<()> {
    let hook = tagma_fake_channels::Server::start(Webhook::default());
    let secrets = tempfile::tempdir()?;
    let secret = secrets.path().join("secret");
    std::fs::write(&secret, SECRET)?;
    let allowed = format!("--channel-secret-dirs={}", secrets.path().display());
    let (mut server, _password) = launch_with_auth(&["--channel-hosts=127.0.0.1", &allowed])?;
    let mut admin = Browser::of(server.process())?;
    sign_in(&mut admin, "admin").await?;
    let settings = json!({"url": hook.url(), "secret": format!("file:{}", secret.display())});
    let channel = json!({"channel": "回调", "kind": "webhook", "settings": settings});
    let save = json!({"json": channel.to_string()});
    admin.call(SAVE, save).await?;

    let mut service = admin.another();
    let body = json!({"events": [{"type": "opt_out", "address": "a1"}]}).to_string();
    for (signed, status, consent) in [("{}", 400, "none"), (body.as_str(), 200, "opted_out")] {
        let mut request = service.post_request("/callbacks/回调", "application/json");
        for (name, value) in signed_headers("message", signed.as_bytes()) {
            request = request.header(name, value);
        }
        let reply = service.send(request.body(body.clone())).await?;
        assert_eq!(reply.status, status, "{reply:?}");
        let query = json!({"channel": "回调", "address": "a1"});
        assert_eq!(admin.call(CONSENT, query).await?["status"], consent);
    }
    let unknown = service.post("/callbacks/other", json!({})).await?;
    unknown.fails(404, "not_found")?;

    let page = service.get("/unsubscribe/token").await?;
    page.fails(200, "<form method=\"post\">")?;
    assert!(page.text().contains("退订") && page.text().contains("Unsubscribe"));
    // A page without a referrer posts its form with this origin.
    let one_click = service
        .post_request("/unsubscribe/token", "application/x-www-form-urlencoded")
        .header("origin", "null")
        .body("List-Unsubscribe=One-Click");
    service.send(one_click).await?.fails(404, "not valid")
}
