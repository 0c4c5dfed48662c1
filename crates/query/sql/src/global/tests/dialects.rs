//! Everyday SQL gives the results of DuckDB or Spark, at 1 and at 8 shards.
//!
//! `fixtures/make_expected.py` records those results.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, Int64Array, RecordBatch, StringArray, new_null_array,
};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Float64Type, TimestampMicrosecondType};
use arrow::util::display::array_value_to_string;
use chrono::{DateTime, SecondsFormat};
use serde_json::{Value as Json, json};
use tagma_core::id::RowSeq;
use tagma_core::schema::{Column, ColumnType, TableKind, TableSchema};
use tagma_core::{AsOf, LogIndex, ShardId};

use super::cluster::{asked_of, oneid};
use crate::global::Question;
use crate::tables::TableAt;
use crate::tag_run::ShardAt;
use crate::test_world::{FakePeople, MARCH, World, chain, name, table, zone};
use crate::{sql_warnings, stored_schema};

const EXPECTED: &str = include_str!("../../../fixtures/expected.jsonl");
const CASES: &str = include_str!("../../../fixtures/cases.txt");

/// Division keeps nine decimal places, and the engines compute it in floating point.
const TOLERANCE: f64 = 1e-7;

pub(super) struct Fixture {
    world: World,
    /// The time zone and the rows of `t`.
    header: Json,
}

fn schema() -> TableSchema {
    let decimal = ColumnType::Decimal {
        precision: 12,
        scale: 2,
    };
    let (int, text) = (ColumnType::Int, ColumnType::Text);
    let types = [
        int,
        int,
        text,
        text,
        text,
        int,
        decimal,
        ColumnType::Float,
        ColumnType::Date,
        ColumnType::Timestamp,
    ];
    let columns = "id person g s j n amount price d ts".split(' ').zip(types);
    let columns = columns.map(|(own, column_type)| Column::new(name(own), column_type));
    TableSchema {
        columns: columns.collect(),
        time: None,
        event: None,
        ..table("t", TableKind::Events)
    }
}

fn list(json: &Json) -> &[Json] {
    json.as_array().expect("an array")
}

impl Fixture {
    pub(super) fn new() -> Self {
        let header = serde_json::from_str(EXPECTED.lines().next().expect("a header"));
        Self {
            world: World::new(),
            header: header.expect("JSON"),
        }
    }

    fn batch(&self, shard: ShardId, shards: u16) -> RecordBatch {
        let number = |json: &Json| json.as_u64().expect("a number") as u32;
        let person = |row: &Json| oneid(number(&row[1]), shards);
        let rows = list(&self.header["rows"]).iter();
        let rows: Vec<&Json> = rows.filter(|row| person(row).shard() == shard).collect();
        let arrival = |row: &Json| RowSeq::new(LogIndex(1), number(&row[0])).expect("in range");
        let stored = stored_schema(&schema());
        let column = |(position, data_type): (usize, &DataType)| -> ArrayRef {
            let text = |row: &&Json| match &row[position - 5] {
                Json::Null => None,
                Json::String(text) => Some(text.clone()),
                number => Some(number.to_string()),
            };
            match position {
                0 => Arc::new(
                    rows.iter()
                        .map(|row| person(row).get())
                        .collect::<Int64Array>(),
                ),
                1 => Arc::new(
                    rows.iter()
                        .map(|row| arrival(row).0)
                        .collect::<Int64Array>(),
                ),
                2..5 => new_null_array(data_type, rows.len()),
                _ => {
                    cast(&rows.iter().map(text).collect::<StringArray>(), data_type).expect("fits")
                }
            }
        };
        let types = stored.fields().iter().map(|field| field.data_type());
        let columns = types.enumerate().map(column).collect();
        RecordBatch::try_new(stored, columns).expect("rows of the table")
    }

    /// The rows of the result, sorted.
    pub(super) fn ask(&self, sql: &str, shards: u16) -> Result<Vec<Json>, String> {
        let (_, mut rows) = self.ordered(sql, shards)?;
        rows.sort_by_key(Json::to_string);
        Ok(rows)
    }

