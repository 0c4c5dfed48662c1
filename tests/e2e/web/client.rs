//! An HTTP client that keeps cookies like a browser, and follows no redirects.

use std::{
    collections::BTreeMap,
    fs,
    time::{Duration, Instant},
};

use anyhow::{Context, Result, ensure};
use bytes::{Buf, Bytes};
use http::HeaderMap;
use reqwest::{Client, ClientBuilder, RequestBuilder, redirect::Policy};
use serde_json::{Value, json};
use tagma_tests::harness::{PATIENCE, Process, Server, wait_until};
use tempfile::TempDir;

pub(super) const COUNT: &str = "/api/tagma.segment.v1.SegmentService/Count";
pub(super) const WHO_AM_I: &str = "/api/tagma.access.v1.AuthService/WhoAmI";
pub(super) const PASSWORD: &str = "correct horse battery";

pub(super) struct Browser {
    pub(super) url: String,
    pub(super) cookies: BTreeMap<String, String>,
    client: Client,
}

#[derive(Debug)]
pub(super) struct Reply {
    pub(super) status: u16,
    pub(super) headers: HeaderMap,
    pub(super) body: Bytes,
}

impl Browser {
    /// A browser for the console of a server, as soon as that is ready.
    pub(super) fn of(process: &mut Process) -> Result<Self> {
        Self::with_client(process, crate::http_client::builder())
    }

    pub(super) fn with_client(process: &mut Process, client: ClientBuilder) -> Result<Self> {
        let url = wait_until("the console's address is printed", || {
            process.check_running()?;
            let log = process.log();
            let rest = log.split_once("\nconsole: ").map(|(_, rest)| rest);
            let url = rest.and_then(|rest| rest.split_once('\n'));
            Ok(url.map(|(url, _)| url.to_owned()).ok_or(log.clone()))
        })?;
        Ok(Self {
            url,
            cookies: BTreeMap::new(),
            client: client.no_proxy().redirect(Policy::none()).build()?,
        })
    }

    /// Another browser for the same server, without cookies.
    pub(super) fn another(&self) -> Self {
        Self {
            url: self.url.clone(),
            cookies: BTreeMap::new(),
            client: self.client.clone(),
        }
    }

    pub(super) fn get_request(&self, path: &str) -> RequestBuilder {
        self.client.get(format!("{}{path}", self.url))
    }

    pub(super) fn post_request(&self, path: &str, content_type: &str) -> RequestBuilder {
        let request = self.client.post(format!("{}{path}", self.url));
        request.header("content-type", content_type)
    }

    pub(super) fn json_request(&self, path: &str, body: &Value) -> RequestBuilder {
        let request = self.post_request(path, "application/json");
        request.body(body.to_string())
    }

    pub(super) async fn get(&mut self, path: &str) -> Result<Reply> {
        self.send(self.get_request(path)).await
    }

    pub(super) async fn post(&mut self, path: &str, body: Value) -> Result<Reply> {
        self.send(self.json_request(path, &body)).await
    }

    /// The response of a call that must succeed.
    pub(super) async fn call(&mut self, path: &str, body: Value) -> Result<Value> {
        let reply = self.post(path, body).await?;
        ensure!(reply.status == 200, "{path}: {reply:?}");
        reply.json()
    }

    pub(super) async fn send(&mut self, mut request: RequestBuilder) -> Result<Reply> {
        if !self.cookies.is_empty() {
            let pairs = self.cookies.iter();
            let pairs = pairs.map(|(name, value)| format!("{name}={value}"));
            request = request.header("cookie", pairs.collect::<Vec<_>>().join("; "));
        }
        let response = request.send().await?;
        let (status, headers) = (response.status().as_u16(), response.headers().clone());
        for cookie in headers.get_all("set-cookie") {
            let cookie = cookie.to_str()?;
            ensure!(cookie.len() <= 4_096, "a browser would drop this cookie");
            let pair = cookie.split(';').next().unwrap_or_default();
            let (name, value) = pair.split_once('=').context("a cookie without a value")?;
            if cookie.ends_with("Max-Age=0") {
                self.cookies.remove(name);
            } else {
                self.cookies.insert(name.to_owned(), value.to_owned());
            }
        }
        Ok(Reply {
            status,
            headers,
            body: response.bytes().await?,
        })
    }
}

impl Reply {
    pub(super) fn header(&self, name: &str) -> &str {
        let value = self.headers.get(name).and_then(|value| value.to_str().ok());
        value.unwrap_or_default()
    }

    pub(super) fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    pub(super) fn json(&self) -> Result<Value> {
        serde_json::from_slice(&self.body).with_context(|| format!("{self:?}"))
    }

    /// Expects an error with this HTTP status, whose body contains `expected`.
    pub(super) fn fails(&self, status: u16, expected: &str) -> Result<()> {
        let is_expected = self.status == status && self.text().contains(expected);
        ensure!(is_expected, "expected {status} `{expected}`, got {self:?}");
        Ok(())
    }

    /// The messages of a Connect stream, and its outcome.
    pub(super) fn stream(&self) -> Result<(Vec<Bytes>, Value)> {
        ensure!(self.status == 200, "{self:?}");
        let (mut rest, mut messages) = (self.body.clone(), Vec::new());
        loop {
            ensure!(rest.len() >= 5, "the stream has no end: {self:?}");
            let (flags, length) = (rest.get_u8(), rest.get_u32());
            let message = rest.split_to(length as usize);
            if flags == 2 {
                ensure!(rest.is_empty(), "bytes after the end: {self:?}");
                return Ok((messages, serde_json::from_slice(&message)?));
            }
            messages.push(message);
        }
    }
}

/// A message with the prefix that it has in a Connect stream.
pub(super) fn framed(message: &[u8]) -> Vec<u8> {
    let length = (message.len() as u32).to_be_bytes();
    [&[0][..], &length[..], message].concat()
}

/// Launches `tagma up --auth`, whose admin has [`PASSWORD`]. The directory holds that password.
pub(super) fn launch_with_auth(flags: &[&str]) -> Result<(Server, TempDir)> {
    let directory = TempDir::new()?;
    let file = directory.path().join("password");
    fs::write(&file, PASSWORD)?;
    let file = format!("--admin-password-file={}", file.display());
    let own = ["--auth", "--shards=1", "--http=127.0.0.1:0", file.as_str()];
    let server = Server::launch_with(&[&own[..], flags].concat(), None)?;
    Ok((server, directory))
}

/// Signs in, once the first admin has been created.
pub(super) async fn sign_in(browser: &mut Browser, user: &str) -> Result<Reply> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let body = json!({"user": user, "password": PASSWORD});
        let reply = browser.post("/auth/sign-in", body).await?;
        if reply.status != 503 || Instant::now() > deadline {
            ensure!(reply.status == 200, "{reply:?}");
            return Ok(reply);
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}
