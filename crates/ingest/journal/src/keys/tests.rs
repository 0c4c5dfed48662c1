//! Incremental key maps and rebuilt ones, against a direct evaluation of the rules.

use std::{collections::BTreeSet, sync::Arc};

use arrow::array::{ArrayRef, BooleanArray, Int64Array, RecordBatch, StringArray};
use rand::{Rng, SeedableRng, rngs::StdRng, seq::SliceRandom};
use tagma_core::{
    ErrorKind, LogIndex, RowSeq,
    row_changes::{HiddenRows, IS_DELETION, ScannedRows},
    schema::{Column, ColumnType, KeyScope, Name, TableKind, TableSchema},
};

use super::key_maps::BatchChanges;
use crate::{
    CommittedBatches, DumpComparison, KeyMap, KeyMaps, KeyReader, KeyRebuild, ReplacedKeys, Result,
    SharedKeys, write::fixture,
};

#[derive(Debug, Clone, Copy)]
struct Row {
    oneid: i64,
    seq: i64,
    key: i64,
    version: Option<i64>,
    is_deletion: bool,
}

fn table(scope: KeyScope, version: ColumnType) -> TableSchema {
    let name = |text| Name::new(text).expect("a name");
    let column = |text, column_type| Column {
        name: name(text),
        column_type,
    };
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
    let columns: [(&str, ArrayRef); 5] = [
        ("oneid", numbers(|row| Some(row.oneid))),
        ("_seq", numbers(|row| Some(row.seq))),
        ("k", numbers(|row| Some(row.key))),
        ("v", versions),
        (IS_DELETION, Arc::new(BooleanArray::from(flags))),
    ];
    RecordBatch::try_from_iter(columns).expect("columns of equal length")
}

fn read(reader: &mut dyn KeyReader, rows: &[Row]) -> Result<()> {
    while let Some(scan) = reader.next_scan() {
        let mut rows = rows.to_vec();
        rows.retain(|row| row.seq >= scan.from);
        rows.retain(|row| row.is_deletion || scan.rows != ScannedRows::Deletions);
        reader.add(tagma_cells::to_ipc(&batch(&scan.table, &rows)).expect("encoded"))?;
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
        }
    };
    (0..6).map(row).collect()
}

#[test]
fn batches_in_flight_and_rebuilds_outrank_exactly_the_rows_that_are_not_in_effect() {
    for seed in 0..20 {
        let mut random = StdRng::seed_from_u64(seed);
        let version = [ColumnType::Int, ColumnType::Text][seed as usize % 2];
        let table = table(KeyScope::Table, version);
        let (mut maps, mut hidden) = (KeyMaps::default(), HiddenRows::default());
        maps.insert(KeyMap::new(&table, 0));
        let (mut all, mut in_flight) = (Vec::new(), CommittedBatches::new());
        for chain in 1..15 {
            if random.random_bool(0.4) {
                maps.commit(&std::mem::take(&mut in_flight));
            }
            let index = LogIndex(chain * 3);
            let rows = random_rows(&mut random, index);
            let mut write = fixture::write(1, chain, 0);
            (write.table, write.columns) = (Arc::new(table.clone()), batch(&table, &rows));
            write.deleted = rows.iter().map(|row| row.is_deletion).collect();
            let stored = Vec::from_iter((0..rows.len()).zip(0..));
            let mut changes = BatchChanges::new(chain);
            changes.add(&mut maps, &write, &stored).expect("added");
            let needed = changes.waits_for().unwrap_or(0);
            let committed = in_flight.range(..=needed).map(|(a, b)| (*a, *b)).collect();
            for change in changes.finish(&committed).expect("numbered") {
                hidden.apply(index, &change);
            }
            in_flight.insert(chain, index);
            all.extend(rows);
            let outranked = hidden.at(index).outranked;
            let shown = all.iter().map(|row| row.seq);
            let shown: BTreeSet<i64> = shown.filter(|seq| !outranked.contains(*seq)).collect();
            assert_eq!(shown, in_effect(&all), "seed {seed}, batch {chain}");
        }
        let (from, undone) = (all[12].seq, all[36].seq..all[60].seq);
        let mut rebuild = KeyRebuild::of_map(&table, from, usize::MAX)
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

/// Rows of (OneID, key, version), numbered from 1. OneID 0 makes a deletion.
fn numbered(rows: &[(i64, i64, i64)]) -> Vec<Row> {
    let row = |(seq, (oneid, key, version)): (i64, &(i64, i64, i64))| Row {
        oneid: *oneid,
        seq,
        key: *key,
        version: Some(*version),
        is_deletion: *oneid == 0,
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
    let mut rebuild = KeyRebuild::of_map(&table, 0, usize::MAX).with_outranked(Vec::new(), 6);
    read(&mut rebuild, &rows).expect("read");
    let outranked = rebuild.finish().1.contains_each(&[1, 2, 3, 4, 5, 6]);
    assert_eq!(outranked, [true, true, true, false, false, false]);
}

#[test]
fn replaced_and_shared_keys_are_counted_by_the_scope_and_memory_is_bounded() {
    let rows = numbered(&[(1, 7, 1), (1, 8, 1), (1, 9, 1), (2, 7, 0), (1, 8, 1)]);
    for (scope, expected) in [(KeyScope::Table, (3, 1)), (KeyScope::Person, (3, 2))] {
        let mut replaced = ReplacedKeys::new(&table(scope, ColumnType::Int), 0, 4, usize::MAX);
        read(&mut replaced, &rows).expect("read");
        let mut comparison = DumpComparison::default();
        replaced.add_to(&mut comparison);
        let effect = comparison.effect(4, 4, 4);
        assert_eq!((effect.total, effect.deleted), expected, "{scope:?}");
    }
    let table = table(KeyScope::Table, ColumnType::Int);
    let mut shared = SharedKeys::new(&table, 1);
    read(&mut shared, &rows[..4]).expect("read");
    assert_eq!(shared.count(), 1);
    read(&mut KeyRebuild::of_map(&table, 0, 3 * 64), &rows).expect("three keys fit");
    let error = read(&mut KeyRebuild::of_map(&table, 0, 2 * 64), &rows).expect_err("too many");
    assert_eq!(error.kind(), ErrorKind::Exhausted);
}
