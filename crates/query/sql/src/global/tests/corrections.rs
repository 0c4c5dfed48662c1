//! Queries for which DataFusion alone returns wrong rows.

use tagma_core::schema::TableKind;

use super::cluster::{asked, texts};
use crate::analyse::sql_warnings;
use crate::test_world::{chain, table};

const TABLES: &str = "WITH t(k, x) AS (VALUES (1, 1), (1, 1), (1, 1), (2, NULL), (3, 5)), \
                      a(k, y) AS (VALUES (1, 1), (2, 7), (4, NULL)), b(k) AS (VALUES (3), (4))";

/// The sorted first column, or the error.
fn first_column(sql: &str) -> String {
    match asked(&[], 1, (&format!("{TABLES} {sql}"), None)) {
        Ok(batches) => {
            let mut values = Vec::from_iter(texts(&batches).into_iter().map(|row| row[0].clone()));
            values.sort();
            values.join(" ")
        }
        Err(error) => chain(&error),
    }
}

#[test]
fn conditions_follow_the_rules_for_null_and_for_aggregates_of_no_rows() {
    for (condition, expected) in [
        ("k > 9 OR x NOT IN (SELECT y FROM a)", ""),
        ("k > 9 OR x NOT IN (SELECT y FROM a WHERE k < 4)", "3"),
        ("k > 9 OR x NOT IN (SELECT y FROM a WHERE k > 4)", "1 2 3"),
        ("k IN (SELECT k FROM a JOIN a c USING (k))", "1 2"),
        (
            "EXISTS (SELECT 1 FROM a JOIN a c USING (k) WHERE k = t.k)",
            "1 2",
        ),
        ("9 NOT IN (SELECT y FROM a)", ""),
        ("(x IN (SELECT y FROM a)) IS NULL", "2 3"),
        ("x NOT IN (SELECT y FROM a WHERE a.k = t.k)", "3"),
        ("(x IN (SELECT y FROM a WHERE a.k = t.k)) IS NULL", "2"),
        ("EXISTS (SELECT max(y) FROM a WHERE a.k = t.k)", "1 2 3"),
        (
            "EXISTS (SELECT 1 FROM a WHERE a.k = t.k HAVING count(*) < 1)",
            "3",
        ),
        ("0 IN (SELECT count(*) FROM a WHERE a.k = t.k)", "3"),
        (
            "0 = (SELECT count(*) FROM a WHERE a.k = t.k ORDER BY 1 LIMIT 1)",
            "3",
        ),
        (
            "(SELECT n FROM (SELECT max(y) AS n FROM a WHERE a.k = t.k) z WHERE n > 1) > 0",
            "2",
        ),
        ("x NOT IN (1, 2) OR x NOT IN (5, 6)", "1 3"),
        ("NOT (x IN (1, 2) AND (x = 5 OR x = 6))", "1 3"),
        ("x IN (k, 9) AND x IN (1, 2)", "1"),
        (
            "coalesce(x, 0) NOT IN (1, NULL) AND coalesce(x, 0) IN (0, 5)",
            "",
        ),
        ("x NOT IN (1, NULL) AND x IN (1, 5)", ""),
        ("NOT (x NOT IN (1, NULL) OR x IN (0, coalesce(x, 0)))", ""),
        ("x IN (k, 9) AND (1 = 1 AND x IN (1, 2))", "1"),
        ("k + 1 IN (SELECT a.k FROM a WHERE a.k > t.k)", "1 3"),
        ("k = 3 OR x IN (SELECT min(y) FROM a)", "1 3"),
        ("k = 3 OR k NOT IN (SELECT min(y) FROM a)", "2 3"),
        (
            "(SELECT max(x) FROM t c WHERE c.k = t.k HAVING count(*) < 3) > 0",
            "3",
        ),
        (
            "(SELECT count(*) FROM a WHERE a.k = t.k HAVING count(*) > 0) IS NULL",
            "3",
        ),
        ("CAST(k * 1.1 AS BIGINT) = 2", "2"),
        ("CAST(k * 1.1 AS DECIMAL(9, 0)) IN (1, 3)", "1 3"),
        ("x IS DISTINCT FROM 1 AND k < 3", "2"),
        (
            "EXISTS (SELECT 1 FROM a JOIN b ON a.k < b.k WHERE a.k = t.k AND y > 1)",
            "2",
        ),
    ] {
        let sql = format!("SELECT DISTINCT k FROM t WHERE {condition}");
        assert_eq!(first_column(&sql), expected, "{sql}");
    }
    let offset = "SELECT k FROM t WHERE EXISTS (SELECT 1 FROM a WHERE a.k = t.k OFFSET 1)";
    assert!(first_column(offset).contains("cannot apply OFFSET"));
    let window = "SELECT k FROM t WHERE 1 IN (SELECT rank() OVER (ORDER BY y) FROM a WHERE k > x)";
    assert!(first_column(window).contains("cannot apply a window"));
    let bare = "SELECT k FROM t WHERE EXISTS (SELECT 1 FROM a JOIN b ON a.k = b.k WHERE k = t.k)";
    assert!(first_column(bare).contains("ambiguous column `k`"));
}

