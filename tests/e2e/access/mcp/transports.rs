//! Credentials, origins and malformed messages.

use std::fs::File;

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::{
    super::store::{PEOPLE, Session, Store},
    assistant::{Assistant, tool_call},
};

const PASSWORD: &str = "correct horse battery";

pub(super) fn http_needs_a_bearer_token_and_its_own_origin(
    store: &Store,
    admin: &Assistant,
) -> Result<()> {
    let count = tool_call(1, "count_audience", &json!({"expression": "TRUE"}));
    let anonymous = admin.with(Session {
        token: String::new(),
        ..admin.session.clone()
    });
    let password = File::open(store.file("password", PASSWORD)?)?;
    let user = [
        "user",
        "create",
        "ann",
        "--role=marketer",
        "--password-stdin",
    ];
    let created = store.admin.command(&user)?.stdin(password).output()?;
    assert!(created.status.success(), "{created:?}");
    let post = |path: &str, body: Value| {
        let request = anonymous.http.post(format!("{}{path}", admin.url));
        let request = request.header("content-type", "application/json");
        request.body(body.to_string())
    };
    let credentials = json!({"user": "ann", "password": PASSWORD});
    let (_, headers, _) = admin.send(post("/auth/sign-in", credentials))?;
    let cookies = headers.get_all("set-cookie").iter();
    let cookies = cookies.filter_map(|cookie| cookie.to_str().ok()?.split(';').next());
    let cookie = cookies.collect::<Vec<_>>().join("; ");
    let api = post(
        "/api/tagma.segment.v1.SegmentService/Count",
        json!({"expr": "TRUE"}),
    );
    assert_eq!(admin.send(api.header("cookie", &cookie))?.0, 200);

    let (revoked, id) = store.token(&["--role", "marketer"])?;
    let revoked = admin.with(revoked);
    assert_eq!(revoked.count("TRUE")?, PEOPLE);
    store.admin.ask(&["token", "revoke", &id])?;
    for request in [
        anonymous.request(&count),
        anonymous.request(&count).header("cookie", &cookie),
        revoked.request(&count),
    ] {
        let (status, headers, body) = admin.send(request)?;
        assert_eq!(status, 401, "{body}");
        assert_eq!(headers["www-authenticate"], "Bearer");
    }
    let lines = revoked.on_standard_input(std::slice::from_ref(&count))?;
    let error = &lines[0]["result"]["structuredContent"]["error"];
    assert_eq!(error["kind"], "unauthenticated");

    for (header, value, status) in [
        ("origin", admin.url.as_str(), 200),
        ("origin", "https://other.example", 403),
        ("sec-fetch-site", "cross-site", 403),
        ("host", "rebound.example", 403),
    ] {
        let response = admin.send(admin.request(&count).header(header, value))?;
        assert_eq!(response.0, status, "{header}: {}", response.2);
    }
    Ok(())
}

pub(super) fn bad_messages_are_rejected(admin: &Assistant) -> Result<()> {
    let count = |id: u64, expression: &str| {
        tool_call(id, "count_audience", &json!({"expression": expression}))
    };
    // The message, its HTTP status, and its JSON-RPC code on standard input.
    let bad = [
        ("not JSON".to_owned(), 400, -32_700),
        ("[".repeat(100_000), 400, -32_700),
        (
            r#"{"jsonrpc": "1.0", "id": 1, "method": "ping"}"#.to_owned(),
            400,
            -32_600,
        ),
        (count(2, &"x".repeat(300_000)), 413, -32_600),
        (tool_call(3, "send_message", &json!({})), 200, -32_602),
    ];
    for (message, status, _) in &bad {
        let response = admin.send(admin.request(message))?;
        assert_eq!(response.0, *status, "{}", response.2);
    }
    let mut lines: Vec<String> = bad.iter().map(|(message, ..)| message.clone()).collect();
    lines.push(count(4, "TRUE"));
    let responses = admin.on_standard_input(&lines)?;
    for (response, (_, _, code)) in responses.iter().zip(&bad) {
        assert_eq!(response["error"]["code"], *code, "{response}");
    }
    let last = responses.last().context("no response")?;
    assert_eq!(last["result"]["structuredContent"]["count"], PEOPLE);
    Ok(())
}
