//! Tests of undone loads: their rows at every index, and the people who may need repair.

use arrow::array::{ArrayRef, BinaryArray, Int64Array, StringArray, TimestampMicrosecondArray};
use tagma_core::catalog::{CreatedPeople, ProducerId};
use tagma_core::id::RowSeq;
use tagma_core::journal::{IDENTITIES, Retraction};
use tagma_sql::columns::{Ids, numbers};
use tagma_sql::ipc_batches;

use super::moved_rows::{holders, person, rows_of};
use super::*;
use crate::exec::{Collect, UndoneLoad, Unsettled, unsettled};
use crate::testing::{ids, stream};

const LOAD: ProducerId = ProducerId(7);

pub(super) fn seq(index: u64, row: u32) -> i64 {
    RowSeq::new(LogIndex(index), row).expect("in range").0
}

pub(super) fn retraction(index: u64, rows: Vec<(i64, i64)>) -> TailEntry {
    let retracted = Some(Retraction { load: LOAD, rows });
    let parts = SectionParts {
        retracted,
        ..SectionParts::default()
    };
    tail_entry(index, &parts)
}

#[tokio::test]
async fn rows_are_gone_from_the_undoing_on_however_they_are_stored() {
    let world = World::new();
    history(&world.home);
    let mut upkeep = world.open(1).await;
    upkeep.limits.runs_per_level = 1;
    world.catch_up(&upkeep.shard, 40).await;
    flush(&mut upkeep).await.expect("flushes");
    world.catch_up(&upkeep.shard, 65).await;
    // All rows of the entry at 20, the last two of the one at 60: amounts 6, 7, 8 and 31, 32.
    let rows = vec![(seq(20, 0), seq(20, 3)), (seq(60, 1), seq(60, 3))];
    world.home.append(shard_id(1), retraction(70, rows));
    world.catch_up(&upkeep.shard, 70).await;
    let check = async |shard: &Shard| {
        for (index, count, sum) in [(65, 36, 630), (69, 36, 630), (70, 31, 546), (71, 31, 546)] {
            let (holders, amounts) = holders(&world, shard, index).await;
            let found = (holders.values().sum::<usize>(), amounts);
            assert_eq!(found, (count, sum), "at {index}");
        }
    };
    check(&upkeep.shard).await;
    flush(&mut upkeep).await.expect("flushes");
    check(&upkeep.shard).await;
    while compact(&mut upkeep).await.expect("merges") {}
    check(&upkeep.shard).await;
    let again = world.open(1).await;
    world.catch_up(&again.shard, 71).await;
    check(&again.shard).await;
}

