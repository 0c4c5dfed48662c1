//! Exact figures of small files, and profiles that do not know how a file was cut.

use std::{collections::BTreeMap, sync::Arc};

use arrow::{
    array::{
        ArrayRef, BooleanArray, Date32Array, Decimal128Array, Float64Array, Int64Array,
        RecordBatch, StringArray, TimestampMicrosecondArray,
    },
    datatypes::{DataType, Field, Schema},
};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use tagma_cells::CellRules;
use tagma_core::{
    quality::Reason,
    schema::{Column, ColumnType, Name, TableKind, TableSchema},
    time::zone,
};
use tagma_proto::pb::ingest::v1::{ColumnProfile, FrequentValue, RefusedRows};

use super::FileProfiler;
use crate::{
    read::chunk::Rejections,
    table::plan::{FilePlan, PlannedColumn},
};

const MONEY: ColumnType = ColumnType::Decimal {
    precision: 12,
    scale: 2,
};

/// `phone` holds identifiers.
const COLUMNS: [(&str, ColumnType); 9] = [
    ("phone", ColumnType::Text),
    ("city", ColumnType::Text),
    ("note", ColumnType::Text),
    ("n", ColumnType::Int),
    ("x", ColumnType::Float),
    ("money", MONEY),
    ("day", ColumnType::Date),
    ("at", ColumnType::Timestamp),
    ("vip", ColumnType::Bool),
];

fn name(text: &str) -> Name {
    Name::new(text).expect("a name")
}

fn profiler() -> FileProfiler {
    profiler_with(Vec::new())
}

fn profiler_with(patterns: Vec<(Name, String)>) -> FileProfiler {
    let columns = COLUMNS.map(|(text, column_type)| PlannedColumn {
        name: name(text),
        path: None,
        rules: CellRules::new(column_type, zone("UTC").expect("a zone")),
    });
    let plan = FilePlan {
        columns: columns.into(),
        ..FilePlan::default()
    };
    let stored = COLUMNS[1..]
        .iter()
        .map(|(text, column_type)| Column::new(name(text), *column_type));
    let table = TableSchema {
        columns: stored.collect(),
        identifiers: vec![(name("mobile_number"), name("phone"))],
        patterns,
        ..TableSchema::new(name("t"), TableKind::Events)
    };
    FileProfiler::new(&plan, &table)
}

/// A row: every value as a number, texts spelt from it.
type Row = [Option<i64>; 9];

fn batch(rows: &[Row]) -> RecordBatch {
    let all = |column: usize| rows.iter().map(move |row| row[column]);
    let texts = |column| -> ArrayRef {
        let texts = all(column).map(|value| value.map(|value| format!("v{value}")));
        Arc::new(texts.collect::<StringArray>())
    };
    let money = all(5).map(|value| value.map(i128::from));
    let money = money.collect::<Decimal128Array>();
    let money = money.with_precision_and_scale(12, 2).expect("fits");
    let floats = all(4).map(|value| value.map(|value| value as f64 / 4.0));
    let days = all(6).map(|value| value.map(|value| value as i32));
    let at = all(7).collect::<TimestampMicrosecondArray>();
    let vip = all(8).map(|value| value.map(|value| value % 2 == 0));
    let arrays: Vec<ArrayRef> = vec![
        texts(0),
        texts(1),
        texts(2),
        Arc::new(all(3).collect::<Int64Array>()),
        Arc::new(floats.collect::<Float64Array>()),
        Arc::new(money),
        Arc::new(days.collect::<Date32Array>()),
        Arc::new(at.with_timezone("UTC")),
        Arc::new(vip.collect::<BooleanArray>()),
    ];
    let fields = COLUMNS.iter().zip(&arrays).map(|((text, kind), array)| {
        assert_eq!(
            array.data_type(),
            &tagma_cells::column_data_type(*kind),
            "{text}"
        );
        Field::new(*text, DataType::clone(array.data_type()), true)
    });
    let schema = Arc::new(Schema::new(fields.collect::<Vec<_>>()));
    RecordBatch::try_new(schema, arrays).expect("fits")
}

fn profiled<'r>(parts: impl IntoIterator<Item = &'r [Row]>) -> FileProfiler {
    let mut profiler = profiler();
    parts
        .into_iter()
        .for_each(|part| profiler.add(&batch(part)));
    profiler
}

fn frequent(top: &[(&str, u64)]) -> Vec<FrequentValue> {
    let top = top.iter().map(|(value, rows)| FrequentValue {
        value: (*value).to_owned(),
        rows: *rows,
    });
    top.collect()
}

