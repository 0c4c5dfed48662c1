//! What is refused, with which words; what is allowed.

use super::*;
use crate::session::ALIASES;

/// What `sql` is refused with, read on a thread with the stack that planning has.
pub(super) fn refusal(sql: &str) -> Option<String> {
    crate::test_world::block_on(async {
        let sql = sql.to_string();
        let read = tokio::task::spawn_blocking(move || read_query(&sql).map(|_| ()));
        read.await
            .expect("does not panic")
            .err()
            .map(|e| e.to_string())
    })
}

pub(super) fn refused_with(sql: &str, part: &str) {
    let reason = refusal(sql).unwrap_or_else(|| panic!("`{sql}` is allowed"));
    assert!(reason.contains(part), "`{sql}`: {reason}");
}

#[test]
fn only_one_query_is_read() {
    for empty in ["", " \n", ";", "-- nothing"] {
        refused_with(empty, "the SQL is empty");
    }
    refused_with("SELECT 1; SELECT 2", "exactly one query");
    for (sql, word) in [
        ("CREATE TABLE t (a INT)", "CREATE"),
        (
            "CREATE EXTERNAL TABLE t STORED AS CSV LOCATION '/etc/passwd'",
            "",
        ),
        ("INSERT INTO t VALUES (1)", "INSERT"),
        ("UPDATE t SET a = 1", "UPDATE"),
        ("DELETE FROM t", "DELETE"),
        ("DROP TABLE t", "DROP"),
        ("SET a = 1", "SET"),
        ("COPY t TO '/tmp/x'", "COPY"),
        ("EXPLAIN ANALYZE SELECT 1", "EXPLAIN"),
        ("SHOW TABLES", "SHOW"),
        ("PREPARE p AS SELECT 1", "PREPARE"),
    ] {
        refused_with(sql, word);
    }
    refused_with("SELECT a FROM", "cannot be parsed");
}

#[test]
fn nothing_but_tables_is_read() {
    refused_with("SELECT * FROM '/etc/passwd'", "not files");
    refused_with("SELECT * FROM \"/etc/passwd\"", "not files");
    refused_with("SELECT * FROM \"https://x/y.parquet\"", "not files");
    refused_with(
        "SELECT * FROM information_schema.tables",
        "must be unqualified",
    );
    refused_with("SELECT * FROM other.public.people", "must be unqualified");
    refused_with("SELECT * FROM public.\"/etc/passwd\"", "not files");
    refused_with("SELECT * FROM read_csv('/etc/passwd')", "table function");
    refused_with("SELECT * FROM a, LATERAL (SELECT 1)", "not allowed");
    refused_with("SELECT 1 INTO t", "INTO");
    refused_with("SELECT a FROM t FOR UPDATE", "FOR UPDATE");
    refused_with(
        "WITH RECURSIVE r AS (SELECT 1 AS a UNION ALL SELECT a + 1 FROM r) SELECT a FROM r",
        "RECURSIVE",
    );
}

#[test]
fn only_deterministic_functions_are_called() {
    refused_with(
        "SELECT random()",
        "unknown function `random` at line 1, column 8",
    );
    refused_with("SELECT uuid()", "unknown function `uuid`");
    refused_with("SELECT version()", "unknown function `version`");
    refused_with("SELECT input_file_name()", "how rows are stored");
    refused_with("SELECT sysdate()", "use now()");
    refused_with("SELECT if(a, 1, 2) OVER () FROM t", "not an aggregate");
    refused_with("SELECT row_number() FROM t", "without OVER");
    refused_with("SELECT lower(a) OVER () FROM t", "not a window function");
    refused_with("SELECT first_value(a) FROM t", "without ORDER BY");
    refused_with("SELECT $1", "literal");
    refused_with("SELECT @other", "@as_of");
    refused_with("SELECT CAST(a AS BYTEA) FROM t", "the type");
    refused_with("SELECT a @> 1 FROM t", "operator");
}

#[test]
fn ordinary_queries_are_read() {
    for sql in [
        "SELECT oneid, count(*) AS value FROM events GROUP BY oneid;",
        "SELECT * FROM public.people JOIN \"tagma\".\"public\".events USING (oneid)",
        "WITH a AS (SELECT 1 AS x) SELECT x FROM a UNION ALL SELECT 2 ORDER BY 1 LIMIT 3",
        "SELECT sum(a) FILTER (WHERE b > 0) FROM t WHERE c NOT BETWEEN 1 AND 2",
        "SELECT lag(a) OVER (PARTITION BY oneid ORDER BY ts) FROM t",
        "SELECT last_value(a ORDER BY ts) FROM t WHERE ts > @as_of - INTERVAL '30 days'",
        "SELECT CASE WHEN -a < 0 THEN now() ELSE CAST(b AS TIMESTAMP) END FROM t",
        "SELECT extract(year FROM ts), substring(a FROM 1 FOR 2), trim(a) FROM 订单 AS t",
        "SELECT a FROM t WHERE EXISTS (SELECT 1 FROM u WHERE u.oneid = t.oneid)",
        "SELECT current_date, current_timestamp, DATE '2026-01-01'",
    ] {
        assert_eq!(refusal(sql), None, "{sql}");
    }
}

