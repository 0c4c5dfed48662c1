//! The presets' requests at a fixed time, compared with recordings. Nothing is sent.

use serde_json::{Value, json};
use tagma_core::OneId;
use url::Url;

use super::{
    client::{Gateway, Secrets},
    presets,
    request::Request,
};
use crate::{ChannelError, Environment, Message, settings::Settings};

const RECORDED: &str = include_str!("../../tests/channels/vendor_requests.json");
const TEXT: &str = "你好 \"Li\" & a+b=c\n";
const ONEID: i64 = 1 << 32;

type Opener = fn(&Settings<'_>) -> Result<Gateway, ChannelError>;

fn request(open: Opener, values: &Value, address: &str) -> Request {
    let settings = Settings {
        values: values.as_object().expect("an object"),
        environment: &Environment::loopback(&[("ID", "ID"), ("KEY", "xxx"), ("SEC", "SECxxx")]),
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
