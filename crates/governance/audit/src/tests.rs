//! Writing, listing and verifying the log in a directory.

use std::{collections::BTreeMap, fs, time::Duration};

use tagma_core::ErrorKind;
use tagma_store::{Nonce, ObjectKind, Store, decode_single, encode_single};
use tempfile::TempDir;

use super::*;
use crate::{chain::Archive, list::PAGE_OBJECTS_MAX, log::BUFFER_RECORDS};

const KEY: [u8; 32] = [7; 32];

struct Fixture {
    directory: TempDir,
    store: Store,
}

impl Fixture {
    fn new() -> Self {
        let directory = TempDir::new().expect("a directory");
        let store = Store::open_local(directory.path()).expect("a store");
        Self { directory, store }
    }

    /// The chain `a` with three objects of three records each.
    async fn with_nine_records() -> (Self, AuditLog) {
        let fixture = Self::new();
        let log = fixture.log("a");
        for n in 1..=9 {
            log.record(event("ann", n));
            if n % 3 == 0 {
                log.flush().await.expect("durable");
            }
        }
        (fixture, log)
    }

    fn log(&self, chain: &str) -> AuditLog {
        AuditLog::start(self.store.clone(), KEY, chain)
    }

    fn key(&self, chain: &str, number: u64) -> String {
        let store = self.store.clone();
        Archive { store, key: KEY }.chain(chain).object_key(number)
    }

    fn put(&self, key: &str, bytes: &[u8]) {
        let path = self.directory.path().join(key);
        fs::create_dir_all(path.parent().expect("a parent")).expect("created");
        fs::write(path, bytes).expect("written");
    }

    /// Stores `content` with valid checksums, as someone with access to the store could.
    fn put_framed(&self, key: &str, content: &str) {
        let object = encode_single(ObjectKind::Audit, Nonce::random(), content.as_bytes());
        self.put(key, &object);
    }

    async fn lines(&self, key: &str) -> Vec<String> {
        let object = self.store.read(key).await.expect("stored");
        let (_, content) = decode_single(ObjectKind::Audit, object, key).expect("intact");
        let text = String::from_utf8_lossy(&content);
        text.lines().map(str::to_owned).collect()
    }

    /// Writes a chain with one object for each time.
    fn put_chain(&self, chain: &str, times: impl Iterator<Item = i64>) {
        let mut previous = String::new();
        for (number, time_us) in (0..).zip(times) {
            let mut record = AuditRecord {
                chain: chain.to_owned(),
                object: number,
                sequence: number + 1,
                time_us,
                previous,
                event: event(chain, number),
                hash: String::new(),
            };
            let mut content = String::new();
            record.seal(&KEY, &mut content);
            self.put_framed(&self.key(chain, number), &content);
            previous = record.hash;
        }
    }

    async fn problems(&self) -> Vec<Problem> {
        let result = self.log("reader").verify(None, Vec::new()).await;
        result.expect("readable").problems
    }
}

pub(crate) fn event(actor: &str, n: u64) -> AuditEvent {
    AuditEvent {
        actor: actor.to_owned(),
        token_id: None,
        address: None,
        request_id: n.to_string(),
        action: "SegmentService/Count".to_owned(),
        category: Category::View,
        outcome: "ok".to_owned(),
        details: BTreeMap::new(),
    }
}

fn query(limit: usize) -> AuditQuery {
    AuditQuery {
        limit,
        ..AuditQuery::default()
    }
}

async fn all_pages(log: &AuditLog, mut query: AuditQuery) -> Vec<AuditRecord> {
    let mut records = Vec::new();
    loop {
        let page = log.list(&query).await.expect("readable");
        assert!(page.records.len() <= query.limit);
        records.extend(page.records);
        query.page_token = page.next_page_token;
        if query.page_token.is_none() {
            return records;
        }
    }
}

#[test]
fn golden_bytes_of_a_record() {
    let json = r#"{"chain":"a","object":1,"sequence":2,"time_us":3,"previous":"p","#.to_owned()
        + r#""event":{"actor":"ann","token_id":null,"address":null,"request_id":"1","#
        + r#""action":"SegmentService/Count","category":"view","outcome":"ok","details":{}}}"#;
    let line = format!("{} {json}", blake3::keyed_hash(&KEY, json.as_bytes()));
    let mut record = AuditRecord::open(&KEY, &line).expect("valid");
    assert_eq!(record.event, event("ann", 1));
    let mut content = String::new();
    record.seal(&KEY, &mut content);
    assert_eq!(content, format!("{line}\n"));
    assert_eq!(AuditRecord::open(&[8; 32], &line), None);
    let key = Fixture::new().key("a", 1_234);
    assert_eq!(key, "audit/a/000000000001/000000001234");
}

