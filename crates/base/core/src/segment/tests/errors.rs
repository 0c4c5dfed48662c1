//! Syntax errors: their messages, positions and hints.

use crate::{ErrorKind, segment::parse};

#[track_caller]
fn refused(text: &str, column: u32, parts: &[&str]) {
    let error = parse(text).expect_err(text);
    let message = error.to_string();
    assert_eq!(error.kind(), ErrorKind::Invalid);
    assert_eq!(error.position.column, column, "{text}: {message}");
    for part in parts {
        assert!(message.contains(part), "{text}: {message}");
    }
}

#[test]
fn places_are_lines_columns_and_bytes() {
    let text = "城市 = '上海'\n  AND x == 1";
    let error = parse(text).expect_err("refused");
    assert_eq!((error.position.line, error.position.column), (2, 9));
    assert_eq!(&text[error.position.offset..], "== 1");
    assert_eq!(error.near, "== 1");
    let message = error.to_string();
    assert!(message.starts_with("line 2, column 9: "), "{message}");
}

#[test]
fn wrong_operators_say_what_to_write() {
    refused("x == 1", 3, &["`==`", "use `=` for equality"]);
    refused("x = 1 && y = 2", 7, &["use AND"]);
    refused("x = 1 || y = 2", 7, &["use OR"]);
    refused("! x", 1, &["use NOT"]);
    refused("x::int = 1", 2, &["casts are not supported"]);
    refused("CAST(x AS INT) = 1", 1, &["casts are not supported"]);
    refused("x = y = z", 7, &["comparisons cannot be chained"]);
    refused("x = 1;", 6, &["remove the `;`"]);
    refused("x % 2 = 1", 3, &["modulo operator is not supported"]);
    refused("x = NULL", 5, &["x IS NULL"]);
    refused("NULL <> x", 9, &["x IS NULL"]);
    refused("x ILIKE 'a'", 3, &["ILIKE is not supported", "lower(x)"]);
    refused("x LIKE 'a' ESCAPE '!'", 12, &["does not support ESCAPE"]);
    refused("x LIKE y", 8, &["pattern in single quotes"]);
    refused("x IS TRUE", 6, &["followed by NULL or NOT NULL"]);
    refused("x = NOT y", 5, &["(NOT …)"]);
    refused("x IN (1, y)", 10, &["only literals"]);
    refused("x = 1 ， y", 7, &["ASCII"]);
}

#[test]
fn what_is_missing_is_named() {
    refused("", 1, &["empty", "`TRUE` to select all people"]);
    refused("  -- nothing", 1, &["empty"]);
    refused("x =", 4, &["the expression ends", "(at the end)"]);
    refused("(x = 1", 7, &["expected `)`, but the expression ends"]);
    refused(
        "x = 1)",
        6,
        &["expected the end of the expression, found `)`"],
    );
    refused("x BETWEEN 1", 12, &["AND"]);
    refused("CASE x END", 8, &["WHEN"]);
    refused("CASE WHEN x THEN y", 19, &["END"]);
    refused("x IN ()", 7, &[", found `)`"]);
    refused("x y", 3, &["expected the end of the expression, found `y`"]);
    refused("(1, 2) = x", 1, &["only after IN"]);
    refused("x = 'open", 5, &["unterminated"]);
    refused("a.b = 1", 1, &["qualified names"]);
    refused("AND x", 1, &[", found `AND`"]);
}

#[test]
fn numbers_and_times_are_checked() {
    refused("x = 1e5", 5, &["without an exponent"]);
    refused(
        "x = 999999999999999999999999999999999999999",
        5,
        &["38 digits"],
    );
    refused("x = DATE '2024-02-30'", 5, &["YYYY-MM-DD"]);
    refused("x = TIMESTAMP 'now'", 5, &["not a timestamp"]);
    refused("x > now() - INTERVAL 'soon'", 13, &["not an integer"]);
    refused("x > now() - INTERVAL '3 dayz'", 13, &["did you mean `day`"]);
    refused("x > now() - INTERVAL '30'", 13, &["has no unit"]);
    refused("x > now() - INTERVAL 30", 24, &["a unit (DAY"]);
    refused("x > now() - INTERVAL ''", 13, &["empty"]);
    refused(
        "x > now() - INTERVAL '9999999999 months'",
        13,
        &["too long"],
    );
    refused(
        "x > INTERVAL '1 day'",
        5,
        &["on its own", "now() - INTERVAL"],
    );
}

