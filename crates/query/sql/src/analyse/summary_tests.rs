//! Summaries find every spelling of a read, and ignore words that are not reads.

use std::collections::BTreeSet;

use tagma_core::schema::Name;
use tagma_core::sql_summary::SqlSummary;
use tagma_core::{AsOf, time::Zone};

use super::{summarize, summarize_request};
use crate::session::Question;

const DIALECTS: [&str; 3] = ["", "SET dialect = mysql;", "SET dialect = spark;"];

fn known(sql: &str) -> SqlSummary {
    let summary = summarize(sql);
    assert!(!summary.is_unknown, "{sql}");
    summary
}

fn question(sql: &str) -> Question {
    Question::new(sql, Zone::UTC, AsOf(0))
}

fn listed(names: &BTreeSet<Name>) -> String {
    Vec::from_iter(names.iter().map(Name::as_str)).join(" ")
}

#[test]
fn the_clock_is_found_under_every_name_in_every_dialect() {
    for (value, reads_clock) in [
        ("NOW()", true),
        ("current_timestamp", true),
        ("today()", true),
        ("current_date", true),
        ("CurDate()", true),
        ("yesterday()", true),
        ("unix_timestamp()", true),
        ("(SELECT max(n) FROM u WHERE ts < curdate())", true),
        ("unix_timestamp(ts)", false),
        ("'buy now()'", false),
        ("1 /* today() */", false),
        ("1 -- now()\n", false),
        ("as_of AS today", false),
        ("t.now", false),
    ] {
        for dialect in DIALECTS {
            let sql = format!("{dialect} SELECT {value} FROM t");
            assert_eq!(known(&sql).time.reads_clock(), reads_clock, "{sql}");
        }
    }
    assert!(known("SELECT @AS_OF").time.reads_clock());
}

#[test]
fn a_short_window_needs_the_instant_and_a_unit_below_days() {
    for (start, is_short) in [
        ("now() - INTERVAL '30 minutes'", true),
        ("now() - interval '1.5' HOUR", true),
        ("now() - INTERVAL '30min'", true),
        ("now() - INTERVAL '2 h'", true),
        ("now() - INTERVAL '1 day 2 hours'", true),
        ("now() - INTERVAL (n + 1) MINUTE", true),
        ("addHours(now(), -2)", true),
        ("timestampadd(MINUTE, -5, now())", true),
        ("now() - make_interval(0, 0, 0, 0, 2)", true),
        ("now() - make_interval(0, 0, 0, 2, 0)", false),
        ("timestampadd(DAY, -5, now())", false),
        ("now() - INTERVAL '9 days' AND hour(ts) > 1", false),
        ("now() /* - INTERVAL '1 hour' */", false),
        ("curdate() - INTERVAL 2 HOUR", false),
        ("paid_at + INTERVAL '2 hours'", false),
    ] {
        let summary = known(&format!("SELECT 1 FROM t WHERE ts > {start}"));
        assert_eq!(summary.time.has_short_window(), is_short, "{start}");
    }
}

#[test]
fn only_a_call_of_the_training_function_trains_a_model() {
    for (value, trains_model) in [
        ("Recommendation_Model (oneid, items)", true),
        ("\"recommendation_model\"(oneid, items)", true),
        ("recommendation_model /* all */ (oneid, items)", true),
        ("recommendation_model -- a column\n", false),
        ("'recommendation_model(oneid, items)'", false),
        ("1 /* recommendation_model(oneid, items) */", false),
    ] {
        let summary = known(&format!("SELECT {value} FROM t"));
        assert_eq!(summary.trains_model, trains_model, "{value}");
    }
    let sql = "SET dialect = mysql; SELECT recommendation_model # all\n(oneid, items) FROM t";
    assert!(known(sql).trains_model);
}

