//! Aliyun SMS, against its double.

use std::{collections::BTreeMap, sync::Arc};

use serde_json::json;
use tagma_channels::{
    Batch, Callback, CallbackEvent, Channel, ChannelError, ReceiptTarget, Secret, Status,
    signature::AliyunRequest,
};
use tagma_fake_channels::{
    Fault, Request, Server,
    aliyun_sms::{self, AliyunSms, KEY_ID, KEY_SECRET, SIGN_NAME, TEMPLATE},
};

use crate::support::{batch, failed, open};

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
async fn a_full_batch_is_one_call_and_errors_are_classified() {
    let server = Server::start(AliyunSms::default());
    let sms = channel(&server, KEY_SECRET);
    for (written, expected) in [
        ("+86 138-0000-0000", Some(PHONES[0])),
        ("+15559876543", None),
        ("02112345678", None),
    ] {
        assert_eq!(sms.normalize(written).as_deref(), expected);
    }
    let phones: Vec<_> = (0..sms.limits().people_per_call)
        .map(|n| format!("139{n:08}"))
        .collect();
    let phones: Vec<_> = phones.iter().map(String::as_str).collect();
    assert_eq!(
        sms.send(&texts("k", &phones)).await.unwrap().statuses,
        vec![Status::Accepted; 100]
    );
    assert_eq!(server.calls().len(), 1);
    assert_eq!(
        server.state().sent[99].params,
        json!({"name": "王 \"芳\"*~&"})
    );

    sms.test().await.unwrap();
    assert!(matches!(
        channel(&server, "wrong").test().await,
        Err(ChannelError::Fatal(_))
    ));
    let incomplete = sms
        .send(&batch("k", &PHONES, &[("template_code", TEMPLATE)]))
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
    ] {
        server.inject("", fault);
        let error = format!("{:?}", sms.send(&texts("k", &PHONES)).await.unwrap_err());
        assert!(
            error.starts_with(expected) && !error.contains(PHONES[0]),
            "{error}"
        );
    }
    assert_eq!(server.state().sent.len(), 100);
}

#[tokio::test]
async fn one_bad_number_does_not_fail_the_others() {
    let illegal_numbers = [PHONES[1].to_owned()].into();
    let server = Server::start(AliyunSms {
        illegal_numbers,
        balance: Some(4),
        ..AliyunSms::default()
    });
    let sms = channel(&server, KEY_SECRET);
    let sent = sms.send(&texts("k1", &PHONES)).await.unwrap();
    assert_eq!(
        sent.statuses,
        [
            Status::Accepted,
            failed("bad_address"),
            Status::Accepted,
            Status::Accepted
        ]
    );
    // The balance ends after the first part has left, so the batch must not be repeated.
    let sent = sms.send(&texts("k2", &PHONES)).await.unwrap();
    assert_eq!(
        sent.statuses,
        [
            Status::Accepted,
            failed("bad_address"),
            failed("not_sent"),
            failed("not_sent")
        ]
    );
    assert_eq!(server.state().sent.len(), 4);
}

#[tokio::test]
async fn a_look_up_resolves_an_unknown_outcome() {
    let server = Server::start(AliyunSms::default());
    let sms = channel(&server, KEY_SECRET);
    let (left, lost) = (texts("left", &PHONES[..3]), texts("lost", &PHONES[..1]));
    for (fault, batch) in [
        (Fault::DisconnectAfter, &left),
        (Fault::DisconnectBefore, &lost),
    ] {
        server.inject("", fault);
        assert!(matches!(
            sms.send(batch).await,
            Err(ChannelError::Unknown(_))
        ));
    }
    server.state().sent[1].status = 2;
    server.state().sent[2].status = 3;
    let expected = [Status::Accepted, failed("undelivered"), Status::Delivered].map(Some);
    assert_eq!(sms.look_up(&left, None).await.unwrap(), expected);
    assert_eq!(sms.look_up(&lost, None).await.unwrap(), [None]);
}

#[test]
fn reports_and_replies_need_the_token() {
    let server = Server::start(AliyunSms::default());
    let sms = channel(&server, KEY_SECRET);
    let body = json!([
        {"phone_number": "8613800000000", "success": true, "biz_id": "1^0", "out_id": "k"},
        {"phone_number": PHONES[1], "content": " TD "},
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
    let opt_out = CallbackEvent::OptOut {
        address: PHONES[1].to_owned(),
    };
    assert_eq!(callback("token=t0ken").unwrap().events, [receipt, opt_out]);
    assert!(callback("token=other").is_err() && callback("").is_err());
}
