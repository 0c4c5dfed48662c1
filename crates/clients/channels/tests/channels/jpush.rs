//! JPush, against its double.

use std::{sync::Arc, time::Duration};

use serde_json::json;
use tagma_channels::{Channel, ChannelError, Status};
use tagma_fake_channels::{
    Fault, Server,
    jpush::{self, APP_KEY, JPush, MASTER_SECRET},
};

use crate::support::{batch, failed, open, rejected};

const CONTENT: &[(&str, &str)] = &[
    ("title", "优惠"),
    ("text", "你好"),
    ("extras.page", "offers"),
];

fn channel(server: &Server<JPush>, secret: &str) -> Arc<dyn Channel> {
    let settings = json!({"endpoint": server.url(), "app_key": APP_KEY, "master_secret": "env:S"});
    open("jpush", settings, &[("S", secret)])
}

#[tokio::test]
async fn pushes_have_receipts_for_each_device() {
    let server = Server::start(JPush {
        foreign_devices: ["foreign".to_owned()].into(),
        offline_devices: ["offline".to_owned()].into(),
        ..JPush::default()
    });
    let push = channel(&server, MASTER_SECRET);
    push.test().await.unwrap();
    std::assert_matches!(
        channel(&server, "wrong").test().await,
        Err(ChannelError::Fatal(_))
    );
    let mixed = batch("k", &["a", "offline", "foreign"], CONTENT);
    let sent = push.send(&mixed).await.unwrap();
    assert_eq!(sent.statuses, vec![Status::Accepted; 3]);
    let home = json!({"url": "intent:#Intent;action=android.intent.action.MAIN;end"});
    let extras = json!({"page": "offers"});
    let android = json!({"title": "优惠", "alert": "你好", "extras": extras, "intent": home});
    assert_eq!(server.state().pushes[0]["notification"]["android"], android);
    let statuses = push
        .look_up(&mixed, sent.reference.as_deref())
        .await
        .unwrap();
    assert_eq!(
        statuses,
        [Some(Status::Delivered), None, Some(failed("bad_address"))]
    );

    let result = push.send(&batch("k", &["foreign"], CONTENT)).await;
    assert_eq!(rejected(result), "bad_address");
    server.inject("/push", Fault::Respond(jpush::error(400, 1003)));
    assert_eq!(rejected(push.send(&mixed).await), "rejected");
    server.inject("/push", Fault::Respond(jpush::error(403, 2003)));
    std::assert_matches!(push.send(&mixed).await, Err(ChannelError::Fatal(_)));
    let long = "中".repeat(400);
    let sent = push
        .send(&batch("k", &["a"], &[("text", &long), ("extras.a", &long)]))
        .await;
    assert_eq!(sent.unwrap().statuses, [failed("too_long")]);
}

#[tokio::test]
async fn a_push_is_repeated_only_under_its_cid() {
    let server = Server::start(JPush::default());
    let (push, batch) = (channel(&server, MASTER_SECRET), batch("k", &["a"], CONTENT));
    server.inject("/push", Fault::DisconnectAfter);
    server.inject("/push", Fault::DisconnectBefore);
    assert_eq!(
        push.send(&batch).await.unwrap().statuses,
        [Status::Accepted]
    );
    assert_eq!(server.state().pushes.len(), 1);

    for fault in [Fault::DisconnectAfter, Fault::RateLimit, Fault::RateLimit] {
        server.inject("/push", fault);
    }
    std::assert_matches!(push.send(&batch).await, Err(ChannelError::Unknown(_)));

    server.inject("/cid", Fault::DisconnectAfter);
    std::assert_matches!(push.send(&batch).await, Err(ChannelError::Retry { .. }));
    server.inject("/push", Fault::RateLimit);
    let error = push.send(&batch).await.unwrap_err();
    std::assert_matches!(
        error,
        ChannelError::Retry { after, .. } if after == Some(Duration::from_secs(40))
    );
    assert_eq!(server.state().pushes.len(), 2);
}

#[tokio::test]
async fn a_tap_opens_its_page_and_a_free_plan_is_not_polled() {
    let server = Server::start(JPush {
        is_free_plan: true,
        ..JPush::default()
    });
    let push = channel(&server, MASTER_SECRET);
    let content = [
        ("text", "Hi"),
        ("android_intent", "shop://a"),
        ("hmos_intent", "shop://h"),
    ];
    let batch = batch("k", &["a"], &content);
    let sent = push.send(&batch).await.unwrap();
    let notification = server.state().pushes[0]["notification"].clone();
    assert_eq!(notification["android"]["intent"]["url"], "shop://a");
    assert_eq!(notification["hmos"]["intent"]["url"], "shop://h");
    assert_eq!(notification["hmos"]["category"], "MARKETING");
    for _ in 0..2 {
        let statuses = push.look_up(&batch, sent.reference.as_deref()).await;
        assert_eq!(statuses, Ok(vec![None]));
    }
    assert_eq!(server.count("status/message"), 1);
}
