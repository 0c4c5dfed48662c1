//! A server process with its own flags, and the probes that Kubernetes and Prometheus send to it.

use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;

use anyhow::{Context, Result, anyhow};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use tagma_tests::harness::{Client, Process, Program, free_address, wait_until};
use tower::ServiceExt;

/// A server on loopback ports; killed when dropped.
pub(super) struct Node {
    pub(super) process: Process,
    program: Program,
    grpc: SocketAddr,
    http: SocketAddr,
}

/// Writes a key as Kubernetes mounts a Secret with `fsGroup`. Returns the path of the symlink.
pub(super) fn mount_key(directory: &Path) -> Result<String> {
    let (file, link) = (directory.join("..key"), directory.join("identity.key"));
    fs::write(&file, [7; 32])?;
    fs::set_permissions(&file, fs::Permissions::from_mode(0o440))?;
    symlink(&file, &link)?;
    Ok(link.to_string_lossy().into_owned())
}

impl Node {
    /// Runs `tagma` with the words of `line`, listening on `grpc`, with its data in `data`.
    pub(super) fn start(
        line: &str,
        grpc: SocketAddr,
        data: &Path,
        variables: &[(&str, &str)],
    ) -> Result<Self> {
        let http = free_address()?;
        let line = format!("{line} --listen {grpc} --metrics {http} --data");
        let mut arguments: Vec<String> = line.split(' ').map(str::to_owned).collect();
        arguments.push(data.to_string_lossy().into_owned());
        let variables = variables.iter();
        let variables = variables.map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        let program = Program {
            name: line,
            arguments,
            variables: variables.collect(),
            log: data.with_extension("log"),
        };
        Ok(Self {
            process: Process::start(&program, None)?,
            program,
            grpc,
            http,
        })
    }

    pub(super) fn restart(&mut self) -> Result<()> {
        self.process.kill()?;
        self.process = Process::start(&self.program, None)?;
        Ok(())
    }

    pub(super) fn client(&self) -> Client {
        Client::new(&format!("http://{}", self.grpc))
    }

    /// The status code and the body of an HTTP request, such as `200 ok`.
    pub(super) fn get(&self, path: &str) -> Result<String> {
        let mut stream = TcpStream::connect(self.http)?;
        write!(stream, "GET {path} HTTP/1.0\r\n\r\n")?;
        let mut text = String::new();
        stream.read_to_string(&mut text)?;
        let (head, body) = text.split_once("\r\n\r\n").context("no HTTP response")?;
        let code = head.split(' ').nth(1).context("no status code")?;
        Ok(format!("{code} {}", body.trim_end()))
    }

    /// Waits until the response to `path` contains `expected`.
    pub(super) fn wait_for(&self, path: &str, expected: &str) -> Result<()> {
        self.wait(&format!("{path} contains `{expected}`"), || {
            let response = self.get(path).unwrap_or_else(|error| error.to_string());
            response.contains(expected).then_some(()).ok_or(response)
        })
    }

    pub(super) fn wait_for_log(&self, expected: &str) -> Result<()> {
        self.wait(&format!("the log contains `{expected}`"), || {
            let is_logged = self.process.log().contains(expected);
            is_logged.then_some(()).ok_or_else(String::new)
        })
    }

    /// Waits until a series of `/metrics`, with its labels, has `expected`; `None`: is absent.
    pub(super) fn wait_for_metric(&self, series: &str, expected: Option<f64>) -> Result<()> {
        self.wait(&format!("{series} is {expected:?}"), || {
            let found = self.metric(series).map_err(|error| error.to_string())?;
            (found == expected)
                .then_some(())
                .ok_or(format!("{found:?}"))
        })
    }

    pub(super) fn metric(&self, series: &str) -> Result<Option<f64>> {
        let (text, prefix) = (self.get("/metrics")?, format!("{series} "));
        let value = text.lines().find_map(|line| line.strip_prefix(&prefix));
        Ok(value.map(str::parse).transpose()?)
    }

    /// Waits until the gRPC health service reports `SERVING`, or `NOT_SERVING`.
    pub(super) fn wait_for_serving(&self, is_serving: bool) -> Result<()> {
        let expected = if is_serving { 1 } else { 2 };
        self.wait(&format!("the gRPC health status is {expected}"), || {
            let status = self.grpc_status().map_err(|error| error.to_string())?;
            (status == expected).then_some(()).ok_or(status.to_string())
        })
    }

    /// The `ServingStatus` number, which is the last byte of the response.
    fn grpc_status(&self) -> Result<u8> {
        let url = format!("http://{}", self.grpc);
        let empty_message = Full::new(Bytes::from_static(&[0; 5]));
        let request = http::Request::post(format!("{url}/grpc.health.v1.Health/Check"))
            .header("content-type", "application/grpc")
            .body(tonic::body::Body::new(empty_message))?;
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        runtime.enable_all().build()?.block_on(async {
            let response = tagma_proto::channel::connect(&url)?.oneshot(request).await;
            let body = response.map_err(|error| anyhow!("{error}"))?.into_body();
            let bytes = body.collect().await?.to_bytes();
            bytes.last().copied().context("an empty response")
        })
    }

    fn wait(&self, what: &str, mut check: impl FnMut() -> Result<(), String>) -> Result<()> {
        let waited = wait_until(what, || Ok(check()));
        waited.map_err(|error| self.process.failure(&error.to_string()))
    }
}
