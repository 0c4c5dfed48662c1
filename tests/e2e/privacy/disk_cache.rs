//! A cluster on a bucket downloads little, and an erasure reaches the workers' disk caches.

use std::fs;

use anyhow::{Context, Result, ensure};
use hyper::Method;
use tagma_tests::harness::{Cluster, Flags, wait_until, write_file};

use super::decode::{find_markers, marker};
use crate::bucket::BucketServer;

const DEFINITIONS: &str = "
identifier: email
priority: 1
---
table: visits
kind: events
time: at
identifiers: {email: email}
columns: {at: timestamp, city: text, note: text}
---
tag: city
kind: category
level: derived
sql: SELECT oneid, max(city) AS value FROM visits GROUP BY oneid
";

#[test]
fn caches_serve_reads_hide_no_damage_and_keep_nothing_of_an_erased_person() -> Result<()> {
    let bucket = BucketServer::start("tagma")?;
    let flags = Flags {
        coordinator: &["--worker-timeout=6s"],
        worker: &["--flush-rows=1"],
    };
    let mut cluster = Cluster::start_adjusted((3, 1), flags, &|program| {
        program.arguments.extend(bucket.flags());
        program.variables.extend(BucketServer::variables());
        program.set_flag("--store", "s3://tagma");
    })?;
    let outcome = read_and_erase(&mut cluster, &bucket);
    outcome.map_err(|error| cluster.failure(&error))
}

fn read_and_erase(cluster: &mut Cluster, bucket: &BucketServer) -> Result<()> {
    let client = cluster.client().clone();
    let file = write_file(cluster.folder(), "definitions.yaml", DEFINITIONS)?;
    client.ask(&["apply", "-f", &file])?;
    let mut rows = vec!["email,at,city,note".to_owned()];
    rows.push(format!(
        "p0@example.com,2026-01-01T00:00:00Z,{},{}",
        marker("city"),
        marker("note")
    ));
    rows.extend((1..=40).map(|n| format!("p{n}@example.com,2026-01-01T00:00:00Z,Ulm,none")));
    let file = write_file(cluster.folder(), "visits.csv", &(rows.join("\n") + "\n"))?;
    client.ask(&["load", &file, "--table", "visits"])?;
    wait_until("a run is cached", || {
        let cached = cached_markers(cluster)?;
        Ok((cached == ["city", "note"])
            .then_some(())
            .ok_or(cached.join(",")))
    })?;
    client.ask(&["tag", "run"])?;
    assert_eq!(client.count("city = 'Ulm'")?, 40);

    let requests = |method: Method, part: &str| {
        let seen = bucket.faults().seen().into_iter();
        Vec::from_iter(seen.filter(|seen| seen.method == method && seen.path.contains(part)))
    };
    let pack = requests(Method::PUT, "/00001-")
        .pop()
        .context("no pack")?
        .path;
    assert_eq!(requests(Method::GET, &pack), []);
    assert_eq!(requests(Method::GET, "/run-"), []);
    let batch = requests(Method::PUT, "/journal/")
        .pop()
        .context("no batch")?;
    assert_eq!(
        requests(Method::GET, &batch.path).len(),
        2,
        "one for each follower"
    );

    let name = pack.trim_start_matches('/');
    let intact = bucket.stored(name)?;
    fs::write(bucket.file(name), vec![0; intact.len()])?;
    assert_eq!(client.refused(&["cluster", "verify"])?.kind, "corrupt");
    fs::write(bucket.file(name), intact)?;

    client.ask(&[
        "privacy",
        "erase",
        "email:p0@example.com",
        "--yes",
        "--purge",
    ])?;
    let left = cached_markers(cluster)?;
    ensure!(left.is_empty(), "{left:?}");
    assert_eq!(client.count("city = 'Ulm'")?, 40);
    Ok(())
}

/// The markers in the worker's cache. No file with a name has any, so a kill leaves none.
fn cached_markers(cluster: &mut Cluster) -> Result<Vec<String>> {
    let data = cluster.folder().join("w1").canonicalize()?;
    ensure!(find_markers(&data)?.is_empty());
    let copies = tempfile::tempdir()?;
    for open in fs::read_dir(format!("/proc/{}/fd", cluster.process("w1")?.id()))?.flatten() {
        if fs::read_link(open.path()).is_ok_and(|file| file.starts_with(&data) && !file.exists()) {
            fs::write(copies.path().join(open.file_name()), fs::read(open.path())?)?;
        }
    }
    Ok(find_markers(copies.path())?.into_keys().collect())
}
