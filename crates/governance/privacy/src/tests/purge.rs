//! When purges run, what they wait for, and their receipts. The deadline is 12 days.

use std::time::Duration;

use tagma_core::{
    AsOf, ErrorKind, LogIndex,
    catalog::{Command, Erase, Job, JobId, PeopleOperation},
    schema::{Name, TagDefinition, TagKind},
};
use tagma_host::Node;

use super::fake_host::{DAY, FakeHost};
use crate::{PurgeDriver, Request, Step, archive, get, list, request_purge, status};

/// The calls of a whole purge to the host, in order.
const HOST_STEPS: &str = "ingestion lists deliveries shards tags identity garbage log";

fn steps(host: &FakeHost) -> String {
    let world = host.world.lock();
    Vec::from_iter(world.steps.iter().map(|(step, _)| step.name())).join(" ")
}

/// Moves the floor to the newest entry, as the expiry of history does.
fn expire_history(host: &FakeHost) {
    let mut world = host.world.lock();
    let to = world.node.catalog.applied;
    world.node.apply(Command::AdvanceFloor { to }, None);
}

fn expire_anonymous_people(host: &FakeHost) -> LogIndex {
    let erase = Erase {
        is_expiry: true,
        ..Erase::default()
    };
    (host.world.lock()).change_people(PeopleOperation::Erase(erase), None)
}

#[tokio::test]
async fn a_cluster_without_erasures_writes_nothing() {
    let host = FakeHost::new(1);
    host.advance(100 * DAY);
    host.drive().await;
    assert_eq!(request_purge(&host).await, Ok(LogIndex::ZERO));
    assert_eq!(host.catalog().applied, LogIndex(1));
    assert_eq!(status(&host).expect("status").next_start, None);
}

#[tokio::test]
async fn the_purge_starts_at_half_of_the_deadline_and_leaves_recent_erasures_to_the_next() {
    let (host, began) = (FakeHost::new(2), 100 * DAY);
    let old = host.erasure_of("phone:1").await;
    expire_history(&host);
    host.advance(6 * DAY - 1);
    let recent = host.erasure_of("phone:2").await;
    host.drive().await;
    assert_eq!(steps(&host), "");
    let next_start = || status(&host).expect("status").next_start;
    assert_eq!(next_start(), Some(began + 6 * DAY));

    let floor = host.catalog().floor;
    host.advance(1);
    host.drive().await;
    assert_eq!(host.state_of(&old).await, "purging");
    // One more entry is older than a quarter of the deadline.
    let to = floor.next();
    host.node().apply(Command::AdvanceFloor { to }, None);
    host.drive().await;
    assert_eq!(steps(&host), HOST_STEPS);
    assert_eq!(host.state_of(&recent).await, "hidden");
    assert_eq!(next_start(), Some(began + 12 * DAY - 1));
    let receipt = get(&host, &old).await.expect("a receipt");
    assert_eq!((receipt.state, receipt.is_overdue), ("completed", false));
    assert_eq!(receipt.request.completed, Some(began + 6 * DAY));
    assert_eq!(receipt.request.bytes_rewritten, 80);
    let copies = receipt.request.copies.iter().map(|copy| copy.kind.name());
    let expected = ["channel", "backups", "exports", "audit_log", "names"];
    assert_eq!(Vec::from_iter(copies), expected);
}

#[tokio::test]
async fn history_pins_and_runs_are_ended_only_when_the_deadline_requires_it() {
    let host = FakeHost::new(1);
    let pin = Command::Pin {
        index: LogIndex(1),
        owner: "export".to_owned(),
        expires_at: i64::MAX,
    };
    host.node().apply(pin, None);
    let id = host.erasure_of("phone:1").await;
    let name = Name::new("t").expect("a name");
    for index in [1, 1_000] {
        let job = Job {
            index: LogIndex(index),
            as_of: AsOf(0),
            tags: vec![TagDefinition::new(name.clone(), TagKind::Int, "")],
            is_due: false,
            opened: 0,
            spans_erasure: false,
            replaced_jobs: [].into(),
            past_day: None,
        };
        host.node().catalog.jobs.insert(JobId(index), job);
    }
    host.advance(8 * DAY - 1);
    host.drive().await;
    assert_eq!(status(&host).expect("status").step, Some(Step::History));
    let catalog = host.catalog();
    assert_eq!((catalog.floor.0, catalog.pins.len()), (0, 1));

    host.advance(1);
    host.drive().await;
    assert_eq!(host.state_of(&id).await, "completed");
    let catalog = host.catalog();
    assert_eq!(catalog.floor, catalog.erasures.last);
    assert!(catalog.pins.is_empty() && !catalog.erasures.has_unpurged());
    assert_eq!(host.world.lock().cancelled, [JobId(1)]);
}

#[tokio::test]
async fn a_requested_purge_covers_everything_even_if_another_is_waiting() {
    let host = FakeHost::new(2);
    let first = host.erasure_of("phone:1").await;
    host.advance(6 * DAY);
    host.drive().await;
    let second = host.erasure_of("phone:2").await;
    let through = request_purge(&host).await.expect("requested");
    host.drive().await;
    assert_eq!(host.state_of(&first).await, "completed");
    assert_eq!(host.state_of(&second).await, "completed");
    assert_eq!(status(&host).expect("status").purged_through, through);
    assert_eq!(steps(&host), format!("{HOST_STEPS} {HOST_STEPS}"));
}

