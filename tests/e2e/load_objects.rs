//! Objects of a bucket, loaded like files and known by the same content.

use std::fs;
use std::process::{Command, Output};

use crate::bucket::{BucketServer, Fault};
use anyhow::{Context, Result, ensure};
use hyper::Method;
use serde_json::Value;
use tagma_tests::harness::{Server, binary};

const FLAGS: [&str; 6] = ["--table", "members", "--id", "phone", "--type", "n=int"];

fn run(server: &Server, bucket: &BucketServer, files: &[&str]) -> Result<Output> {
    let output = Command::new(binary()?)
        .current_dir(server.folder())
        .envs(BucketServer::variables())
        .arg("load")
        .args(files)
        .args(FLAGS)
        .args(["--kind", "attributes", "--create"])
        .args(bucket.flags())
        .args(["--endpoint", server.client().endpoint(), "--output", "json"])
        .output()?;
    Ok(output)
}

/// File, rows, already loaded of every load.
fn load(server: &Server, bucket: &BucketServer, files: &[&str]) -> Result<Vec<String>> {
    let output = run(server, bucket, files)?;
    let said = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{files:?}: {said}");
    let answer: Value = serde_json::from_slice(&output.stdout)?;
    let loads = answer["loads"].as_array().context("no loads")?;
    let line = |load: &Value| {
        let file = load["file"].as_str().unwrap_or_default();
        format!("{file} {} {}", load["rows"], load["already_loaded"])
    };
    Ok(loads.iter().map(line).collect())
}

fn put(bucket: &BucketServer, name: &str, content: &str) -> Result<()> {
    let file = bucket.file(name);
    fs::create_dir_all(file.parent().context("a folder")?)?;
    Ok(fs::write(file, content)?)
}

#[test]
fn objects_are_loaded_as_files_are() -> Result<()> {
    let (server, bucket) = (Server::start()?, BucketServer::start("exports")?);
    put(&bucket, "exports/d=1/a.csv", "phone,n\np1,1\np2,2\n")?;
    put(&bucket, "exports/d=1/README.md", "nothing")?;
    put(
        &bucket,
        "exports/d=2/b.ndjson",
        "{\"phone\":\"p3\",\"n\":3}\n",
    )?;
    put(&bucket, "exports/d=2/_SUCCESS", "")?;
    put(&bucket, "exports/d=3/c.csv", "phone,n\np4,4\n")?;

    // Answers that are torn and refused on the way are asked for again.
    bucket.faults().next(
        &Method::GET,
        [Fault::Nothing, Fault::Torn(9), Fault::SlowDown],
    );
    let loaded = load(&server, &bucket, &["s3://exports/d=1"])?;
    assert_eq!(loaded, ["s3://exports/d=1/a.csv 2 false"]);
    let loaded = load(&server, &bucket, &["s3://exports/d=[1]/*"]);
    let refused = loaded.expect_err("README.md is no table").to_string();
    ensure!(refused.contains("s3://exports/d=1/README.md"), "{refused}");
    let loaded = load(
        &server,
        &bucket,
        &["s3://exports/*/*.csv", "s3://exports/d=2/"],
    )?;
    let expected = [
        "s3://exports/d=1/a.csv 2 true",
        "s3://exports/d=3/c.csv 1 false",
        "s3://exports/d=2/b.ndjson 1 false",
    ];
    assert_eq!(loaded, expected);
    assert_eq!(server.client().count("TRUE")?, 4);

    // A file of the same content is the same load.
    fs::write(server.folder().join("same.csv"), "phone,n\np4,4\n")?;
    let loaded = load(&server, &bucket, &["same.csv"])?;
    assert_eq!(loaded, ["same.csv 1 true"]);
    assert_eq!(server.client().count("TRUE")?, 4);
    Ok(())
}

#[test]
fn objects_that_cannot_be_read_change_nothing() -> Result<()> {
    let (server, bucket) = (Server::start()?, BucketServer::start("exports")?);
    put(&bucket, "exports/a.csv", "phone,n\np1,1\n")?;
    for (file, said) in [
        (
            "s3://exports/b.csv",
            "object `s3://exports/b.csv` does not exist",
        ),
        (
            "s3://exports/*.parquet",
            "object `s3://exports/*.parquet` does not exist",
        ),
        ("s3://elsewhere/a.csv", "cannot read `s3://elsewhere/a.csv`"),
        ("s3://", "is not a bucket URL"),
    ] {
        let output = run(&server, &bucket, &[file])?;
        let told = String::from_utf8_lossy(&output.stderr);
        ensure!(!output.status.success(), "{file} was loaded");
        ensure!(told.contains(said), "{file}: {told}");
    }
    // What comes too short is not taken for the whole.
    bucket.faults().always(&Method::GET, Fault::Short(9));
    let output = run(&server, &bucket, &["s3://exports/a.csv"])?;
    ensure!(!output.status.success(), "a part was loaded");
    bucket.faults().reset();
    assert_eq!(server.client().count("TRUE")?, 0);
    let loaded = load(&server, &bucket, &["s3://exports/a.csv"])?;
    assert_eq!(loaded, ["s3://exports/a.csv 1 false"]);
    Ok(())
}