#[test]
fn a_with_query_hides_a_table_only_within_its_scope() {
    for (sql, tables) in [
        ("SELECT count(*) AS people FROM T -- JOIN u", "t"),
        ("SELECT 'FROM u' FROM tagma.public.\"people\" v", "people"),
        ("SELECT 1 FROM t WHERE n IN (SELECT n FROM 订单)", "t 订单"),
        ("WITH t AS (SELECT 1 FROM u) SELECT 1 FROM T", "u"),
        ("WITH t AS (SELECT 1 FROM t) SELECT 1 FROM t", "t"),
        ("WITH t AS (SELECT 1) SELECT 1 FROM public.t", "t"),
        ("WITH \"T\" AS (SELECT 1) SELECT 1 FROM t", "t"),
        (
            "WITH a AS (SELECT 1 FROM t), t AS (SELECT 1 FROM a) SELECT 1",
            "t",
        ),
        (
            "SELECT 1 FROM (WITH t AS (SELECT 1) SELECT 1 FROM t) a, t",
            "t",
        ),
    ] {
        assert_eq!(listed(&known(sql).tables), tables, "{sql}");
    }
}

#[test]
fn columns_are_selected_unless_they_only_filter_join_group_or_sort() {
    for (rest, columns, selected) in [
        ("upper(A) AS b, 'c' FROM t -- d", "a", "a"),
        (
            "a FROM t WHERE b > 0 GROUP BY a, c ORDER BY d",
            "a b c d",
            "a",
        ),
        (
            "first_value(a ORDER BY b) FILTER (WHERE c) FROM t",
            "a b c",
            "a",
        ),
        (
            "lag(a) OVER (PARTITION BY b ORDER BY c) FROM t",
            "a b c",
            "a",
        ),
        (
            "coalesce((SELECT a FROM u WHERE b), c) FROM t",
            "a b c",
            "a c",
        ),
        ("concat('sent by ', a) FROM t", "a", "a"),
        ("a FROM t JOIN (u LEFT JOIN v USING (b)) ON c", "a b c", "a"),
        ("a.b FROM t", "a b", "a b"),
        ("x FROM t LATERAL VIEW explode(a) e AS x", "a x", "a x"),
        ("* EXCLUDE (a, b) FROM t", "a b", ""),
        ("* EXCEPT (a, b) FROM t", "a b", ""),
        ("* REPLACE (a AS b) FROM t", "a b", "a"),
    ] {
        let summary = known(&format!("SELECT {rest}"));
        assert_eq!(listed(&summary.columns), columns, "{rest}");
        assert_eq!(listed(&summary.selected_columns), selected, "{rest}");
    }
}

#[test]
fn only_a_column_in_a_query_over_people_names_a_tag() {
    let tag = Name::new("spend").unwrap();
    for (sql, is_named) in [
        ("SELECT sum(Spend) FROM people", true),
        (
            "SET dialect = mysql; SELECT p.`spend` FROM `people` p",
            true,
        ),
        ("SET dialect = mysql; SELECT \"spend\" FROM people", false),
        ("SELECT * FROM people", false),
        ("SELECT spend_before AS spend FROM people", false),
        ("SELECT spend AS people FROM people_orders", false),
    ] {
        assert_eq!(known(sql).names_tag(&tag), is_named, "{sql}");
    }
}

#[test]
fn strings_follow_the_quoting_of_the_dialect() {
    let sql = "SELECT 1 FROM t /* 'c' */ WHERE campaign IN ('it''s', \"b\")";
    assert_eq!(Vec::from_iter(known(sql).strings), ["it's"]);
    let strings = known(&format!("SET dialect = mysql; {sql}")).strings;
    assert!(
        strings.contains("b") && !strings.contains("c"),
        "{strings:?}"
    );
}

#[test]
fn sql_that_cannot_be_analyzed_may_do_anything() {
    for sql in [
        "",
        "SELECT 'open",
        "SELECT 1; SELECT 2",
        "DELETE FROM t",
        "SELECT no_such_function(a) FROM t",
        "SET dialect = cobol; SELECT 1",
    ] {
        let summary = summarize(sql);
        assert!(summary.is_unknown && summary.may_read("other"), "{sql}");
        assert!(summary.trains_model && summary.time.reads_clock(), "{sql}");
    }
}

