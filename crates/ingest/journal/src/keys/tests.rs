//! Incremental key maps and rebuilt ones, against a direct evaluation of the rules.

use std::{collections::BTreeSet, fs, path::Path, sync::Arc};

use arrow::array::{ArrayRef, BooleanArray, Int64Array, RecordBatch, StringArray};
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::SliceRandom};
use tagma_core::{
    ErrorKind, LogIndex, RowSeq,
    row_changes::{HiddenRows, IS_DELETION, ScannedRows},
    schema::{
        ARRIVAL, Column, ColumnType, KeyScope, Name, Parent, ParentLink, TableKind, TableSchema,
    },
};
use tagma_identity::file::MapDirectory;

use super::{
    entry::{Entry, KeyState},
    key_map::Candidate,
    key_maps::{BatchChanges, StoredRow},
    places::{ParentState, Place},
    row_keys::{Cell, KeyHash},
};
use crate::{
    CommittedBatches, DumpComparison, KeyMap, KeyMaps, KeyReader, KeyRebuild, KeySpace,
    ReplacedKeys, Result, write::fixture,
};

#[derive(Debug, Clone, Copy)]
struct Row {
    oneid: i64,
    seq: i64,
    key: i64,
    version: Option<i64>,
    is_deletion: bool,
    arrival: Option<i64>,
}

fn table(scope: KeyScope, version: ColumnType) -> TableSchema {
    let name = |text| Name::new(text).expect("a name");
    let column = |text, column_type| Column::new(name(text), column_type);
    TableSchema {
        kind: TableKind::Keyed,
        columns: vec![column("k", ColumnType::Int), column("v", version)],
        key: vec![name("k")],
        version: Some(name("v")),
        key_scope: Some(scope),
        ..fixture::write(1, 1, 0).table().clone()
    }
}

fn batch(table: &TableSchema, rows: &[Row]) -> RecordBatch {
    let numbers = |of: fn(&Row) -> Option<i64>| -> ArrayRef {
        Arc::new(Int64Array::from_iter(rows.iter().map(of)))
    };
    let texts = rows.iter().map(|row| Some(row.version?.to_string()));
    let versions: ArrayRef = match table.columns[1].column_type {
        ColumnType::Text => Arc::new(StringArray::from_iter(texts)),
        _ => numbers(|row| row.version),
    };
    let flags = Vec::from_iter(rows.iter().map(|row| row.is_deletion));
    let columns: [(&str, ArrayRef); 6] = [
        ("oneid", numbers(|row| Some(row.oneid))),
        ("_seq", numbers(|row| Some(row.seq))),
        ("k", numbers(|row| Some(row.key))),
        ("v", versions),
        (ARRIVAL, numbers(|row| row.arrival)),
        (IS_DELETION, Arc::new(BooleanArray::from(flags))),
    ];
    RecordBatch::try_from_iter(columns).expect("columns of equal length")
}

fn stored_rows(count: usize) -> Vec<StoredRow> {
    let stored = (0..count).zip(0..).map(|(row, number)| StoredRow {
        row,
        number,
        origin: 1,
    });
    stored.collect()
}

fn space(directory: &Path, rows: usize) -> KeySpace {
    KeySpace::new(MapDirectory::new(directory.to_owned()), rows, usize::MAX)
}

fn read(reader: &mut dyn KeyReader, rows: &[Row]) -> Result<()> {
    while let Some(scan) = reader.next_scan() {
        let mut rows = rows.to_vec();
        rows.retain(|row| row.seq >= scan.from);
        rows.retain(|row| row.is_deletion || scan.rows != ScannedRows::Deletions);
        for rows in rows.chunks(16) {
            reader.add(tagma_cells::to_ipc(&batch(&scan.table, rows)).expect("encoded"))?;
        }
    }
    Ok(())
}

