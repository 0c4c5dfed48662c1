//! SQL in a declared dialect has that dialect's results; without one, it gets warnings.
//!
//! `fixtures/check_dialects.py` compares the expected results with MariaDB's and Spark's.

use serde_json::{Value as Json, json};
use tagma_core::meanings::MeaningChange;
use tagma_core::schema::TableKind;
use tagma_core::sql_text::{SqlDialect, declare_default_dialect};

use super::dialects::Fixture;
use crate::analyse::summarize;
use crate::guard::{ParameterType, ParameterizedSql, ScalarType, check_text};
use crate::session::DIALECT_FUNCTIONS;
use crate::sql_warnings;
use crate::test_world::table;

const CASES: &str = include_str!("../../../fixtures/dialects.txt");

const ROW: &str = "(SELECT '990101199003150136' AS id, 'Ab c' AS w, nullif('a', 'a') AS z, \
                   DATE '2026-03-01' AS d, TIMESTAMP '2026-03-01 10:00:00' AS ts \
                   FROM t LIMIT 1) t";

fn agrees(found: &Result<Vec<Json>, String>, expected: &str) -> bool {
    match (found, expected.strip_prefix("error: ")) {
        (Err(error), Some(words)) => error.contains(words),
        (Ok(rows), None) => match &rows[0][0] {
            Json::Null => expected == "NULL",
            Json::Bool(value) => expected == u8::from(*value).to_string(),
            Json::Number(number) => number.as_f64() == expected.parse().ok(),
            other => other == expected,
        },
        _ => false,
    }
}

