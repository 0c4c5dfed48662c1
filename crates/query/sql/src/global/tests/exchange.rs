//! Queries that run across three workers return the rows that they return on one node.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use arrow::array::RecordBatch;
use bytes::Bytes;
use datafusion::execution::memory_pool::MemoryConsumer;
use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::job::Workload;
use tagma_core::{ErrorKind, ShardEpoch, ShardId};
use tower::ServiceExt;

use super::cluster::{Cluster, asked, cluster, people, texts};
use super::same::drawn;
use crate::SqlThreads;
use crate::global::{
    Error, ExchangeServer, Gather, GatherError, GatheredRows, PartReader, PartRef, PeerChannel,
    Peers, ShardLocation, Topology, ask,
};
use crate::test_world::{World, block_on, chain};

const SHARDS: u16 = 5;
const WORKERS: u16 = 3;

#[derive(Debug)]
struct Shards {
    cluster: Cluster,
    parts: Mutex<Vec<PartRef>>,
    lost: Option<u16>,
    worker_reads: AtomicUsize,
    /// Reads of the coordinator after a worker had started: the query fell back.
    late_reads: AtomicUsize,
}

impl PartReader for Shards {
    fn read(&self, location: &ShardLocation, request: Bytes) -> GatheredRows {
        self.worker_reads.fetch_add(1, Ordering::SeqCst);
        if self.lost == Some(location.shard.get()) {
            let (kind, message) = (ErrorKind::Unavailable, "the shard moved".to_owned());
            return stream::iter([Err(GatherError { kind, message })]).boxed();
        }
        let part = self.parts.lock().expect("a lock")[usize::from(request[0])].clone();
        self.cluster.only(location.shard).rows(part)
    }
}

#[derive(Debug)]
struct Coordinator {
    shards: Arc<Shards>,
    peers: Peers,
    rows_min: usize,
}

impl Gather for Coordinator {
    fn rows(&self, part: PartRef) -> GatheredRows {
        if self.shards.worker_reads.load(Ordering::SeqCst) > 0 {
            self.shards.late_reads.fetch_add(1, Ordering::SeqCst);
        }
        self.shards.cluster.rows(part)
    }

    fn topology(&self) -> Option<Topology> {
        let mut workers = vec![Vec::new(); usize::from(WORKERS)];
        for shard in ShardId::all(SHARDS) {
            let worker = shard.get() % WORKERS;
            let (epoch, address) = (ShardEpoch(1), format!("http://w{worker}"));
            workers[usize::from(worker)].push(ShardLocation {
                shard,
                epoch,
                address,
            });
        }
        let shards = Arc::clone(&self.shards);
        let encode = move |part| {
            let mut parts = shards.parts.lock().expect("a lock");
            parts.push(part);
            Ok(Bytes::from(vec![parts.len() as u8 - 1]))
        };
        Some(Topology {
            workers,
            peers: self.peers.clone(),
            encode: Arc::new(encode),
            rows_min: self.rows_min,
        })
    }
}

#[derive(Debug, PartialEq, Eq)]
enum Ran {
    OnCoordinator,
    OnWorkers,
    FellBack,
}

/// The coordinator and the workers of one query.
struct Nodes {
    coordinator: Arc<Coordinator>,
    _servers: Arc<OnceLock<Vec<ExchangeServer>>>,
    workers: Vec<World>,
}

fn start(world: &World, sql: &str, rows_min: usize, lost: Option<u16>) -> Nodes {
    let _ = tracing_subscriber::fmt().with_test_writer().try_init();
    let shards = Arc::new(Shards {
        cluster: cluster(&world.runtime, &people(), SHARDS, (sql, None)),
        parts: Mutex::default(),
        lost,
        worker_reads: AtomicUsize::new(0),
        late_reads: AtomicUsize::new(0),
    });
    let servers: Arc<OnceLock<Vec<ExchangeServer>>> = Arc::default();
    let known = Arc::downgrade(&servers);
    // The channels hold no server, or the servers and their threads would never be dropped.
    let peers = Peers::new(move |address| {
        let worker: usize = address["http://w".len()..].parse().expect("a number");
        let known = known.clone();
        Ok(PeerChannel::new(tower::service_fn(move |request| {
            let server = known
                .upgrade()
                .and_then(|all| Some(all.get()?[worker].clone()));
            async move {
                match server {
                    Some(server) => server
                        .oneshot(request)
                        .await
                        .map_err(|never| match never {}),
                    None => Ok(tonic::Status::unavailable("stopped").into_http()),
                }
            }
        })))
    });
    let worlds: Vec<World> = (0..WORKERS).map(|_| World::new()).collect();
    let start = |world: &World| {
        let threads = SqlThreads::new(world.runtime.clone(), 1).expect("a thread");
        ExchangeServer::new(Arc::new(threads), peers.clone(), shards.clone())
    };
    servers.get_or_init(|| worlds.iter().map(start).collect());
    let coordinator = Arc::new(Coordinator {
        shards,
        peers,
        rows_min,
    });
    Nodes {
        coordinator,
        _servers: servers,
        workers: worlds,
    }
}