    /// The column names, unless there are no rows, and the rows in the order of the result.
    pub(super) fn ordered(
        &self,
        sql: &str,
        shards: u16,
    ) -> Result<(Vec<String>, Vec<Json>), String> {
        let zone = zone(self.header["zone"].as_str().expect("a zone"));
        let question = Question {
            tables: vec![schema()],
            ..Question::new(sql, zone, AsOf(MARCH))
        };
        let shard_at = |shard| ShardAt {
            shard,
            as_of: question.as_of,
            tables: vec![TableAt {
                index: LogIndex(1 << 30),
                hot: vec![self.batch(shard, shards)],
                ..question.of_nobody().tables.remove(0)
            }],
            people: Arc::new(FakePeople::default()),
        };
        let shards = ShardId::all(shards).map(shard_at).collect();
        let batches = asked_of(&self.world.runtime, question, shards);
        let (mut names, mut rows) = (Vec::new(), Vec::new());
        for batch in batches.map_err(|error| chain(&error))? {
            let fields = batch.schema_ref().fields().iter();
            names = fields.map(|field| field.name().clone()).collect();
            let cells = |row| {
                batch
                    .columns()
                    .iter()
                    .map(|column| cell(column, row))
                    .collect::<Json>()
            };
            rows.extend((0..batch.num_rows()).map(cells));
        }
        Ok((names, rows))
    }
}

fn cell(column: &ArrayRef, row: usize) -> Json {
    match column.data_type() {
        _ if column
            .logical_nulls()
            .is_some_and(|nulls| nulls.is_null(row)) =>
        {
            Json::Null
        }
        DataType::Boolean => column.as_boolean().value(row).into(),
        DataType::Int64 => array_value_to_string(column, row)
            .expect("shown")
            .parse()
            .expect("JSON"),
        number if number.is_numeric() => {
            let floats = cast(column, &DataType::Float64).expect("numbers");
            floats.as_primitive::<Float64Type>().value(row).into()
        }
        DataType::Timestamp(..) => {
            let micros = column.as_primitive::<TimestampMicrosecondType>().value(row);
            let time = DateTime::from_timestamp_micros(micros).expect("in range");
            time.to_rfc3339_opts(SecondsFormat::Micros, true)
                .replace(".000000", "")
                .into()
        }
        DataType::List(_) => {
            let elements = column.as_list::<i32>().value(row);
            (0..elements.len())
                .map(|row| cell(&elements, row))
                .collect()
        }
        _ => array_value_to_string(column, row).expect("shown").into(),
    }
}

fn agrees(found: &Json, expected: &Json) -> bool {
    match (found, expected) {
        (Json::Array(found), Json::Array(expected)) => {
            found.len() == expected.len() && found.iter().zip(expected).all(|(a, b)| agrees(a, b))
        }
        (Json::Number(a), Json::Number(b)) if a.is_f64() || b.is_f64() => {
            let (a, b) = (a.as_f64().expect("finite"), b.as_f64().expect("finite"));
            (a - b).abs() <= TOLERANCE * b.abs().max(1.0)
        }
        _ => found == expected,
    }
}

/// What is wrong with the result of one case.
fn difference(fixture: &Fixture, sql: &str, expected: &[Json]) -> Option<String> {
    let (one, eight) = (fixture.ask(sql, 1), fixture.ask(sql, 8));
    if one != eight {
        return Some(format!("1 shard gives {one:?} and 8 give {eight:?}"));
    }
    let mut rows = match one {
        Ok(rows) => rows,
        Err(error) => return Some(error),
    };
    for wanted in expected {
        let Some(position) = rows.iter().position(|row| agrees(row, wanted)) else {
            return Some(format!("{wanted} is not among {}", Json::from(rows)));
        };
        rows.remove(position);
    }
    rows.first().map(|row| format!("{row} is not expected"))
}

