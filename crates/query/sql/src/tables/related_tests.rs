//! Scans of guests' and waiting rows, and of parents and children for the leader, against lists.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, Int64Array, RecordBatch, new_null_array};
use arrow::compute::cast;
use arrow::datatypes::FieldRef;
use futures::{Stream, StreamExt, TryStreamExt, stream};
use tagma_core::LogIndex;
use tagma_core::id::{DETACHED, GUEST_SLOTS, Owners, RowSeq, WAITING};
use tagma_core::journal::ErasedData;
use tagma_core::row_changes::{IS_DELETION, KeyScan, RelatedRows, RowChange, RowSet, ScannedRows};
use tagma_core::schema::{
    ARRIVAL, Column, ColumnType, Derivation, KeyScope, PARENT_TIME, Parent, ParentLink, TableKind,
    TableSchema, TagKind,
};
use tagma_core::time::Zone;

use super::context::scan_context;
use super::exposure::Exposure;
use super::scan::StoredRows;
use super::{ShardTable, TableAt, scan_keys, scan_related};
use crate::arrow_types::{FROM, ONEID, ORIGIN, SEQ, stored_schema};
use crate::columns::numbers;
use crate::run::encode_run;
use crate::test_world::{World, block_on, name, options, person, shard, table};

const GUEST: i64 = GUEST_SLOTS.start + 5;

/// An order, or a line of one.
#[derive(Debug, Clone, Copy)]
struct Row {
    /// Its `id`, and its number in the first entry.
    id: i64,
    oneid: i64,
    order: i64,
    time: Option<i64>,
    origin: Option<i64>,
    from: Option<i64>,
}

fn row(id: i64, oneid: i64, order: i64) -> Row {
    Row {
        id,
        oneid,
        order,
        time: (oneid > DETACHED).then_some(1_000),
        origin: None,
        from: None,
    }
}

fn seq(id: i64) -> i64 {
    RowSeq::new(LogIndex(1), id as u32).expect("in range").0
}

fn seqs(ids: &[i64]) -> RowSet {
    RowSet::of(&Vec::from_iter(ids.iter().copied().map(seq)))
}

fn orders() -> TableSchema {
    let column = |text: &str, column_type| Column::new(name(text), column_type);
    TableSchema {
        columns: vec![
            column("id", ColumnType::Int),
            column("order_id", ColumnType::Int),
            column("at", ColumnType::Timestamp),
        ],
        key: vec![name("order_id")],
        key_scope: Some(KeyScope::Table),
        ..table("orders", TableKind::Keyed)
    }
}

fn lines() -> TableSchema {
    let mut lines = TableSchema {
        name: name("lines"),
        key: vec![name("id")],
        parent: Some(Parent {
            table: name("orders"),
            link: ParentLink::Key(vec![name("order_id")]),
        }),
        ..orders()
    };
    lines.columns.pop();
    lines.add_child_columns(Some(ColumnType::Timestamp));
    lines
}

fn batch(table: &TableSchema, rows: &[Row]) -> RecordBatch {
    let schema = stored_schema(table);
    let column = |field: &FieldRef| -> ArrayRef {
        let value: fn(&Row) -> Option<i64> = match field.name().as_str() {
            ONEID => |row| Some(row.oneid),
            SEQ => |row| Some(seq(row.id)),
            FROM => |row| row.from,
            ORIGIN => |row| row.origin,
            "id" => |row| Some(row.id),
            "order_id" => |row| Some(row.order),
            "at" | PARENT_TIME => |row| row.time,
            _ => return new_null_array(field.data_type(), rows.len()),
        };
        let values: Int64Array = rows.iter().map(value).collect();
        cast(&values, field.data_type()).expect("converts")
    };
    let columns = schema.fields().iter().map(column).collect();
    RecordBatch::try_new(schema, columns).expect("rows of the table")
}

/// Adds a table that has every third row in memory, and the others in two runs.
fn add(world: &mut World, schema: &TableSchema, rows: &[Row]) -> TableAt {
    let third = |part: usize| {
        let own = Vec::from_iter(rows.iter().copied().skip(part).step_by(3));
        batch(schema, &own)
    };
    let run = |part: usize| {
        let key = format!("{}-{part}", schema.name);
        let run = encode_run(schema, &[third(part)], &options(&key, 4));
        Arc::new(world.put(run.expect("encodes")))
    };
    let runs = vec![run(0), run(1)];
    world.add(table(schema.name.as_str(), TableKind::Events), 9, &[], &[]);
    let at = world.tables.last_mut().expect("just added");
    at.schema = Arc::new(schema.clone());
    at.runs = runs;
    at.hot = vec![third(2)];
    at.clone()
}

fn outrank(at: &mut TableAt, ids: &[i64]) {
    let change = RowChange {
        outranked: seqs(ids),
        ..RowChange::new(at.schema.name.clone())
    };
    at.hidden.apply(LogIndex(2), &change);
}

