//! The presets' requests at a fixed time, compared with recordings. Nothing is sent.

use base64::{Engine, engine::general_purpose::STANDARD};
use serde_json::{Value, json};
use tagma_core::OneId;
use url::Url;

use super::{
    client::{Gateway, Secrets},
    custom, presets,
    request::Request,
};
use crate::{ChannelError, Environment, Message, settings::Settings};

const RECORDED: &str = include_str!("../../tests/channels/vendor_requests.json");
const TEXT: &str = "你好 \"Li\" & a+b=c\n";
const ONEID: i64 = 1 << 32;
const VARIABLES: &[(&str, &str)] = &[
    ("ID", "ID"),
    ("KEY", "xxx"),
    ("SEC", "SECxxx"),
    ("FEISHU", "https://open.feishu.cn/open-apis/bot/v2/hook/ID"),
    (
        "LARK",
        "https://open.larksuite.com/open-apis/bot/v2/hook/ID",
    ),
    ("OWN", "https://open.example.com/open-apis/bot/v2/hook/ID"),
];

type Opener = fn(&Settings<'_>) -> Result<Gateway, ChannelError>;

fn request(open: Opener, values: &Value, address: &str) -> Request {
    let settings = Settings {
        values: values.as_object().expect("an object"),
        environment: &Environment::loopback(VARIABLES),
    };
    let content = [
        ("text", TEXT),
        ("template_id", "7"),
        ("params.2", "2"),
        ("params.1", TEXT),
    ];
    let message = Message {
        id: "m".to_owned(),
        oneid: OneId::from_i64(ONEID).expect("shard 1"),
        address: address.to_owned(),
        staff: None,
        content: content.into_iter().collect(),
        unsubscribe_url: None,
    };
    let gateway = open(&settings).expect("valid settings");
    gateway
        .message_request(&message, 1_661_860_880_000_000, Secrets::Real)
        .expect("a request")
}

fn parsed(body: &str) -> Value {
    serde_json::from_str(body).unwrap_or_else(|_| body.into())
}

fn assert_recorded(number: usize, open: Opener, mut settings: Value, address: &str) {
    let recorded = &parsed(RECORDED)[number];
    let url = Url::parse(recorded["url"].as_str().expect("text")).expect("a URL");
    settings["endpoint"] = url.origin().ascii_serialization().into();
    let own = request(open, &settings, address);
    assert_eq!((own.method.as_str(), own.url), ("POST", url));
    assert_eq!(json!(own.headers), recorded["headers"]);
    assert_eq!(
        parsed(&own.body),
        parsed(recorded["body"].as_str().expect("text"))
    );
}

#[test]
fn tencent_sms_equals_the_vendors_sdk() {
    let settings = json!({
        "secret_id": "env:ID", "secret_key": "env:KEY",
        "sdk_app_id": 1_400_000_000, "sign_name": "宠物店",
    });
    assert_recorded(0, presets::tencent_sms, settings, "+8613800000000");
}

#[test]
fn twilio_equals_the_vendors_sdk() {
    let settings = json!({"account_sid": "ID", "auth_token": "env:KEY", "from": "+15005550006"});
    assert_recorded(1, presets::twilio_sms, settings, "+8613800000000");
}

#[test]
fn dingtalk_equals_the_dingtalkchatbot_package() {
    let settings = json!({"access_token": "env:ID", "secret": "env:SEC"});
    assert_recorded(2, presets::dingtalk_robot, settings, &ONEID.to_string());
}

#[test]
fn feishu_has_the_signature_of_go_larks_test_vector() {
    let settings =
        json!({"access_token": "env:ID", "secret": "env:KEY", "endpoint": "http://127.0.0.1"});
    let own = request(presets::feishu_robot, &settings, &ONEID.to_string());
    assert_eq!(own.path(), "/open-apis/bot/v2/hook/ID");
    let expected = json!({
        "msg_type": "text", "content": {"text": TEXT},
        "timestamp": "1661860880", "sign": "QnWVTSBe6FmQDE0bG6X0mURbI+DnvVyu1h+j5dHOjrU=",
    });
    assert_eq!(parsed(&own.body), expected);
}

#[test]
fn a_robots_token_goes_only_to_the_host_of_its_webhook_url() {
    for (secret, host) in [
        ("env:ID", "open.feishu.cn"),
        ("env:FEISHU", "open.feishu.cn"),
        ("env:LARK", "open.larksuite.com"),
    ] {
        let own = request(presets::feishu_robot, &json!({"access_token": secret}), "a");
        let expected = format!("https://{host}/open-apis/bot/v2/hook/ID");
        assert_eq!(own.url.as_str(), expected);
    }
    let values = json!({"access_token": "env:OWN"});
    let settings = Settings {
        values: values.as_object().unwrap(),
        environment: &Environment::loopback(VARIABLES),
    };
    let error = presets::feishu_robot(&settings).err().unwrap();
    assert!(error.to_string().contains("set `endpoint`"), "{error}");
}

/// The expected values are Python's, for 2022-08-30 20:01:20 in Beijing.
#[test]
fn a_request_can_sign_beijing_time_as_cloopen_requires() {
    let settings = json!({
        "url": "http://127.0.0.1/sms?sig={{ signature }}", "username": "SID", "secret": "env:KEY",
        "time_format": "beijing_digits", "signature": "md5", "signature_encoding": "hex_upper",
        "signed_text": "{{ username }}{{ secret }}{{ time }}",
        "base64_text": "{{ username }}:{{ time }}", "headers": {"Authorization": "{{ base64 }}"},
    });
    let own = request(custom::open, &settings, "1");
    assert_eq!(own.path(), "/sms?sig=7A4DEC3927D5A9D97CBEFFAFF5D35D15");
    assert_eq!(own.headers["authorization"], "U0lEOjIwMjIwODMwMjAwMTIw");
}

#[test]
fn a_body_can_be_encoded_after_it_is_signed_as_china_mobile_requires() {
    let settings = json!({
        "url": "http://127.0.0.1/sms", "secret": "env:KEY", "body_encoding": "base64",
        "body": r#"{"to": "{{ address }}", "at": "{{ time }}", "mac": "{{ signature }}"}"#,
        "signature": "md5", "signed_text": "{{ secret }}{{ address }}", "time_format": "beijing",
    });
    let body = STANDARD.decode(request(custom::open, &settings, "1").body);
    assert_eq!(
        serde_json::from_slice::<Value>(&body.unwrap()).unwrap(),
        json!({"to": "1", "at": "2022-08-30 20:01:20", "mac": "945220b105cb4c8af2f829c1b25f2069"})
    );
}
