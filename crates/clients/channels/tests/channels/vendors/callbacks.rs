//! The signatures, encryption and events of WeChat's and WeCom's callbacks.

use std::sync::Arc;

use serde_json::json;
use tagma_channels::{
    Callback, CallbackEvent, Channel, ChannelError, ReceiptTarget, Status, TextReply,
};
use tagma_fake_channels::{
    Server,
    wechat::{
        APP_ID, Wechat,
        callback::{event, plain_query, seal},
    },
    wecom::CORP_ID,
};

use super::accounts::open;
use crate::support::{self, failed};

fn channel(kind: &str) -> Arc<dyn Channel> {
    let settings =
        json!({"callback_token": "env:TAGMA_SECRET_TOKEN", "callback_key": "env:TAGMA_SECRET_KEY"});
    open(kind, &Server::start(Wechat::default()), settings)
}

fn get(query: &str) -> Callback {
    Callback {
        method: "GET".to_owned(),
        query: query.to_owned(),
        ..Callback::default()
    }
}

fn post((query, body): (String, String)) -> Callback {
    Callback {
        method: "POST".to_owned(),
        query,
        body: body.into(),
        ..Callback::default()
    }
}

fn opt_out() -> Vec<CallbackEvent> {
    vec![CallbackEvent::OptOut {
        address: "ann".to_owned(),
    }]
}

fn reachability(staff: Option<&str>, is_reachable: bool) -> Vec<CallbackEvent> {
    vec![CallbackEvent::Reachability {
        address: "ann".to_owned(),
        staff: staff.map(str::to_owned),
        is_reachable,
        time_seconds: Some(7),
    }]
}

/// The examples in WeCom's description of its encryption.
#[test]
fn the_published_vectors_are_verified_and_decrypted() {
    let settings = json!({
        "corp_id": "wx5823bf96d3bd56c7",
        "secret": "env:TAGMA_SECRET_TOKEN",
        "callback_token": "env:TAGMA_SECRET_TOKEN",
        "callback_key": "env:TAGMA_SECRET_KEY",
        "endpoint": Server::start(Wechat::default()).url(),
    });
    let key = "jWmYm7qr5nMoAUwZRjGtBxmz3KA1tkAj3ykkR6q2B2C";
    let variables = [("TAGMA_SECRET_TOKEN", "QDG6eK"), ("TAGMA_SECRET_KEY", key)];
    let channel = support::open("wecom_message", settings, &variables);
    let query = "msg_signature=5c45ff5e21c57e6ad56bac8758b79b1d9ac89fd3&timestamp=1409659589\
        &nonce=263014780&echostr=P9nAzCzyDtyTWESHep1vC5X9xho%2FqYX3Zpb4yKa9SKld1DsH3Iyt3tP3zNdtp\
        %2B4RPcs8TgAE7OaBO%2BFZXvnaqQ%3D%3D";
    assert_eq!(
        channel.callback(&get(query)).unwrap().body,
        "1616140317555161061"
    );

    let query = "msg_signature=477715d11cdb4164915debcba66cb864d751f3e6&timestamp=1409659813\
        &nonce=1372623149";
    let ciphertext = "RypEvHKD8QQKFhvQ6QleEB4J58tiPdvo+rtK1I9qca6aM/wvqnLSV5zEPeusUiX5\
        L5X/0lWfrf0QADHHhGd3QczcdCUpj911L3vg3W/sYYvuJTs3TUUkSUXxaccAS0qh\
        xchrRYt66wiSpGLYL42aM6A8dTT+6k4aSknmPj48kzJs8qLjvd4Xgpue06DOdnLx\
        AUHzM6+kDZ+HMZfJYuR+LtwGc2hgf5gsijff0ekUNXZiqATP7PF5mZxZ3Izoun1s\
        4zG4LUMnvw2r+KqCKIw+3IQH03v+BCA9nMELNqbSf6tiWSrXJB3LAVGUcallcrw8\
        V2t9EL4EhzJWrQUax5wLVMNS0+rUPA3k22Ncx4XXZS9o0MBH27Bo6BpNelZpS+/u\
        h9KsNlY6bHCmJU9p8g7m3fVKn28H3KDYA5Pl/T8Z1ptDAVe0lXdQ2YoyyH2uyPIGH\
        BZZIs2pDBS8R07+qN+E7Q==";
    let request = post((query.to_owned(), event(&[("Encrypt", ciphertext)])));
    assert_eq!(channel.callback(&request).unwrap().events, []);
}

