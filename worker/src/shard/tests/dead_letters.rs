//! Paging returns each dead letter once and in order of arrival, wherever it is stored.

use std::io::Cursor;

use arrow::ipc::reader::StreamReader;

use super::*;
use crate::exec::{Letters, dead_letters};

/// The number of dead letters per entry, which is more than one row group of a run.
const EACH: u64 = 20_000;
const INDEXES: [u64; 4] = [10, 20, 40, 60];

fn letters_of(index: u64) -> TailEntry {
    let numbers: Vec<u64> = (0..EACH).map(|row| index * EACH + row).collect();
    rows_entry(index, "dead_letters", dead_letter_stream(0, &numbers))
}

/// Reads one page: its source row numbers, its last `_seq`, and whether there are more.
async fn page(world: &World, shard: &Shard, index: u64, wanted: &Letters) -> (Vec<u64>, i64, bool) {
    let snapshot = snapshot(shard, index);
    let found = dead_letters(&snapshot, &world.blocks(), wanted).await;
    let found = found.expect("readable");
    let (mut numbers, mut last) = (Vec::new(), wanted.after);
    if !found.rows.is_empty() {
        for batch in StreamReader::try_new(Cursor::new(&found.rows), None).expect("a stream") {
            let batch = batch.expect("a batch");
            let rows = batch["source_row"].as_primitive::<Int64Type>().values();
            numbers.extend(rows.iter().map(|row| row.cast_unsigned()));
            let seqs = batch["_seq"].as_primitive::<Int64Type>().values();
            last = seqs.last().copied().unwrap_or(last);
        }
    }
    (numbers, last, found.more)
}

async fn check(world: &World, shard: &Shard, came: &[u64]) {
    for (at, limit) in [(100, 7_001), (100, 40_000), (39, 20_000), (5, 3)] {
        let mut wanted = Letters {
            limit,
            ..Letters::default()
        };
        let mut all = Vec::new();
        loop {
            let (numbers, last, more) = page(world, shard, at, &wanted).await;
            assert!(numbers.len() <= limit);
            assert!(
                !more || numbers.len() == limit,
                "{} of {limit}",
                numbers.len()
            );
            all.extend(numbers);
            wanted.after = last;
            if !more {
                break;
            }
        }
        let expected = came.iter().filter(|index| **index <= at);
        let expected = expected.flat_map(|index| (0..EACH).map(move |row| index * EACH + row));
        assert!(all.into_iter().eq(expected), "at {at}, {limit} a page");
    }
    let one = Letters {
        source: (20 * EACH + 17_000).to_string(),
        limit: 5,
        ..Letters::default()
    };
    let expected = match came.contains(&20) {
        true => vec![20 * EACH + 17_000],
        false => Vec::new(),
    };
    assert_eq!(page(world, shard, 100, &one).await.0, expected);
}

#[tokio::test]
async fn letters_come_once_and_in_order_however_they_are_stored() {
    let world = World::new();
    let mut upkeep = world.open(1).await;
    upkeep.limits.runs_per_level = 1;
    let mut came = Vec::new();
    check(&world, &upkeep.shard, &came).await;
    for index in INDEXES {
        world.home.append(shard_id(1), letters_of(index));
        world.catch_up(&upkeep.shard, index).await;
        came.push(index);
        check(&world, &upkeep.shard, &came).await;
        if index < 60 {
            flush(&mut upkeep).await.expect("flushes");
            check(&world, &upkeep.shard, &came).await;
        }
        while index == 40 && compact(&mut upkeep).await.expect("merges") {}
    }
    check(&world, &upkeep.shard, &came).await;
    let again = world.open(1).await;
    world.catch_up(&again.shard, 60).await;
    check(&world, &again.shard, &came).await;
}

#[tokio::test]
async fn letters_that_have_expired_leave_the_runs_and_no_other_does() {
    let world = World::new();
    let mut upkeep = world.open(1).await;
    for index in [10, 20, 40] {
        world.home.append(shard_id(1), letters_of(index));
        world.catch_up(&upkeep.shard, index).await;
        if index != 10 {
            flush(&mut upkeep).await.expect("flushes");
        }
    }
    let stored = |upkeep: &Maintenance| {
        let tables = upkeep.checkpoint.manifest.tables.iter();
        let runs = tables.flat_map(|table| &table.runs);
        runs.map(|run| run.rows).collect::<Vec<_>>()
    };
    assert_eq!(stored(&upkeep), [2 * EACH, EACH]);
    let expire = async |upkeep: &mut Maintenance, through| {
        let expired = expire_letters(upkeep, LogIndex(through)).await;
        expired.expect("everything is readable")
    };
    assert!(!expire(&mut upkeep, 0).await, "nothing has expired");
    assert!(!expire(&mut upkeep, 9).await, "nothing is so old");
    assert!(expire(&mut upkeep, 10).await);
    assert_eq!(stored(&upkeep), [EACH, EACH]);
    assert!(!expire(&mut upkeep, 10).await, "they are gone");
    check(&world, &upkeep.shard, &[20, 40]).await;
    assert!(expire(&mut upkeep, 39).await);
    assert_eq!(stored(&upkeep), [EACH]);
    check(&world, &upkeep.shard, &[40]).await;
    let again = world.open(1).await;
    check(&world, &again.shard, &[40]).await;
    assert!(expire(&mut upkeep, 50).await);
    assert_eq!(stored(&upkeep), [0_u64; 0]);
}