/// The `_seq` of the rows in effect, found by applying `rows` in their order of arrival.
fn in_effect(rows: &[Row]) -> BTreeSet<i64> {
    let mut best: Vec<Row> = Vec::new();
    for row in rows {
        let resets = row.is_deletion && row.version.is_none();
        best.retain(|old| old.key != row.key || (!resets && old.version > row.version));
        if best.iter().all(|old| old.key != row.key) {
            best.push(*row);
        }
    }
    best.retain(|row| !row.is_deletion);
    best.iter().map(|row| row.seq).collect()
}

fn random_rows(random: &mut StdRng, index: LogIndex) -> Vec<Row> {
    let row = |number| {
        let is_deletion = random.random_bool(0.25);
        Row {
            oneid: i64::from(!is_deletion),
            seq: RowSeq::new(index, number).expect("in range").0,
            key: random.random_range(0..12),
            version: random.random_bool(0.8).then(|| random.random_range(0..5)),
            is_deletion,
            arrival: None,
        }
    };
    (0..6).map(row).collect()
}

#[test]
fn batches_in_flight_and_rebuilds_outrank_exactly_the_rows_that_are_not_in_effect() {
    let directory = tempfile::tempdir().expect("a directory");
    let space = space(directory.path(), 1);
    for seed in 0..20 {
        let mut random = StdRng::seed_from_u64(seed);
        let version = [ColumnType::Int, ColumnType::Text][seed as usize % 2];
        let table = table(KeyScope::Table, version);
        let (mut maps, mut hidden) = (KeyMaps::default(), HiddenRows::default());
        maps.insert(KeyMap::new(&table, 0));
        let (mut all, mut in_flight) = (Vec::new(), CommittedBatches::new());
        let mut flush = None;
        let mut checkpoint = None;
        for chain in 1..15 {
            if random.random_bool(0.5) {
                maps.commit(&std::mem::take(&mut in_flight));
                flush = flush.or_else(|| maps.freeze(&table.name, LogIndex(chain * 3 - 1)));
            }
            if let Some(flush) = flush.take_if(|_| random.random_bool(0.5)) {
                let written = flush.write(&space).expect("written");
                maps.adopt(&flush, &written);
                checkpoint = Some(written);
            }
            // A new leader continues from the last checkpoint.
            if let Some(checkpoint) = checkpoint.clone().filter(|_| random.random_bool(0.3)) {
                let mut tail = KeyRebuild::of_map(KeyMap::open(&table, 0, checkpoint), &space);
                read(&mut tail, &all).expect("read");
                maps.insert(tail.finish().0);
            }
            let index = LogIndex(chain * 3);
            let rows = random_rows(&mut random, index);
            let mut write = fixture::write(1, chain, 0);
            (write.table, write.columns) = (Arc::new(table.clone()), batch(&table, &rows));
            write.deleted = rows.iter().map(|row| row.is_deletion).collect();
            let stored = stored_rows(rows.len());
            let mut changes = BatchChanges::new(chain);
            changes.add(&mut maps, &write, &stored).expect("added");
            let needed = changes.waits_for().unwrap_or(0);
            let committed = in_flight.range(..=needed).map(|(a, b)| (*a, *b)).collect();
            for change in changes.finish(&committed).expect("numbered") {
                hidden.apply(index, &change);
            }
            in_flight.insert(chain, index);
            all.extend(rows);
            let outranked = hidden.at(index).outranked().clone();
            let shown = all.iter().map(|row| row.seq);
            let shown: BTreeSet<i64> = shown.filter(|seq| !outranked.contains(*seq)).collect();
            assert_eq!(shown, in_effect(&all), "seed {seed}, batch {chain}");
        }
        maps.commit(&in_flight);
        if let Some(flush) = flush {
            maps.adopt(&flush, &flush.write(&space).expect("written"));
        }
        // An undo that updates the map reads only its own rows and the outranked ones.
        let mut map = maps.take_for_undo(&table, 0, 0).expect("a map");
        let mut outranked = hidden.at(LogIndex(99)).outranked().clone();
        let mut rest = all.clone();
        for undone in [all[66].seq..all[78].seq, all[6].seq..all[66].seq] {
            let mut undo = KeyRebuild::of_undo(map, vec![(undone.start, undone.end)], &space);
            let mut reranked = rest.clone();
            reranked.retain(|row| undone.contains(&row.seq) || outranked.contains(row.seq));
            reranked.shuffle(&mut random);
            read(&mut undo, &reranked).expect("read");
            (map, outranked) = undo.finish();
            rest.retain(|row| !undone.contains(&row.seq));
            let shown = shown_arrivals(&rest, 0, &|seq| outranked.contains(seq));
            let winners = map.winners().filter(|row| !row.is_deletion);
            assert_eq!(BTreeSet::from_iter(shown), in_effect(&rest), "seed {seed}");
            assert_eq!(
                BTreeSet::from_iter(winners.map(|row| row.seq)),
                in_effect(&rest)
            );
        }
        let (from, undone) = (all[12].seq, all[36].seq..all[60].seq);
        let mut rebuild = KeyRebuild::of_map(KeyMap::new(&table, from), &space)
            .with_outranked(vec![(undone.start, undone.end)], 0);
        let mut shuffled = all.clone();
        shuffled.shuffle(&mut random);
        read(&mut rebuild, &shuffled).expect("read");
        all.retain(|row| row.seq >= from && !undone.contains(&row.seq));
        let (_, outranked) = rebuild.finish();
        let shown = all.iter().map(|row| row.seq);
        let shown: BTreeSet<i64> = shown.filter(|seq| !outranked.contains(*seq)).collect();
        assert_eq!(shown, in_effect(&all), "seed {seed}");
    }
}

