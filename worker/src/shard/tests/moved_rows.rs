//! Rows that move from some people to another: at every index each row belongs to one living
//! person.

use std::collections::BTreeMap;
use std::io::Cursor;

use arrow::array::{ArrayRef, Int64Array};
use arrow::ipc::{reader::StreamReader, writer::StreamWriter};
use tagma_core::OneId;
use tagma_core::journal::Departure;

use super::undone::{retraction, seq};
use super::*;
use crate::exec::{Collect, Leaver, Moving, collect_rows};

/// Index of the entry that moves the rows.
pub(super) const LANDING: u64 = 70;
/// The people who are merged into `SURVIVOR`.
pub(super) const LOSERS: [u32; 3] = [3, 7, 11];
pub(super) const SURVIVOR: u32 = 0;

pub(super) fn person(ordinal: u32) -> OneId {
    OneId::new(shard_id(1), ordinal)
}

/// Asks for the rows of `people` that came under one of `origins`; for all, if that is empty.
pub(super) fn rows_of(people: &[u32], origins: &[u32]) -> Collect {
    let leavers = people.iter().map(|ordinal| Leaver {
        person: person(*ordinal),
        origins: origins.iter().copied().map(person).collect(),
    });
    Collect {
        leavers: leavers.collect(),
        ..Collect::default()
    }
}

impl World {
    pub(super) async fn collect(&self, shard: &Shard, index: u64, wanted: &Collect) -> Moving {
        let moving = collect_rows(&snapshot(shard, index), &self.blocks(), wanted).await;
        moving.expect("collected")
    }

    /// The entry at `index` that merges `from` into `to`, or gives `to` its rows back. The rows are
    /// those at `read_at`.
    pub(super) async fn merge_or_unmerge(
        &self,
        shard: &Shard,
        read_at: u64,
        index: u64,
        from: u32,
        to: u32,
        is_unmerge: bool,
    ) -> TailEntry {
        let revived = Vec::from_iter(is_unmerge.then_some(to));
        let moving = self
            .collect(shard, read_at, &rows_of(&[from], &revived))
            .await;
        let departure = Departure {
            origins: is_unmerge.then(|| vec![person(to)]),
            ..Departure::of_all(from)
        };
        let people = PeopleMoves {
            left: vec![departure],
            revived,
            ..PeopleMoves::default()
        };
        moved_to(index, &moving, to, people)
    }
}

pub(super) async fn collected(world: &World, shard: &Shard, index: u64, people: &[u32]) -> Moving {
    world.collect(shard, index, &rows_of(people, &[])).await
}

async fn collected_within(
    world: &World,
    shard: &Shard,
    index: u64,
    people: &[u32],
    bytes_max: usize,
) -> Moving {
    let wanted = Collect {
        bytes_max,
        ..rows_of(people, &[])
    };
    world.collect(shard, index, &wanted).await
}

/// The number of rows of each person at an index, and the sum of all amounts.
pub(super) async fn holders(
    world: &World,
    shard: &Shard,
    index: u64,
) -> (BTreeMap<i64, usize>, i64) {
    let everybody: Vec<u32> = (0..24).collect();
    let moving = collected(world, shard, index, &everybody).await;
    let (mut holders, mut sum) = (BTreeMap::new(), 0);
    for (_, stream) in &moving.tables {
        for batch in StreamReader::try_new(Cursor::new(stream), None).expect("a stream") {
            let batch = batch.expect("a batch");
            for oneid in batch["oneid"].as_primitive::<Int64Type>().values() {
                *holders.entry(*oneid).or_default() += 1;
            }
            sum += batch["amount"]
                .as_primitive::<Int64Type>()
                .values()
                .iter()
                .sum::<i64>();
        }
    }
    (holders, sum)
}

/// The entry that gives the collected rows to the survivor.
pub(super) fn landing(index: u64, moving: &Moving, left: Vec<Departure>) -> TailEntry {
    let people = PeopleMoves {
        left,
        ..PeopleMoves::default()
    };
    moved_to(index, moving, SURVIVOR, people)
}

