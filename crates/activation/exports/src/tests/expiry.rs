//! When snapshots are deleted, and which files are never touched.

use tagma_core::{ErrorKind, LogIndex, catalog::Command};
use tagma_host::Node;

use super::fake_host::{DAY, EVERYTHING, FakeHost, HOUR, unavailable};
use crate::{Action, Author, delete, exports_with_snapshots_before, purge};

/// An index after all snapshots so far, such as that of an erasure.
fn erase(host: &FakeHost) -> LogIndex {
    host.0.lock().apply(Command::Barrier).unwrap();
    host.catalog().applied
}

#[tokio::test]
async fn the_oldest_snapshot_goes_after_a_new_one_is_complete_and_its_manifest_first() {
    let host = FakeHost::new(&format!("{EVERYTHING}\nkeep: 2"));
    let mut job = host.job();
    host.run(&mut job).await;
    let (oldest, _) = host.manifests().remove(0);
    host.run(&mut job).await;
    host.run(&mut job).await;
    host.assert_snapshots(2);
    let (newest, _) = host.manifests().remove(1);
    let changes = host.0.lock().changes.clone();
    let first = changes
        .iter()
        .position(|one| one.starts_with("delete"))
        .unwrap();
    assert_eq!(changes[first - 1], format!("write {newest}/manifest.json"));
    assert_eq!(changes[first], format!("delete {oldest}/manifest.json"));
}

#[tokio::test]
async fn the_last_snapshot_expires_while_the_export_is_paused_or_failing() {
    for is_paused in [true, false] {
        let host = FakeHost::new("tags: all\nschedule: '@daily'\nmax_age: 3d");
        let mut job = host.job();
        host.run(&mut job).await;
        host.0.lock().is_denied = true;
        if is_paused {
            host.act(Action::Pause).await;
        }
        for (elapsed, snapshots) in [(3 * DAY - 1, 1), (1, 0)] {
            host.advance(elapsed);
            job.poll().await.unwrap();
            host.assert_snapshots(snapshots);
        }
    }
}

#[tokio::test]
async fn a_leap_of_the_clock_deletes_no_snapshot_within_an_hour() {
    let host = FakeHost::new("tags: all\nmax_age: 3d");
    let mut job = host.job();
    host.run(&mut job).await;
    for (elapsed, snapshots) in [(365 * DAY, 1), (HOUR - 1, 1), (1, 0)] {
        host.advance(elapsed);
        host.0.lock().apply(Command::Barrier).unwrap();
        job.poll().await.unwrap();
        host.assert_snapshots(snapshots);
    }
}

#[tokio::test]
async fn only_the_exports_own_files_are_deleted_including_those_of_a_deposed_leader() {
    let host = FakeHost::new("tags: all\nkeep: 1");
    let mut job = host.job();
    host.run(&mut job).await;
    let (own, _) = host.manifests().remove(0);
    let foreign = [
        "/out/lake/20200101T000000Z-000000000001-another1/people/part-00000.parquet".to_owned(),
        format!("{own}/_loaded"),
        format!("{own}/people/copy.parquet"),
        "/out/lake/README".to_owned(),
    ];
    let planted = foreign.clone().map(|path| (path, Vec::new()));
    host.0.lock().files.extend(planted);
    host.run(&mut job).await;
    let late = format!("{own}/people/part-00007.parquet");
    host.0.lock().files.insert(late.clone(), Vec::new());
    host.advance(HOUR);
    host.node().end_term();
    job.poll().await.unwrap_err();
    assert!(
        host.0.lock().files.contains_key(&late),
        "only the leader deletes"
    );
    host.node().lead();
    job.poll().await.unwrap();
    for path in foreign {
        assert!(host.0.lock().files.remove(&path).is_some(), "{path}");
    }
    host.assert_snapshots(1);
}

#[tokio::test]
async fn snapshots_expire_at_an_earlier_destination_and_go_with_their_export() {
    let host = FakeHost::new("tags: all\nkeep: 2");
    let mut job = host.job();
    host.run(&mut job).await;
    host.run(&mut job).await;
    let moved = "tags: all\nkeep: 2\ndestination: {location: /second}";
    host.0.lock().define(moved);
    host.run(&mut job).await;
    host.assert_snapshots(2);
    assert!(host.manifests()[1].0.starts_with("/second/lake/"));

    host.0.lock().is_unreachable = true;
    delete(&host, &host.export(), false).await.unwrap();
    job.poll().await.unwrap();
    let export = host.export();
    assert_eq!(
        (export.state_name(), export.is_failing()),
        ("deleting", true)
    );
    host.0.lock().is_unreachable = false;
    host.advance(HOUR);
    assert!(!job.poll().await.unwrap());
    assert!(host.0.lock().files.is_empty());
}

