//! When snapshots are written, and what remains of a run that does not end well.

use tagma_core::{ErrorKind, catalog::Command};

use super::fake_host::{DAY, EVERYTHING, FakeHost, HOUR, World};
use crate::{Action, Author, control, delete, stage_deletion};

/// Calls `change` when the second file is written.
fn midway(host: &FakeHost, change: fn(&mut World)) {
    let mut writes = 0;
    host.0.lock().hook = Some(Box::new(move |world, path| {
        let is_write = !world.files.contains_key(path);
        writes += usize::from(is_write);
        if is_write && writes == 2 {
            change(world);
        }
        Ok(())
    }));
}

#[tokio::test]
async fn one_run_serves_all_missed_times_also_after_a_leader_change() {
    let host = FakeHost::new("tags: all\nschedule: '0 12 * * *'\ntimezone: Asia/Shanghai");
    for (elapsed, snapshots) in [(4 * HOUR - 1, 0), (1, 1), (HOUR, 1), (3 * DAY, 2), (0, 2)] {
        host.advance(elapsed);
        host.job().poll().await.unwrap();
        host.assert_snapshots(snapshots);
    }
    host.act(Action::Pause).await;
    host.advance(DAY);
    host.job().poll().await.unwrap();
    host.assert_snapshots(2);
    let refused = control(&host, &host.export(), Action::Run).await;
    assert_eq!(refused.unwrap_err().kind(), ErrorKind::Conflict);
    host.act(Action::Resume).await;
    host.job().poll().await.unwrap();
    host.assert_snapshots(3);
}

#[tokio::test]
async fn a_failed_run_is_retried_with_growing_delays() {
    let host = FakeHost::new("tags: all");
    let mut job = host.job();
    host.0.lock().is_unreachable = true;
    host.run(&mut job).await;
    for seconds in [30, 60, 120, 240, 480, 960, 1_920, 3_600, 3_600] {
        let (export, now) = (host.export(), host.node().now);
        assert_eq!(
            (export.state_name(), export.is_failing()),
            ("failing", true)
        );
        assert_eq!(export.state.retry_at, Some(now + seconds * 1_000_000));
        host.advance(seconds * 1_000_000);
        job.poll().await.unwrap();
    }
    host.0.lock().is_unreachable = false;
    host.advance(HOUR);
    job.poll().await.unwrap();
    host.assert_snapshots(1);
    assert!(!host.export().is_failing());
}

#[tokio::test]
async fn a_death_at_any_step_leaves_only_whole_snapshots_and_the_next_leader_cleans_up() {
    for steps in 0.. {
        let host = FakeHost::new(&format!("{EVERYTHING}\nkeep: 1"));
        let mut job = host.job();
        host.run(&mut job).await;
        let (first, _) = host.manifests().remove(0);
        host.advance(HOUR);
        host.act(Action::Run).await;
        host.node().steps_left = Some(steps);
        let has_survived = job.poll().await.is_ok();
        assert!(!host.manifests().is_empty(), "after {steps} steps");
        host.node().steps_left = None;
        host.job().poll().await.unwrap();
        host.assert_snapshots(1);
        assert_ne!(host.manifests()[0].0, first, "after {steps} steps");
        assert_eq!(host.export().state_name(), "waiting");
        if has_survived {
            assert!(steps > 20);
            return;
        }
    }
}

#[tokio::test]
async fn a_run_that_is_interrupted_again_waits_before_its_next_attempt() {
    let host = FakeHost::new(EVERYTHING);
    host.act(Action::Run).await;
    for _ in 0..2 {
        midway(&host, |world| world.node.end_term());
        assert!(host.job().poll().await.is_err());
        assert_eq!(host.manifests(), [], "a deposed leader writes no manifest");
        host.node().lead();
    }
    host.job().poll().await.unwrap();
    host.assert_snapshots(0);
    assert_eq!(host.export().state_name(), "failing");
}

