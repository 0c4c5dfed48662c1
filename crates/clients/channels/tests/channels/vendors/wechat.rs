//! Official Account tags, mass and template messages, and Mini Program subscribe messages.

use serde_json::json;
use tagma_channels::{ChannelError, SetChanged, Status::Accepted};
use tagma_fake_channels::{
    Fault, Response, Server,
    wechat::{FORBIDDEN_WORD, TEMPLATE_ID, Wechat},
};

use super::accounts::{assert_delayed, fatal, open};
use crate::support::{batch, change, failed, rejected};

fn account() -> Server<Wechat> {
    Server::start(Wechat::with_followers(&["ann", "bob", "cat", "dan"]))
}

#[tokio::test]
async fn one_bad_follower_does_not_keep_the_others_from_being_tagged() {
    for (rejects_whole_calls, reasons) in [
        (false, ["rejected", "rejected"]),
        (true, ["not_following", "too_many_tags"]),
    ] {
        let server = account();
        server.state().rejects_whole_calls = rejects_whole_calls;
        server
            .state()
            .followers
            .insert("full".to_owned(), (1..=20).collect());
        let channel = open("wechat_tags", &server, json!({}));
        let tag = channel.prepare_set("高价值").await.unwrap();
        assert_eq!(channel.prepare_set("高价值").await.unwrap(), tag);

        let first = change("first", &["ann", "stranger", "bob", "full", "cat"], &[]);
        let changed = channel.change_set(&tag, &first).await.unwrap();
        assert_eq!(
            changed.failed_adds,
            [(1, reasons[0].to_owned()), (3, reasons[1].to_owned())]
        );
        assert_eq!(server.state().tagged(100), ["ann", "bob", "cat"]);

        let second = change("second", &["dan"], &["ann"]);
        assert_eq!(
            channel.change_set(&tag, &second).await,
            Ok(SetChanged::default())
        );
        assert_eq!(server.state().tagged(100), ["bob", "cat", "dan"]);

        server.state().followers.remove("bob");
        let changed = channel
            .change_set(&tag, &change("third", &[], &["bob", "cat"]))
            .await;
        assert_eq!(
            changed.unwrap().failed_removes.is_empty(),
            rejects_whole_calls
        );
        assert_eq!(server.state().tagged(100), ["dan"]);
        assert!(fatal(channel.prepare_set(&"长".repeat(11)).await).contains("shorten `set`"));
    }
}

#[tokio::test]
async fn a_repeated_mass_message_arrives_once() {
    let server = account();
    let channel = open("wechat_mass", &server, json!({}));
    let message = batch(&"k".repeat(32), &["ann", "bob"], &[("text", "您好")]);
    server.inject("mass/send", Fault::DisconnectAfter);
    channel.send(&message).await.unwrap_err();
    assert_delayed(channel.send(&message).await);
    server
        .state()
        .quotas
        .advance(channel.limits().repeat_window.unwrap().as_secs());
    let sent = channel.send(&message).await.unwrap();
    assert_eq!(server.state().recipients(), ["ann", "bob"]);
    let received = server.state().received[0].clone();
    assert_eq!(received.content["text"]["content"], "您好");
    assert_eq!(sent.statuses, [Accepted, Accepted]);
    assert_eq!(sent.reference, Some(received.id.to_string()));

    let reference = sent.reference.as_deref();
    assert_eq!(
        channel.look_up(&message, reference).await.unwrap(),
        [None, None]
    );
    server.state().fails_mass_jobs = true;
    let statuses = channel.look_up(&message, reference).await.unwrap();
    assert_eq!(statuses, vec![Some(failed("undelivered")); 2]);
}

#[tokio::test]
async fn a_mass_message_keeps_the_rules_of_the_service() {
    let server = account();
    server.state().rejects_whole_calls = true;
    let channel = open("wechat_mass", &server, json!({}));
    let article = [("media_id", "article")];
    let sent = channel
        .send(&batch("one", &["ann"], &article))
        .await
        .unwrap();
    assert_eq!(sent.statuses, [failed("too_few_recipients")]);
    let sent = channel
        .send(&batch("bad", &["ann", "stranger"], &article))
        .await
        .unwrap();
    assert_eq!(
        sent.statuses,
        [failed("too_few_recipients"), failed("bad_address")]
    );
    let empty = channel.send(&batch("empty", &["ann", "bob"], &[])).await;
    std::assert_matches!(empty, Err(ChannelError::Invalid(_)));
    assert!(server.state().received.is_empty());

    for n in 0..100 {
        server.state().quotas.advance(2);
        channel
            .send(&batch(&format!("key{n}"), &["ann", "bob"], &article))
            .await
            .unwrap();
    }
    assert_eq!(
        server.state().received[0].content["mpnews"]["media_id"],
        "article"
    );
    assert!(
        fatal(
            channel
                .send(&batch("more", &["ann", "bob"], &article))
                .await
        )
        .contains("quota")
    );
}