#[tokio::test]
async fn a_chain_continues_across_restarts_and_a_second_writer() {
    let (fixture, first) = Fixture::with_nine_records().await;
    let second = fixture.log("a");
    second
        .record_durably(event("bob", 10))
        .await
        .expect("durable");
    first
        .record_durably(event("ann", 11))
        .await
        .expect("durable");
    let result = first.verify(None, Vec::new()).await.expect("readable");
    assert_eq!((result.records, result.objects), (11, 5));
    assert_eq!(
        (result.problems, result.heads[0].sequence),
        (Vec::new(), 11)
    );
}

#[tokio::test]
async fn a_buffered_record_is_written_without_a_flush() {
    let fixture = Fixture::new();
    let log = fixture.log("a");
    log.record(event(&"长".repeat(5_000), 1));
    let (key, mut polls) = (
        fixture.key("a", 0),
        tokio::time::interval(Duration::from_millis(50)),
    );
    let written = tokio::time::timeout(Duration::from_secs(60), async {
        while fixture.store.head(&key).await.is_err() {
            polls.tick().await;
        }
    });
    written.await.expect("written");
    assert!(fixture.lines(&key).await[0].len() < 3_000);
}

#[tokio::test]
async fn tampering_with_records_is_located() {
    let (fixture, _log) = Fixture::with_nine_records().await;
    let key = fixture.key("a", 1);
    let lines = fixture.lines(&key).await;
    let [a, b, c] = [0, 1, 2].map(|index| lines[index].as_str());
    let changed = b.replace("ann", "bob");
    for (edited, expected) in [
        (vec![a, &changed, c], "line 2 was changed"),
        (vec![a, b, &changed, c], "line 3 was changed or inserted"),
        (vec![a, c], "line 2 has record 6 instead of record 5"),
        (vec![b, a, c], "line 1 has record 5 instead of record 4"),
        (vec![a, b, b, c], "line 3 has record 5 instead of record 6"),
        (vec![], "empty"),
    ] {
        fixture.put_framed(&key, &edited.join("\n"));
        let problems = fixture.problems().await;
        assert_eq!(problems[0].object, key);
        assert!(problems[0].description.contains(expected), "{problems:?}");
    }
    fixture.put_framed(&key, &lines.join("\n"));
    assert_eq!(fixture.problems().await, []);
}

#[tokio::test]
async fn tampering_with_objects_is_located() {
    let (fixture, log) = Fixture::with_nine_records().await;
    let assert_only = async |key: &str, expected: &str| {
        let problems = fixture.problems().await;
        assert_eq!((problems.len(), problems[0].object.as_str()), (1, key));
        assert!(problems[0].description.contains(expected), "{problems:?}");
    };
    for key in [fixture.key("a", 0), fixture.key("a", 1)] {
        let original = fixture.store.read(&key).await.expect("stored");
        fixture.store.delete(&key).await.expect("deleted");
        assert_only(&key, "missing").await;
        fixture.put(&key, &original[1..]);
        assert_only(&key, "corrupt").await;
        let page = log.list(&query(100)).await.expect("readable");
        assert_eq!(
            (page.records.len(), page.skipped_objects),
            (6, vec![key.clone()])
        );
        fixture.put(&key, &original);
    }
    let first = fixture.lines(&fixture.key("a", 0)).await.remove(0);
    for (key, expected) in [
        (fixture.key("a", 3), "changed or inserted"),
        (fixture.key("b", 0), "changed or inserted"),
        ("audit/a/000000000000/extra".to_owned(), "such a key"),
    ] {
        fixture.put_framed(&key, &first);
        assert_only(&key, expected).await;
        fixture.store.delete(&key).await.expect("deleted");
    }
}