#[test]
fn removing_and_adding_a_staff_member_concern_only_that_pair() {
    let channel = channel("wecom_message");
    for (change, expected) in [
        ("del_follow_user", reachability(Some("li"), false)),
        ("add_external_contact", reachability(Some("li"), true)),
        ("del_external_contact", vec![]),
    ] {
        let xml = event(&[
            ("Event", "change_external_contact"),
            ("ChangeType", change),
            ("UserID", "li"),
            ("CreateTime", "7"),
            ("ExternalUserID", "ann"),
        ]);
        assert_eq!(
            channel.callback(&post(seal(CORP_ID, &xml))).unwrap().events,
            expected
        );
    }
}

const MESSAGE_ID: &str = "2305843009213693953";

/// What each kind that sends through WeChat decodes from the event `name` with one more field.
fn decode(name: &str, field: &str, value: &str) -> Vec<CallbackEvent> {
    let xml = format!(
        "<xml><FromUserName><![CDATA[ann]]></FromUserName><Event>{name}</Event>\n\
         <List> <MsgID>{MESSAGE_ID}</MsgID> <{field}><![CDATA[{value}]]></{field}> </List></xml>"
    );
    let [mass, template, subscribe] = ["wechat_mass", "wechat_template", "miniprogram_subscribe"]
        .map(|kind| {
            channel(kind)
                .callback(&post(seal(APP_ID, &xml)))
                .expect(kind)
        });
    assert!(mass == template && mass == subscribe && mass.body == "success");
    mass.events
}

#[test]
fn only_a_followers_clear_words_are_a_reply() {
    let events = |text: &str| {
        let fields = [
            ("FromUserName", "ann"),
            ("MsgType", "text"),
            ("Content", text),
            ("MsgId", "9"),
        ];
        let request = post(seal(APP_ID, &event(&fields)));
        channel("wechat_mass").callback(&request).unwrap().events
    };
    let refusal = TextReply::new("ann".to_owned(), "别再给我推送了", Some("9".to_owned()));
    assert_eq!(events("别再给我推送了"), [CallbackEvent::Reply(refusal)]);
    assert_eq!(events("签到"), []);
}

#[test]
fn wechat_can_check_the_url() {
    let request = get(&format!("{}&echostr=42", plain_query()));
    assert_eq!(
        channel("wechat_mass").callback(&request).unwrap().body,
        "42"
    );
}

#[test]
fn rejecting_a_subscription_opts_out_and_unfollowing_does_not() {
    let follow = |name| decode(name, "CreateTime", "7");
    assert_eq!(follow("unsubscribe"), reachability(None, false));
    assert_eq!(follow("subscribe"), reachability(None, true));
    assert_eq!(follow("SCAN"), reachability(None, true));
    let choice = |name, choice| decode(name, "SubscribeStatusString", choice);
    assert_eq!(choice("subscribe_msg_change_event", "reject"), opt_out());
    assert_eq!(choice("subscribe_msg_change_event", "accept"), []);
    assert_eq!(choice("subscribe_msg_popup_event", "reject"), []);
}

#[test]
fn finished_jobs_become_receipts() {
    let receipt = |status| {
        let target = ReceiptTarget::Reference(MESSAGE_ID.to_owned());
        [CallbackEvent::Receipt {
            target,
            address: None,
            status,
        }]
    };
    let template = |status| decode("TEMPLATESENDJOBFINISH", "Status", status);
    assert_eq!(template("success"), receipt(Status::Delivered));
    assert_eq!(template("failed:user block"), receipt(failed("blocked")));
    let subscribe = |code| decode("subscribe_msg_sent_event", "ErrorCode", code);
    assert_eq!(subscribe("0"), receipt(Status::Delivered));
    assert_eq!(subscribe("20004"), receipt(failed("undelivered")));
    let mass = |count| decode("MASSSENDJOBFINISH", "SentCount", count);
    assert_eq!(mass("0"), receipt(failed("undelivered")));
    assert_eq!(mass("75"), []);
}

#[test]
fn a_callback_that_is_not_signed_and_encrypted_for_the_account_is_rejected() {
    let xml = event(&[("FromUserName", "ann"), ("Event", "unsubscribe")]);
    let (query, body) = seal(APP_ID, &xml);
    let requests = [
        get("echostr=42"),
        post((plain_query(), xml.clone())),
        post((plain_query(), body.clone())),
        post((query.replace("nonce=", "nonce=1"), body.clone())),
        post((query.clone(), seal(APP_ID, &xml).1)),
        post((query.clone(), "<xml><Encrypt></xml>".to_owned())),
        post(seal("another-app", &xml)),
    ];
    for kind in ["wechat_template", "wecom_message"] {
        let channel = channel(kind);
        for request in &requests {
            assert!(
                matches!(channel.callback(request), Err(ChannelError::Invalid(_))),
                "{kind}"
            );
        }
    }
    let unconfigured = open(
        "wechat_template",
        &Server::start(Wechat::default()),
        json!({}),
    );
    let error = unconfigured.callback(&post((query, body))).unwrap_err();
    assert!(error.to_string().contains("`callback_token`"));
}