#[test]
fn duplicates_merged_columns_and_repeated_projections_are_kept() {
    for (sql, expected) in [
        ("SELECT x FROM t EXCEPT ALL SELECT y FROM a", "1 1 5"),
        ("SELECT x FROM t INTERSECT ALL SELECT y FROM a", "1 NULL"),
        ("SELECT * FROM b LEFT JOIN a USING (k)", "3 4"),
        ("SELECT * EXCEPT (k) FROM b LEFT JOIN t USING (k)", "5 NULL"),
        (
            "SELECT count(*) FROM t HAVING (SELECT max(k) FROM b) > 9",
            "",
        ),
        (
            "SELECT k FROM t GROUP BY ROLLUP (k) HAVING (SELECT max(k) FROM b) > 9",
            "",
        ),
        (
            "SELECT n FROM (SELECT count(*) AS n FROM t) WHERE n = 5 AND n = 0",
            "",
        ),
        (
            "SELECT EXISTS (SELECT 1 FROM a WHERE a.k = b.k) FROM b",
            "false true",
        ),
        ("SELECT k IN (SELECT x FROM t) FROM a", "NULL NULL true"),
        ("SELECT k + 1 FROM a JOIN b USING (k) WHERE k > 1", "5"),
        ("SELECT k FROM a NATURAL RIGHT JOIN b", "3 4"),
        (
            "SELECT k FROM t FULL JOIN a USING (k) JOIN b USING (k) GROUP BY k ORDER BY k",
            "3 4",
        ),
        (
            "SELECT k FROM a JOIN b USING (k) JOIN a c USING (k) JOIN b d USING (k)",
            "4",
        ),
        (
            "SELECT z * 2 AS z, b.k FROM (SELECT z * 2 AS z, b.k FROM (SELECT k AS z, k FROM b))",
            "12 16",
        ),
    ] {
        assert_eq!(first_column(sql), expected, "{sql}");
    }
}

#[test]
fn the_mysql_dialect_warns_where_case_matters() {
    for (sql, expected) in [
        ("SELECT kind FROM e GROUP BY kind", 1),
        ("SELECT DISTINCT kind FROM e", 1),
        ("SELECT 1 FROM e JOIN e f ON e.kind = f.kind", 1),
        (
            "SELECT DISTINCT lower(kind), qty FROM e WHERE kind = 'pay'",
            0,
        ),
    ] {
        let tables = vec![table("e", TableKind::Events)];
        let warnings = sql_warnings(&format!("SET dialect = mysql; {sql}"), tables, Vec::new());
        assert_eq!(warnings.len(), expected, "{sql}: {warnings:?}");
    }
}

#[test]
fn a_repeated_sort_key_of_an_aggregate_changes_nothing() {
    for keys in ["k, k", "k, CAST(k AS BIGINT)"] {
        let first = format!("SELECT first_value(x ORDER BY {keys}, x DESC NULLS LAST)");
        let rows = "FROM (VALUES (1, 1), (1, 3), (2, 5), (1, 2)) v(k, x)";
        assert_eq!(first_column(&format!("{first} {rows}")), "3");
        assert_eq!(first_column(&format!("{first} {rows} GROUP BY k")), "3 5");
    }
    let sql = "SELECT DISTINCT ON (k) k FROM t ORDER BY k, x, x";
    assert_eq!(first_column(sql), "1 2 3");
}

#[test]
fn a_window_can_be_keyed_by_a_comparison() {
    for (call, expected) in [
        ("rank() OVER (ORDER BY k * 2 <= 5)", "1 2 2 2 2"),
        ("count(*) OVER (PARTITION BY 4 <= k + 2)", "2 2 3 3 3"),
        (
            "rank() OVER (PARTITION BY k * 2 > 2 ORDER BY abs(k) < 3) \
             + 10 * rank() OVER (ORDER BY k * 2 > 2)",
            "11 11 11 41 42",
        ),
    ] {
        assert_eq!(first_column(&format!("SELECT {call} FROM t")), expected);
    }
}
