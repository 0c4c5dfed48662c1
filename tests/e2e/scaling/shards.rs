//! A cluster that gains shards answers as a server with one shard does, at every recorded index.

use std::fs;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::thread;

use anyhow::{Context, Result, anyhow, ensure};
use serde_json::Value;
use tagma_proto::channel::connect;
use tagma_proto::pb::cluster::v1::{ScaleRequest, cluster_service_client::ClusterServiceClient};
use tagma_tests::harness::{Client, Cluster, Flags, Server, wait_until};

use crate::cluster::restart_coordinator;

const DOCUMENTS: &str = "identifier: member
---
identifier: card
---
table: products
kind: reference
key: [sku]
columns: {sku: int, brand: text}
---
table: orders
kind: keyed
key: [id]
key_scope: table
identifiers: {member: member, card: card}
columns: {id: int, sku: int, amount: int}
---
tag: spent
kind: int
sql: SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid
---
tag: big
kind: bool
sql: SELECT oneid, true AS value FROM orders WHERE amount > 20 GROUP BY oneid
---
tag: brand
kind: category
live: true
sql: SELECT oneid, max(p.brand) AS value FROM orders o JOIN products p ON p.sku = o.sku
  GROUP BY oneid
";

/// Each command, its query, and the field with its result.
const QUERIES: [[&str; 3]; 5] = [
    ["count", "NOT big OR spent IS NULL", "count"],
    ["count", "brand != 'b1'", "count"],
    [
        "sql",
        "SELECT spent, big, brand FROM people ORDER BY 1, 2, 3",
        "rows",
    ],
    [
        "sql",
        "SELECT big, count(*), sum(spent) FROM people GROUP BY 1 ORDER BY 1",
        "rows",
    ],
    [
        "sql",
        "SELECT id, amount, brand FROM orders LEFT JOIN products USING (sku) ORDER BY id",
        "rows",
    ],
];

/// The cluster under test, and a server with one shard that gets the same commands.
struct Pair {
    client: Client,
    reference: Server,
    /// Indexes of the cluster, with the reference's results and the cluster's OneIDs.
    recorded: Vec<(String, Vec<Value>, Value)>,
    days: u64,
}

/// Repeats a command that a killed process has interrupted.
fn retry(client: &Client, words: &[&str]) -> Result<Value> {
    wait_until(&words.join(" "), || {
        Ok(client.attempt(words)?.map_err(|error| error.message))
    })
}

fn settled_index(client: &Client) -> Result<String> {
    wait_until("merges are applied", || {
        let status = retry(client, &["cluster", "status"])?;
        Ok((status["pending_merges"] == 0)
            .then_some(())
            .ok_or(status.to_string()))
    })?;
    Ok(retry(client, &["count", "TRUE", "--linearizable"])?["index"].to_string())
}

fn results(client: &Client, index: &str) -> Result<Vec<Value>> {
    let result = |[command, query, field]: [&str; 3]| {
        Ok(client.until_done(&[command, query, "--at", index])?[field].take())
    };
    QUERIES.into_iter().map(result).collect()
}

fn people_by_shard(client: &Client) -> Result<Vec<u64>> {
    let status = client.status()?;
    let shards = status["shards"].as_array().context("no shards")?.iter();
    shards
        .map(|shard| shard["people"].as_u64().context("no people"))
        .collect()
}

impl Pair {
    fn new(client: &Client) -> Result<Self> {
        let mut pair = Self {
            client: client.clone(),
            reference: Server::start_with(&["--shards=1"])?,
            recorded: Vec::new(),
            days: 0,
        };
        pair.run(&["apply", "-f", &pair.reference.file("shop.yaml", DOCUMENTS)?])?;
        pair.run(&["tag", "run"])?;
        pair.load("products", "all", "sku,brand\n0,a\n1,a\n2,a\n3,a\n4,a\n")?;
        pair.day()?;
        Ok(pair)
    }

    fn run(&self, words: &[&str]) -> Result<()> {
        retry(self.reference.client(), words)?;
        retry(&self.client, words).map(drop)
    }

    fn load(&self, table: &str, name: &str, rows: &str) -> Result<()> {
        let path = self.reference.file(&format!("{table}-{name}.csv"), rows)?;
        self.run(&["load", &path, "--table", table])
    }