#[test]
fn a_request_may_use_what_only_ad_hoc_queries_have() {
    for (sql, trains_model) in [
        ("SELECT version() FROM information_schema.tables", false),
        (
            "SET dialect = postgres; SELECT a::text FROM t WHERE b ~ 'x'",
            false,
        ),
        (
            "SET dialect = postgres; SELECT recommendation_model(oneid, a) FROM t",
            true,
        ),
    ] {
        let summary = summarize_request(&question(sql)).unwrap();
        assert!(!summary.is_unknown, "{sql}");
        assert_eq!(summary.trains_model, trains_model, "{sql}");
    }
}

#[test]
fn a_sum_of_order_amounts_is_found_unless_lines_are_reduced_to_orders() {
    let per_order = "SELECT avg(order_amount) FROM (SELECT max(order_amount) AS order_amount \
                     FROM purchase GROUP BY oneid, occurrence) o";
    let first_lines = "SELECT sum(order_amount) FROM (SELECT order_amount, row_number() OVER \
                       (PARTITION BY oneid, occurrence) AS n FROM purchase) o WHERE n = 1";
    let top = "SELECT oneid, row_number() OVER (ORDER BY sum(order_amount) DESC) + \
               sum(order_amount) FROM purchase GROUP BY oneid";
    for (sql, is_found) in [
        ("SELECT avg(2 * p.order_amount) FROM purchase p", true),
        ("SELECT sum(amount / order_amount) FROM purchase", false),
        (per_order, false),
        (per_order.replace("max(", "sum(").as_str(), true),
        (first_lines, false),
        (top, true),
    ] {
        assert_eq!(known(sql).sums_order_amount, is_found, "{sql}");
    }
}

fn keeps_currencies_apart(sql: &str) -> bool {
    let keys = summarize_request(&question(sql)).expect(sql).key_columns;
    keys.iter().any(|name| name.as_str() == "currency")
}

#[test]
fn a_currency_that_is_only_selected_does_not_keep_totals_apart() {
    for sql in [
        "SELECT oneid, sum(amount) FROM (SELECT oneid, currency, amount FROM p) GROUP BY oneid",
        "SELECT sum(amount), max(currency) FROM p",
        "SELECT max(amount), max(currency) FROM p",
        "SELECT metric(p.sales), max(currency) FROM p",
        "SELECT sum(a) FROM (SELECT currency, amount AS a FROM p ORDER BY currency)",
        "SELECT sum(t) FROM (SELECT currency, sum(amount) AS t FROM p GROUP BY currency)",
        "SELECT currency, sum(amount) OVER (PARTITION BY oneid) FROM p",
        "SELECT sum(amount) FILTER (WHERE currency = 'USD'), sum(amount) FROM p",
        "SELECT sum(amount) FROM p JOIN rates USING (currency)",
        "SELECT sum(amount) FROM p WHERE currency = 'USD' OR currency = 'JPY'",
        "SELECT sum(amount) FROM p HAVING max(currency) = 'USD'",
    ] {
        assert!(!keeps_currencies_apart(sql), "{sql}");
    }
}

#[test]
fn a_grouped_fixed_or_converted_currency_keeps_totals_apart() {
    for sql in [
        "SELECT amount, currency FROM p",
        "SELECT currency, sum(amount) FROM p GROUP BY 1 ORDER BY sum(amount)",
        "SELECT upper(currency) AS c, sum(amount) FROM p GROUP BY c",
        "SELECT currency, metric(p.sales) FROM p GROUP BY currency",
        "SELECT sum(amount) OVER (PARTITION BY currency) FROM p",
        "SELECT sum(amount) FROM (SELECT amount FROM p WHERE oneid > 0 AND currency = 'USD')",
        "SELECT sum(amount) FILTER (WHERE currency = 'USD'), count(*) FROM p",
        "SELECT sum(u) FROM (SELECT CASE currency WHEN 'USD' THEN amount END AS u FROM p)",
        "SELECT sum(amount * r.rate) FROM p JOIN rates r ON r.code = p.currency",
    ] {
        assert!(keeps_currencies_apart(sql), "{sql}");
    }
}
