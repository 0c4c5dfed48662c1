//! Aliyun SMS, against its double.

use std::{collections::BTreeMap, sync::Arc};

use serde_json::json;
use tagma_channels::{
    Batch, Callback, CallbackEvent, Channel, ChannelError, ReceiptTarget, ReplyMeaning, Secret,
    Status, TextReply, signature::AliyunRequest,
};
use tagma_fake_channels::{
    Fault, Request, Server,
    aliyun_sms::{self, AliyunSms, KEY_ID, KEY_SECRET, SIGN_NAME, TEMPLATE},
};

use crate::support::{batch, failed, open, rejected};

const PHONES: [&str; 4] = ["13800000000", "13800000001", "13800000002", "13800000003"];

fn channel(server: &Server<AliyunSms>, secret: &str) -> Arc<dyn Channel> {
    let settings = json!({
        "endpoint": server.url(), "access_key_id": "env:ID", "access_key_secret": "env:KEY",
        "sign_name": SIGN_NAME, "callback_token": "env:TOKEN",
    });
    open(
        "aliyun_sms",
        settings,
        &[("ID", KEY_ID), ("KEY", secret), ("TOKEN", "t0ken")],
    )
}

fn texts(key: &str, phones: &[&str]) -> Batch {
    batch(
        key,
        phones,
        &[("template_code", TEMPLATE), ("params.name", "王 \"芳\"*~&")],
    )
}

#[test]
fn signatures_match_the_published_vector() {
    let request = AliyunRequest {
        query: BTreeMap::from([
            (
                "ImageId",
                "win2019_1809_x64_dtc_zh-cn_40G_alibase_20230811.vhd",
            ),
            ("RegionId", "cn-shanghai"),
        ]),
        headers: BTreeMap::from([
            ("host", "ecs.cn-shanghai.aliyuncs.com"),
            ("x-acs-action", "RunInstances"),
            (
                "x-acs-content-sha256",
                "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
            ),
            ("x-acs-date", "2023-10-26T10:22:32Z"),
            ("x-acs-signature-nonce", "3156853299f313e23d1673dc12e1703d"),
            ("x-acs-version", "2014-05-26"),
        ]),
        body: b"",
    };
    let names =
        "host;x-acs-action;x-acs-content-sha256;x-acs-date;x-acs-signature-nonce;x-acs-version";
    let signature = "06563a9e1b43f5dfe96b81484da74bceab24a1d853912eee15083a6f0f3283c0";
    assert_eq!(
        request.authorization(&Secret::new(KEY_ID), &Secret::new(KEY_SECRET)),
        format!("ACS3-HMAC-SHA256 Credential={KEY_ID},SignedHeaders={names},Signature={signature}")
    );
    let owned = |map: BTreeMap<&str, &str>| {
        map.into_iter()
            .map(|(k, v)| (k.to_owned(), v.to_owned()))
            .collect()
    };
    let received = Request {
        method: "POST".to_owned(),
        path: "/".to_owned(),
        query: owned(request.query),
        headers: owned(request.headers),
        body: bytes::Bytes::new(),
    };
    assert_eq!(aliyun_sms::signature(&received, names), signature);
}

#[tokio::test]
async fn errors_are_classified() {
    let server = Server::start(AliyunSms::default());
    let sms = channel(&server, KEY_SECRET);
    for (written, expected) in [
        ("+86 138-0000-0000", Some(PHONES[0])),
        ("+15559876543", None),
        ("02112345678", None),
    ] {
        assert_eq!(sms.normalize(written).as_deref(), expected);
    }
    let sent = sms.send(&texts("k", &PHONES[..1])).await.unwrap();
    assert_eq!(sent.statuses, [Status::Accepted]);
    assert_eq!(
        server.state().sent[0].params,
        json!({"name": "王 \"芳\"*~&"})
    );

    sms.test().await.unwrap();
    std::assert_matches!(
        channel(&server, "wrong").test().await,
        Err(ChannelError::Fatal(_))
    );
    let incomplete = sms
        .send(&batch("k", &PHONES[..1], &[("template_code", TEMPLATE)]))
        .await;
    assert!(
        incomplete
            .unwrap_err()
            .to_string()
            .contains("set every variable")
    );
    for (fault, expected) in [
        (Fault::RateLimit, "Retry"),
        (
            Fault::Respond(aliyun_sms::error("isp.SYSTEM_ERROR")),
            "Unknown",
        ),
        (
            Fault::Respond(aliyun_sms::error("isv.AMOUNT_NOT_ENOUGH")),
            "Fatal",
        ),
        (Fault::Respond(aliyun_sms::error("isv.NEW")), "Rejected"),
        (Fault::Respond(aliyun_sms::error("isp.NEW")), "Unknown"),
    ] {
        server.inject("", fault);
        let error = format!(
            "{:?}",
            sms.send(&texts("k", &PHONES[..1])).await.unwrap_err()
        );
        assert!(
            error.starts_with(expected) && !error.contains(PHONES[0]),
            "{error}"
        );
    }
    assert_eq!(server.state().sent.len(), 1);
}

