//! Sign-in through WeCom admits only enabled staff users of the app that an admin has trusted.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use serde_json::{Value, json};
use tagma_fake_channels::{
    Server,
    wecom::{AGENT_ID, AGENT_TICKET, CORP_ID, SECRET, Wecom},
};

use super::client::{Browser, COUNT, PASSWORD, WHO_AM_I, launch_with_auth, sign_in};

const SAVE: &str = "/api/tagma.access.v1.SidebarService/SaveSidebar";
const LOGIN: &str = "/api/tagma.access.v1.SidebarService/LoginWithWecom";
const SIGN: &str = "/api/tagma.access.v1.SidebarService/SignSidebarPage";
const ACCESS: &str = "/api/tagma.access.v1.AccessService";

const CONTACTS: &str = "identifier: external_userid
normalize: trim
priority: 1
---
table: contacts
kind: attributes
identifiers: {external_userid: id}
columns: {staff: text}
";

#[tokio::test(flavor = "multi_thread")]
async fn only_staff_of_the_trusted_app_sign_in() -> Result<()> {
    let wecom = Server::start(Wecom::default());
    let (mut server, _password) = launch_with_auth(&["--channel-hosts=127.0.0.1"])?;
    let admin = &mut Browser::of(server.process())?;
    sign_in(admin, "admin").await?;
    let types = server.file("types.yaml", CONTACTS)?;
    let client = server
        .client()
        .with_token(admin.cookies.values().next().map(String::as_str));
    client.ask(&["apply", "-f", &types])?;
    for name in ["amy", "left", "outsider"] {
        let user = json!({"name": name, "password": PASSWORD, "grant": {"role": "staff"}});
        admin.call(&format!("{ACCESS}/CreateUser"), user).await?;
    }
    admin
        .call(
            &format!("{ACCESS}/UpdateUser"),
            json!({"name": "left", "disabled": true}),
        )
        .await?;
    wecom.state().staff = ["Amy", "left", "admin", "unknown"]
        .map(str::to_owned)
        .into();

    let settings = json!({"settings": {
        "channel": "app", "identifier": "external_userid", "verification": "abc123",
    }});
    let revision = save_channel(admin, &wecom.url(), AGENT_ID + 1, json!(0)).await?;
    let failed = admin.post(SAVE, settings.clone()).await?;
    assert!(failed.text().contains("correct `agent_id`"), "{failed:?}");
    assert_eq!(start(admin).await?, "/wecom?outcome=off");
    serves_what_wecom_needs_first(admin).await?;
    let revision = save_channel(admin, &wecom.url(), AGENT_ID, revision).await?;
    assert_eq!(
        admin.call(SAVE, settings.clone()).await?["trustedDomain"],
        "crm.example.com"
    );

    let phone = &mut admin.another();
    assert_eq!(phone.get("/WW_verify_abc123.txt").await?.text(), "abc123");
    assert_eq!(phone.get("/WW_verify_other.txt").await?.status, 404);
    assert_eq!(visit(phone, &wecom, "Amy").await?, "ok");
    assert_eq!(phone.call(WHO_AM_I, json!({})).await?["actor"], "amy");
    assert_eq!(
        phone.post(COUNT, json!({"expr": "TRUE"})).await?.status,
        403
    );
    assert_eq!(
        phone.post(LOGIN, json!({"code": "code"})).await?.status,
        401
    );
    signs_only_its_page(phone).await?;
    assert_eq!(wecom.count("/ticket/get"), 1);

    for (visitor, expected) in [
        ("unknown", "no_user"),
        ("left", "no_user"),
        ("admin", "no_user"),
        ("outsider", "rejected"),
    ] {
        assert_eq!(visit(phone, &wecom, visitor).await?, expected, "{visitor}");
        assert!(phone.cookies.is_empty(), "{visitor}");
    }

    links_replace_names(admin, &wecom, settings).await?;

    // A valid code is useless in a browser that did not start the sign-in.
    issue_code(&wecom, "Amy");
    phone.get("/auth/wecom/callback?code=code").await?;
    assert!(phone.cookies.is_empty());

    // An edit of the channel does not pass the trust on to another server.
    let other = Server::start(Wecom::default());
    let revision = save_channel(admin, &other.url(), AGENT_ID, revision).await?;
    assert_eq!(start(phone).await?, "/wecom?outcome=off");
    assert_eq!(
        phone.post(LOGIN, json!({"code": "code"})).await?.status,
        503
    );
    assert_eq!(other.count("/auth/getuserinfo"), 0);

    save_channel(admin, &wecom.url(), AGENT_ID, revision).await?;
    let mut statuses = Vec::new();
    for _ in 0..40 {
        statuses.push(phone.post(LOGIN, json!({"code": "wrong"})).await?.status);
    }
    assert!(
        statuses[0] == 401 && statuses.contains(&429),
        "{statuses:?}"
    );
    admin.call(SAVE, json!({})).await?;
    assert_eq!(admin.get("/WW_verify_abc123.txt").await?.status, 404);
    Ok(())
}

