//! TLS and limits on the client port of `tagma up`.

use std::io::Read;
use std::net::TcpStream;

use anyhow::{Context, Result};
use bytes::Bytes;
use http_body_util::Full;
use tagma_proto::channel::connect;
use tagma_tests::harness::{Authority, Client, Refused, Server, wait_until};
use tonic::{Code, Status, body::Body};
use tower::ServiceExt;

const COUNT: [&str; 2] = ["count", "TRUE"];

#[test]
fn each_tls_mistake_has_its_own_error_and_certificates_reload() -> Result<()> {
    let directory = tempfile::tempdir()?;
    let ca = Authority::new(directory.path(), "ca")?;
    let other_ca = Authority::new(directory.path(), "other")?;
    let flags = ca.issue("server")?.client_port_flags();
    let flags: Vec<&str> = flags.iter().map(String::as_str).collect();
    let mut server = Server::launch_with(&flags, None)?;
    let plain = server.client().clone();
    let secure = Client::new(&plain.endpoint().replace("http://", "https://"));
    let count = |ca: &Authority| {
        let trust = format!("--ca-cert={}", ca.path().display());
        secure.attempt(&[&COUNT[..], &[&trust]].concat())
    };
    let until_trusted = |ca: &Authority| {
        let attempt = || Ok(count(ca)?.map_err(|refused| refused.message));
        wait_until("a count over TLS", attempt)
    };
    until_trusted(&ca)?;

    // A retry loop would fail more than one handshake for each command.
    let failures = || server.metric("tagma_tls_handshake_failures_total");
    let wrong_ca = count(&other_ca)?.err().context("a wrong CA was trusted")?;
    check(&wrong_ca, "not signed by a trusted CA");
    check(&secure.refused(&COUNT)?, "not signed by a trusted CA");
    check(&plain.refused(&COUNT)?, "requires TLS");
    let counted = wait_until("three failed handshakes", || {
        let count = failures()?;
        Ok((count >= 3.0).then_some(count).ok_or(count.to_string()))
    })?;
    assert_eq!(counted, 3.0);

    let until_rejected = || {
        let attempt = || Ok(count(&ca)?.err().ok_or("still accepted".to_owned()));
        wait_until("the new certificate is rejected", attempt)
    };
    ca.issue_expired("server")?;
    check(&until_rejected()?, "has expired");
    other_ca.issue("server")?;
    until_trusted(&other_ca)?;
    let identity = ca.issue("server")?;
    until_trusted(&ca)?;

    std::fs::write(&identity.key, "half a key")?;
    wait_until("a failed reload", || {
        let count = server.metric("tagma_tls_reload_failures_total")?;
        Ok((count > 0.0).then_some(()).ok_or("none".to_owned()))
    })?;
    assert!(count(&ca)?.is_ok(), "the previous certificate stays in use");
    ca.issue_for("server", &["tagma.test"])?;
    check(&until_rejected()?, "host name `127.0.0.1`");

    assert!(server.metric("tagma_tls_certificate_expiry_timestamp_seconds")? > 2e9);
    assert!(server.metric("tagma_rpc_requests_total")? >= 4.0);
    assert!(server.process().log().contains("TLS reload failed"));
    server.process().stop()
}

#[test]
fn tls_to_a_plain_port_is_explained() -> Result<()> {
    let server = Server::start()?;
    let url = server.client().endpoint().replace("http://", "https://");
    check(&Client::new(&url).refused(&COUNT)?, "does not use TLS");
    // The next endpoint is still tried.
    let both = Client::new(&format!("{url},{}", server.client().endpoint()));
    assert_eq!(both.count("TRUE")?, 0);
    Ok(())
}

#[tokio::test]
async fn health_requests_and_concurrent_calls_are_limited() -> Result<()> {
    let server = Server::start()?;
    let url = server.client().endpoint();
    // The header of a gRPC message of 2048 bytes.
    let header = Full::new(Bytes::from_static(&[0, 0, 0, 8, 0]));
    let request = http::Request::post("/grpc.health.v1.Health/Check").body(Body::new(header))?;
    let response = connect(url)?.oneshot(request).await?;
    let status = Status::from_header_map(response.headers()).context("no status")?;
    assert_eq!(status.code(), Code::OutOfRange, "{status}");

    // The server starts with a SETTINGS frame; setting 3 is the limit of concurrent streams.
    let mut socket = TcpStream::connect(url.trim_start_matches("http://"))?;
    let mut frame_header = [0; 9];
    socket.read_exact(&mut frame_header)?;
    let mut settings = vec![0; usize::from(frame_header[2])];
    socket.read_exact(&mut settings)?;
    let limit = settings.chunks(6).find(|setting| setting[..2] == [0, 3]);
    assert_eq!(limit.context("no limit")?[2..], 4096_u32.to_be_bytes());
    Ok(())
}

#[track_caller]
fn check(refused: &Refused, expected: &str) {
    assert_eq!(refused.kind, "invalid", "{refused:?}");
    assert!(refused.message.contains(expected), "{refused:?}");
}
