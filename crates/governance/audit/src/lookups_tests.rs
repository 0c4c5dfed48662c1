//! The records that combine a caller's lookups.

use std::ops::Range;

use tagma_core::{OneId, ShardId};
use tagma_store::Store;
use tempfile::TempDir;

use super::*;
use crate::{lookups::RECORD_PEOPLE_MAX, tests::event};

fn start(directory: &TempDir) -> AuditLog {
    let store = Store::open_local(directory.path()).expect("a store");
    AuditLog::start(store, [7; 32], "a")
}

fn look_up(log: &AuditLog, actor: &str, ordinals: Range<u32>, tag: &str) {
    let shard = ShardId::new(1).expect("a shard");
    let event = AuditEvent {
        request_id: format!("from-{}", ordinals.start),
        action: "ProfileService/Lookup".to_owned(),
        ..event(actor, 0)
    };
    let lookup = Lookup {
        people: &Vec::from_iter(ordinals.map(|ordinal| OneId::new(shard, ordinal))),
        tags: &[tag.to_owned()],
        segments: &[],
    };
    log.record_lookup(event, lookup);
}

fn of_actor(actor: &str) -> AuditQuery {
    AuditQuery {
        actor: Some(actor.to_owned()),
        limit: 100,
        ..AuditQuery::default()
    }
}

#[tokio::test]
async fn each_caller_gets_one_record_with_all_of_its_people() {
    let directory = TempDir::new().expect("a directory");
    let log = start(&directory);
    look_up(&log, "app", 2..4, "spend");
    look_up(&log, "other", 0..0, "city");
    look_up(&log, "app", 1..3, "level");
    let expected = [
        (
            "app",
            "from-2",
            "calls=2 oneids=4294967297,4294967298,4294967299 people=3 tags=level,spend",
        ),
        ("other", "from-0", "calls=1 people=0 tags=city"),
    ];
    for (actor, request_id, details) in expected {
        let page = log.list(&of_actor(actor)).await.expect("a page");
        let [AuditRecord { event, .. }] = page.records.as_slice() else {
            panic!("{actor} has {} records", page.records.len());
        };
        let found = event.details.iter();
        let found = Vec::from_iter(found.map(|(key, value)| format!("{key}={value}")));
        assert_eq!(found.join(" "), details);
        assert_eq!(event.request_id, request_id);
    }
    let verification = log.verify(None, Vec::new()).await.expect("readable");
    assert_eq!((verification.records, verification.problem_count), (2, 0));
}

#[tokio::test]
async fn no_person_is_lost_from_full_records_and_pages_stay_small() {
    let directory = TempDir::new().expect("a directory");
    let log = start(&directory);
    let total = 5 * RECORD_PEOPLE_MAX as u32 + 1_000;
    for first in (0..total).step_by(1_000) {
        look_up(&log, "app", first..first + 1_000, "level");
    }
    let (mut query, mut pages, mut oneids) = (of_actor("app"), Vec::new(), Vec::new());
    loop {
        let page = log.list(&query).await.expect("a page");
        pages.push(page.records.len());
        for record in &page.records {
            let listed = record.event.details["oneids"].split(',');
            oneids.extend(listed.map(|oneid| oneid.parse::<i64>().expect("a OneID")));
        }
        query.page_token = page.next_page_token;
        if query.page_token.is_none() {
            break;
        }
    }
    assert_eq!(pages, [5, 1]);
    oneids.sort_unstable();
    let expected = (0..total).map(|ordinal| (1 << 32) + i64::from(ordinal));
    assert!(oneids.into_iter().eq(expected));
}