fn run(sql: &str, rows_min: usize, lost: Option<u16>) -> Result<(Vec<Vec<String>>, Ran), Error> {
    let world = World::new();
    let nodes = start(&world, sql, rows_min, lost);
    let coordinator = Arc::clone(&nodes.coordinator);
    let shards = &nodes.coordinator.shards;
    let batches: Vec<RecordBatch> = block_on(async {
        let stop = world.runtime.stop_after(Duration::from_secs(60));
        let answer = ask(&world.runtime, &shards.cluster.question, coordinator, stop).await?;
        answer.rows.try_collect().await
    })?;
    let reads = [&shards.worker_reads, &shards.late_reads];
    let ran = match reads.map(|count| count.load(Ordering::SeqCst)) {
        [0, _] => Ran::OnCoordinator,
        [_, 0] => Ran::OnWorkers,
        _ => Ran::FellBack,
    };
    Ok((texts(&batches), ran))
}

/// Checks the rows against those of one node, and returns where the query ran.
fn compare(sql: &str, rows_min: usize, lost: Option<u16>) -> Ran {
    let expected = asked(&people(), SHARDS, (sql, None));
    let mut expected = texts(&expected.unwrap_or_else(|error| panic!("{sql}: {}", chain(&error))));
    let (mut rows, ran) =
        run(sql, rows_min, lost).unwrap_or_else(|error| panic!("{sql}: {}", chain(&error)));
    if !sql.contains("ORDER BY 1") {
        expected.sort();
        rows.sort();
    }
    assert_eq!(rows, expected, "{sql}");
    ran
}

fn all_run_on_workers(queries: &[&str]) {
    let ran = queries.iter().map(|sql| (sql, compare(sql, 0, None)));
    let others: Vec<_> = ran.filter(|(_, ran)| *ran != Ran::OnWorkers).collect();
    assert!(others.is_empty(), "{others:#?}");
}

const SELF_JOIN: &str = "SELECT a.oneid AS a, b.oneid AS b FROM people a JOIN people b \
                         ON a.city = b.city AND a.spent < b.spent";

#[test]
fn joins_run_on_workers() {
    all_run_on_workers(&[
        SELF_JOIN,
        "SELECT a.city, b.qty FROM people a FULL JOIN events b ON a.spent = b.qty * 20",
        "SELECT count(*) AS n, avg(a.spent - b.spent), max(a.city || b.city) \
         FROM people a LEFT JOIN people b ON a.spent + 10 = b.spent",
        "SELECT oneid FROM people p WHERE NOT EXISTS \
         (SELECT 1 FROM people q WHERE q.city = p.city AND q.spent > p.spent)",
        "SELECT a.amount + b.amount AS s, greatest(a.ts, b.ts) - INTERVAL '1 day' AS t \
         FROM events a JOIN events b ON a.qty = b.qty ORDER BY 1 DESC LIMIT 9 OFFSET 2",
        "SELECT coalesce(a.city, b.event) AS c, round(b.price / a.spent, 2) AS r \
         FROM people a RIGHT JOIN events b ON a.spent = b.qty * 20",
    ]);
}

#[test]
fn aggregations_run_on_workers() {
    all_run_on_workers(&[
        "SELECT qty, count(*), avg(amount), sum(price), count(DISTINCT event) \
         FROM events GROUP BY qty ORDER BY 1",
        "SELECT qty, quantile(amount, 0.5), stddev(price), max_by(amount, ts), \
         array_agg(amount ORDER BY ts), sum(amount) FILTER (WHERE event = 'pay') \
         FROM events GROUP BY qty",
        "SELECT event, qty, count(*) FROM events GROUP BY ROLLUP (event, qty)",
    ]);
}

#[test]
fn windows_run_on_workers() {
    all_run_on_workers(&[
        "SELECT oneid, rank() OVER (PARTITION BY city ORDER BY spent) AS r, \
         avg(spent) OVER (PARTITION BY city) AS mean FROM people",
        "SELECT oneid, lag(spent) OVER (PARTITION BY city ORDER BY spent) AS l, \
         ntile(3) OVER (PARTITION BY spent % 20 ORDER BY city) AS n FROM people",
        "SELECT amount, sum(amount) OVER (PARTITION BY qty ORDER BY amount \
         ROWS BETWEEN 2 PRECEDING AND CURRENT ROW) AS near FROM events",
    ]);
}