fn read<E: std::fmt::Debug>(rows: impl Stream<Item = Result<RecordBatch, E>>) -> Vec<RecordBatch> {
    block_on(rows.try_collect()).expect("reads")
}

/// The values of a column without NULLs, ascending.
fn values(batches: &[RecordBatch], column: &str) -> Vec<i64> {
    let mut all = Vec::new();
    for batch in batches {
        let own = numbers(batch, column).expect("a column").iter();
        all.extend(own.map(|value| value.expect("not NULL")));
    }
    all.sort_unstable();
    all
}

/// Each kind of owner has rows in both runs and in memory.
fn mixed_rows() -> Vec<Row> {
    let owners = [WAITING, person(1).get(), GUEST, DETACHED, person(2).get()];
    Vec::from_iter((0..30).map(|id| row(id, owners[id as usize % 5], id)))
}

fn ids_of(rows: &[Row], oneids: &[i64]) -> Vec<i64> {
    let own = rows.iter().filter(|row| oneids.contains(&row.oneid));
    own.map(|row| row.id).collect()
}

#[test]
fn people_scans_omit_waiting_and_guest_rows() {
    let rows = mixed_rows();
    let mut world = World::new();
    let at = add(&mut world, &lines(), &rows);
    let context = scan_context(&world.runtime);
    let people = [person(1).get(), person(2).get()];
    for (owners, expected) in [
        (Owners::People, ids_of(&rows, &people)),
        (Owners::Guests, ids_of(&rows, &[GUEST])),
        (Owners::Waiting, ids_of(&rows, &[WAITING, DETACHED])),
        (Owners::All, Vec::from_iter(0..30)),
    ] {
        let at = at.clone().with_owners(owners);
        let stored = StoredRows::new(&at, &Exposure::new(&at.schema, at.zone, Zone::UTC), &[]);
        let columns = [ONEID, "id"].map(|name| stored.schema.index_of(name).expect("a column"));
        let rows = stored.merged(&columns, &context).expect("opens");
        assert_eq!(values(&read(rows), "id"), expected, "{owners:?}");
    }
    let counts = world.ints("SELECT oneid, count(*) AS value FROM lines GROUP BY oneid");
    assert_eq!(counts, [(1, 6), (2, 6)]);
    let hidden = world.run(
        TagKind::Int,
        "SELECT oneid, max(_arrival) AS value FROM lines GROUP BY oneid",
    );
    assert!(hidden.is_err());
}

#[test]
fn a_table_of_unowned_rows_has_those_in_effect() {
    let rows = mixed_rows();
    let mut world = World::new();
    let mut stored = add(&mut world, &lines(), &rows);
    outrank(&mut stored, &[0, 3]);
    let derivation = Derivation::Unowned {
        table: lines(),
        owners: Owners::Waiting,
    };
    let schema = lines().derived(name("_waiting_lines"), lines().columns, derivation);
    let waiting = TableAt {
        schema: Arc::new(schema),
        hot: Vec::new(),
        runs: Vec::new(),
        inputs: vec![stored.clone()],
        ..stored
    };
    let context = scan_context(&world.runtime);
    let streams = ShardTable::new(waiting, Zone::UTC).streams(&context, &["id"], &[]);
    let found = read(stream::iter(streams.expect("opens")).flatten());
    assert_eq!(values(&found, "id"), [5, 8, 10, 13, 15, 18, 20, 23, 25, 28]);
}

#[test]
fn a_section_with_a_guest_has_no_timeline_index() {
    let schema = TableSchema {
        kind: TableKind::Events,
        ..orders()
    };
    let has_index = |rows: &[Row]| {
        let run = encode_run(&schema, &[batch(&schema, rows)], &options("run", 4));
        run.expect("encodes").meta.sections[0].timeline.is_some()
    };
    let own = row(0, person(1).get(), 0);
    assert!(has_index(&[own]));
    assert!(!has_index(&[own, row(1, GUEST, 1)]));
}

/// Orders and lines in every relation. Person 3 is erased.
struct Shop {
    world: World,
    orders: TableAt,
    lines: TableAt,
}

