//! Runs stay below the maximum size, and unflushed rows below their memory limit.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::*;

/// Appends an entry with one new person and `rows` incompressible orders, and returns its index.
fn append_orders(world: &World, person: u32, rows: usize) -> u64 {
    let mut random = StdRng::seed_from_u64(person.into());
    let orders = (0..rows).map(|_| order(person, random.random_range(0..1 << 30), random.random()));
    let orders: Vec<Order> = orders.collect();
    let index = 100 + u64::from(person) * 10;
    let entry = entry(shard_id(1), index, (person, 1), &orders, &[]);
    world.home.append(shard_id(1), entry);
    index
}

fn run_sizes(upkeep: &Maintenance) -> Vec<usize> {
    let state = upkeep.shard.state();
    let runs = state.tables["orders"].runs.iter();
    runs.map(|run| run.bytes as usize).collect()
}

#[tokio::test]
async fn compaction_ends_with_runs_below_the_maximum_size_and_the_same_rows() {
    const MAX_BYTES: usize = 128 * 1024;
    for runs_per_level in [1, 4] {
        let world = World::new();
        let mut upkeep = world.open(1).await;
        upkeep.limits.run_bytes = MAX_BYTES;
        upkeep.limits.runs_per_level = runs_per_level;
        for person in 0..30 {
            let index = append_orders(&world, person, 1_000);
            world.catch_up(&upkeep.shard, index).await;
            flush(&mut upkeep).await.expect("flushes");
        }
        let expected = world.answer(&upkeep.shard, 1_000).await;
        assert_eq!(expected.1.len(), 30_000);
        while compact(&mut upkeep).await.expect("merges") {}
        let sizes = run_sizes(&upkeep);
        assert!(sizes.iter().sum::<usize>() > 2 * MAX_BYTES, "{sizes:?}");
        assert!(sizes.len() <= 12, "{sizes:?}");
        let objects = world.store.list("shard/00001").await.expect("listed");
        for (key, _) in objects {
            let bytes = world.store.read(&key).await.expect("readable").len();
            assert!(bytes <= MAX_BYTES, "{key} has {bytes} bytes");
        }
        assert!(world.answer(&upkeep.shard, 1_000).await == expected);
        let reopened = world.open(1).await;
        assert!(world.answer(&reopened.shard, 1_000).await == expected);
    }
}

#[tokio::test]
async fn a_flush_of_more_than_the_maximum_size_writes_several_runs() {
    let world = World::new();
    let mut upkeep = world.open(1).await;
    upkeep.limits.run_bytes = 128 * 1024;
    let last = (0..12).fold(0, |_, person| append_orders(&world, person, 1_000));
    world.catch_up(&upkeep.shard, last).await;
    let expected = world.answer(&upkeep.shard, 1_000).await;
    flush(&mut upkeep).await.expect("flushes");
    let sizes = run_sizes(&upkeep);
    assert!(sizes.iter().sum::<usize>() > 128 * 1024, "{sizes:?}");
    assert!(sizes.iter().all(|size| *size <= 128 * 1024), "{sizes:?}");
    assert!(world.answer(&upkeep.shard, 1_000).await == expected);
}

#[tokio::test]
async fn replaying_a_backlog_waits_for_flushes_at_the_memory_limit() {
    let world = World::new();
    let mut upkeep = world.open(1).await;
    let shard = Arc::clone(&upkeep.shard);
    // The limit is less than one entry, so the shard applies one entry per flush.
    shard.unflushed_limit().update(8 * 1024, LogIndex::ZERO);
    let indexes: Vec<u64> = (0..5)
        .map(|person| append_orders(&world, person, 1_000))
        .collect();
    let home = Arc::clone(&world.home) as Arc<dyn CoordinatorClient>;
    let tail = tokio::spawn(follow(Arc::clone(&shard), home, CLUSTER.to_owned()));
    let mut news = shard.news();
    for index in indexes {
        let applied = news.wait_for(|(applied, _)| applied.0 >= index).await;
        drop(applied.expect("the shard is open"));
        assert!(upkeep.limits.reached(&shard, Instant::now()));
        flush(&mut upkeep).await.expect("flushes");
    }
    tail.abort();
    let state = shard.state();
    let rows = state.tables["orders"].runs.iter().map(|run| run.rows);
    assert_eq!(rows.collect::<Vec<_>>(), [1_000; 5]);
}

#[tokio::test]
async fn a_compaction_that_waits_for_memory_gives_way_to_a_flush() {
    let world = World::new();
    let mut upkeep = world.open(1).await;
    upkeep.limits.rows = 10;
    for person in 0..6 {
        if person > 0 {
            flush(&mut upkeep).await.expect("flushes");
        }
        let index = append_orders(&world, person, 10);
        world.catch_up(&upkeep.shard, index).await;
    }
    let other_shard = upkeep.compaction_memory.reserve(u64::MAX).await;
    assert!(!compact(&mut upkeep).await.expect("gives way"));
    assert_eq!(run_sizes(&upkeep).len(), 5);
    drop(other_shard);
    assert!(compact(&mut upkeep).await.expect("merges"));
    assert_eq!(run_sizes(&upkeep).len(), 1);
}

#[tokio::test]
async fn small_batches_count_with_the_memory_of_their_arrays() {
    let world = World::new();
    let upkeep = world.open(1).await;
    let rows = [order(0, 5, 7)];
    let entry = entry(shard_id(1), 100, (0, 1), &rows, &[]);
    let journal_bytes = entry.section.len();
    world.home.append(shard_id(1), entry);
    world.catch_up(&upkeep.shard, 100).await;
    let state = upkeep.shard.state();
    let columns = state.tables["orders"].hot[0].batches[0].num_columns();
    let structs = size_of::<arrow::array::Int64Array>() + size_of::<arrow::datatypes::Field>();
    assert!(state.hot_bytes() >= journal_bytes + columns * structs);
}
