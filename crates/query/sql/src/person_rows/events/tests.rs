//! Event analysis over indexed, older and unflushed rows, against a direct computation.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use arrow::array::{BooleanArray, Int64Array, RecordBatch};
use arrow::datatypes::{DataType, Field, Schema};
use rand::SeedableRng;
use rand::rngs::StdRng;
use tagma_core::business_event::BuyerType;
use tagma_core::id::GUEST_SLOTS;
use tagma_core::insight::{
    BuyerFilter, EventCell, EventFigure, EventSpec, EventSplit, EventTally, SeriesKind,
};
use tagma_core::number::from_f64;
use tagma_core::schema::{Column, ColumnType, TableKind, TagKind};
use tagma_core::segment::{ArithmeticOp, JoinedTable, Node, NodeKind, OccurrenceKey, RowColumn};
use tagma_core::{LogIndex, Value, ValueType};
use tagma_engine::alive::LiveBitmap;
use tagma_engine::eval::Sections;
use tagma_engine::section::{SectionBuilder, TagSection};

use super::{tally_events, tally_guests};
use crate::person_rows::index_tests::{MINUTE, PEOPLE, random_rows, world};
use crate::person_rows::tests::plan;
use crate::person_rows::{Error, ShardRows};
use crate::test_world::{MARCH, Row, World, batch, block_on, name, row, shard, table};

/// Minutes after the start of March. There is a gap between the two ranges.
const RANGES: [&[i64]; 2] = [&[2, 9, 15], &[18, 19, 30, 38]];

/// People from this ordinal on are newer than the tag.
const TAGGED: u32 = 70_000;