fn expected(position: usize, nulls: u64, distinct: u64) -> ColumnProfile {
    let (text, column_type) = COLUMNS[position];
    ColumnProfile {
        name: text.to_owned(),
        r#type: column_type.to_string(),
        nulls,
        distinct,
        is_exact: true,
        ..ColumnProfile::default()
    }
}

#[test]
fn columns_of_every_type_are_told_exactly() {
    let rows: Vec<Row> = [Some(3), Some(-2), None, Some(3), Some(7)]
        .map(|value| [value; 9])
        .into();
    let profile = profiled([&rows[..]]).finish();
    assert_eq!((profile.rows, profile.columns_left_out), (5, 0));
    let bounded =
        |position, distinct, (min, max): (&str, &str), top: &[(&str, u64)]| ColumnProfile {
            min: Some(min.to_owned()),
            max: Some(max.to_owned()),
            top: frequent(top),
            ..expected(position, 1, distinct)
        };
    let phone = ColumnProfile {
        is_identifier: true,
        ..expected(0, 1, 3)
    };
    let text = |position| bounded(position, 3, ("v-2", "v7"), &[("v3", 2)]);
    let day = ("1969-12-30", "1970-01-08");
    let at = ("1969-12-31T23:59:59.999998Z", "1970-01-01T00:00:00.000007Z");
    assert_eq!(
        profile.columns,
        [
            phone,
            text(1),
            text(2),
            bounded(3, 3, ("-2", "7"), &[("3", 2)]),
            bounded(4, 3, ("-0.5", "1.75"), &[("0.75", 2)]),
            bounded(5, 3, ("-0.02", "0.07"), &[("0.03", 2)]),
            bounded(6, 3, day, &[("1970-01-04", 2)]),
            bounded(7, 3, at, &[("1970-01-01T00:00:00.000003Z", 2)]),
            bounded(8, 2, ("false", "true"), &[("false", 3)]),
        ]
    );
}

#[test]
fn values_that_look_otherwise_than_declared_are_counted() {
    let patterns = [("phone", "v.*"), ("note", "v[0-9]+"), ("n", "x")];
    let patterns = patterns.map(|(column, pattern)| (name(column), pattern.to_owned()));
    let mut profiler = profiler_with(patterns.into());
    profiler.add(&batch(&[[Some(3); 9], [Some(-2); 9], [None; 9]]));
    let columns = profiler.finish().columns;
    let unlike: Vec<Option<u64>> = columns.iter().map(|column| column.unlike).collect();
    assert_eq!(unlike[..4], [Some(0), None, Some(1), None]);
}

#[test]
fn nothing_is_no_bound() {
    let profile = profiled([&[[None; 9], [None; 9]][..]]).finish();
    for (position, column) in profile.columns.iter().enumerate() {
        let empty = ColumnProfile {
            is_identifier: position == 0,
            ..expected(position, 2, 0)
        };
        assert_eq!(column, &empty);
    }
}

#[test]
fn frequent_values_are_three_of_equal_ones_the_least_and_end_with_counting() {
    let value = |position: usize, value: i64| {
        let mut row: Row = [None; 9];
        row[position] = Some(value);
        row
    };
    let repeated = [9, 9, 9, 5, 5, 8, 8, 7, 7, 1].map(|number| value(3, number));
    let column = &profiled([&repeated[..]]).finish().columns[3];
    assert_eq!(column.top, frequent(&[("9", 3), ("5", 2), ("7", 2)]));
    let many = |most: i64| -> Vec<Row> { (0..most).map(|number| value(3, number)).collect() };
    let counted = profiled([&many(1_024)[..], &many(1_024)[..]]).finish();
    let counted = &counted.columns[3];
    assert_eq!((counted.distinct, counted.is_exact), (1_024, true));
    assert_eq!(counted.top, frequent(&[("0", 2), ("1", 2), ("2", 2)]));
    let estimated = profiled([&many(1_025)[..], &many(1_025)[..]]).finish();
    let estimated = &estimated.columns[3];
    assert!(!estimated.is_exact && estimated.top.is_empty());
    assert!((975..=1_075).contains(&estimated.distinct), "{estimated:?}");
    assert_eq!(estimated.max.as_deref(), Some("1024"));
}

#[test]
fn long_texts_are_cut_and_told_apart_by_all_of_them() {
    let mut profiler = profiler();
    let column = |texts: [String; 3]| -> ArrayRef { Arc::new(StringArray::from(texts.to_vec())) };
    let long = "é".repeat(40);
    let texts = column([format!("{long}1"), format!("{long}2"), format!("{long}1")]);
    let rest = batch(&[[None; 9], [None; 9], [None; 9]]);
    let mut arrays = rest.columns().to_vec();
    arrays[1] = texts;
    profiler.add(&RecordBatch::try_new(rest.schema(), arrays).expect("fits"));
    let city = &profiler.finish().columns[1];
    let shown = format!("{}…", "é".repeat(31));
    assert_eq!(city.distinct, 2);
    assert_eq!(
        (city.min.as_ref(), city.max.as_ref()),
        (Some(&shown), Some(&shown))
    );
    assert_eq!(city.top, frequent(&[(&shown, 2)]));
}