    /// Changes a product and adds 16 people. One of them takes over an earlier order, and one of
    /// the previous day is merged with the first person. Tags run after the results are recorded.
    fn day(&mut self) -> Result<()> {
        let day = self.days;
        self.days += 1;
        let product = format!("sku,brand\n{},b{day}\n", day % 4);
        self.load("products", &day.to_string(), &product)?;
        let mut rows = vec!["member,card,id,sku,amount".to_owned()];
        let first = day * 16;
        rows.extend((first..first + 16).map(|n| format!("m{n},c{n},{n},{},{n}", n % 5)));
        if day > 0 {
            rows.push(format!("m{first},,{},1,7", first - 1));
            rows.push(format!("m0,c{},-{day},2,9", first - 2));
        }
        self.load("orders", &day.to_string(), &(rows.join("\n") + "\n"))?;
        self.record()?;
        self.run(&["tag", "run"])
    }

    fn oneids(&self, index: &str) -> Result<Value> {
        let sql = "SELECT oneid, id FROM orders ORDER BY id";
        Ok(self.client.until_done(&["sql", sql, "--at", index])?["rows"].take())
    }

    fn record(&mut self) -> Result<()> {
        let reference = self.reference.client();
        let expected = results(reference, &settled_index(reference)?)?;
        let index = settled_index(&self.client)?;
        assert_eq!(results(&self.client, &index)?, expected, "at {index}");
        let oneids = self.oneids(&index)?;
        self.recorded.push((index, expected, oneids));
        Ok(())
    }

    fn check_history(&self) -> Result<()> {
        for (index, expected, oneids) in &self.recorded {
            assert_eq!(&results(&self.client, index)?, expected, "at {index}");
            assert_eq!(&self.oneids(index)?, oneids, "at {index}");
        }
        self.client.until_done(&["cluster", "verify"]).map(drop)
    }
}