#[tokio::test]
async fn one_bad_number_or_value_neither_blocks_nor_repeats_the_others() {
    let illegal_numbers = [PHONES[1].to_owned()].into();
    let server = Server::start(AliyunSms {
        illegal_numbers,
        ..AliyunSms::default()
    });
    let sms = channel(&server, KEY_SECRET);
    let mut statuses = Vec::new();
    for phones in PHONES.chunks(sms.limits().people_per_call) {
        statuses.extend(sms.send(&texts("k", phones)).await.unwrap().statuses);
    }
    assert_eq!(statuses.remove(1), failed("bad_address"));
    assert_eq!(statuses, vec![Status::Accepted; 3]);
    for (name, reason) in [
        ("https://example.com", "bad_value"),
        ("a@example.com", "bad_value"),
        ("", "bad_value"),
        (&"长".repeat(36), "too_long"),
    ] {
        let content = [("template_code", TEMPLATE), ("params.name", name)];
        let result = sms.send(&batch("k", &PHONES[..1], &content)).await;
        assert_eq!(rejected(result), reason, "{name}");
    }
    let reached = Vec::from_iter(server.state().sent.iter().map(|sms| sms.phone.clone()));
    assert_eq!(reached, [PHONES[0], PHONES[2], PHONES[3]]);
}

#[tokio::test]
async fn a_look_up_resolves_an_unknown_outcome() {
    let server = Server::start(AliyunSms::default());
    let sms = channel(&server, KEY_SECRET);
    let (left, lost) = (texts("left", &PHONES[..1]), texts("lost", &PHONES[..1]));
    for (fault, batch) in [
        (Fault::DisconnectAfter, &left),
        (Fault::DisconnectBefore, &lost),
    ] {
        server.inject("", fault);
        std::assert_matches!(sms.send(batch).await, Err(ChannelError::Unknown(_)));
    }
    for (code, status) in (1..).zip([Status::Accepted, failed("undelivered"), Status::Delivered]) {
        server.state().sent[0].status = code;
        assert_eq!(sms.look_up(&left, None).await.unwrap(), [Some(status)]);
    }
    assert_eq!(sms.look_up(&lost, None).await.unwrap(), [None]);
}

#[test]
fn the_url_check_succeeds_and_replies_are_read_as_people_type_them() {
    let server = Server::start(AliyunSms::default());
    let sms = channel(&server, KEY_SECRET);
    let mut request = Callback {
        method: "GET".to_owned(),
        query: "token=t0ken".to_owned(),
        ..Callback::default()
    };
    let reply = sms.callback(&request).unwrap();
    assert_eq!(
        (&*reply.body, reply.events),
        (r#"{"code":0,"msg":"成功"}"#, vec![])
    );
    let opt_outs = [
        "R",
        "Ｒ",
        "R。",
        "回复R",
        "“r”",
        "RR",
        "T D",
        "拒收请回复R",
        "我要退订！",
    ];
    let others = [
        "",
        "。",
        "回复",
        "Y",
        "1",
        "thanks",
        "TR",
        "Room 5",
        "请问几点开门",
    ];
    for (replies, events) in [(opt_outs, 1), (others, 0)] {
        for reply in replies {
            request.body = aliyun_sms::reply(PHONES[0], reply).into_bytes();
            let found = sms.callback(&request).unwrap().events;
            let refusals = found.iter().filter(|event| {
                matches!(event, CallbackEvent::Reply(one) if one.meaning == ReplyMeaning::Refusal)
            });
            assert_eq!(refusals.count(), events, "{reply}");
        }
    }
}

#[test]
fn channels_share_an_account_unless_they_name_different_ones() {
    let account = |key: &str, name: &str| {
        let settings = json!({
            "endpoint": "http://127.0.0.1:1", "access_key_id": "env:K",
            "access_key_secret": "env:K", "sign_name": key, "account": name,
        });
        open("aliyun_sms", settings, &[("K", key)])
            .account()
            .unwrap()
    };
    assert_eq!(account("one", ""), account("two", ""));
    assert_ne!(account("one", "shop"), account("two", "clinic"));
}

#[test]
fn reports_and_replies_need_the_token() {
    let server = Server::start(AliyunSms::default());
    let sms = channel(&server, KEY_SECRET);
    let body = json!([
        {"phone_number": "8613800000000", "success": true, "biz_id": "1^0", "out_id": "k"},
        {"phone_number": PHONES[1], "content": " TD ", "sequence_id": 7},
        {"phone_number": PHONES[2], "content": "谢谢"},
    ]);
    let callback = |query: &str| {
        let body = body.to_string().into_bytes();
        sms.callback(&Callback {
            query: query.to_owned(),
            body,
            ..Callback::default()
        })
    };
    let receipt = CallbackEvent::Receipt {
        target: ReceiptTarget::Batch("k".to_owned()),
        address: Some(PHONES[0].to_owned()),
        status: Status::Delivered,
    };
    let reply = |phone: &str, text, id| TextReply::new(phone.to_owned(), text, id).into();
    let expected = [
        receipt,
        reply(PHONES[1], " TD ", Some("7".to_owned())),
        reply(PHONES[2], "谢谢", None),
    ];
    assert_eq!(callback("token=t0ken").unwrap().events, expected);
    assert!(callback("token=other").is_err() && callback("").is_err());
}