#[test]
fn results_are_those_of_spark_and_mysql() {
    let (fixture, mut wrong) = (Fixture::new(), Vec::new());
    let (mut dialect, mut count) = (SqlDialect::Spark, 0);
    for line in CASES.lines().filter(|line| !line.starts_with('#')) {
        if let Some((expression, expected)) = line.split_once(" => ") {
            let sql = dialect.declare(&format!("SELECT {expression} FROM {ROW}"));
            let found = fixture.ask(&sql, 2);
            if !agrees(&found, expected.trim_end_matches(" # MySQL 8")) {
                wrong.push(format!("{dialect:?}: {line}\n    {found:?}"));
            }
            count += 1;
        } else if !line.is_empty() {
            dialect = SqlDialect::from_name(line.trim_matches(['[', ']'])).expect("a section");
        }
    }
    assert!(count > 100 && wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_dialect_applies_to_the_rows_of_every_shard() {
    let fixture = Fixture::new();
    let own = "SELECT id, right(s, 2), s || g, regexp_replace(s, '[a-z]', '', 'g'), \
               rank() OVER (ORDER BY n NULLS FIRST) FROM t";
    let spark = "SET dialect = spark; SELECT id, substr(s, -2), concat(s, g), \
                 regexp_replace(s, \"\\\\p{Lower}\", ''), rank() OVER w FROM t \
                 WINDOW w AS (ORDER BY n)";
    let expected = fixture.ask(own, 1).expect("valid");
    assert_eq!(fixture.ask(spark, 8), Ok(expected));
    let (names, _) = fixture.ordered(spark, 1).expect("valid");
    assert_eq!(names[..3], ["id", "SUBSTR(s, -2)", "concat(s, g)"]);
    let listed = "SELECT g, collect_list(s ORDER BY id DESC) FROM t GROUP BY g";
    let sorted = "SET dialect = spark; SELECT g, collect_list(s) \
                  FROM (SELECT g, s FROM t ORDER BY id DESC) v GROUP BY g";
    let expected = fixture.ask(listed, 1).expect("valid");
    assert_eq!(fixture.ask(sorted, 8), Ok(expected));
    let commented = "SET dialect = mysql;\nSELECT 1 AS \"a\" #b\n, 2 AS `c`";
    assert_eq!(fixture.ordered(commented, 1).expect("valid").0, ["a", "c"]);
}

#[test]
fn declarations_and_translations_are_checked() {
    let error = |sql: &str| check_text(sql).expect_err(sql).to_string();
    assert!(error("SET dialect = hive; SELECT 1").contains("use spark (also for Hive) or mysql"));
    assert!(error("SET dialect = spark; SET dialect = mysql; SELECT 1").contains("two dialects"));
    assert!(error("SET dialect = spark; DROP TABLE t").contains("only SELECT"));
    assert!(error("SET dialect = mysql;\nSELECT lowr(s)").contains("line 1, column 8"));
    let nested = format!("{}s{}", "concat(s, ".repeat(20), ")".repeat(20));
    assert!(error(&format!("SET dialect = mysql; SELECT {nested}")).contains("nested deeper"));
    for (dialect, functions) in SqlDialect::ALL.into_iter().zip(DIALECT_FUNCTIONS) {
        let lines = functions.lines().filter_map(|line| line.split_once(" = "));
        for (head, _) in lines {
            let call = if head.contains('(') { "" } else { "(s)" };
            let sql = dialect.declare(&format!("SELECT {head}{call}"));
            assert_eq!(check_text(&sql), Ok(()), "{sql}");
        }
    }
    let error = Fixture::new().ask("SELECT id FROM t WHERE s = \"pay\"", 1);
    assert!(error.expect_err("no column").contains("write 'pay'"));
}

fn warnings(sql: &str) -> Vec<String> {
    sql_warnings(sql, vec![table("events", TableKind::Events)], Vec::new())
}

fn assert_warns(sql: &str, words: &str) {
    let found = warnings(sql);
    assert!(
        found.len() == 1 && found[0].contains(words),
        "{sql}: {found:?}"
    );
}

#[test]
fn idioms_of_other_dialects_get_a_warning_with_the_portable_spelling() {
    for (expression, words) in [
        ("left(kind, -1)", "length(s) - 2"),
        (r"kind RLIKE '^\\d{17}$'", "[0-9] for"),
        (r"regexp_extract(kind, '(\\d)', 1)", "[0-9] for"),
        (r"replace(kind, '\t', '')", "chr(9)"),
        ("concat(kind, '!')", "concat_ws('', a, b)"),
        ("position('a', kind)", "position(part IN s)"),
        ("extract(dow FROM ts)", "dayofweek(t)"),
        ("week(ts)", "weekofyear(t)"),
        ("dayname(ts)", "'%W'"),
        ("CAST(amount AS SIGNED)", "round(x)"),
        ("CAST(ts AS BIGINT)", "unix_timestamp(t)"),
        ("group_concat(kind, '-')", "SEPARATOR"),
    ] {
        assert_warns(&format!("SELECT {expression} FROM events"), words);
    }
    assert_warns("SELECT left(s, -4) FROM unknown", "set the dialect");
    assert_warns(
        r"SET dialect = spark; SELECT 'a' RLIKE '\d'",
        r"write `\\d`",
    );
    for sql in [
        r"SELECT substr(kind, 7, 8), substr(kind, qty), kind RLIKE '^\d\t\\', kind LIKE 'a\_%'",
        "SELECT regexp_replace(kind, '^0+', ''), regexp_replace(kind, '(a|b)$', '$1')",
        "SELECT regexp_replace(kind, 'a', '', 'g'), regexp_replace(kind, 'a', '', 'u')",
        "SELECT concat('a', coalesce(kind, '')), kind || 'a', split(kind, ','), length(kind)",
        "SELECT greatest(qty, 1), qty / 2, log(qty), round(amount), CAST(amount AS BIGINT)",
        "SELECT row_number() OVER (PARTITION BY oneid ORDER BY ts DESC), datediff(ts, day)",
        r"SET dialect = mysql; SELECT substr(kind, -4), concat(kind, '\\d'), week(ts)",
    ] {
        assert_eq!(warnings(&format!("{sql} FROM events")), [""; 0], "{sql}");
    }
}

#[test]
fn the_default_dialect_has_the_intended_results() {
    let fixture = Fixture::new();
    let ranked = |value: &str, order: &str| {
        let rows = "(SELECT 1 AS x UNION ALL SELECT 2 UNION ALL SELECT NULL) v";
        format!("(SELECT r FROM (SELECT x, {value} AS r FROM {rows} {order}) u WHERE x IS NULL)")
    };
    for (expression, expected) in [
        ("substr(id, -4)".to_owned(), "0136"),
        ("mid(w, 0, 2)".to_owned(), "Ab"),
        ("regexp_replace('1-2-3', '-', '')".to_owned(), "123"),
        ("regexp_replace('1-2-3', '-', '', 'u')".to_owned(), "12-3"),
        ("regexp_replace(w, '(b)', '$1x')".to_owned(), "Abx c"),
        (r"regexp_replace(w, '(b)', '\1\1')".to_owned(), "Abb c"),
        ("element_at(split('a|b', '|'), 2)".to_owned(), "b"),
        (ranked("rank() OVER (ORDER BY x DESC)", ""), "3"),
        (ranked("rank() OVER (ORDER BY x)", ""), "3"),
        (ranked("rank() OVER (ORDER BY x DESC NULLS FIRST)", ""), "1"),
        (ranked("ntile(3) OVER (ORDER BY x DESC)", ""), "NULL"),
        (ranked("ntile(3) OVER (ORDER BY x NULLS LAST)", ""), "3"),
        (
            ranked("ntile(3) OVER s", "WINDOW s AS (ORDER BY x)"),
            "NULL",
        ),
        (ranked("last_value(x, true) OVER (ORDER BY x)", ""), "2"),
        (ranked("7", "ORDER BY x DESC LIMIT 2"), "NULL"),
    ] {
        let sql = declare_default_dialect(&format!("SELECT {expression} FROM {ROW}"));
        let found = fixture.ask(&sql, 2);
        assert!(agrees(&found, expected), "{expression}: {found:?}");
    }
}

#[test]
fn a_summary_says_what_the_default_dialect_changes() {
    use MeaningChange::{NullOrder, SqlFunction, WholeDays};
    for (sql, change) in [
        ("SELECT substr(s, -4) FROM t", Some(SqlFunction)),
        ("SELECT s FROM t ORDER BY 1 DESC", Some(NullOrder)),
        ("SELECT substr(s, 1, 4) FROM t ORDER BY s, oneid DESC", None),
        ("SELECT s FROM t ORDER BY s DESC NULLS LAST", None),
        ("SELECT ntile(5) OVER (ORDER BY n) FROM t", Some(NullOrder)),
        (
            "SELECT ntile(5) OVER (ORDER BY n DESC) FROM t WHERE n IS NOT NULL",
            None,
        ),
        ("SELECT 1 FROM t WHERE ts <= today() - 1", Some(WholeDays)),
        ("SELECT 1 FROM t WHERE ts >= today() AND n > 1", None),
        ("SELECT 1 FROM t WHERE ts <= now() AND s = 'a'", None),
        ("SET dialect = spark; SELECT substr(s, -4) FROM t", None),
    ] {
        for sql in [sql.to_owned(), declare_default_dialect(sql)] {
            let changes = summarize(&sql).meaning_changes;
            assert_eq!(Vec::from_iter(changes), Vec::from_iter(change), "{sql}");
        }
    }
}

#[test]
fn a_date_is_its_whole_day_only_in_the_default_dialect() {
    let fixture = Fixture::new();
    // `ts` is 10:00 on `d`. Each condition has the other result with the day's midnight.
    for (condition, holds) in [
        ("ts BETWEEN '2026-02-01' AND '2026-03-01'", true),
        ("ts NOT BETWEEN d AND d", false),
        ("ts <= DATE '2026-03-01'", true),
        ("ts = '2026-03-01'", true),
        ("ts <> '2026-03-01'", false),
        ("ts > '2026-03-01'", false),
        ("'2026-03-01' >= ts", true),
        ("d < ts", false),
        ("d = ts + INTERVAL '1 hour'", true),
        ("ts IN ('2026-03-01', '2026-03-05')", true),
        (
            "today() = CAST(today() AS TIMESTAMP) + INTERVAL '1 hour'",
            true,
        ),
    ] {
        let sql = format!("SELECT {condition} FROM {ROW}");
        for (sql, expected) in [
            (declare_default_dialect(&sql), holds),
            (SqlDialect::MySql.declare(&sql), !holds),
            (sql, !holds),
        ] {
            let rows = fixture.ask(&sql, 2).expect(&sql);
            assert_eq!(rows[0][0], expected, "{sql}");
        }
    }
}

#[test]
fn a_list_can_mix_the_spellings_of_dates_and_times() {
    let fixture = Fixture::new();
    for list in [
        "'2026-03-01', DATE '2026-03-05'",
        "'2026-03-01', '2026-03-05 10:00'",
        "d + 4, d",
    ] {
        let sql = declare_default_dialect(&format!(
            "SELECT ts IN ({list}), ts NOT IN ({list}) FROM {ROW}"
        ));
        assert_eq!(
            fixture.ask(&sql, 2),
            Ok(vec![json!([true, false])]),
            "{sql}"
        );
    }
}

#[test]
fn a_date_is_its_whole_day_in_subqueries_arrays_and_coalesce() {
    let fixture = Fixture::new();
    for (condition, holds) in [
        ("ts IN (SELECT d FROM r)", true),
        ("ts IN (SELECT d + 1 FROM r)", false),
        ("ts NOT IN (SELECT d FROM r)", false),
        ("ts IN (SELECT max(x.d) FROM r x WHERE x.d = r.d)", true),
        ("d IN (SELECT ts FROM r)", true),
        ("d IN (SELECT x.ts FROM r x WHERE x.d = r.d)", true),
        ("'2026-03-01' IN (SELECT ts FROM r)", true),
        ("ts IN (SELECT ts + INTERVAL '1 hour' FROM r)", false),
        (
            "ts = ANY(ARRAY[DATE '2026-03-01', DATE '2026-03-05'])",
            true,
        ),
        ("ts <= coalesce(DATE '2026-03-01', ts)", true),
        ("coalesce(DATE '2026-03-01', ts) < ts", false),
        ("ts BETWEEN d AND coalesce(DATE '2026-03-01', ts)", true),
    ] {
        for query in [
            format!("SELECT {condition} FROM r"),
            format!("SELECT count(*) = 1 FROM r WHERE {condition}"),
        ] {
            let sql = declare_default_dialect(&format!("WITH r AS (SELECT * FROM {ROW}) {query}"));
            assert_eq!(fixture.ask(&sql, 2), Ok(vec![json!([holds])]), "{sql}");
        }
    }
}

#[test]
fn a_date_in_a_compared_parameter_is_its_whole_day() {
    let time = ParameterType {
        scalar: ScalarType::Timestamp,
        is_array: false,
    };
    for (sql, value, is_day) in [
        ("SELECT ts BETWEEN d AND $1", "2026-03-01", true),
        ("SELECT $1 >= ts", "2026-03-01", true),
        ("SELECT ts <= ($1)", "2026-03-01", true),
        ("SELECT ts IN (now(), $1)", "2026-03-01", true),
        ("SELECT ts IN ($1 + INTERVAL '1 hour')", "2026-03-01", false),
        ("SELECT ts = ANY($1)", "[\"2026-03-01\"]", true),
        ("SELECT ts <= coalesce($1, now())", "2026-03-01", true),
        ("SELECT ts <= coalesce(ts, $1)", "2026-03-01", false),
        ("SELECT coalesce($1, ts)", "2026-03-01", false),
        ("SELECT ts <= $1", "2026-03-01 00:00", false),
        ("SELECT ts <= $1 + INTERVAL '1 hour'", "2026-03-01", false),
        ("SELECT ts <= $1::TIMESTAMP", "2026-03-01", false),
        ("SET dialect = spark; SELECT ts <= ?", "2026-03-01", false),
        (
            "SET dialect = postgres; SELECT ts <= $1",
            "2026-03-01",
            false,
        ),
    ] {
        let statement = ParameterizedSql::new(sql).expect(sql);
        let is_array = statement.is_array(0);
        let own = statement.value_type(0, ParameterType { is_array, ..time }, value);
        let bound = statement.bind(&[(own, Some(value))]).expect(sql);
        assert_eq!(bound.contains("DATE '2026-03-01'"), is_day, "{bound}");
    }
}

#[test]
fn whole_days_select_the_rows_of_those_dates() {
    let fixture = Fixture::new();
    for (condition, by_date) in [
        ("ts <= '9999-12-31'", "ts IS NOT NULL"),
        ("ts > today() - 40", "date(ts) > today() - 40"),
        ("ts <= d", "date(ts) <= d"),
        ("ts <= '2026-03-01 00:00:00'", "ts <= '2026-03-01'"),
        ("d <= '2026-03-01'", "d <= '2026-03-01'"),
        ("s <> '2026-03-01'", "s <> '2026-03-01'"),
    ] {
        let sql = declare_default_dialect(&format!("SELECT id FROM t WHERE {condition}"));
        let expected = fixture.ask(&format!("SELECT id FROM t WHERE {by_date}"), 1);
        assert_eq!(fixture.ask(&sql, 8), Ok(expected.expect(by_date)), "{sql}");
    }
}