/// A row of `orders`: its person's ordinal, and its identifiers as one character each.
type Named = (u32, &'static str);

/// A fake hash prefix for each character of `named`.
fn marks(named: &str) -> Vec<u8> {
    named.bytes().flat_map(|id| [id, 0, 0, 1]).collect()
}

fn orders_of(rows: &[Named]) -> Vec<u8> {
    let count = rows.len();
    let times = TimestampMicrosecondArray::from(vec![5; count]).with_timezone("UTC");
    let named = rows.iter().map(|row| Some(marks(row.1)));
    let columns: Vec<(&str, ArrayRef)> = vec![
        ("oneid", ids(shard_id(1), rows.iter().map(|row| row.0))),
        ("paid_at", Arc::new(times)),
        ("what", Arc::new(StringArray::from(vec!["pay"; count]))),
        ("amount", Arc::new(Int64Array::from(vec![1; count]))),
        ("_ids", Arc::new(named.collect::<BinaryArray>())),
    ];
    stream(0, columns)
}

fn identities_of(rows: &[Named]) -> Vec<u8> {
    let values = StringArray::from_iter_values(rows.iter().map(|row| row.1));
    let named = rows.iter().map(|row| Some(marks(row.1)));
    let columns: Vec<(&str, ArrayRef)> = vec![
        ("oneid", ids(shard_id(1), rows.iter().map(|row| row.0))),
        ("type", Arc::new(values.clone())),
        ("value", Arc::new(values)),
        (
            "source_row",
            Arc::new(Int64Array::from(vec![1; rows.len()])),
        ),
        ("_ids", Arc::new(named.collect::<BinaryArray>())),
    ];
    stream(0, columns)
}

fn told(index: u64, (first, count): (u32, u32), rows: &[Named], new: &[Named]) -> TailEntry {
    let created = CreatedPeople {
        shard: shard_id(1),
        first,
        count,
    };
    let parts = SectionParts {
        created: Some(created),
        tables: vec![
            (name("orders"), orders_of(rows)),
            (name(IDENTITIES), identities_of(new)),
        ],
        ..SectionParts::default()
    };
    tail_entry(index, &parts)
}

async fn look(world: &World, shard: &Shard, after: i64) -> Unsettled {
    let snapshot = snapshot(shard, 30);
    let undone = UndoneLoad {
        load: LOAD,
        table: "orders".to_owned(),
        after,
    };
    let found = unsettled(&snapshot, &world.blocks(), &undone).await;
    found.expect("looked at")
}

#[tokio::test]
async fn people_are_unsettled_whom_only_the_load_made_or_joined() {
    let world = World::new();
    // Person 0 has the identifier a, 1 has b and c, 2 has d, and 3 has f and g in separate rows.
    let before = [(0, "a"), (1, "bc"), (2, "d"), (3, "f"), (3, "g")];
    let known = [(0, "a"), (1, "b"), (1, "c"), (2, "d"), (3, "f"), (3, "g")];
    // The load adds x to 0, adds nothing to 1, links f and g, and creates 4.
    let load = [(0, "ax"), (1, "bc"), (3, "fg"), (4, "e")];
    let entries = [
        told(10, (0, 4), &before, &known),
        told(20, (4, 1), &load, &[(0, "x"), (4, "e")]),
        retraction(30, vec![(seq(20, 0), seq(20, 4))]),
    ];
    for entry in entries {
        world.home.append(shard_id(1), entry);
    }
    let mut upkeep = world.open(1).await;
    world.catch_up(&upkeep.shard, 30).await;
    let expected = Unsettled {
        people: [0, 3, 4].map(person).to_vec(),
        ..Unsettled::default()
    };
    assert_eq!(look(&world, &upkeep.shard, 0).await, expected);
    flush(&mut upkeep).await.expect("flushes");
    assert_eq!(look(&world, &upkeep.shard, 0).await, expected);
    let rest = look(&world, &upkeep.shard, person(3).get()).await;
    assert_eq!(rest.people, [person(4)]);
}

/// Appends a load at index 20 between other rows, and undoes it at 30. The load attaches identifier
/// x to person 0, which a later row names too, and has the first of the rows that name both b and
/// c.
async fn load_between_other_rows(world: &World) -> Maintenance {
    let before = [(0, "a"), (0, "a"), (1, "b"), (1, "c")];
    let later = [(0, "ax"), (1, "bc"), (0, "a"), (1, "bc"), (3, "a")];
    let entries = [
        told(10, (0, 2), &before, &before[1..]),
        told(20, (2, 1), &[(0, "ax"), (1, "bc")], &[(0, "x")]),
        told(25, (3, 1), &later, &[(3, "a")]),
        retraction(30, vec![(seq(20, 0), seq(20, 2))]),
    ];
    for entry in entries {
        world.home.append(shard_id(1), entry);
    }
    let upkeep = world.open(1).await;
    world.catch_up(&upkeep.shard, 30).await;
    upkeep
}

#[tokio::test]
async fn a_person_with_an_identifier_from_the_load_is_left_to_the_leader() {
    let world = World::new();
    let upkeep = load_between_other_rows(&world).await;
    assert_eq!(look(&world, &upkeep.shard, 0).await.people, [person(0)]);
}

/// The person and `_ids` of the rows of `orders` that `collect_rows` returns with `distinct_only`,
/// sorted.
async fn distinct_orders(world: &World, shard: &Shard) -> Vec<(i64, Vec<u8>)> {
    let wanted = Collect {
        hidden_only: true,
        distinct_only: true,
        ..rows_of(&[0, 1, 3], &[])
    };
    let moving = world.collect(shard, 30, &wanted).await;
    let (mut orders, mut identities) = (Vec::new(), 0);
    for (table, rows) in moving.tables {
        for batch in ipc_batches(rows.as_slice()).expect("a stream").1 {
            if table.as_str() == IDENTITIES {
                identities += batch.num_rows();
                continue;
            }
            let oneids = numbers(&batch, "oneid").expect("a column").values();
            let ids = |row| Ids::of(&batch).row(row).expect("recorded").to_vec();
            orders.extend((0..batch.num_rows()).map(|row| (oneids[row], ids(row))));
        }
    }
    assert_eq!(identities, 5, "built-in tables are complete");
    orders.sort_unstable();
    orders
}

#[tokio::test]
async fn a_distinct_collection_has_each_remaining_combination_once() {
    let world = World::new();
    let mut upkeep = load_between_other_rows(&world).await;
    let expected = [(0, "a"), (0, "ax"), (1, "b"), (1, "bc"), (1, "c"), (3, "a")];
    let expected = expected.map(|(ordinal, named)| (person(ordinal).get(), marks(named)));
    assert_eq!(distinct_orders(&world, &upkeep.shard).await, expected);
    flush(&mut upkeep).await.expect("flushes");
    assert_eq!(distinct_orders(&world, &upkeep.shard).await, expected);
}

#[tokio::test]
async fn rows_that_no_readable_index_has_leave_the_runs() {
    let world = World::new();
    let rows = [(0, "a"), (1, "b"), (1, "b")];
    let mistake = [(0, "ax"), (2, "e")];
    let entries = [
        told(10, (0, 2), &rows, &[(0, "a"), (1, "b")]),
        told(20, (2, 1), &mistake, &[(0, "x"), (2, "e")]),
        retraction(30, vec![(seq(20, 0), seq(20, 2))]),
    ];
    for entry in entries {
        world.home.append(shard_id(1), entry);
    }
    let mut upkeep = world.open(1).await;
    world.catch_up(&upkeep.shard, 30).await;
    flush(&mut upkeep).await.expect("flushes");
    let stored = |shard: &Shard| {
        let state = shard.state();
        ["orders", "identities"].map(|table| state.tables[table].rows())
    };
    let drop_below = async |upkeep: &mut Maintenance, floor| {
        upkeep.shard.raise_floor(LogIndex(floor));
        let dropped = drop_undone(upkeep).await.expect("readable");
        (dropped, stored(&upkeep.shard))
    };
    let early = drop_below(&mut upkeep, 29).await;
    assert_eq!(early, (false, [5, 4]), "29 can be read");
    let dropped = drop_below(&mut upkeep, 30).await;
    assert_eq!(dropped, (true, [3, 4]), "values of identifiers stay");
    assert_eq!(drop_below(&mut upkeep, 30).await, (false, [3, 4]));
    let again = world.open(1).await;
    assert_eq!(stored(&again.shard), [3, 4]);
    assert_eq!(again.shard.state().floor(), LogIndex(30));
}

#[tokio::test]
async fn a_run_that_cannot_be_rewritten_leaves_nothing_of_the_others() {
    let world = World::new();
    let mut upkeep = world.open(1).await;
    let entries = [
        (10, told(10, (0, 1), &[(0, "a"), (0, "a")], &[(0, "a")])),
        (20, told(20, (1, 1), &[(1, "b"), (1, "b")], &[(1, "b")])),
        (30, retraction(30, vec![(seq(10, 1), seq(20, 1))])),
    ];
    for (index, entry) in entries {
        world.home.append(shard_id(1), entry);
        world.catch_up(&upkeep.shard, index).await;
        flush(&mut upkeep).await.expect("flushes");
    }
    upkeep.shard.raise_floor(LogIndex(30));
    let second = upkeep.shard.state().tables["orders"].runs[1].key.clone();
    world.store.delete(&second).await.expect("it was there");
    let before = world.store.list("").await.expect("listed");
    let dropped = drop_undone(&mut upkeep).await;
    assert!(dropped.is_err(), "a run is missing");
    assert_eq!(world.store.list("").await.expect("listed"), before);
}

#[tokio::test]
async fn a_large_shard_is_looked_at_part_by_part() {
    let world = World::new();
    let far = 1_500_000;
    let rows = [(0, "a"), (far, "b")];
    let entries = [
        told(20, (0, far + 1), &rows, &rows),
        retraction(30, vec![(seq(20, 0), seq(20, 2))]),
    ];
    for entry in entries {
        world.home.append(shard_id(1), entry);
    }
    let mut upkeep = world.open(1).await;
    world.catch_up(&upkeep.shard, 30).await;
    for is_stored in [false, true] {
        if is_stored {
            flush(&mut upkeep).await.expect("flushes");
        }
        let first = look(&world, &upkeep.shard, 0).await;
        assert_eq!(first.people, [person(0)]);
        let through = first.through.expect("there are more people");
        assert!(through < person(far));
        let rest = look(&world, &upkeep.shard, through.get()).await;
        assert_eq!((rest.people, rest.through), (vec![person(far)], None));
        let none = look(&world, &upkeep.shard, i64::MAX).await;
        assert_eq!(none, Unsettled::default());
    }
}