/// WeCom verifies the domain before the test of the app can pass.
async fn serves_what_wecom_needs_first(admin: &mut Browser) -> Result<()> {
    assert_eq!(admin.get("/WW_verify_abc123.txt").await?.text(), "abc123");
    for (path, allows_bridge) in [("/wecom", true), ("/tags", false)] {
        let page = admin.get(path).await?;
        let policy = page.header("content-security-policy");
        assert!(policy.starts_with("default-src 'self';"), "{policy}");
        assert_eq!(policy.contains("wxwork:"), allows_bridge, "{policy}");
    }
    Ok(())
}

/// The user `amy` is not the employee `Amy`.
async fn links_replace_names(
    admin: &mut Browser,
    wecom: &Server<Wecom>,
    mut settings: Value,
) -> Result<()> {
    let phone = &mut admin.another();
    let update = format!("{ACCESS}/UpdateUser");
    let link = |id: &str| json!({"name": "amy", "wecomUserId": id});
    admin.call(&update, link("Unknown")).await?;
    assert_eq!(visit(phone, wecom, "Amy").await?, "no_user");
    assert_eq!(visit(phone, wecom, "unknown").await?, "ok");
    assert_eq!(phone.call(WHO_AM_I, json!({})).await?["actor"], "amy");
    admin.call(&update, link("")).await?;
    settings["settings"]["linkedOnly"] = json!(true);
    admin.call(SAVE, settings).await?;
    assert_eq!(visit(phone, wecom, "Amy").await?, "no_user");
    admin.call(&update, link("amy")).await.map(drop)
}

/// Returns the new revision.
async fn save_channel(
    admin: &mut Browser,
    url: &str,
    agent: u64,
    revision: Value,
) -> Result<Value> {
    let settings = json!({"corp_id": CORP_ID, "agent_id": agent, "endpoint": url});
    let channel = json!({
        "channel": "app", "kind": "wecom_staff", "address": "contacts.staff", "settings": settings,
    });
    let request = json!({
        "json": channel.to_string(), "revision": revision, "secrets": {"secret": SECRET},
    });
    let saved = admin
        .call("/api/tagma.delivery.v1.ChannelService/SaveChannel", request)
        .await?;
    Ok(saved["channel"]["revision"].clone())
}

/// Where a sign-in sends the browser, which does not follow.
async fn start(browser: &mut Browser) -> Result<String> {
    Ok(browser
        .get("/auth/wecom/start")
        .await?
        .header("location")
        .to_owned())
}

fn issue_code(wecom: &Server<Wecom>, visitor: &str) {
    wecom
        .state()
        .sign_in_codes
        .insert("code".to_owned(), visitor.to_owned());
}

/// Acts as WeCom's authorization page, and returns the outcome of the sign-in.
async fn visit(phone: &mut Browser, wecom: &Server<Wecom>, visitor: &str) -> Result<String> {
    let url = reqwest::Url::parse(&start(phone).await?)?;
    let query = BTreeMap::from_iter(url.query_pairs().into_owned());
    assert_eq!(query["appid"], CORP_ID);
    issue_code(wecom, visitor);
    let path = query["redirect_uri"]
        .strip_prefix(phone.url.as_str())
        .context("another site")?;
    let reply = phone
        .get(&format!("{path}?code=code&state={}", query["state"]))
        .await?;
    Ok(reply.header("location").replace("/wecom?outcome=", ""))
}

async fn signs_only_its_page(phone: &mut Browser) -> Result<()> {
    let url = "https://crm.example.com/wecom?outcome=ok";
    let signed = phone.call(SIGN, json!({"url": url})).await?;
    let field = |name: &str| signed[name].as_str().unwrap_or_default().to_owned();
    let text = format!(
        "jsapi_ticket={AGENT_TICKET}&noncestr={}&timestamp={}&url={url}",
        field("nonce"),
        field("timestampSeconds")
    );
    let hash = digest(&SHA1_FOR_LEGACY_USE_ONLY, text.as_bytes());
    let hex = Vec::from_iter(hash.as_ref().iter().map(|byte| format!("{byte:02x}")));
    assert_eq!(field("signature"), hex.concat());
    let other = json!({"url": "https://crm.example.com/shop?to=/wecom"});
    phone.post(SIGN, other).await?.fails(400, "only the page")
}
