//! Objects in a bucket: the same answers after a kill, and no start on a bucket that is unfit.

use std::fs;

use crate::bucket::{BucketServer, Fault, SECRET_KEY};
use anyhow::{Context, Result, ensure};
use hyper::Method;
use tagma_tests::harness::{Server, wait_until};

use crate::shop::{Expected, check, define, load, run_tags};

/// Flags of a server whose objects are in `url`; few rows are flushed, too.
fn flags(bucket: &BucketServer, url: &str) -> Vec<String> {
    let own = [
        "--store",
        url,
        "--flush-rows",
        "100",
        "--flush-interval",
        "100ms",
    ];
    let own = own.map(str::to_owned).into_iter();
    own.chain(bucket.flags()).collect()
}

fn launch(bucket: &BucketServer, url: &str) -> Result<Server> {
    let flags = flags(bucket, url);
    let flags: Vec<&str> = flags.iter().map(String::as_str).collect();
    Server::launch_in(&flags, BucketServer::variables(), None)
}

/// Folders of objects that there are in the bucket.
fn kinds(bucket: &BucketServer) -> Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(bucket.file("tagma/e2e"))? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    names.sort();
    Ok(names)
}

#[test]
fn answers_from_a_bucket_survive_a_kill() -> Result<()> {
    let bucket = BucketServer::start("tagma")?;
    let mut server = launch(&bucket, "s3://tagma/e2e")?;
    server.wait_ready()?;
    let (client, folder) = (server.client().clone(), server.folder().to_owned());
    define(&client, &folder)?;
    check(&client, &folder, &Expected::after(0))?;
    wait_until("a shard is flushed", || {
        let kinds = kinds(&bucket)?;
        let flushed = kinds.iter().any(|kind| kind == "shard");
        Ok(if flushed {
            Ok(())
        } else {
            Err(format!("{kinds:?}"))
        })
    })?;
    server.process().kill()?;
    ensure!(
        !server.data().join("objects").exists(),
        "objects on the disk"
    );

    server.restart()?;
    check(&client, &folder, &Expected::after(0))?;
    // Now with answers that are lost on the way.
    for fault in [Fault::DoneButError, Fault::SlowDown, Fault::DoneButCut] {
        bucket.faults().next(&Method::PUT, [fault]);
        bucket.faults().next(&Method::GET, [fault]);
    }
    let report = load(&client, &folder, 1)?;
    run_tags(&client)?;
    let second = Expected::after(1);
    check(&client, &folder, &second)?;
    for _ in 0..2 {
        server.process().kill()?;
        server.restart()?;
        let again = load(&client, &folder, 1)?;
        assert_eq!(again["already_loaded"], true, "{again}");
        assert_eq!(again["index"], report["index"], "{again}");
        check(&client, &folder, &second)?;
    }
    let kinds = kinds(&bucket)?;
    for kind in ["journal", "shard", "tag"] {
        ensure!(
            kinds.iter().any(|found| found == kind),
            "no {kind} in {kinds:?}"
        );
    }
    let log = fs::read_to_string(folder.join("server.log"))?;
    ensure!(!log.contains(SECRET_KEY), "the key is in the log");
    Ok(())
}

#[test]
fn no_server_starts_on_a_bucket_that_is_unfit() -> Result<()> {
    let bucket = BucketServer::start("tagma")?;
    for (url, fault, said) in [
        (
            "s3://tagma/e2e",
            Fault::Overwrites,
            "s3://tagma/e2e ignores create-only puts",
        ),
        (
            "s3://missing",
            Fault::Nothing,
            "s3://missing rejected the request: the bucket does not exist",
        ),
    ] {
        bucket.faults().reset();
        bucket.faults().always(&Method::PUT, fault);
        let mut server = launch(&bucket, url)?;
        let status = server.process().wait()?;
        let code = status.code().context("killed")?;
        ensure!(code != 0, "it ended as if all were well");
        let log = fs::read_to_string(server.folder().join("server.log"))?;
        ensure!(log.contains(said), "{url}: {log}");
        ensure!(!log.contains(SECRET_KEY), "the key is in the log");
    }
    Ok(())
}