#[test]
fn a_repeated_list_of_literals_counts_once() {
    let union = |shift: usize| {
        let branches = (0..6).map(|branch| {
            let skus = Vec::from_iter((0..2_000).map(|n| format!("'s{}'", n + branch * shift)));
            format!("SELECT a FROM t WHERE sku IN ({})", skus.join(", "))
        });
        Vec::from_iter(branches).join(" UNION ALL ")
    };
    assert_eq!(refusal(&union(0)), None);
    refused_with(&union(1), "tokens, the maximum is");
}

#[test]
fn size_and_nesting_are_bounded() {
    let long_chain = |terms: usize, word: &str| {
        let terms: Vec<String> = (0..terms).map(|n| format!("a = {n}")).collect();
        format!("SELECT a FROM t WHERE {}", terms.join(word))
    };
    refused_with(&long_chain(20_000, " OR "), "tokens, the maximum is");
    assert_eq!(refusal(&long_chain(2_000, " OR ")), None);
    assert_eq!(refusal(&long_chain(2_000, " AND ")), None);
    let nested = |levels: usize| format!("SELECT {}1{}", "(".repeat(levels), ")".repeat(levels));
    assert_eq!(refusal(&nested(40)), None);
    refused_with(&nested(65), "nested deeper");
    refused_with(
        &format!("SELECT {} 1", "NOT ".repeat(1_000)),
        "nested deeper",
    );
    refused_with(&format!("SELECT {}1", "- ".repeat(1_000)), "nested deeper");
    refused_with(
        &format!("SELECT 1{}", " + 1".repeat(3_000)),
        "nested deeper",
    );
    refused_with(
        &format!("SELECT 1{}", " UNION SELECT 1".repeat(100)),
        "nested deeper",
    );
    refused_with(&"x".repeat(300 * 1024), "bytes");
    let doubling = (0..40).fold("a".to_string(), |sql, _| format!("({sql} BETWEEN 0 AND 1)"));
    refused_with(&format!("SELECT {doubling} FROM t"), "nested deeper");
}

#[test]
fn aliases_and_grouping_sets_cannot_grow_without_bound() {
    let doubling = (0..40).fold("a".to_string(), |sql, _| format!("pmod({sql}, 2)"));
    refused_with(&format!("SELECT {doubling} FROM t"), "nested deeper");
    refused_with(
        &format!("SELECT 1{}", " DIV 1".repeat(3_000)),
        "nested deeper",
    );
    refused_with(
        "SELECT 1 FROM t GROUP BY a, b, c, d, e, f, g, h, i WITH CUBE",
        "256 grouping sets",
    );
    refused_with("SELECT 1 FROM t GROUP BY a WITH TOTALS", "modifier");
}

#[test]
fn every_alias_stands_for_allowed_sql() {
    let known = [
        crate::session::scalar_names(),
        crate::session::aggregate_names(),
    ]
    .concat();
    let lines = ALIASES.lines().filter(|line| !line.starts_with('#'));
    for (head, body) in lines.filter_map(|line| line.split_once(" = ")) {
        if !head.contains('(') {
            assert!(
                known.iter().any(|name| name == body) || aliases::TABLE.contains(body),
                "{head}"
            );
        } else if !head.contains("(f, ") {
            assert_eq!(refusal(&format!("SELECT {head}")), None, "{head}");
        }
    }
}

#[test]
fn chains_are_balanced_and_forms_rewritten() {
    let rewritten = |sql: &str| read_query(sql).expect("allowed").to_string();
    assert_eq!(
        rewritten("SELECT a OR b OR c OR d AND e FROM t"),
        "SELECT a OR b OR c OR d AND e FROM t"
    );
    assert_eq!(
        rewritten("SELECT a NOT BETWEEN 1 AND -b FROM t"),
        "SELECT (NOT (a >= 1 AND a <= (0 - b))) FROM t"
    );
    assert_eq!(
        rewritten("SELECT -1, -1.5 FROM t"),
        "SELECT -1, -1.5 FROM t"
    );
}

#[test]
fn a_chain_of_with_does_not_double_until_nobody_can_plan_it() {
    let chain = |links: usize, from: &dyn Fn(usize) -> String| {
        let links = (1..=links).map(|n| format!("w{n} AS (SELECT 1 AS a FROM {})", from(n - 1)));
        let links: Vec<String> = links.collect();
        format!(
            "WITH w0 AS (SELECT 1 AS a FROM t), {} SELECT 1",
            links.join(", ")
        )
    };
    refused_with(
        &chain(60, &|n| format!("w{n} AS x, W{n} AS y")),
        "100 tables",
    );
    refused_with(
        &chain(60, &|n| format!("w{n} WHERE a IN (SELECT a FROM \"w{n}\")")),
        "100 tables",
    );
    let doubling = chain(60, &|n| format!("`w{n}` AS x, `w{n}` AS y"));
    refused_with(&doubling, "100 tables");
    let of_no_table = doubling.replace(" FROM t)", ")");
    refused_with(&of_no_table, "100 tables");
    assert_eq!(refusal(&chain(60, &|n| format!("w{n}"))), None);
    let tables = vec!["t"; 101].join(", ");
    refused_with(&format!("SELECT 1 FROM {tables}"), "100 tables");
}