#[test]
fn results_agree_with_duckdb_and_spark_at_one_and_eight_shards() {
    let fixture = Fixture::new();
    let is_case = |line: &&str| {
        !["#", "[duckdb ", "[spark "]
            .iter()
            .any(|start| line.starts_with(start))
    };
    let written: Vec<&str> = CASES
        .lines()
        .filter(|line| !line.is_empty())
        .filter(is_case)
        .collect();
    assert!(written.len() >= 200);
    assert_eq!(
        written.len(),
        EXPECTED.lines().count() - 1,
        "run make_expected.py"
    );
    let mut wrong = Vec::new();
    for (line, written) in EXPECTED.lines().skip(1).zip(written) {
        let case: Json = serde_json::from_str(line).expect("JSON");
        let sql = case["sql"].as_str().expect("SQL");
        assert!(
            sql.contains(written.split(" ==> ").next().expect("SQL")),
            "run make_expected.py"
        );
        let found = difference(&fixture, sql, list(&case["rows"]));
        wrong.extend(found.map(|found| format!("{sql}\n    {found}")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn deliberate_differences_are_as_documented() {
    let fixture = Fixture::new();
    for (expression, expected) in [
        ("7 / 2", json!(3.5)),
        ("1 / 0", Json::Null),
        ("1e3 + 2.5E+3 / 1e1 + 1.25e1 + 5e-1", json!(1263.0)),
        ("sqrt(-1)", Json::Null),
        ("log(exp(2))", json!(2.0)),
        ("6 ^ 2", json!(4)),
        ("[10, 20][1]", json!(20)),
        ("[10, 20][-2]", Json::Null),
        ("concat('a', NULL)", json!("a")),
        ("regexp_replace('aa', 'a', 'b')", json!("ba")),
        (r"regexp_extract('a1', '\d')", json!("1")),
        ("extract(dow FROM DATE '2026-03-01')", json!(0)),
        ("CAST(2.9 AS BIGINT)", json!(2)),
        ("CAST('[1, 2]' AS BIGINT[])", json!([1, 2])),
        ("trunc(-1.9)", json!(-1)),
        ("exp(100) > 0.5", json!(true)),
        ("DATE '2026-03-01' - '2026-02-01'", json!(28)),
        ("user + u.user FROM (SELECT 1 AS user) u", json!(2)),
    ] {
        let rows = fixture
            .ask(&format!("SELECT {expression}"), 1)
            .expect(expression);
        assert!(agrees(&rows[0][0], &expected), "{expression}: {rows:?}");
    }
}

#[test]
fn errors_say_what_to_write_and_name_no_internal_types() {
    let fixture = Fixture::new();
    let mut wrong = Vec::new();
    for (expression, words) in [
        ("year(n)", "(BIGINT): it requires year(t time)"),
        ("exp(d)", "(DATE): it requires exp("),
        ("stddev(s)", "(TEXT): it requires one number"),
        ("sum(ts)", "not TIMESTAMP"),
        ("coalesce(d, price > 1)", "DATE, BOOLEAN"),
        ("CAST(s AS BIGINT)", "BIGINT"),
        ("s + 1", "`t.s + 1`"),
        ("amount * 1.5 + s", "1.5"),
        ("ts + 1", "n * INTERVAL '1 day'"),
        ("if(n > 1, 2)", "write if(c, a, b)"),
        ("age(d)", "timestampdiff(YEAR"),
        ("date_formt(d, 'y')", "did you mean `date_format`"),
        ("date_format(d, 'YYYY')", "yyyy-MM-dd"),
        ("to_timestamp(1772330400123)", "to_timestamp_millis"),
        ("repeat(s, 1000000000)", "at most 1 MiB"),
        ("repeat('x', 1000000000)", "at most 1 MiB"),
        ("lpad(s, 1000000000)", "at most 1 MiB"),
        ("space(1000000000)", "at most 1 MiB"),
        ("array_repeat(n, 1000000000)", "at most 1 MiB"),
        ("array_resize([n], 1000000000, 0)", "at most 1 MiB"),
        ("format_string('%999999999d', n)", "at most 1 MiB"),
        ("sequence(1, 1000000000000)", "at most 1000000 elements"),
    ] {
        let error = fixture
            .ask(&format!("SELECT {expression} FROM t"), 1)
            .expect_err(expression);
        let internal = [
            "Int64",
            "Utf8",
            "Float64",
            "Decimal128",
            "Date32",
            "coercion",
        ];
        if !error.contains(words) || internal.iter().any(|word| error.contains(word)) {
            wrong.push(format!("{expression}: {error}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_cast_of_a_number_to_a_time_gives_a_warning() {
    let warnings = |sql: &str| sql_warnings(sql, vec![schema()], Vec::new()).join("\n");
    for (sql, words) in [
        (
            "SELECT CAST(n AS TIMESTAMP) FROM t",
            "CAST(t.n AS TIMESTAMP) reads the number as micro",
        ),
        (
            "SELECT 1 FROM t WHERE ts > (n / 1000)::TIMESTAMP",
            "to_timestamp_millis(x)",
        ),
        (
            "SELECT (SELECT max(TRY_CAST(n AS TIMESTAMP)) FROM t)",
            "to_timestamp(x)",
        ),
        ("SELECT CAST(20260301 AS DATE)", "to_date(x, 'yyyyMMdd')"),
    ] {
        assert!(warnings(sql).contains(words), "{sql}: {}", warnings(sql));
    }
    assert_eq!(
        warnings("SELECT CAST(d AS TIMESTAMP), CAST(s AS DATE), to_timestamp(n) FROM t"),
        ""
    );
}