/// The entry that gives the collected rows to a person.
pub(super) fn moved_to(index: u64, moving: &Moving, to: u32, people: PeopleMoves) -> TailEntry {
    let moved = moving.tables.iter().map(|(table, stream)| {
        let mut writer: Option<StreamWriter<Vec<u8>>> = None;
        for batch in StreamReader::try_new(Cursor::new(stream), None).expect("a stream") {
            let batch = batch.expect("a batch");
            let mut columns: Vec<ArrayRef> = batch.columns().to_vec();
            let place = batch.schema().index_of("oneid").expect("oneid");
            columns[place] = Arc::new(Int64Array::from(vec![person(to).get(); batch.num_rows()]));
            let batch = RecordBatch::try_new(batch.schema(), columns).expect("a batch");
            let writer = writer.get_or_insert_with(|| {
                StreamWriter::try_new(Vec::new(), &batch.schema()).expect("a writer")
            });
            writer.write(&batch).expect("written");
        }
        let bytes = writer.expect("rows").into_inner().expect("finished");
        (table.clone(), bytes)
    });
    let parts = SectionParts {
        people,
        moved: moved.collect(),
        ..SectionParts::default()
    };
    tail_entry(index, &parts)
}

async fn check(world: &World, shard: &Shard) {
    let (everybody, _) = holders(world, shard, LANDING - 1).await;
    let moved: usize = LOSERS.iter().map(|l| everybody[&person(*l).get()]).sum();
    for index in (10..=LANDING + 5).step_by(5) {
        let (holders, sum) = holders(world, shard, index).await;
        let entries = ((index.min(65) - 10) / 5 + 1) as i64;
        let rows: usize = holders.values().sum();
        assert_eq!(rows as i64, entries * 3, "rows at {index}");
        assert_eq!(sum, (0..entries * 3).sum::<i64>(), "amounts at {index}");
        let state = shard.state();
        let alive = state.people.at(LogIndex(index)).expect("readable");
        for oneid in holders.keys() {
            let holder = OneId::from_i64(*oneid).expect("a OneID");
            assert!(alive.contains(holder.ordinal()), "{holder} at {index}");
        }
        if index >= LANDING {
            let survivor = person(SURVIVOR).get();
            assert_eq!(holders[&survivor], everybody[&survivor] + moved);
            assert_eq!(state.people.len_at(LogIndex(index)), Ok(24 - 3));
        }
    }
}

#[tokio::test]
async fn landed_rows_are_seen_once_at_every_index_however_they_are_stored() {
    for flushed_before in [false, true] {
        let (world, mut upkeep) = after_history().await;
        if flushed_before {
            flush(&mut upkeep).await.expect("flushes");
        }
        let moving = collected(&world, &upkeep.shard, 65, &LOSERS).await;
        assert_eq!(moving.people, LOSERS.len());
        let left = LOSERS.map(Departure::of_all).to_vec();
        world
            .home
            .append(shard_id(1), landing(LANDING, &moving, left));
        world.catch_up(&upkeep.shard, LANDING).await;
        check(&world, &upkeep.shard).await;
        flush(&mut upkeep).await.expect("flushes");
        check(&world, &upkeep.shard).await;
        let again = world.open(1).await;
        check(&world, &again.shard).await;
    }
}

/// The amounts of the people's orders at `index`, ascending, and whether only those added after
/// `known_at` were returned.
async fn amounts_since(
    (world, shard): (&World, &Shard),
    people: &[u32],
    known_at: u64,
    index: u64,
) -> (Vec<i64>, bool) {
    let wanted = Collect {
        known_at: Some(LogIndex(known_at)),
        ..rows_of(people, &[])
    };
    let moving = world.collect(shard, index, &wanted).await;
    assert_eq!(moving.people, people.len());
    let mut amounts = Vec::new();
    for (_, stream) in &moving.tables {
        for batch in StreamReader::try_new(Cursor::new(stream), None).expect("a stream") {
            let batch = batch.expect("a batch");
            amounts.extend_from_slice(batch["amount"].as_primitive::<Int64Type>().values());
        }
    }
    amounts.sort_unstable();
    (amounts, moving.only_added)
}

