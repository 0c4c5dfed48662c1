//! Date variables, and the scripts of Hive and Spark.

use tagma_core::meanings::MeaningChange;
use tagma_core::sql_text::SqlDialect;

use super::dialects::Fixture;
use crate::analyse::summarize;
use crate::guard::{ParameterizedSql, check_new_text};

const CASES: &str = include_str!("../../../fixtures/scripts.txt");

#[test]
fn scripts_and_variables_give_their_results() {
    let fixture = Fixture::new();
    let mut dialect = "";
    for line in CASES.lines().filter(|line| !line.starts_with('#')) {
        if let Some((sql, expected)) = line.split_once(" => ") {
            let found = fixture.ask(&format!("SET dialect = {dialect};\n{sql}"), 2);
            match expected.strip_prefix("error: ") {
                Some(words) => assert!(found.expect_err(line).contains(words), "{line}"),
                None => assert_eq!(found.expect(line)[0][0], expected, "{line}"),
            }
        } else if !line.is_empty() {
            dialect = line.trim_matches(['[', ']']);
        }
    }
}

#[test]
fn a_summary_has_the_real_tables_and_the_clock() {
    let script = "CREATE TEMP VIEW t AS SELECT * FROM dw.u WHERE d = '${dt}'; \
                  INSERT INTO r SELECT 1 FROM t";
    let summary = summarize(&SqlDialect::Spark.declare(script));
    assert!(summary.tables.iter().map(|name| name.as_str()).eq(["u"]));
    assert!(summary.time.reads_date);
}

#[test]
fn parameters_and_stored_sql_keep_their_text() {
    let fixture = Fixture::new();
    let sql = ParameterizedSql::new("SET dialect = spark; SELECT concat(?, ${dt})").expect("valid");
    let bound = sql.bind(&[("TEXT".parse().expect("a type"), Some("${dt} ${x} "))]);
    let rows = fixture.ask(&bound.expect("a value"), 1).expect("valid");
    assert_eq!(rows[0][0], "${dt} ${x} 2026-02-27");
    let undeclared = "SELECT '${dt}'";
    assert_eq!(fixture.ask(undeclared, 1).expect("valid")[0][0], "${dt}");
    let changes = summarize(undeclared).meaning_changes;
    assert!(changes.contains(&MeaningChange::DateVariable));
    assert!(!summarize("SET dialect = spark; SELECT '${x}'").is_unknown);
}

#[test]
fn variables_and_scripts_wait_for_the_upgrade() {
    for (sql, is_new) in [
        ("SELECT '${dt}'", true),
        ("SET dialect = spark; USE dw; SELECT 1", true),
        ("SET dialect = spark; SELECT 1 FROM dw.t", true),
        ("SET dialect = spark; SELECT a OR b OR c FROM t;", false),
    ] {
        assert_eq!(check_new_text(sql, true), Ok(()), "{sql}");
        assert_eq!(check_new_text(sql, false).is_err(), is_new, "{sql}");
    }
}
