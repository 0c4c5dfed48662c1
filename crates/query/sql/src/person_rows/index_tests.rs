//! The timeline index against a scan of the same runs, and against one query per person.

use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::execution::memory_pool::MemoryConsumer;
use object_store::ObjectStoreExt;
use object_store::path::Path;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_core::catalog::ProducerId;
use tagma_core::id::RowSeq;
use tagma_core::journal::Retraction;
use tagma_core::schema::TableKind;
use tagma_core::{ErrorKind, LogIndex};

use super::tests::{answers, int, members_among};
use crate::run::{RunMeta, encode_run, merge_runs};
use crate::tables::Left;
use crate::test_world::{MARCH, Row, World, batch, block_on, options, person, row, table};

/// Three chunks.
pub(super) const PEOPLE: u32 = 140_000;
pub(super) const MINUTE: i64 = 60_000_000;

const SEGMENTS: [&str; 17] = [
    "EXISTS (SELECT 1 FROM events WHERE event = 'c' AND ts >= '2026-03-01 00:30')",
    "NOT EXISTS (SELECT 1 FROM events WHERE event LIKE 'a%' AND '2026-03-01 00:10' > ts)",
    "EXISTS (SELECT 1 FROM events WHERE event IS NULL AND ts IS NULL)",
    "EXISTS (SELECT 1 FROM events WHERE event <> 'a' AND qty = 3 AND price * 2 > 1)",
    "EXISTS (SELECT 1 FROM events WHERE ts <> '2026-03-01 00:05' AND (event = 'd' OR qty = 1))",
    "(SELECT count(*) FROM events) = 4",
    "(SELECT count(DISTINCT event) FROM events) = 3 \
     OR (SELECT count(DISTINCT qty) FROM events) = 2",
    "(SELECT count(*) FROM events WHERE ts BETWEEN '2026-03-01 00:05' AND '2026-03-01 00:20') > 1",
    "growth((SELECT sum(amount) FROM events WHERE event = 'a' AND ts >= '2026-03-01 00:20'), \
     (SELECT sum(amount) FROM events WHERE event = 'a' AND ts < '2026-03-01 00:20')) >= 1.2",
    "(SELECT last(event) FROM events) = 'b' OR (SELECT max(ts) FROM events) < '2026-03-01 00:09'",
    "sequence('(?1)(?t<=300)(?2)', events, event = 'a', event = 'c')",
    "sequence('(?2)(?1)', events, event = 'a', event = 'b', where => ts > '2026-03-01 00:07') \
     AND (SELECT sum(qty) FROM events) > 6",
    "funnel_step(900, events, event = 'a', event = 'b', event = 'c') = 3",
    "funnel_step(900, events, event = 'a', event = 'b', event = 'c', mode => 'strict_order') = 2",
    "funnel_step(600, events, event = 'b' AND ts < '2026-03-01 00:20', event IN ('a', 'c'), \
     exclude => event = 'd') >= 2 OR funnel_step(0, events, event = 'd', event = 'a') = 2",
    "funnel_step(900, events, event = 'a', event = 'b') = (SELECT count(*) FROM events)",
    "funnel_step(900, events, event = 'a', event = 'b' AND qty > 1) = 2",
];

pub(super) fn random_rows(random: &mut StdRng, count: u32) -> Vec<Row> {
    let events = ["a", "a", "a", "b", "b", "c", "d"];
    let one = |number: u32| {
        // Person 1 has several blocks in a large section.
        let ordinal = match random.random_range(0..4) {
            0 => 1,
            _ => random.random_range(0..3) * 65_500 + random.random_range(0..count / 16),
        };
        let event = events[random.random_range(0..events.len())];
        let at = MARCH + random.random_range(0..40) * MINUTE;
        Row {
            row: number,
            event: random.random_bool(0.97).then_some(event),
            at: random.random_bool(0.97).then_some(at),
            amount: random.random_bool(0.9).then(|| random.random_range(0..900)),
            qty: Some(random.random_range(0..4)),
            price: Some(random.random()),
            ..row(ordinal, 1 + u64::from(number * 100 / count), "")
        }
    };
    (0..count).map(one).collect()
}

/// Rows of log indexes 1 to 100: a compacted run, one from before `qty` was added, one with only a
/// mixed section, and unflushed rows.
pub(super) fn world(seed: u64, count: u32) -> World {
    let rows = random_rows(&mut StdRng::seed_from_u64(seed), count);
    let parts: Vec<&[Row]> = rows.chunks(rows.len() / 5).collect();
    let (mut world, schema) = (World::new(), table("events", TableKind::Events));
    world.add(schema.clone(), 100, parts[4], &parts[..2]);
    let (reader, wanted) = (
        world.runtime.reader(),
        options("merged", count as usize / 10),
    );
    let merged = merge_runs(&schema, &world.tables[0].runs, reader, &wanted);
    let mut older = schema.clone();
    older.columns.retain(|column| column.name.as_str() != "qty");
    let of = |part: &[Row]| -> [RecordBatch; 1] { [batch(&schema, part)] };
    let runs = [
        block_on(merged),
        encode_run(&older, &of(parts[2]), &options("older", 4)),
        encode_run(&schema, &of(parts[3]), &options("mixed", usize::MAX)),
    ];
    let runs = runs.map(|run| Arc::new(world.put(run.expect("encodes"))));
    world.tables[0].runs = runs.into();
    world
}

