//! A bucket with versioning is named at the start, and in each erasure's receipt.

use std::process::Command;

use anyhow::{Context, Result, ensure};
use tagma_tests::harness::Server;

use super::s3::{S3Server, STORE};
use crate::bucket::{ACCESS_KEY, SECRET_KEY};
use crate::shop::define;

const ENABLED: &str = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";

#[test]
fn versioning_is_reported_once_it_is_on() -> Result<()> {
    let Some(s3) = S3Server::start()? else {
        return Ok(());
    };
    let flags = s3.flags();
    let flags = Vec::from_iter(flags.iter().map(String::as_str).chain(["--store", STORE]));
    let mut server = Server::launch_in(&flags, S3Server::variables(), None)?;
    server.wait_ready()?;
    define(server.client(), server.folder())?;
    assert_eq!(warnings(&mut server, "email:p1@example.com")?, [false; 2]);

    let enabled = Command::new("curl")
        .args(["-fsS", "--noproxy", "*", "-X", "PUT", "-d", ENABLED])
        .args(["--aws-sigv4", "aws:amz:us-east-1:s3"])
        .args(["-u", &format!("{ACCESS_KEY}:{SECRET_KEY}")])
        .args(["-H", "x-amz-content-sha256:UNSIGNED-PAYLOAD"])
        .args(["-H", "content-type:text/xml"])
        .arg(format!("http://{}/tagma?versioning=", s3.address))
        .output()?;
    ensure!(enabled.status.success(), "{enabled:?}");
    server.process().stop()?;
    server.restart()?;
    assert_eq!(warnings(&mut server, "email:p2@example.com")?, [true; 2]);
    Ok(())
}

/// Whether the log and the receipt of an erasure mention versioning.
pub(super) fn warnings(server: &mut Server, person: &str) -> Result<[bool; 2]> {
    let erased = server
        .client()
        .ask(&["privacy", "erase", person, "--yes"])?;
    let copies = erased["erasure"]["copies"]
        .as_array()
        .context("no copies")?;
    Ok([
        server.process().log().contains("the bucket has versioning"),
        copies.iter().any(|copy| copy["kind"] == "bucket_versions"),
    ])
}