#[tokio::test]
async fn a_repeated_template_message_arrives_once() {
    let server = account();
    let channel = open("wechat_template", &server, json!({}));
    let content = [
        ("template_id", TEMPLATE_ID),
        ("data.thing1", "复诊提醒"),
        ("miniprogram", "wx-shop"),
        ("page", "pages/visit"),
    ];
    let message = batch("key", &["ann"], &content);
    server.inject("template/send", Fault::DisconnectAfter);
    channel.send(&message).await.unwrap_err();
    server
        .state()
        .quotas
        .advance(channel.limits().repeat_window.unwrap().as_secs());
    let sent = channel.send(&message).await.unwrap();
    let received = server.state().received.clone();
    assert_eq!((received.len(), sent.statuses), (1, vec![Accepted]));
    assert_eq!(sent.reference, Some(received[0].id.to_string()));
    let expected = json!({
        "template_id": TEMPLATE_ID,
        "data": {"thing1": {"value": "复诊提醒"}},
        "miniprogram": {"appid": "wx-shop", "pagepath": "pages/visit"},
        "client_msg_id": "key",
    });
    assert_eq!(received[0].content, expected);

    let sent = channel
        .send(&batch("other", &["stranger"], &content))
        .await
        .unwrap();
    assert_eq!(sent.statuses, [failed("not_following")]);
    let result = channel
        .send(&batch("wrong", &["ann"], &[("template_id", "other")]))
        .await;
    assert!(fatal(result).contains("`template_id`"));

    let respond = |body| server.inject("template/send", Fault::Respond(Response::json(&body)));
    respond(json!({"errcode": 99_999, "msgid": 0}));
    assert_eq!(rejected(channel.send(&message).await), "rejected");
    respond(json!({"errcode": 99_999, "msgid": 7}));
    std::assert_matches!(channel.send(&message).await, Err(ChannelError::Unknown(_)));
    let mass = open("wechat_mass", &server, json!({}));
    assert_eq!(mass.account().unwrap(), channel.account().unwrap());
}

#[tokio::test]
async fn a_subscription_pays_for_one_message() {
    let server = account();
    server.state().subscriptions.insert("ann".to_owned(), 1);
    let channel = open("miniprogram_subscribe", &server, json!({}));
    assert_eq!(channel.limits().repeat_window, None);
    for value in ["长".repeat(21).as_str(), FORBIDDEN_WORD] {
        let content = [("template_id", TEMPLATE_ID), ("data.thing1", value)];
        let result = channel.send(&batch("key", &["ann"], &content)).await;
        assert_eq!(rejected(result), "bad_value");
    }
    for (value, status) in [("Hi", Accepted), ("Hi", failed("not_subscribed"))] {
        let content = [
            ("template_id", TEMPLATE_ID),
            ("data.thing1", value),
            ("page", "index"),
        ];
        let sent = channel
            .send(&batch("key", &["ann"], &content))
            .await
            .unwrap();
        assert_eq!(sent.statuses, [status]);
    }
    assert_eq!(server.state().recipients(), ["ann"]);
    assert_eq!(server.state().received[0].content["page"], "index");
}

#[tokio::test]
async fn bad_openids_cost_a_mass_message_one_more_call() {
    let openids = Vec::from_iter((0..250).map(|n| format!("o{n}")));
    let openids = Vec::from_iter(openids.iter().map(String::as_str));
    let server = Server::start(Wechat::with_followers(&openids));
    server.state().rejects_whole_calls = true;
    server.state().followers.remove("o0");
    server.state().followers.remove("o249");
    server.state().subscriptions.insert("o249".to_owned(), 0);
    let channel = open("wechat_mass", &server, json!({}));
    let message = batch("key", &openids, &[("text", "您好")]);
    let mut expected = vec![Accepted; 250];
    (expected[0], expected[249]) = (failed("bad_address"), failed("not_following"));
    assert_eq!(channel.send(&message).await.unwrap().statuses, expected);
    assert_eq!(server.count("mass/send"), 2);
    server.state().quotas.advance(60);
    channel.send(&message).await.unwrap();
    assert_eq!(server.state().recipients(), openids[1..249]);

    server.state().followers.clear();
    let other = batch("other", &openids[..200], &[("text", "您好")]);
    assert!(fatal(channel.send(&other).await).contains("`app_id`"));
}