#[tokio::test]
async fn no_manifest_is_written_if_a_file_has_gone() {
    let host = FakeHost::new(EVERYTHING);
    midway(&host, |world| world.files.clear());
    host.run(&mut host.job()).await;
    host.assert_snapshots(0);
    let failure = host.export().state.failure.unwrap();
    assert!(failure.message().contains("people/part-00000.parquet"));
}

#[tokio::test]
async fn a_run_stops_when_its_author_loses_access() {
    let host = FakeHost::new(EVERYTHING);
    midway(&host, |world| world.is_denied = true);
    let mut job = host.job();
    host.run(&mut job).await;
    host.assert_snapshots(0);
    assert_eq!(host.0.lock().audited, [Err(ErrorKind::PermissionDenied)]);
    host.0.lock().is_denied = false;
    host.act(Action::TakeOver(Author::default())).await;
    job.poll().await.unwrap();
    host.assert_snapshots(1);
}

#[tokio::test]
async fn a_run_starts_again_when_the_document_changes() {
    let host = FakeHost::new(EVERYTHING);
    midway(&host, |world| world.define("tags: all"));
    let mut job = host.job();
    host.run(&mut job).await;
    host.assert_snapshots(0);
    assert_eq!(host.export().state.failure, None);
    job.poll().await.unwrap();
    host.assert_snapshots(1);
    assert!(host.manifests()[0].1["datasets"]["identifiers"].is_null());
}

#[tokio::test]
async fn a_run_stops_when_the_export_is_deleted() {
    let host = FakeHost::new(EVERYTHING);
    midway(&host, |world| {
        let changes = stage_deletion(&world.export().unwrap(), false);
        world.apply(Command::ChangeRecords(changes)).unwrap();
    });
    host.run(&mut host.job()).await;
    let world = host.0.lock();
    assert!(world.files.is_empty() && world.node.catalog.records.is_empty());
    assert!(world.node.catalog.pins.is_empty());
}

#[tokio::test]
async fn a_deletion_that_keeps_the_files_keeps_only_complete_snapshots() {
    let host = FakeHost::new(EVERYTHING);
    host.run(&mut host.job()).await;
    let complete = host.0.lock().files.clone();
    host.advance(HOUR);
    midway(&host, |world| {
        let changes = stage_deletion(&world.export().unwrap(), true);
        world.apply(Command::ChangeRecords(changes)).unwrap();
    });
    host.act(Action::Run).await;
    assert_eq!(
        host.job().poll().await.unwrap_err().kind(),
        ErrorKind::NotFound
    );
    host.job().poll().await.unwrap();
    assert!(host.0.lock().files.keys().eq(complete.keys()));
}

#[tokio::test]
async fn the_next_leader_deletes_the_partial_snapshot_of_an_export_whose_files_are_kept() {
    let host = FakeHost::new(EVERYTHING);
    host.run(&mut host.job()).await;
    let complete = host.0.lock().files.clone();
    let outdated = host.export();
    host.advance(HOUR);
    midway(&host, |world| world.node.end_term());
    host.act(Action::Run).await;
    assert!(host.job().poll().await.is_err());
    assert!(host.0.lock().files.len() > complete.len());
    host.node().lead();
    delete(&host, &outdated, true).await.unwrap();
    // A client repeats the call if its response is lost.
    delete(&host, &host.export(), true).await.unwrap();
    host.job().poll().await.unwrap();
    let world = host.0.lock();
    assert!(world.files.keys().eq(complete.keys()));
    assert!(world.node.catalog.records.is_empty() && world.node.catalog.pins.is_empty());
}

#[tokio::test]
async fn a_schedule_continues_after_a_clock_that_was_ahead() {
    let host = FakeHost::new("tags: all\nschedule: '@daily'");
    host.node().catalog.level = tagma_core::catalog::GRACE_PERIOD_LEVEL;
    for (elapsed, snapshots) in [(365 * DAY, 1), (HOUR - 365 * DAY, 2), (HOUR, 2)] {
        host.advance(elapsed);
        host.job().poll().await.unwrap();
        host.assert_snapshots(snapshots);
    }
}