#[tokio::test]
async fn snapshots_do_not_pile_up_while_deletions_fail() {
    let host = FakeHost::new("tags: all");
    host.0.lock().hook = Some(Box::new(|world, path| {
        if world.files.contains_key(path) {
            return Err(unavailable("the key may not delete"));
        }
        Ok(())
    }));
    let mut job = host.job();
    for _ in 0..130 {
        host.run(&mut job).await;
    }
    assert_eq!(host.manifests().len(), 128);
    host.0.lock().hook = None;
    host.advance(HOUR);
    job.poll().await.unwrap();
    host.assert_snapshots(3);
}

#[tokio::test]
async fn kept_files_do_not_belong_to_a_new_export_of_the_same_name() {
    let host = FakeHost::new("tags: all");
    let mut job = host.job();
    host.run(&mut job).await;
    delete(&host, &host.export(), true).await.unwrap();
    host.0.lock().define("tags: all\nkeep: 1");
    host.advance(30 * DAY);
    host.run(&mut job).await;
    assert_eq!(host.manifests().len(), 2);
}

#[tokio::test]
async fn a_purge_deletes_the_earlier_snapshots_and_replaces_the_newest() {
    let host = FakeHost::new("tags: all");
    let mut job = host.job();
    host.run(&mut job).await;
    let first = erase(&host);
    host.run(&mut job).await;
    let (later, _) = host.manifests().remove(1);
    assert_eq!(purge(&host, first, false).await, Ok(false));
    job.poll().await.unwrap();
    assert_eq!(purge(&host, first, false).await, Ok(true));
    host.assert_snapshots(1);
    assert_eq!(host.manifests()[0].0, later);

    let second = erase(&host);
    assert_eq!(purge(&host, second, false).await, Ok(false));
    job.poll().await.unwrap();
    assert_eq!(purge(&host, second, false).await, Ok(true));
    host.assert_snapshots(1);
    assert!(host.export().state.snapshots[0].index >= second);
}

#[tokio::test]
async fn a_purge_waits_for_a_failing_deletion_until_it_is_out_of_time() {
    let host = FakeHost::new("tags: all");
    let mut job = host.job();
    host.run(&mut job).await;
    host.act(Action::Pause).await;
    host.0.lock().hook = Some(Box::new(|_, _| Err(unavailable("read-only"))));
    let through = erase(&host);
    assert_eq!(purge(&host, through, false).await, Ok(false));
    job.poll().await.unwrap();
    let waiting = purge(&host, through, false).await.unwrap_err();
    assert_eq!(waiting.kind(), ErrorKind::Unavailable);
    assert_eq!(purge(&host, through, true).await, Ok(true));
    let remaining = || exports_with_snapshots_before(&host.catalog(), through).unwrap();
    assert_eq!(remaining(), ["lake"]);
    host.0.lock().hook = None;
    host.advance(HOUR);
    job.poll().await.unwrap();
    host.assert_snapshots(0);
    assert!(remaining().is_empty() && !host.export().is_failing());
}

#[tokio::test]
async fn a_restored_cluster_touches_nothing_until_it_takes_the_export_over() {
    let host = FakeHost::new("tags: all\nschedule: '@daily'\nkeep: 1");
    let mut job = host.job();
    host.run(&mut job).await;
    let mut backup = host.node().catalog.clone();
    host.run(&mut job).await;
    let original = host.manifests();
    backup.cluster.as_mut().unwrap().cluster_id = "restored".to_owned();
    host.node().catalog = backup;
    host.advance(30 * DAY);
    let (mut job, through) = (host.job(), erase(&host));
    assert_eq!(purge(&host, through, false).await, Ok(true));
    job.poll().await.unwrap();
    assert_eq!(host.export().state_name(), "restored");
    assert_eq!(host.manifests(), original);

    host.act(Action::TakeOver(Author::default())).await;
    job.poll().await.unwrap();
    host.assert_snapshots(1);
    assert_ne!(host.manifests(), original);
}