fn arrived(row: &Row) -> i64 {
    row.arrival.unwrap_or(row.seq)
}

/// The arrivals of the rows from `from` on that are not `outranked`, ascending.
fn shown_arrivals(rows: &[Row], from: i64, outranked: &dyn Fn(i64) -> bool) -> Vec<i64> {
    let shown = rows.iter().filter(|row| row.seq >= from);
    let shown = shown.filter(|row| !row.is_deletion && !outranked(row.seq));
    let mut arrivals = Vec::from_iter(shown.map(arrived));
    arrivals.sort_unstable();
    arrivals
}

/// The rows that are no copies, in their order of arrival.
fn originals(rows: &[Row]) -> Vec<Row> {
    let mut rows = Vec::from_iter(rows.iter().copied().filter(|row| row.arrival.is_none()));
    rows.sort_by_key(|row| row.seq);
    rows
}

/// Random rows with copies of winners among them, in the order in which a map has accepted them.
/// Some rows are dead letters that are replayed later.
fn history_with_copies(table: &TableSchema, seed: u64) -> Vec<Row> {
    let mut random = StdRng::seed_from_u64(seed);
    let mut map = KeyMap::new(table, 0);
    let mut outranked: BTreeSet<i64> = BTreeSet::new();
    let mut all: Vec<Row> = Vec::new();
    let mut letters: Vec<Row> = Vec::new();
    for index in 1..15 {
        let replayed = std::mem::take(&mut letters);
        let winners = all.iter().filter(|row| !row.is_deletion);
        let winners = winners.filter(|row| !outranked.contains(&row.seq));
        let copies = (0..).zip(winners).map(|(number, row)| Row {
            seq: RowSeq::new(LogIndex(index * 2), number).unwrap().0,
            arrival: Some(arrived(row)),
            ..*row
        });
        let mut rows = Vec::from_iter(copies.filter(|_| random.random_bool(0.5)));
        rows.extend(replayed);
        rows.extend(random_rows(&mut random, LogIndex(index * 2 + 1)));
        letters.extend(rows.pop_if(|row| !row.is_deletion));
        for row in &rows {
            outranked.extend(
                map.offer(&Candidate {
                    key: KeyHash([row.key as u32; 3]),
                    version: row
                        .version
                        .map_or(Cell::Null, |one| Cell::Number(one.into())),
                    seq: row.seq,
                    arrival: row.arrival,
                    place: None,
                    is_deletion: row.is_deletion,
                }),
            );
        }
        all.extend(rows);
        let shown = shown_arrivals(&all, 0, &|seq| outranked.contains(&seq));
        let expected = Vec::from_iter(in_effect(&originals(&all)));
        assert_eq!(shown, expected, "seed {seed}, batch {index}");
    }
    all
}

