//! Messages of a log in memory into a fake cluster: each once, whatever happens on the way.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use rand::{RngExt, SeedableRng, rngs::StdRng};
use tagma_client::{Connection, Failure};
use tagma_core::{
    ErrorKind,
    schema::{Column, ColumnType, Name, TableKind, TableSchema},
    time,
};
use tagma_fake_cluster::Server;
use tagma_proto::pb::{catalog::v1 as catalog, ingest::v1::WriteRequest};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::{StartFrom, StreamOptions, StreamReport, Streaming, fake_log_tests::FakeLog, stream};

/// How often the stream is killed in a random test.
const KILLS: usize = 40;

type Ended = (StreamReport, Result<(), Failure>);

struct Bench {
    server: Server,
    log: Arc<FakeLog>,
    options: StreamOptions,
}

impl Bench {
    async fn new() -> Self {
        Self {
            server: Server::start().await,
            log: Arc::default(),
            options: options(),
        }
    }

    fn start(&self, stop: &CancellationToken) -> JoinHandle<Ended> {
        let timeout = Some(Duration::from_secs(60));
        let connection = Connection::new(&self.server.endpoint, timeout).expect("an address");
        let streaming = Streaming {
            source: self.log.clone(),
            connection: Arc::new(connection),
            options: Arc::new(self.options.clone()),
            stop: stop.clone(),
        };
        tokio::spawn(async move { stream(streaming, &mut |_| {}).await })
    }

    /// Streams until all that is there now has been taken.
    async fn until_end(&self) -> Ended {
        let options = StreamOptions {
            until_end: true,
            ..self.options.clone()
        };
        let bench = Self {
            server: Server {
                fake: self.server.fake.clone(),
                endpoint: self.server.endpoint.clone(),
            },
            log: self.log.clone(),
            options,
        };
        bench
            .start(&CancellationToken::new())
            .await
            .expect("no panic")
    }

    fn taken(&self, partition: i32) -> Vec<WriteRequest> {
        let name = self.options.producer(partition);
        let producers = self.server.fake.producers.lock().expect("not poisoned");
        producers.named(&name).taken
    }

    fn position(&self, partition: i32) -> String {
        let name = self.options.producer(partition);
        let producers = self.server.fake.producers.lock().expect("not poisoned");
        producers.named(&name).position
    }

    /// Offsets of all rows of a partition, in the order in which they were taken.
    fn offsets(&self, partition: i32) -> Vec<u64> {
        let taken = self.taken(partition);
        taken
            .iter()
            .flat_map(|request| request.source_rows.clone())
            .collect()
    }

    fn letters(&self, partition: i32) -> Vec<String> {
        let taken = self.taken(partition);
        let letters = taken.iter().flat_map(|request| &request.rejected);
        letters
            .map(|l| format!("{}: {}", l.source_row, l.reason))
            .collect()
    }

    /// Waits until a partition was opened so many times.
    async fn is_opened(&self, partition: i32, times: u64) {
        let name = self.options.producer(partition);
        let epoch = || {
            let producers = self.server.fake.producers.lock().expect("not poisoned");
            producers.named(&name).epoch
        };
        let wait = async {
            while epoch() < times {
                tokio::task::yield_now().await;
            }
        };
        let waited = tokio::time::timeout(Duration::from_secs(60), wait).await;
        waited.expect("it is opened");
    }

    /// Waits until a partition stands at an offset.
    async fn reaches(&self, partition: i32, offset: &str) {
        let wait = async {
            while self.position(partition).split(' ').next() != Some(offset) {
                tokio::task::yield_now().await;
            }
        };
        let waited = tokio::time::timeout(Duration::from_secs(60), wait).await;
        waited.unwrap_or_else(|_| panic!("it stands at {}", self.position(partition)));
    }
}

fn options() -> StreamOptions {
    let name = |text: &str| Name::new(text).expect("a name");
    let table = TableSchema {
        columns: vec![Column::new(name("n"), ColumnType::Int)],
        identifiers: vec![(name("crm_id"), name("who"))],
        ..TableSchema::new(name("visits"), TableKind::Events)
    };
    let zone = time::zone("UTC").expect("a zone");
    StreamOptions {
        linger: Duration::from_millis(1),
        discover_every: Duration::from_millis(1),
        ..StreamOptions::new("kafka/main/visits".to_owned(), table, zone)
    }
}