#[test]
fn constructs_that_serialization_or_partitioning_could_change_keep_their_rows() {
    for sql in [
        "SELECT oneid, count(*) FILTER (WHERE spent > 20) OVER (PARTITION BY city) FROM people",
        "SELECT oneid, array_agg(spent) OVER (PARTITION BY city ORDER BY oneid DESC) FROM people",
        "SELECT oneid, lag(oneid) OVER (PARTITION BY city ORDER BY oneid) AS a, \
         rank() OVER (PARTITION BY city ORDER BY oneid DESC) AS b, \
         lag(oneid) OVER (PARTITION BY city ORDER BY oneid DESC) AS c FROM people",
        "SELECT event, first_value(qty ORDER BY day), last_value(amount ORDER BY qty) \
         FROM events GROUP BY event",
        "SELECT oneid FROM people WHERE spent NOT IN (SELECT qty * 20 FROM events)",
        "SELECT qty, count(*) FROM events GROUP BY qty UNION ALL SELECT 77, 1",
        "SELECT qty FROM events UNION SELECT spent FROM people UNION SELECT 77",
        "SELECT qty, count(*) FROM events GROUP BY qty UNION ALL SELECT 9, count(*) FROM people",
        "SELECT qty, row_number() OVER (ORDER BY sum(amount)) FROM events GROUP BY qty",
        "SELECT v.x, count(p.spent) FROM (VALUES (10), (15)) v(x) \
         LEFT JOIN people p ON p.spent = v.x GROUP BY 1",
        "SELECT city, n, total FROM (SELECT city, count(*) AS n FROM people GROUP BY city) c, \
         (SELECT count(*) AS total FROM events) t",
    ] {
        compare(sql, 0, None);
    }
}

#[test]
fn random_queries_keep_their_rows() {
    let ran: Vec<Ran> = (0..30).map(|seed| compare(&drawn(seed), 0, None)).collect();
    assert!(
        ran.contains(&Ran::OnWorkers) && !ran.contains(&Ran::FellBack),
        "{ran:?}"
    );
}

#[test]
fn a_small_input_stays_on_the_coordinator() {
    assert_eq!(compare(SELF_JOIN, 1_000, None), Ran::OnCoordinator);
}

#[test]
fn the_coordinator_takes_over_when_a_shard_is_lost() {
    assert_eq!(compare(SELF_JOIN, 0, Some(2)), Ran::FellBack);
}

#[test]
fn rows_without_order_by_have_a_repeatable_order() {
    let rows = || run(SELF_JOIN, 0, None).expect("rows");
    assert_eq!(rows(), rows());
}

#[test]
fn an_unread_query_that_one_worker_evicts_frees_the_memory_of_all() {
    // Its result is larger than all buffers.
    let sql = "SELECT a.price * 1.37 + b.price * c.price AS x, b.price * 1.73 + a.price * c.price \
               AS y, c.price * 1.91 + a.price * b.price AS z FROM events a \
               JOIN events b ON a.event = b.event JOIN events c ON b.event = c.event";
    let world = World::new();
    let nodes = start(&world, sql, 0, None);
    let threads = SqlThreads::new(world.runtime.for_workload(Workload::AdHoc), 1).expect("threads");
    let held = |worker: &World| worker.runtime.held_bytes().0;
    block_on(async {
        let stop = world.runtime.stop_after(Duration::MAX);
        let question = &nodes.coordinator.shards.cluster.question;
        let answer = ask(threads.sql(), question, nodes.coordinator.clone(), stop).await;
        let answer = answer.expect("the first rows");
        let unread = threads.ahead(answer.rows, answer.stop);
        let busiest = nodes.workers.iter().max_by_key(|worker| held(worker));
        let runtime = &busiest.expect("a worker").runtime;
        // With both pools full, a task of any size is evicted.
        let _full = [Workload::Batch, Workload::AdHoc].map(|workload| {
            let own = runtime.for_workload(workload);
            let memory = MemoryConsumer::new("other").register(own.memory_pool());
            memory.grow(runtime.memory_bytes());
            memory
        });
        let deadline = Instant::now() + Duration::from_secs(90);
        while nodes.workers.iter().map(held).sum::<usize>() > 2 * runtime.memory_bytes() {
            assert!(Instant::now() < deadline, "the workers still hold memory");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let error = unread.try_collect::<Vec<_>>().await.expect_err("evicted");
        assert_eq!(error.kind(), ErrorKind::Exhausted, "{error}");
    });
}
