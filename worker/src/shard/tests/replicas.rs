//! A replica returns the same results as the owner at every index, whatever the owner has written,
//! and holds no more in memory than the owner.

use tagma_core::journal::Departure;

use super::moved_rows::{LOSERS, collected, holders, landing};
use super::undone::{retraction, seq};
use super::*;

/// Makes the replica adopt the current manifest, and returns whether it could.
async fn adopt(world: &World, replica: &Shard) -> bool {
    let key = world.home.manifest(shard_id(1)).expect("a manifest");
    let checkpoint = read_checkpoint(&world.store, shard_id(1), &key).await;
    replica.adopt(&checkpoint.expect("readable").manifest)
}

async fn assert_same(world: &World, owner: &Shard, replica: &Shard) {
    for index in (10..=160).step_by(5) {
        let expected = holders(world, owner, index).await;
        assert_eq!(holders(world, replica, index).await, expected, "at {index}");
        let alive = |shard: &Shard| shard.state().people.len_at(LogIndex(index));
        assert_eq!(alive(replica), alive(owner), "people at {index}");
    }
}

/// Flushes and compacts on the owner, and compares the replica before and after each adoption.
async fn write(world: &World, owner: &mut Maintenance, replica: &Arc<Shard>, index: u64) {
    world.catch_up(&owner.shard, index).await;
    world.catch_up(replica, index).await;
    assert_same(world, &owner.shard, replica).await;
    flush(owner).await.expect("flushes");
    assert_same(world, &owner.shard, replica).await;
    let flushed = owner.checkpoint.manifest.flushed;
    world.catch_up(replica, flushed.0).await;
    assert!(adopt(world, replica).await);
    assert_eq!(replica.state().hot_bytes(), 0, "its rows are in runs");
    assert_same(world, &owner.shard, replica).await;
    while compact(owner).await.expect("merges") {}
    assert!(adopt(world, replica).await);
    assert_same(world, &owner.shard, replica).await;
    let runs = |shard: &Shard| {
        let state = shard.state();
        let runs = state.tables["orders"].runs.iter();
        runs.map(|run| run.key.clone()).collect::<Vec<_>>()
    };
    assert_eq!(runs(replica), runs(&owner.shard));
}

#[tokio::test]
async fn a_replica_answers_as_its_owner_through_flushes_merges_landings_and_undone_loads() {
    let world = World::new();
    let mut owner = world.open(1).await;
    owner.limits.runs_per_level = 1;
    let replica = world.open(1).await.shard;
    history(&world.home);
    write(&world, &mut owner, &replica, 65).await;

    let moving = collected(&world, &owner.shard, 65, &LOSERS).await;
    let left = LOSERS.map(Departure::of_all).to_vec();
    world.home.append(shard_id(1), landing(100, &moving, left));
    write(&world, &mut owner, &replica, 100).await;

    let rows = vec![(seq(20, 0), seq(20, 3)), (seq(60, 1), seq(60, 3))];
    world.home.append(shard_id(1), retraction(120, rows));
    write(&world, &mut owner, &replica, 120).await;

    let rows = [order(24, 1, 99), order(2, 7, 98)];
    let late = entry(shard_id(1), 140, (24, 1), &rows, &[]);
    world.home.append(shard_id(1), late);
    write(&world, &mut owner, &replica, 140).await;
}

#[tokio::test]
async fn a_manifest_beyond_what_a_replica_has_is_not_taken() {
    let world = World::new();
    let replica = world.open(1).await.shard;
    let mut owner = world.open(1).await;
    history(&world.home);
    world.catch_up(&owner.shard, 65).await;
    flush(&mut owner).await.expect("flushes");
    assert!(!adopt(&world, &replica).await);
    assert_eq!(world.answer(&replica, 65).await, (0, vec![]));
    world.catch_up(&replica, 66).await;
    assert_same(&world, &owner.shard, &replica).await;
}

#[tokio::test]
async fn a_replica_that_becomes_the_owner_goes_on_from_where_the_old_one_stopped() {
    let world = World::new();
    let mut old = world.open(1).await;
    let replica = world.open(1).await.shard;
    history(&world.home);
    write(&world, &mut old, &replica, 65).await;

    world.home.give(shard_id(1), 2);
    let mut new = world.open(2).await;
    new.shard = Arc::clone(&replica);
    let late = entry(shard_id(1), 140, (24, 1), &[order(24, 1, 99)], &[]);
    world.home.append(shard_id(1), late);
    world.catch_up(&old.shard, 140).await;
    world.catch_up(&replica, 140).await;
    let refused = flush(&mut old).await;
    assert!(matches!(refused, Err(Error::Lost { .. })), "{refused:?}");
    flush(&mut new).await.expect("flushes");
    assert_same(&world, &old.shard, &replica).await;
    let reopened = world.open(2).await;
    assert_same(&world, &old.shard, &reopened.shard).await;
}
