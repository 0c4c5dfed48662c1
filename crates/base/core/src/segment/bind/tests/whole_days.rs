//! Comparisons of dates with timestamps, and the validation of `refunds` in an RFM tag.

use super::world::{NOW, World, plan};
use crate::{
    Value,
    business_event::parse_expression,
    document::{Document, parse_documents},
    schema::{ColumnType, with_whole_days},
    segment::{
        Plan, Scope, bind, parse,
        scalar::{Input, contains_person},
    },
    time::{local_to_utc, parse_date, zone},
};

/// Conditions on a timestamp `T` and the date `D`, which is today, 17 May. Each has its results
/// (`x` is true) for five values of `T`: the last instant of 16 May, the first instant, noon and
/// the last instant of 17 May, and the first instant of 18 May.
const CASES: [(&str, &str); 16] = [
    ("T <= '2024-05-17'", "xxxx-"),
    ("T < '2024-05-17'", "x----"),
    ("T > DATE '2024-05-17'", "----x"),
    ("T >= today()", "-xxxx"),
    ("T = today()", "-xxx-"),
    ("today() <> T", "x---x"),
    ("T = today() - INTERVAL '1 day'", "x----"),
    ("T BETWEEN '2024-05-01' AND '2024-05-17'", "xxxx-"),
    ("T NOT BETWEEN now() AND today()", "xx--x"),
    ("T IN ('2024-05-17', '2024-05-18')", "-xxxx"),
    ("T <= '2024-05-17 00:00:00'", "xx---"),
    ("T <= '9999-12-31'", "xxxxx"),
    ("D >= T", "xxxx-"),
    ("D BETWEEN T AND '2024-06-01'", "xxxx-"),
    ("T BETWEEN now() AND D", "--xx-"),
    ("D = now() AND T < now()", "xx---"),
];

fn results(holds: impl Fn(&dyn Fn(&str) -> Value) -> bool) -> String {
    const DAY: i64 = 86_400_000_000;
    let day = parse_date("2024-05-17").expect("a date");
    let shanghai = zone("Asia/Shanghai").expect("a zone");
    let midnight = local_to_utc(i64::from(day) * DAY, shanghai).expect("an instant");
    let results = [-1, 0, DAY / 2, DAY - 1, DAY].map(|offset| {
        let value_of = |tag: &str| match tag {
            "birthday" => Value::Date(day),
            _ => Value::Timestamp(midnight + offset),
        };
        if holds(&value_of) { 'x' } else { '-' }
    });
    String::from_iter(results)
}

fn with_tags(condition: &str) -> String {
    let words = condition.split(' ').map(|word| match word {
        "T" => "last_order",
        "D" => "birthday",
        other => other,
    });
    Vec::from_iter(words).join(" ")
}

fn results_of(plan: &Plan) -> String {
    results(|value_of| {
        let found = contains_person(&plan.root, &mut |input| match input {
            Input::Tag(slot) => value_of(plan.tags[slot].name.as_str()),
            _ => Value::Null,
        });
        found.expect("a result")
    })
}

#[test]
fn a_date_is_its_whole_day() {
    for (condition, expected) in CASES {
        assert_eq!(
            results_of(&plan(&with_tags(condition))),
            expected,
            "{condition}"
        );
    }
}

/// Feature level 8 reads a date as its midnight, as SQL does, so it stands in for SQL here.
#[test]
fn the_condition_for_sql_has_the_same_results_with_midnights() {
    let world = World::empty();
    for (condition, expected) in CASES {
        let written = parse_expression(&with_tags(condition)).expect(condition);
        let rewritten = with_whole_days(&written, &|column| match column.name.as_str() {
            "birthday" => Some(ColumnType::Date),
            _ => Some(ColumnType::Timestamp),
        });
        let expr = parse(&rewritten.to_string()).expect(condition);
        let (plan, _) = bind(&expr, &world.at_level(8), NOW, "Asia/Shanghai").expect(condition);
        assert_eq!(results_of(&plan), expected, "{condition}: {rewritten}");
    }
}

#[test]
fn refunds_must_be_among_the_selected_rows() {
    let problem = |keys: &str| {
        let text = format!("tag: t\nrfm: {{table: events, amount: amount, {keys}}}");
        let documents = parse_documents(&text, "f").expect(keys);
        let [Document::Tag(tag)] = documents.as_slice() else {
            panic!("{documents:?}");
        };
        let form = tag.form.as_ref().and_then(|form| form.over_rows());
        let checked = form
            .expect("rows")
            .check_refunds(&World::empty(), NOW, "UTC");
        checked.err().map(|refusal| refusal.message)
    };
    for keys in [
        "refunds: amount < 0",
        "event: pay, refunds: amount < 0",
        "event: [pay, refund], where: paid, refunds: event = 'refund'",
    ] {
        assert_eq!(problem(keys), None, "{keys}");
    }
    for (keys, words) in [
        ("event: pay, refunds: action = 'back'", "excludes every"),
        ("where: amount > 0, refunds: amount < 0", "excludes every"),
        ("event: a, where: paid, refunds: NOT paid", "excludes every"),
        ("refunds: amont < 0", "did you mean `amount`"),
    ] {
        assert!(problem(keys).expect(keys).contains(words), "{keys}");
    }
}