#[test]
fn a_copy_ranks_like_its_original() {
    let mut table = table(KeyScope::Table, ColumnType::Int);
    table.parent = Some(Parent {
        table: Name::new("orders").expect("a name"),
        link: ParentLink::Key(table.key.clone()),
    });
    let space = KeySpace::default();
    let end_of = |index| RowSeq::end_of(LogIndex(index)).0;
    for seed in 0..20 {
        let mut all = history_with_copies(&table, seed);
        all.shuffle(&mut StdRng::seed_from_u64(seed));
        let from = end_of(seed);
        let effect = |rows: &[Row]| {
            let mut replaced = ReplacedKeys::new(&table, 0, from, &space);
            read(&mut replaced, rows).expect("read");
            let mut comparison = DumpComparison::new(Vec::new(), 0, 0);
            replaced.add_to(&mut comparison);
            comparison.effect(from)
        };
        assert_eq!(effect(&all), effect(&originals(&all)), "seed {seed}");

        // An undo takes the copies of its rows along.
        let undone = end_of(20)..end_of(25);
        all.retain(|row| !undone.contains(&arrived(row)));
        let map = KeyMap::new(&table, from);
        let mut rebuild = KeyRebuild::of_map(map, &space).with_outranked(Vec::new(), 0);
        read(&mut rebuild, &all).expect("read");
        let (_, outranked) = rebuild.finish();
        let shown = shown_arrivals(&all, from, &|seq| outranked.contains(seq));
        let mut kept = originals(&all);
        kept.retain(|row| row.seq >= from);
        assert_eq!(shown, Vec::from_iter(in_effect(&kept)), "seed {seed}");
    }
}

#[test]
fn places_and_arrivals_have_a_stable_format() {
    let key = KeyHash([0; 3]);
    let place = Place {
        origin: 3,
        time: None,
    };
    let winner = Candidate {
        key,
        version: Cell::Text("v"),
        seq: 2,
        arrival: Some(4),
        place: Some(place),
        is_deletion: false,
    };
    let state = KeyState {
        reset: Some(1),
        winner: Some(winner),
    };
    let mut bytes = Vec::new();
    state.encode(key, &mut bytes);
    let fields = [
        "e3",
        "0100000000000000",
        "0200000000000000",
        "0300000000000000",
        "0000000000000080",
        "0400000000000000",
        "0100000076",
    ];
    assert_eq!(hex::encode(&bytes[12..]), fields.concat());
    bytes.push(0);
    let state = Entry::first(&bytes).state();
    assert_eq!(state.parent_state(), ParentState::At(place));
    let winner = state.winner.expect("a winner");
    let found = (winner.seq, winner.arrival, winner.version);
    assert_eq!(found, (2, Some(4), Cell::Text("v")));
}

/// Rows of (OneID, key, version), numbered from 1. OneID 0 makes a deletion.
fn numbered(rows: &[(i64, i64, i64)]) -> Vec<Row> {
    let row = |(seq, (oneid, key, version)): (i64, &(i64, i64, i64))| Row {
        oneid: *oneid,
        seq,
        key: *key,
        version: Some(*version),
        is_deletion: *oneid == 0,
        arrival: None,
    };
    (1..).zip(rows).map(row).collect()
}

#[test]
fn table_wide_deletions_stay_in_effect_after_a_switch_to_keys_per_person() {
    let rows = numbered(&[
        (1, 7, 1),
        (2, 7, 2),
        (0, 7, 3),
        (1, 8, 1),
        (2, 8, 2),
        (3, 7, 1),
    ]);
    let table = table(KeyScope::Person, ColumnType::Int);
    let mut rebuild = KeyRebuild::of_map(KeyMap::new(&table, 0), &KeySpace::default())
        .with_outranked(Vec::new(), 6);
    read(&mut rebuild, &rows).expect("read");
    let outranked = rebuild.finish().1.contains_each(&[1, 2, 3, 4, 5, 6]);
    assert_eq!(outranked, [true, true, true, false, false, false]);
}

