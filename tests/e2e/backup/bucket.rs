//! A bucket as the place of backups.

use std::process::Command;

use crate::bucket::{BucketServer, Fault};
use anyhow::{Result, ensure};
use hyper::Method;
use serde_json::Value;
use tagma_tests::harness::{Server, binary};

use super::number;
use crate::shop::{Expected, check, define};

/// The answer of `tagma backup …` with the credentials of the bucket.
fn backup(server: &Server, bucket: &BucketServer, arguments: &[&str]) -> Result<Value> {
    let output = Command::new(binary()?)
        .envs(BucketServer::variables())
        .arg("backup")
        .args(arguments)
        .args(bucket.flags())
        .args(["--endpoint", server.client().endpoint(), "--output", "json"])
        .output()?;
    let said = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{arguments:?}: {said}");
    Ok(serde_json::from_slice(&output.stdout)?)
}

#[test]
fn a_bucket_keeps_backups_as_a_directory_does() -> Result<()> {
    let (old, bucket) = (Server::start()?, BucketServer::start("safe")?);
    define(old.client(), old.folder())?;
    let place = "s3://safe/shop";
    let made = backup(&old, &bucket, &["create", place])?;
    let again = backup(&old, &bucket, &["create", place])?;
    ensure!(number(&made, "new_objects")? > 0, "{made}");
    ensure!(
        number(&again, "new_objects")? < number(&made, "new_objects")?,
        "{again}"
    );
    // Answers that are torn and refused on the way are asked for again.
    bucket.faults().next(
        &Method::GET,
        [Fault::Nothing, Fault::Torn(9), Fault::SlowDown],
    );
    let verified = backup(&old, &bucket, &["verify", place])?;
    ensure!(verified["backups"] == 2, "{verified}");

    let key = old.data().join("identity.key");
    let key = key.to_string_lossy();
    let restored = Server::start_on(|data| {
        let data = data.to_string_lossy();
        let target = ["restore", place, "--data", &data, "--key", &key];
        backup(&old, &bucket, &target).map(drop)
    })?;
    check(restored.client(), old.folder(), &Expected::after(0))
}
