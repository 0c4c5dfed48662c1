//! An owner frees storage early, but never under a query, a replica or a backup.

use super::*;
use crate::agent::BeatAnswer;

const MINUTE: Duration = Duration::from_secs(60);

/// Changes the newest heartbeat response.
fn respond(world: &World, change: impl FnOnce(&mut BeatAnswer)) {
    let answers = &world.home.answers;
    answers.send_modify(|answer| change(Arc::make_mut(answer)));
}

/// Flushes one order of a new person, at index 100 + 10 × `person`.
async fn flush_order(world: &World, upkeep: &mut Maintenance, person: u32) {
    let index = 100 + u64::from(person) * 10;
    let rows = [order(person, 5, 7)];
    let entry = entry(shard_id(1), index, (person, 1), &rows, &[]);
    world.home.append(shard_id(1), entry);
    world.catch_up(&upkeep.shard, index).await;
    flush(upkeep).await.expect("flushes");
}

/// The number of objects that the owner deletes within the next two minutes of `clock`.
async fn deleted(upkeep: &mut Maintenance, clock: &mut Instant) -> usize {
    let first = clean(upkeep, *clock).await.expect("cleans");
    *clock += 2 * MINUTE;
    first + clean(upkeep, *clock).await.expect("cleans")
}

#[tokio::test]
async fn compaction_inputs_are_deleted_once_nothing_can_read_them() {
    let world = World::new();
    let mut upkeep = world.open(1).await;
    for person in 0..6 {
        flush_order(&world, &mut upkeep, person).await;
    }
    let query = upkeep.shard.state();
    assert!(compact(&mut upkeep).await.expect("merges"));
    let expected = world.answer(&upkeep.shard, 125).await;
    let (clock, committed) = (&mut Instant::now(), upkeep.base_since);
    assert_eq!(deleted(&mut upkeep, clock).await, 0, "it may have replicas");

    // Another worker held the shard until after the first flush.
    respond(&world, |answer| {
        answer.sole_holder_since = LogIndex(105);
        answer.keep_objects = true;
    });
    assert_eq!(deleted(&mut upkeep, clock).await, 0, "a backup is open");
    respond(&world, |answer| {
        answer.keep_objects = false;
        answer.applied = LogIndex(105);
    });
    assert_eq!(deleted(&mut upkeep, clock).await, 0, "a stale response");
    respond(&world, |answer| answer.applied = committed);
    assert_eq!(deleted(&mut upkeep, clock).await, 5, "manifests");
    for run in &query.tables["orders"].runs {
        assert_eq!(world.read(run).await[0].num_rows(), 1);
    }

    drop(query);
    assert_eq!(clean(&mut upkeep, *clock).await.expect("cleans"), 0);
    assert_eq!(deleted(&mut upkeep, clock).await, 5, "runs");
    let garbage = &upkeep.checkpoint.manifest.garbage;
    assert_eq!(garbage.len(), 2, "the first flush waits for the window");
    assert_eq!(world.answer(&upkeep.shard, 125).await, expected);
    let reopened = world.open(1).await;
    assert_eq!(world.answer(&reopened.shard, 125).await, expected);
}

#[tokio::test]
async fn a_shard_without_new_rows_flushes_once_for_an_overdue_entry() {
    let world = World::new();
    let mut upkeep = world.open(1).await;
    flush_order(&world, &mut upkeep, 0).await;
    respond(&world, |answer| answer.flush_through = LogIndex(150));
    assert!(
        !upkeep.pins_overdue_journal(),
        "it has not applied the entry"
    );
    upkeep.shard.advance(LogIndex(150));
    assert!(upkeep.pins_overdue_journal());
    flush(&mut upkeep).await.expect("flushes");
    respond(&world, |answer| answer.flush_through = LogIndex(150));
    assert!(!upkeep.pins_overdue_journal());
}