/// Checks the index in one part and in three against a scan.
fn check(world: &mut World, case: &str) {
    let indexed = world.tables[0].runs.clone();
    let without_index = |run: &Arc<RunMeta>| {
        let mut run = RunMeta::clone(run);
        for section in &mut run.sections {
            assert!(section.timeline.take().is_some());
        }
        Arc::new(run)
    };
    let scanned: Vec<_> = indexed.iter().map(without_index).collect();
    for segment in SEGMENTS {
        world.tables[0].runs.clone_from(&scanned);
        let expected = members_among(world, segment, PEOPLE, 1).expect("a scan");
        assert!(!expected.is_empty(), "{case}: {segment}");
        world.tables[0].runs.clone_from(&indexed);
        for parts in [1, 3] {
            let found = members_among(world, segment, PEOPLE, parts).expect("the index");
            assert!(found == expected, "{case}, {parts} parts: {segment}");
        }
    }
}

#[test]
fn the_index_agrees_with_a_scan_of_large_sections() {
    check(&mut world(1, 140_000), "large");
}

#[test]
fn the_index_agrees_with_a_scan_at_old_indexes_and_after_an_undo_or_unmerge() {
    let mut world = world(2, 10_000);
    check(&mut world, "latest");
    world.tables[0].index = LogIndex(50);
    check(&mut world, "old index");
    world.tables[0].index = LogIndex(110);
    let seq = |index| RowSeq::new(LogIndex(index), 0).expect("in range").0;
    let undone = Retraction {
        load: ProducerId(1),
        rows: vec![(seq(45), seq(55))],
    };
    Arc::make_mut(&mut world.tables[0].retracted).retract(LogIndex(105), undone);
    check(&mut world, "undone");
    for ordinal in 65_540..65_700 {
        let left = Left {
            at: LogIndex(106),
            origins: None,
            below: Some(seq(70)),
        };
        Arc::make_mut(&mut world.tables[0].departed).leave(person(ordinal), left);
    }
    check(&mut world, "split");
}

#[test]
fn parts_that_exhaust_the_memory_are_repeated_as_one() {
    let mut world = World::new();
    let rows = [row(1, 1, "a"), row(70_000, 2, "a")];
    world.add(table("events", TableKind::Events), 100, &rows, &[]);
    // The counts of one chunk take 256 KiB, and so does the window of its scan.
    let taken = MemoryConsumer::new("other queries").register(world.runtime.memory_pool());
    taken.grow(world.runtime.memory_bytes() - (640 << 10));
    let found = members_among(&world, "(SELECT count(*) FROM events) = 1", PEOPLE, 3);
    assert_eq!(found.expect("one part fits"), [1, 70_000]);
}

#[test]
fn skipping_low_levels_agrees_with_the_level_of_each_person() {
    let funnel = "funnel_step(300, events, event = 'a', event = 'b', event = 'c')";
    for seed in 0..8 {
        let world = world(seed, 80);
        let levels = answers(&world, funnel);
        for level in 0..=3 {
            let found = members_among(&world, &format!("{funnel} = {level}"), 4, 1);
            let has_level = |person: &u32| levels[*person as usize] == int(level);
            let expected = Vec::from_iter((0..4).filter(has_level));
            assert_eq!(found.expect("answers"), expected, "seed {seed}");
        }
    }
}

#[test]
fn the_index_alone_answers_exists_and_is_verified() {
    let (mut world, schema) = (World::new(), table("events", TableKind::Events));
    let mut rows = random_rows(&mut StdRng::seed_from_u64(3), 50_000);
    rows.retain(|row| row.event == Some("c") || row.event == Some("a"));
    let run = encode_run(&schema, &[batch(&schema, &rows)], &options("run", 4));
    let run = run.expect("encodes");
    let (bytes, meta) = (run.bytes.clone(), world.put(run));
    let index = meta.sections[1].timeline.expect("the index of `c`");
    world.add(schema, 100, &[], &[]);
    world.tables[0].runs = vec![Arc::new(meta.clone())];
    let expected = members_among(&world, SEGMENTS[0], PEOPLE, 1).expect("answers");
    let mut with_flipped_bit = |at: u64| {
        let mut damaged = bytes.clone();
        damaged[at as usize] ^= 1;
        block_on(world.store.put(&Path::from("run"), damaged.into())).expect("stores");
        world.runtime = world.runtime.beside(world.store.clone(), 0);
        members_among(&world, SEGMENTS[0], PEOPLE, 1)
    };
    let found = with_flipped_bit(meta.sections[1].offset + 10);
    assert_eq!(found.expect("Parquet is not read"), expected);
    let error = with_flipped_bit(index.offset + 20).expect_err("a checksum");
    assert_eq!(error.kind(), ErrorKind::Corrupt);
}
