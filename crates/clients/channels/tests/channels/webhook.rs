//! Webhooks, and through them the HTTP client of all channels.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use serde_json::{Value, json};
use tagma_channels::{
    Callback, CallbackEvent, Channel, ChannelError, ReceiptTarget, Secret, Status, TextReply,
    signature::WebhookKey,
};
use tagma_fake_channels::{
    Fault, FaultRates, Request, Response, Server, Service,
    webhook::{self, SECRET, Webhook},
};

use crate::support::{batch, change, failed, open};

fn channel(kind: &str, url: &str) -> Arc<dyn Channel> {
    let settings = json!({"url": format!("{url}/hook?token=hunter2"), "secret": "env:S"});
    open(kind, settings, &[("S", SECRET)])
}

/// Records the bodies of requests.
#[derive(Default)]
struct Recorder(Vec<Value>);

impl Service for Recorder {
    fn handle(&mut self, request: &Request) -> Response {
        self.0.push(request.json());
        Response::empty(204)
    }
}

#[test]
fn signatures_match_the_published_vector() {
    let (id, time, body) = (
        "msg_p5jXN8AQM9LWM0D4loKWxJek",
        "1614265330",
        br#"{"test": 2432232314}"#,
    );
    let expected = "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=";
    assert_eq!(
        WebhookKey::new(&Secret::new(SECRET))
            .unwrap()
            .sign(id, time, body),
        expected
    );
    assert_eq!(webhook::signature(id, time, body), expected);
    assert!(WebhookKey::new(&Secret::new("whsec_c2hvcnQ=")).is_err());
}

#[tokio::test]
async fn payloads_have_the_documented_form() {
    let server = Server::start(Recorder::default());
    let mut batch = batch("k", &["a"], &[("text", "你好"), ("data.code", "7")]);
    let mut change = change("c", &["a"], &["b"]);
    (batch.time_us, change.time_us) = (0, 0);
    channel("webhook", &server.url())
        .send(&batch)
        .await
        .unwrap();
    channel("webhook_sync", &server.url())
        .change_set("vip", &change)
        .await
        .unwrap();
    let (timestamp, oneid) = ("1970-01-01T00:00:00Z", "4294967296");
    let content = json!({"text": "你好", "data": {"code": "7"}});
    let expected = [
        json!({"type": "messages.send", "timestamp": timestamp, "data": {
            "messages": [{"id": "k-0", "oneid": oneid, "address": "a", "content": content}],
        }}),
        json!({"type": "set.change", "timestamp": timestamp, "data": {
            "set": "vip",
            "entered": [{"oneid": oneid, "address": "a"}],
            "left": [{"oneid": oneid, "address": "b"}],
        }}),
    ];
    assert_eq!(server.state().0, expected);
}

#[tokio::test]
async fn the_receiver_verifies_calls_and_may_reject_addresses() {
    let rejected_addresses = BTreeSet::from(["bad".to_owned()]);
    let server = Server::start(Webhook {
        rejected_addresses,
        ..Webhook::default()
    });
    let sender = channel("webhook", &server.url());
    assert_eq!(sender.limits().repeat_window, None);
    sender.test().await.unwrap();
    let sent = sender
        .send(&batch("k", &["a", "bad"], &[("text", "hi")]))
        .await
        .unwrap();
    assert_eq!(sent.statuses, [Status::Accepted, failed("bad_address")]);

    let sync = channel("webhook_sync", &server.url());
    let changed = sync
        .change_set("vip", &change("c1", &["a", "bad", "b"], &[]))
        .await
        .unwrap();
    assert_eq!(changed.failed_adds, [(1, "bad_address".to_owned())]);
    sync.change_set("vip", &change("c2", &[], &["a"]))
        .await
        .unwrap();
    assert_eq!(server.state().sets["vip"], BTreeSet::from(["b".to_owned()]));

    let other = format!("whsec_{}", "A".repeat(32));
    let wrong = open(
        "webhook",
        json!({"url": server.url(), "secret": "env:S"}),
        &[("S", &other)],
    );
    std::assert_matches!(
        wrong.send(&batch("w", &["a"], &[])).await,
        Err(ChannelError::Fatal(_))
    );
    assert_eq!(server.state().message_count, 1);
}