#[test]
fn what_could_not_be_read_is_counted_by_reason_and_column() {
    let mut profiler = profiler();
    for _ in 0..2 {
        let mut refusals = Rejections::none(COLUMNS.len());
        refusals.rows(Reason::Value, 3);
        refusals.rows(Reason::Fields, 1);
        refusals.rows(Reason::Encoding, 0);
        refusals.by_column[3] = 4;
        profiler.refuse(&refusals);
    }
    let profile = profiler.finish();
    let refused = |reason: &str, rows| RefusedRows {
        reason: reason.to_owned(),
        rows,
    };
    assert_eq!(profile.refused, [refused("fields", 2), refused("value", 6)]);
    assert_eq!((profile.rows, profile.columns[3].refused), (0, 8));
}

/// Rows whose columns have few values, many, or more than are counted.
fn random_rows(random: &mut StdRng) -> Vec<Row> {
    let count = random.random_range(1..3_000);
    let spread = [3, 900, 1_024, 5_000, i64::MAX / 8].map(|most| random.random_range(1..=most));
    let nulls = random.random_range(0.0..1.0);
    let mut value = |column: usize| {
        let most = match column {
            // Days and decimals have fewer.
            5 | 6 => spread[column % 4].min(100_000),
            column => spread[column % 5],
        };
        let is_null = random.random_bool(nulls);
        (!is_null).then(|| random.random_range(-most..=most))
    };
    (0..count)
        .map(|_| std::array::from_fn(&mut value))
        .collect()
}

#[test]
fn profiles_of_the_parts_of_a_file_are_that_of_the_whole() {
    for seed in 0..25 {
        let mut random = StdRng::seed_from_u64(seed);
        let rows = random_rows(&mut random);
        let whole = profiled([&rows[..]]);
        let mut cuts: Vec<usize> = (0..random.random_range(0..9))
            .map(|_| random.random_range(0..=rows.len()))
            .collect();
        cuts.extend([0, rows.len()]);
        cuts.sort_unstable();
        let parts = profiled(cuts.windows(2).map(|cut| &rows[cut[0]..cut[1]]));
        assert!(parts == whole, "seed {seed}, cuts {cuts:?}");
        let mut shuffled = rows.clone();
        shuffled.reverse();
        assert!(profiled([&shuffled[..]]) == whole, "seed {seed}, backwards");
        assert_eq!(parts.finish(), whole.finish(), "seed {seed}");
        for (position, column) in whole.finish().columns.iter().enumerate() {
            judge(column, position, &rows, seed);
        }
    }
}

/// Compares with what plain maps say.
fn judge(column: &ColumnProfile, position: usize, rows: &[Row], seed: u64) {
    let told = format!("seed {seed}, {column:?}");
    let mut counts: BTreeMap<i64, u64> = BTreeMap::new();
    for value in rows.iter().filter_map(|row| row[position]) {
        let value = match position {
            8 => i64::from(value % 2 == 0),
            _ => value,
        };
        *counts.entry(value).or_default() += 1;
    }
    let nulls = rows.len() as u64 - counts.values().sum::<u64>();
    assert_eq!(column.nulls, nulls, "{told}");
    assert_eq!(
        column.is_exact,
        distinct(&counts, position) <= 1_024,
        "{told}"
    );
    let error = column.distinct.abs_diff(distinct(&counts, position));
    let allowed = match column.is_exact {
        true => 0,
        false => distinct(&counts, position) / 14,
    };
    assert!(error <= allowed, "{told}");
    let most = counts.values().max().filter(|rows| **rows > 1);
    let most = most.filter(|_| column.is_exact && position != 0 && position != 4);
    assert!(
        most.is_none_or(|most| column.top[0].rows == *most),
        "{told}"
    );
    if position == 3 {
        let shown = |value: Option<(&i64, &u64)>| value.map(|(value, _)| value.to_string());
        assert_eq!(column.min, shown(counts.first_key_value()), "{told}");
        assert_eq!(column.max, shown(counts.last_key_value()), "{told}");
    }
}

/// Different values; floats are rounded where they are large.
fn distinct(counts: &BTreeMap<i64, u64>, position: usize) -> u64 {
    if position != 4 {
        return counts.len() as u64;
    }
    let floats = counts.keys().map(|value| (*value as f64).to_bits());
    floats.collect::<std::collections::BTreeSet<_>>().len() as u64
}