fn message(number: u64) -> String {
    format!(r#"{{"who":"C{number}","n":{number}}}"#)
}

#[tokio::test(flavor = "multi_thread")]
async fn every_message_is_a_row_a_dead_letter_or_nothing_and_offsets_go_on() {
    let bench = Bench::new().await;
    for (partition, value) in [
        (0, Some(r#"{"who":"C1","n":1}"#)),
        (0, None),
        (0, Some("{\"who\":")),
        (0, Some(r#"{"who":"C2","n":"x"}"#)),
        (0, Some(" \n")),
        (0, Some(r#"{"who":"C3","n":3,"other":1}"#)),
        (0, Some(r#"{"who":"C4"}"#)),
        (1, None),
    ] {
        bench.log.send(partition, value);
    }
    let (report, ended) = bench.until_end().await;
    ended.expect("reached");
    assert_eq!((report.rows, report.rejected, report.skipped), (2, 3, 3));
    let standing: Vec<_> = report
        .partitions
        .iter()
        .map(|p| (p.position, p.lag()))
        .collect();
    assert_eq!(standing, [(7, 0), (1, 0)]);
    assert_eq!(bench.offsets(0), [0, 6]);
    assert_eq!(
        bench.letters(0),
        [
            "2: the message is not a JSON object: EOF while parsing a value at character 7",
            "3: column `n`: `x` is not a 64-bit integer",
            "5: key `other` is not a column of the table",
        ]
    );
    assert_eq!(
        (bench.position(0), bench.position(1)),
        ("7 tombstones=delete".into(), "1 tombstones=delete".into())
    );

    bench.log.send(0, Some(&message(7)));
    let (report, ended) = bench.until_end().await;
    ended.expect("reached");
    assert_eq!((report.rows, report.rejected, report.skipped), (1, 0, 0));
    assert_eq!(bench.offsets(0), [0, 6, 7]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partition_that_is_added_is_read_from_its_start_whatever_is_said_of_the_first_start() {
    let mut bench = Bench::new().await;
    bench.options.from = StartFrom::Latest;
    bench.log.send(0, Some(&message(0)));
    let stop = CancellationToken::new();
    let running = bench.start(&stop);
    bench.reaches(0, "1").await;
    bench.log.send(0, Some(&message(1)));
    bench.log.send(1, Some(&message(2)));
    bench.reaches(0, "2").await;
    bench.reaches(1, "1").await;
    stop.cancel();
    running.await.expect("no panic").1.expect("in order");
    assert_eq!((bench.offsets(0), bench.offsets(1)), (vec![1], vec![0]));

    // Added while nothing ran.
    bench.log.send(2, Some(&message(3)));
    bench.log.add_partition(3);
    bench.until_end().await.1.expect("reached");
    assert_eq!((bench.offsets(2), bench.offsets(3)), (vec![0], vec![]));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_second_of_two_streams_takes_over() {
    let bench = Bench::new().await;
    bench.log.send(0, Some(&message(0)));
    let stop = CancellationToken::new();
    let first = bench.start(&stop);
    bench.reaches(0, "1").await;
    let second = bench.start(&stop);
    bench.log.send(0, Some(&message(1)));
    bench.is_opened(0, 2).await;
    // The first one learns of it with its next message, if not before.
    bench.log.send(0, Some(&message(2)));
    let error = first.await.expect("no panic").1.expect_err("taken over");
    assert_eq!(error.kind(), ErrorKind::Conflict);
    assert!(
        error
            .to_string()
            .contains("another process has taken over this partition"),
        "{error}"
    );
    bench.reaches(0, "3").await;
    stop.cancel();
    second.await.expect("no panic").1.expect("in order");
    assert_eq!(bench.offsets(0), [0, 1, 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_that_were_deleted_unread_are_told_and_left_out_only_if_asked() {
    let mut bench = Bench::new().await;
    for number in 0..10 {
        bench.log.send(0, Some(&message(number)));
    }
    bench.until_end().await.1.expect("reached");
    for number in 10..20 {
        bench.log.send(0, Some(&message(number)));
    }
    bench.log.delete_before(0, 15);
    let error = bench.until_end().await.1.expect_err("deleted");
    let told = "the messages from 10 to 14 were deleted before they were read";
    assert!(error.to_string().contains(told), "{error}");
    bench.options.skips_deleted = true;
    bench.until_end().await.1.expect("reached");
    let expected: Vec<u64> = (0..10).chain(15..20).collect();
    assert_eq!(bench.offsets(0), expected);
}

/// What is wrong with the rows of a partition that was sent `sent` messages; nothing if each is
/// there once, in order.
fn judge(offsets: &[u64], sent: u64) -> Result<(), String> {
    let mut times: BTreeMap<u64, u64> = (0..sent).map(|offset| (offset, 0)).collect();
    for offset in offsets {
        *times.entry(*offset).or_default() += 1;
    }
    let lost: Vec<_> = times.iter().filter(|(_, times)| **times == 0).collect();
    let twice: Vec<_> = times.iter().filter(|(_, times)| **times > 1).collect();
    match (lost.len(), twice.len()) {
        (0, 0) if offsets.is_sorted() => Ok(()),
        (0, 0) => Err("out of order".to_owned()),
        _ => Err(format!("lost {lost:?}, taken twice {twice:?}")),
    }
}

/// Requests and answers are lost, the process dies again and again, messages keep coming.
async fn live_through(seed: u64, accepts_gaps: bool) -> Result<(), String> {
    let bench = Bench::new().await;
    let mut random = StdRng::seed_from_u64(seed);
    {
        let mut producers = bench.server.fake.producers.lock().expect("not poisoned");
        producers.faults = Some(StdRng::seed_from_u64(random.random()));
        producers.accepts_gaps = accepts_gaps;
    }
    let mut sent = 0;
    for _ in 0..KILLS {
        for _ in 0..random.random_range(0..80) {
            bench.log.send(0, Some(&message(sent)));
            sent += 1;
        }
        let running = bench.start(&CancellationToken::new());
        // Dies after so many answers, wherever it is then.
        let calls = bench.server.fake.called("write") + random.random_range(0..12);
        let reached = async {
            while bench.server.fake.called("write") < calls && !running.is_finished() {
                tokio::task::yield_now().await;
            }
        };
        // Where there are not so many messages, it dies idle.
        let _reached = tokio::time::timeout(Duration::from_millis(100), reached).await;
        running.abort();
        let _aborted = running.await;
    }
    bench
        .server
        .fake
        .producers
        .lock()
        .expect("not poisoned")
        .faults = None;
    let (_, ended) = bench.until_end().await;
    ended.map_err(|failure| failure.to_string())?;
    judge(&bench.offsets(0), sent)
}

/// Tried on a known bug, a sequence that is taken whatever came before it: caught below.
#[tokio::test(flavor = "multi_thread")]
async fn lost_requests_lost_answers_and_killed_streams_change_nothing() {
    let seed = tagma_store::test_seed();
    let test = "lost_requests_lost_answers_and_killed_streams_change_nothing";
    println!("repeat with: TAGMA_SEED={seed} cargo xtask test unit long-unit -- {test}");
    live_through(seed, false)
        .await
        .unwrap_or_else(|wrong| panic!("seed {seed}: {wrong}"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_check_catches_a_cluster_that_accepts_gaps() {
    for seed in 0..20 {
        if live_through(seed, true).await.is_err() {
            return;
        }
    }
    panic!("twenty runs of a cluster that accepts gaps looked fine");
}

#[tokio::test(flavor = "multi_thread")]
async fn new_keys_become_columns_of_a_table_that_adds_them() {
    let mut bench = Bench::new().await;
    bench.options.table.add_columns = true;
    bench.options.table.columns.clear();
    *bench.server.fake.tables.lock().expect("not poisoned") = vec![catalog::Table {
        name: "visits".to_owned(),
        kind: "events".to_owned(),
        identifiers: vec![catalog::IdentifierColumn {
            r#type: "crm_id".to_owned(),
            column: "who".to_owned(),
            display_name: String::new(),
            added: false,
        }],
        add_columns: true,
        ..catalog::Table::default()
    }];
    for value in [
        r#"{"who":"C1","price":10,"p":{"$os":"iOS"},"later":null,"code":1}"#,
        r#"{"who":"C2","code":"a","skus":[1,2],"vip":true,"at":"2026-01-31T08:00:00Z"}"#,
        r#"{"who":"C3","oneid":1}"#,
        r#"{"who":"C4","id":12345678901234567,"born":"1990-01-31","order_no":7}"#,
    ] {
        bench.log.send(0, Some(value));
    }
    // These arrive in later reads.
    (0..6).for_each(|_| bench.log.send(0, Some(r#"{"who":"C5","price":9.99}"#)));
    bench.log.send(0, Some(r#"{"who":"C6","later":"x"}"#));
    let (report, outcome) = bench.until_end().await;
    assert_eq!((outcome, report.rows), (Ok(()), 10));
    let letters = bench.letters(0);
    assert_eq!(letters.len(), 1, "{letters:?}");
    assert!(letters[0].starts_with("2: key `oneid` is not a column of the table and cannot be"));
    let tables = bench.server.fake.tables.lock().expect("not poisoned");
    let columns = tables[0].columns.iter();
    let columns = columns.map(|c| format!("{} {} [{}]", c.name, c.r#type, c.display_name));
    let expected = "price float [], p__os text [p.$os], code text [], skus text [], vip bool [], \
                    at timestamp [], id text [], born date [], order_no text [], later text []";
    assert_eq!(columns.collect::<Vec<_>>().join(", "), expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_topic_id_is_stored_with_the_offset() {
    let bench = Bench::new().await;
    bench.log.send(0, Some(&message(0)));
    bench.until_end().await.1.expect("reached");
    assert_eq!(bench.position(0), "1 tombstones=delete");
    *bench.log.topic_id.lock().expect("not poisoned") = Some(0xab);
    bench.until_end().await.1.expect("reached");
    assert_eq!(bench.position(0), "1 topic=ab tombstones=delete");
    assert_eq!(bench.offsets(0), [0]);
}