/// A condition, what it means, the column to add up, and the column or `tag` to split by.
type Case = (&'static str, fn(&Row) -> bool, &'static str, &'static str);

const CASES: [Case; 7] = [
    ("TRUE", |_| true, "", ""),
    ("TRUE", |_| true, "amount", "kind"),
    ("event <> 'a'", is_not_a, "qty", "qty"),
    ("amount > 4", |row| row.amount > Some(400), "amount", "tag"),
    ("qty * 2 > 3", |row| row.qty > Some(1), "price", "kind"),
    ("event = 'c' OR qty = 1", is_c_or_one, "amount", "kind"),
    ("event = 'none'", |_| false, "amount", "kind"),
];

fn is_not_a(row: &Row) -> bool {
    row.event.is_some_and(|event| event != "a")
}

fn is_c_or_one(row: &Row) -> bool {
    row.event == Some("c") || row.qty == Some(1)
}

fn is_member(ordinal: u32) -> bool {
    ordinal >= 65_536 || ordinal % 7 != 3
}

fn tag_of(ordinal: u32) -> Value {
    match ordinal % 4 {
        number @ 1.. if ordinal < TAGGED => Value::Text(format!("tag{number}")),
        _ => Value::Null,
    }
}

fn sections() -> Sections {
    let mut builder = SectionBuilder::new(TagKind::Category, TAGGED);
    for ordinal in (0..TAGGED).filter(|ordinal| !tag_of(*ordinal).is_null()) {
        builder.push(ordinal, tag_of(ordinal)).expect("in order");
    }
    let section = TagSection::parse(builder.finish().bytes, "tag").expect("parses");
    vec![Some(Arc::new(section))]
}

fn spec(world: &World, (condition, _, value, split): Case) -> EventSpec {
    let range = "ts >= '2026-03-01 00:02' AND ts < '2026-03-01 00:38'";
    let text = format!("EXISTS (SELECT 1 FROM events WHERE ({condition}) AND {range})");
    let mut rows = plan(world, &text).rows;
    let mut place = |column: &str| {
        let source = &mut rows.sources[0];
        let column_type = source.table.column(column).expect(column).column_type;
        source.place(RowColumn {
            joined: false,
            lookup: None,
            name: name(column),
            column_type,
        })
    };
    let bounds = |minutes: &[i64]| minutes.iter().map(|n| MARCH + n * MINUTE).collect();
    EventSpec {
        time: place("at"),
        value: (!value.is_empty()).then(|| place(value)),
        split: match split {
            "" => None,
            "tag" => Some(EventSplit::Tag(0)),
            column => Some(EventSplit::Column(place(column))),
        },
        ranges: RANGES.map(bounds).into(),
        counts_people: true,
        rows,
        ..EventSpec::default()
    }
}

/// The tally of the shard in two parts.
fn tally(world: &World, spec: &EventSpec) -> Result<EventTally, Error> {
    tally_among(world, spec, is_member)
}

fn tally_among(
    world: &World,
    spec: &EventSpec,
    is_member: fn(u32) -> bool,
) -> Result<EventTally, Error> {
    let mut alive = LiveBitmap::new();
    let others = Vec::from_iter((0..PEOPLE).filter(|ordinal| !is_member(*ordinal)));
    let applied = alive.apply(LogIndex(1), Some(0..PEOPLE), others);
    applied.expect("in order");
    let (audience, sections) = (alive.at(LogIndex(1)).expect("readable"), sections());
    let rows = ShardRows {
        shard: shard(),
        ordinals: PEOPLE,
        tables: world.tables.clone(),
    };
    let mut total = EventTally::default();
    for chunks in [0..1, 1..3] {
        let part = tally_events(&world.runtime, &rows, spec, &audience, &sections, chunks);
        total.add(block_on(part)?);
    }
    Ok(total)
}

/// The five periods and two totals of some rows.
fn series(rows: &[&Row], value: &str) -> Vec<EventCell> {
    let periods = RANGES.iter().flat_map(|range| range.windows(2));
    let periods = periods.map(|ends| (ends[0], ends[1]));
    let totals = RANGES.map(|range| (range[0], range[range.len() - 1]));
    let number = |row: &Row| match value {
        "amount" => row.amount,
        "qty" => row.qty.map(i128::from),
        "price" => row
            .price
            .map(|own| from_f64(own).expect("small").unscaled()),
        _ => Some(0),
    };
    let cell = |(from, to): (i64, i64)| {
        let times = MARCH + from * MINUTE..MARCH + to * MINUTE;
        let is_inside = |row: &&Row| row.at.is_some_and(|at| times.contains(&at));
        let rows = Vec::from_iter(rows.iter().copied().filter(is_inside));
        EventCell {
            rows: rows.len() as u64,
            nulls: rows.iter().filter(|row| number(row).is_none()).count() as u64,
            people: BTreeSet::from_iter(rows.iter().map(|row| row.ordinal)).len() as u64,
            sum: rows.iter().filter_map(|row| number(row)).sum(),
        }
    };
    periods.chain(totals).map(cell).collect()
}

fn expected(rows: &[Row], (_, holds, value, split): Case, named: Option<&[Value]>) -> EventTally {
    let rows = rows.iter().filter(|row| is_member(row.ordinal));
    let rows = Vec::from_iter(rows.filter(|row| holds(row)));
    let (mut groups, mut other) = (BTreeMap::from([(Value::Null, Vec::new())]), Vec::new());
    for row in rows.iter().copied() {
        let own = match split {
            "kind" => row.event.map_or(Value::Null, |own| Value::Text(own.into())),
            "qty" => row.qty.map_or(Value::Null, |own| Value::Int(own.into())),
            "tag" => tag_of(row.ordinal),
            _ => Value::Null,
        };
        if !own.is_null() && named.is_some_and(|named| !named.contains(&own)) {
            other.push(row);
        } else {
            groups.entry(own).or_default().push(row);
        }
    }
    let groups = groups.into_iter();
    EventTally {
        people: (0..PEOPLE).filter(|ordinal| is_member(*ordinal)).count() as u64,
        all: series(&rows, value),
        groups: BTreeMap::from_iter(groups.map(|(own, rows)| (own, series(&rows, value)))),
        other: series(&other, value),
        unmatched: series(&[], value),
        ..EventTally::default()
    }
}

#[test]
fn cells_equal_a_direct_computation_at_any_index() {
    let count = 60_000;
    let mut world = world(5, count);
    let mut rows = random_rows(&mut StdRng::seed_from_u64(5), count);
    // The third fifth was stored before the column existed.
    for row in &mut rows[24_000..36_000] {
        row.qty = None;
    }
    let named = ["b", "tag2"].map(|text| Value::Text(text.to_owned()));
    for (index, named) in [(100, None), (100, Some(&named[..])), (50, None)] {
        world.tables[0].index = LogIndex(index);
        rows.retain(|row| row.index <= index);
        for case in CASES {
            let spec = EventSpec {
                named: named.map(<[Value]>::to_vec),
                ..spec(&world, case)
            };
            let found = tally(&world, &spec).expect(case.0);
            assert_eq!(found, expected(&rows, case, named), "{} at {index}", case.0);
        }
    }
}

#[test]
fn a_person_counts_once_across_branches_and_after_a_chunk_without_members() {
    let world = world(9, 10_000);
    let mut rows = random_rows(&mut StdRng::seed_from_u64(9), 10_000);
    let is_member = |ordinal: u32| ordinal >> 16 != 1;
    rows.retain(|row| is_member(row.ordinal) && row.event.is_some());
    let both = EventSpec {
        others: vec![spec(&world, ("event <> 'a'", is_not_a, "amount", ""))],
        ..spec(&world, ("event = 'a'", |_| true, "amount", ""))
    };
    let found = tally_among(&world, &both, is_member).expect("a tally");
    assert_eq!(found.all, series(&Vec::from_iter(&rows), "amount"));
}

/// Adds a reference table that has the events `a` and `c`.
fn add_labels(world: &mut World) {
    let mut labels = table("labels", TableKind::Reference);
    labels.columns[0].name = name("label");
    labels.key = vec![name("label")];
    labels.time = None;
    world.add(labels, 100, &[row(0, 1, "a"), row(0, 2, "c")], &[]);
}

/// Orders by `key`, people with two, and distinct amounts, split by a lookup of the event.
fn keyed_spec(world: &World, key: &[&str]) -> EventSpec {
    let mut spec = spec(world, ("TRUE", |_| true, "amount", ""));
    let source = &mut spec.rows.sources[0];
    source.lookups.push(JoinedTable {
        table: (*world.tables[1].schema).clone(),
        on: vec![(name("kind"), name("label"))],
        through: None,
    });
    let mut place = |column: &str, lookup: Option<usize>| {
        let column_type = source
            .table
            .column(column)
            .map_or(ColumnType::Text, |own| own.column_type);
        source.place(RowColumn {
            joined: lookup.is_some(),
            lookup,
            name: name(column),
            column_type,
        })
    };
    spec.matched = Some(place("label", Some(0)));
    spec.split = spec.matched.map(EventSplit::Column);
    let columns = key.iter().map(|column| place(column, None)).collect();
    let amount = Node {
        value_type: ValueType::Decimal(2),
        kind: NodeKind::Column(place("amount", None)),
    };
    spec.rows.queries[0].occurrence = Some(OccurrenceKey { source: 0, columns });
    spec.figures = vec![
        EventFigure::Occurrences,
        EventFigure::Repeaters(2),
        EventFigure::Distinct(amount),
    ];
    spec
}

/// The figures of [`keyed_spec`] for some lines.
fn keyed_figures(lines: &[&Row], key: &[&str]) -> [usize; 3] {
    let mut orders = BTreeMap::<u32, BTreeSet<_>>::new();
    for line in lines {
        let qty = if key.contains(&"qty") {
            line.qty
        } else {
            Some(0)
        };
        let kind = if key.contains(&"kind") {
            line.event
        } else {
            Some("")
        };
        orders
            .entry(line.ordinal)
            .or_default()
            .insert(qty.zip(kind).ok_or(line.row));
    }
    [
        orders.values().map(BTreeSet::len).sum(),
        orders.values().filter(|own| own.len() >= 2).count(),
        BTreeSet::from_iter(lines.iter().filter_map(|line| line.amount)).len(),
    ]
}

#[test]
fn an_occurrence_counts_once_per_cell_across_runs_and_unmatched_lines_stay() {
    let mut world = world(6, 10_000);
    let mut rows = random_rows(&mut StdRng::seed_from_u64(6), 10_000);
    for row in &mut rows[4_000..6_000] {
        row.qty = None;
    }
    rows.retain(|row| is_member(row.ordinal));
    add_labels(&mut world);
    let is_in = |kind: &SeriesKind, row: &Row| match kind {
        SeriesKind::All => true,
        SeriesKind::NoMatch => !matches!(row.event, Some("a" | "c")),
        _ => row.event == Some("c"),
    };
    let kinds = [
        SeriesKind::All,
        SeriesKind::NoMatch,
        SeriesKind::Value(Value::Text("c".into())),
    ];
    for key in [&["qty"][..], &["kind"], &["kind", "qty"]] {
        let mut found = tally(&world, &keyed_spec(&world, key)).expect("a tally");
        found.count_distinct();
        for kind in &kinds {
            for (cell, from, to) in [(0, 2, 9), (2, 18, 19), (5, 2, 15), (6, 18, 38)] {
                let times = Some(MARCH + from * MINUTE)..Some(MARCH + to * MINUTE);
                let lines = rows
                    .iter()
                    .filter(|row| is_in(kind, row) && times.contains(&row.at));
                let figures =
                    [7, 14, 21].map(|layer: usize| found.series(kind)[layer + cell].sum as usize);
                assert_eq!(
                    figures,
                    keyed_figures(&Vec::from_iter(lines), key),
                    "{key:?} {kind:?} {cell}"
                );
            }
        }
    }
}

#[test]
fn occurrences_and_people_without_a_split_equal_a_direct_computation() {
    let mut world = world(7, 10_000);
    let mut rows = random_rows(&mut StdRng::seed_from_u64(7), 10_000);
    for row in &mut rows[4_000..6_000] {
        row.qty = None;
    }
    rows.retain(|row| is_member(row.ordinal));
    add_labels(&mut world);
    for key in [&["qty"][..], &["kind"], &["kind", "qty"]] {
        let mut spec = keyed_spec(&world, key);
        spec.split = None;
        spec.matched = None;
        spec.figures[2] = EventFigure::Repeaters(1);
        let found = tally(&world, &spec).expect("a tally");
        assert_eq!(found.all, found.groups[&Value::Null], "{key:?}");
        for (cell, from, to) in [(0, 2, 9), (2, 18, 19), (5, 2, 15), (6, 18, 38)] {
            let times = Some(MARCH + from * MINUTE)..Some(MARCH + to * MINUTE);
            let lines = Vec::from_iter(rows.iter().filter(|row| times.contains(&row.at)));
            let [orders, repeaters, _] = keyed_figures(&lines, key);
            let people = BTreeSet::from_iter(lines.iter().map(|line| line.ordinal)).len();
            let figures = [7, 14, 21].map(|layer: usize| found.all[layer + cell].sum as usize);
            assert_eq!(figures, [orders, repeaters, people], "{key:?} {cell}");
        }
    }
}

fn with_quantities(quantities: impl Iterator<Item = i64>) -> World {
    let rows = quantities.zip(0..).map(|(qty, number)| Row {
        row: number,
        qty: Some(qty),
        at: Some(MARCH + 20 * MINUTE),
        ..row(1, 1, "a")
    });
    let (mut world, rows) = (World::new(), Vec::from_iter(rows));
    world.add(table("events", TableKind::Events), 100, &[], &[&rows]);
    world
}

#[test]
fn a_buyer_is_new_only_in_the_period_of_the_first_order() {
    let world = world(8, 10_000);
    let rows = random_rows(&mut StdRng::seed_from_u64(8), 10_000);
    let mut firsts = BTreeMap::new();
    for (ordinal, at) in rows.iter().filter_map(|row| Some((row.ordinal, row.at?))) {
        let first = firsts.entry(ordinal).or_insert(at);
        *first = at.min(*first);
    }
    let mut spec = spec(&world, ("event <> 'a'", is_not_a, "amount", "kind"));
    let text = "EXISTS (SELECT 1 FROM events WHERE ts < '2026-03-01 00:38')";
    let mut earlier = plan(&world, text).rows;
    let first = EventSpec {
        time: earlier.sources[0].place(spec.rows.sources[0].columns[spec.time].clone()),
        rows: earlier,
        ranges: spec.ranges.clone(),
        ..EventSpec::default()
    };
    let cells = [
        (2, 9),
        (9, 15),
        (18, 19),
        (19, 30),
        (30, 38),
        (2, 15),
        (18, 38),
    ];
    for wanted in BuyerType::ALL {
        spec.buyers = Some(BuyerFilter {
            wanted,
            first: vec![first.clone()],
        });
        let found = tally(&world, &spec).expect("a tally");
        assert_eq!(found.all.len(), cells.len());
        assert!(found.all[6].people > 0, "{wanted:?}");
        for (cell, (from, to)) in cells.into_iter().enumerate() {
            let times = MARCH + from * MINUTE..MARCH + to * MINUTE;
            let is_wanted = |row: &&Row| {
                let is_new = firsts
                    .get(&row.ordinal)
                    .is_some_and(|at| times.contains(at));
                is_member(row.ordinal) && is_not_a(row) && is_new == (wanted == BuyerType::New)
            };
            let mut lines = Vec::from_iter(rows.iter().filter(is_wanted));
            assert_eq!(
                found.all[cell],
                series(&lines, "amount")[cell],
                "{wanted:?} {cell}"
            );
            lines.retain(|row| row.event == Some("c"));
            let of_c = found.series(&SeriesKind::Value(Value::Text("c".into())));
            assert_eq!(
                of_c[cell],
                series(&lines, "amount")[cell],
                "{wanted:?} {cell}"
            );
        }
    }
}

#[test]
fn guests_count_in_sales_and_orders_but_not_in_buyers() {
    let mut world = with_quantities([5].into_iter());
    let line = |number| Row {
        row: number,
        qty: Some(10),
        at: Some(MARCH + 20 * MINUTE),
        ..row(0, 2, "a")
    };
    let lines = batch(&world.tables[0].schema, &[0, 1, 2].map(line));
    let slots = vec![GUEST_SLOTS.start, GUEST_SLOTS.start, GUEST_SLOTS.end - 1];
    let mut columns = lines.columns().to_vec();
    columns[0] = Arc::new(Int64Array::from(slots));
    let lines = RecordBatch::try_new(lines.schema(), columns).expect("the same types");
    world.tables[0].hot.push(lines);
    let mut spec = spec(&world, ("TRUE", |_| true, "qty", "tag"));
    let columns = Vec::from_iter(spec.value);
    spec.rows.queries[0].occurrence = Some(OccurrenceKey { source: 0, columns });
    spec.figures = vec![EventFigure::Occurrences, EventFigure::Repeaters(1)];
    spec.counts_guests = true;
    let rows = ShardRows {
        shard: shard(),
        ordinals: PEOPLE,
        tables: world.tables.clone(),
    };
    let mut found = tally(&world, &spec).expect("a tally");
    found.add(block_on(tally_guests(&world.runtime, &rows, &spec)).expect("a tally"));
    // Sales, buyers, orders, and buyers with at least one order.
    let figures = |kind: SeriesKind| {
        let cells = found.series(&kind);
        (cells[3].sum, cells[3].people, cells[10].sum, cells[17].sum)
    };
    assert_eq!(figures(SeriesKind::All), (35, 1, 3, 1));
    assert_eq!(figures(SeriesKind::Guests), (30, 0, 2, 0));
    assert_eq!(figures(SeriesKind::NoValue), (0, 0, 0, 0));
}

#[test]
fn adjustment_lines_are_apart_from_other_lines_without_a_value() {
    let mut world = with_quantities([0].into_iter());
    let line = |(number, event, qty)| Row {
        row: number,
        event,
        qty: Some(qty),
        at: Some(MARCH + 20 * MINUTE),
        ..row(1, 2, "a")
    };
    let lines = [(0, Some("a"), 1), (1, None, 10), (2, None, 100)].map(line);
    let stored = &mut world.tables[0];
    stored.runs.clear();
    let lines = batch(&stored.schema, &lines);
    let mut fields = lines.schema().fields().to_vec();
    fields.push(Arc::new(Field::new("flag", DataType::Boolean, true)));
    let mut columns = lines.columns().to_vec();
    columns.push(Arc::new(BooleanArray::from(vec![false, false, true])));
    let lines = RecordBatch::try_new(Arc::new(Schema::new(fields)), columns);
    stored.hot = vec![lines.expect("the same types")];
    Arc::make_mut(&mut stored.schema)
        .columns
        .push(Column::new(name("flag"), ColumnType::Bool));
    let mut spec = spec(&world, ("TRUE", |_| true, "qty", "kind"));
    spec.adjustment = Some(spec.rows.sources[0].place(RowColumn {
        joined: false,
        lookup: None,
        name: name("flag"),
        column_type: ColumnType::Bool,
    }));
    let found = tally(&world, &spec).expect("a tally");
    let kinds = [
        SeriesKind::Value(Value::Text("a".into())),
        SeriesKind::NoValue,
        SeriesKind::Adjustment,
        SeriesKind::All,
    ];
    let sums = kinds.map(|kind| found.series(&kind)[3].sum);
    assert_eq!(sums, [1, 10, 100, 111]);
}

#[test]
fn sums_are_exact_beyond_64_bits() {
    let world = with_quantities([i64::MAX, i64::MAX, 5, i64::MAX].into_iter());
    let found = tally(&world, &spec(&world, ("TRUE", |_| true, "qty", ""))).expect("a tally");
    let sum = 3 * i128::from(i64::MAX) + 5;
    assert_eq!(found.all[3].sum, sum);
    let mut doubled = spec(&world, ("TRUE", |_| true, "qty", ""));
    let number = |kind: NodeKind| Node {
        value_type: ValueType::Int,
        kind,
    };
    let qty = Box::new(number(NodeKind::Column(doubled.value.expect("a column"))));
    doubled.figures = vec![EventFigure::Sum(number(NodeKind::Arithmetic {
        op: ArithmeticOp::Add,
        left: qty.clone(),
        right: qty,
    }))];
    let found = tally(&world, &doubled).expect("a tally");
    assert_eq!(found.all[7 + 3], EventCell::from((4, 0, 0, 2 * sum)));
}

#[test]
fn too_many_values_are_reported_and_not_merged() {
    let case: Case = ("TRUE", |_| true, "", "qty");
    let limit = spec(&with_quantities(0..1), case).values_max() as i64;
    for (values, groups) in [(limit, limit + 1), (limit + 1, 0)] {
        let world = with_quantities(0..values);
        let found = tally(&world, &spec(&world, case)).expect("a tally");
        let found = (found.has_too_many, found.groups.len() as i64);
        assert_eq!(found, (groups == 0, groups));
    }
}

#[test]
fn a_condition_that_cannot_be_evaluated_fails_the_analysis() {
    let world = with_quantities([i64::MAX].into_iter());
    let case: Case = ("qty * qty * qty > 0", |_| true, "", "");
    let found = tally(&world, &spec(&world, case));
    assert!(matches!(found, Err(Error::Row(_))), "{found:?}");
    let others = tally_among(&world, &spec(&world, case), |ordinal| ordinal != 1);
    assert_eq!(others.expect("the row is not read").all[3].rows, 0);
}
