//! E-mail's limits, and the signatures of providers' notifications. OpenSSL has signed those in
//! `email_signatures.json`, with keys that were then discarded.

use std::{sync::Arc, time::SystemTime};

use serde_json::{Value, json};
use tagma_channels::{Callback, CallbackEvent, Channel, Environment};
use tagma_fake_channels::{Request, Response, Server, Service, smtp::reports};

use crate::support::{open, open_in};

const ANN: &str = "ann@example.com";

fn signed() -> Value {
    serde_json::from_str(include_str!("email_signatures.json")).expect("JSON")
}

fn channel(setting: &str, value: Value) -> Arc<dyn Channel> {
    let settings = json!({
        "host": "127.0.0.1", "security": "none", "from": "news@shop.example",
        "callback_token": "env:T", setting: value,
    });
    open("email", settings, &[("T", "t0ken"), ("KEY", "xxx")])
}

fn post(body: &str) -> Callback {
    Callback {
        method: "POST".to_owned(),
        query: "token=t0ken".to_owned(),
        body: body.into(),
        ..Callback::default()
    }
}

/// Whether Ann's complaint passes both steps of a callback.
async fn accepts(channel: &dyn Channel, request: &Callback) -> bool {
    let Ok(reply) = channel.callback(request) else {
        return false;
    };
    let complaint = CallbackEvent::Complaint {
        address: Some(ANN.to_owned()),
        message: None,
    };
    channel.confirm_subscription(request).await.is_ok() && reply.events == [complaint]
}

struct Certificate;

impl Service for Certificate {
    fn handle(&mut self, _: &Request) -> Response {
        Response {
            body: signed()["certificate"].as_str().expect("PEM").to_owned(),
            ..Response::empty(200)
        }
    }
}

#[tokio::test]
async fn sns_must_sign_for_the_channels_topic() {
    let server = Server::start(Certificate);
    let own = channel("sns_topic", json!("arn:aws:sns:eu-west-1:1:mail"));
    let other = channel("sns_topic", json!("arn:aws:sns:eu-west-1:2:mail"));
    for version in 0..2 {
        let mut body = signed()["sns"][version].clone();
        body["SigningCertURL"] = format!("{}/sns.pem", server.url()).into();
        assert!(accepts(&*own, &post(&body.to_string())).await);
        assert!(!accepts(&*other, &post(&body.to_string())).await);
        assert!(!accepts(&*own, &post(body["Message"].as_str().unwrap())).await);
        body["MessageId"] = "2".into();
        assert!(!accepts(&*own, &post(&body.to_string())).await);
    }
    assert_eq!(server.calls().len(), 1);
}

#[tokio::test]
async fn sendgrid_must_sign_the_time_and_the_body() {
    let fixture = signed();
    let field = |name: &str| fixture["sendgrid"][name].as_str().unwrap().to_owned();
    let header = |name: &str| (format!("X-Twilio-Email-Event-Webhook-{name}"), field(name));
    let own = channel("sendgrid_key", json!(field("key")));
    let mut request = post(&field("body"));
    assert!(!accepts(&*own, &request).await);
    request.headers = vec![header("timestamp"), header("signature")];
    assert!(accepts(&*own, &request).await);
    request.body.push(b' ');
    assert!(!accepts(&*own, &request).await);
}

#[tokio::test]
async fn mailgun_must_have_signed_within_a_day() {
    let own = channel("mailgun_key", json!("env:KEY"));
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs();
    for (key, hours, expected) in [("xxx", 8, true), ("xxx", 25, false), ("yyy", 0, false)] {
        let body = reports::mailgun_complaint(ANN, key, now - hours * 3_600);
        assert_eq!(accepts(&*own, &post(&body)).await, expected);
    }
    // Another provider's format is no way around the signature.
    let unsigned = json!([{"email": ANN, "event": "spamreport"}]).to_string();
    assert!(!accepts(&*own, &post(&unsigned)).await);
}

/// Opening a channel makes no connection.
#[test]
fn microsoft_365_gets_three_connections_and_has_a_daily_quota() {
    let environment = Environment {
        allowed_hosts: vec!["smtp.office365.com".to_owned()],
        ..Environment::default()
    };
    let settings = json!({"host": "smtp.office365.com", "from": "news@shop.example"});
    let limits = open_in("email", settings, &environment).unwrap().limits();
    assert_eq!(limits.concurrent_calls, 3);
    assert_eq!(limits.likely_rate.unwrap().calls, 10_000);
    let limits = channel("concurrency", json!(2)).limits();
    assert_eq!((limits.concurrent_calls, limits.likely_rate), (2, None));
}