#[test]
fn functions_are_known_by_name_and_form() {
    refused(
        "lowr(x) = 'a'",
        1,
        &["unknown function `lowr`", "did you mean `lower`?"],
    );
    refused(
        "paths(x) = 1",
        1,
        &["unknown function `paths`", "functions are"],
    );
    refused(
        "lower(x, y) = 'a'",
        1,
        &["wrong number of arguments: 2", "lower(text)"],
    );
    refused("now(1) > x", 1, &["now()"]);
    refused("coalesce() = 1", 1, &["coalesce(a, b, …)"]);
    refused("prefix(x, y)", 11, &["single quotes"]);
    let form = "usage: has_any(set, 'a', 'b', …)";
    refused("has_any(x)", 1, &["number of arguments: 1", form]);
    refused("has_any(x, 'a', 1)", 17, &["single quotes", form]);
    refused("has(x, 'a')", 1, &["unknown function `has`"]);
    refused("date_trunc('moth', x) = y", 12, &["did you mean 'month'?"]);
    refused("date_trunc('century', x) = y", 12, &["units are year"]);
    refused("CURRENT_DATE > x", 1, &["use today()"]);
    refused("x < current_timestamp", 5, &["use now()"]);
    refused("\"now\"() > x", 1, &["must not be quoted"]);
}

#[test]
fn segments_are_sets() {
    refused("segment('a') IS NULL", 1, &["a set of people"]);
    refused("coalesce(segment('a'), TRUE)", 10, &["a set of people"]);
    refused("segment(vip)", 9, &["single quotes"]);
    refused("list('a') = TRUE", 1, &["a set of people"]);
    refused("list()", 1, &["usage: list('name')"]);
    refused("segment('not a name')", 9, &["is not a valid name"]);
}

#[test]
fn subqueries_answer_one_aggregate_of_rows() {
    refused(
        "(SELECT qty FROM t) > 1",
        9,
        &["an aggregate of the person's rows", "select count(*)"],
    );
    refused(
        "(SELECT smu(qty) FROM t) > 1",
        9,
        &["unknown aggregate function `smu`", "did you mean `sum`?"],
    );
    refused(
        "(SELECT sum(DISTINCT qty) FROM t) > 1",
        9,
        &["only in count(DISTINCT x)"],
    );
    refused("(SELECT sum(*) FROM t) > 1", 13, &["a column, a literal"]);
    refused(
        "(SELECT sum(a), sum(b) FROM t) > 1",
        15,
        &[
            "expected FROM, found `,`",
            "one aggregate, without an alias",
        ],
    );
    refused("(SELECT sum(a) AS s FROM t) > 1", 16, &["without an alias"]);
    refused(
        "sum(qty) > 1",
        1,
        &["sum() can be used only in a subquery", "(SELECT sum(…)"],
    );
    refused(
        "EXISTS (SELECT count(*) FROM t)",
        16,
        &["an aggregate always returns a row", "SELECT 1"],
    );
    refused("SELECT 1", 1, &["in its own parentheses"]);
    refused("EXISTS SELECT 1", 1, &["in its own parentheses"]);
    refused("coalesce(SELECT 1)", 10, &["in its own parentheses"]);
    refused(
        "x IN (SELECT 1)",
        7,
        &["an IN list can contain only literals", "use EXISTS"],
    );
}

#[test]
fn clauses_that_a_subquery_has_not_say_what_to_write() {
    let rows = |rest: &str| format!("(SELECT count(*) FROM t {rest}) > 1");
    refused(
        &rows("GROUP BY a"),
        25,
        &["GROUP is not supported", "rows of one person"],
    );
    refused(
        &rows("WHERE a = 1 ORDER BY b"),
        37,
        &["ORDER is not supported", "first(x)"],
    );
    refused(&rows("LIMIT 1"), 25, &["LIMIT is not supported"]);
    refused(
        &rows("UNION SELECT 1"),
        25,
        &["UNION is not supported", "in the outer expression"],
    );
    refused(
        &rows("LEFT JOIN p ON t.a = p.a"),
        25,
        &["LEFT is not supported", "JOIN reference"],
    );
    refused(
        &rows("CROSS JOIN p"),
        25,
        &["CROSS is not supported", "JOIN reference"],
    );
    refused(
        &rows("u"),
        25,
        &["table aliases are not supported", "write t.column"],
    );
    refused(
        &rows("JOIN p USING (a)"),
        32,
        &["does not support USING", "ON t.column = p.column"],
    );
    refused(
        &rows("JOIN p ON a = b"),
        35,
        &["one column from each table", "t.column = p.column"],
    );
    refused(
        &rows("JOIN p ON x.a = p.a"),
        35,
        &["`x` is not a table of this subquery"],
    );
    refused(
        &rows("JOIN p ON t.a = p.a JOIN q ON t.b = q.b"),
        45,
        &["only one JOIN"],
    );
    refused(
        &rows("WHERE a > (SELECT avg(a) FROM t)"),
        36,
        &["subqueries cannot be nested"],
    );
    refused(
        "(WITH t AS (SELECT 1) SELECT 1) = 1",
        2,
        &["WITH is not supported"],
    );
    refused(
        "(SELECT count(*) FROM 'a') > 1",
        23,
        &["the name of a table"],
    );
    refused("(SELECT count(*) FROM) > 1", 22, &["the name of a table"]);
}

#[test]
fn growth_has_one_option() {
    refused(
        "growth(a) > 1",
        1,
        &[
            "wrong number of arguments: 1",
            "usage: growth(current, base",
        ],
    );
    refused(
        "growth(a, b, on_null => 'x') > 1",
        14,
        &["no argument `on_null`"],
    );
    refused(
        "growth(a, b, on_zero => 'x') > 1",
        25,
        &["'exclude' or 'infinite'"],
    );
    refused(
        "lower(x => 'a') = 'a'",
        7,
        &["argument `x` is not allowed here"],
    );
}

