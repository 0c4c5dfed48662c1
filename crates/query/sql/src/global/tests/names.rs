//! Queries in which two expressions have the same name, or a column is named by its position,
//! and mistyped names of tables.

use tagma_core::Diagnostic;
use tagma_core::schema::TagKind;

use super::cluster::asked;
use super::dialects::Fixture;

/// A query, its column names, and a query without equal names that has the same rows.
const CASES: [(&str, &str, &str); 18] = [
    (
        "SELECT CAST(ts AS DATE) FROM t ORDER BY ts DESC",
        "CAST(ts AS DATE)",
        "SELECT to_date(ts) FROM t ORDER BY ts DESC",
    ),
    (
        "SELECT CAST(ts AS DATE) AS ts, id FROM t ORDER BY t.ts DESC, s, 2 LIMIT 5",
        "ts|id",
        "SELECT to_date(ts), id FROM t ORDER BY ts DESC, s, 2 LIMIT 5",
    ),
    (
        "SELECT id, t.id, 1, 1, CAST(id AS TEXT) FROM t ORDER BY id",
        "id|id:1|1|1:1|CAST(id AS TEXT)",
        "SELECT id, id AS b, 1, 1 AS d, CAST(id AS TEXT) AS e FROM t ORDER BY id",
    ),
    (
        "SELECT n AS x, s AS x FROM t ORDER BY id",
        "x|x:1",
        "SELECT n, s FROM t ORDER BY id",
    ),
    (
        "WITH c AS (SELECT id, n FROM t) SELECT n, *, n + 1 AS n FROM c ORDER BY id",
        "n|id|n:1|n:2",
        "SELECT n, id, n AS b, n + 1 FROM t ORDER BY id",
    ),
    (
        "WITH a AS (SELECT id, id FROM t), b AS (SELECT *, id FROM a) SELECT * FROM b ORDER BY 1",
        "id|id:1|id:2",
        "SELECT id, id AS b, id AS c FROM t ORDER BY 1",
    ),
    (
        "SELECT * FROM (SELECT id AS x, s AS x FROM t) u ORDER BY 1",
        "x:1|x:2",
        "SELECT id, s FROM t ORDER BY 1",
    ),
    (
        "SELECT DISTINCT g, g FROM t ORDER BY g",
        "g|g:1",
        "SELECT DISTINCT g, g AS b FROM t ORDER BY g",
    ),
    (
        "SELECT DISTINCT CAST(ts AS DATE) FROM t ORDER BY CAST(ts AS DATE)",
        "CAST(ts AS DATE)",
        "SELECT DISTINCT to_date(ts) FROM t ORDER BY 1",
    ),
    (
        "SELECT g, count(*), count(*) FROM t GROUP BY g ORDER BY g",
        "g|count(*)|count(*):1",
        "SELECT g, count(*), count(id) FROM t GROUP BY g ORDER BY g",
    ),
    (
        "SELECT g, sum(n) AS n FROM t GROUP BY g ORDER BY sum(n) DESC, g",
        "g|n",
        "SELECT g, sum(n) FROM t GROUP BY g ORDER BY 2 DESC, g",
    ),
    (
        "SELECT g, sum(n) AS n FROM t GROUP BY g ORDER BY 0 - sum(n), g",
        "g|n",
        "SELECT g, sum(n) FROM t GROUP BY g ORDER BY 2 DESC NULLS LAST, g",
    ),
    (
        "SELECT count(DISTINCT ts) AS a, count(DISTINCT CAST(ts AS DATE)) AS b FROM t",
        "a|b",
        "SELECT count(DISTINCT ts), count(DISTINCT to_date(ts)) FROM t",
    ),
    (
        "SELECT CAST(n AS TEXT) AS a, n FROM t GROUP BY 1, 2 ORDER BY n",
        "a|n",
        "SELECT '' || n, n FROM t GROUP BY n ORDER BY n",
    ),
    (
        "SELECT max(ts) OVER () AS a, max(CAST(ts AS DATE)) OVER () AS b FROM t LIMIT 1",
        "a|b",
        "SELECT max(ts), max(to_date(ts)) FROM t",
    ),
    (
        "SELECT id, n FROM t UNION ALL SELECT n, 0 FROM t UNION ALL SELECT id, id FROM t",
        "id|n",
        "SELECT id, n FROM t UNION ALL SELECT n, 0 AS b FROM t UNION ALL SELECT id, id AS c FROM t",
    ),
    (
        "SELECT a.id, b.id FROM t a JOIN t b ON a.g = b.g UNION SELECT 0, 1",
        "id|id:1",
        "SELECT a.id, b.id AS c FROM t a JOIN t b ON a.g = b.g UNION SELECT 0, 1",
    ),
    (
        "SELECT a.id, b.id FROM t a JOIN t b ON a.id = b.id UNION ALL SELECT 0, 1",
        "id|id:1",
        "SELECT id, id AS b FROM t UNION ALL SELECT 0, 1",
    ),
];