#[test]
fn a_command_or_the_flag_adds_shards_and_new_people_fill_them() -> Result<()> {
    let mut server = Server::start_with(&["--shards=2", "--flush-interval=1h"])?;
    let client = server.client().clone();
    let mut pair = Pair::new(&client)?;
    // The products are only in the journal.
    client.ask(&["cluster", "scale", "--shards=6", "--wait"])?;
    pair.day()?;
    assert_eq!(people_by_shard(&client)?, [8, 8, 4, 4, 4, 4]);
    client.fails_with(&["cluster", "scale", "--shards=5"], "cannot be removed")?;

    server.set_flags(&["--shards=2", "--flush-interval=50ms"]);
    server.restart()?;
    wait_until("a warning and a flush", || {
        let log = server.process().log();
        let flushed = client.status()?["shards"][0]["flushed_index"].as_u64();
        Ok((log.contains("--shards is below") && flushed > Some(0))
            .then_some(())
            .ok_or(log))
    })?;
    // Now they are copied from runs.
    server.set_flags(&["--shards=8"]);
    server.restart()?;
    wait_until("the flag adds shards", || {
        let shards = people_by_shard(&client)?;
        Ok((shards.len() == 8)
            .then_some(())
            .ok_or(format!("{shards:?}")))
    })?;
    pair.day()?;
    assert_eq!(people_by_shard(&client)?, [8, 8, 6, 6, 5, 5, 5, 5]);
    // The older person survives, although the younger one has a lower ordinal.
    let older = client.ask(&["identity", "resolve", "member:m13"])?;
    pair.run(&["identity", "merge", "member:m33", "member:m13"])?;
    let merged = client.ask(&["identity", "resolve", "member:m33"])?;
    assert_eq!(merged["oneid"], older["oneid"]);
    pair.check_history()?;
    // This rewrites tag versions that have no values in the added shards.
    pair.run(&["privacy", "erase", "member:m33", "--yes", "--purge"])?;
    pair.record()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failing_addition_is_reported_and_can_be_canceled_despite_the_flag() -> Result<()> {
    let mut server = Server::start_with(&["--shards=1", "--flush-interval=50ms"])?;
    let client = server.client().clone();
    let pair = Pair::new(&client)?;
    wait_until("a flush", || {
        let flushed = client.status()?["shards"][0]["flushed_index"].as_u64();
        Ok(flushed.filter(|index| *index > 0).ok_or(String::new()))
    })?;
    // The new shard finds a file in the place of its directory.
    let shards = server.data().join("objects/shard");
    fs::write(shards.join("00002"), "")?;
    server.set_flags(&["--shards=2"]);
    server.restart()?;
    let await_job = |state: &str| {
        wait_until(state, || {
            let status = client.status()?;
            let mut jobs = status["jobs"].as_array().into_iter().flatten();
            let found = jobs.any(|job| job["name"] == "added_shards" && job["state"] == state);
            Ok(found.then_some(()).ok_or(status.to_string()))
        })
    };
    await_job("failing")?;
    let mut cluster = ClusterServiceClient::new(connect(client.endpoint())?);
    let progress = cluster.scale(ScaleRequest::default()).await?.into_inner();
    ensure!(
        progress.pending_growth.contains("scale --shards 1`"),
        "{progress:?}"
    );
    client.ask(&["cluster", "scale", "--shards=1"])?;
    await_job("ok")?;
    fs::remove_file(shards.join("00002"))?;
    // A purge completes only when the journal is truncated.
    pair.run(&["privacy", "erase", "member:m3", "--yes", "--purge"])?;
    assert_eq!(people_by_shard(&client)?.len(), 1);
    Ok(())
}

#[test]
fn a_cluster_grows_from_4_to_12_shards_under_load_and_kills() -> Result<()> {
    let flags = Flags {
        coordinator: &["--checkpoint-interval=200ms", "--snapshot-entries=50"],
        worker: &["--flush-interval=500ms", "--compact-runs=1"],
    };
    let mut cluster = Cluster::start_with(3, 3, flags)?;
    let outcome = load_and_grow(&mut cluster);
    outcome.map_err(|error| cluster.failure(&error))
}

fn load_and_grow(cluster: &mut Cluster) -> Result<()> {
    cluster.client().ask(&["cluster", "replicate", "2"])?;
    let mut pair = Pair::new(cluster.client())?;
    let days = AtomicU64::new(0);
    let has_grown = AtomicBool::new(false);
    thread::scope(|scope| {
        let loading = scope.spawn(|| {
            while !has_grown.load(Relaxed) {
                pair.day()?;
                days.fetch_add(1, Relaxed);
            }
            anyhow::Ok(())
        });
        let grown = (1..=4).try_for_each(|step| grow_with_kills(cluster, step, &days));
        has_grown.store(true, Relaxed);
        loading
            .join()
            .map_err(|_| anyhow!("a panic (above)"))?
            .and(grown)
    })?;
    pair.day()?;
    let shards = people_by_shard(&pair.client)?;
    ensure!(shards.len() == 12 && !shards.contains(&0), "{shards:?}");
    pair.check_history()
}

/// Adds two shards. The leader and a worker are killed as soon as the leader has stored an object
/// for them: before it commits the shards, or before they are placed.
fn grow_with_kills(cluster: &mut Cluster, step: u64, days: &AtomicU64) -> Result<()> {
    let client = cluster.client().clone();
    let before = days.load(Relaxed);
    let leader = wait_until("another day is loaded", || {
        let status = retry(&client, &["cluster", "status"])?;
        let leader = status["leader"].as_u64();
        Ok(leader
            .filter(|_| days.load(Relaxed) > before)
            .ok_or(status.to_string()))
    })?;
    let count = 4 + 2 * step;
    let prefix = cluster.folder().join(format!("shared/shard/{count:05}"));
    let shards = format!("--shards={count}");
    let worker = step % 3 + 1;
    client.try_ask(&["cluster", "scale", &shards], || Ok(prefix.exists()))?;
    cluster.kill_coordinator(leader)?;
    cluster.kill_worker(worker)?;
    cluster.restart_worker(worker)?;
    restart_coordinator(cluster, leader)?;
    // The request is not repeated: the next leader continues by itself.
    wait_until("the shards are added", || {
        let shards = people_by_shard(&client)?;
        Ok((shards.len() as u64 == count)
            .then_some(())
            .ok_or(format!("{shards:?}")))
    })
}