#[test]
fn people_are_chosen_as_their_forms_say() {
    refused("top(n => 10)", 1, &["to rank by", "top(metric, n => 1000)"]);
    refused("top(ltv)", 1, &["either `n` or `percent`"]);
    refused("top(ltv, n => 1, percent => 1)", 1, &["either"]);
    refused(
        "top(ltv, 10)",
        10,
        &["expected a named argument", "n => 1000"],
    );
    refused("top(ltv, n => 0)", 15, &["`n` must be at least 1"]);
    refused("top(ltv, n => -1)", 15, &["must be an integer"]);
    refused("top(ltv, n => ltv)", 15, &["must be an integer"]);
    refused("top(ltv, percent => 101)", 21, &["at most 100"]);
    refused("top(ltv, percent => 0.0000001)", 21, &["6 decimal places"]);
    refused("top(ltv, nn => 1)", 10, &["unknown argument `nn`", "`n`"]);
    refused("top(ltv, n => 1, n => 2)", 18, &["duplicate argument `n`"]);
    refused("sample(n => 10)", 1, &["requires a seed", "seed => 7"]);
    refused(
        "bucket(10, 10, 7)",
        8,
        &[
            "bucket number 10 must be less than the bucket count 10",
            "from 0",
        ],
    );
    refused("bucket(1, 10)", 1, &["number of arguments: 2"]);
    refused("top(ltv, n => 1) = 3", 1, &["a set of people, not a value"]);
}

#[test]
fn sequences_say_what_their_pattern_lacks() {
    let form = "usage: sequence('(?1)(?2)', table";
    refused("sequence('(?1)', t)", 1, &["arguments are missing", form]);
    refused("sequence(a, t, a = 1)", 10, &["single quotes", form]);
    refused(
        "sequence('(?1)', 't', a = 1)",
        18,
        &["expected a table name"],
    );
    refused(
        "sequence('(?1)(?3)', t, a, b)",
        10,
        &["refers to condition 3, but the number of conditions is 2"],
    );
    refused("sequence('', t, a)", 11, &["the pattern is empty"]);
    refused("sequence('.*', t, a)", 11, &["at least one condition"]);
    let unknown = "is not a valid pattern item: expected (?1), ., .* or (?t<=60)";
    refused("sequence('(?1)a', t, a)", 15, &["`a`", unknown]);
    refused("sequence('(?1)(?t=5)(?1)', t, a)", 15, &[unknown]);
    refused("sequence('(?0)', t, a)", 11, &[unknown]);
    let between = "a time constraint must be between two conditions";
    refused("sequence('(?1)(?t<5)', t, a)", 11, &[between]);
    refused("sequence('(?t<5)(?1)', t, a)", 11, &[between]);
    refused(
        "sequence('(?1)', t, a, within => b)",
        24,
        &["unknown argument `within`", form],
    );
    refused(
        "EXISTS (SELECT 1 FROM t WHERE sequence('(?1)', t, a))",
        31,
        &[
            "cannot be used in an expression on a single row",
            "outside the subquery",
        ],
    );
    refused(
        "sequence('(?1)', t, sequence('(?1)', t, a))",
        21,
        &["on a single row"],
    );
    refused(
        "t.a = 1 AND sequence('(?1)', t, t.a)",
        1,
        &["qualified names"],
    );
}

#[test]
fn funnels_say_which_times_and_modes_there_are() {
    refused(
        "funnel_step(60, t) > 1",
        1,
        &[
            "arguments are missing",
            "usage: funnel_step(INTERVAL '7 days'",
        ],
    );
    let seconds = ["a whole number of seconds", "INTERVAL '1 day'"];
    refused("funnel_step('a', t, a) > 1", 13, &seconds);
    refused("funnel_step(1.5, t, a) > 1", 13, &seconds);
    refused("funnel_step(INTERVAL '1 month', t, a) > 1", 13, &seconds);
    refused(
        "funnel_step(INTERVAL '-1 day', t, a) > 1",
        13,
        &["between 0 seconds"],
    );
    refused(
        "funnel_step(60, t, a, gap => 1, b) > 1",
        33,
        &["expected a named argument"],
    );
    let mode = |name: &str| format!("funnel_step(60, t, a, mode => '{name}') > 1");
    refused(
        &mode("onc"),
        31,
        &["unknown funnel mode `onc`", "did you mean 'once'?"],
    );
    refused(
        &mode("x"),
        31,
        &["modes are strict_order, reentry, strict_increase, once"],
    );
    refused(
        &mode("once, reentry"),
        31,
        &["'reentry' requires 'strict_order'"],
    );
    let many = vec!["a"; 33].join(", ");
    refused(
        &format!("funnel_step(60, t, {many}) > 1"),
        1,
        &["too many conditions: 33, the limit is 32"],
    );
}
