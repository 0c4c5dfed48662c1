//! The `@post` directive of scripts: one request to the server's HTTP port.

use anyhow::Result;
use serde_json::{Value, json};
use tagma_tests::harness::PATIENCE;
use tokio::runtime::Runtime;

/// The `--http-url` of fixtures, with which the links in messages begin.
const PUBLIC_URL: &str = "http://localhost";

/// Posts JSON to a path or a link. Returns the status, and the body if it is JSON. A path with a
/// query carries its own credentials.
pub(super) fn post(address: &str, token: Option<&str>, path: &str, body: &str) -> Result<Value> {
    let path = path.strip_prefix(PUBLIC_URL).unwrap_or(path);
    Runtime::new()?.block_on(async {
        let client = reqwest::Client::builder().no_proxy().timeout(PATIENCE);
        let mut request = client.build()?.post(format!("http://{address}{path}"));
        if let Some(token) = token.filter(|_| !path.contains('?')) {
            request = request.bearer_auth(token);
        }
        let request = request.header("content-type", "application/json");
        let response = request.body(body.to_owned()).send().await?;
        let status = response.status().as_u16();
        let body: Value = serde_json::from_slice(&response.bytes().await?).unwrap_or_default();
        Ok(json!({"status": status, "body": body}))
    })
}