#[tokio::test]
async fn a_copy_of_an_old_object_does_not_hide_later_ones_from_a_search_by_time() {
    let fixture = Fixture::new();
    fixture.put_chain("a", 0..10);
    let old = fixture
        .store
        .read(&fixture.key("a", 0))
        .await
        .expect("stored");
    let copy = fixture.key("a", 1_000);
    fixture.put(&copy, &old);
    let log = fixture.log("reader");
    let result = log.verify(Some(5), Vec::new()).await.expect("readable");
    assert_eq!(result.records, 6);
    assert!(result.problems.iter().any(|problem| problem.object == copy));
    let mut recent = query(100);
    recent.since_us = Some(5);
    let page = log.list(&recent).await.expect("readable");
    assert_eq!((page.records.len(), page.skipped_objects), (5, vec![copy]));
}

#[tokio::test]
async fn a_removed_end_is_detected_only_with_a_known_head() {
    let (fixture, log) = Fixture::with_nine_records().await;
    let heads = log.verify(None, Vec::new()).await.expect("readable").heads;
    fixture
        .store
        .delete(&fixture.key("a", 2))
        .await
        .expect("deleted");
    assert_eq!(fixture.problems().await, []);
    let by_writer = log.verify(None, Vec::new()).await.expect("readable");
    assert_eq!(by_writer.problem_count, 1);

    let restarted = fixture.log("a");
    (0..5).for_each(|n| restarted.record(event("bob", n)));
    restarted.flush().await.expect("durable");
    let result = restarted.verify(None, heads).await.expect("readable");
    assert!(result.problems[0].description.starts_with("record 9 "));
}

#[tokio::test]
async fn listing_merges_filters_and_pages_across_blocks() {
    let fixture = Fixture::new();
    fixture.put_chain("a", (0..1_100).map(|n| n / 2 * 2));
    fixture.put_chain("b", (0..30).map(|n| n * 40));
    let log = fixture.log("reader");
    let order = |record: &AuditRecord| (record.time_us, record.chain.clone(), record.sequence);
    let all = all_pages(&log, query(333)).await;
    assert_eq!(all.len(), 1_130);
    assert!(all.is_sorted_by(|a, b| order(a) > order(b)));

    let mut window = query(7);
    (window.since_us, window.until_us) = (Some(960), Some(1_040));
    let expected = all.iter().filter(|one| (960..1_040).contains(&one.time_us));
    assert_eq!(
        all_pages(&log, window).await,
        Vec::from_iter(expected.cloned())
    );

    let mut rare = query(PAGE_OBJECTS_MAX);
    (rare.actor, rare.action) = (Some("b".to_owned()), Some("count".to_owned()));
    let first = log.list(&rare).await.expect("readable");
    assert!(first.records.len() < 30 && first.next_page_token.is_some());
    assert_eq!(all_pages(&log, rare.clone()).await.len(), 30);
    rare.category = Some(Category::Export);
    assert_eq!(all_pages(&log, rare.clone()).await, []);
    rare.page_token = Some("x".to_owned());
    std::assert_matches!(log.list(&rare).await, Err(AuditError::PageToken));

    // After old objects have expired, the rest can still be verified.
    fixture
        .store
        .delete(&fixture.key("a", 0))
        .await
        .expect("deleted");
    let recent = log.verify(Some(1_050), Vec::new()).await.expect("readable");
    assert_eq!((recent.problem_count, recent.objects), (0, 51 + 4));
    assert_eq!(fixture.problems().await.len(), 1);
}

#[tokio::test]
async fn a_failing_store_rejects_durable_records_and_accounts_for_dropped_ones() {
    let fixture = Fixture::new();
    // A file in place of the directory makes every write fail.
    fixture.put("audit", b"");
    let log = fixture.log("a");
    let error = log
        .record_durably(event("ann", 0))
        .await
        .expect_err("not durable");
    assert_eq!(error.kind(), ErrorKind::Unavailable);
    (0..BUFFER_RECORDS + 3).for_each(|_| log.record(event("ann", 1)));
    fs::remove_file(fixture.directory.path().join("audit")).expect("removed");
    // The backlog can take longer than one timeout on a busy machine.
    for _ in 0..10 {
        if log.flush().await.is_ok() {
            break;
        }
    }
    let result = log.verify(None, Vec::new()).await.expect("readable");
    assert_eq!(result.problems, []);
    assert_eq!(result.records, BUFFER_RECORDS as u64 + 2);
    let mut notices = query(10);
    notices.actor = Some("system:audit".to_owned());
    assert_eq!(
        all_pages(&log, notices).await[0].event.details["records"],
        "3"
    );
}