#[tokio::test]
async fn a_failing_step_is_shown_and_an_outside_service_is_abandoned_before_the_deadline() {
    let host = FakeHost::new(1);
    let id = host.erasure_of("phone:1").await;
    host.world.lock().failing_step = Some(Step::Deliveries);
    request_purge(&host).await.expect("requested");
    host.advance(10 * DAY - 1);
    host.drive().await;
    let waiting = status(&host).expect("status");
    assert_eq!(waiting.step, Some(Step::Deliveries));
    assert_eq!(waiting.problem.as_deref(), Some("the sync is paused"));
    assert_eq!((waiting.open, waiting.overdue), (1, 0));

    host.advance(1);
    host.drive().await;
    assert_eq!(status(&host).expect("status").problem, None);
    let set = get(&host, &id).await.expect("a receipt").request.copies[1].clone();
    assert_eq!((set.kind.name(), set.name.as_str()), ("synced_set", "ads"));
    let copies = get(&host, &id).await.expect("a receipt").request.copies;
    let snapshot = copies.iter().find(|copy| copy.kind.name() == "snapshot");
    assert_eq!(snapshot.map(|copy| copy.name.as_str()), Some("lake"));
}

#[tokio::test]
async fn a_missed_deadline_is_reported_and_stays_on_the_receipt() {
    let host = FakeHost::new(1);
    let id = host.erasure_of("phone:1").await;
    host.advance(12 * DAY + 5_000_000);
    let late = status(&host).expect("status");
    assert_eq!((late.overdue, late.overdue_by), (1, Duration::from_secs(5)));
    host.drive().await;
    assert_eq!(status(&host).expect("status").overdue_by, Duration::ZERO);
    let receipt = get(&host, &id).await.expect("a receipt");
    assert_eq!((receipt.state, receipt.is_overdue), ("completed", true));
}

#[tokio::test]
async fn a_purge_survives_the_failure_of_any_commit() {
    // Its start, ten steps, the floor, the receipts and its end.
    for failing in 0..14 {
        let host = FakeHost::new(1);
        host.erasure_of("phone:1").await;
        request_purge(&host).await.expect("requested");
        host.node().commits_left = Some(failing);
        host.drive().await;
        assert!(status(&host).expect("status").problem.is_some());
        host.drive().await;
        let page = list(&host, 0, "", false).await.expect("listed");
        let states = Vec::from_iter(page.erasures.iter().map(|view| view.state));
        assert_eq!(states, ["completed"], "{failing}");
        let done = status(&host).expect("status");
        assert_eq!((done.step, done.next_start), (None, None), "{failing}");
    }
}

#[tokio::test]
async fn the_purge_covers_an_erasure_that_its_first_step_makes() {
    let host = FakeHost::new(1);
    host.erasure_of("phone:1").await;
    request_purge(&host).await.expect("requested");
    assert_eq!(PurgeDriver::default().poll(&host).await, Ok(true));
    let index = expire_anonymous_people(&host);
    host.drive().await;
    assert_eq!(steps(&host), HOST_STEPS);
    assert_eq!(host.catalog().erasures.purged_through, index);
}

#[tokio::test]
async fn frequent_erasures_without_requests_are_purged_in_time_and_in_few_batches() {
    let (host, mut unpurged) = (FakeHost::new(0), Vec::new());
    // More than the catalog lists separately.
    for _ in 0..3_000 {
        unpurged.push((expire_anonymous_people(&host), host.now()));
        host.advance(DAY / 100);
        host.drive().await;
        let purged = host.catalog().erasures.purged_through;
        unpurged.retain(|(index, _)| *index > purged);
        assert!(host.now() - unpurged[0].1 <= 8 * DAY + DAY / 100);
    }
    let purges = steps(&host).matches("shards").count();
    assert!((7..=8).contains(&purges), "{purges} purges in 30 days");
}

#[tokio::test]
async fn receipts_leave_the_snapshot_and_are_listed_in_pages() {
    let host = FakeHost::new(1);
    let receipt = |number: i64| Request {
        id: format!("r{number}"),
        // Neither distinct nor in the order of the objects.
        requested: number * 7 % 1_000,
        index: Some(LogIndex(1)),
        completed: Some(0),
        ..Request::default()
    };
    for numbers in [0..600, 600..900, 900..1_500, 1_500..1_501] {
        let receipts = numbers.map(receipt).collect();
        archive::append(&host, receipts).await.expect("stored");
    }
    assert_eq!(archive::objects(&host.catalog()).expect("read").len(), 2);
    let open = host.erasure_of("phone:1").await;
    let mut expected = Vec::from_iter((0..1_501).map(receipt).map(|one| (one.requested, one.id)));
    expected.push((host.now(), open.clone()));
    expected.sort();
    expected.reverse();
    let (mut listed, mut after) = (Vec::new(), Some(String::new()));
    while let Some(cursor) = after {
        let page = list(&host, 400, &cursor, false).await.expect("a page");
        let requests = page.erasures.into_iter().map(|view| view.request);
        listed.extend(requests.map(|one| (one.requested, one.id)));
        after = page.next;
    }
    assert_eq!(listed, expected);
    let only_open = list(&host, 0, "", true).await.expect("listed").erasures;
    assert_eq!((only_open.len(), &only_open[0].request.id), (1, &open));
    assert_eq!(host.state_of("r3").await, "completed");
    let error = get(&host, "r9999").await.expect_err("unknown");
    assert_eq!(error.kind(), ErrorKind::NotFound);
    assert_eq!(host.catalog().records.len(), 2);
}
