//! How each of the kinds classifies timeouts, rate limits, expired tokens and wrong secrets.

use serde_json::json;
use tagma_channels::{Channel, ChannelError, Mode};
use tagma_fake_channels::{
    Fault, Response, Server, Service,
    ads::{MetaAds, OceanEngine, TencentAds},
    wechat::{TEMPLATE_ID, Wechat},
    wecom::Wecom,
};

use super::accounts::{assert_delayed, fatal, open};
use crate::support::{batch, change};

/// Sends a batch, or adds a member to `set`.
async fn write(channel: &dyn Channel, set: Option<&str>, key: &str) -> Result<(), ChannelError> {
    if let Some(set) = set {
        let mut change = change(key, &["ann"], &[]);
        change.add[0].staff = Some("ann".to_owned());
        return channel.change_set(set, &change).await.map(drop);
    }
    let recipients = &["ann", "bob"][..channel.limits().people_per_call.min(2)];
    let content = [
        ("text", "Hi"),
        ("template_id", TEMPLATE_ID),
        ("data.thing1", "Hi"),
    ];
    channel
        .send(&batch(key, recipients, &content))
        .await
        .map(drop)
}

/// Injects each fault into the call to `path`. `ready` runs after a set is created.
async fn check<S: Service>(kind: &str, service: S, path: &str, ready: fn(&mut S)) {
    let server = Server::start(service);
    let channel = open(kind, &server, json!({}));
    channel.test().await.expect(kind);
    assert_eq!(server.count(path), 0, "{kind}: a test writes nothing");
    let mut set = None;
    if tagma_channels::kind(kind).expect(kind).mode == Mode::Sync {
        set = Some(channel.prepare_set("vip").await.expect(kind));
        ready(&mut server.state());
    }
    let set = set.as_deref();

    let impatient = open(kind, &server, json!({"timeout_ms": 3_000}));
    let gateway = Response::json(&json!({"message": "bad gateway"})).with_status(502);
    let faults = [
        Fault::TimeoutAfter,
        Fault::DisconnectBefore,
        Fault::Respond(gateway),
    ];
    for (calls, fault) in (1..).zip(faults) {
        server.inject(path, fault.clone());
        let result = write(&*impatient, set, &format!("key{calls}")).await;
        assert!(
            matches!(result, Err(ChannelError::Unknown(_))),
            "{kind}, {fault:?}: {result:?}"
        );
        assert!(
            !format!("{result:?}").contains("token"),
            "{kind}: {result:?}"
        );
        assert_eq!(
            server.count(path),
            calls,
            "{kind}: the call is not repeated"
        );
    }

    server.inject(path, Fault::RateLimit);
    assert_delayed(write(&*channel, set, "limited").await);

    server.inject(path, Fault::ExpireTokens);
    let result = write(&*channel, set, "expired").await;
    let has_fixed_token = kind.ends_with("_ads") || kind == "ocean_engine";
    let setting = if has_fixed_token {
        assert!(fatal(result).contains("store a new one"), "{kind}");
        "access_token"
    } else {
        assert_eq!(
            (result, server.count(path)),
            (Ok(()), 6),
            "{kind}: the token is renewed"
        );
        let busy = Response::json(&json!({"errcode": -1}));
        server.inject(path, Fault::Respond(busy));
        let result = write(&*channel, set, "busy").await;
        assert!(
            matches!(result, Err(ChannelError::Unknown(_))),
            "{kind}: {result:?}"
        );
        "secret"
    };

    let wrong = open(kind, &server, json!({setting: "env:TAGMA_SECRET_WRONG"}));
    assert!(
        fatal(wrong.test().await).contains(&format!("`{setting}`")),
        "{kind}"
    );
    assert!(
        fatal(write(&*wrong, set, "wrong").await).contains(setting),
        "{kind}"
    );
}

#[tokio::test]
async fn every_kind_classifies_faults() {
    let corporation = || {
        let mut wecom = Wecom::default();
        wecom.add_contacts("ann", &["ann", "bob"]);
        wecom
    };
    let account = || Wechat::with_followers(&["ann", "bob"]);
    // Concurrently, because each waits for a timeout.
    tokio::join!(
        check("wecom_tags", corporation(), "mark_tag", |_| {}),
        check("wecom_message", corporation(), "add_msg_template", |_| {}),
        check("wecom_staff", corporation(), "message/send", |_| {}),
        check("wechat_tags", account(), "batchtagging", |_| {}),
        check("wechat_mass", account(), "mass/send", |_| {}),
        check("wechat_template", account(), "template/send", |_| {}),
        check("miniprogram_subscribe", account(), "subscribe/send", |_| {}),
        check("tencent_ads", TencentAds::default(), "files/add", |_| {}),
        check("ocean_engine", OceanEngine::default(), "update/", |s| s
            .quotas
            .advance(3_600)),
        check("meta_ads", MetaAds::default(), "users", |_| {}),
    );
}

#[tokio::test]
async fn a_failed_token_request_sends_nothing_and_a_wrong_secret_is_tried_once() {
    let server = Server::start(Wecom::default());
    let message = batch("key", &["ann"], &[("text", "Hi")]);
    server.inject("gettoken", Fault::DisconnectAfter);
    let result = open("wecom_message", &server, json!({}))
        .send(&message)
        .await;
    assert!(
        matches!(result, Err(ChannelError::Retry { .. })),
        "{result:?}"
    );

    let wrong = open(
        "wecom_message",
        &server,
        json!({"secret": "env:TAGMA_SECRET_WRONG"}),
    );
    let (first, second) = tokio::join!(wrong.send(&message), wrong.send(&message));
    assert_eq!(fatal(first), fatal(second));
    assert_eq!((server.count("gettoken"), server.calls().len()), (2, 2));
}