impl Shop {
    fn new() -> Self {
        let [one, two, erased] = [1, 2, 3].map(|ordinal| person(ordinal).get());
        let merged = |row: Row| Row {
            origin: Some(two),
            from: Some(5),
            ..row
        };
        let parents = [
            row(100, one, 1),
            merged(row(101, one, 2)),
            row(102, GUEST, 3),
            // Order 4 has moved to another person.
            row(103, one, 4),
            row(104, two, 4),
            row(105, erased, 5),
        ];
        let children = [
            row(0, one, 1),
            merged(row(1, one, 2)),
            row(2, GUEST, 3),
            row(3, two, 4),
            // Another person, origin, time or key than an order in effect has.
            row(4, one, 4),
            row(5, one, 2),
            Row {
                time: Some(2_000),
                ..row(6, one, 1)
            },
            row(7, GUEST, 9),
            row(8, WAITING, 1),
            row(9, DETACHED, 8),
            row(10, erased, 5),
            // It was copied.
            row(11, WAITING, 1),
        ];
        let mut world = World::new();
        let mut orders = add(&mut world, &orders(), &parents);
        let mut lines = add(&mut world, &lines(), &children);
        outrank(&mut orders, &[103]);
        outrank(&mut lines, &[11]);
        let erasure = ErasedData {
            people: RowSet::of(&[erased]),
            rows: RowSet::default(),
        };
        Arc::make_mut(&mut orders.erased).add(shard(), LogIndex(7), erasure);
        lines.erased = Arc::clone(&orders.erased);
        Self {
            world,
            orders,
            lines,
        }
    }

    fn scan(&self, rows: RelatedRows) -> Vec<RecordBatch> {
        let child = Some(self.lines.clone());
        read(scan_related(&self.world.runtime, self.orders.clone(), child, rows).expect("opens"))
    }

    fn ids(&self, rows: RelatedRows) -> Vec<i64> {
        let found = values(&self.scan(rows), SEQ);
        found.into_iter().map(|own| own - seq(0)).collect()
    }
}

#[test]
fn strays_are_exactly_the_children_without_a_parent() {
    let shop = Shop::new();
    let strays = |owners| shop.ids(RelatedRows::Strays { owners });
    assert_eq!(strays(None), [4, 5, 6, 7, 8, 9, 10]);
    assert_eq!(strays(Some(RowSet::of(&[WAITING, GUEST]))), [7, 8]);
    assert_eq!(strays(Some(RowSet::of(&[person(1).get()]))), [4, 5, 6]);
    assert!(strays(Some(RowSet::of(&[person(2).get()]))).is_empty());
}

#[test]
fn related_scans_return_the_rows_that_they_name() {
    let shop = Shop::new();
    let listed = RelatedRows::Listed {
        rows: seqs(&[1, 8, 10, 11]),
    };
    assert_eq!(shop.ids(listed.clone()), [1, 8, 10]);
    let origins = values(&shop.scan(listed), ORIGIN);
    assert_eq!(origins, [WAITING, person(2).get(), person(3).get()]);

    let moved = |after| shop.ids(RelatedRows::MovedParents { after });
    assert_eq!(moved(LogIndex(4)), [101]);
    assert!(moved(LogIndex(5)).is_empty());

    let keys = RelatedRows::ParentKeys {
        people: RowSet::of(&[person(1).get(), person(3).get()]),
        from: seq(101),
    };
    assert_eq!(values(&shop.scan(keys), "order_id"), [2, 4, 5]);
    let own = RelatedRows::OwnParents {
        people: RowSet::of(&[person(1).get(), person(3).get()]),
    };
    assert_eq!(values(&shop.scan(own), "order_id"), [1, 2]);
    let versions = shop.ids(RelatedRows::ChildVersions);
    assert_eq!(versions, [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 11]);
}

#[test]
fn a_child_of_an_erased_person_keeps_its_key_until_the_purge() {
    let erased = person(3).get();
    let rows = [row(0, erased, 1), row(1, erased, 1), row(2, WAITING, 2)];
    for version in [None, Some(name("revision"))] {
        let mut table = TableSchema { version, ..lines() };
        let always_null = Column::new(name("revision"), ColumnType::Int);
        table.columns.insert(0, always_null);
        let mut world = World::new();
        let mut at = add(&mut world, &table, &rows);
        let erasure = ErasedData {
            people: RowSet::of(&[erased]),
            rows: RowSet::default(),
        };
        Arc::make_mut(&mut at.erased).add(shard(), LogIndex(7), erasure);
        for rows in [ScannedRows::NotOutranked, ScannedRows::All] {
            let scan = KeyScan::new(table.clone(), 0, rows);
            let found = read(scan_keys(&world.runtime, at.clone(), scan).expect("opens"));
            assert_eq!(values(&found, "id"), [0, 1, 2]);
            for batch in &found {
                assert_eq!(batch[IS_DELETION].as_boolean().true_count(), 0);
            }
        }
    }
}

#[test]
fn key_scans_include_rows_without_a_person() {
    let mut world = World::new();
    let rows = mixed_rows();
    let at = add(&mut world, &lines(), &rows);
    let scan = KeyScan {
        places: true,
        ..KeyScan::new(lines(), 0, ScannedRows::All)
    };
    let found = read(scan_keys(&world.runtime, at, scan).expect("opens"));
    assert_eq!(values(&found, "id"), Vec::from_iter(0..30));
    assert_eq!(values(&found, ORIGIN), values(&found, ONEID));
    for column in [ARRIVAL, PARENT_TIME] {
        assert!(found[0].column_by_name(column).is_some(), "{column}");
    }
}
