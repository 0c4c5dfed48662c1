//! The kind `http`: encoding, signatures, the rule for success, previews and invalid templates.

use std::sync::Arc;

use serde_json::{Value, json};
use tagma_channels::{Channel, ChannelError, validate_settings};
use tagma_fake_channels::{Fault, Request, Response, Server, gateway::Gateway};

use crate::support::{batch, open, rejected};

const AWKWARD: &str = "你好 \"a\\\",&b=+/../?#%{{secret}}";

fn http(path: &str, mut settings: Value) -> (Server<Gateway>, Arc<dyn Channel>) {
    let server = Server::start(Gateway::default());
    settings["url"] = (server.url() + path).into();
    settings["secret"] = "env:KEY".into();
    (server, open("http", settings, &[("KEY", "xxx")]))
}

fn last(server: &Server<Gateway>) -> Request {
    server.state().last.take().expect("a request")
}

#[tokio::test]
async fn values_arrive_unchanged_in_their_own_place() {
    let body = r#"{"say": "\"{{ text }}\"", "plain": {{ text }}, "data": {{ data }}}"#;
    let settings = json!({"body": body, "headers": {"X-Title": "{{title}}"}, "auth": "bearer"});
    let (server, channel) = http("/contacts/{{ address }}?q={{ data.q }}", settings);
    let content = [("text", AWKWARD), ("data.q", AWKWARD), ("title", "Hi")];
    channel
        .send(&batch("k", &[AWKWARD], &content))
        .await
        .unwrap();
    let request = last(&server);
    assert_eq!(server.state().recipients, [AWKWARD]);
    assert_eq!(json!(request.query), json!({"q": AWKWARD}));
    let say = format!("\"{AWKWARD}\"");
    assert_eq!(
        request.json(),
        json!({"say": say, "plain": AWKWARD, "data": {"q": AWKWARD}})
    );
    assert_eq!(request.header("x-title"), "Hi");
    assert_eq!(request.header("authorization"), "Bearer xxx");

    for (address, title) in [("..", "Hi"), ("a", "two\r\nlines")] {
        let unfit = batch("k", &[address], &[("data.q", ""), ("title", title)]);
        assert_eq!(rejected(channel.send(&unfit).await), "bad_value");
    }
    let error = channel.send(&batch("k", &["a"], &[])).await.unwrap_err();
    assert!(error.to_string().contains("needs `data.q`"), "{error}");
    assert_eq!(server.calls().len(), 1);
}

/// The expected values are Python's, for `app=7&m=a&b&to=1&key=xxx`.
#[tokio::test]
async fn a_form_is_signed_over_its_sorted_fields_and_its_preview_has_no_secret() {
    for (algorithm, encoding, expected) in [
        ("md5", "hex_upper", "C49561A79D6B060E449D820845484FB7"),
        ("sha1", "hex", "4f8f7811b01eaabea1d6c57498aef8455a15a41b"),
        (
            "sha256",
            "base64",
            "HDLsmZW9G9TpmUFgRWMOZUESyD3hWUImqIeRqSdWhT4=",
        ),
        ("hmac_sha1", "base64", "TeOTJlhNkc5EphgYl/9mtCiO0c8="),
        (
            "hmac_sha256",
            "base64",
            "/3y8wfCfhDjoXA5O8U1uaReR1kys8WKvobO+Cr6JshY=",
        ),
    ] {
        let settings = json!({
            "body_format": "form", "body": "to={{address}}&m={{text}}&sign={{signature}}",
            "signature": algorithm, "signature_encoding": encoding,
            "signed_text": "{{parameters}}&key={{secret}}",
            "headers": {"key": "{{secret}}", "sign": "{{signature}}"},
        });
        let (server, channel) = http("/contacts/1?app=7", settings);
        let sent = batch("k", &["1"], &[("text", "a&b")]);
        channel.send(&sent).await.unwrap();
        assert_eq!(
            json!(last(&server).form()),
            json!({"to": "1", "m": "a&b", "sign": expected})
        );
        let preview = channel.preview(&sent.messages[0]).unwrap();
        assert!(preview.contains("key: SECRET") && preview.contains("\n\nto=1&m=a%26b&sign="));
        assert!(
            !preview.contains("xxx") && !preview.contains(expected),
            "{preview}"
        );
    }
}

#[tokio::test]
async fn only_a_listed_code_allows_another_try() {
    let settings = json!({
        "code_path": "/r/code", "success_codes": 0, "retry_codes": "9", "rejection_codes": "4*",
    });
    let (server, channel) = http("/contacts/1", settings);
    let respond = async |status: u16, code: i64| {
        let response = Response::json(&json!({"r": {"code": code}})).with_status(status);
        server.inject("", Fault::Respond(response));
        channel.send(&batch("k", &["1"], &[])).await
    };
    respond(200, 0).await.unwrap();
    std::assert_matches!(respond(200, 9).await, Err(ChannelError::Retry { .. }));
    assert_eq!(rejected(respond(200, 41).await), "rejected");
    std::assert_matches!(respond(401, 41).await, Err(ChannelError::Fatal(_)));
    for (status, code) in [(500, 0), (500, 41), (200, 13_800_000_000)] {
        let error = respond(status, code).await.unwrap_err();
        assert!(matches!(error, ChannelError::Unknown(_)) && !error.to_string().contains("138"));
    }
    channel.test().await.unwrap();
    assert_eq!(last(&server).method, "HEAD");
}

#[test]
fn invalid_templates_are_rejected_when_they_are_saved() {
    for (key, value, expected) in [
        ("url", json!("https://{{address}}/"), "same scheme"),
        (
            "url",
            json!("https://crm.example{{address}}"),
            "same scheme",
        ),
        (
            "url",
            json!("https://crm.example:{{address}}/"),
            "same scheme",
        ),
        ("test_url", json!("https://other.example/"), "same scheme"),
        ("body", json!("{{ txet }}"), "`txet`"),
        ("body", json!("{{ secret }}"), "`secret`"),
        ("body", json!("{{ text"), "not a placeholder"),
        ("body", json!("a={{ text }}"), "valid JSON"),
        ("body", json!(r#""\{{ text }}""#), "valid JSON"),
        ("headers", json!({"Host": "a"}), "`host`"),
        ("auth", json!("bearer"), "`secret` is required"),
        ("code_path", json!("/code"), "`success_codes` is required"),
    ] {
        let mut settings = json!({"url": "https://crm.example/{{ address }}"});
        settings[key] = value;
        let error = validate_settings("http", settings.as_object().unwrap()).unwrap_err();
        assert!(error.to_string().contains(expected), "{settings}: {error}");
    }
}
