//! A minimal MCP client for both transports.

use std::{io::Write, process::Stdio, rc::Rc, thread};

use anyhow::{Context, Result, ensure};
use reqwest::{Client, RequestBuilder};
use serde_json::{Value, json};
use tagma_tests::harness::{Process, wait_until};
use tokio::runtime::{Builder, Runtime};

use super::super::store::Session;

pub(super) struct Assistant {
    /// The console's URL.
    pub(super) url: String,
    /// An empty token is not sent.
    pub(super) session: Session,
    pub(super) http: Client,
    runtime: Rc<Runtime>,
}

/// The message that calls a tool.
pub(super) fn tool_call(id: u64, tool: &str, arguments: &Value) -> String {
    let params = json!({"name": tool, "arguments": arguments});
    json!({"jsonrpc": "2.0", "id": id, "method": "tools/call", "params": params}).to_string()
}

/// One text field of each item of a list.
pub(super) fn texts<'a>(items: &'a Value, key: &str) -> Vec<&'a str> {
    let items = items.as_array().into_iter().flatten();
    items.filter_map(|item| item[key].as_str()).collect()
}

impl Assistant {
    pub(super) fn of(server: &mut Process, session: &Session) -> Result<Self> {
        let url = wait_until("the console's address is printed", || {
            let log = server.log();
            let rest = log.split_once("\nconsole: ").map(|(_, rest)| rest);
            let url = rest.and_then(|rest| rest.split_once('\n'));
            Ok(url.map(|(url, _)| url.to_owned()).ok_or(log.clone()))
        })?;
        Ok(Self {
            url,
            session: session.clone(),
            // Connections are not reused, because nothing drives them between two requests.
            http: crate::http_client::builder()
                .no_proxy()
                .pool_max_idle_per_host(0)
                .build()?,
            runtime: Rc::new(Builder::new_current_thread().enable_all().build()?),
        })
    }

    /// The same client with other credentials.
    pub(super) fn with(&self, session: Session) -> Self {
        Self {
            url: self.url.clone(),
            session,
            http: self.http.clone(),
            runtime: Rc::clone(&self.runtime),
        }
    }

    pub(super) fn request(&self, body: &str) -> RequestBuilder {
        let request = self.http.post(format!("{}/mcp", self.url));
        let request = request
            .header("content-type", "application/json")
            .header("accept", "application/json, text/event-stream")
            .body(body.to_owned());
        match self.session.token.as_str() {
            "" => request,
            token => request.bearer_auth(token),
        }
    }

    /// The status, headers and body of the response.
    pub(super) fn send(&self, request: RequestBuilder) -> Result<(u16, http::HeaderMap, String)> {
        self.runtime.block_on(async {
            let response = request.send().await?;
            let (status, headers) = (response.status().as_u16(), response.headers().clone());
            Ok((status, headers, response.text().await?))
        })
    }

    /// The result of a tool over HTTP, which has `error` if it failed.
    pub(super) fn attempt(&self, tool: &str, arguments: Value) -> Result<Value> {
        let (status, _, body) = self.send(self.request(&tool_call(1, tool, &arguments)))?;
        ensure!(status == 200, "{tool} {arguments}: {status} {body}");
        let response: Value = serde_json::from_str(&body)?;
        let result = &response["result"]["structuredContent"];
        ensure!(
            response["result"]["isError"] == result.get("error").is_some(),
            "{tool} {arguments}: {body}"
        );
        Ok(result.clone())
    }

    pub(super) fn call(&self, tool: &str, arguments: Value) -> Result<Value> {
        let result = self.attempt(tool, arguments.clone())?;
        ensure!(result["error"].is_null(), "{tool} {arguments}: {result}");
        Ok(result)
    }

    pub(super) fn error(&self, tool: &str, arguments: Value) -> Result<Value> {
        let result = self.attempt(tool, arguments)?;
        let error = result.get("error").cloned();
        error.with_context(|| format!("{tool} did not fail: {result}"))
    }

    pub(super) fn count(&self, expression: &str) -> Result<u64> {
        let result = self.call("count_audience", json!({"expression": expression}))?;
        result["count"].as_u64().context("no count")
    }

    /// Starts `tagma mcp`, and returns its responses to these lines, which follow the handshake.
    pub(super) fn on_standard_input(&self, lines: &[String]) -> Result<Vec<Value>> {
        let params = json!({
            "protocolVersion": "2025-06-18",
            "capabilities": {},
            "clientInfo": {"name": "test", "version": "1"},
        });
        let first = json!({"jsonrpc": "2.0", "id": 0, "method": "initialize", "params": params});
        let mut command = self.session.command(&["mcp"])?;
        let command = command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn()?;
        let mut input = child.stdin.take().context("no input")?;
        let output = std::io::BufReader::new(child.stdout.take().context("no output")?);
        let text = format!("{first}\n{}\n", lines.join("\n"));
        // The input stays open until every line has its response.
        let writer = thread::spawn(move || input.write_all(text.as_bytes()).map(|()| input));
        let mut responses = Vec::new();
        for line in std::io::BufRead::lines(output).take(lines.len() + 1) {
            responses.push(serde_json::from_str::<Value>(&line?)?);
        }
        drop(writer.join().ok().context("the writer panicked")??);
        ensure!(child.wait()?.success(), "{responses:?}");
        responses.retain(|response| response["id"] != 0);
        responses.sort_by_key(|response| response["id"].as_u64());
        Ok(responses)
    }
}