#[test]
fn equal_names_are_numbered() {
    let (fixture, mut wrong) = (Fixture::new(), Vec::new());
    for (sql, names, same) in CASES {
        let (_, expected) = fixture.ordered(same, 1).expect(same);
        let found = fixture.ordered(sql, 3);
        let found = found.map(|(names, rows)| (names.join("|"), rows));
        if expected.is_empty() || found != Ok((names.to_owned(), expected)) {
            wrong.push(format!("{sql}\n    {found:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_position_means_any_column_of_the_select() {
    let fixture = Fixture::new();
    let rows = "(VALUES ('a', 1), ('a', 5), ('b', 4), ('c', 9)) AS v(k, n)";
    for (columns, clauses, expected) in [
        ("k, sum(n) * 2", "GROUP BY 1 ORDER BY 2 DESC", "c a b"),
        ("k, sum(n) / count(*)", "GROUP BY 1 ORDER BY 2", "a b c"),
        ("k, upper(k)", "GROUP BY 1 ORDER BY 2 DESC", "c b a"),
        ("*, -sum(n)", "GROUP BY 1, 2 ORDER BY 3", "c a b a"),
        (
            "k, rank() OVER (ORDER BY sum(n))",
            "GROUP BY k ORDER BY 2",
            "b a c",
        ),
        (
            "upper(k), sum(n) + 1",
            "GROUP BY ROLLUP (1) ORDER BY 2",
            "B A C -",
        ),
        ("k, sum(n)", "GROUP BY 1 WITH ROLLUP ORDER BY 2", "b a c -"),
        ("DISTINCT ON (2) k, n % 2", "ORDER BY 2, 1 DESC", "b c"),
        ("DISTINCT ON (1) k AS n, n AS m", "ORDER BY 1, 2", "a b c"),
    ] {
        let sql = format!("SELECT {columns} FROM {rows} {clauses}");
        let (_, found) = fixture.ordered(&sql, 1).expect(&sql);
        let first = Vec::from_iter(found.iter().map(|row| row[0].as_str().unwrap_or("-")));
        assert_eq!(first.join(" "), expected, "{sql}");
    }
    let sql = "SELECT g, sum(n) + 1 FROM t GROUP BY 1 ORDER BY 2 DESC";
    let (names, found) = fixture.ordered(sql, 3).expect(sql);
    assert_eq!(names, ["g", "sum(n) + 1"]);
    let named = "SELECT g, sum(n) + 1 AS total FROM t GROUP BY g ORDER BY total DESC";
    assert_eq!(found, fixture.ordered(named, 1).expect(named).1);
    for (sql, words) in [
        ("SELECT g FROM t GROUP BY 1 ORDER BY 2", "out of bounds"),
        ("SELECT g FROM t GROUP BY 1 ORDER BY 1, n", "must appear"),
        ("SELECT g FROM t GROUP BY CUBE (0)", "the position 0"),
        ("SELECT DISTINCT ON (2) *, g FROM t", "the position 2"),
        ("SELECT DISTINCT ON (2) g AS x, n AS x FROM t", "same name"),
        ("SELECT DISTINCT ON (2) g AS n, n FROM t", "same name"),
        ("SELECT DISTINCT ON (2) n, g AS n FROM t", "same name"),
    ] {
        let error = fixture.ask(sql, 1).expect_err(sql);
        assert!(error.contains(words), "{sql}: {error}");
    }
}

#[test]
fn a_constant_in_distinct_on_must_be_a_position() {
    let fixture = Fixture::new();
    for dialect in ["", "SET dialect = postgres; "] {
        let query = |key: &str| format!("{dialect}SELECT DISTINCT ON ({key}) g FROM t ORDER BY 1");
        for key in ["1.5", "1e0", "'g'", "NULL", "true", "-1", "(1.5)", "g, 2.0"] {
            let error = fixture.ask(&query(key), 1).expect_err(key);
            assert!(error.contains("in DISTINCT ON is not allowed"), "{error}");
        }
        let rows = |key: &str| fixture.ordered(&query(key), 1).expect(key).1;
        assert_eq!(rows("(1)"), rows("g"));
    }
}

#[test]
fn a_view_can_read_the_table_whose_name_it_has() {
    let fixture = Fixture::new();
    let rows = |sql: &str| fixture.ordered(sql, 3).expect(sql).1;
    let view = "SET VIEW t = 'SELECT id FROM t UNION ALL SELECT id FROM t';\n";
    assert_eq!(
        rows(&format!("{view}SELECT count(*) FROM t")),
        rows("SELECT CAST(2 * count(*) AS BIGINT) FROM t")
    );
}

#[test]
fn a_metric_aggregates_the_view_in_its_own_from_clause() {
    let fixture = Fixture::new();
    let declared = "SET VIEW metric:sale.total = 'SELECT sum(n) AS metric FROM sale';\n\
                    SET VIEW sale = 'SELECT id, g, n FROM t';\n";
    let sql = format!(
        "{declared}SELECT v.g, metric(sale.total) FROM t JOIN sale v ON v.id = t.id \
         GROUP BY 1 HAVING metric(sale.total) <> 0 ORDER BY metric(sale.total), 1"
    );
    let (names, rows) = fixture.ordered(&sql, 3).expect("valid");
    assert_eq!(names, ["g", "metric(sale.total)"]);
    let plain = "SELECT g, sum(n) FROM t GROUP BY 1 HAVING sum(n) <> 0 ORDER BY 2, 1";
    assert_eq!(rows, fixture.ordered(plain, 1).expect("valid").1);
    for (sql, words) in [
        ("SELECT metric(sale.total) FROM t", "name `sale`"),
        ("SELECT metric(sale.total) FROM sale a, sale b", "once"),
        (
            "WITH sale AS (SELECT 1 AS n) SELECT metric(sale.total) FROM sale",
            "name `sale`",
        ),
        ("SELECT metric(sale.total) OVER () FROM sale", "or OVER"),
        ("SELECT * FROM \"metric:sale.total\"", "not files"),
    ] {
        let error = fixture.ask(&format!("{declared}{sql}"), 1).expect_err(sql);
        assert!(error.contains(words), "{sql}: {error}");
    }
}

#[test]
fn other_queries_keep_their_names() {
    let sql = "SELECT a.id, b.id, CAST(a.n AS TEXT), 1 FROM t a JOIN t b ON a.id = b.id";
    let (names, _) = Fixture::new().ordered(sql, 1).expect("valid");
    assert_eq!(names, ["id", "id", "a.n", "Int64(1)"]);
}

#[test]
fn a_reference_to_an_ambiguous_name_is_rejected() {
    let fixture = Fixture::new();
    for (sql, words) in [
        ("SELECT n AS x, s AS x FROM t ORDER BY x", "its own name"),
        (
            "SELECT min(n) x, max(n) x FROM t HAVING x > 1",
            "its own name",
        ),
        ("SELECT n FROM (SELECT *, n + 1 AS n FROM t) u", "No field"),
        ("SELECT DISTINCT g FROM t ORDER BY n", "must appear"),
    ] {
        let error = fixture.ask(sql, 1).expect_err(sql);
        assert!(error.contains(words), "{sql}: {error}");
    }
}

#[test]
fn a_mistyped_table_gets_the_nearest_one_that_the_query_may_read() {
    for (table, tag, nearest) in [
        ("evnts", None, Some("events")),
        ("peple", None, Some("people")),
        ("purchse", None, None),
        ("evnts", Some(TagKind::Int), None),
    ] {
        let sql = format!("SELECT oneid, 1 AS value FROM {table}");
        let error = asked(&[], 1, (sql.as_str(), tag)).expect_err(&sql);
        let expected = Diagnostic::unknown("table", table, nearest);
        assert_eq!(error.diagnostic(), expected, "{error}");
        let end = nearest.map_or("not found".into(), |near| format!("Did you mean '{near}'?"));
        assert!(error.to_string().ends_with(&end), "{error}");
    }
}
