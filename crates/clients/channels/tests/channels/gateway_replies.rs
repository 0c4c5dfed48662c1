//! The replies that reach the kind `http` and Twilio, and the fields for Twilio's receipts.

use std::{sync::Arc, time::Duration};

use serde_json::{Value, json};
use tagma_channels::{
    Callback, CallbackEvent, Channel, ReceiptTarget, ReplyMeaning, SendOptions, Status,
    validate_settings,
};
use tagma_fake_channels::{
    Server,
    gateway::{Gateway, twilio_receipt, twilio_reply},
};

use crate::support::{batch, failed, open, post};

const ANN: &str = "+14155550100";

fn with_token(kind: &str, mut settings: Value) -> Arc<dyn Channel> {
    settings["callback_token"] = "env:T".into();
    open(kind, settings, &[("T", "t0+ken")])
}

fn twilio(server: &Server<Gateway>) -> Arc<dyn Channel> {
    let settings = json!({
        "account_sid": "AC1", "auth_token": "env:T", "from": "Shop", "endpoint": server.url(),
    });
    with_token("twilio_sms", settings)
}

/// The senders of the replies that are refusals.
fn refusing(events: Vec<CallbackEvent>) -> Vec<String> {
    let senders = events.into_iter().filter_map(|event| match event {
        CallbackEvent::Reply(reply) if reply.meaning == ReplyMeaning::Refusal => {
            Some(reply.address)
        }
        _ => None,
    });
    senders.collect()
}

#[test]
fn a_gateways_reply_is_found_in_json_a_form_or_the_query() {
    let server = Server::start(Gateway::default());
    let mut settings = json!({"url": server.url(), "reply_address": "tel", "reply_text": "msg"});
    let error = validate_settings("http", settings.as_object().unwrap()).unwrap_err();
    assert!(error.to_string().contains("`callback_token` is required"));
    settings["reply_response"] = "OK".into();
    let channel = with_token("http", settings);
    let in_query = Callback {
        query: "token=t0+ken&tel=13800000000&msg=TD".to_owned(),
        ..post("")
    };
    for request in [
        post(r#"{"tel": 13800000000, "msg": "退订"}"#),
        post(r#"{"all": [{"tel": "1", "msg": "好"}, {"tel": "13800000000", "msg": "R"}]}"#),
        post("tel=13800000000&msg=%E9%80%80%E8%AE%A2"),
        post(r#"reply={"tel":"13800000000","msg":"stop"}"#),
        in_query,
    ] {
        let reply = channel.callback(&request).unwrap();
        assert_eq!(reply.body, "OK");
        assert_eq!(refusing(reply.events), ["13800000000"]);
    }
    assert_eq!(channel.callback(&post("")).unwrap().events, []);
    let error = channel.callback(&post("phone=1&msg=TD")).unwrap_err();
    assert!(error.to_string().contains("`reply_address`"), "{error}");
    let anonymous = Callback {
        query: String::new(),
        ..post("tel=13800000000&msg=TD")
    };
    channel.callback(&anonymous).unwrap_err();
}

#[test]
fn twilios_keywords_opt_out_but_an_answer_of_one_letter_does_not() {
    let server = Server::start(Gateway::default());
    let channel = twilio(&server);
    let senders = |body: &str| refusing(channel.callback(&post(body)).unwrap().events);
    for text in ["STOP", "Stop all", "quit.", "Opt-out", "退订"] {
        assert_eq!(senders(&twilio_reply(ANN, text)), [ANN], "{text}");
    }
    for text in ["N", "R", "START", "Is there a bus stop?"] {
        assert!(senders(&twilio_reply(ANN, text)).is_empty(), "{text}");
    }
    let custom = format!("{}&OptOutType=STOP", twilio_reply(ANN, "ALTO"));
    assert_eq!(senders(&custom), [ANN]);
    assert_eq!(channel.callback(&post("")).unwrap().body, "<Response/>");
}

#[tokio::test]
async fn twilio_is_told_when_a_message_expires_and_where_to_report() {
    let server = Server::start(Gateway::default());
    let channel = twilio(&server);
    let send = async |seconds: u64| {
        let options = SendOptions {
            valid_for: Some(Duration::from_secs(seconds)),
            callback_url: Some("https://tagma.example/callbacks/sms".to_owned()),
        };
        let batch = batch("k", &[ANN], &[("text", "Hi")]);
        channel.send_with(&batch, &options).await.unwrap();
        server.state().last.take().unwrap()
    };
    assert!(!send(40_000).await.form().contains_key("ValidityPeriod"));
    assert_eq!(send(0).await.form()["ValidityPeriod"], "1");
    let sent = send(600).await;
    assert_eq!(sent.form()["ValidityPeriod"], "600");
    assert_eq!(sent.form()["Body"], "Hi");
    for (reported, code, status) in [
        ("delivered", "", Status::Delivered),
        ("failed", "30001", failed("undelivered")),
        ("failed", "21610", failed("blocked")),
    ] {
        let (query, body) = twilio_receipt(&sent, reported, code).unwrap();
        let request = Callback {
            query,
            ..post(&body)
        };
        let receipt = CallbackEvent::Receipt {
            target: ReceiptTarget::Message("k-0".to_owned()),
            address: Some(ANN.to_owned()),
            status,
        };
        assert_eq!(channel.callback(&request).unwrap().events, [receipt]);
    }
}
