//! The `@post`, `@webhook` and `@click` directives of scripts: one request to the HTTP port.

use anyhow::{Context, Result};
use base64::{Engine, engine::general_purpose::STANDARD};
use reqwest::{header::LOCATION, redirect::Policy};
use ring::hmac;
use serde_json::{Value, json};
use tagma_fake_channels::webhook::SECRET;
use tagma_tests::harness::PATIENCE;
use tokio::runtime::Runtime;

/// The `--http-url` of fixtures, with which the links in messages begin.
const PUBLIC_URL: &str = "http://localhost";

/// Only the clicks of browsers are counted.
const BROWSER: &str = "Mozilla/5.0 (iPhone) AppleWebKit/605.1.15 Safari/604.1";

/// Opens a tracked link without following its redirect. Returns the status and the target.
pub(super) fn click(address: &str, link: &str) -> Result<Value> {
    let path = link.strip_prefix(PUBLIC_URL).context("not a link")?;
    Runtime::new()?.block_on(async {
        let client = crate::http_client::builder().no_proxy().timeout(PATIENCE);
        let client = client.redirect(Policy::none()).user_agent(BROWSER);
        let request = client.build()?.get(format!("http://{address}{path}"));
        let response = request.send().await?;
        let location = response.headers().get(LOCATION);
        let location = location.and_then(|value| value.to_str().ok());
        Ok(json!({"status": response.status().as_u16(), "location": location}))
    })
}

/// Posts JSON to a path or a link. Returns the status, and the body if it is JSON. A path with a
/// query carries its own credentials.
pub(super) fn post(address: &str, token: Option<&str>, path: &str, body: &str) -> Result<Value> {
    let path = path.strip_prefix(PUBLIC_URL).unwrap_or(path);
    let token = token.filter(|_| !path.contains('?'));
    let header = token.map(|token| ("authorization", format!("Bearer {token}")));
    send(address, path, header, body)
}

/// Posts JSON to a webhook connector that has the default signature header.
pub(super) fn webhook(address: &str, connector: &str, body: &str) -> Result<Value> {
    let key = hmac::Key::new(hmac::HMAC_SHA256, SECRET.as_bytes());
    let signature = STANDARD.encode(hmac::sign(&key, body.as_bytes()));
    let path = format!("/callbacks/connectors/{connector}");
    let header = ("x-hub-signature-256", signature);
    send(address, &path, Some(header), body)
}

fn send(address: &str, path: &str, header: Option<(&str, String)>, body: &str) -> Result<Value> {
    Runtime::new()?.block_on(async {
        let client = crate::http_client::builder().no_proxy().timeout(PATIENCE);
        let mut request = client.build()?.post(format!("http://{address}{path}"));
        if let Some((name, value)) = header {
            request = request.header(name, value);
        }
        let request = request.header("content-type", "application/json");
        let response = request.body(body.to_owned()).send().await?;
        let status = response.status().as_u16();
        let body: Value = serde_json::from_slice(&response.bytes().await?).unwrap_or_default();
        Ok(json!({"status": status, "body": body}))
    })
}
