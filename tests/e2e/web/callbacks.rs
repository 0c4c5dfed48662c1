//! Callbacks and unsubscribe pages work without a sign-in, on a server that requires one.

use anyhow::Result;
use serde_json::{Value, json};
use tagma_fake_channels::{
    aliyun_sms,
    smtp::{Mail, reports},
    webhook::{SECRET, Webhook, signed_headers},
};
use tagma_tests::harness::write_file;

use super::client::{Browser, launch_with_auth, sign_in};

const SAVE: &str = "/api/tagma.delivery.v1.ChannelService/SaveChannel";
const CONSENT: &str = "/api/tagma.delivery.v1.ChannelService/GetConsent";

#[tokio::test(flavor = "multi_thread")]
async fn a_signed_callback_opts_out_without_a_sign_in() -> Result<()> {
    let hook = tagma_fake_channels::Server::start(Webhook::default());
    let secrets = tempfile::tempdir()?;
    let secret = write_file(secrets.path(), "secret", SECRET)?;
    let allowed = format!("--channel-secret-dirs={}", secrets.path().display());
    let (mut server, _password) = launch_with_auth(&["--channel-hosts=127.0.0.1", &allowed])?;
    let mut admin = Browser::of(server.process())?;
    sign_in(&mut admin, "admin").await?;
    let settings = json!({"url": hook.url(), "secret": format!("file:{secret}")});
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
    replies_and_complaints_opt_out(&mut admin, &hook.url(), &settings["secret"]).await?;
    let unknown = service.post("/callbacks/other", json!({})).await?;
    unknown.fails(404, "not_found")?;

    let page = service.get("/unsubscribe/token").await?;
    page.fails(200, "<form method=\"post\">")?;
    assert!(page.text().contains("退订") && page.text().contains("Unsubscribe"));
    // A page without a referrer posts its form with this origin.
    let one_click = service
        .post_request("/unsubscribe/token", "application/x-www-form-urlencoded")
        .header("origin", "null")
        .header("host", "links.test")
        .body("List-Unsubscribe=One-Click");
    service.send(one_click).await?.fails(404, "not valid")
}

/// `secret` refers to [`SECRET`]. No channel calls its service.
async fn replies_and_complaints_opt_out(
    admin: &mut Browser,
    url: &str,
    secret: &Value,
) -> Result<()> {
    let sms = json!({
        "endpoint": url, "access_key_id": secret, "access_key_secret": secret,
        "sign_name": "shop", "callback_token": secret,
    });
    let email = json!({
        "host": "127.0.0.1", "port": url.rsplit(':').next(), "security": "none",
        "from": "news@shop.example", "callback_token": secret,
    });
    for (name, kind, settings) in [
        ("sms", "aliyun_sms", &sms),
        ("sms2", "aliyun_sms", &sms),
        ("mail", "email", &email),
    ] {
        let channel = json!({"channel": name, "kind": kind, "settings": settings, "address": "to"});
        admin
            .call(SAVE, json!({"json": channel.to_string()}))
            .await?;
    }
    let mut service = admin.another();
    let check = service
        .get(&format!("/callbacks/sms?token={SECRET}"))
        .await?;
    assert_eq!(
        check.json()?,
        json!({"code": 0, "msg": "成功"}),
        "{check:?}"
    );
    let check = service.get("/callbacks/sms?token=other").await?;
    check.fails(400, "token is not valid")?;

    let (phone, to) = ("13800000000", "ann@example.com".to_owned());
    let mail = Mail {
        data: format!("To: {to}\r\n\r\n"),
        to,
        ..Mail::default()
    };
    for (receiver, body, channel, address, status) in [
        (
            "sms",
            aliyun_sms::reply(phone, "Ｒ。"),
            "sms2",
            phone,
            "opted_out",
        ),
        (
            "mail",
            reports::dsn(&mail, "5.2.2"),
            "mail",
            &mail.to,
            "none",
        ),
        (
            "mail",
            reports::ses_complaint(&mail),
            "mail",
            &mail.to,
            "opted_out",
        ),
    ] {
        let path = format!("/callbacks/{receiver}?token={SECRET}");
        let request = service.post_request(&path, "text/plain").body(body);
        let reply = service.send(request).await?;
        assert_eq!(reply.status, 200, "{reply:?}");
        let query = json!({"channel": channel, "address": address});
        assert_eq!(admin.call(CONSENT, query).await?["status"], status);
    }
    Ok(())
}