#[tokio::test]
async fn errors_say_whether_the_batch_may_have_left() {
    let (server, elsewhere) = (
        Server::start(Webhook::default()),
        Server::start(Webhook::default()),
    );
    let channel = channel("webhook", &server.url());
    let status =
        |code| Fault::Respond(Response::empty(code).with_header("location", &elsewhere.url()));
    for (fault, expected) in [
        (Fault::RateLimit, "Retry { after: Some(1s)"),
        (status(503), "Retry { after: None"),
        (status(500), "Unknown"),
        (status(504), "Unknown"),
        (status(303), "Unknown"),
        (Fault::DisconnectBefore, "Unknown"),
        (Fault::DisconnectAfter, "Unknown"),
        (status(307), "Fatal"),
        (status(410), "Fatal"),
        (status(400), "Rejected"),
        (status(413), "Rejected"),
    ] {
        server.inject("", fault.clone());
        let error = format!(
            "{:?}",
            channel.send(&batch("k", &["a"], &[])).await.unwrap_err()
        );
        assert!(
            error.starts_with(expected) && !error.contains("hunter2"),
            "{fault:?}: {error}"
        );
    }
    assert_eq!(server.calls().len(), 11, "no call is repeated");
    assert_eq!(elsewhere.calls(), [], "no redirect is followed");
    let state = server.state();
    assert_eq!((state.received.len(), state.lost.len()), (1, 1));
}

#[tokio::test]
async fn a_failed_connect_is_retried_and_a_timeout_is_unknown() {
    // The port is reserved, but does not listen.
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let closed = channel(
        "webhook",
        &format!("http://{}", socket.local_addr().unwrap()),
    );
    let error = closed.send(&batch("k", &["a"], &[])).await.unwrap_err();
    std::assert_matches!(&error, ChannelError::Retry { reason, .. } if !reason.contains("hunter2"));

    let server = Server::start(Webhook::default());
    let settings =
        json!({"url": server.url(), "secret": "env:S", "timeout_ms": 1_000, "idempotent": true});
    let channel = open("webhook", settings, &[("S", SECRET)]);
    assert_eq!(
        channel.limits().repeat_window,
        Some(Duration::from_secs(86_400))
    );
    server.inject("", Fault::TimeoutAfter);
    std::assert_matches!(
        channel.send(&batch("k", &["a"], &[])).await,
        Err(ChannelError::Unknown(_))
    );
}

#[tokio::test]
async fn the_double_accounts_for_every_batch_under_random_faults() {
    let server = Server::start(Webhook::default());
    let rates = FaultRates {
        disconnect_before: 0.2,
        disconnect_after: 0.2,
        rate_limit: 0.2,
        ..FaultRates::default()
    };
    server.inject_randomly(7, rates);
    let channel = channel("webhook", &server.url());
    for number in 0..60 {
        let key = format!("k{number}");
        let result = channel.send(&batch(&key, &["a"], &[])).await;
        let state = server.state();
        let count = |list: &[webhook::Received]| list.iter().filter(|m| m.batch == key).count();
        let (received, lost) = (count(&state.received), count(&state.lost));
        match result {
            Ok(_) => assert_eq!((received, lost), (1, 0)),
            Err(ChannelError::Unknown(_)) => assert_eq!(received + lost, 1),
            Err(_) => assert_eq!((received, lost), (0, 0)),
        }
    }
    assert!(!server.state().lost.is_empty());
}

#[test]
fn callbacks_need_a_current_signature() {
    let server = Server::start(Webhook::default());
    let channel = channel("webhook", &server.url());
    let events = json!({"events": [
        {"type": "delivered", "id": "m1"},
        {"type": "failed", "id": "m2", "reason": "a@example.com bounced"},
        {"type": "opt_out", "address": " a "},
        {"type": "reply", "address": "b", "text": "Not again", "id": "r1"},
    ]});
    let body = events.to_string().into_bytes();
    let headers = webhook::signed_headers("e1", &body);
    let signed = Callback {
        method: "POST".to_owned(),
        headers,
        body,
        ..Callback::default()
    };
    let receipt = |id: &str, status| CallbackEvent::Receipt {
        target: ReceiptTarget::Message(id.to_owned()),
        address: None,
        status,
    };
    let opt_out = CallbackEvent::OptOut {
        address: "a".to_owned(),
    };
    let expected = [
        receipt("m1", Status::Delivered),
        receipt("m2", failed("rejected")),
        opt_out,
        TextReply::new("b".to_owned(), "Not again", Some("r1".to_owned())).into(),
    ];
    assert_eq!(channel.callback(&signed).unwrap().events, expected);

    let mut old = signed.clone();
    old.headers[1].1 = webhook::signature("e1", "1614265330", &old.body);
    old.headers[2].1 = "1614265330".to_owned();
    let changed = Callback {
        body: br#"{"events":[]}"#.to_vec(),
        ..signed.clone()
    };
    for callback in [
        old,
        changed,
        Callback {
            headers: Vec::new(),
            ..signed
        },
    ] {
        std::assert_matches!(channel.callback(&callback), Err(ChannelError::Invalid(_)));
    }
}