#[tokio::test]
async fn only_added_rows_are_collected_unless_some_were_removed() {
    const UNDO: u64 = LANDING + 1;
    let (world, mut upkeep) = after_history().await;
    let moving = collected(&world, &upkeep.shard, 65, &LOSERS).await;
    let left = LOSERS.map(Departure::of_all).to_vec();
    let undo = retraction(UNDO, vec![(seq(10, 0), seq(10, 1))]);
    for entry in [landing(LANDING, &moving, left), undo] {
        world.home.append(shard_id(1), entry);
    }
    world.catch_up(&upkeep.shard, UNDO).await;
    // Person 0 has the amounts 0 and 2 from index 10, and 4 has 6 and 8 from index 20. The merged
    // people add 4, 10 and 16.
    type Case = (&'static [u32], u64, u64, &'static [i64], bool);
    let cases: [Case; 7] = [
        (&[0, 4], 15, 65, &[6, 8], true),
        (&[0, 4], 20, 65, &[], true),
        (&[0, 4], 15, LANDING, &[4, 6, 8, 10, 16], true),
        (&[0, 4], LANDING, LANDING, &[], true),
        (&[3, 4], 65, LANDING, &[6, 8], false),
        (&[0], LANDING, UNDO, &[2, 4, 10, 16], false),
        (&[4], LANDING, 65, &[6, 8], false),
    ];
    for is_flushed in [false, true] {
        if is_flushed {
            flush(&mut upkeep).await.expect("flushes");
        }
        for (people, known_at, index, amounts, only_added) in cases {
            let found = amounts_since((&world, &upkeep.shard), people, known_at, index).await;
            let case = format!("{people:?} from {known_at} to {index}, flushed: {is_flushed}");
            assert_eq!(found, (amounts.to_vec(), only_added), "{case}");
        }
    }
}

#[tokio::test]
async fn a_person_with_more_rows_than_fit_moves_in_portions() {
    const LOSER: u32 = 4;
    /// The index at which the remaining rows move. The flush in between commits an entry too.
    const REST: u64 = LANDING + 5;
    let (world, mut upkeep) = after_history().await;
    let first = collected_within(&world, &upkeep.shard, 65, &[LOSER], 1).await;
    assert_eq!(first.people, 0);
    assert!(first.below.is_some());
    let portion = Departure {
        below: first.below,
        ..Departure::of_all(LOSER)
    };
    let entry = landing(LANDING, &first, vec![portion]);
    world.home.append(shard_id(1), entry);
    world.catch_up(&upkeep.shard, LANDING).await;
    flush(&mut upkeep).await.expect("flushes");
    let rest = collected(&world, &upkeep.shard, LANDING, &[LOSER]).await;
    assert_eq!((rest.people, rest.below), (1, None));
    let entry = landing(REST, &rest, vec![Departure::of_all(LOSER)]);
    world.home.append(shard_id(1), entry);
    world.catch_up(&upkeep.shard, REST).await;
    let again = world.open(1).await;
    world.catch_up(&again.shard, REST).await;
    for shard in [&upkeep.shard, &again.shard] {
        for (index, of_loser) in [(65, 2), (LANDING, 1), (REST, 0)] {
            let (holders, sum) = holders(&world, shard, index).await;
            let of = |ordinal| holders.get(&person(ordinal).get()).copied().unwrap_or(0);
            assert_eq!(
                (of(LOSER), of(SURVIVOR)),
                (of_loser, 4 - of_loser),
                "{index}"
            );
            assert_eq!(holders.values().sum::<usize>(), 36, "rows at {index}");
            assert_eq!(sum, (0..36).sum::<i64>(), "amounts at {index}");
            let alive = shard.state().people.len_at(LogIndex(index));
            assert_eq!(alive, Ok(24 - u64::from(of_loser == 0)), "{index}");
        }
    }
}

#[tokio::test]
async fn as_many_people_are_collected_as_fit() {
    let (world, upkeep) = after_history().await;
    let everybody = Vec::from_iter(0..24);
    let of = async |bytes_max| {
        let moving = collected_within(&world, &upkeep.shard, 65, &everybody, bytes_max).await;
        moving.people
    };
    assert_eq!(of(1).await, 0);
    assert_eq!(of(usize::MAX).await, 24);
    let mut before = 0;
    let mut some = false;
    for bytes_max in (0..20).map(|power| 1 << power) {
        let people = of(bytes_max).await;
        assert!(people >= before, "{people} people in {bytes_max} bytes");
        some |= (2..24).contains(&people);
        before = people;
    }
    assert!(some, "no limit lets some people through and some not");
}