#[test]
fn replaced_keys_are_counted_by_the_scope() {
    let directory = tempfile::tempdir().expect("a directory");
    let space = space(directory.path(), 1);
    let rows = numbered(&[(1, 7, 1), (1, 8, 1), (1, 9, 1), (2, 7, 0), (1, 8, 1)]);
    for (scope, expected) in [(KeyScope::Table, (3, 1)), (KeyScope::Person, (3, 2))] {
        let mut replaced = ReplacedKeys::new(&table(scope, ColumnType::Int), 0, 4, &space);
        read(&mut replaced, &rows).expect("read");
        let mut comparison = DumpComparison::new(Vec::new(), 4, 4);
        replaced.add_to(&mut comparison);
        let effect = comparison.effect(4);
        assert_eq!((effect.total, effect.deleted), expected, "{scope:?}");
    }
}

#[test]
fn memory_and_files_stay_bounded_while_every_key_is_rewritten() {
    let directory = tempfile::tempdir().expect("a directory");
    let space = space(directory.path(), 1_000);
    let mut random = StdRng::seed_from_u64(1);
    let keys = Vec::from_iter((0..10_000).map(|_| KeyHash(random.random())));
    let mut map = KeyMap::new(&table(KeyScope::Table, ColumnType::Int), 0);
    for (seq, key) in (0..80_000_i64).zip(keys.iter().cycle()) {
        let row = Candidate {
            key: *key,
            version: Cell::Number(i128::from(seq) << 48),
            seq,
            arrival: None,
            place: None,
            is_deletion: false,
        };
        assert_eq!(map.offer(&row), (seq >= 10_000).then_some(seq - 10_000));
        map.spill(&space, true).expect("written");
        assert!(map.bytes() < 128_000);
    }
    assert_eq!((map.key_count(), map.winners().count()), (10_000, 10_000));
    space.directory.remove_unused(&[]).expect("removed");
    let files = fs::read_dir(directory.path()).expect("listed").flatten();
    let bytes: u64 = files
        .map(|file| file.metadata().expect("a size").len())
        .sum();
    assert!((370_000..1_000_000).contains(&bytes), "{bytes}");
}

#[test]
fn a_key_file_has_a_stable_format_and_its_damage_is_found() {
    let directory = tempfile::tempdir().expect("a directory");
    let space = space(directory.path(), 1);
    let table = table(KeyScope::Table, ColumnType::Int);
    let mut rebuild = KeyRebuild::of_map(KeyMap::open(&table, 0, Arc::default()), &space);
    read(&mut rebuild, &numbered(&[(1, 7, 5)])).expect("read");
    let written = rebuild.finish().0.freeze(LogIndex(1)).write(&space);
    let file = written.expect("written").files[0].clone();
    let hash = xxhash_rust::xxh3::xxh3_128(&7_i128.to_le_bytes());
    let filter = [64, 70, 76, 82]
        .iter()
        .fold(0_u64, |bits, at: &u32| bits | (1 << ((hash >> at) & 63)));
    let filter = hex::encode(filter.to_le_bytes());
    let key = hex::encode(&hash.to_le_bytes()[..12]);
    let expected = format!("{filter}1d000000{key}0a01000000000000000500000000000000");
    assert_eq!(hex::encode(file.body()), expected);

    let mut contents = file.contents().expect("intact").to_vec();
    assert!(space.directory.receive(file.id() ^ 1, &contents).is_err());
    contents[20] ^= 1;
    let error = space.directory.receive(file.id(), &contents);
    assert_eq!(error.expect_err("damaged").kind(), ErrorKind::Corrupt);
}
